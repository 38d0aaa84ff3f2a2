/*
 * The program has called setlocale(). In Turkish, "I" is not a capital "i", days and
 * months have their own names, and numbers have a decimal comma.
 */
#include "rpcrt/http/ground.h"
#include <rpcrt/json.h>
#include <rpcrt/metrics.h>

#include "google/protobuf/struct.rpc.h"
#include <ctype.h>
#include <locale.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static struct rpcrt_metrics *metrics;
static char printed[1 << 16];

/* Few machines have the locale, so compile it. */
static void
speak_turkish(void)
{
    char folder[] = "/tmp/rpcrt-locale-XXXXXX";
    char command[200];
    bool speaks;

    cr_assert_not_null(mkdtemp(folder));
    (void)snprintf(command, sizeof command,
                   "localedef -f ISO-8859-9 -i tr_TR %s/tr", folder);
    speaks = system(command) == 0 && setenv("LOCPATH", folder, 1) == 0 &&
             setlocale(LC_ALL, "tr") != NULL;
    (void)snprintf(command, sizeof command, "rm -r %s", folder);
    cr_assert_eq(system(command), 0);
    /* musl has no such locales, and container images often leave them out. */
    if (!speaks && access("/usr/share/i18n/locales/tr_TR", R_OK) != 0) {
        cr_skip_test("there is no source of the locale tr_TR");
    }
    cr_assert(speaks, "localedef can't compile tr_TR");
    cr_assert_neq(tolower('I'), 'i');
}

static char own_number[8];

static void
append(void *, struct rpcrt_http_metrics *page)
{
    rpcrt_http_metrics_format(page, "own %g", 0.5);
    (void)snprintf(own_number, sizeof own_number, "%g", 0.5);
}

static void
add_metrics(struct rpcrt_server *server)
{
    struct rpcrt_server_interceptor counts = rpcrt_metrics_server(metrics);

    cr_assert_eq(rpcrt_server_add_interceptor(server, &counts), RPCRT_OK);
}

static void
write_error(void *, const struct rpcrt_http_error *,
            struct rpcrt_http_error_body *body)
{
    rpcrt_http_error_format(body, "[%g]", 0.5);
}

static void
add_callbacks(struct rpcrt_server *server)
{
    const struct rpcrt_http_metrics_options page = {.append = append};

    cr_assert_eq(rpcrt_http_add_metrics(server, &page), RPCRT_OK);
    cr_assert_eq(rpcrt_http_add_route(server,
                                      &probe_rpc.methods[PROBE_METHOD_FAIL],
                                      "POST /fail", "*", NULL),
                 RPCRT_OK);
    cr_assert_eq(rpcrt_http_set_error_writer(server, write_error, NULL),
                 RPCRT_OK);
}

static void
keep(void *arg, const char *text, size_t size)
{
    size_t used = strlen(printed);

    (void)arg;
    (void)snprintf(printed + used, sizeof printed - used, "%.*s", (int)size,
                   text);
}

static void
expect_english(const char *date)
{
    char day[4] = "";
    char month[4] = "";

    cr_assert_not_null(date);
    cr_expect(strlen(date) == 29 &&
                  sscanf(date, "%3s, %*2s %3s", day, month) == 2 &&
                  strstr("Mon Tue Wed Thu Fri Sat Sun", day) != NULL &&
                  strstr("Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec",
                         month) != NULL,
              "%s", date);
}

static void
check_server(void)
{
    const struct ground_options options = {.before = add_metrics};
    struct answer answer;

    GROUND(ground, &options);
    VISITOR(visitor, &ground);
    visitor_say(
        &visitor,
        "POST /probe.v1.Probe/Echo HTTP/1.1\r\nHost: test\r\n"
        "CONTENT-TYPE: APPLICATION/JSON\r\nCONTENT-ENCODING: IDENTITY\r\n"
        "Content-Length: 2\r\n\r\n{}");
    visitor_answer(&visitor, false, &answer);
    cr_expect_eq(answer.status, 200, "%s", answer.body);
    expect_english(answer_field(&answer, "date"));
    VISITOR(other, &ground);
    visitor_call(&other, "Fail", "{\"code\": 14}");
    visitor_expect(&other, 503, &answer);
}

static void
check_callbacks(void)
{
    struct answer answer;

    GROUND(ground, &(struct ground_options){.before = add_callbacks});
    VISITOR(visitor, &ground);
    visitor_say(&visitor, "GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n");
    visitor_expect(&visitor, 200, &answer);
    cr_expect_not_null(strstr(answer.body, "\nown 0.5\n"), "%s", answer.body);
    cr_expect_str_eq(own_number, "0,5", "the program keeps its locale");
    visitor_say(&visitor, "GET /fail HTTP/1.1\r\nHost: localhost\r\n\r\n");
    visitor_expect(&visitor, 405, &answer);
    cr_expect_str_eq(answer.body, "[0.5]");
}

static void
check_config(void)
{
    const struct rpcrt_channel_options options = {
        .service_config =
            "{\"methodConfig\": [{\"name\": [{}], \"retryPolicy\": {"
            "\"maxAttempts\": 2, \"initialBackoff\": \"0.1s\","
            "\"maxBackoff\": \"1s\", \"backoffMultiplier\": 1.5,"
            "\"retryableStatusCodes\": [\"unavailable\"]}}]}"};
    struct rpcrt_channel *channel = NULL;

    cr_expect_eq(rpcrt_channel_new("inproc://nobody", &options, &channel),
                 RPCRT_OK, "%s", rpcrt_last_error());
    rpcrt_channel_free(channel);
}

static void
check_numbers(void)
{
    /* So many digits that the C library has to read them. */
    static const char text[] = "1.250000000000000000000";
    ProtobufCMessage *value;
    char *json;

    cr_assert_eq(rpcrt_json_parse(text, sizeof text - 1,
                                  &google__protobuf__value__descriptor,
                                  &google_protobuf_struct_proto, NULL, &value,
                                  NULL),
                 RPCRT_OK);
    cr_assert_eq(rpcrt_json_print(value, &google_protobuf_struct_proto, NULL,
                                  &json, NULL, NULL),
                 RPCRT_OK);
    cr_expect_str_eq(json, "1.25");
    free(json);
    protobuf_c_message_free_unpacked(value, NULL);
}

Test(http_locale, changes_nothing, .timeout = 120)
{
    speak_turkish();
    cr_assert_eq(rpcrt_metrics_new(&metrics), RPCRT_OK);
    check_server();
    rpcrt_metrics_print_grpc(metrics, keep, NULL);
    cr_expect_not_null(strstr(printed, "grpc_code=\"Unavailable\""));
    cr_expect_not_null(strstr(printed, "le=\"0.0"));
    rpcrt_metrics_free(metrics);
    check_callbacks();
    check_config();
    check_numbers();
    (void)setlocale(LC_ALL, "C");
}
