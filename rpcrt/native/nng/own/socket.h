/*
 * Sockets for endpoints. New sockets are non-blocking and close-on-exec.
 * Results are 0 or nng errors.
 */
#ifndef RPCRT_NATIVE_NNG_OWN_SOCKET_H
#define RPCRT_NATIVE_NNG_OWN_SOCKET_H

#include "net/sockets.h"
#include <nng/nng.h>

/* Listen at the address of a URL; may block to look up a name. `mode` is for
 * rpcrt__unix_listen(), and `v6_only` for rpcrt__tcp_listen(). */
int rpcrt__socket_listen(const nng_url *url, mode_t mode, bool v6_only,
                         int *ret_fd);

/* Connect to a Unix socket. Returns NNG_EAGAIN if its backlog is full. If
 * `options` isn't NULL, see rpcrt__socket_prepare() for it and `ret_why`. */
int rpcrt__socket_connect(const nng_url *url,
                          const struct rpcrt__dial_options *options,
                          struct rpcrt__error *ret_why, int *ret_fd);

/* Make an existing socket non-blocking, and set TCP_NODELAY if it is TCP. */
void rpcrt__socket_adopt(int fd);

/* Get a TCP socket's local address, or its peer's if `peer` is set. */
int rpcrt__socket_address(int fd, bool peer, nng_sockaddr *ret_address);

#endif
