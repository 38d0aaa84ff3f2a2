/*
 * The entry points of the span exporter that take no struct sizes. Each passes
 * the sizes that its callers were built with: see core/abi_compat.h.
 */
#define RPCRT_NO_INLINE
#include <rpcrt/otlp.h>

#include "core/abi_compat.h"

enum rpcrt_code
rpcrt_otlp_new(const char *url, const struct rpcrt_otlp_options *options,
               struct rpcrt_otlp **ret_otlp)
{
    return rpcrt_otlp_new_sized(
        url, options, RPCRT__SIZE_UP_TO(struct rpcrt_otlp_options, log_arg),
        ret_otlp);
}

RPCRT__DECLARE_LIKE(rpcrt_otlp_new, rpcrt_otlp_new_v2);

enum rpcrt_code
rpcrt_otlp_new_v2(const char *url, const struct rpcrt_otlp_options *options,
                  struct rpcrt_otlp **ret_otlp)
{
    return rpcrt_otlp_new_sized(
        url, options, RPCRT__SIZE_UP_TO(struct rpcrt_otlp_options, proxy),
        ret_otlp);
}

void
rpcrt_otlp_get_stats(struct rpcrt_otlp *otlp,
                     struct rpcrt_otlp_stats *ret_stats)
{
    rpcrt_otlp_get_stats_sized(
        otlp, ret_stats, RPCRT__SIZE_UP_TO(struct rpcrt_otlp_stats, pending));
}
