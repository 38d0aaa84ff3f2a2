/*
 * Sockets for endpoints, non-blocking and closed on exec. Results are errors of
 * nng.
 */
#ifndef RPCRT_TRANSPORT_NNG_OWN_SOCKET_H
#define RPCRT_TRANSPORT_NNG_OWN_SOCKET_H

#include "transport/sockets.h"
#include <nng/nng.h>

/* Listen at the address of a URL; may block to look up a name. `mode` is for
 * rpcrt__unix_listen(), and `v6_only` for rpcrt__tcp_listen(). */
int rpcrt__socket_listen(const nng_url *url, mode_t mode, bool v6_only,
                         int *ret_fd);

/* Connect to a Unix socket; NNG_EAGAIN: its queue is full. */
int rpcrt__socket_connect(const nng_url *url, int *ret_fd);

/* Prepare a socket that somebody else has made. */
void rpcrt__socket_adopt(int fd);

/* The address of this end of a TCP socket, or of its peer. */
int rpcrt__socket_address(int fd, bool peer, nng_sockaddr *ret_address);

#endif
