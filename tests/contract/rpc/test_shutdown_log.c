/*
 * A call that its server's shutdown has ended is logged as information. The words of its
 * error don't matter.
 */
#include "support/probe.h"

#include <pthread.h>
#include <string.h>

TestSuite(shutdown_log, .timeout = 60);

#define SHUTTING_DOWN "the server is shutting down"

static const Probe__V1__EchoRequest empty = PROBE__V1__ECHO_REQUEST__INIT;

static atomic_uint n_begun;
static atomic_uint n_infos;
static atomic_uint n_warnings;

static void
count_line(void *, enum rpcrt_log_level level, const char *line)
{
    if (strstr(line, "UNAVAILABLE") != nullptr) {
        ++*(level == RPCRT_LOG_INFO ? &n_infos : &n_warnings);
    }
}

static enum rpcrt_code
admit(void *, struct rpcrt_ctx *)
{
    return RPCRT_OK;
}

static enum rpcrt_code
hide(void *, struct rpcrt_ctx *ctx, enum rpcrt_code code, const char *)
{
    return code == RPCRT_OK ? code : rpcrt_ctx_fail(ctx, code, "hidden");
}

/* Start a server with three loggers: both formats, and one that the program has wrapped. */
enum { N_LOGGERS = 3 };
static struct rpcrt_server *
serve(const struct probe_service *service, bool hides)
{
    static struct rpcrt_logger logger = {.fn = count_line,
                                         .level = RPCRT_LOG_INFO};
    struct rpcrt_server_interceptor loggers[N_LOGGERS] = {
        rpcrt_logger_server(&logger), rpcrt_logger_server_logfmt(&logger, true),
        rpcrt_logger_server(&logger)};
    struct rpcrt_server *server = bed_server(nullptr);

    n_begun = n_infos = n_warnings = 0;
    loggers[N_LOGGERS - 1].begin = admit;
    cr_assert(!hides ||
              rpcrt_server_on_status(server, hide, nullptr) == RPCRT_OK);
    for (size_t i = 0; i < N_LOGGERS; i++) {
        cr_assert_eq(rpcrt_server_add_interceptor(server, &loggers[i]),
                     RPCRT_OK);
    }
    cr_assert_eq(probe_serve(server, service, nullptr), RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(server, "inproc://shutdown-log", nullptr),
                 RPCRT_OK);
    return server;
}

static enum rpcrt_code
pass_on(void *, struct rpcrt_ctx *ctx, const Probe__V1__EchoRequest *,
        Probe__V1__EchoReply *)
{
    return rpcrt_ctx_fail(ctx, RPCRT_UNAVAILABLE, SHUTTING_DOWN);
}

Test(shutdown_log, warns_of_a_backend_that_shuts_down)
{
    const struct probe_service service = {.hang = pass_on};
    const Probe__V1__EchoReply *reply;

    SERVER_OF(server, serve(&service, false));
    CHANNEL(channel, rpcrt_server_address(server, 0), nullptr);
    CALL(call, channel);
    expect_code(call, RPCRT_UNAVAILABLE, probe_hang(call, &empty, &reply));
    bed_await(&n_warnings, N_LOGGERS);
    cr_expect_eq(n_infos, 0);
}

static enum rpcrt_code
wait_once(struct rpcrt_ctx *ctx)
{
    pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    pthread_cond_t never = PTHREAD_COND_INITIALIZER;
    enum rpcrt_code code;

    pthread_mutex_lock(&lock);
    code = rpcrt_ctx_wait(ctx, &never, &lock);
    pthread_mutex_unlock(&lock);
    return code;
}

static enum rpcrt_code
give_up(void *, struct rpcrt_ctx *ctx, const Probe__V1__EchoRequest *,
        Probe__V1__EchoReply *)
{
    n_begun++;
    do {
        cr_expect_eq(wait_once(ctx), RPCRT_OK);
    } while (!rpcrt_ctx_draining(ctx));
    return rpcrt_ctx_fail(ctx, RPCRT_UNAVAILABLE, "come back later");
}

static enum rpcrt_code
compute(void *, struct rpcrt_ctx *ctx, const Probe__V1__EchoRequest *,
        Probe__V1__EchoReply *)
{
    enum rpcrt_code code;

    rpcrt_ctx_end_at_drain(ctx);
    n_begun++;
    while ((code = rpcrt_ctx_check(ctx)) == RPCRT_OK) {
        bed_sleep_ms(1);
    }
    return code;
}

static void
finish_cancelled(void *ctx)
{
    rpcrt_ctx_finish(ctx, RPCRT_CANCELLED);
}

static enum rpcrt_code
defer(void *, struct rpcrt_ctx *ctx, const Probe__V1__EchoRequest *,
      Probe__V1__EchoReply *)
{
    rpcrt_ctx_end_at_drain(ctx);
    rpcrt_ctx_on_cancel(ctx, finish_cancelled, ctx);
    n_begun++;
    return RPCRT_LATER;
}

static enum rpcrt_code
listen_on(void *, struct rpcrt_ctx *ctx)
{
    const Probe__V1__Step *step;

    rpcrt_ctx_end_at_drain(ctx);
    n_begun++;
    return probe_chat_receive(ctx, &step);
}

Test(shutdown_log, does_not_warn_however_the_drain_ends_a_call)
{
    const struct probe_service service = {
        .hang = give_up, .meet = compute, .missing = defer, .chat = listen_on};

    for (int hides = 0; hides < 2; hides++) {
        SERVER_OF(server, serve(&service, hides));
        CHANNEL(channel, rpcrt_server_address(server, 0), nullptr);
        CALL_ARRAY(calls, 4);
        for (size_t i = 0; i < 4; i++) {
            calls[i] = bed_call(channel, RPCRT_NO_DEADLINE);
        }
        probe_hang_start(calls[0], &empty, nullptr, nullptr);
        probe_meet_start(calls[1], &empty, nullptr, nullptr);
        probe_missing_start(calls[2], &empty, nullptr, nullptr);
        probe_chat_open(calls[3]);
        bed_await(&n_begun, 4);
        cr_assert_eq(rpcrt_server_drain(server, UINT32_MAX), RPCRT_OK);
        cr_assert_eq(n_warnings, 0);
        bed_await(&n_infos, 4 * N_LOGGERS);
    }
}
