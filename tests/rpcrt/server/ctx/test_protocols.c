/*
 * Crosses the functions of rpcrt/ctx.h with the protocols, unary and streaming. In
 * each cell the peer sees the effect, or the header documents the exception.
 */
#include "rpcrt/server/ctx/fixture.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* -- scripts that set something -------------------------------------------- */

static enum rpcrt_code
allocate(struct fixture *fixture, struct rpcrt_ctx *ctx)
{
    append(fixture->reply, "<%s,%s,%s>", (char *)rpcrt_ctx_alloc(ctx, 1),
           (char *)rpcrt_ctx_copy(ctx, "abc", 2),
           rpcrt_ctx_format(ctx, "%d", 7));
    return RPCRT_OK;
}

static enum rpcrt_code
exhaust(struct fixture *fixture, struct rpcrt_ctx *ctx)
{
    (void)fixture;
    return rpcrt_ctx_no_memory(ctx);
}

static enum rpcrt_code
fail(struct fixture *fixture, struct rpcrt_ctx *ctx)
{
    /* A google.rpc.Status with one Any. Its value is "Y2x1ZXMh" in base64, both
     * alone and as a part of the whole. */
    static const char details[] = "\x1a\x0d\x0a\x03t/T\x12\x06"
                                  "clues!";
    enum rpcrt_code code = rpcrt_ctx_fail(ctx, RPCRT_NOT_FOUND, "no-such-pet");

    (void)fixture;
    rpcrt_ctx_set_log_text(ctx, "for-operators");
    return rpcrt_ctx_set_details(ctx, details, sizeof details - 1) == RPCRT_OK
               ? code
               : RPCRT_INTERNAL;
}

static enum rpcrt_code
finish(struct fixture *fixture, struct rpcrt_ctx *ctx)
{
    (void)fixture;
    rpcrt_thread_cork();
    rpcrt_ctx_finish(ctx, rpcrt_ctx_fail(ctx, RPCRT_ABORTED, "finished-later"));
    rpcrt_thread_uncork();
    return RPCRT_LATER;
}

static enum rpcrt_code
set_headers(struct fixture *fixture, struct rpcrt_ctx *ctx)
{
    enum rpcrt_code code = rpcrt_ctx_set_header(ctx, "bird", "owl", 3);

    (void)fixture;
    return code == RPCRT_OK ? rpcrt_ctx_set_header(ctx, "egg-bin", "a\r\n", 3)
                            : code;
}

static enum rpcrt_code
add_headers(struct fixture *fixture, struct rpcrt_ctx *ctx)
{
    enum rpcrt_code code = rpcrt_ctx_add_header(ctx, "set-cookie", "a=1", 3);

    (void)fixture;
    return code == RPCRT_OK ? rpcrt_ctx_add_header(ctx, "set-cookie", "b=2", 3)
                            : code;
}

static enum rpcrt_code
add_trailers(struct fixture *fixture, struct rpcrt_ctx *ctx)
{
    enum rpcrt_code code = rpcrt_ctx_add_trailer(ctx, "bird", "owl", 3);

    (void)fixture;
    return code == RPCRT_OK ? rpcrt_ctx_add_trailer(ctx, "bird", "emu", 3)
                            : code;
}

static enum rpcrt_code
set_http_header(struct fixture *fixture, struct rpcrt_ctx *ctx)
{
    (void)fixture;
    return rpcrt_ctx_set_header(ctx, "cache-control", "no-store", 8);
}

static enum rpcrt_code
set_transport_header(struct fixture *fixture, struct rpcrt_ctx *ctx)
{
    (void)fixture;
    return rpcrt_ctx_set_header(ctx, "upgrade", "zz", 2);
}

static enum rpcrt_code
set_body_header(struct fixture *fixture, struct rpcrt_ctx *ctx)
{
    (void)fixture;
    return rpcrt_ctx_set_header(ctx, "content-length", "99", 2);
}

static enum rpcrt_code
set_trailer(struct fixture *fixture, struct rpcrt_ctx *ctx)
{
    append(fixture->reply, "hello");
    return rpcrt_ctx_set_trailer(ctx, "bird", "owl", 3);
}

static enum rpcrt_code
set_http_trailer(struct fixture *fixture, struct rpcrt_ctx *ctx)
{
    (void)fixture;
    return rpcrt_ctx_set_trailer(ctx, "content-digest", "sum", 3);
}

static enum rpcrt_code
set_status(struct fixture *fixture, struct rpcrt_ctx *ctx)
{
    append(fixture->reply, "hello");
    return rpcrt_ctx_set_http_status(ctx, 201);
}

/* Fail after the headers, so that an HTTP status of 404 shows that they waited. */
static enum rpcrt_code
send_headers(struct fixture *fixture, struct rpcrt_ctx *ctx)
{
    if (set_headers(fixture, ctx) != RPCRT_OK ||
        rpcrt_ctx_send_headers(ctx) != RPCRT_OK) {
        return RPCRT_INTERNAL;
    }
    bed_await(&fixture->go, 1);
    return fail(fixture, ctx);
}

/* -- scripts that read something ------------------------------------------- */

static const char *
or_none(const char *text)
{
    return text != NULL ? text : "none";
}

static void
add_entry(void *reply, const char *key, const char *value, size_t size)
{
    append(reply, "<%s=%.*s>", key, (int)size, value);
}

static enum rpcrt_code
read_metadata(struct fixture *fixture, struct rpcrt_ctx *ctx)
{
    append(fixture->reply, "<%s,%s>",
           or_none(rpcrt_ctx_metadata(ctx, "bird", NULL)),
           or_none(rpcrt_ctx_metadata(ctx, "if-match", NULL)));
    rpcrt_ctx_each_metadata(ctx, add_entry, fixture->reply);
    return RPCRT_OK;
}

static enum rpcrt_code
read_values(struct fixture *fixture, struct rpcrt_ctx *ctx)
{
    static const char *const keys[] = {"bird", "egg-bin", "if-match"};

    for (size_t i = 0; i < 3 * COUNT(keys); i++) {
        append(fixture->reply, "<%s>",
               or_none(rpcrt_ctx_metadata_at(ctx, keys[i / 3], i % 3, NULL)));
    }
    return RPCRT_OK;
}

static enum rpcrt_code
read_call(struct fixture *fixture, struct rpcrt_ctx *ctx)
{
    int64_t left_ms = rpcrt_ctx_time_left_ms(ctx);

    append(fixture->reply, "<%s,%s><%s><%s,%u,%s>", rpcrt_ctx_method(ctx),
           rpcrt_ctx_kind(ctx), rpcrt_ctx_peer(ctx), rpcrt_ctx_call_id(ctx),
           rpcrt_ctx_calls_max(ctx),
           left_ms > 0 && left_ms <= BED_TIMEOUT_MS ? "deadline" : "none");
    return RPCRT_OK;
}

static enum rpcrt_code
read_wait(struct fixture *fixture, struct rpcrt_ctx *ctx)
{
    uint64_t us = rpcrt_ctx_queued_us(ctx);

    append(fixture->reply, "<%s>",
           us > 0 && us / 1000 < BED_TIMEOUT_MS ? "queued" : "none");
    return RPCRT_OK;
}

static enum rpcrt_code
read_caller(struct fixture *fixture, struct rpcrt_ctx *ctx)
{
    const char *token;
    const char *before = rpcrt_ctx_caller(ctx, &token);
    enum rpcrt_code code = rpcrt_ctx_set_caller(ctx, "Ada");

    append(fixture->reply, "<%s,%s,%s>", or_none(before), or_none(token),
           or_none(rpcrt_ctx_caller(ctx, NULL)));
    return code;
}

static enum rpcrt_code
read_certificate(struct fixture *fixture, struct rpcrt_ctx *ctx)
{
    char serial[64];
    size_t size;
    const uint8_t *der = rpcrt_ctx_peer_certificate(ctx, &size);

    append(
        fixture->reply, "<%s,%s,%s>", or_none(rpcrt_ctx_peer_name(ctx)),
        size > 0 && der[0] == 0x30 ? "DER" : "none",
        rpcrt_ctx_peer_field(ctx, RPCRT_CERT_SERIAL, 0, serial, sizeof serial)
            ? serial
            : "none");
    return RPCRT_OK;
}

static enum rpcrt_code
read_process(struct fixture *fixture, struct rpcrt_ctx *ctx)
{
    struct rpcrt_peer_process process;

    if (rpcrt_ctx_peer_process(ctx, &process) && process.uid == geteuid() &&
        process.pid > 0) {
        append(fixture->reply, "same user");
    }
    return RPCRT_OK;
}

/* Let the first call hold the server's only regular connection. */
static enum rpcrt_code
read_spare(struct fixture *fixture, struct rpcrt_ctx *ctx)
{
    bool first = atomic_load(&fixture->go) == 0;

    append(fixture->reply, rpcrt_ctx_is_spare(ctx) ? "<spare>" : "<regular>");
    if (first) {
        rpcrt_ctx_keep_place(ctx);
        atomic_store(&fixture->go, 1);
        bed_await(&fixture->n_ended, 1);
    }
    return RPCRT_OK;
}

static void
count(void *counter)
{
    atomic_fetch_add((atomic_uint *)counter, 1);
}

static enum rpcrt_code
await_cancel(struct fixture *fixture, struct rpcrt_ctx *ctx)
{
    pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    pthread_cond_t never = PTHREAD_COND_INITIALIZER;
    atomic_uint n_callbacks = 0;
    int left_ms = BED_TIMEOUT_MS;
    enum rpcrt_code code = rpcrt_ctx_check(ctx);

    append(fixture->reply, "<%d,%s>", rpcrt_ctx_cancelled(ctx),
           rpcrt_code_name(code));
    rpcrt_ctx_on_cancel(ctx, count, &n_callbacks);
    atomic_store(&fixture->go, 1);
    pthread_mutex_lock(&lock);
    while (code == RPCRT_OK) {
        code = rpcrt_ctx_wait(ctx, &never, &lock);
    }
    pthread_mutex_unlock(&lock);
    bed_await(&n_callbacks, 1);
    rpcrt_ctx_on_cancel(ctx, NULL, NULL);
    append(fixture->reply, "<%d,%s,%s,%s>", rpcrt_ctx_cancelled(ctx),
           rpcrt_code_name(code), rpcrt_code_name(rpcrt_ctx_check(ctx)),
           rpcrt_code_name(rpcrt_ctx_wait_ms(ctx, NULL, NULL, &left_ms)));
    return code;
}

/* A drain waits for the handler, and so needs a thread of its own. */
static pthread_t drainer;

static void *
drain(void *server)
{
    cr_expect_eq(rpcrt_server_drain(server, BED_TIMEOUT_MS), RPCRT_OK);
    return NULL;
}

static enum rpcrt_code
end_with_drain(struct fixture *fixture, struct rpcrt_ctx *ctx)
{
    bool was_draining = rpcrt_ctx_draining(ctx);
    atomic_uint n_callbacks = 0;

    rpcrt_ctx_on_drain(ctx, count, &n_callbacks);
    cr_assert_eq(pthread_create(&drainer, NULL, drain, fixture->server), 0);
    bed_await(&n_callbacks, 1);
    rpcrt_ctx_end_at_drain(ctx);
    return !was_draining && rpcrt_ctx_draining(ctx) ? rpcrt_ctx_check(ctx)
                                                    : RPCRT_INTERNAL;
}

/* -- the table ------------------------------------------------------------- */

/* Sets of cells. */
#define UNARY(protocol) (1u << 2 * (protocol))
#define STREAM(protocol) (2u << 2 * (protocol))
#define BOTH(protocol) (3u << 2 * (protocol))
#define ALL_UNARY 0x55555555u
#define OTHERS (~0u)

enum flow {
    PLAIN,
    TWICE,   /* the peer calls twice, to show that the log doesn't repeat */
    EARLY,   /* the script waits until the peer has the headers */
    DRAINS,  /* the handler starts a drain */
    CANCELS, /* the peer leaves, so `sees` applies to the unsent reply */
    CROWDED  /* another call holds the only regular connection */
};

struct outcome {
    unsigned cells;
    const char *sees; /* patterns for expect_matches() */
    enum flow flow;
    const char *logs; /* a text that the log has once */
    const char
        *exception; /* words in the comment of the row's first function */
};

static const struct row {
    const char *functions; /* without "rpcrt_" */
    script_fn *script;
    enum socket_kind socket;
    const char *sends;
    struct outcome outcomes[4]; /* the first that has the cell applies */
} rows[] = {
    {"ctx_alloc ctx_copy ctx_format", allocate,
     .outcomes = {{OTHERS, .sees = "<,ab,7>"}}},
    {"ctx_no_memory", exhaust,
     .outcomes = {{OTHERS, .sees = "arena_size_max"}}},
    {"ctx_fail ctx_set_details ctx_set_log_text", fail,
     .outcomes = {{BOTH(NATIVE), "NOT_FOUND no-such-pet*clues!|!operators",
                   .logs = "for-operators"},
                  {BOTH(GRPC) | BOTH(GRPC_WEB),
                   "grpc-status: 5\n*no-such-pet*Y2x1ZXMh|!operators",
                   .logs = "for-operators"},
                  {BOTH(ROUTE), "NOT_FOUND*no-such-pet*Y2x1ZXMh|!operators",
                   .logs = "for-operators"},
                  {OTHERS, "not_found*no-such-pet*Y2x1ZXMh|!operators",
                   .logs = "for-operators"}}},
    {"ctx_finish thread_cork thread_uncork", finish,
     .outcomes = {{OTHERS, .sees = "finished-later"}}},
    {"ctx_set_header", set_headers,
     .outcomes = {{BOTH(NATIVE), .sees = "\nbird: owl\negg-bin: a\r\n\n\n"},
                  {OTHERS, .sees = "\nbird: owl\negg-bin: YQ0K*\n\n"}}},
    {"ctx_set_header", set_http_header,
     .outcomes = {{OTHERS, .sees = "\ncache-control: no-store\n|"
                                   "!cache-control*cache-control"}}},
    {"ctx_set_header", set_transport_header,
     .outcomes = {{BOTH(NATIVE), .sees = "\nupgrade: zz\n"},
                  {OTHERS, "HTTP/* 200 *<end>|!zz", TWICE,
                   "the header upgrade is not sent",
                   "HTTP drops the names that the transport owns"}}},
    {"ctx_set_header", set_body_header,
     .outcomes = {{BOTH(NATIVE), .sees = "\ncontent-length: 99\n"},
                  {OTHERS, "HTTP/* 200 *<end>|!length: 99", TWICE,
                   "the header content-length is not sent",
                   "only a REST route sends those that describe a body"}}},
    {"ctx_set_trailer", set_trailer,
     .outcomes = {{UNARY(CONNECT) | UNARY(JSON) | UNARY(ROUTE),
                   .sees = "\ntrailer-bird: owl\n*hello"},
                  {STREAM(JSON) | STREAM(ROUTE), "hello*<end>|!owl", TWICE,
                   "the trailer bird is not sent",
                   "drop it if their headers have been sent"},
                  {OTHERS, .sees = "hello|\n\n*bird*owl"}}},
    {"ctx_set_trailer", set_http_trailer,
     .outcomes = {{BOTH(NATIVE), .sees = "content-digest: sum"},
                  {OTHERS, "HTTP/* 200 *<end>|!digest", TWICE,
                   "the trailer content-digest is not sent",
                   "or that describe a body are dropped"}}},
    /* With credentials, a GET's cache-control is joined, but nothing else. */
    {"ctx_add_header", add_headers, .sends = "authorization: Bearer t\n",
     .outcomes = {{BOTH(NATIVE), .sees = "\nset-cookie: a=1, b=2\n\n"},
                  {OTHERS,
                   .sees = "\nset-cookie: a=1\nset-cookie: b=2\n|!parts"}}},
    {"ctx_add_trailer", add_trailers,
     .outcomes = {{BOTH(NATIVE), .sees = "\nbird: owl, emu\nOK"},
                  {STREAM(CONNECT), .sees = "{\"bird\":?\"owl\",\"emu\"]}"},
                  {OTHERS, .sees = "bird:*owl\n*bird:*emu\n|!parts"}}},
    {"ctx_set_http_status", set_status,
     .outcomes = {{BOTH(ROUTE), .sees = "HTTP/1.1 201 Created\n*hello"},
                  {BOTH(NATIVE), "hello\nOK|!201",
                   .exception = "Over other protocols this has no effect"},
                  {OTHERS, "HTTP/* 200 *hello",
                   .exception = "Over other protocols this has no effect"}}},
    {"ctx_send_headers", send_headers,
     .outcomes = {{UNARY(NATIVE), "bird: owl*no-such-pet",
                   .exception =
                       "A channel shows a unary call's headers at its end"},
                  {UNARY(CONNECT) | UNARY(JSON), " 404 *bird: owl",
                   .exception = "A unary Connect call waits"},
                  {UNARY(ROUTE), " 404 *bird: owl", TWICE,
                   "rpcrt_ctx_send_headers() waits",
                   "A route with a single reply waits"},
                  {OTHERS, "bird: owl*\n\n*no-such-pet", .flow = EARLY}}},
    {"ctx_metadata ctx_each_metadata", read_metadata,
     .sends = "bird: owl\nif-match: v1\nvia: v2\n",
     .outcomes = {{BOTH(NATIVE),
                   .sees = "<owl,v1>|<bird=owl>|<if-match=v1>|<via=v2>"},
                  {OTHERS, "<owl,v1>|<bird=owl>|<if-match=v1>|!via",
                   .exception =
                       "the reserved names that channel.h lists are not"}}},
    {"ctx_metadata_at", read_values,
     .sends =
         "bird: owl\nbird: a, b\negg-bin: YQ, Yg\nif-match: 1\nif-match: 2\n",
     .outcomes = {{BOTH(NATIVE), .sees = "<owl><a, b><none><YQ, Yg><none>"},
                  {OTHERS, "<owl><a, b><none><a><b><none><1><2><none>",
                   .exception = "Commas separate values only in the base64"}}},
    {"ctx_method ctx_kind ctx_peer ctx_call_id ctx_calls_max ctx_time_left_ms",
     read_call, .sends = "call-id: c7\n",
     .outcomes = {{ALL_UNARY, .sees = "</scripted.Scripted/Unary,unary>"
                                      "<*://127.0.0.1:*><c7,77,deadline>"},
                  {OTHERS, .sees = "</scripted.Scripted/Stream,server_stream>"
                                   "<*://127.0.0.1:*><c7,77,deadline>"}}},
    {"ctx_queued_us", read_wait, .outcomes = {{OTHERS, .sees = "<queued>"}}},
    {"ctx_caller ctx_set_caller", read_caller,
     .sends = "authorization: Bearer t\n",
     .outcomes = {{OTHERS, .sees = "<none,Bearer t,Ada>"}}},
    {"ctx_peer_name ctx_peer_field ctx_peer_certificate", read_certificate,
     SOCKET_TLS, .outcomes = {{OTHERS, .sees = "<dev-client,DER,[0-9A-F]*>"}}},
    {"ctx_peer_process", read_process, SOCKET_UNIX,
     .outcomes = {{OTHERS, .sees = "same user"}}},
    {"ctx_is_spare", read_spare,
     .outcomes = {{OTHERS, "<regular><spare>", .flow = CROWDED}}},
    {"ctx_cancelled ctx_on_cancel ctx_check ctx_wait ctx_wait_ms", await_cancel,
     .outcomes = {{OTHERS, "<0,OK><1,CANCELLED,CANCELLED,CANCELLED>",
                   .flow = CANCELS}}},
    {"ctx_end_at_drain ctx_draining ctx_on_drain", end_with_drain,
     .outcomes = {{OTHERS, "shutting", .flow = DRAINS}}},
};

/* -- the cells ------------------------------------------------------------- */

/* Make a call, and copy what its peer saw to `seen`. */
static void
call(struct fixture *fixture, const struct peer_options *options,
     enum flow flow, char *seen)
{
    PEER(peer, fixture, options);
    if (flow == CANCELS) {
        bed_await(&fixture->go, 1);
        return;
    }
    if (flow == EARLY) {
        peer_await_headers(&peer);
    }
    atomic_store(&fixture->go, 1);
    peer_await_end(&peer);
    append(seen, "%s", peer.seen);
}

static void
run_flow(struct fixture *fixture, const struct peer_options *options,
         enum flow flow, char *seen)
{
    if (flow == CROWDED) {
        PEER(first, fixture, options);
        bed_await(&fixture->go, 1);
        call(fixture, options, flow, seen);
        return;
    }
    call(fixture, options, flow, seen);
    if (flow == TWICE) {
        call(fixture, options, flow, seen);
    } else if (flow == DRAINS) {
        cr_assert_eq(pthread_join(drainer, NULL), 0);
    } else if (flow == CANCELS) {
        bed_await(&fixture->n_ended, 1);
        append(seen, "%s", fixture->reply);
    }
}

static void
check_cell(const struct row *row, enum protocol protocol, bool streams)
{
    const struct outcome *outcome = row->outcomes;
    const struct peer_options peer = {streams ? SCRIPTED_METHOD_STREAM
                                              : SCRIPTED_METHOD_UNARY,
                                      protocol == GRPC, row->sends};
    struct fixture_options options = {row->script, .protocol = protocol,
                                      .socket = row->socket,
                                      .server.server_calls_max = 77};
    char label[TEXT_SIZE] = "";
    char seen[TEXT_SIZE] = "";

    while ((outcome->cells & (streams ? STREAM(protocol) : UNARY(protocol))) ==
           0) {
        outcome++;
    }
    if (outcome->flow == CROWDED) {
        options.server.sessions_max = 1;
        options.server.sessions_spare = 1;
    }
    append(label, "%s, %s", row->functions, streams ? "streaming" : "unary");
    FIXTURE(fixture, &options);
    run_flow(&fixture, &peer, outcome->flow, seen);
    expect_matches(label, seen, outcome->sees);
    cr_expect(outcome->logs != NULL
                  ? fixture_logged(&fixture, outcome->logs) == 1
                  : fixture_logged(&fixture, "is not sent") == 0,
              "%s: the log has:\n%s", label, fixture.log);
}

#define COLUMN(name, protocol)                                                 \
    Test(ctx, works_over_##name, .timeout = 120)                               \
    {                                                                          \
        for (size_t i = 0; i < COUNT(rows); i++) {                             \
            check_cell(&rows[i], protocol, false);                             \
            check_cell(&rows[i], protocol, true);                              \
        }                                                                      \
    }

COLUMN(native, NATIVE)
COLUMN(grpc, GRPC)
COLUMN(grpc_web, GRPC_WEB)
COLUMN(connect, CONNECT)
COLUMN(json, JSON)
COLUMN(a_route, ROUTE)

/* -- the header ------------------------------------------------------------ */

/* Check that a function has a row, and that its comment has its exceptions. */
static void
check_function(const char *name, const char *comment)
{
    char word[TEXT_SIZE] = "";
    bool found = false;

    append(word, " %s ", name);
    for (const struct row *row = rows; row < rows + COUNT(rows); row++) {
        char words[TEXT_SIZE] = "";
        const char *at;

        append(words, " %s ", row->functions);
        at = strstr(words, word);
        found = found || at != NULL;
        for (size_t i = 0; at == words && i < COUNT(row->outcomes); i++) {
            if (row->outcomes[i].exception != NULL) {
                expect_matches(name, comment, row->outcomes[i].exception);
            }
        }
    }
    cr_expect(found, "rpcrt_%s() needs a row in " __FILE__, name);
}

Test(ctx, every_function_has_a_row_and_documents_its_exceptions)
{
    FILE *file = fopen("rpcrt/include/rpcrt/ctx.h", "r");
    char comment[TEXT_SIZE] = "";
    char word[256];
    bool in_comment = false;
    bool in_typedef = false;
    unsigned n = 0;

    cr_assert_not_null(file, "tests run from the top folder of the project");
    while (fscanf(file, "%255s", word) == 1) {
        char *name = strstr(word, "rpcrt_");

        if (strncmp(word, "/*", 2) == 0) {
            in_comment = true;
            comment[0] = '\0';
        } else if (in_comment) {
            in_comment = strstr(word, "*/") == NULL;
            if (strcmp(word, "*") != 0) {
                append(comment, " %s", word);
            }
        } else if (in_typedef || strcmp(word, "typedef") == 0) {
            in_typedef = strchr(word, ';') == NULL;
        } else if (name != NULL && strchr(name, '(') != NULL) {
            name[strcspn(name, "(")] = '\0';
            check_function(name + strlen("rpcrt_"), comment);
            n++;
        }
    }
    (void)fclose(file);
    cr_assert_geq(n, COUNT(rows));
}
