/*
 * Complete an exporter's options from OpenTelemetry's environment variables and the
 * defaults. Warnings name a variable but never quote its value, which may be a
 * secret.
 */
#include "otlp/exporter.h"

#include "core/ascii.h"
#include "core/utf8.h"
#include <locale.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define DIGITS "0123456789"
/* The assumed size of a span in bytes, to convert OTEL_BSP_MAX_QUEUE_SIZE from
 * spans to bytes. */
#define SPAN_SIZE 256u

/* A reader of environment variables. It keeps the name of the last one read,
 * for warnings. */
struct reader {
    struct otlp_config *config;
    otlp_getenv_fn *get;
    char name[64];
};

/* -- values ---------------------------------------------------------------- */

/* Report a setting that doesn't apply as given, on stderr if there is no log. */
static void
report(const struct otlp_config *config, const char *line)
{
    if (config->options.log != NULL) {
        config->options.log(config->options.log_arg, RPCRT_LOG_WARNING, line);
    } else {
        rpcrt__report_misuse(line);
    }
}

void
otlp_config_warn(const struct otlp_config *config, const char *name,
                 const char *why)
{
    char line[RPCRT_TEXT_SIZE + 128];

    (void)snprintf(line, sizeof line, "otlp: ignoring %s: %s", name, why);
    report(config, line);
}

/* Warn that the variable that was read last is ignored. */
static void
ignore(const struct reader *reader, const char *why)
{
    otlp_config_warn(reader->config, reader->name, why);
}

/* Return the value of the variable named `prefix` + `name`, or NULL if it is
 * unset or empty. */
static const char *
read_prefixed(struct reader *reader, const char *prefix, const char *name)
{
    const char *value;

    (void)snprintf(reader->name, sizeof reader->name, "%s%s", prefix, name);
    value = reader->get(reader->name);
    return value != NULL && value[0] != '\0' ? value : NULL;
}

static const char *
read_text(struct reader *reader, const char *name)
{
    return read_prefixed(reader, "", name);
}

/* Return the value of OTEL_EXPORTER_OTLP_TRACES_`name`, or else of
 * OTEL_EXPORTER_OTLP_`name`, or NULL. */
static const char *
read_exporter_text(struct reader *reader, const char *name)
{
    const char *value =
        read_prefixed(reader, "OTEL_EXPORTER_OTLP_TRACES_", name);

    return value != NULL ? value
                         : read_prefixed(reader, "OTEL_EXPORTER_OTLP_", name);
}

/* Return a variable's numeric value, or 0 if it is unset or invalid. A value of
 * 0 is replaced with `zero`, and is invalid if `zero` is also 0. */
static uint32_t
read_number(struct reader *reader, const char *name, uint32_t zero)
{
    const char *value = read_text(reader, name);
    unsigned long long number;

    if (value == NULL) {
        return 0;
    }
    number = strtoull(value, NULL, 10);
    if (value[strspn(value, DIGITS)] != '\0' || number > UINT32_MAX ||
        (number == 0 && zero == 0)) {
        ignore(reader, zero == 0 ? "expected a positive number of spans"
                                 : "expected a number of milliseconds");
        return 0;
    }
    return number == 0 ? zero : (uint32_t)number;
}

/* -- disabling and sampling ------------------------------------------------ */

static bool
list_has(const char *list, const char *word)
{
    while (*list != '\0') {
        size_t length = strcspn(list, ", ");

        if (length == strlen(word) && rpcrt__ascii_same_n(list, word, length)) {
            return true;
        }
        list += length + (list[length] != '\0');
    }
    return false;
}

/* Return true if the environment disables the export. The responsible variable
 * is then the last one read. */
static bool
read_disabled(struct reader *reader)
{
    const char *value = read_text(reader, "OTEL_SDK_DISABLED");

    if (value != NULL && rpcrt__ascii_same(value, "true")) {
        return true;
    }
    if (value != NULL && !rpcrt__ascii_same(value, "false")) {
        ignore(reader, "expected true or false");
    }
    value = read_text(reader, "OTEL_TRACES_EXPORTER");
    if (value != NULL && rpcrt__ascii_same(value, "none")) {
        return true;
    }
    if (value != NULL && !list_has(value, "otlp")) {
        ignore(reader, "only otlp and none are supported");
    }
    /* With an explicit URL, always_off doesn't disable the export:
     * read_sampler() treats it as a sampling rate. */
    value = read_text(reader, "OTEL_TRACES_SAMPLER");
    return reader->config->url_from_env && value != NULL &&
           rpcrt__ascii_same(value, "always_off");
}

/* Parse a number from 0 to 1 as strtod() does in the C locale, whatever the
 * program's locale is. Returns NULL, or an error message. */
static const char *
ratio_parse(const char *text, double *ret_ratio)
{
    locale_t plain = newlocale(LC_ALL_MASK, "C", (locale_t)0);
    locale_t previous;
    char *end;

    if (plain == (locale_t)0) {
        return "out of memory";
    }
    previous = uselocale(plain);
    *ret_ratio = strtod(text, &end);
    (void)uselocale(previous);
    freelocale(plain);
    return end != text && end[strspn(end, " \t\r\n")] == '\0' &&
                   *ret_ratio >= 0 && *ret_ratio <= 1
               ? NULL
               : "expected a number from 0 to 1, such as 0.25 or 1e-3";
}

/* Return the N whose 1/N is nearest to a ratio. Rounding 1 / ratio would turn
 * 0.7 into 1. */
static uint32_t
nearest_one_in(double ratio)
{
    uint32_t n;

    if (ratio * UINT32_MAX <= 1) {
        return UINT32_MAX;
    }
    n = (uint32_t)(1 / ratio);
    return 1.0 / n - ratio < ratio - 1 / (n + 1.0) ? n : n + 1;
}

/* Return the sampler's ratio as N in "one in N". Warn if that is more than 2%
 * off. */
static uint32_t
read_ratio(struct reader *reader)
{
    const char *value = read_text(reader, "OTEL_TRACES_SAMPLER_ARG");
    double ratio = 1;
    const char *problem = value != NULL ? ratio_parse(value, &ratio) : NULL;
    char line[sizeof reader->name + 96];
    uint32_t n;

    if (problem != NULL) {
        ignore(reader, problem);
        return 1;
    }
    n = nearest_one_in(ratio);
    if (ratio > 0 && (n * ratio < 0.98 || n * ratio > 1.02)) {
        (void)snprintf(
            line, sizeof line,
            "otlp: rounding %s to 1/%u: a tracer samples one in N traces",
            reader->name, (unsigned)n);
        report(reader->config, line);
    }
    return n;
}

/* Return the tracer's `sample_one_in` from the environment. A tracer always
 * follows the caller's decision, so a sampler applies only to new traces.
 * UINT32_MAX is the closest value to "never". */
static uint32_t
read_sampler(struct reader *reader)
{
    const char *value = read_text(reader, "OTEL_TRACES_SAMPLER");

    if (value == NULL || rpcrt__ascii_same(value, "parentbased_always_on")) {
        return 1;
    }
    if (rpcrt__ascii_same(value, "parentbased_always_off") ||
        rpcrt__ascii_same(value, "always_off")) {
        return UINT32_MAX;
    }
    if (rpcrt__ascii_same(value, "parentbased_traceidratio") ||
        rpcrt__ascii_same(value, "traceidratio")) {
        return read_ratio(reader);
    }
    ignore(reader, "use parentbased_always_on, parentbased_always_off, "
                   "parentbased_traceidratio, traceidratio or always_off");
    return 1;
}

/* -- the collector --------------------------------------------------------- */

/* Turn a base URL into the URL for traces. Returns NULL on success, or an error
 * message. */
static const char *
append_traces_path(struct otlp_url *url)
{
    size_t length = strlen(url->path);

    length -= url->path[length - 1] == '/';
    if (strchr(url->path, '?') != NULL ||
        length + sizeof OTLP_TRACES_PATH > sizeof url->path) {
        return "a base URL must be short and have no query";
    }
    memcpy(url->path + length, OTLP_TRACES_PATH, sizeof OTLP_TRACES_PATH);
    return NULL;
}

/* Set config->url from the environment, or to OpenTelemetry's default. */
static void
read_endpoint(struct reader *reader)
{
    struct otlp_url *url = &reader->config->url;

    for (int is_base = 0; is_base <= 1; is_base++) {
        const char *value =
            read_text(reader, is_base ? "OTEL_EXPORTER_OTLP_ENDPOINT"
                                      : "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT");
        const char *problem;

        if (value == NULL) {
            continue;
        }
        problem = otlp_url_parse(value, url);
        if (problem == NULL && is_base) {
            problem = append_traces_path(url);
        }
        if (problem == NULL) {
            return;
        }
        ignore(reader, problem);
    }
    (void)otlp_url_parse("http://localhost:4318" OTLP_TRACES_PATH, url);
}

/* Return true if the environment's endpoint is malformed, or names a collector
 * other than the one in use. */
static bool
names_other_collector(struct reader *reader)
{
    const char *value = read_exporter_text(reader, "ENDPOINT");
    const struct otlp_url *used = &reader->config->url;
    struct otlp_url named;

    return value != NULL && (otlp_url_parse(value, &named) != NULL ||
                             named.secure != used->secure ||
                             !rpcrt__ascii_same(named.host, used->host) ||
                             strcmp(named.port, used->port) != 0);
}

/* Return an exporter variable that applies to the environment's endpoint, or
 * NULL if it is unset. Also returns NULL if the environment names a collector
 * other than the one in use, so that the named collector's credentials don't
 * leak. */
static const char *
read_endpoint_setting(struct reader *reader, const char *name)
{
    bool other = names_other_collector(reader);
    const char *value = read_exporter_text(reader, name);

    if (value != NULL && other) {
        ignore(reader, "the spans don't go to the endpoint in the environment");
        return NULL;
    }
    return value;
}

/* Return NULL if a header can be sent, and otherwise the reason. */
static const char *
header_check(const struct otlp_pair *header)
{
    static const char reserved[] =
        "connection content-encoding content-length content-type host "
        "transfer-encoding user-agent accept-encoding expect upgrade";

    for (const char *c = header->key; *c != '\0'; c++) {
        if (!rpcrt__ascii_is_alnum(*c) &&
            strchr("!#$%&'*+-.^_`|~", *c) == NULL) {
            return "has an invalid name";
        }
    }
    for (const char *c = header->value; *c != '\0'; c++) {
        if (((unsigned char)*c < ' ' && *c != '\t') || *c == 0x7f) {
            return "has a control character";
        }
    }
    return list_has(reserved, header->key) ? "is reserved for the exporter"
                                           : NULL;
}

static void
read_headers(struct reader *reader)
{
    struct otlp_pairs *headers = &reader->config->headers;
    const char *value = read_endpoint_setting(reader, "HEADERS");
    const char *problem = otlp_pairs_parse(value != NULL ? value : "", headers);
    size_t n_valid = 0;

    if (problem != NULL) {
        ignore(reader, problem);
    }
    for (size_t i = 0; i < headers->n; i++) {
        char name[sizeof reader->name + 32], why[64];

        problem = header_check(&headers->items[i]);
        if (problem == NULL) {
            headers->items[n_valid++] = headers->items[i];
            continue;
        }
        (void)snprintf(name, sizeof name, "header %u of %s", (unsigned)i + 1,
                       reader->name);
        (void)snprintf(why, sizeof why, "it %s", problem);
        otlp_config_warn(reader->config, name, why);
    }
    headers->n = n_valid;
}

static void
warn_of_unsupported(struct reader *reader)
{
    const char *value = read_exporter_text(reader, "PROTOCOL");

    if (value != NULL && !rpcrt__ascii_same(value, "http/protobuf")) {
        ignore(reader, "only http/protobuf is supported, usually at port 4318");
    }
    value = read_exporter_text(reader, "COMPRESSION");
    if (value != NULL && !rpcrt__ascii_same(value, "none")) {
        ignore(reader, "requests are not compressed");
    }
    if (read_exporter_text(reader, "CLIENT_CERTIFICATE") != NULL) {
        ignore(reader, "client certificates are not supported");
    }
}

/* -- the resource and the limits ------------------------------------------- */

static void
read_resource(struct reader *reader)
{
    struct otlp_config *config = reader->config;
    struct otlp_pairs *resource = &config->resource;
    const char *value = read_text(reader, "OTEL_RESOURCE_ATTRIBUTES");
    const char *problem =
        otlp_pairs_parse(value != NULL ? value : "", resource);
    const char *names[5] = {config->options.service};

    if (problem != NULL) {
        ignore(reader, problem);
    }
    names[1] = read_text(reader, "OTEL_SERVICE_NAME");
    if (names[1] != NULL && !rpcrt__is_utf8(names[1])) {
        ignore(reader, "it is not UTF-8 text");
        names[1] = NULL;
    }
    names[2] = otlp_pairs_get(resource, "service.name");
    names[3] = config->options.default_service;
    names[4] = "unknown_service";
    for (size_t i = 0; config->service[0] == '\0'; i++) {
        otlp_name_copy(names[i] != NULL ? names[i] : "", config->service);
    }
    otlp_pairs_set(resource, "service.name", config->service);
    if (otlp_pairs_get(resource, "host.name") == NULL) {
        otlp_pairs_set(resource, "host.name", config->host);
    }
}

/* Return the shorter of the exporter's and the batch processor's timeouts, since
 * both limit one batch. Returns 0 if neither is set. */
static uint32_t
read_timeout_ms(struct reader *reader)
{
    uint32_t batch_ms =
        read_number(reader, "OTEL_BSP_EXPORT_TIMEOUT", UINT32_MAX);
    uint32_t ms =
        read_number(reader, "OTEL_EXPORTER_OTLP_TRACES_TIMEOUT", UINT32_MAX);

    if (ms == 0) {
        ms = read_number(reader, "OTEL_EXPORTER_OTLP_TIMEOUT", UINT32_MAX);
    }
    return ms == 0 || (batch_ms != 0 && batch_ms < ms) ? batch_ms : ms;
}

static uint32_t
read_queue_size(struct reader *reader)
{
    uint32_t n = read_number(reader, "OTEL_BSP_MAX_QUEUE_SIZE", 0);

    if (n != 0 && (n < OTLP_QUEUE_SIZE_MIN / SPAN_SIZE ||
                   n > OTLP_QUEUE_SIZE_MAX / SPAN_SIZE)) {
        ignore(reader, "expected 4 to 65536 spans");
        return 0;
    }
    return n * SPAN_SIZE;
}

/* If `*option` is 0, set it to `from_env`, or to `fallback` if that is also
 * 0. */
static void
fill(uint32_t *option, uint32_t from_env, uint32_t fallback)
{
    if (*option == 0) {
        *option = from_env != 0 ? from_env : fallback;
    }
}

static void
read_limits(struct reader *reader)
{
    struct rpcrt_otlp_options *options = &reader->config->options;

    fill(&options->queue_size, read_queue_size(reader), RPCRT_OTLP_QUEUE_SIZE);
    fill(&options->delay_ms, read_number(reader, "OTEL_BSP_SCHEDULE_DELAY", 1),
         RPCRT_OTLP_DELAY_MS);
    fill(&options->timeout_ms, read_timeout_ms(reader), RPCRT_OTLP_TIMEOUT_MS);
    fill(&options->drain_timeout_ms, 0, RPCRT_OTLP_DRAIN_TIMEOUT_MS);
    fill(&reader->config->batch_spans_max,
         read_number(reader, "OTEL_BSP_MAX_EXPORT_BATCH_SIZE", 0), UINT32_MAX);
}

/* Check the program's arguments, and set `config->url` unless `url` is "env".
 * Returns NULL on success, or an error message. */
static const char *
arguments_check(struct otlp_config *config, const char *url)
{
    uint32_t queue_size = config->options.queue_size;

    config->url_from_env = url != NULL && strcmp(url, "env") == 0;
    if (!config->url_from_env) {
        const char *problem = otlp_url_parse(url, &config->url);

        if (problem != NULL) {
            return problem;
        }
        if (strcmp(config->url.path, "/") == 0) {
            (void)append_traces_path(&config->url);
        }
    }
    return queue_size != 0 && (queue_size < OTLP_QUEUE_SIZE_MIN ||
                               queue_size > OTLP_QUEUE_SIZE_MAX)
               ? "queue_size must be 1 KiB to 16 MiB"
               : NULL;
}

const char *
otlp_config_read(struct otlp_config *config, const char *url,
                 otlp_getenv_fn *get)
{
    struct reader reader = {.config = config, .get = get};
    const char *problem = arguments_check(config, url);

    if (problem != NULL) {
        return problem;
    }
    config->disabled = read_disabled(&reader);
    if (config->disabled && !config->url_from_env) {
        ignore(
            &reader,
            "an explicit URL wins; to obey the variable, use the URL \"env\"");
        config->disabled = false;
    }
    if (config->disabled) {
        char line[sizeof reader.name + 64];

        (void)snprintf(line, sizeof line, "otlp: %s turns the export off",
                       reader.name);
        if (config->options.log != NULL) {
            config->options.log(config->options.log_arg, RPCRT_LOG_WARNING,
                                line);
        }
        return NULL;
    }
    if (config->url_from_env) {
        read_endpoint(&reader);
    }
    if (config->url.secure) {
        config->ca_file = read_endpoint_setting(&reader, "CERTIFICATE");
    }
    config->sample_one_in = read_sampler(&reader);
    read_headers(&reader);
    read_resource(&reader);
    read_limits(&reader);
    warn_of_unsupported(&reader);
    return NULL;
}
