/*
 * Other people's servers may lack some methods, but ours has them all.
 */
#include "contract/access.h"
#include "payment/v1/charge.rpc.h"
#include "payment/v1/maintenance.rpc.h"
#include "tests/contract/payment/inside.h"

INSIDE(every_method_has_a_handler)
CONTRACT(every_method_has_a_handler)
{
    struct rpcrt_call *call = paying_as(c, RED);

    access_check_served(&payment_rpc, call);
    access_check_served(&payment_direct_rpc, call);
    access_check_served(&payment_maintenance_rpc, call);
}
