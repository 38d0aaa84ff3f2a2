/*
 * Recognises the PROXY protocol's header, with which a load balancer can begin a
 * connection. Servers don't accept it, but name it in their log.
 */
#ifndef RPCRT_NET_PROXY_H
#define RPCRT_NET_PROXY_H

#include <stdbool.h>
#include <string.h>

#define RPCRT__PROXY_PREFIX_SIZE 6u
#define RPCRT__PROXY_TEXT                                                      \
    "the peer sent a PROXY protocol header, which is not supported: turn "     \
    "it off in the load balancer"

/* Return true if a connection's first bytes are those of version 1 or 2. */
static inline bool
rpcrt__is_proxy_header(const void *first, size_t size)
{
    return size >= RPCRT__PROXY_PREFIX_SIZE &&
           (memcmp(first, "PROXY ", RPCRT__PROXY_PREFIX_SIZE) == 0 ||
            memcmp(first, "\r\n\r\n\0\r", RPCRT__PROXY_PREFIX_SIZE) == 0);
}

#endif
