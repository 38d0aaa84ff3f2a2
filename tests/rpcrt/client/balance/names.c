/*
 * getaddrinfo(3) of the program; the C library's is behind it.
 */
#define _GNU_SOURCE /* RTLD_NEXT */
#include "rpcrt/client/balance/names.h"

#include <dlfcn.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

atomic_uint names_shop;
atomic_bool names_shop_held;
atomic_uint names_shop_lookups;
atomic_uint names_answered;
atomic_uint names_running;

typedef int look_up_fn(const char *host, const char *service,
                       const struct addrinfo *hints, struct addrinfo **found);

static look_up_fn *
system_look_up(void)
{
    static _Atomic(look_up_fn *) kept;
    look_up_fn *fn = atomic_load(&kept);
    void *symbol;

    if (fn == NULL) {
        symbol = dlsym(RTLD_NEXT, "getaddrinfo");
        memcpy(&fn, &symbol, sizeof fn);
        atomic_store(&kept, fn);
    }
    return fn;
}

static int
look_up_shop(const char *service, const struct addrinfo *hints,
             struct addrinfo **found)
{
    unsigned shop = atomic_load(&names_shop);

    atomic_fetch_add(&names_shop_lookups, 1);
    while (atomic_load(&names_shop_held)) {
        (void)poll(NULL, 0, 1);
    }
    *found = NULL;
    for (unsigned n = 31; n > 0; n--) {
        struct addrinfo *rest = *found;
        char host[32];

        if ((shop >> n & 1u) == 0) {
            continue;
        }
        (void)snprintf(host, sizeof host, "127.0.0.%u", n);
        if (system_look_up()(host, service, hints, found) != 0) {
            *found = rest;
            continue;
        }
        (*found)->ai_next = rest;
    }
    return *found == NULL ? EAI_NONAME : 0;
}

static int
look_up_crowd(const char *service, const struct addrinfo *hints,
              struct addrinfo **found)
{
    *found = NULL;
    for (unsigned n = 300; n > 0; n--) {
        struct addrinfo *rest = *found;
        char host[32];

        (void)snprintf(host, sizeof host, "127.0.%u.%u", n / 250, n % 250);
        if (system_look_up()(host, service, hints, found) != 0) {
            return EAI_MEMORY;
        }
        (*found)->ai_next = rest;
    }
    return 0;
}

/* By another name in C: the header's declaration has other parameters' names.
 */
int look_up(const char *host, const char *service, const struct addrinfo *hints,
            struct addrinfo **found) __asm__("getaddrinfo");

int
look_up(const char *host, const char *service, const struct addrinfo *hints,
        struct addrinfo **found)
{
    if (host != NULL && strcmp(host, "shop.test") == 0) {
        return look_up_shop(service, hints, found);
    }
    if (host != NULL && strcmp(host, "here.test") == 0) {
        return system_look_up()("0.0.0.0", service, hints, found);
    }
    if (host != NULL && strcmp(host, "nobody.test") == 0) {
        return EAI_NONAME;
    }
    if (host != NULL && strcmp(host, "crowd.test") == 0) {
        return look_up_crowd(service, hints, found);
    }
    if (host != NULL && strcmp(host, "slow.test") == 0) {
        atomic_fetch_add(&names_running, 1);
        while (atomic_load(&names_answered) == 0) {
            (void)poll(NULL, 0, 1);
        }
        atomic_fetch_sub(&names_running, 1);
        return EAI_AGAIN;
    }
    return system_look_up()(host, service, hints, found);
}
