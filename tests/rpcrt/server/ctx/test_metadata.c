/*
 * Keys with several values, and large metadata, between a channel and a server in
 * each protocol that channels speak.
 */
#include "rpcrt/server/ctx/fixture.h"

#include <rpcrt/http.h>
#include <stdio.h>
#include <string.h>

#define LARGE RPCRT_METADATA_BYTES_LARGE
#define UNARY SCRIPTED_METHOD_UNARY
#define STREAM SCRIPTED_METHOD_STREAM

/* The first is native, and the others use HTTP. */
static const char *const schemes[] = {"tcp", "grpc", "connect", "connect+h2"};

/* -- a server that returns its metadata ------------------------------------ */

static void
echo_key(struct rpcrt_ctx *ctx, const char *key, enum rpcrt_code *code)
{
    const char *value;
    size_t size;

    for (size_t i = 0;
         *code == RPCRT_OK &&
         (value = rpcrt_ctx_metadata_at(ctx, key, i, &size)) != NULL;
         i++) {
        *code = rpcrt_ctx_add_header(ctx, key, value, size);
        if (*code == RPCRT_OK) {
            *code = rpcrt_ctx_add_trailer(ctx, key, value, size);
        }
    }
}

/* Return the keys "t" and "b-bin" as headers and as trailers. With the key "fail",
 * fail the first attempt. With "grow", return a large value instead. */
static enum rpcrt_code
echo(struct fixture *fixture, struct rpcrt_ctx *ctx)
{
    static const char zeros[9000];
    const char *grow = rpcrt_ctx_metadata(ctx, "grow", NULL);
    enum rpcrt_code code = RPCRT_OK;

    (void)fixture;
    if (rpcrt_ctx_metadata(ctx, "fail", NULL) != NULL &&
        rpcrt_ctx_metadata(ctx, RPCRT_PREVIOUS_ATTEMPTS, NULL) == NULL) {
        code = rpcrt_ctx_add_trailer(ctx, "t", "stale", 5);
        return code == RPCRT_OK ? RPCRT_UNAVAILABLE : code;
    }
    if (grow != NULL) {
        code = strcmp(grow, "header") == 0
                   ? rpcrt_ctx_set_header(ctx, "b-bin", zeros, sizeof zeros)
                   : rpcrt_ctx_set_trailer(ctx, "b-bin", zeros, sizeof zeros);
    }
    echo_key(ctx, "t", &code);
    echo_key(ctx, "b-bin", &code);
    return code == RPCRT_OK
               ? code
               : rpcrt_ctx_fail(ctx, code, "%s", rpcrt_last_error());
}

static void
mirror_open(struct fixture *fixture, uint32_t size_max)
{
    const struct fixture_options options = {echo,
                                            .metadata_size_max = size_max};

    fixture_open(fixture, &options);
    cr_assert_eq(
        rpcrt_server_listen(fixture->server, "http://127.0.0.1:0", NULL),
        RPCRT_OK);
    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
}
#define MIRROR(...) OPEN_AS(fixture, mirror_open, fixture_close, __VA_ARGS__)

/* -- its client ------------------------------------------------------------ */

static const char retrying[] =
    "{\"methodConfig\":[{\"name\":[{}],\"retryPolicy\":{\"maxAttempts\":2,"
    "\"initialBackoff\":\"0.001s\",\"maxBackoff\":\"0.001s\","
    "\"backoffMultiplier\":1,\"retryableStatusCodes\":[\"UNAVAILABLE\"]}}]}";

static struct rpcrt_channel *
dial(const struct fixture *fixture, size_t scheme, size_t size_max,
     const char *config)
{
    const struct rpcrt_channel_options options = {.metadata_size_max = size_max,
                                                  .service_config = config};
    char address[TEXT_SIZE] = "";

    append(address, "%s%s", schemes[scheme],
           strchr(rpcrt_server_address(fixture->server, scheme > 0), ':'));
    return bed_channel(address, &options);
}

static enum rpcrt_code
run(struct rpcrt_call *call, unsigned method)
{
    static const Scripted__Text request = SCRIPTED__TEXT__INIT;
    const ProtobufCMessage *reply;

    if (method == STREAM) {
        rpcrt_call_open(call, &scripted_rpc.methods[method], &request.base);
        cr_assert_not(rpcrt_call_next(call, &reply));
        return rpcrt_call_finish(call, NULL);
    }
    rpcrt_call_start(call, &scripted_rpc.methods[method], &request.base, NULL,
                     NULL);
    expect_ok(call, rpcrt_call_wait(call, BED_TIMEOUT_MS));
    return rpcrt_call_take(call, &reply);
}

static void
set(struct rpcrt_call *call, const char *key, const char *value)
{
    cr_assert_eq(rpcrt_call_set_metadata_text(call, key, value), RPCRT_OK);
}

/* Expect a value, followed by a zero byte, as a header and as a trailer. */
static void
expect_value(const struct rpcrt_call *call, const char *key, size_t index,
             const char *bytes, size_t size)
{
    size_t sizes[2];
    const char *const got[] = {
        rpcrt_call_header_at(call, key, index, &sizes[0]),
        rpcrt_call_trailer_at(call, key, index, &sizes[1])};

    for (size_t i = 0; i < COUNT(got); i++) {
        cr_expect(got[i] != NULL && sizes[i] == size &&
                      memcmp(got[i], bytes, size) == 0 && got[i][size] == '\0',
                  "%s: %s %s, value %zu", rpcrt_call_peer(call),
                  i == 0 ? "header" : "trailer", key, index);
    }
}

static void
expect_exhausted(struct rpcrt_call *call, unsigned method, const char *patterns)
{
    expect_code(call, RPCRT_RESOURCE_EXHAUSTED, run(call, method));
    expect_matches(rpcrt_call_peer(call), rpcrt_call_message(call), patterns);
}

/* -- several values -------------------------------------------------------- */

static const struct {
    const char *key;
    const char *bytes;
    size_t size;
} values[] = {{"t", "1", 1},       {"b-bin", "\0\1", 2}, {"t", "", 0},
              {"b-bin", ",\2", 2}, {"t", "2, 3", 4},     {"b-bin", "", 0}};

static void
add_values(struct rpcrt_call *call)
{
    for (size_t i = 0; i < COUNT(values); i++) {
        cr_assert_eq(rpcrt_call_add_metadata(call, values[i].key,
                                             values[i].bytes, values[i].size),
                     RPCRT_OK);
    }
}

static void
expect_values(struct rpcrt_call *call, unsigned method)
{
    expect_ok(call, run(call, method));
    for (size_t i = 0; i < COUNT(values); i++) {
        expect_value(call, values[i].key, i / 2, values[i].bytes,
                     values[i].size);
    }
    cr_expect_null(rpcrt_call_header_at(call, "t", 3, NULL));
    cr_expect_null(rpcrt_call_trailer_at(call, "t", 3, NULL));
    cr_expect_str_eq(rpcrt_call_header(call, "t", NULL), "1, 2, 3");
    cr_expect_arr_eq(rpcrt_call_trailer(call, "b-bin", NULL), "\0\1,,\2,", 7);
}

Test(values, stay_apart_in_both_directions, .timeout = 60)
{
    MIRROR(mirror, 0);
    for (size_t i = 0; i < COUNT(schemes); i++) {
        CHANNEL_OF(channel, dial(&mirror, i, 0, NULL));
        CALL(call, channel);
        add_values(call);
        expect_values(call, UNARY);
        expect_values(call, STREAM);
    }
    cr_expect_eq(fixture_logged(&mirror, "is not sent"), 0);
}

Test(values, stay_apart_in_retries_and_hedges, .timeout = 60)
{
    static const char *const configs[] = {
        retrying, "{\"methodConfig\":[{\"name\":[{}],\"hedgingPolicy\":{"
                  "\"maxAttempts\":2,"
                  "\"hedgingDelay\":\"0s\",\"nonFatalStatusCodes\":["
                  "\"UNAVAILABLE\"]}}]}"};

    MIRROR(mirror, 0);
    for (size_t i = 0; i < 2 * COUNT(schemes); i++) {
        CHANNEL_OF(channel, dial(&mirror, i / 2, 0, configs[i % 2]));
        CALL(call, channel);
        add_values(call);
        set(call, "fail", "once");
        expect_values(call, SCRIPTED_METHOD_RAW);
        cr_expect_eq(rpcrt_call_attempts(call), 2);
    }
}

Test(values, stay_apart_in_the_reply_to_an_idempotency_key, .timeout = 60)
{
    MIRROR(mirror, 0);
    for (size_t i = 0; i < 2; i++) {
        CHANNEL_OF(channel, dial(&mirror, i, 0, NULL));
        CALL(call, channel);
        add_values(call);
        set(call, RPCRT_IDEMPOTENCY_KEY, "k");
        expect_values(call, UNARY);
    }
    cr_expect_eq(atomic_load(&mirror.n_begun), 1);
}

Test(values, all_arrive_up_to_the_limit_on_entries, .timeout = 60)
{
    MIRROR(mirror, 0);
    for (size_t i = 0; i < COUNT(schemes); i++) {
        CHANNEL_OF(channel, dial(&mirror, i, 0, NULL));
        CALL(call, channel);
        for (size_t j = 0; j < RPCRT_METADATA_ENTRIES_MAX; j++) {
            expect_ok(call, rpcrt_call_add_metadata(call, "t", "v", 1));
        }
        cr_expect_eq(rpcrt_call_add_metadata(call, "t", "v", 1),
                     RPCRT_RESOURCE_EXHAUSTED);
        expect_ok(call, run(call, UNARY));
        expect_value(call, "t", RPCRT_METADATA_ENTRIES_MAX - 1, "v", 1);
    }
}

/* -- metadata_size_max ----------------------------------------------------- */

/* Give a call `size` bytes of metadata. Returns the value, which is 9 shorter. */
static const char *
fill(struct rpcrt_call *call, size_t size)
{
    static char bytes[LARGE];

    memset(bytes, 0xfb, sizeof bytes); /* HPACK can't compress its base64 */
    expect_ok(call, rpcrt_call_set_metadata(call, "b-bin", bytes, size - 9));
    return bytes;
}

Test(metadata_size_max, raises_the_limit_over_http, .timeout = 60)
{
    MIRROR(mirror, LARGE);
    for (size_t i = 1; i < COUNT(schemes); i++) {
        CHANNEL_OF(channel, dial(&mirror, i, LARGE, retrying));
        CALL(call, channel);
        /* Leave space for the runtime's own entries and headers. */
        const char *bytes = fill(call, LARGE - 100);

        expect_ok(call, run(call, UNARY));
        expect_value(call, "b-bin", 0, bytes, LARGE - 109);
        set(call, "fail", "once");
        expect_ok(call, run(call, SCRIPTED_METHOD_RAW));
        CALL(full, channel);
        (void)fill(full, LARGE);
        expect_ok(full, run(full, STREAM));
        expect_value(full, "b-bin", 0, bytes, LARGE - 9);
        cr_expect_eq(rpcrt_call_set_metadata(full, "b-bin", bytes, LARGE - 8),
                     RPCRT_RESOURCE_EXHAUSTED);
        expect_matches("set", rpcrt_last_error(), "49152*metadata_size_max");
    }
}

Test(metadata_size_max, is_named_by_the_side_that_rejects, .timeout = 60)
{
    MIRROR(mirror, 10 << 10);
    for (size_t i = 1; i < COUNT(schemes); i++) {
        CHANNEL_OF(raised, dial(&mirror, i, LARGE, NULL));
        CHANNEL_OF(usual, dial(&mirror, i, 0, NULL));
        CALL(sends, raised);
        CALL(receives, usual);
        (void)fill(sends, (10 << 10) + 1);
        expect_exhausted(sends, STREAM, "10 KiB*(metadata_size_max)");
        set(receives, "grow", "header");
        expect_exhausted(receives, UNARY, "8192 bytes (metadata_size_max)");
    }
}

Test(metadata_size_max, leaves_native_frames_at_8_kib, .timeout = 60)
{
    MIRROR(mirror, LARGE);
    CHANNEL_OF(channel, dial(&mirror, 0, LARGE, NULL));
    CALL(call, channel);
    (void)fill(call, RPCRT_METADATA_BYTES_MAX + 1);
    expect_exhausted(call, STREAM, "for tcp://*native frames hold 8 KiB");
    (void)fill(call, RPCRT_METADATA_BYTES_MAX);
    expect_ok(call, run(call, STREAM));
    /* The idempotency key counts too. */
    expect_exhausted(call, UNARY, "for tcp://*native frames hold 8 KiB");
    (void)fill(call, 9);
    set(call, "grow", "header");
    expect_exhausted(call, UNARY, "native frames hold 8 KiB");
}

/* A frame that is too large would close the connection, with all its calls. */
Test(metadata_size_max, keeps_a_large_cached_reply_from_a_native_retry,
     .timeout = 60)
{
    static const char *const kinds[] = {"header", "trailer"};

    MIRROR(mirror, LARGE);
    CHANNEL_OF(native, dial(&mirror, 0, 0, NULL));
    CHANNEL_OF(http, dial(&mirror, 1, LARGE, NULL));
    for (size_t i = 0; i < COUNT(kinds); i++) {
        CALL(first, http);
        CALL(retry, native);
        set(first, "grow", kinds[i]);
        set(first, RPCRT_IDEMPOTENCY_KEY, kinds[i]);
        set(retry, RPCRT_IDEMPOTENCY_KEY, kinds[i]);
        expect_ok(first, run(first, UNARY));
        expect_exhausted(retry, UNARY, "executed*native frames hold 8 KiB");
    }
}

Test(metadata_size_max, is_from_8_to_48_kib)
{
    static const uint32_t sizes[] = {(8 << 10) - 1, (48 << 10) + 1};

    SERVER(server, NULL);
    for (size_t i = 0; i < COUNT(sizes); i++) {
        const struct rpcrt_http_options http = {.metadata_size_max = sizes[i]};
        const struct rpcrt_channel_options options = {.metadata_size_max =
                                                          sizes[i]};
        struct rpcrt_channel *channel;

        cr_expect_eq(rpcrt_http_enable(server, &http), RPCRT_INVALID_ARGUMENT);
        cr_assert_eq(rpcrt_channel_new("inproc://unused", &options, &channel),
                     RPCRT_INVALID_ARGUMENT);
        expect_matches("channel", rpcrt_last_error(), "8 KiB to 48 KiB");
    }
}

/* -- the user agent -------------------------------------------------------- */

static void
list_key(void *text, const char *key, const char *value, size_t size)
{
    (void)value;
    (void)size;
    append(text, " %s", key);
}

/* Reply with the user agent in brackets, and the listed keys. */
static enum rpcrt_code
show_agent(struct fixture *fixture, struct rpcrt_ctx *ctx)
{
    size_t size = 0;
    const char *agent = rpcrt_ctx_metadata(ctx, "User-Agent", &size);

    cr_expect_eq(rpcrt_ctx_metadata_at(ctx, "user-agent", 0, NULL), agent);
    cr_expect_null(rpcrt_ctx_metadata_at(ctx, "user-agent", 1, NULL));
    append(fixture->reply, "(%.*s)", (int)size, agent != NULL ? agent : "");
    rpcrt_ctx_each_metadata(ctx, list_key, fixture->reply);
    return RPCRT_OK;
}

static void
expect_agent(enum protocol protocol, unsigned method, const char *header,
             const char *patterns)
{
    FIXTURE(fixture,
            &(struct fixture_options){show_agent, .protocol = protocol});
    PEER(peer, &fixture,
         &(struct peer_options){
             .method = method, .headers = header, .http2 = protocol == GRPC});
    peer_await_end(&peer);
    bed_await(&fixture.n_ended, 1);
    expect_matches(header, fixture.reply, patterns);
}

/* Gateways forward the listed keys, so HTTP's user agent must stay out of the list. */
Test(user_agent, reaches_the_handler_in_each_protocol, .timeout = 120)
{
    for (enum protocol protocol = NATIVE; protocol <= ROUTE; protocol++) {
        const char *patterns = protocol == NATIVE ? "(acme/1.2)| user-agent"
                                                  : "(acme/1.2)|!user-agent";

        expect_agent(protocol, UNARY, "user-agent: acme/1.2\n", patterns);
        expect_agent(protocol, STREAM, "user-agent: acme/1.2\n", patterns);
    }
}

/* A gateway that passes the value on would otherwise see its own call fail. */
Test(user_agent, is_left_out_unless_it_is_short_ascii, .timeout = 120)
{
    char address[TEXT_SIZE] = "";
    char agent[1025] = "";

    FIXTURE(fixture, &(struct fixture_options){show_agent, .protocol = GRPC});
    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
    append(address, "grpc%s",
           strchr(rpcrt_server_address(fixture.server, 0), ':'));
    CHANNEL(channel, address, NULL);
    CALL(call, channel);
    set(call, "user-agent", memset(agent, 'a', sizeof agent - 1));
    expect_ok(call, run(call, UNARY));
    expect_matches("a long one", fixture.reply, "()");
    expect_agent(JSON, UNARY, "user-agent: caf\xc3\xa9\n", "()");
}
