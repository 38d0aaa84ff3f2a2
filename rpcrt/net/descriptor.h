/*
 * Sockets that the program has opened or inherited, for example from systemd. The
 * address "fd://3" names a listening one by its file descriptor.
 */
#ifndef RPCRT_NET_DESCRIPTOR_H
#define RPCRT_NET_DESCRIPTOR_H

#include "core/error.h"
#include <rpcrt/limits.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

/* Parse the text after "fd://" as a file descriptor. Returns -1 if it isn't a
 * valid number. */
int rpcrt__descriptor_number(const char *text);

/* Check that `fd` is a listening stream socket, and duplicate it into
 * `*ret_fd`. `*ret_bound` gets its local address. `address` is only for the
 * error message. Returns UNAVAILABLE, with the reason, on failure. */
enum rpcrt_code rpcrt__descriptor_copy(const char *address, int fd,
                                       struct rpcrt__error *ret_error,
                                       int *ret_fd,
                                       struct sockaddr_storage *ret_bound);

/* Return NULL if `fd` is a connected stream socket. Otherwise return the rest of a
 * sentence about it, such as "is not connected". */
const char *rpcrt__descriptor_check_connected(int fd);

bool rpcrt__descriptor_is_unix(int fd);

/* Have TCP probe a peer after `idle_ms` of silence, and give it up about `timeout_ms`
 * later. Does nothing to other sockets. */
void rpcrt__descriptor_keep_alive(int fd, uint32_t idle_ms,
                                  uint32_t timeout_ms);

/* Format a TCP socket address with the given scheme, such as
 * "tcp://127.0.0.1:80". Returns false if it is neither IPv4 nor IPv6. */
bool rpcrt__descriptor_tcp(const struct sockaddr_storage *bound,
                           const char *scheme,
                           char ret_address[RPCRT_ADDRESS_SIZE]);

/* Format a Unix socket address as "ipc:///run/x" or "abstract://x", or, if
 * `http` is set, as "unix:///run/x" or "unix-abstract:x". The result may
 * contain bytes that aren't valid in an address. Returns false for other
 * address families. */
bool rpcrt__descriptor_unix(const struct sockaddr_storage *bound, bool http,
                            char ret_address[RPCRT_ADDRESS_SIZE]);

#endif
