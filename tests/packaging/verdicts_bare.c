/*
 * The part of verdicts.c's program that doesn't include rpcrt/test.h.
 */
#include "support/lent.client.h"

#include <criterion/criterion.h>
#include <netdb.h>
#include <rpcrt/rpcrt.h>
#include <stdatomic.h>
#include <stdlib.h>

static void
exit_with_0(void)
{
    exit(0);
}

Test(right, exits_in_fini, .fini = exit_with_0)
{
}

static void *_Atomic resolver_state;

/* Look leaky, as glibc's resolver does while its thread ends. */
int
getaddrinfo(const char *name, const char *service, const struct addrinfo *req,
            struct addrinfo **pai)
{
    (void)name, (void)service, (void)req, (void)pai;
    for (int i = 0; i < 100; i++) {
        resolver_state = malloc(28);
    }
    return EAI_NONAME;
}

Test(right, resolves_a_name)
{
    const Test__Lent__Item request = TEST__LENT__ITEM__INIT;
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;

    cr_assert_eq(rpcrt_channel_new("tcp://name.invalid:1", NULL, &channel),
                 RPCRT_OK);
    cr_assert_eq(rpcrt_call_new(channel, 60000, &call), RPCRT_OK);
    cr_assert_eq(lent_get(call, &request, NULL), RPCRT_UNAVAILABLE);
    cr_assert_not_null(resolver_state);
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
}

/* With DIES_EARLY, each test's process ends before criterion has listed its test. */
void cr_redirect_stdin(void);

void
cr_redirect_stdin(void)
{
    if (getenv("DIES_EARLY") != NULL) {
        _Exit(1);
    }
}
