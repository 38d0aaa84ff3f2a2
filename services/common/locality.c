#include "common/locality.h"

#include "text/lines.h"
#include "text/loopback.h"
#include "text/scheme.h"

#include <netdb.h>
#include <rpcrt/channel.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#define DNS "dns:///"

static bool
begins_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

bool
common_address_is_secure(const char *address)
{
    return begins_with(address, "tls+") || begins_with(address, "https");
}

/* Return true if all addresses of `host` are loopback addresses. Without
 * `resolve`, only numeric addresses and "localhost" are recognised. */
static bool
is_host_local(const char *host, bool resolve)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM,
                                   .ai_flags = resolve ? 0 : AI_NUMERICHOST};
    struct addrinfo *found = NULL;
    const struct addrinfo *at;
    bool local = true;

    if (!resolve && strcmp(host, "localhost") == 0) {
        return true;
    }
    if (getaddrinfo(host, NULL, &hints, &found) != 0) {
        return false;
    }
    for (at = found; at != NULL; at = at->ai_next) {
        local = local && rpcrt__is_loopback(at->ai_addr);
    }
    freeaddrinfo(found);
    return local;
}

/* Copy the host of "127.0.0.1:80", "[::1]:80" or "name:80/path". */
static void
host_copy(const char *authority, char ret_host[RPCRT_ADDRESS_SIZE])
{
    bool bracket = authority[0] == '[';

    (void)snprintf(ret_host, RPCRT_ADDRESS_SIZE, "%.*s",
                   (int)strcspn(authority + bracket, bracket ? "]" : ":/"),
                   authority + bracket);
}

/* Return true if `address` has no host, because it is a Unix socket or is
 * in-process. */
static bool
is_hostless(const char *address)
{
    return begins_with(address, "ipc://") ||
           begins_with(address, "abstract://") ||
           begins_with(address, "inproc://") ||
           rpcrt__unix_name(address, NULL) != NULL;
}

bool
common_address_is_local(const char *address)
{
    const char *rest = strstr(address, "://");
    struct sockaddr_storage bound;
    socklen_t size = sizeof(bound);
    char host[RPCRT_ADDRESS_SIZE];

    if (rest == NULL || is_hostless(address)) {
        return true;
    }
    if (begins_with(rest - 2, "fd://")) {
        return getsockname(atoi(rest + 3), (struct sockaddr *)&bound, &size) ==
                   0 &&
               (bound.ss_family == AF_UNIX ||
                rpcrt__is_loopback((const struct sockaddr *)&bound));
    }
    host_copy(rest + 3, host);
    return is_host_local(host, false);
}

/* Return true if traffic to `server`, one item of an address list, would leave
 * this machine unencrypted. */
static bool
is_plain(const char *server, bool has_certificates, bool resolve)
{
    bool named = begins_with(server, DNS);
    const char *address = named ? server + strlen(DNS) : server;
    const char *rest = strstr(address, "://");
    char host[RPCRT_ADDRESS_SIZE];

    if (is_hostless(address) ||
        (rest == NULL ? has_certificates : rpcrt_address_uses_tls(address))) {
        return false;
    }
    host_copy(rest == NULL ? address : rest + 3, host);
    return !is_host_local(host, resolve);
}

/* Return the length of the scheme of a list item, including any "dns:///".
 * Later items without a scheme inherit it. */
static size_t
scheme_size(const char *item)
{
    size_t before = begins_with(item, DNS) ? strlen(DNS) : 0;

    return before + rpcrt__scheme_size(item + before);
}

bool
common_find_plaintext_server(const char *address, bool has_certificates,
                             bool resolve, char ret_server[RPCRT_ADDRESS_SIZE])
{
    char scheme[48] = "";
    const char *at = begins_with(address, "file://") ? NULL : address;

    while (at != NULL) {
        size_t size = strcspn(at, ",");
        char padded[RPCRT_ADDRESS_SIZE];
        const char *item;

        /* Skip the blanks around commas, as a channel does. */
        (void)snprintf(padded, sizeof(padded), "%.*s", (int)size, at);
        item = rpcrt__text_trim(padded);
        if (scheme_size(item) > 0) {
            (void)snprintf(scheme, sizeof(scheme), "%.*s",
                           (int)scheme_size(item), item);
            (void)snprintf(ret_server, RPCRT_ADDRESS_SIZE, "%s", item);
        } else {
            (void)snprintf(ret_server, RPCRT_ADDRESS_SIZE, "%s%.200s", scheme,
                           item);
        }
        if (is_plain(ret_server, has_certificates, resolve)) {
            return true;
        }
        at = at[size] == ',' ? at + size + 1 : NULL;
    }
    return false;
}
