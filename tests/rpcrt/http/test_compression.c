/*
 * Data that barely shrinks is compressed only if the program asks for that. Text
 * keeps its size, and every message arrives whole.
 */
#include "http/body.h"
#include "http/client/http_link.h"
#include "rpcrt/http/ground.h"
#include "support/faulty_alloc.h"

#include <rpcrt/interceptor.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SAMPLE (4u << 10)
#define STRETCH (128u << 10)
#define SIZE (3 * STRETCH + 2 * SAMPLE)

/* `noise` shrinks by a quarter, like base64. `mixed` is a stretch of noise, one of
 * text, and so on. */
static uint8_t noise[SIZE];
static uint8_t text[SIZE + 64];
static uint8_t mixed[SIZE];

static void
make_data(void)
{
    unsigned seed = 1;

    for (size_t i = 0; i < SIZE;) {
        i += (size_t)sprintf((char *)text + i, "pet %d is for sale; ",
                             rand_r(&seed) % 100000);
    }
    for (size_t i = 0; i < SIZE; i++) {
        noise[i] = (uint8_t)('0' + (rand_r(&seed) >> 8) % 64);
        mixed[i] = i / STRETCH % 2 == 0 ? noise[i] : text[i];
    }
}

TestSuite(http_compression, .init = make_data, .timeout = 120);

/* Compress a message in pieces, check that it comes back, and return its size. */
static size_t
packed_size(struct http_gzip *gzip, enum http_gzip_effort effort,
            const uint8_t *bytes, size_t size, size_t piece_size)
{
    struct http_gzip *inflater = http_gzip_new(false);
    struct http_buffer packed = {};
    struct http_buffer back = {};
    struct rpcrt__error error;
    size_t result;

    for (size_t at = 0; at < size; at += piece_size) {
        size_t n = size - at < piece_size ? size - at : piece_size;

        cr_assert(http_gzip_compress(gzip, effort, bytes + at, n,
                                     at + n == size, &packed));
    }
    result = http_buffer_size(&packed);
    cr_assert_eq(http_gzip_decompress(inflater, http_buffer_at(&packed), result,
                                      size, &back, &error),
                 RPCRT_OK, "%zu bytes: %s", size, error.text);
    cr_assert(http_gzip_ended(inflater));
    cr_assert_eq(http_buffer_size(&back), size);
    cr_assert_eq(memcmp(http_buffer_at(&back), bytes, size), 0);
    http_gzip_free(inflater);
    http_buffer_free(&packed);
    http_buffer_free(&back);
    return result;
}

/* Check the size of the first `size` bytes of each kind of data. */
static void
check_size(struct http_gzip *gzip, size_t size, size_t piece_size)
{
    size_t n_samples = size / STRETCH + 1;
    size_t all = packed_size(gzip, HTTP_GZIP_ALL, text, size, piece_size);

    cr_expect_leq(
        packed_size(gzip, HTTP_GZIP_IF_IT_SHRINKS, text, size, piece_size),
        all + all / 100 + 64, "%zu by %zu", size, piece_size);
    (void)packed_size(gzip, HTTP_GZIP_IF_IT_SHRINKS, mixed, size, piece_size);
    cr_expect_geq(
        packed_size(gzip, HTTP_GZIP_IF_IT_SHRINKS, noise, size, piece_size) +
            n_samples * SAMPLE / 4,
        size, "%zu by %zu", size, piece_size);
    /* A message that ends with stored bytes doesn't affect the next one. */
    cr_expect_leq(packed_size(gzip, HTTP_GZIP_ALL, noise, size, piece_size),
                  size / 10 * 8 + 64, "%zu by %zu", size, piece_size);
}

Test(http_compression, follows_the_data_at_every_border)
{
    static const size_t borders[] = {SAMPLE, STRETCH, STRETCH + SAMPLE,
                                     3 * STRETCH};
    static const size_t piece_sizes[] = {SAMPLE - 1, SAMPLE, 65536, SIZE};
    struct http_gzip *gzip = http_gzip_new(true);

    for (size_t i = 0; i < 3 * sizeof borders / sizeof borders[0]; i++) {
        for (size_t j = 0; j < sizeof piece_sizes / sizeof(size_t); j++) {
            check_size(gzip, borders[i / 3] + i % 3 - 1, piece_sizes[j]);
        }
    }
    check_size(gzip, SAMPLE + 1, 1);
    http_gzip_free(gzip);
}

Test(http_compression, resumes_for_text_after_noise)
{
    struct http_gzip *gzip = http_gzip_new(true);
    size_t size =
        packed_size(gzip, HTTP_GZIP_IF_IT_SHRINKS, mixed, 3 * STRETCH, SIZE);

    cr_expect_geq(size, 2 * STRETCH);
    cr_expect_leq(size, 2 * STRETCH + STRETCH / 3);
    http_gzip_free(gzip);
}

/* Each message of a stream is judged alone, though they share a compressor. */
Test(http_compression, shrinks_small_messages_between_noisy_ones)
{
    struct http_gzip *gzip = http_gzip_new(true);

    for (size_t size = 1024; size < 3 * SAMPLE; size += 128) {
        (void)packed_size(gzip, HTTP_GZIP_IF_IT_SHRINKS, noise, size, size);
        cr_expect_leq(
            packed_size(gzip, HTTP_GZIP_IF_IT_SHRINKS, text, size, size),
            size / 2, "%zu", size);
    }
    http_gzip_free(gzip);
}

Test(http_compression, fails_cleanly_without_memory)
{
    bool added = false;

    faulty_alloc_install();
    for (unsigned n = 0; !added; n++) {
        struct http_buffer packed = {};
        struct http_gzip *gzip;

        faulty_alloc_fail_at(FAULTY_ALLOC_NEVER);
        gzip = http_gzip_new(true);
        faulty_alloc_fail_at(n);
        added = http_gzip_compress(gzip, HTTP_GZIP_IF_IT_SHRINKS, noise, SIZE,
                                   true, &packed);
        cr_assert_neq(added, faulty_alloc_failed(), "allocation %u", n);
        http_gzip_free(gzip);
        http_buffer_free(&packed);
        cr_assert_eq(faulty_alloc_live(), 0);
    }
    faulty_alloc_remove();
}

/* -- who asks -------------------------------------------------------------- */

static enum rpcrt_code
compress_on_request(void *, struct rpcrt_ctx *ctx)
{
    if (rpcrt_ctx_metadata(ctx, "x-compress", NULL) != NULL) {
        rpcrt_http_compress(ctx);
    }
    return RPCRT_OK;
}

static void
add_interceptor(struct rpcrt_server *server)
{
    static const struct rpcrt_server_interceptor interceptor = {
        .begin = compress_on_request};

    cr_assert_eq(rpcrt_server_add_interceptor(server, &interceptor), RPCRT_OK);
}

/* Echo `payload` by Connect or gRPC-Web, and return the response's size in percent. */
static size_t
echo_percent(bool web, const uint8_t *payload, const char *header)
{
    static const struct ground_options options = {.before = add_interceptor};
    /* An envelope, and the tag and length of a payload of 2^18 bytes. */
    static const uint8_t start[] = {0, 0, 4, 0, 4, 0x0a, 0x80, 0x80, 0x10};
    const size_t size = 1u << 18;
    size_t skip = web ? 0 : HTTP_ENVELOPE_SIZE;
    struct answer answer;

    GROUND(ground, &options);
    VISITOR(visitor, &ground);
    visitor_say(&visitor,
                "POST /probe.v1.Probe/Echo HTTP/1.1\r\nHost: test\r\n%s"
                "Content-Type: application/%s\r\n%sAccept-Encoding: gzip\r\n"
                "Content-Length: %zu\r\n\r\n",
                header, web ? "grpc-web" : "proto", web ? "Grpc-" : "",
                sizeof start - skip + size);
    cr_assert(visitor_send(&visitor, start + skip, sizeof start - skip));
    cr_assert(visitor_send(&visitor, payload, size));
    visitor_expect(&visitor, 200, &answer);
    return answer.size * 100 / size;
}

Test(http_compression, of_noise_needs_the_handlers_request)
{
    for (unsigned web = 0; web < 2; web++) {
        cr_expect_geq(echo_percent(web, noise, ""), 98);
        cr_expect_leq(echo_percent(web, noise, "X-Compress: 1\r\n"), 80);
        cr_expect_leq(echo_percent(web, text, ""), 33);
    }
}

Test(http_compression, of_requests_includes_noise)
{
    static struct http_link link;
    struct http_buffer message = {};
    struct http_buffer packed = {};

    cr_assert(http_buffer_add(&message, noise, SIZE));
    cr_assert(http_link_compress(&link, &message, &packed));
    cr_expect_leq(http_buffer_size(&packed), SIZE / 10 * 8);
    http_gzip_free(link.gzip);
    http_buffer_free(&message);
    http_buffer_free(&packed);
}

Test(http_compression, keeps_a_streams_messages_whole)
{
    static const size_t sizes[] = {1024,    SAMPLE - 3, SAMPLE + 9, 2000,
                                   STRETCH, 1500,       SIZE};
    Probe__V1__Step step = PROBE__V1__STEP__INIT;
    const Probe__V1__EchoReply *reply;

    GROUND(ground, NULL);
    GROUND_CHANNEL(channel, &ground, "connect+proto+h2", NULL);
    /* This makes the channel accept gzip too. */
    cr_assert_eq(rpcrt_http_compress_requests(channel), RPCRT_OK);
    CALL(call, channel);
    probe_chat_open(call);
    for (size_t i = 0; i < 2 * sizeof sizes / sizeof sizes[0]; i++) {
        step.payload =
            (ProtobufCBinaryData){sizes[i / 2], i % 2 == 0 ? mixed : text};
        cr_assert(probe_chat_send(call, &step));
        cr_assert(probe_chat_next(call, &reply), "%s",
                  rpcrt_call_message(call));
        cr_assert_eq(reply->payload.len, step.payload.len);
        cr_assert_eq(
            memcmp(reply->payload.data, step.payload.data, step.payload.len),
            0);
    }
}
