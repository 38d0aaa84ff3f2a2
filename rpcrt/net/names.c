#include "net/names.h"

#include "core/asan.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

bool
rpcrt__names_is_number(const char *host)
{
    struct in_addr address;

    return strchr(host, ':') != NULL || inet_pton(AF_INET, host, &address) == 1;
}

static void
interleave_families(struct addrinfo *at)
{
    for (; at != NULL; at = at->ai_next) {
        struct addrinfo **link = &at->ai_next;
        struct addrinfo *other;

        while (*link != NULL && (*link)->ai_family == at->ai_family) {
            link = &(*link)->ai_next;
        }
        other = *link;
        if (other != NULL && other != at->ai_next) {
            *link = other->ai_next;
            other->ai_next = at->ai_next;
            at->ai_next = other;
        }
    }
}

int
rpcrt__getaddrinfo(const char *host, const char *port,
                   const struct addrinfo *hints, struct addrinfo **ret_found)
{
    int failed;

    if (&__lsan_disable == NULL || host == NULL ||
        rpcrt__names_is_number(host)) {
        return getaddrinfo(host, port, hints, ret_found);
    }
    __lsan_disable();
    failed = getaddrinfo(host, port, hints, ret_found);
    __lsan_enable();
    return failed;
}

int
rpcrt__names_get(const char *host, const char *port,
                 struct addrinfo **ret_found)
{
    const struct addrinfo hints = {.ai_family = AF_UNSPEC,
                                   .ai_socktype = SOCK_STREAM};
    int failed = rpcrt__getaddrinfo(host, port, &hints, ret_found);

    if (failed == 0) {
        interleave_families(*ret_found);
    }
    return failed;
}

enum rpcrt_code
rpcrt__names_look_up(const char *host, rpcrt__name_fn *fn, void *arg,
                     struct rpcrt__error *ret_error)
{
    struct addrinfo *found = NULL;
    int failed = rpcrt__names_get(host, NULL, &found);

    if (failed != 0) {
        return rpcrt__error_set(ret_error,
                                failed == EAI_MEMORY ? RPCRT_RESOURCE_EXHAUSTED
                                                     : RPCRT_UNAVAILABLE,
                                "%s: %s", host, gai_strerror(failed));
    }
    ret_error->code = RPCRT_OK;
    for (const struct addrinfo *at = found; at != NULL; at = at->ai_next) {
        char text[NI_MAXHOST];
        char quoted[NI_MAXHOST + 2];

        if (getnameinfo(at->ai_addr, at->ai_addrlen, text, sizeof text, NULL, 0,
                        NI_NUMERICHOST) != 0) {
            continue;
        }
        (void)snprintf(quoted, sizeof quoted,
                       at->ai_family == AF_INET6 ? "[%s]" : "%s", text);
        if (!fn(arg, quoted)) {
            break;
        }
    }
    freeaddrinfo(found);
    return ret_error->code;
}
