/*
 * A call that is answered twice: the first answer counts, and the log names the
 * method. So it does where a handler says that it failed, and then that it did
 * not.
 */
#include "support/probe.h"

#include <pthread.h>
#include <string.h>

static const char *const names[] = {"/test.Twice/Thread", "/test.Twice/Both",
                                    "/test.Twice/Late", "/test.Twice/Itself"};
#define N_METHODS (sizeof names / sizeof names[0])

static struct rpcrt_method methods[N_METHODS];
static struct rpcrt_service service = {
    .name = "test.Twice", .methods = methods, .n_methods = N_METHODS};

struct log {
    char lines[8][400];
    atomic_uint n;
};

/* Of the distribution's nng the log warns, too: that is no news here. */
static void
keep(void *arg, enum rpcrt_log_level level, const char *line)
{
    struct log *log = arg;
    unsigned n = atomic_load(&log->n);

    if (level <= RPCRT_LOG_WARNING && strncmp(line, "nng ", 4) != 0) {
        cr_assert_lt(n, 8u, "%s", line);
        (void)strncpy(log->lines[n], line, sizeof log->lines[0] - 1);
        atomic_fetch_add(&log->n, 1);
    }
}

static void *
finish(void *ctx)
{
    rpcrt_ctx_finish(ctx, RPCRT_NOT_FOUND);
    return NULL;
}

static void *
finish_twice(void *ctx)
{
    rpcrt_ctx_finish(ctx, RPCRT_NOT_FOUND);
    rpcrt_ctx_finish(ctx, RPCRT_OK);
    return NULL;
}

static pthread_t
begin(void *(*fn)(void *ctx), struct rpcrt_ctx *ctx)
{
    pthread_t thread;

    cr_assert_eq(pthread_create(&thread, NULL, fn, ctx), 0);
    return thread;
}

static enum rpcrt_code
answer_by_thread(const void *table, void *self, struct rpcrt_ctx *ctx,
                 const ProtobufCMessage *request, ProtobufCMessage *reply)
{
    (void)table;
    (void)self;
    (void)request;
    (void)reply;
    (void)pthread_join(begin(finish_twice, ctx), NULL);
    return RPCRT_LATER;
}

static enum rpcrt_code
answer_both(const void *table, void *self, struct rpcrt_ctx *ctx,
            const ProtobufCMessage *request, ProtobufCMessage *reply)
{
    (void)table;
    (void)self;
    (void)request;
    (void)reply;
    (void)pthread_join(begin(finish, ctx), NULL);
    return RPCRT_OK;
}

/* Whom the test finishes once more when the client has its answer. */
static _Atomic(struct rpcrt_ctx *) late;

static enum rpcrt_code
answer_early(const void *table, void *self, struct rpcrt_ctx *ctx,
             const ProtobufCMessage *request, ProtobufCMessage *reply)
{
    (void)table;
    (void)self;
    (void)request;
    (void)reply;
    atomic_store(&late, ctx);
    return RPCRT_NOT_FOUND;
}

static enum rpcrt_code
answer_itself(const void *table, void *self, struct rpcrt_ctx *ctx,
              const ProtobufCMessage *request, ProtobufCMessage *reply)
{
    (void)table;
    (void)self;
    (void)request;
    (void)reply;
    (void)finish_twice(ctx);
    return RPCRT_OK;
}

static void
add(struct rpcrt_server *server)
{
    static rpcrt_glue_fn *const glue[] = {answer_by_thread, answer_both,
                                          answer_early, answer_itself};

    for (size_t i = 0; i < N_METHODS; i++) {
        methods[i] = (struct rpcrt_method){
            .path = names[i],
            .request = &probe__v1__echo_request__descriptor,
            .reply = &probe__v1__echo_reply__descriptor};
    }
    cr_assert_eq(rpcrt_server_add(server, &service, glue, NULL, NULL),
                 RPCRT_OK);
}

/* Make a call twice; of the mistake the log tells once. */
static void
expect_told(const char *transport, size_t method, enum rpcrt_code expected,
            const char *word)
{
    static struct log log;
    const struct rpcrt_server_options options = {.log = keep, .log_arg = &log};
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const ProtobufCMessage *reply;
    struct rpcrt_call *call;
    struct bed bed;

    bed_before_listening = add;
    bed_open(&bed, transport, &options, NULL);
    call = bed_call(bed.channel, BED_TIMEOUT_MS);
    for (int i = 0; i < 2; i++) {
        expect_code(
            call, expected,
            rpcrt_call_unary(call, &methods[method], &request.base, &reply));
        if (atomic_load(&late) != NULL) {
            (void)finish(atomic_load(&late));
        }
        bed_await(&log.n, 1);
        cr_assert_eq(
            strncmp(log.lines[0], names[method], strlen(names[method])), 0,
            "%s", log.lines[0]);
        cr_assert_not_null(strstr(log.lines[0], word), "%s", log.lines[0]);
    }
    bed_echo(call, 100);
    rpcrt_call_free(call);
    bed_close(&bed);
    cr_assert_eq(atomic_load(&log.n), 1u, "%s", log.lines[1]);
}

Test(twice, another_thread_finishes_a_call, .timeout = 30)
{
    expect_told("inproc", 0, RPCRT_NOT_FOUND, "rpcrt_ctx_finish() once");
}

Test(twice, another_thread_finishes_and_the_handler_returns_ok, .timeout = 30)
{
    expect_told("tcp", 1, RPCRT_NOT_FOUND, "return RPCRT_LATER");
}

Test(twice, another_thread_finishes_what_the_handler_has_answered,
     .timeout = 30)
{
    expect_told("inproc", 2, RPCRT_NOT_FOUND, "rpcrt_ctx_finish() once");
}

Test(twice, a_handler_finishes_its_call, .timeout = 30)
{
    expect_told("tcp", 3, RPCRT_NOT_FOUND, "rpcrt_ctx_finish() once");
}
