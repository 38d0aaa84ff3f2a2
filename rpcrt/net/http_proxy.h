/*
 * An HTTP proxy: its URL, the servers that it applies to, and the request for a
 * tunnel (CONNECT, RFC 9110). No error has the user or the password.
 */
#ifndef RPCRT_NET_HTTP_PROXY_H
#define RPCRT_NET_HTTP_PROXY_H

#include "core/error.h"
#include <rpcrt/limits.h>
#include <stdbool.h>

/* The limit on "USER:PASSWORD", in bytes. Some proxies take a long token there. */
#define RPCRT__PROXY_CREDENTIALS_MAX 3072u

struct rpcrt__http_proxy {
    char host[RPCRT_ADDRESS_SIZE];
    char port[sizeof "65535"];
    char name[RPCRT_ADDRESS_SIZE + sizeof "[]:65535"]; /* for messages */
    /* The credentials in base64; empty: none. */
    char credentials[RPCRT__PROXY_CREDENTIALS_MAX / 3 * 4 + 1];
    bool from_environment;
    const char *fault; /* why the environment's URL is unusable, or NULL */
    char no_proxy[];
};

/* Read the option `proxy`: a URL, "env" or NULL. `*ret_proxy` is NULL if there is no
 * proxy. Returns OK, INVALID_ARGUMENT or RESOURCE_EXHAUSTED. */
enum rpcrt_code rpcrt__http_proxy_new(const char *option,
                                      struct rpcrt__error *ret_error,
                                      struct rpcrt__http_proxy **ret_proxy);

/* Wipe and free a proxy. NULL does nothing. */
void rpcrt__http_proxy_free(struct rpcrt__http_proxy *proxy);

/* Return true if `proxy` isn't NULL, and connections to this server go through it. */
bool rpcrt__http_proxy_applies(const struct rpcrt__http_proxy *proxy,
                               const char *host, const char *port);

/* Ask for a tunnel on `fd`, a non-blocking socket to the proxy, and read no byte
 * beyond the response. Blocks until there is a result, or `stop` is readable.
 * Returns OK or UNAVAILABLE. */
enum rpcrt_code rpcrt__http_proxy_tunnel(const struct rpcrt__http_proxy *proxy,
                                         int fd, const char *host,
                                         const char *port, int stop,
                                         struct rpcrt__error *ret_why);

#endif
