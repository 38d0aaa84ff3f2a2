/*
 * What other implementations expect: gRPC's header for retries, and room in newer
 * versions of nghttp2 for answers that come too late.
 */
#define _GNU_SOURCE /* RTLD_NEXT */
#include "rpcrt/http/host.h"

#include <dlfcn.h>
#include <nghttp2/nghttp2.h>
#include <rpcrt/retry.h>
#include <string.h>

/* -- retries --------------------------------------------------------------- */

Test(http_peers, a_grpc_server_learns_of_earlier_attempts, .timeout = 60)
{
    static const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    struct rpcrt_call *call;
    struct frame frame;

    HOST(host, NULL);
    call = bed_call(host.channel, BED_TIMEOUT_MS);
    cr_assert_eq(
        rpcrt_call_set_metadata_text(call, RPCRT_PREVIOUS_ATTEMPTS, "2"),
        RPCRT_OK);
    probe_echo_start(call, &request, NULL, NULL);
    GREETED_CLIENT(client, &host);
    do {
        cr_assert(h2_next(&client, &frame));
    } while (frame.type != H2_HEADERS);
    cr_expect_not_null(
        strstr(frame.fields, "\ngrpc-previous-rpc-attempts: 2\n"), "%s",
        frame.fields);
    cr_expect_not_null(strstr(frame.fields, "\nprevious-attempts: 2\n"), "%s",
                       frame.fields);
    rpcrt_call_free(call);
}

static enum rpcrt_code
note_attempts(void *arg, struct rpcrt_ctx *ctx)
{
    const char *n = rpcrt_ctx_metadata(ctx, RPCRT_PREVIOUS_ATTEMPTS, NULL);

    (void)arg;
    return rpcrt_ctx_fail(ctx, RPCRT_ABORTED, "[%s]", n != NULL ? n : "none");
}

static void
add_note(struct rpcrt_server *server)
{
    static const struct rpcrt_server_interceptor note = {.begin =
                                                             note_attempts};

    cr_assert_eq(rpcrt_server_add_interceptor(server, &note), RPCRT_OK);
}

Test(http_peers, a_server_reads_earlier_attempts_under_both_names,
     .timeout = 60)
{
    static const char *const headers[] = {
        "grpc-previous-rpc-attempts: 2", "previous-attempts: 2",
        "grpc-previous-rpc-attempts: 2\r\nprevious-attempts: 2"};
    const struct ground_options options = {.before = add_note};
    struct answer answer;

    GROUND(ground, &options);
    for (size_t i = 0; i < 3; i++) {
        VISITOR(visitor, &ground);
        visitor_say(
            &visitor,
            "POST /probe.v1.Probe/Echo HTTP/1.1\r\nHost: test\r\n%s\r\n"
            "Content-Type: application/json\r\nContent-Length: 2\r\n\r\n{}",
            headers[i]);
        visitor_answer(&visitor, false, &answer);
        cr_expect_not_null(strstr(answer.body, "[2]"), "%s: %s", headers[i],
                           answer.body);
    }
}

/* -- nghttp2 --------------------------------------------------------------- */

#if NGHTTP2_VERSION_NUM < 0x014300
static atomic_uint glitches_a_second;

/* Stands in for the function that nghttp2 has from 1.67 on. */
void nghttp2_option_set_glitch_rate_limit(nghttp2_option *option,
                                          uint64_t burst, uint64_t rate);
void
nghttp2_option_set_glitch_rate_limit(nghttp2_option *option, uint64_t burst,
                                     uint64_t rate)
{
    void (*real)(nghttp2_option *, uint64_t, uint64_t);
    void *found = dlsym(RTLD_NEXT, __func__);

    /* The tests may run with a newer library than they were built with. */
    if (found != NULL) {
        memcpy(&real, &found, sizeof real);
        real(option, burst, rate);
    }
    atomic_store(&glitches_a_second, (unsigned)rate);
}

/* A client may cancel 5,000 calls a second, and each answer has two header frames. */
Test(http_peers, late_answers_do_not_end_a_connection, .timeout = 60)
{
    struct rpcrt_call *call;

    HOST(host, NULL);
    call = host_ask(&host);
    GREETED_CLIENT(client, &host);
    (void)host_request(&client);
    cr_expect_geq(atomic_load(&glitches_a_second), 10000);
    rpcrt_call_free(call);
}
#endif
