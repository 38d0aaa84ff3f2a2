/*
 * Other people's servers may lack some methods, but ours has them all.
 */
#include "contract/access.h"
#include "tests/contract/petstore/inside.h"

INSIDE(every_method_has_a_handler)
CONTRACT(every_method_has_a_handler)
{
    struct rpcrt_call *call = shopping_as(c, NOBODY);

    access_check_served(&petstore_rpc, call);
}
