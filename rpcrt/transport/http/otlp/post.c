/*
 * One request to a collector, in HTTP/1.1, on a thread that may wait for it.
 */
#include "transport/http/otlp/exporter.h"

#include "core/ascii.h"
#include "transport/dial.h"
#include "transport/http/socket.h"
#include <errno.h>
#include <llhttp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SCHEME "http://"
#define DIGITS "0123456789"
#define RETRY_AFTER_S_MAX 3600u

/* -- the URL --------------------------------------------------------------- */

static bool
is_path(const char *text)
{
    while (*text > ' ' && *text < 0x7f && *text != '#') {
        text++;
    }
    return *text == '\0';
}

/* "HOST", "HOST:PORT" or "[IPV6]:PORT". */
static bool
authority_split(struct otlp_url *url)
{
    bool bracket = url->authority[0] == '[';
    const char *host = url->authority + bracket;
    const char *end = host;
    const char *port = "80";
    unsigned long number;

    while (rpcrt__ascii_is_alnum(*end) ||
           (*end != '\0' && strchr(bracket ? ":." : "-._", *end) != NULL)) {
        end++;
    }
    if (end == host || (bracket && *end != ']')) {
        return false;
    }
    memcpy(url->host, host, (size_t)(end - host));
    end += bracket;
    if (*end != '\0') {
        port = end + 1;
    }
    number = strtoul(port, NULL, 10);
    if ((*end != '\0' && *end != ':') || port[strspn(port, DIGITS)] != '\0' ||
        number == 0 || number > UINT16_MAX) {
        return false;
    }
    (void)snprintf(url->port, sizeof url->port, "%lu", number);
    return true;
}

enum rpcrt_code
otlp_url_parse(const char *text, struct rpcrt__error *ret_error,
               struct otlp_url *ret_url)
{
    const char *path;
    size_t length;

    *ret_url = (struct otlp_url){.path = "/v1/traces"};
    if (text == NULL || strncmp(text, SCHEME, strlen(SCHEME)) != 0) {
        return rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                "otlp: the URL must begin with " SCHEME);
    }
    text += strlen(SCHEME);
    length = strcspn(text, "/");
    path = text + length;
    if (length < sizeof ret_url->authority) {
        memcpy(ret_url->authority, text, length);
    }
    if (!authority_split(ret_url) || !is_path(path) ||
        strlen(path) >= sizeof ret_url->path) {
        return rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                "otlp: expected a URL like " SCHEME
                                "HOST:4318 or " SCHEME "HOST:PORT/PATH");
    }
    if (strlen(path) > 1) {
        memcpy(ret_url->path, path, strlen(path) + 1);
    }
    return RPCRT_OK;
}

/* -- the response ---------------------------------------------------------- */

/* What does not fit is left out. */
struct response {
    llhttp_t parser;
    bool complete;
    unsigned status;
    uint32_t retry_after_ms;
    char name[16]; /* of the header at hand */
    char value[16];
    size_t size;
    uint8_t body[4096];
};

static void
text_append(char *text, size_t size, const char *more, size_t n)
{
    size_t length = strlen(text);

    n = n < size - 1 - length ? n : size - 1 - length;
    memcpy(text + length, more, n);
    text[length + n] = '\0';
}

static int
on_name(llhttp_t *parser, const char *at, size_t n)
{
    struct response *response = parser->data;

    text_append(response->name, sizeof response->name, at, n);
    return HPE_OK;
}

static int
on_value(llhttp_t *parser, const char *at, size_t n)
{
    struct response *response = parser->data;

    text_append(response->value, sizeof response->value, at, n);
    return HPE_OK;
}

/* A Retry-After that is a date counts as absent. */
static int
on_header(llhttp_t *parser)
{
    struct response *response = parser->data;

    if (rpcrt__ascii_same(response->name, "retry-after")) {
        unsigned long s = strtoul(response->value, NULL, 10);

        response->retry_after_ms =
            1000 * (uint32_t)(s < RETRY_AFTER_S_MAX ? s : RETRY_AFTER_S_MAX);
    }
    response->name[0] = response->value[0] = '\0';
    return HPE_OK;
}

static int
on_body(llhttp_t *parser, const char *at, size_t n)
{
    struct response *response = parser->data;
    size_t room = sizeof response->body - response->size;

    n = n < room ? n : room;
    memcpy(response->body + response->size, at, n);
    response->size += n;
    return HPE_OK;
}

/* Another response follows one like "100 Continue". */
static int
on_complete(llhttp_t *parser)
{
    struct response *response = parser->data;

    response->status = parser->status_code;
    response->complete = response->status >= 200;
    return response->complete ? HPE_PAUSED : HPE_OK;
}

/* -- the exchange ---------------------------------------------------------- */

/* Wait until the socket is ready; false if the time is up. */
static bool
await(int fd, short events, int stop)
{
    struct pollfd files[] = {{.fd = fd, .events = events},
                             {.fd = stop, .events = POLLIN}};

    while (poll(files, 2, -1) < 0 && errno == EINTR) {
    }
    return files[1].revents == 0;
}

static bool
send_all(int fd, const void *bytes, size_t size, int stop)
{
    for (size_t at = 0; at < size;) {
        size_t n = 0;

        if (!await(fd, POLLOUT, stop) ||
            http_socket_write(fd, NULL, (const uint8_t *)bytes + at, size - at,
                              &n) > HTTP_WRITES) {
            return false;
        }
        at += n;
    }
    return true;
}

/* Returns NULL, or why there is no complete response. */
static const char *
receive(int fd, int stop, struct response *response)
{
    static const llhttp_settings_t settings = {
        .on_header_field = on_name,
        .on_header_value = on_value,
        .on_header_value_complete = on_header,
        .on_body = on_body,
        .on_message_complete = on_complete};
    char bytes[4096];

    llhttp_init(&response->parser, HTTP_RESPONSE, &settings);
    response->parser.data = response;
    while (!response->complete) {
        enum http_step step;
        size_t n = 0;

        if (!await(fd, POLLIN, stop)) {
            return "no response in time";
        }
        step = http_socket_read(fd, NULL, bytes, sizeof bytes, &n);
        if (step == HTTP_CLOSED || step == HTTP_FAILED) {
            (void)llhttp_finish(&response->parser);
            return response->complete ? NULL : "the connection was closed";
        }
        if (n > 0 && llhttp_execute(&response->parser, bytes, n) != HPE_OK &&
            !response->complete) {
            return "the response is not HTTP/1.1; is this the port for gRPC?";
        }
    }
    return NULL;
}

static void
request_send(int fd, const struct otlp_url *url,
             const struct otlp_resource *resource, const uint8_t *spans,
             size_t size, int stop)
{
    uint8_t prefix[OTLP_ENCODED_SIZE];
    size_t prefix_size = otlp_encode_prefix(resource, size, prefix);
    char head[sizeof *url + 256];
    int length = snprintf(head, sizeof head,
                          "POST %s HTTP/1.1\r\n"
                          "Host: %s\r\n"
                          "User-Agent: rpcrt/" RPCRT_VERSION_TEXT "\r\n"
                          "Content-Type: application/x-protobuf\r\n"
                          "Content-Length: %zu\r\n"
                          "Connection: close\r\n\r\n",
                          url->path, url->authority, prefix_size + size);

    /* If this fails, the collector may still have said why. */
    (void)(send_all(fd, head, (size_t)length, stop) &&
           send_all(fd, prefix, prefix_size, stop) &&
           send_all(fd, spans, size, stop));
}

/* The statuses after which OTLP allows a retry. */
static bool
is_retryable(unsigned status)
{
    return status == 429 || (status >= 502 && status <= 504);
}

void
otlp_post(const struct otlp_url *url, const struct otlp_resource *resource,
          const uint8_t *spans, size_t size, int stop,
          struct otlp_outcome *ret_outcome)
{
    struct response response = {.complete = false};
    const char *problem;
    int fd;

    *ret_outcome = (struct otlp_outcome){.result = OTLP_TRY_AGAIN};
    if (rpcrt__dial(url->host, url->port, stop, &ret_outcome->why, &fd) !=
        RPCRT_OK) {
        return;
    }
    http_socket_prepare(fd, 0);
    request_send(fd, url, resource, spans, size, stop);
    problem = receive(fd, stop, &response);
    (void)close(fd);
    if (problem != NULL) {
        (void)rpcrt__error_set(&ret_outcome->why, RPCRT_UNAVAILABLE, "%s",
                               problem);
    } else if (response.status < 300) {
        ret_outcome->result = OTLP_ACCEPTED;
        ret_outcome->n_rejected =
            otlp_decode_rejected(response.body, response.size);
    } else {
        ret_outcome->result =
            is_retryable(response.status) ? OTLP_TRY_AGAIN : OTLP_REFUSED;
        ret_outcome->retry_after_ms = response.retry_after_ms;
        (void)rpcrt__error_set(&ret_outcome->why, RPCRT_UNAVAILABLE,
                               "HTTP status %u", response.status);
    }
}
