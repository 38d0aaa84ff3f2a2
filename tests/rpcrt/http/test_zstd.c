/*
 * Routes and Connect compress with zstd if the client names it.
 */
#include "http/compressor.h"
#include "rpcrt/http/ground.h"
#include "support/faulty_alloc.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <zstd.h>

#define SIZE (1u << 20)

/* The first half is text, and the second is noise. */
static uint8_t data[SIZE];

static void
make_data(void)
{
    unsigned seed = 1;

    for (size_t i = 0; i < SIZE / 2;) {
        i += (size_t)sprintf((char *)data + i, "pet %d is for sale; ",
                             rand_r(&seed) % 100000);
    }
    for (size_t i = SIZE / 2; i < SIZE; i++) {
        data[i] = (uint8_t)(rand_r(&seed) >> 8);
    }
}

TestSuite(http_zstd, .init = make_data, .timeout = 120);

Test(http_zstd, follows_the_weights)
{
    static const char *const cases[][2] = {
        {"", "identity"},
        {"br, zstdx, zst", "identity"},
        {"gzip", "gzip"},
        {"ZSTD", "zstd"},
        {"gzip, deflate, br, zstd", "zstd"},
        {"zstd,gzip", "zstd"},
        {"gzip, zstd;q=0", "gzip"},
        {"gzip;q=0.6, zstd ; q=0.5", "gzip"},
        {"gzip;q=0.5, zstd;q=0.501", "zstd"},
        {"gzip;q=0, zstd;q=0.000", "identity"},
        {"identity, zstd;q=0.5", "identity"},
        {"identity, gzip", "gzip"},
        {"*", "identity"},
        {"*;q=0", "identity"},
        {"gzip, *", "gzip"},
        {"gzip;q=0.5, *", "gzip"},
        {"zstd;q=0, *", "identity"},
        {"identity;q=0", "identity"},
        {"identity;q=1, *;q=0", "identity"}};

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct http_fields request = {};

        cr_assert(http_fields_set(&request, "accept-encoding", cases[i][0]));
        cr_expect_str_eq(
            http_coding_name(http_coding_choose(&request, "accept-encoding")),
            cases[i][1], "%s", cases[i][0]);
        http_fields_free(&request);
    }
}

/* -- the compressor -------------------------------------------------------- */

static bool
add_pieces(struct http_compressor *compressor, size_t size, size_t piece_size,
           struct http_buffer *out)
{
    bool added = compressor != NULL;

    for (size_t at = 0; added && at < size; at += piece_size) {
        size_t n = size - at < piece_size ? size - at : piece_size;

        added = http_compressor_add(compressor, HTTP_GZIP_ALL, data + at, n,
                                    size - at - n, out);
    }
    return added;
}

/* Check that `frame` is one frame that states its size, and has the start of `data`. */
static void
expect_data(const struct http_buffer *frame, size_t size)
{
    static uint8_t back[SIZE];
    const uint8_t *bytes = http_buffer_at(frame);
    size_t n = http_buffer_size(frame);

    cr_assert_eq(ZSTD_findFrameCompressedSize(bytes, n), n);
    cr_assert_eq(ZSTD_getFrameContentSize(bytes, n), size);
    cr_assert_eq(ZSTD_decompress(back, sizeof back, bytes, n), size);
    cr_assert_eq(memcmp(back, data, size), 0);
}

Test(http_zstd, makes_one_frame_of_each_message)
{
    static const size_t sizes[] = {1,     1024,  SIZE,    32767,
                                   32768, 32769, SIZE - 1};
    static const size_t piece_sizes[] = {1000, 65536, SIZE};
    /* A spare compressor of another coding is replaced. */
    struct http_compressor *compressor = http_compressor_new(HTTP_GZIP, NULL);

    for (size_t i = 0; i < 3 * sizeof sizes / sizeof sizes[0]; i++) {
        struct http_buffer frame = {};

        compressor = http_compressor_new(HTTP_ZSTD, compressor);
        cr_assert(
            add_pieces(compressor, sizes[i / 3], piece_sizes[i % 3], &frame));
        expect_data(&frame, sizes[i / 3]);
        http_buffer_free(&frame);
    }
    http_compressor_free(compressor);
}

/* The window decides how much memory both ends need. */
Test(http_zstd, has_a_window_of_32_kib)
{
    enum { WINDOW_DESCRIPTOR = 5 }; /* RFC 8878, 3.1.1.1.2 */
    struct http_compressor *compressor = http_compressor_new(HTTP_ZSTD, NULL);
    struct http_buffer frame = {};

    cr_assert(add_pieces(compressor, SIZE, 65536, &frame));
    cr_expect_eq(http_buffer_at(&frame)[WINDOW_DESCRIPTOR], (15 - 10) << 3);
    http_buffer_free(&frame);
    http_compressor_free(compressor);
}

Test(http_zstd, fails_cleanly_without_memory)
{
    bool added = false;

    faulty_alloc_install();
    for (uint64_t n = 0; !added; n++) {
        struct http_compressor *compressor;
        struct http_buffer frame = {};

        faulty_alloc_fail_at(n);
        compressor = http_compressor_new(HTTP_ZSTD, NULL);
        added = add_pieces(compressor, SIZE, 65536, &frame);
        cr_assert_neq(added, faulty_alloc_failed());
        http_compressor_free(compressor);
        http_buffer_free(&frame);
        cr_assert_eq(faulty_alloc_live(), 0);
    }
    faulty_alloc_remove();
}

/* -- responses ------------------------------------------------------------- */

static void
add_route(struct rpcrt_server *server)
{
    cr_assert_eq(rpcrt_http_add_route(server,
                                      &probe_rpc.methods[PROBE_METHOD_LOOK],
                                      "GET /look", NULL, NULL),
                 RPCRT_OK);
}

static void
ask(const struct ground *ground, const char *line, const char *headers,
    const char *body, size_t size, struct answer *ret_answer)
{
    VISITOR(visitor, ground);
    visitor_say(&visitor,
                "%s HTTP/1.1\r\nhost: test\r\n%scontent-length: %zu\r\n\r\n",
                line, headers, size);
    cr_assert(size == 0 || visitor_send(&visitor, body, size));
    visitor_expect(&visitor, 200, ret_answer);
}

static void
expect_json(const void *frame, size_t size)
{
    char json[4096];
    size_t n = ZSTD_decompress(json, sizeof json, frame, size);

    cr_assert_not(ZSTD_isError(n), "%s", ZSTD_getErrorName(n));
    cr_expect_eq(n, strlen("{\"payload\":\"\"}") + 2000);
}

#define BOTH "accept-encoding: gzip, zstd\r\n"

Test(http_zstd, serves_routes_and_unary_connect)
{
    static const char *const requests[][2] = {
        {"GET /look?replySize=1500", ""},
        {"GET /probe.v1.Probe/Look?encoding=json&message={\"replySize\":1500}",
         ""},
        {"POST /probe.v1.Probe/Look", "{\"replySize\":1500}"}};
    struct answer answer;

    GROUND(ground, &(struct ground_options){.before = add_route});
    for (size_t i = 0; i < sizeof requests / sizeof requests[0]; i++) {
        ask(&ground, requests[i][0], BOTH "content-type: application/json\r\n",
            requests[i][1], strlen(requests[i][1]), &answer);
        cr_assert_str_eq(answer_field(&answer, "content-encoding"), "zstd");
        cr_expect(strstr(answer_field(&answer, "vary"), "accept-encoding"));
        expect_json(answer.body, answer.size);
    }
    ask(&ground, "GET /look?replySize=15", BOTH, "", 0, &answer);
    cr_expect_null(answer_field(&answer, "content-encoding"));
}

static void
pour(const struct ground *ground, const char *headers,
     struct answer *ret_answer)
{
    static const char body[] =
        "\0\0\0\0\x2b{\"steps\":[{\"nReplies\":2,\"replySize\":1500}]}";

    ask(ground, "POST /probe.v1.Probe/Pour", headers, body, sizeof body - 1,
        ret_answer);
}

Test(http_zstd, compresses_each_message_of_a_connect_stream_alone)
{
    struct answer answer;
    const uint8_t *at = (const uint8_t *)answer.body;

    GROUND(ground, NULL);
    pour(&ground, "content-type: application/connect+json\r\nconnect-" BOTH,
         &answer);
    cr_assert_str_eq(answer_field(&answer, "connect-content-encoding"), "zstd");
    /* There is no decoder for requests. */
    cr_expect_str_eq(answer_field(&answer, "connect-accept-encoding"), "gzip");
    for (int i = 0; i < 2; i++) {
        size_t size = (size_t)at[3] << 8 | at[4];

        cr_assert_eq(at[0], HTTP_ENVELOPE_COMPRESSED);
        expect_json(at + HTTP_ENVELOPE_SIZE, size);
        at += HTTP_ENVELOPE_SIZE + size;
    }
    cr_expect_eq(at[0], HTTP_ENVELOPE_END);
}

/* A browser adds accept-encoding to every request, but its scripts get the envelopes. */
Test(http_zstd, spares_streams_that_do_not_ask_and_grpc)
{
    struct answer answer;

    GROUND(ground, NULL);
    pour(&ground, "content-type: application/connect+json\r\n" BOTH, &answer);
    cr_expect_null(strstr(answer.head, "content-encoding"));
    pour(&ground,
         "content-type: application/grpc-web+json\r\n" BOTH "grpc-" BOTH,
         &answer);
    cr_expect_str_eq(answer_field(&answer, "grpc-encoding"), "gzip");
}
