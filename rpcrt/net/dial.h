/*
 * Opens connections to a host and port, for all transports: directly (race.h), by
 * the program's function, or through an HTTP proxy (http_proxy.h).
 */
#ifndef RPCRT_NET_DIAL_H
#define RPCRT_NET_DIAL_H

#include "core/error.h"
#include "net/http_proxy.h"
#include <rpcrt/channel.h>
#include <stdatomic.h>

/* A channel's options for connecting its sockets. The pointers may be NULL. */
struct rpcrt__dial_options {
    bool loopback_only; /* connect only to loopback addresses */
    rpcrt_prepare_socket_fn *prepare;
    void *prepare_arg;
    rpcrt_connect_socket_fn *connect;
    void *connect_arg;
    const struct rpcrt__http_proxy *proxy;
    /* Set to whether `connect` has returned a Unix socket that leads to no proxy. */
    atomic_bool *is_supplied_unix;
};

/* Return true if a proxy or the program makes the connections to this server, and
 * so resolves its name. */
static inline bool
rpcrt__dial_is_indirect(const struct rpcrt__dial_options *options,
                        const char *host, const char *port)
{
    return options->connect != NULL ||
           rpcrt__http_proxy_applies(options->proxy, host, port);
}

/*
 * Connect to a server. Blocks until there is a result, or the file descriptor
 * `stop` is readable. The caller owns the new socket, which is non-blocking, and
 * may be a Unix socket if the program has supplied it.
 *
 * On failure, returns UNAVAILABLE or RESOURCE_EXHAUSTED. `ret_why` then has the
 * reason, but doesn't name `host` or `port`.
 */
enum rpcrt_code rpcrt__dial(const char *host, const char *port, int stop,
                            const struct rpcrt__dial_options *options,
                            struct rpcrt__error *ret_why, int *ret_fd);

#endif
