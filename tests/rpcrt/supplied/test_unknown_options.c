/*
 * The options of a program that was compiled with a later release's headers.
 */
#include "rpcrt/supplied/ways.h"

#include <rpcrt/json.h>

/* A struct with one more member. */
#define LATER(type, name, ...)                                                 \
    struct {                                                                   \
        struct type known;                                                     \
        size_t later;                                                          \
    } name = {{__VA_ARGS__}, 0}

/* Expect `expression` to fail while `member` is set, and then to succeed. */
#define expect_needs_zero(member, expression, type)                            \
    do {                                                                       \
        (member) = 1;                                                          \
        expect_error(expression, RPCRT_INVALID_ARGUMENT,                       \
                     #type " sets a member");                                  \
        (member) = 0;                                                          \
        cr_assert_eq(expression, RPCRT_OK, "%s", rpcrt_last_error());          \
    } while (0)

Test(unknown_options, of_a_server_are_rejected)
{
    LATER(rpcrt_server_options, options, .workers_max = 0);
    LATER(rpcrt_http_options, http, .routes = false);
    LATER(rpcrt_tls, tls, .ca_file = NULL);
    struct rpcrt_tls unused;

    bed_tls(&tls.known, &unused);
    SERVER_OF(other, NULL);
    expect_needs_zero(options.known.reserved[4],
                      rpcrt_server_new(&options.known, &other),
                      rpcrt_server_options);
    SERVER_OF(third, NULL);
    expect_needs_zero(options.known.reserved3[5],
                      rpcrt_server_new(&options.known, &third),
                      rpcrt_server_options);
    SERVER_OF(server, NULL);
    expect_needs_zero(
        options.later,
        rpcrt_server_new_sized(&options.known, sizeof options, &server),
        rpcrt_server_options);
    expect_needs_zero(http.later,
                      rpcrt_http_enable_sized(server, &http.known, sizeof http),
                      rpcrt_http_options);
    expect_needs_zero(tls.later,
                      rpcrt_server_listen_sized(server, "tls+adopt://far",
                                                &tls.known, sizeof tls),
                      rpcrt_tls);
    expect_needs_zero(
        tls.later,
        rpcrt_server_replace_tls_sized(server, NULL, &tls.known, sizeof tls),
        rpcrt_tls);
}

Test(unknown_options, of_a_channel_are_rejected)
{
    LATER(rpcrt_tls, tls, .ca_file = bed_cert("ca.pem"));
    LATER(rpcrt_channel_options, options, .tls = &tls.known);
    const char *address = "tls+tcp://shop.invalid:1";

    CHANNEL_OF(other, NULL);
    expect_needs_zero(options.later,
                      rpcrt_channel_new_sized(address, &options.known,
                                              sizeof options, sizeof tls,
                                              &other),
                      rpcrt_channel_options);
    CHANNEL_OF(channel, NULL);
    expect_needs_zero(tls.later,
                      rpcrt_channel_new_sized(address, &options.known,
                                              sizeof options, sizeof tls,
                                              &channel),
                      rpcrt_tls);
    expect_needs_zero(
        tls.later,
        rpcrt_channel_replace_tls_sized(channel, &tls.known, sizeof tls),
        rpcrt_tls);
}

Test(unknown_options, for_json_are_rejected)
{
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    LATER(rpcrt_json_options, options, .pretty = false);
    struct rpcrt_json_error error;
    ProtobufCMessage *message;
    char *text;

    options.later = 1;
    cr_assert_eq(rpcrt_json_print_sized(&request.base, NULL, &options.known,
                                        sizeof options, &text, NULL, &error,
                                        sizeof error),
                 RPCRT_INVALID_ARGUMENT);
    expect_in(error.text, "sets a member");
    cr_assert_eq(rpcrt_json_parse_sized("{}", 2, request.base.descriptor, NULL,
                                        &options.known, sizeof options,
                                        &message, &error, sizeof error),
                 RPCRT_INVALID_ARGUMENT);
    expect_in(error.text, "sets a member");
}
