/*
 * The entry points of the actor library that take no struct sizes. Each passes
 * the sizes that its callers were built with: see core/abi_compat.h.
 */
#define RPCRT_NO_INLINE
#include <rpcrt/actor.h>

#include "core/abi_compat.h"

enum rpcrt_code
rpcrt_actors_new(const struct rpcrt_actors_options *options,
                 struct rpcrt_actors **ret_actors)
{
    return rpcrt_actors_new_sized(
        options, RPCRT__SIZE_UP_TO(struct rpcrt_actors_options, log_arg),
        ret_actors);
}

RPCRT__DECLARE_LIKE(rpcrt_actors_new, rpcrt_actors_new_v2);

enum rpcrt_code
rpcrt_actors_new_v2(const struct rpcrt_actors_options *options,
                    struct rpcrt_actors **ret_actors)
{
    struct rpcrt_actors_options whole;

    rpcrt__sized_copy(&whole, sizeof whole, options,
                      RPCRT__SIZE_UP_TO(struct rpcrt_actors_options, tls_size));
    whole.tls_size = RPCRT__SIZE_UP_TO(struct rpcrt_tls, key_log_file);
    return rpcrt_actors_new_sized(
        &whole, RPCRT__SIZE_UP_TO(struct rpcrt_actors_options, tls_size),
        ret_actors);
}
