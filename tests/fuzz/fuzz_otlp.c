/*
 * The OTLP exporter's parsers. The input is a response's body, a header's value, an
 * address, and an environment of lines NAME=VALUE. No header may break a request, and
 * no message a line of the log.
 */
#include "fuzz/text.h"
#include "core/utf8.h"
#include "text/control.h"
#include "otlp/exporter.h"
#include "http/retry_after.h"
#include "wire/protobuf/fields.h"

#include <stdio.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static char *lines, *lines_end; /* each ends with a zero byte */

static void
expect(bool condition)
{
    if (!condition) {
        abort();
    }
}

static char *
variable_get(const char *name)
{
    size_t length = strlen(name);

    for (char *line = lines; line < lines_end; line += strlen(line) + 1) {
        if (strncmp(line, name, length) == 0 && line[length] == '=') {
            return line + length + 1;
        }
    }
    return NULL;
}

static void
expect_one_line(void *arg, enum rpcrt_log_level level, const char *line)
{
    size_t size;

    (void)arg, (void)level;
    expect(rpcrt__is_utf8(line));
    for (; *line != '\0'; line++) {
        expect(rpcrt__text_control(line, &size) == 0);
    }
}

static void
check_config(struct otlp_config *config, char *text)
{
    struct http_buffer prefix = {.bytes = NULL};

    lines = text;
    lines_end = text + strlen(text);
    while ((text = strchr(text, '\n')) != NULL) {
        *text++ = '\0';
    }
    config->options.log = expect_one_line;
    expect(otlp_config_read(config, "env", variable_get) == NULL);
    for (size_t i = 0; i < config->headers.n; i++) {
        expect(strpbrk(config->headers.items[i].key, "\r\n: ") == NULL &&
               strpbrk(config->headers.items[i].value, "\r\n") == NULL);
    }
    expect(otlp_encode_prefix(&config->resource, 0, &prefix));
    expect(rpcrt__fields_check(
        (struct rpcrt__fields){prefix.bytes, prefix.bytes + prefix.to}));
    http_buffer_free(&prefix);
}

static void
check_responses(const struct otlp_config *config, const uint8_t *data,
                size_t size)
{
    static const char *const types[] = {"", "text/html", "application/json"};

    for (size_t i = 0; i < 6; i++) {
        struct otlp_response response = {.status = i < 3 ? 200 : 503,
                                         .body = size > 0 ? data
                                                          : (const uint8_t *)"",
                                         .size = size};
        struct otlp_batch_status outcome;

        (void)snprintf(response.content_type, OTLP_HEADER_SIZE, "%s",
                       types[i % 3]);
        otlp_response_interpret(config, &response, 0, &outcome);
        expect_one_line(NULL, RPCRT_LOG_WARNING, outcome.why.text);
    }
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct otlp_config *config = calloc(1, sizeof *config);
    char *text = fuzz_text(data, size);
    struct rpcrt_span span = {.method = text, .code = RPCRT_INTERNAL};
    uint8_t bytes[OTLP_ENCODED_SIZE];

    (void)snprintf(span.peer, sizeof span.peer, "%s", text);
    (void)snprintf(span.peer_name, sizeof span.peer_name, "%s", text);
    expect(config != NULL);
    expect(http_retry_after_ms(text, "", 1700000000,
                               RPCRT_OTLP_RETRY_AFTER_MS_MAX) <=
           RPCRT_OTLP_RETRY_AFTER_MS_MAX);
    expect(otlp_encode_span(&span, bytes) <= sizeof bytes);
    check_config(config, text);
    check_responses(config, data, size);
    free(text);
    free(config);
    return 0;
}
