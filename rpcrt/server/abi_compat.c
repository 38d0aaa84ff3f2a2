/*
 * Entry points that take or fill a struct from a program, which may have been
 * compiled with an older, smaller version of it: see core/abi_compat.h. The
 * functions without "_sized" serve programs that pass no size, and assume that
 * the struct ends with the member named here.
 */
#define RPCRT_NO_INLINE
#include "server/server.h"

#include "core/abi_compat.h"

enum rpcrt_code
rpcrt_server_new_sized(const struct rpcrt_server_options *options,
                       size_t options_size, struct rpcrt_server **ret_server)
{
    struct rpcrt_server_options full;

    if (!rpcrt__options_copy(&full, sizeof full, options, options_size) ||
        !RPCRT__IS_UNSET(full.reserved) || !RPCRT__IS_UNSET(full.reserved2) ||
        !RPCRT__IS_UNSET(full.reserved3)) {
        return rpcrt__fail(RPCRT_INVALID_ARGUMENT,
                           RPCRT__UNKNOWN_OPTION(rpcrt_server_options));
    }
    return rpcrt__server_new(&full, ret_server);
}

enum rpcrt_code
rpcrt_server_new(const struct rpcrt_server_options *options,
                 struct rpcrt_server **ret_server)
{
    return rpcrt_server_new_sized(
        options, RPCRT__SIZE_UP_TO(struct rpcrt_server_options, call_log_arg),
        ret_server);
}

RPCRT__DECLARE_LIKE(rpcrt_server_new, rpcrt_server_new_v2);

enum rpcrt_code
rpcrt_server_new_v2(const struct rpcrt_server_options *options,
                    struct rpcrt_server **ret_server)
{
    return rpcrt_server_new_sized(
        options, RPCRT__SIZE_UP_TO(struct rpcrt_server_options, reserved3),
        ret_server);
}

enum rpcrt_code
rpcrt_server_listen_sized(struct rpcrt_server *server, const char *address,
                          const struct rpcrt_tls *tls, size_t tls_size)
{
    struct rpcrt_tls full;

    if (!rpcrt__options_copy(&full, sizeof full, tls, tls_size)) {
        return rpcrt__fail(RPCRT_INVALID_ARGUMENT,
                           RPCRT__UNKNOWN_OPTION(rpcrt_tls));
    }
    return rpcrt__server_listen(server, address, tls == NULL ? NULL : &full);
}

enum rpcrt_code
rpcrt_server_listen(struct rpcrt_server *server, const char *address,
                    const struct rpcrt_tls *tls)
{
    return rpcrt_server_listen_sized(
        server, address, tls,
        RPCRT__SIZE_UP_TO(struct rpcrt_tls, client_cert_optional));
}

RPCRT__DECLARE_LIKE(rpcrt_server_listen, rpcrt_server_listen_v2);

enum rpcrt_code
rpcrt_server_listen_v2(struct rpcrt_server *server, const char *address,
                       const struct rpcrt_tls *tls)
{
    return rpcrt_server_listen_sized(
        server, address, tls,
        RPCRT__SIZE_UP_TO(struct rpcrt_tls, key_log_file));
}

enum rpcrt_code
rpcrt_server_replace_tls_sized(struct rpcrt_server *server, const char *address,
                               const struct rpcrt_tls *tls, size_t tls_size)
{
    struct rpcrt_tls full;

    if (!rpcrt__options_copy(&full, sizeof full, tls, tls_size)) {
        return rpcrt__fail(RPCRT_INVALID_ARGUMENT,
                           RPCRT__UNKNOWN_OPTION(rpcrt_tls));
    }
    return rpcrt__server_replace_tls(server, address, &full);
}

enum rpcrt_code
rpcrt_server_replace_tls(struct rpcrt_server *server, const char *address,
                         const struct rpcrt_tls *tls)
{
    return rpcrt_server_replace_tls_sized(
        server, address, tls,
        RPCRT__SIZE_UP_TO(struct rpcrt_tls, key_log_file));
}

void
rpcrt_server_get_stats_sized(struct rpcrt_server *server,
                             struct rpcrt_server_stats *ret_stats,
                             size_t stats_size)
{
    struct rpcrt_server_stats full = {.sessions = 0};

    rpcrt__server_get_stats(server, &full);
    rpcrt__sized_copy(ret_stats, stats_size, &full, sizeof full);
}

void
rpcrt_server_get_stats(struct rpcrt_server *server,
                       struct rpcrt_server_stats *ret_stats)
{
    rpcrt_server_get_stats_sized(
        server, ret_stats,
        RPCRT__SIZE_UP_TO(struct rpcrt_server_stats, sessions));
}

RPCRT__DECLARE_LIKE(rpcrt_server_get_stats, rpcrt_server_get_stats_v2);

void
rpcrt_server_get_stats_v2(struct rpcrt_server *server,
                          struct rpcrt_server_stats *ret_stats)
{
    rpcrt_server_get_stats_sized(
        server, ret_stats,
        RPCRT__SIZE_UP_TO(struct rpcrt_server_stats, methods_late));
}
