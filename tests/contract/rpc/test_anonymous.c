/*
 * Streams without a token get only a part of the server.
 */
#include "support/probe.h"

#include "core/busy.h"
#include <rpcrt/auth.h>
#include <rpcrt/details.h>
#include <string.h>

static enum rpcrt_code
know_nobody(void *arg, struct rpcrt_ctx *ctx, const char *token, size_t size,
            const void **ret_identity)
{
    (void)arg;
    (void)ctx;
    (void)token;
    (void)size;
    (void)ret_identity;
    return RPCRT_UNAUTHENTICATED;
}

static void
add_auth(struct rpcrt_server *server)
{
    static const char *const all[] = {"/probe.v1.Probe/", NULL};
    static struct rpcrt_auth auth = {.fn = know_nobody, .open = all};
    const struct rpcrt_server_interceptor served = rpcrt_auth_server(&auth);

    cr_assert_eq(rpcrt_server_add_interceptor(server, &served), RPCRT_OK);
}

Test(anonymous, streams_beyond_their_part_are_told_to_try_later, .timeout = 60)
{
    const struct rpcrt_server_options options = {.server_calls_max = 4};
    uint64_t delay_ms = 0;

    bed_before_listening = add_auth;
    BED(bed, "inproc", &options, NULL);
    CALL(first, bed.channel);
    CALL(second, bed.channel);
    struct rpcrt_call *refused = first;

    /* Either stream may get the one place. */
    probe_chat_open(first);
    probe_chat_open(second);
    while (rpcrt_call_wait_next(refused, 10) != RPCRT_OK) {
        refused = refused == first ? second : first;
    }
    expect_code(refused, RPCRT_RESOURCE_EXHAUSTED, probe_chat_finish(refused));
    cr_expect_not_null(strstr(rpcrt_call_message(refused), "without a token"));
    cr_expect(rpcrt_call_retry_info(refused, &delay_ms));
    cr_expect_eq(delay_ms, RPCRT__BUSY_MS);
}
