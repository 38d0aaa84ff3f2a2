/*
 * JSON hooks: types for an Any that its .proto doesn't import, a server's registry of
 * them, and warnings in place of errors.
 */
#include <rpcrt/rpcrt.h>

#include "google/protobuf/any.pb-c.h"
#include "google/protobuf/any.rpc.h"
#include "support/json.rpc.h"
#include "support/probe.rpc.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static char shown[1024];

/* Print an Any, whose own file has no other type; returns the JSON or the error. */
static const char *
print(const ProtobufCMessage *any, struct rpcrt_json_options options)
{
    struct rpcrt_json_error error;
    char *text = NULL;

    (void)snprintf(shown, sizeof shown, "%s",
                   rpcrt_json_print(any, &google_protobuf_any_proto, &options,
                                    &text, NULL, &error) == RPCRT_OK
                       ? text
                       : error.text);
    free(text);
    return shown;
}

/* Parse an Any and print it again; returns the JSON or the error. */
static const char *
round_trip(const char *json, struct rpcrt_json_options options)
{
    struct rpcrt_json_error error;
    ProtobufCMessage *any;

    if (rpcrt_json_parse(json, strlen(json), &google__protobuf__any__descriptor,
                         &google_protobuf_any_proto, &options, &any,
                         &error) != RPCRT_OK) {
        (void)snprintf(shown, sizeof shown, "%s", error.text);
        return shown;
    }
    (void)print(any, options);
    protobuf_c_message_free_unpacked(any, NULL);
    return shown;
}

static void
count_warning(void *n_warnings, const char *text)
{
    (void)text;
    ++*(unsigned *)n_warnings;
}

/* The types of two files alternate, and each must be read with its own .proto. */
Test(json_hooks, a_server_finds_added_types_and_their_imports)
{
    static const char json[] =
        "{\"@type\":\"x/sample.json.Known\",\"anys\":["
        "{\"@type\":\"x/probe.v1.EchoReply\",\"called\":\"a\"},"
        "{\"@type\":\"x/sample.v1.Secret\",\"pin\":\"1234\"}]}";
    struct rpcrt_json_options options = {.redact = false};
    struct rpcrt_server *server;

    cr_assert(strstr(round_trip(json, options), "set hooks"), "%s", shown);
    cr_assert_eq(rpcrt_server_new(NULL, &server), RPCRT_OK);
    options.hooks = rpcrt_server_json_hooks(server);
    cr_assert(strstr(round_trip(json, options), "rpcrt_server_add_types()"),
              "%s", shown);
    cr_assert_eq(rpcrt_server_add_types(server, &support_json_proto), RPCRT_OK);
    cr_assert_eq(rpcrt_server_add_types(server, &support_probe_proto),
                 RPCRT_OK);
    cr_assert_str_eq(round_trip(json, options), json);
    options.redact = true;
    cr_assert_str_eq(
        round_trip("{\"@type\":\"x/sample.v1.Secret\",\"pin\":\"1\"}", options),
        "{\"@type\":\"x/sample.v1.Secret\",\"pin\":\"[redacted]\"}");
    rpcrt_server_free(server);
}

static const struct rpcrt_file *
find_in_json_proto(void *arg, const char *name)
{
    (void)arg;
    (void)name;
    return &support_json_proto;
}

Test(json_hooks, bytes_that_cannot_be_read_are_shown_but_never_logged)
{
    unsigned n_warnings = 0;
    const struct rpcrt_json_hooks hooks = {find_in_json_proto, count_warning,
                                           &n_warnings, NULL};
    struct rpcrt_json_options options = {.hooks = &hooks};
    Google__Protobuf__Any any = GOOGLE__PROTOBUF__ANY__INIT;
    char url[] = "x/sample.v1.Secret";
    uint8_t cut_off[] = {0x0a, 0x09, 'p', 'i', 'n'};
    char text[128];

    any.type_url = url;
    any.value = (ProtobufCBinaryData){sizeof cut_off, cut_off};
    cr_assert(strstr(print(&any.base, options), "\"@value\":\"CglwaW4=\"}"),
              "%s", shown);
    cr_assert_eq(n_warnings, 1);
    options.redact = true;
    cr_assert(strstr(print(&any.base, options), "\"@value\":\"[redacted]\"}"),
              "%s", shown);
    (void)rpcrt_print(&any.base, &google_protobuf_any_proto, text, sizeof text);
    cr_assert_str_eq(text,
                     "type_url: \"x/sample.v1.Secret\" value: [redacted]");
}

Test(json_hooks, the_text_of_an_unknown_any_is_kept_only_if_it_is_json)
{
    unsigned n_warnings = 0;
    const struct rpcrt_json_hooks hooks = {.warn = count_warning,
                                           .arg = &n_warnings};
    const struct rpcrt_json_options options = {.hooks = &hooks};
    Google__Protobuf__Any any = GOOGLE__PROTOBUF__ANY__INIT;
    char url[] = "rpcrt.json";
    uint8_t forged[] = "1,\"admin\":true";

    cr_assert_str_eq(round_trip("{\"@type\":\"x/a.B\",\n\"c\":[1]}", options),
                     "{\"@type\":\"x/a.B\",\"c\":[1]}");
    any.type_url = url;
    any.value = (ProtobufCBinaryData){sizeof forged - 1, forged};
    cr_assert_null(strstr(print(&any.base, options), "admin"), "%s", shown);
}

Test(json_hooks, invalid_text_is_repaired_with_a_warning)
{
    unsigned n_warnings = 0;
    const struct rpcrt_json_hooks hooks = {.warn = count_warning,
                                           .arg = &n_warnings};
    const struct rpcrt_json_options options = {.hooks = &hooks};
    Probe__V1__EchoReply reply = PROBE__V1__ECHO_REPLY__INIT;
    struct rpcrt_json_error error;
    char *text;

    reply.nick = "\xff \xe2\x82";
    cr_assert_eq(rpcrt_json_print(&reply.base, probe_rpc.file, &options, &text,
                                  NULL, &error),
                 RPCRT_OK, "%s", error.text);
    cr_assert_str_eq(text,
                     "{\"called\":\"\xef\xbf\xbd \xef\xbf\xbd\xef\xbf\xbd\"}");
    cr_assert_eq(n_warnings, 1);
    free(text);
}
