/*
 * A promotion takes only a known mode as the one that the group should return to.
 */
#include "kv/v1/replication.client.h"
#include "support/dial.h"
#include "support/group.h"

#include <criterion/criterion.h>

Test(wanted, mode_must_be_known, .timeout = 60)
{
    Kv__V1__PromoteRequest request = KV__V1__PROMOTE_REQUEST__INIT;
    const Kv__V1__Member *reply;

    GROUP(group, 2, "async");
    cr_assert(group_seal(&group, 1, 5));
    DIAL(call, group.members[1].peer_address, NULL, 30000);
    request.epoch = 5;
    request.wanted = (Kv__V1__Acknowledge)(KV__V1__ACKNOWLEDGE__ALL + 1);
    cr_expect_eq(kv_replication_promote(call, &request, &reply),
                 RPCRT_INVALID_ARGUMENT, "%s", rpcrt_call_message(call));
    request.wanted = KV__V1__ACKNOWLEDGE__ALL;
    cr_expect_eq(kv_replication_promote(call, &request, &reply), RPCRT_OK, "%s",
                 rpcrt_call_message(call));
}
