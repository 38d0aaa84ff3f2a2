/*
 * The client's entry points that convert public structs between the program's
 * size and the library's; see core/abi_compat.h. Functions without "_sized" in
 * their name serve old binaries and generated bindings, whose structs end with
 * the member that each function names.
 */
#define RPCRT_NO_INLINE
#include "client/call.h"

#include "core/abi_compat.h"
#include "wire/protobuf/details.h"

enum rpcrt_code
rpcrt_channel_new_sized(const char *address,
                        const struct rpcrt_channel_options *options,
                        size_t options_size, size_t tls_size,
                        struct rpcrt_channel **ret_channel)
{
    struct rpcrt_channel_options whole;
    struct rpcrt_tls tls;

    if (!rpcrt__options_copy(&whole, sizeof whole, options, options_size) ||
        !RPCRT__IS_UNSET(whole.reserved) || !RPCRT__IS_UNSET(whole.reserved2) ||
        !RPCRT__IS_UNSET(whole.reserved3)) {
        return rpcrt__fail(RPCRT_INVALID_ARGUMENT,
                           RPCRT__UNKNOWN_OPTION(rpcrt_channel_options));
    }
    if (whole.tls != NULL) {
        if (!rpcrt__options_copy(&tls, sizeof tls, whole.tls, tls_size)) {
            return rpcrt__fail(RPCRT_INVALID_ARGUMENT,
                               RPCRT__UNKNOWN_OPTION(rpcrt_tls));
        }
        whole.tls = &tls;
    }
    return rpcrt__channel_new(address, &whole, ret_channel);
}

enum rpcrt_code
rpcrt_channel_new(const char *address,
                  const struct rpcrt_channel_options *options,
                  struct rpcrt_channel **ret_channel)
{
    return rpcrt_channel_new_sized(
        address, options,
        RPCRT__SIZE_UP_TO(struct rpcrt_channel_options, service_config),
        RPCRT__SIZE_UP_TO(struct rpcrt_tls, client_cert_optional), ret_channel);
}

RPCRT__DECLARE_LIKE(rpcrt_channel_new, rpcrt_channel_new_v2);

enum rpcrt_code
rpcrt_channel_new_v2(const char *address,
                     const struct rpcrt_channel_options *options,
                     struct rpcrt_channel **ret_channel)
{
    return rpcrt_channel_new_sized(
        address, options,
        RPCRT__SIZE_UP_TO(struct rpcrt_channel_options, reserved3),
        RPCRT__SIZE_UP_TO(struct rpcrt_tls, key_log_file), ret_channel);
}

enum rpcrt_code
rpcrt_channel_replace_tls_sized(struct rpcrt_channel *channel,
                                const struct rpcrt_tls *tls, size_t tls_size)
{
    struct rpcrt_tls whole;

    if (!rpcrt__options_copy(&whole, sizeof whole, tls, tls_size)) {
        return rpcrt__fail(RPCRT_INVALID_ARGUMENT,
                           RPCRT__UNKNOWN_OPTION(rpcrt_tls));
    }
    return rpcrt__channel_replace_tls(channel, &whole);
}

enum rpcrt_code
rpcrt_channel_replace_tls(struct rpcrt_channel *channel,
                          const struct rpcrt_tls *tls)
{
    return rpcrt_channel_replace_tls_sized(
        channel, tls, RPCRT__SIZE_UP_TO(struct rpcrt_tls, key_log_file));
}

size_t
rpcrt_channel_get_stats_sized(struct rpcrt_channel *channel,
                              struct rpcrt_channel_stats *ret_stats,
                              size_t stats_size,
                              struct rpcrt_endpoint_stats *endpoints,
                              size_t endpoint_size, size_t n_endpoints)
{
    struct rpcrt_channel_stats whole = {.n_endpoints = 0};
    size_t n = rpcrt__channel_get_stats(channel, &whole, endpoints,
                                        endpoint_size, n_endpoints);

    rpcrt__sized_copy(ret_stats, stats_size, &whole, sizeof whole);
    return n;
}

size_t
rpcrt_channel_get_stats(struct rpcrt_channel *channel,
                        struct rpcrt_channel_stats *ret_stats,
                        struct rpcrt_endpoint_stats *endpoints,
                        size_t n_endpoints)
{
    return rpcrt_channel_get_stats_sized(
        channel, ret_stats,
        RPCRT__SIZE_UP_TO(struct rpcrt_channel_stats, resolve_error), endpoints,
        RPCRT__SIZE_UP_TO(struct rpcrt_endpoint_stats, error), n_endpoints);
}

RPCRT__DECLARE_LIKE(rpcrt_channel_get_stats, rpcrt_channel_get_stats_v2);

size_t
rpcrt_channel_get_stats_v2(struct rpcrt_channel *channel,
                           struct rpcrt_channel_stats *ret_stats,
                           struct rpcrt_endpoint_stats *endpoints,
                           size_t n_endpoints)
{
    return rpcrt_channel_get_stats_sized(
        channel, ret_stats,
        RPCRT__SIZE_UP_TO(struct rpcrt_channel_stats, resolve_error), endpoints,
        RPCRT__SIZE_UP_TO(struct rpcrt_endpoint_stats, reserved), n_endpoints);
}

bool
rpcrt_call_error_info_sized(const struct rpcrt_call *call,
                            struct rpcrt_error_info *ret_info, size_t info_size)
{
    struct rpcrt_error_info whole;
    uint32_t code = 0;
    size_t size;
    const uint8_t *details = rpcrt_call_details(call, &size);

    if (details == NULL ||
        !rpcrt__details_decode(details, size, &code, &whole)) {
        return false;
    }
    rpcrt__sized_copy(ret_info, info_size, &whole, sizeof whole);
    return true;
}

bool
rpcrt_call_error_info(const struct rpcrt_call *call,
                      struct rpcrt_error_info *ret_info)
{
    return rpcrt_call_error_info_sized(
        call, ret_info, RPCRT__SIZE_UP_TO(struct rpcrt_error_info, entries));
}

size_t
rpcrt_call_violations_sized(const struct rpcrt_call *call,
                            struct rpcrt_violation *ret_items, size_t item_size,
                            size_t n_items)
{
    size_t size;
    const uint8_t *details = rpcrt_call_details(call, &size);

    return details == NULL ? 0
                           : rpcrt__violations_decode(details, size, ret_items,
                                                      item_size, n_items);
}

size_t
rpcrt_call_violations(const struct rpcrt_call *call,
                      struct rpcrt_violation *ret_items, size_t n_items)
{
    return rpcrt_call_violations_sized(
        call, ret_items, RPCRT__SIZE_UP_TO(struct rpcrt_violation, text),
        n_items);
}
