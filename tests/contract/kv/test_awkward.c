/*
 * No valid request crashes or hangs the store. This is no rule for other servers, and
 * runs on one engine and transport, because they all share the handlers.
 */
#include "kv/v1/kv.rpc.h"
#include "kv/v1/lease.rpc.h"
#include "kv/v1/maintenance.rpc.h"
#include "tests/support/target.h"
#include <rpcrt/test.h>

Test(kv, survives_awkward_requests, .timeout = 120)
{
    static struct target target;
    struct rpcrt_channel *channel;
    struct rpcrt_call *owner, *keeper;

    target_open(&target, &(struct target_cell){0},
                &(struct stack_options){.top = STACK_KV});
    channel = target_channel(&target, target.address);
    owner = target_call(&target, channel, "owner");
    keeper = target_call(&target, channel, "keeper");
    RPCRT_ASSERT_SURVIVES(owner, &kv_rpc);
    RPCRT_ASSERT_SURVIVES(owner, &kv_lease_rpc);
    RPCRT_ASSERT_SURVIVES(keeper, &kv_maintenance_rpc);
    target_close(&target);
}
