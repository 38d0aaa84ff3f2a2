/*
 * A server with a chain of interceptors and overload control. See
 * rpcrt/docs/observability.md and rpcrt/docs/running.md.
 */
#include "hello.server.h"
#include <rpcrt/reflection.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <string.h>

static enum rpcrt_code
greet(void *, struct rpcrt_ctx *ctx, const Hello__GreetRequest *request,
      Hello__GreetReply *reply)
{
    const char *user = rpcrt_ctx_identity(ctx); /* found by check() */

    reply->text = rpcrt_ctx_alloc(ctx, 300);
    if (reply->text == nullptr) {
        return rpcrt_ctx_no_memory(ctx);
    }
    snprintf(reply->text, 300, "%s brings %s", user, request->name);
    return RPCRT_OK;
}

static enum rpcrt_code
check(void *, struct rpcrt_ctx *ctx, const char *token, size_t size,
      const void **ret_identity)
{
    if (size != 6 || memcmp(token, "sesame", 6) != 0) {
        return rpcrt_ctx_fail(ctx, RPCRT_UNAUTHENTICATED, "unknown token");
    }
    *ret_identity = "Ali";
    return RPCRT_OK;
}

/* An interceptor of our own. */
static enum rpcrt_code
not_in_a_hurry(void *, struct rpcrt_ctx *ctx)
{
    int64_t left_ms = rpcrt_ctx_time_left_ms(ctx);

    if (left_ms >= 0 && left_ms < 10) {
        return rpcrt_ctx_fail(ctx, RPCRT_DEADLINE_EXCEEDED,
                              "that is too hasty");
    }
    return RPCRT_OK;
}

static void
span_done(void *, const struct rpcrt_span *span)
{
    char id[RPCRT_TRACEPARENT_SIZE];

    rpcrt_trace_format(&span->trace, id);
    fprintf(stderr, "%s %s %d us\n", id, span->method, (int)span->duration_us);
}

static void
text_print(void *, const char *text, size_t size)
{
    fwrite(text, 1, size, stderr);
}

static enum rpcrt_code
hide_internals(void *, struct rpcrt_ctx *ctx, enum rpcrt_code code,
               const char *)
{
    return code == RPCRT_INTERNAL ? rpcrt_ctx_fail(ctx, code, "try again later")
                                  : code;
}

static enum rpcrt_code
log_message(void *, struct rpcrt_ctx *, const ProtobufCMessage *message,
            const struct rpcrt_file *file, bool is_reply)
{
    char text[200];

    rpcrt_print(message, file, text, sizeof text); /* hides sensitive fields */
    fprintf(stderr, "%s %s\n", is_reply ? "reply" : "request", text);
    return RPCRT_OK;
}

static bool
chain_add(struct rpcrt_server *server, struct rpcrt_metrics *metrics)
{
    static const char *const all[] = {"/grpc.reflection.v1.ServerReflection/",
                                      nullptr};
    static struct rpcrt_logger logger = {.fn = rpcrt_log_stderr,
                                         .level = RPCRT_LOG_INFO};
    static struct rpcrt_tracer tracer = {.fn = span_done, .sample_one_in = 100};
    static struct rpcrt_auth auth = {.fn = check, .open = all};
    const struct rpcrt_server_interceptor chain[] = {
        rpcrt_logger_server(&logger),  /* first, to log rejected calls too */
        rpcrt_metrics_server(metrics), /* printed when the server ends */
        rpcrt_tracer_server(&tracer),  /* samples one trace in 100 */
        rpcrt_auth_server(&auth),      /* reflection needs no token */
        {.begin = not_in_a_hurry},
    };
    size_t i, n = sizeof(chain) / sizeof(chain[0]);

    for (i = 0; i < n; i++) {
        if (rpcrt_server_add_interceptor(server, &chain[i]) != RPCRT_OK) {
            return false;
        }
    }
    return true;
}

/* Leave workers for other methods, even if this one hangs. */
static enum rpcrt_code
limit_greetings(struct rpcrt_server *server)
{
    return rpcrt_server_set_running_calls_max(server, "/hello.Hello/Greet", 8);
}

int
main(void)
{
    static const struct hello_service service = {.greet = greet};
    const struct rpcrt_server_options options = {
        .running_calls_max = 16, /* handlers at once */
        .queue_calls_max = 1000, /* calls that wait for their turn */
        .queue_target_ms = 20,   /* waiting that is fine */
    };
    struct rpcrt_metrics *metrics = nullptr;
    struct rpcrt_server *server = nullptr;
    int failed = 1;

    if (rpcrt_metrics_new(&metrics) != RPCRT_OK ||
        rpcrt_server_new(&options, &server) != RPCRT_OK ||
        rpcrt_server_on_status(server, hide_internals, nullptr) != RPCRT_OK ||
        rpcrt_server_on_message(server, log_message, nullptr) != RPCRT_OK ||
        !chain_add(server, metrics) ||
        hello_serve(server, &service, nullptr) != RPCRT_OK ||
        limit_greetings(server) != RPCRT_OK ||
        rpcrt_reflection_serve(server) != RPCRT_OK ||
        rpcrt_server_listen(server, "ipc://door.socket", nullptr) != RPCRT_OK) {
        fprintf(stderr, "interceptors: %s\n", rpcrt_last_error());
    } else {
        failed = rpcrt_server_run(server);
        rpcrt_metrics_print(metrics, text_print, nullptr);
    }
    rpcrt_server_free(server);
    rpcrt_metrics_free(metrics);
    return failed;
}
