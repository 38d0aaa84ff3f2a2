/*
 * Reaches the callbacks that no channel or server runs: those that run inside the
 * function that takes them, and the log of an OTLP exporter.
 */
#include "trial.h"

#include <rpcrt/json.h>
#include <rpcrt/message.h>
#include <rpcrt/metrics.h>
#include <rpcrt/otlp.h>
#include <rpcrt/pack.h>
#include <rpcrt/types.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void
on_header(void *arg, const char *key, const char *value, size_t size)
{
    (void)arg, (void)key, (void)value, (void)size;
    at(ON_HEADER);
}

static void
on_certificate(void *arg, const struct rpcrt_http_certificate *certificate)
{
    (void)arg, (void)certificate;
    at(ON_CERTIFICATE);
}

static void
on_skipped_type(void *arg, const char *reason)
{
    (void)arg, (void)reason;
    at(ON_SKIPPED_TYPE);
}

static void
link_invalid_type(void)
{
    /* a.proto, with `message M { optional .Gone f = 1; }` */
    static const char file[] = "\x0a\x07"
                               "a.proto"
                               "\x22\x15\x0a\x01"
                               "M"
                               "\x12\x10\x0a\x01"
                               "f"
                               "\x18\x01\x20\x01\x28\x0b\x32\x05"
                               ".Gone";
    struct rpcrt_types *types;

    MUST(rpcrt_types_new(&types));
    rpcrt_types_skip_invalid(types, on_skipped_type, NULL);
    MUST(rpcrt_types_add(types, file, sizeof file - 1));
    MUST(rpcrt_types_link(types));
    rpcrt_types_free(types);
}

static void *
on_message_alloc(void *arg, size_t size)
{
    (void)arg;
    at(ON_JSON_ALLOC);
    at(ON_UNPACK_ALLOC);
    return malloc(size);
}

static void
on_message_free(void *arg, void *block)
{
    (void)arg;
    free(block);
}

static ProtobufCAllocator allocator = {on_message_alloc, on_message_free, NULL};

static void
parse_json(void)
{
    static const char json[] = "{\"text\": \"hi\"}";
    const struct rpcrt_json_options options = {.allocator = &allocator};
    ProtobufCMessage *message;

    MUST(rpcrt_json_parse(json, strlen(json),
                          &test__callbacks__text__descriptor,
                          &actors_callbacks_proto, &options, &message, NULL));
    protobuf_c_message_free_unpacked(message, &allocator);
}

static void
unpack(void)
{
    ProtobufCMessage *message;

    MUST(rpcrt_unpack_message(&test__callbacks__text__descriptor, "", 0,
                              &allocator, &message));
    protobuf_c_message_free_unpacked(message, &allocator);
}

static void
on_append(ProtobufCBuffer *buffer, size_t size, const uint8_t *bytes)
{
    (void)buffer, (void)size, (void)bytes;
    at(ON_BUFFER);
}

static void
pack(void)
{
    ProtobufCBuffer buffer = {on_append};
    const Test__Callbacks__Text message = *text("hi");

    (void)rpcrt_pack_to_buffer(&message.base, &buffer);
}

static void
on_exporter_log(void *arg, enum rpcrt_log_level level, const char *line)
{
    (void)arg, (void)level;
    if (strstr(line, "dropped") != NULL) {
        at(ON_EXPORTER_LOG);
    }
}

/* Export a span to a collector that refuses, so that the exporter logs its loss. */
static void
drop_span(void)
{
    const struct rpcrt_otlp_options options = {
        .delay_ms = 1, .timeout_ms = 1, .log = on_exporter_log};
    const struct rpcrt_span span = {.method = "/a.B/C", .message = ""};
    char address[RPCRT_ADDRESS_SIZE];
    char url[RPCRT_ADDRESS_SIZE + 8];
    struct rpcrt_otlp *exporter;

    new_address(TCP, address);
    (void)snprintf(url, sizeof url, "http%s", strchr(address, ':'));
    MUST(rpcrt_otlp_new(url, &options, &exporter));
    rpcrt_otlp_span(exporter, &span);
    await_callback();
    trouble_has_begun();
    if (trial.situation == SHUTDOWN_MEANWHILE) {
        FREE(otlp, exporter);
    }
    await_action();
    rpcrt_otlp_free(exporter);
}

/* Make a call, so that there are metadata and metrics. */
static void
make_call(void)
{
    struct rpcrt_client_interceptor recorder;

    MUST(rpcrt_metrics_new(&own.metrics));
    recorder = rpcrt_metrics_client(own.metrics);
    own.channel = new_channel(own.address);
    MUST(rpcrt_channel_add_interceptor(own.channel, &recorder));
    own.call = new_call(own.channel);
    if (plain_say(own.call, text("hi"), NULL) != RPCRT_OK) {
        fail("the first call", rpcrt_call_message(own.call));
    }
}

void
direct_reach(void)
{
    choose_server();
    actions_prepare();
    make_call();
    arm();
    switch (trial.place->hook) {
    case ON_HEADER:
        rpcrt_call_each_header(own.call, on_header, NULL);
        break;
    case ON_METADATA:
        rpcrt_call_each_trailer(own.call, on_metadata, NULL);
        break;
    case ON_METRICS:
        rpcrt_metrics_print(own.metrics, on_metrics, NULL);
        break;
    case ON_CERTIFICATE:
        MUST(rpcrt_http_read_certificates(shared.server_tls.cert_file,
                                          on_certificate, NULL));
        break;
    case ON_SKIPPED_TYPE:
        link_invalid_type();
        break;
    case ON_JSON_ALLOC:
        parse_json();
        break;
    case ON_UNPACK_ALLOC:
        unpack();
        break;
    case ON_BUFFER:
        pack();
        break;
    default:
        drop_span();
    }
    if (is_armed()) {
        fail(trial.place->name, "the callback didn't run");
    }
}
