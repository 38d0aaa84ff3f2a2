/*
 * The OTLP exporter's parsers: variables, responses, dates and addresses. Nothing here
 * opens a connection.
 */
#include "otlp/exporter.h"
#include "http/retry_after.h"

#include <criterion/criterion.h>
#include <criterion/redirect.h>
#include <stdio.h>
#include <string.h>

#define URL "http://collector.test:4318"
#define OTLP "OTEL_EXPORTER_OTLP_"
#define COUNT(array) (sizeof(array) / sizeof(array)[0])

static const char *const *variables;
static struct otlp_config config;
static char logged[2048];

static char *
variable_get(const char *name)
{
    static char values[8][10000];

    for (size_t i = 0; variables[i] != NULL; i++) {
        if (strncmp(variables[i], name, strlen(name)) == 0 &&
            variables[i][strlen(name)] == '=') {
            (void)snprintf(values[i], sizeof values[i], "%s",
                           variables[i] + strlen(name) + 1);
            return values[i];
        }
    }
    return NULL;
}

static void
log_keep(void *arg, enum rpcrt_log_level level, const char *line)
{
    (void)arg, (void)level;
    (void)snprintf(logged + strlen(logged), sizeof logged - strlen(logged),
                   "%s\n", line);
}

/* Read up to eight variables of the form NAME=VALUE into `config`. */
static void
configure(const char *url, struct rpcrt_otlp_options options,
          const char *const *environment)
{
    memset(&config, 0, sizeof config);
    config.options = options;
    config.options.log = log_keep;
    variables = environment;
    logged[0] = '\0';
    cr_assert_null(otlp_config_read(&config, url, variable_get));
    cr_assert_null(strstr(logged, "secret"), "%s", logged);
}

#define OPTIONS(...) ((struct rpcrt_otlp_options){__VA_ARGS__})
#define ENV(...) ((const char *const[]){__VA_ARGS__, NULL})
#define EXPECT_LOG(part) cr_assert_not_null(strstr(logged, part), "%s", logged)

/* -- variables ------------------------------------------------------------- */

Test(otlp_env, the_program_wins_over_the_environment)
{
    const char *const *environment =
        ENV(OTLP "ENDPOINT=http://other.test", "OTEL_SERVICE_NAME=theirs",
            OTLP "TIMEOUT=11", "OTEL_BSP_SCHEDULE_DELAY=12",
            "OTEL_BSP_MAX_QUEUE_SIZE=13");

    configure("env", OPTIONS(.default_service = "fallback"), environment);
    cr_assert_str_eq(config.url.host, "other.test");
    cr_assert_str_eq(config.service, "theirs");
    cr_assert(config.options.timeout_ms == 11 &&
              config.options.delay_ms == 12 &&
              config.options.queue_size == 13 * 256);
    configure(URL,
              OPTIONS(.service = "ours", .timeout_ms = 1, .delay_ms = 2,
                      .queue_size = 3000),
              environment);
    cr_assert_str_eq(config.url.host, "collector.test");
    cr_assert_str_eq(config.service, "ours");
    cr_assert(config.options.timeout_ms == 1 && config.options.delay_ms == 2 &&
              config.options.queue_size == 3000);
    cr_assert_str_eq(logged, "");
}

Test(otlp_env, cannot_turn_off_an_explicit_url)
{
    configure(URL, OPTIONS(0), ENV("OTEL_SDK_DISABLED=true"));
    cr_assert(!config.disabled && config.sample_one_in == 1);
    EXPECT_LOG("ignoring OTEL_SDK_DISABLED: an explicit URL wins");
    configure(URL, OPTIONS(0), ENV("OTEL_TRACES_EXPORTER=none"));
    cr_assert(!config.disabled && config.sample_one_in == 1);
    EXPECT_LOG("ignoring OTEL_TRACES_EXPORTER: an explicit URL wins");
    configure(URL, OPTIONS(0), ENV("OTEL_TRACES_SAMPLER=always_off"));
    cr_assert(!config.disabled && config.sample_one_in == UINT32_MAX);
}

Test(otlp_env, builds_the_url_as_opentelemetry_specifies)
{
    static const char *const cases[][3] = {
        {OTLP "ENDPOINT=http://a.test:1", "", "a.test 1 /v1/traces"},
        {OTLP "ENDPOINT=https://a.test/b/", "", "a.test 443 /b/v1/traces"},
        {OTLP "ENDPOINT=http://[::1]/b", "", "::1 80 /b/v1/traces"},
        {OTLP "ENDPOINT=http://a.test", OTLP "TRACES_ENDPOINT=http://b.test",
         "b.test 80 /"},
        {OTLP "ENDPOINT=http://a.test", OTLP "TRACES_ENDPOINT=secret",
         "a.test 80 /v1/traces"},
        {OTLP "ENDPOINT=", "", "localhost 4318 /v1/traces"}};
    char url[2048];

    for (size_t i = 0; i < COUNT(cases); i++) {
        configure("env", OPTIONS(0), ENV(cases[i][0], cases[i][1]));
        (void)snprintf(url, sizeof url, "%s %s %s", config.url.host,
                       config.url.port, config.url.path);
        cr_assert_str_eq(url, cases[i][2]);
    }
}

Test(otlp_env, reads_resource_attributes)
{
    const char *attributes =
        "OTEL_RESOURCE_ATTRIBUTES=a=1, service.name = shop "
        ",,host.name=h,a=x%2Cy=%,e=";

    configure(URL, OPTIONS(.default_service = "fallback"), ENV(attributes));
    cr_assert_eq(config.resource.n, 4);
    cr_assert_str_eq(otlp_pairs_get(&config.resource, "a"), "x,y=%");
    cr_assert_str_eq(otlp_pairs_get(&config.resource, "host.name"), "h");
    cr_assert_str_eq(otlp_pairs_get(&config.resource, "service.name"), "shop");
    configure(URL, OPTIONS(0), ENV(attributes, "OTEL_SERVICE_NAME=till"));
    cr_assert_str_eq(otlp_pairs_get(&config.resource, "service.name"), "till");
}

Test(otlp_env, limits_a_list)
{
    static char list[9000] = "OTEL_RESOURCE_ATTRIBUTES=";

    for (unsigned i = 0; i <= OTLP_PAIRS_MAX; i++) {
        configure(URL, OPTIONS(0), ENV(list));
        cr_assert_eq(config.resource.n, i + 2);
        (void)snprintf(list + strlen(list), 16, "k%u=v,", i);
    }
    configure(URL, OPTIONS(0), ENV(list));
    EXPECT_LOG("more than 128 entries");
    memset(list + 30, 'x', sizeof list - 31);
    configure(URL, OPTIONS(0), ENV(list));
    EXPECT_LOG("8 KiB");
    cr_assert_eq(config.resource.n, 2);
}

Test(otlp_env, keeps_credentials_from_another_collector)
{
    static const struct {
        const char *url, *endpoint;
        bool used;
    } cases[] = {{"https://a.test", "", true},
                 {"https://a.test/b", OTLP "ENDPOINT=https://A.test:443", true},
                 {"env", OTLP "TRACES_ENDPOINT=https://a.test/b?c", true},
                 {"https://a.test", OTLP "ENDPOINT=https://b.test", false},
                 {"https://a.test", OTLP "ENDPOINT=https://a.test:1", false},
                 {"http://a.test:443", OTLP "ENDPOINT=https://a.test", false},
                 {"env", OTLP "ENDPOINT=a.test:4317", false}};

    for (size_t i = 0; i < COUNT(cases); i++) {
        configure(cases[i].url, OPTIONS(0),
                  ENV(cases[i].endpoint, OTLP "HEADERS=key=secret",
                      OTLP "CERTIFICATE=ca.pem"));
        cr_assert_eq(config.headers.n, cases[i].used, "%zu", i);
        cr_assert_eq(config.ca_file != NULL, cases[i].used, "%zu", i);
        cr_assert_eq(strstr(logged, OTLP "HEADERS") == NULL, cases[i].used);
    }
}

Test(otlp_env, skips_headers_that_would_break_the_request)
{
    configure(URL, OPTIONS(0),
              ENV(OTLP "HEADERS=other=1",
                  OTLP "TRACES_HEADERS=a=secret%0D%0Ab: 1,a secret=1,"
                       "Content-Length=1,good=secret"));
    cr_assert_eq(config.headers.n, 1);
    cr_assert_str_eq(config.headers.items[0].key, "good");
    EXPECT_LOG("header 1 of " OTLP "TRACES_HEADERS: it has a control");
    EXPECT_LOG("header 2 of " OTLP "TRACES_HEADERS: it has an invalid name");
    EXPECT_LOG("header 3 of " OTLP "TRACES_HEADERS: it is reserved");
}

Test(otlp_env, warns_of_bad_values_and_ignores_them)
{
    static const char *const bad[] = {
        "OTEL_SDK_DISABLED=1",
        "OTEL_TRACES_EXPORTER=zipkin",
        "OTEL_TRACES_SAMPLER=jaeger_remote",
        "OTEL_SERVICE_NAME=\xff",
        "OTEL_RESOURCE_ATTRIBUTES=a=1,secret",
        "OTEL_RESOURCE_ATTRIBUTES=a=%00",
        "OTEL_RESOURCE_ATTRIBUTES==secret",
        "OTEL_BSP_SCHEDULE_DELAY=-1",
        "OTEL_BSP_EXPORT_TIMEOUT=4294967296",
        "OTEL_BSP_MAX_QUEUE_SIZE=3",
        "OTEL_BSP_MAX_QUEUE_SIZE=16777220",
        "OTEL_BSP_MAX_EXPORT_BATCH_SIZE=0",
        "OTEL_EXPORTER_OTLP_TIMEOUT=5s",
        "OTEL_EXPORTER_OTLP_ENDPOINT=secret",
        "OTEL_EXPORTER_OTLP_HEADERS=Basic secret",
        "OTEL_EXPORTER_OTLP_PROTOCOL=grpc",
        "OTEL_EXPORTER_OTLP_COMPRESSION=gzip",
        "OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE=a"};
    char warning[128];

    for (size_t i = 0; i < COUNT(bad); i++) {
        configure("env", OPTIONS(0), ENV(bad[i]));
        (void)snprintf(warning, sizeof warning,
                       "otlp: ignoring %.*s: ", (int)strcspn(bad[i], "="),
                       bad[i]);
        EXPECT_LOG(warning);
        cr_assert(!config.disabled && config.sample_one_in == 1 &&
                      config.headers.n == 0 && config.resource.n == 2 &&
                      config.batch_spans_max == UINT32_MAX &&
                      config.options.delay_ms == RPCRT_OTLP_DELAY_MS &&
                      config.options.timeout_ms == RPCRT_OTLP_TIMEOUT_MS &&
                      config.options.queue_size == RPCRT_OTLP_QUEUE_SIZE,
                  "%s", bad[i]);
        cr_assert_str_eq(config.service, "unknown_service");
    }
}

Test(otlp_env, takes_the_shorter_timeout_and_zero_as_no_limit)
{
    configure(URL, OPTIONS(0), ENV(OTLP "TIMEOUT=1", OTLP "TRACES_TIMEOUT=0"));
    cr_assert_eq(config.options.timeout_ms, UINT32_MAX);
    configure(URL, OPTIONS(0),
              ENV(OTLP "TIMEOUT=8", "OTEL_BSP_EXPORT_TIMEOUT=7"));
    cr_assert_eq(config.options.timeout_ms, 7);
}

static void
expect_ratio(const char *ratio, uint32_t one_in, const char *warning)
{
    static const char *const samplers[] = {
        "OTEL_TRACES_SAMPLER=parentbased_traceidratio",
        "OTEL_TRACES_SAMPLER=traceidratio"};
    char argument[64];

    (void)snprintf(argument, sizeof argument, "OTEL_TRACES_SAMPLER_ARG=%s",
                   ratio);
    for (size_t i = 0; i < COUNT(samplers); i++) {
        configure(URL, OPTIONS(0), ENV(samplers[i], argument));
        cr_assert_eq(config.sample_one_in, one_in, "%s", ratio);
        cr_assert(warning != NULL ? strstr(logged, warning) != NULL
                                  : logged[0] == '\0',
                  "%s: %s", ratio, logged);
    }
}

Test(otlp_env, takes_a_ratio_in_any_spelling)
{
    static const char *const good[] = {
        "0.25", ".25", "+00.250", "2.5e-1", "25.E-02", "0x1p-2", " 0.25\r\n"};
    static const char *const bad[] = {"1.5", "-0.5", ".",  "0,5", "1e",
                                      "nan", "inf",  "1%", " "};

    for (size_t i = 0; i < COUNT(good); i++) {
        expect_ratio(good[i], 4, NULL);
    }
    for (size_t i = 0; i < COUNT(bad); i++) {
        expect_ratio(bad[i], 1, "ignoring OTEL_TRACES_SAMPLER_ARG");
    }
}

Test(otlp_env, rounds_a_ratio_to_the_nearest_one_in_n)
{
    expect_ratio("", 1, NULL);
    expect_ratio("1.0", 1, NULL);
    expect_ratio("0.01", 100, NULL);
    expect_ratio("0.333", 3, NULL);
    expect_ratio("0.49", 2, NULL);
    expect_ratio("0.51", 2, NULL);
    expect_ratio("0", UINT32_MAX, NULL);
    expect_ratio("0.489", 2, "rounding OTEL_TRACES_SAMPLER_ARG to 1/2:");
    expect_ratio("0.511", 2, "to 1/2:");
    expect_ratio("0.7", 2, "to 1/2:");
    expect_ratio("0.8", 1, "to 1/1:");
    expect_ratio("1e-300", UINT32_MAX, "to 1/4294967295:");
}

Test(otlp_env, warns_on_stderr_without_a_log, .init = cr_redirect_stderr)
{
    variables =
        ENV("OTEL_TRACES_SAMPLER=traceidratio", "OTEL_TRACES_SAMPLER_ARG=0.3");
    cr_assert_null(otlp_config_read(&config, URL, variable_get));
    (void)fflush(stderr);
    cr_assert_stderr_eq_str("rpcrt: otlp: rounding OTEL_TRACES_SAMPLER_ARG to "
                            "1/3: a tracer samples one in N traces\n");
}

/* -- responses ------------------------------------------------------------- */

Test(otlp_response, reads_retry_after_in_every_form)
{
    static const int64_t now_s = INT64_C(2222337600); /* 2040-06-03 12:00:00 */
    static const struct {
        const char *value, *date;
        uint32_t seconds;
    } cases[] = {
        {"120", "", 120},
        {"1.5", "", 2},
        {"99999999999999999999999", "", 3600},
        {"Sun, 03 Jun 2040 12:01:30 GMT", "", 90},
        {"Sunday, 03-Jun-40 12:01:30 GMT", "", 90},
        {"Sun Jun  3 12:01:30 2040", "", 90},
        {"Sun, 03 Jun 2040 12:01:30 GMT", "today", 90},
        {"Mon, 01 Jan 2001 00:00:05 GMT", "Sun Dec 31 23:59:59 2000", 6},
        {"Fri, 31 Dec 9999 23:59:59 GMT", "", 3600},
        {"Thursday, 03-Jun-99 12:01:30 GMT", "", 0}, /* 1999 */
        {"Sun, 03 Jun 2040 11:59:59 GMT", "", 0},
        {"Sun, 03 Jun 2040 25:00:00 GMT", "", 0},
        {"Sun, 03 Foo 2040 12:01:30 GMT", "", 0},
        {"Sun, 03 Jun 2040 12:01", "", 0},
        {"-5", "", 0},
        {"", "", 0}};

    for (size_t i = 0; i < COUNT(cases); i++) {
        cr_assert_eq(http_retry_after_ms(cases[i].value, cases[i].date, now_s,
                                         RPCRT_OTLP_RETRY_AFTER_MS_MAX),
                     cases[i].seconds * 1000, "%s", cases[i].value);
    }
}

static struct otlp_batch_status
interpret(unsigned status, const char *type, const char *body)
{
    struct otlp_response response = {.status = status,
                                     .retry_after = "7",
                                     .body = (const uint8_t *)body,
                                     .size = strlen(body)};
    struct otlp_batch_status outcome;

    (void)snprintf(response.content_type, sizeof response.content_type, "%s",
                   type);
    otlp_response_interpret(&config, &response, 0, &outcome);
    cr_assert_eq(outcome.retry_after_ms, status == 429 ? 7000 : 0);
    return outcome;
}

#define PROTOBUF "application/x-protobuf"
#define JSON "application/json"
#define X56 "xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx"
#define PAGE "the response is a web page; check the collector's port and path"

Test(otlp_response, counts_what_was_accepted_and_keeps_the_message)
{
    static const struct {
        unsigned status;
        int n_rejected; /* -1: the whole batch fails */
        const char *type, *body, *why;
    } cases[] = {
        {200, 0, "", "", ""},
        {200, 0, "text/html", "", ""},
        {200, 0, "text/html; charset=utf-8", "OK", ""},
        {200, 0, JSON, "{\"partialSuccess\":{}}", ""},
        {200, 0, JSON, "{\"message\":\"fine\"}", ""},
        {202, 0, "text/html", "<p>Accepted</p>", ""},
        {200, -1, "text/html", "\n<!doctype html>", PAGE},
        {200, -1, "", "\xef\xbb\xbf<html>", PAGE},
        {200, -1, "Text/HTML", "Welcome, " X56, PAGE},
        {200, 0, PROTOBUF, "\n\5\22\3old", "old"},
        {200, 2, "", "\n<\b\2\22\70" X56, "rejected by the collector: " X56},
        {200, 2, "text/plain", "\n\2\b\2", "rejected by the collector"},
        {200, 12, JSON,
         "{\"a\":[1],\"partialSuccess\":{\"errorMessage\":\"\\u00e9\","
         "\"rejectedSpans\":\"12\"}}",
         "rejected by the collector: é"},
        {200, 1, "", "{\"partial_success\":{\"rejected_spans\":1}}",
         "rejected by the collector"},
        {400, -1, PROTOBUF, "\b\3\22\11no tenant",
         "HTTP status 400: no tenant"},
        {429, -1, JSON, "{\"code\":8,\"message\":\"slow\"}",
         "HTTP status 429: slow"},
        {401, -1, "text/plain", "no org id\n", "HTTP status 401: no org id"},
        {404, -1, "text/html", "<h1>Not found</h1>", "HTTP status 404"},
        {400, -1, "text/plain", "a\r\nb\33[0m\xc2\x9b\xff.",
         "HTTP status 400: a  b [0m ?."},
        {401, -1, "text/plain", "bad token t0ken at /k3y-1",
         "HTTP status 401: bad token *** at /***"}};

    configure(URL "/k3y-1", OPTIONS(0),
              ENV(OTLP "HEADERS=authorization=Bearer%20t0ken"));
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct otlp_batch_status outcome =
            interpret(cases[i].status, cases[i].type, cases[i].body);

        cr_assert_eq(outcome.result == OTLP_ACCEPTED ? (int)outcome.n_rejected
                                                     : -1,
                     cases[i].n_rejected, "%zu", i);
        cr_assert_str_eq(outcome.why.text, cases[i].why);
    }
}

Test(otlp_response, is_retried_only_with_the_statuses_of_the_specification)
{
    configure(URL, OPTIONS(0), ENV(OTLP "HEADERS=a=b"));
    for (unsigned status = 300; status < 600; status++) {
        const struct otlp_response response = {.status = status,
                                               .body = (const uint8_t *)""};
        struct otlp_batch_status outcome;

        otlp_response_interpret(&config, &response, 0, &outcome);
        cr_expect_eq(outcome.result == OTLP_TRY_AGAIN,
                     status == 408 || status == 429 || status == 502 ||
                         status == 503 || status == 504,
                     "%u", status);
    }
}

/* -- addresses ------------------------------------------------------------- */

Test(otlp_peer, splits_every_kind_of_address)
{
    static const char *const cases[][2] = {
        {"tls+tcp://shop.test:7000", "shop.test 7000"},
        {"grpc://[::1]:1", "::1 1"},
        {"connects://shop.test/secret", "shop.test 0"},
        {"dns:///shop.test:7000", "shop.test 7000"},
        {"ipc:///run/a", "/run/a 0"},
        {"unix:///run/a", "/run/a 0"},
        {"unix-abstract:a", "a 0"},
        {"connect+h2+unix:a+unix:b", "a+unix:b 0"},
        {"inproc://a", ""},
        {"file://servers", ""},
        {"ipc://a,ipc://b", ""},
        {"connect://a:secret@shop.test", ""}};
    char host[OTLP_NAME_SIZE], text[2 * OTLP_NAME_SIZE];
    unsigned port;

    for (size_t i = 0; i < COUNT(cases); i++) {
        text[0] = '\0';
        if (otlp_peer_split(cases[i][0], host, &port)) {
            (void)snprintf(text, sizeof text, "%s %u", host, port);
        }
        cr_assert_str_eq(text, cases[i][1]);
    }
}

Test(otlp_peer, the_largest_span_fits_its_buffer)
{
    static char name[600];
    struct rpcrt_span span = {.method = name,
                              .trace.parent_id = {1},
                              .code = RPCRT_FAILED_PRECONDITION};
    uint8_t bytes[OTLP_ENCODED_SIZE];

    memset(name, 'x', sizeof name - 1);
    memset(span.peer_name, 'y', sizeof span.peer_name - 1);
    (void)snprintf(span.peer, sizeof span.peer, "tcp://%.243s:65535", name);
    cr_assert_leq(otlp_encode_span(&span, bytes), sizeof bytes);
    (void)snprintf(span.peer, sizeof span.peer, "ipc://%.249s", name);
    cr_assert_leq(otlp_encode_span(&span, bytes), sizeof bytes);
}
