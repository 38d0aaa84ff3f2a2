/*
 * Exchanges seeded messages with the same program on another machine, and
 * checks that both codecs agree, in binary and in JSON.
 *
 *   mirror serve ADDRESS       prints its address, and serves until stdin ends
 *   mirror ask ADDRESS ROUNDS  sends that many messages of each type
 *
 * For TLS, the current folder must have ca.pem, server.pem and server.key.
 */
#include "platforms/addons.h"
#include "platforms/mirror.client.h"
#include "platforms/mirror.server.h"
#include "support/random_message.h"

#include <rpcrt/json.h>
#include <rpcrt/pack.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TIMEOUT_MS 120000u
#define TRIES_MAX 100000u

/* Random bytes are never a valid Any, and seldom a FieldMask. */
static const char known_types[] =
    "{\"known\":{\"mask\":\"everything.i32,old\",\"any\":{\"@type\":"
    "\"type.googleapis.com/sample.v1.Inner\",\"key\":\"k\",\"value\":"
    "\"-81985529216486895\"},\"real\":\"NaN\",\"narrow\":\"-Infinity\"}}";

static void
require(bool holds, const char *problem)
{
    if (!holds) {
        (void)fprintf(stderr, "mirror: failed: %s\n", problem);
        _Exit(1);
    }
}

static void
require_ok(enum rpcrt_code code)
{
    require(code == RPCRT_OK, rpcrt_last_error());
}

/* Return a sample's JSON for the caller to free, or NULL if it has none. */
static char *
json_of(const Platforms__Sample *sample)
{
    char *text;

    return rpcrt_json_print(&sample->base, &platforms_mirror_proto, NULL, &text,
                            NULL, NULL) == RPCRT_OK
               ? text
               : NULL;
}

/* Return a sample for the caller to free, or NULL if the text is none. */
static Platforms__Sample *
sample_of(const char *text)
{
    ProtobufCMessage *sample;

    return rpcrt_json_parse(text, strlen(text), &platforms__sample__descriptor,
                            &platforms_mirror_proto, NULL, &sample,
                            NULL) == RPCRT_OK
               ? (void *)sample
               : NULL;
}

static bool
has_tls(const char *address)
{
    return strncmp(address, "tls+", 4) == 0;
}

/* -- the server ------------------------------------------------------------ */

static enum rpcrt_code
echo(void *self, struct rpcrt_ctx *ctx, const Platforms__Sample *request,
     Platforms__Sample *reply)
{
    (void)self;
    (void)ctx;
    *reply = *request;
    return RPCRT_OK;
}

static enum rpcrt_code
print(void *self, struct rpcrt_ctx *ctx, const Platforms__Sample *request,
      Platforms__Json *reply)
{
    char *text = json_of(request);

    (void)self;
    if (text == NULL) {
        return rpcrt_ctx_fail(ctx, RPCRT_INVALID_ARGUMENT, "no JSON form");
    }
    reply->text = rpcrt_ctx_format(ctx, "%s", text);
    free(text);
    return reply->text != NULL ? RPCRT_OK : rpcrt_ctx_no_memory(ctx);
}

static enum rpcrt_code
parse(void *self, struct rpcrt_ctx *ctx, const Platforms__Json *request,
      Platforms__Sample *reply)
{
    Platforms__Sample *sample = sample_of(request->text);
    const Platforms__Sample *copy;

    if (sample == NULL) {
        return rpcrt_ctx_fail(ctx, RPCRT_INVALID_ARGUMENT, "no sample");
    }
    copy = rpcrt_ctx_copy_message(ctx, &sample->base);
    platforms__sample__free_unpacked(sample, NULL);
    return copy != NULL ? echo(self, ctx, copy, reply)
                        : rpcrt_ctx_no_memory(ctx);
}

static void
serve(const char *address)
{
    static const struct platforms_mirror_service service = {
        .echo = echo, .print = print, .parse = parse};
    static const struct rpcrt_tls tls = {.cert_file = "server.pem",
                                         .key_file = "server.key"};
    struct rpcrt_server *server;

    require_ok(rpcrt_server_new(NULL, &server));
    require_ok(platforms_mirror_serve(server, &service, NULL));
    require_ok(addons_serve(server));
    require_ok(
        rpcrt_server_listen(server, address, has_tls(address) ? &tls : NULL));
    require(puts(rpcrt_server_address(server, 0)) >= 0 && fflush(stdout) == 0,
            "can't print the address");
    /* Don't wait for a signal: after a handler has run, qemu-i386 gives a
     * thread the thread-local variables of another. */
    while (getchar() != EOF) {
    }
    rpcrt_server_free(server);
}

/* -- the client ------------------------------------------------------------ */

static struct rpcrt_call *call;
static size_t n_bytes;

static uint8_t *
bytes_of(const Platforms__Sample *sample, size_t *ret_size)
{
    uint8_t *bytes = malloc(rpcrt_packed_size(&sample->base) + 1);

    require(bytes != NULL, "out of memory");
    *ret_size = rpcrt_pack(&sample->base, bytes);
    return bytes;
}

static void
require_reply(enum rpcrt_code code)
{
    require(code == RPCRT_OK, rpcrt_call_message(call));
}

static void
require_json(const char *got, const char *wanted, const char *problem)
{
    if (got == NULL || strcmp(got, wanted) != 0) {
        (void)fprintf(stderr, "here:  %s\nthere: %s\n", wanted,
                      got != NULL ? got : "no JSON form");
        require(false, problem);
    }
}

static void
check_binary(const Platforms__Sample *sample)
{
    const Platforms__Sample *reply;
    uint8_t *sent, *got;
    size_t sent_size, got_size;

    require_reply(platforms_mirror_echo(call, sample, &reply));
    sent = bytes_of(sample, &sent_size);
    got = bytes_of(reply, &got_size);
    require(got_size == sent_size && memcmp(got, sent, sent_size) == 0,
            "the peer returns another message");
    n_bytes += sent_size;
    free(sent);
    free(got);
}

/* An echo can't show that the peer reads and writes a value in the same wrong
 * way, but its JSON does. */
static void
check_printing(const Platforms__Sample *sample, const char *text)
{
    const Platforms__Json *printed;

    require_reply(platforms_mirror_print(call, sample, &printed));
    require_json(printed->text, text, "the peer prints another text");
}

/* Compare the parsed messages as JSON, because processors differ in the bits of
 * NaN. */
static void
check_parsing(char *text)
{
    Platforms__Json request = PLATFORMS__JSON__INIT;
    Platforms__Sample *ours = sample_of(text);
    const Platforms__Sample *theirs;
    char *wanted = ours != NULL ? json_of(ours) : NULL;
    char *got;

    require(wanted != NULL, text);
    request.text = text;
    require_reply(platforms_mirror_parse(call, &request, &theirs));
    got = json_of(theirs);
    require_json(got, wanted, "the peer parses another message");
    free(got);
    free(wanted);
    platforms__sample__free_unpacked(ours, NULL);
}

static void
check_sample(const Platforms__Sample *sample)
{
    char *text = json_of(sample);

    require(text != NULL, "a sample has no JSON form");
    check_binary(sample);
    check_printing(sample, text);
    check_parsing(text);
    free(text);
}

static void
check_text(const char *text)
{
    Platforms__Sample *sample = sample_of(text);

    require(sample != NULL, text);
    check_sample(sample);
    platforms__sample__free_unpacked(sample, NULL);
}

/* Check a random value of one field of Sample. Returns false, and sends
 * nothing, if the value is invalid or has no JSON form. */
static bool
check_field(const ProtobufCFieldDescriptor *field, bool sends_json)
{
    static struct random_message random = {.state = 0x9e3779b97f4a7c15};
    Platforms__Sample sample = PLATFORMS__SAMPLE__INIT;
    ProtobufCMessage *value;
    char *text;
    bool has_json;

    random_message_next_rich(&random, field->descriptor);
    if (rpcrt_unpack_message(field->descriptor, random.bytes, random.size, NULL,
                             &value) != RPCRT_OK) {
        return false;
    }
    *(ProtobufCMessage **)(void *)((char *)&sample + field->offset) = value;
    text = json_of(&sample);
    has_json = text != NULL;
    if (has_json && sends_json) {
        check_text(text); /* without what JSON loses, such as the bits of NaN */
    } else if (has_json) {
        check_sample(&sample);
    }
    free(text);
    protobuf_c_message_free_unpacked(value, NULL);
    return has_json;
}

static void
ask(const char *address, unsigned long n_rounds)
{
    static const struct rpcrt_tls tls = {.ca_file = "ca.pem"};
    const struct rpcrt_channel_options options = {
        .tls = has_tls(address) ? &tls : NULL};
    const ProtobufCMessageDescriptor *type = &platforms__sample__descriptor;
    bool sends_json = strncmp(address, "connect:", 8) == 0;
    struct rpcrt_channel *channel;

    require_ok(addons_enable_clients());
    require_ok(rpcrt_channel_new(address, &options, &channel));
    require_ok(rpcrt_call_new(channel, TIMEOUT_MS, &call));
    check_text(known_types);
    for (unsigned long i = 0; i < n_rounds * type->n_fields; i++) {
        const ProtobufCFieldDescriptor *field =
            &type->fields[i % type->n_fields];

        for (unsigned tries = 0; !check_field(field, sends_json); tries++) {
            require(tries < TRIES_MAX, field->name);
        }
    }
    printf("%lu messages, %zu kB\n", n_rounds * type->n_fields + 1,
           n_bytes / 1000);
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
}

int
main(int argc, char **argv)
{
    if (argc == 3 && strcmp(argv[1], "serve") == 0) {
        serve(argv[2]);
    } else {
        require(argc == 4 && strcmp(argv[1], "ask") == 0,
                "usage: mirror serve ADDRESS | ask ADDRESS ROUNDS");
        ask(argv[2], strtoul(argv[3], NULL, 10));
    }
    return 0;
}
