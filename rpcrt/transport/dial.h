/*
 * Opens TCP connections, for all transports.
 */
#ifndef RPCRT_TRANSPORT_DIAL_H
#define RPCRT_TRANSPORT_DIAL_H

#include "core/error.h"
#include <rpcrt/channel.h>

/* What a channel's options say about its sockets. */
struct rpcrt__dial_options {
    bool loopback_only;               /* connect only to loopback addresses */
    rpcrt_prepare_socket_fn *prepare; /* may be NULL */
    void *prepare_arg;
};

/*
 * Connect to whichever of a host's addresses responds first. The next address
 * is tried when an attempt fails, or after RPCRT_DIAL_STAGGER_MS, while earlier
 * attempts continue. Blocks until there is a result, or the file descriptor
 * `stop` is readable. The caller owns the new socket, which is non-blocking.
 *
 * On failure, returns UNAVAILABLE or RESOURCE_EXHAUSTED. `ret_why` then has the
 * reason for each address tried, but doesn't name `host` or `port`.
 */
enum rpcrt_code rpcrt__dial(const char *host, const char *port, int stop,
                            const struct rpcrt__dial_options *options,
                            struct rpcrt__error *ret_why, int *ret_fd);

#endif
