/*
 * Host name lookup with the system's resolver, which may block for a long time.
 */
#ifndef RPCRT_NET_NAMES_H
#define RPCRT_NET_NAMES_H

#include "core/error.h"
#include <netdb.h>
#include <stdbool.h>

/* Call getaddrinfo(3), and hide a name's lookup from LeakSanitizer. glibc frees a
 * thread's resolver so late that it looks leaked if the process exits meanwhile. */
int rpcrt__getaddrinfo(const char *host, const char *port,
                       const struct addrinfo *hints,
                       struct addrinfo **ret_found);

/* Call getaddrinfo(3) for TCP, and return its result code. The addresses keep
 * the system's order, except that IPv6 and IPv4 alternate, because a whole
 * family is often unreachable. Blocks unless `host` is numeric. */
int rpcrt__names_get(const char *host, const char *port,
                     struct addrinfo **ret_found);

/* Return true if `host` is a numeric IP address rather than a name. Any text
 * with a colon counts as IPv6. */
bool rpcrt__names_is_number(const char *host);

/* A callback that receives one address, in the form that precedes a port:
 * "10.0.0.1" or "[::1]". To stop the lookup, it sets the error and returns
 * false. */
typedef bool rpcrt__name_fn(void *arg, const char *host);

/* Resolve a host, and call `fn` for each address in the order in which to try
 * them. Blocks. Returns OK, the error that `fn` set in `ret_error`, or
 * UNAVAILABLE or RESOURCE_EXHAUSTED with a message that names the host. */
enum rpcrt_code rpcrt__names_look_up(const char *host, rpcrt__name_fn *fn,
                                     void *arg, struct rpcrt__error *ret_error);

#endif
