/*
 * Downloads: HEAD, the end of a body with a length, and slow readers.
 * tests/rpcrt/server/ctx has the rules for a download's headers.
 */
#include "http/scripted.server.h"
#include "rpcrt/http/ground.h"

#include <string.h>
#include <sys/socket.h>

TestSuite(http_downloads, .timeout = 120);

#define PIECE_SIZE 32768u
/* More than the sockets hold. */
#define LARGE_SIZE (512 * PIECE_SIZE)

/* -- the server ------------------------------------------------------------ */

static atomic_uint n_ended;
static atomic_int last_code;

static enum rpcrt_code
set_header(struct rpcrt_ctx *ctx, const char *key, const char *value)
{
    return rpcrt_ctx_set_header(ctx, key, value, strlen(value));
}

/* State `n_stated` pieces as the length, and send `n_sent`. */
static enum rpcrt_code
send_pieces(struct rpcrt_ctx *ctx, unsigned n_stated, unsigned n_sent)
{
    static uint8_t piece[PIECE_SIZE];
    Google__Api__HttpBody body = GOOGLE__API__HTTP_BODY__INIT;
    enum rpcrt_code code =
        set_header(ctx, "content-length",
                   rpcrt_ctx_format(ctx, "%u", n_stated * PIECE_SIZE));

    body.data = (ProtobufCBinaryData){sizeof piece, piece};
    for (unsigned i = 0; code == RPCRT_OK && i < n_sent; i++) {
        code = scripted_raw_stream_reply(ctx, &body);
    }
    return code;
}

/* Send the headers, and then nothing until the call is cancelled. */
static enum rpcrt_code
send_only_headers(struct rpcrt_ctx *ctx)
{
    enum rpcrt_code code = set_header(ctx, "content-type", "text/csv");

    code = code != RPCRT_OK ? code : send_pieces(ctx, 1, 0);
    code = code != RPCRT_OK ? code : rpcrt_ctx_send_headers(ctx);
    while (code == RPCRT_OK) {
        bed_sleep_ms(1);
        code = rpcrt_ctx_check(ctx);
    }
    return code;
}

static enum rpcrt_code
send_file(struct rpcrt_ctx *ctx, const char *name)
{
    if (strcmp(name, "large") == 0) {
        return send_pieces(ctx, LARGE_SIZE / PIECE_SIZE,
                           LARGE_SIZE / PIECE_SIZE);
    }
    if (strcmp(name, "grown") == 0) {
        return send_pieces(ctx, 1, 2);
    }
    if (strcmp(name, "damaged") == 0) {
        return send_pieces(ctx, 1, 1) == RPCRT_OK ? RPCRT_DATA_LOSS
                                                  : RPCRT_UNKNOWN;
    }
    return send_only_headers(ctx);
}

static enum rpcrt_code
download(void *self, struct rpcrt_ctx *ctx, const Scripted__Text *request)
{
    enum rpcrt_code code = send_file(ctx, request->text);

    (void)self;
    last_code = code;
    n_ended++;
    return code;
}

static enum rpcrt_code
fail_after_204(void *self, struct rpcrt_ctx *ctx, const Scripted__Text *request,
               Scripted__Text *reply)
{
    enum rpcrt_code code = rpcrt_ctx_set_http_status(ctx, 204);

    (void)self, (void)request, (void)reply;
    code = code != RPCRT_OK ? code : rpcrt_ctx_send_headers(ctx);
    return code != RPCRT_OK ? code : RPCRT_INTERNAL;
}

static void
add_route(struct rpcrt_server *server, unsigned method, const char *route)
{
    cr_assert_eq(rpcrt_http_add_route(server, &scripted_rpc.methods[method],
                                      route, NULL, NULL),
                 RPCRT_OK);
}

static void
serve(struct rpcrt_server *server)
{
    static const struct scripted_service service = {.unary = fail_after_204,
                                                    .raw_stream = download};

    n_ended = 0;
    cr_assert_eq(scripted_serve(server, &service, NULL), RPCRT_OK);
    add_route(server, SCRIPTED_METHOD_RAW_STREAM, "GET /files/{text}");
    add_route(server, SCRIPTED_METHOD_UNARY, "DELETE /files/{text}");
    add_route(server, SCRIPTED_METHOD_RAW_STREAM, "GET /own/head");
    add_route(server, SCRIPTED_METHOD_RAW, "HEAD /own/{text}");
}

static const struct ground_options downloads = {.before = serve};

/* -- the client ------------------------------------------------------------ */

static void
ask(struct visitor *client, const char *request)
{
    visitor_say(client, "%s HTTP/1.1\r\nHost: test\r\n\r\n", request);
}

static void
ask_http2(struct visitor *client, const char *method, const char *path)
{
    const char *const fields[] = {":method",    method,  ":scheme",
                                  "http",       ":path", path,
                                  ":authority", "test",  NULL};
    uint8_t block[200];

    cr_assert(h2_send(client, H2_HEADERS, H2_END_HEADERS | H2_END_STREAM, 1,
                      block, h2_fields(block, fields)));
}

static void
expect_head(struct visitor *client, unsigned status, struct answer *ret_answer)
{
    visitor_answer(client, true, ret_answer);
    cr_assert_eq(ret_answer->status, status, "status %u", ret_answer->status);
}

static void
expect_cancelled(unsigned n)
{
    bed_await(&n_ended, n);
    cr_assert_eq(last_code, RPCRT_CANCELLED, "code %d", last_code);
}

static void
expect_usable(struct visitor *client)
{
    struct answer answer;

    visitor_call(client, "Echo", "{}");
    visitor_expect(client, 200, &answer);
}

/* Read `size` bytes. Returns false if the connection ends before. */
static bool
skip(struct visitor *client, size_t size)
{
    if (!visitor_hear(client, size)) {
        return false;
    }
    client->from += size;
    return true;
}

/* -- responses without a body ---------------------------------------------- */

Test(http_downloads, head_gets_the_length_and_cancels_the_call)
{
    static const char *const cases[][3] = {
        {"HEAD /files/large", "/files/large", "16777216"},
        {"HEAD /files/quiet", "/files/quiet", "32768"}};
    struct answer answer;

    GROUND(ground, &downloads);
    for (unsigned i = 0; i < 2; i++) {
        VISITOR(client, &ground);
        ask(&client, cases[i][0]);
        expect_head(&client, 200, &answer);
        cr_assert_str_eq(answer_field(&answer, "content-length"), cases[i][2]);
        expect_cancelled(2 * i + 1);
        expect_usable(&client);

        H2_VISITOR(other, &ground);
        ask_http2(&other, "HEAD", cases[i][1]);
        h2_expect(&other, 1, 200, &answer);
        cr_assert(!answer.reset && answer.size == 0);
        cr_assert_str_eq(answer_field(&answer, "content-length"), cases[i][2]);
        expect_cancelled(2 * i + 2);
    }
}

Test(http_downloads, a_head_route_wins_even_if_it_is_less_exact)
{
    struct answer answer;

    GROUND(ground, &downloads);
    VISITOR(client, &ground);
    ask(&client, "HEAD /own/head");
    expect_head(&client, 501, &answer); /* its method has no handler */
}

Test(http_downloads, a_failure_after_a_complete_head_keeps_the_connection)
{
    struct answer answer;

    GROUND(ground, &downloads);
    VISITOR(client, &ground);
    ask(&client, "DELETE /files/a");
    expect_head(&client, 204, &answer);
    expect_usable(&client);
}

/* -- the end of the body --------------------------------------------------- */

Test(http_downloads, a_failure_after_the_stated_length_still_breaks_off)
{
    static const char *const cases[][2] = {
        {"GET /files/grown", "/files/grown"},
        {"GET /files/damaged", "/files/damaged"}};
    struct answer answer;

    GROUND(ground, &downloads);
    for (unsigned i = 0; i < 2; i++) {
        VISITOR(client, &ground);
        ask(&client, cases[i][0]);
        expect_head(&client, 200, &answer);
        cr_assert_str_eq(answer_field(&answer, "content-length"), "32768");
        cr_assert_not(skip(&client, PIECE_SIZE));

        H2_VISITOR(other, &ground);
        ask_http2(&other, "GET", cases[i][1]);
        h2_expect(&other, 1, 200, &answer);
        cr_assert(answer.reset && answer.size < PIECE_SIZE);
    }
}

/* -- slow readers ---------------------------------------------------------- */

/* Read 512 KiB per timeout for a while, which frees too little of the server's
 * socket for EPOLLOUT, and then the rest. Returns true if all of it arrived. */
static bool
read_slowly(uint32_t timeout_ms)
{
    static const int buffer_size = 65536; /* makes a read open TCP's window */
    const struct ground_options options = {.http.stall_timeout_ms = timeout_ms,
                                           .server.keepalive_ms = 600000,
                                           .before = serve};
    struct answer answer;
    bool open = true;

    GROUND(ground, &options);
    CLOSED_BY(visitor_leave) struct visitor client;
    visitor_prepare(&client);
    cr_assert_eq(setsockopt(client.fd, SOL_SOCKET, SO_RCVBUF, &buffer_size,
                            sizeof buffer_size),
                 0);
    visitor_connect(&client, &ground);
    ask(&client, "GET /files/large");
    expect_head(&client, 200, &answer);
    for (unsigned i = 0; open && i < LARGE_SIZE / PIECE_SIZE; i++) {
        if (i < 40) {
            bed_sleep_ms(timeout_ms / 16);
        }
        open = skip(&client, PIECE_SIZE);
    }
    return open;
}

/* A busy machine can make the reader pause, so try longer timeouts too. */
Test(http_downloads, a_slow_but_steady_reader_gets_everything)
{
    for (uint32_t ms = 400; !read_slowly(ms); ms *= 2) {
        cr_assert_lt(ms, 5000);
    }
}

Test(http_downloads, a_reader_that_has_stopped_is_cut_off)
{
    const struct ground_options options = {.http.stall_timeout_ms = 200,
                                           .server.keepalive_ms = 600000,
                                           .before = serve};

    GROUND(ground, &options);
    VISITOR(client, &ground);
    ask(&client, "GET /files/large");
    expect_cancelled(1);
}
