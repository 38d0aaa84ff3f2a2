#include "rpcrt/server/ctx/fixture.h"

#include <rpcrt/http.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

void
append(char *text, const char *format, ...)
{
    size_t size = strlen(text);
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text + size, TEXT_SIZE - size, format, args);
    va_end(args);
}

/* -- handlers -------------------------------------------------------------- */

static enum rpcrt_code
run_script(struct fixture *fixture, struct rpcrt_ctx *ctx)
{
    enum rpcrt_code code;

    /* Take the lock that the last call's log entry took. That orders the uses
     * of `reply` for TSan, which can't see through curl. */
    pthread_mutex_lock(&fixture->lock);
    atomic_fetch_add(&fixture->n_begun, 1);
    pthread_mutex_unlock(&fixture->lock);
    code = fixture->options.script(fixture, ctx);
    atomic_fetch_add(&fixture->n_ended, 1);
    return code;
}

static enum rpcrt_code
unary(void *self, struct rpcrt_ctx *ctx, const Scripted__Text *request,
      Scripted__Text *reply)
{
    struct fixture *fixture = self;

    (void)request;
    reply->text = fixture->reply;
    return run_script(fixture, ctx);
}

static enum rpcrt_code
stream(void *self, struct rpcrt_ctx *ctx, const Scripted__Text *request)
{
    Scripted__Text reply = SCRIPTED__TEXT__INIT;
    enum rpcrt_code code = unary(self, ctx, request, &reply);

    return code == RPCRT_OK && *reply.text != '\0'
               ? scripted_stream_reply(ctx, &reply)
               : code;
}

static enum rpcrt_code
raw(void *self, struct rpcrt_ctx *ctx, const Scripted__Text *request,
    Google__Api__HttpBody *reply)
{
    struct fixture *fixture = self;
    enum rpcrt_code code = run_script(fixture, ctx);

    (void)request;
    reply->content_type = fixture->raw_type;
    reply->data = (ProtobufCBinaryData){strlen(fixture->reply),
                                        (uint8_t *)fixture->reply};
    return code;
}

static enum rpcrt_code
raw_stream(void *self, struct rpcrt_ctx *ctx, const Scripted__Text *request)
{
    Google__Api__HttpBody reply = GOOGLE__API__HTTP_BODY__INIT;
    enum rpcrt_code code = raw(self, ctx, request, &reply);

    return code == RPCRT_OK && reply.data.len > 0
               ? scripted_raw_stream_reply(ctx, &reply)
               : code;
}

/* -- the log --------------------------------------------------------------- */

static void
on_log(void *arg, enum rpcrt_log_level level, const char *line)
{
    struct fixture *fixture = arg;

    if (level == RPCRT_LOG_WARNING) {
        pthread_mutex_lock(&fixture->lock);
        append(fixture->log, "%s\n", line);
        pthread_mutex_unlock(&fixture->lock);
    }
}

static void
on_call(void *arg, struct rpcrt_ctx *, const struct rpcrt_call_record *record)
{
    on_log(arg, RPCRT_LOG_WARNING, record->message);
}

unsigned
fixture_logged(struct fixture *fixture, const char *text)
{
    unsigned n = 0;

    pthread_mutex_lock(&fixture->lock);
    for (const char *at = strstr(fixture->log, text); at != NULL;
         at = strstr(at + 1, text)) {
        n++;
    }
    pthread_mutex_unlock(&fixture->lock);
    return n;
}

/* -- the server ------------------------------------------------------------ */

static void
enable_http(struct fixture *fixture)
{
    const struct rpcrt_http_options http = {
        .origins = &fixture->options.origin,
        .n_origins = fixture->options.origin != NULL,
        .gzip_size_min = 1,
        .metadata_size_max = fixture->options.metadata_size_max,
        .pass_cookies = true};

    cr_assert_eq(rpcrt_http_enable(fixture->server, &http), RPCRT_OK);
    for (size_t i = 0; i < scripted_rpc.n_methods; i++) {
        const struct rpcrt_method *method = &scripted_rpc.methods[i];
        char route[64];

        (void)snprintf(route, sizeof route, "%s /v1%s",
                       fixture_http_method(method), strrchr(method->path, '/'));
        cr_assert_eq(
            rpcrt_http_add_route(fixture->server, method, route, NULL, NULL),
            RPCRT_OK);
    }
}

static void
start_listening(struct fixture *fixture)
{
    static const char *const schemes[][2] = {
        [SOCKET_TCP] = {"tcp://", "http://"},
        [SOCKET_TLS] = {"tls+tcp://", "https://"},
        [SOCKET_UNIX] = {"abstract://", "unix-abstract:"}};
    static unsigned n_sockets;
    enum socket_kind kind = fixture->options.socket;
    const char *scheme = schemes[kind][fixture->options.protocol != NATIVE];
    struct rpcrt_tls tls, client;
    char address[TEXT_SIZE] = "";

    if (kind == SOCKET_UNIX) {
        append(address, "%srpcrt-ctx-%d-%u", scheme, (int)getpid(),
               n_sockets++);
    } else {
        append(address, "%s127.0.0.1:0", scheme);
    }
    if (kind == SOCKET_TLS) {
        bed_tls(&tls, &client);
    }
    cr_assert_eq(rpcrt_server_listen(fixture->server, address,
                                     kind == SOCKET_TLS ? &tls : NULL),
                 RPCRT_OK, "%s", rpcrt_last_error());
}

void
fixture_open(struct fixture *fixture, const struct fixture_options *options)
{
    static const struct scripted_service service = {
        .unary = unary, .stream = stream, .raw = raw, .raw_stream = raw_stream};
    struct rpcrt_server_options server = options->server;

    *fixture = (struct fixture){.options = *options,
                                .lock = PTHREAD_MUTEX_INITIALIZER};
    if (server.log == NULL) {
        server.log = on_log;
        server.log_arg = fixture;
    }
    bed_watch_calls(on_call, fixture);
    fixture->server = bed_server(&server);
    cr_assert_eq(scripted_serve(fixture->server, &service, fixture), RPCRT_OK);
    cr_assert_eq(
        rpcrt_server_add_interceptor(fixture->server, &options->interceptor),
        RPCRT_OK);
    enable_http(fixture);
    start_listening(fixture);
}

void
fixture_close(struct fixture *fixture)
{
    rpcrt_server_free(fixture->server);
}
