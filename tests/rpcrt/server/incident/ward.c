#include "rpcrt/server/incident/ward.h"

#include "support/port.h"

#include <rpcrt/http.h>
#include <rpcrt/logging.h>
#include <rpcrt/metrics.h>

#define METHOD(name, ...)                                                      \
    {.path = "/test.Ward/" name,                                               \
     .request = &probe__v1__echo_request__descriptor,                          \
     .reply = &probe__v1__echo_reply__descriptor,                              \
     .flags = __VA_ARGS__}

const struct rpcrt_method ward_methods[] = {
    METHOD("Hang", 0),
    METHOD("Pay", RPCRT_METHOD_ONCE),
    METHOD("Poll", 0),
    METHOD("Quick", 0),
    METHOD("Inline", RPCRT_METHOD_NONBLOCKING),
    METHOD("Break", 0),
    METHOD("Forward", 0),
    METHOD("Tick", RPCRT_METHOD_SERVER_STREAMING),
    METHOD("Missing", 0)};

struct ward ward;

static uint8_t zeros[WARD_SIZE_MAX];
static atomic_uint n_releases;
static atomic_bool is_closing;
static atomic_bool has_ended[WARD_CALLS_MAX];

static pthread_mutex_t lines_lock = PTHREAD_MUTEX_INITIALIZER;
static char lines[1 << 20];
static size_t lines_size;

/* -- the server ------------------------------------------------------------ */

static enum rpcrt_code
block(struct rpcrt_ctx *ctx, bool waits)
{
    unsigned before = n_releases;
    enum rpcrt_code code = RPCRT_OK;

    ward.n_blocked++;
    while (code == RPCRT_OK && before == n_releases && !is_closing) {
        int left_ms = 200;

        if (waits) {
            code = rpcrt_ctx_wait_ms(ctx, NULL, NULL, &left_ms);
        } else {
            bed_sleep_ms(2);
        }
    }
    ward.n_blocked--;
    return code;
}

static enum rpcrt_code
forward(struct rpcrt_ctx *ctx, const ProtobufCMessage *request)
{
    CALL(call, ward.direct);
    const ProtobufCMessage *reply;

    rpcrt_call_set_parent(call, ctx);
    return rpcrt_call_unary(call, &ward_methods[HANG], request, &reply);
}

static enum rpcrt_code
tick(struct rpcrt_ctx *ctx)
{
    const Probe__V1__EchoReply reply = PROBE__V1__ECHO_REPLY__INIT;
    enum rpcrt_code code = RPCRT_OK;

    for (unsigned i = 0; i < 3 && code == RPCRT_OK; i++) {
        code = rpcrt_ctx_reply(ctx, &reply.base);
    }
    return code == RPCRT_OK ? block(ctx, false) : code;
}

static bool
is_method(const struct rpcrt_ctx *ctx, enum ward_method method)
{
    return strcmp(rpcrt_ctx_method(ctx), ward_methods[method].path) == 0;
}

static enum rpcrt_code
serve(const void *table, void *self, struct rpcrt_ctx *ctx,
      const ProtobufCMessage *request, ProtobufCMessage *reply)
{
    const Probe__V1__EchoRequest *asked = (const void *)request;

    (void)table, (void)self;
    if (is_method(ctx, TICK)) {
        return tick(ctx);
    }
    if (is_method(ctx, FORWARD)) {
        return forward(ctx, request);
    }
    ((Probe__V1__EchoReply *)(void *)reply)->payload =
        (ProtobufCBinaryData){asked->reply_size, zeros};
    if (is_method(ctx, BREAK)) {
        if (asked->reply_size > 0) {
            (void)block(ctx, false);
        }
        return rpcrt_ctx_fail(ctx, RPCRT_INTERNAL, WARD_SECRET);
    }
    return is_method(ctx, QUICK) || is_method(ctx, INLINE)
               ? RPCRT_OK
               : block(ctx, is_method(ctx, POLL));
}

static void
add_line(void *start, enum rpcrt_log_level level, const char *line)
{
    (void)level;
    pthread_mutex_lock(&lines_lock);
    if (lines_size + 4096 < sizeof lines) {
        lines_size += (size_t)snprintf(lines + lines_size, 4096, "%s %s\n",
                                       (const char *)start, line);
    }
    pthread_mutex_unlock(&lines_lock);
}

static void
log_call(void *start, struct rpcrt_ctx *,
         const struct rpcrt_call_record *record)
{
    char line[256];

    (void)snprintf(line, sizeof line, "%s code=%s", record->method,
                   rpcrt_code_name(record->code));
    add_line(start, RPCRT_LOG_INFO, line);
}

static void
add_observers(void)
{
    static char call[] = "call:";
    static char span[] = "span:";
    static struct rpcrt_logger calls = {add_line, call, RPCRT_LOG_INFO};
    static struct rpcrt_logger spans = {add_line, span, RPCRT_LOG_INFO};
    static struct rpcrt_tracer tracer = {.fn = rpcrt_logger_span,
                                         .arg = &spans};
    const struct rpcrt_server_interceptor chain[] = {
        rpcrt_logger_server(&calls), rpcrt_metrics_server(ward.metrics),
        rpcrt_tracer_server(&tracer)};

    for (unsigned i = 0; i < 3; i++) {
        cr_assert_eq(rpcrt_server_add_interceptor(ward.server, &chain[i]),
                     RPCRT_OK);
    }
}

static void
open_server(const struct ward_plan *plan)
{
    static const struct rpcrt_service service = {
        .name = "test.Ward", .methods = ward_methods, .n_methods = MISSING};
    static rpcrt_glue_fn *const glue[] = {serve, serve, serve, serve,
                                          serve, serve, serve, serve};
    static char log[] = "log:";
    static char own[] = "own:";
    struct rpcrt_server_options options = plan->options;

    options.log = add_line;
    options.log_arg = log;
    bed_watch_calls(plan->on_end != NULL ? plan->on_end : log_call, own);
    ward.server = bed_server(&options);
    cr_assert_eq(rpcrt_server_add(ward.server, &service, glue, NULL, NULL),
                 RPCRT_OK);
    for (unsigned i = HANG; i <= POLL; i++) {
        cr_assert_eq(rpcrt_server_set_running_calls_max(
                         ward.server, ward_methods[i].path, plan->hang_max),
                     RPCRT_OK);
    }
    add_observers();
    if (plan->before_health != NULL) {
        plan->before_health(ward.server);
    }
    cr_assert_eq(rpcrt_health_serve(ward.server, ward.health), RPCRT_OK);
    cr_assert_eq(rpcrt_http_enable(ward.server, NULL), RPCRT_OK);
    if (plan->before_listening != NULL) {
        plan->before_listening(ward.server);
    }
    cr_assert_eq(rpcrt_server_listen(ward.server, "tcp://127.0.0.1:0", NULL),
                 RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(ward.server, "http://127.0.0.1:0", NULL),
                 RPCRT_OK);
}

static struct rpcrt_channel *
dial(const char *scheme, uint16_t port)
{
    /* With few contexts, most of a large message waits at its sender. */
    const struct rpcrt_channel_options options = {
        .contexts = 4, .message_size_max = WARD_SIZE_MAX + 64};
    const struct rpcrt_client_interceptor counter =
        rpcrt_metrics_client(ward.metrics);
    struct rpcrt_channel *channel;
    char address[64];

    (void)snprintf(address, sizeof address, "%s://127.0.0.1:%u", scheme, port);
    channel = bed_channel(address, &options);
    cr_assert_eq(rpcrt_channel_add_interceptor(channel, &counter), RPCRT_OK);
    return channel;
}

void
ward_open(const struct ward_plan *plan)
{
    uint16_t port;

    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
    cr_assert_eq(rpcrt_metrics_new(&ward.metrics), RPCRT_OK);
    cr_assert_eq(rpcrt_health_new(&ward.health), RPCRT_OK);
    open_server(plan);
    port = port_number(
        rpcrt_server_address(ward.server, strcmp(plan->scheme, "tcp") != 0));
    relay_open(&ward.relay, port);
    ward.direct = dial(plan->scheme, port);
    ward.relayed = dial(plan->scheme, ward.relay.port);
    (void)RUN(.method = INLINE, .channel = ward.relayed);
    AWAIT(ward_stats().calls_running == 0);
}

void
ward_release(void)
{
    n_releases++;
    AWAIT(ward.n_blocked == 0);
}

void
ward_close(void)
{
    is_closing = true;
    while (ward.n_calls > 0) {
        rpcrt_call_free(ward.calls[--ward.n_calls]);
    }
    rpcrt_channel_free(ward.relayed);
    relay_close(&ward.relay);
    AWAIT(ward_stats().calls_running == 0);
    cr_expect_eq(ward_stats().calls_started, ward_stats().calls_finished);
    cr_expect_eq(ward_stats().calls_queued, 0);
    cr_expect_eq(ward_stats().memory_bytes >> 16, 0);
    cr_expect_eq(ward_metric("rpcrt_server_calls_running", ""), 0);
    cr_expect_eq(ward_metric("grpc_server_started_total", ""),
                 ward_metric("grpc_server_handled_total", ""));
    rpcrt_channel_free(ward.direct);
    rpcrt_server_free(ward.server);
    rpcrt_health_free(ward.health);
    rpcrt_metrics_free(ward.metrics);
}

/* -- calls ----------------------------------------------------------------- */

static void
on_done(struct rpcrt_call *call, void *ended)
{
    (void)call;
    ward.n_done++;
    *(atomic_bool *)ended = true;
}

struct rpcrt_call *
ward_start(const struct ward_call *what)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    struct rpcrt_call *call =
        bed_call(what->channel != NULL ? what->channel : ward.direct,
                 what->timeout_ms != 0 ? what->timeout_ms : 3 * BED_TIMEOUT_MS);

    cr_assert_lt(ward.n_calls, WARD_CALLS_MAX);
    request.payload = (ProtobufCBinaryData){what->size, zeros};
    request.reply_size = what->reply_size;
    if (what->header[0] != NULL) {
        cr_assert_eq(rpcrt_call_set_metadata_text(call, what->header[0],
                                                  what->header[1]),
                     RPCRT_OK);
    }
    rpcrt_call_start(call, &ward_methods[what->method], &request.base, on_done,
                     &has_ended[ward.n_calls]);
    return ward.calls[ward.n_calls++] = call;
}

enum rpcrt_code
ward_finish(struct rpcrt_call *call)
{
    unsigned i = 0;

    while (ward.calls[i] != call) {
        i++;
    }
    AWAIT(has_ended[i]);
    return rpcrt_call_code(call);
}

unsigned
ward_get(const char *path)
{
    const struct sockaddr_in to = {
        .sin_family = AF_INET,
        .sin_port = htons(port_number(rpcrt_server_address(ward.server, 1))),
        .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    char status[sizeof "HTTP/1.1 200"] = "";

    cr_assert_eq(connect(fd, (const void *)&to, sizeof to), 0);
    cr_assert_gt(
        dprintf(fd, "GET %s HTTP/1.1\r\nhost: 127.0.0.1\r\n\r\n", path), 0);
    cr_assert_gt(recv(fd, status, sizeof status - 1, MSG_WAITALL), 0);
    (void)close(fd);
    return (unsigned)strtoul(status + sizeof "HTTP/1.1", NULL, 10);
}

/* -- what an operator sees ------------------------------------------------- */

struct rpcrt_server_stats
ward_stats(void)
{
    struct rpcrt_server_stats stats;

    rpcrt_server_get_stats(ward.server, &stats);
    return stats;
}

struct query {
    const char *name;
    const char *labels;
    unsigned sum;
};

static void
add_sample(void *arg, const char *text, size_t size)
{
    struct query *query = arg;
    char line[1024];

    (void)snprintf(line, sizeof line, "%.*s", (int)size, text);
    if (strncmp(line, query->name, strlen(query->name)) == 0 &&
        strstr(line, query->labels) != NULL) {
        query->sum += (unsigned)strtoul(strrchr(line, ' '), NULL, 10);
    }
}

unsigned
ward_metric(const char *name, const char *labels)
{
    struct query query = {name, labels, 0};

    rpcrt_metrics_print(ward.metrics, add_sample, &query);
    rpcrt_metrics_print_grpc(ward.metrics, add_sample, &query);
    return query.sum;
}

unsigned
ward_counted(enum ward_method method, enum rpcrt_code code)
{
    char labels[128];

    (void)snprintf(labels, sizeof labels, "method=\"%s\",code=\"%s\"",
                   method == MISSING ? "other" : ward_methods[method].path,
                   rpcrt_code_name(code));
    return ward_metric("rpcrt_server_calls_total", labels);
}

unsigned
ward_lines(const char *start, const char *one, const char *other)
{
    unsigned n = 0;

    pthread_mutex_lock(&lines_lock);
    for (char *line = lines; *line != '\0';) {
        char *end = strchr(line, '\n');

        *end = '\0';
        n += strncmp(line, start, strlen(start)) == 0 &&
             strstr(line, one) != NULL && strstr(line, other) != NULL;
        *end = '\n';
        line = end + 1;
    }
    pthread_mutex_unlock(&lines_lock);
    return n;
}
