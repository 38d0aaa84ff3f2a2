/*
 * Other people's servers may lack some methods, but ours has them all.
 */
#include "contract/access.h"
#include "kv/v1/lease.rpc.h"
#include "kv/v1/maintenance.rpc.h"
#include "tests/contract/kv/inside.h"

INSIDE(every_method_has_a_handler, 0, 0)
CONTRACT(every_method_has_a_handler)
{
    struct rpcrt_call *call = keeping_call(c, OWNER);

    access_check_served(&kv_rpc, call);
    access_check_served(&kv_lease_rpc, call);
    access_check_served(&kv_maintenance_rpc, call);
}
