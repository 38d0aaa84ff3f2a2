/*
 * One streaming Connect call over a WebSocket (RFC 6455), for the explorer.
 * Browsers can't send a request's body while they read its response.
 *
 * The client opens the socket at the method's path. It offers the subprotocols
 * "rpcrt.connect" and "h.BASE64", where BASE64 holds the call's headers as
 * lines "name: value". Its binary messages are the request body, and a text
 * message ends that body. A proxy doesn't see those headers, so a program must
 * opt in with the option `explorer_websocket`.
 *
 * The server sends one text message with the status and the headers, then the
 * response body as binary messages, and closes.
 */
#include "http/explorer/explorer.h"

#include "core/alloc.h"
#include "core/utf8.h"
#include "http/explorer/sha1.h"
#include "http/text.h"
#include <string.h>

#define PROTOCOL "rpcrt.connect"
#define VERSION "13"
#define KEY_SIZE 24u /* 16 bytes in base64 */
#define KEY_SUFFIX "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"

/* Bits of a frame's first two bytes. */
#define FINAL 0x80u
#define RESERVED 0x70u
#define CONTROL 0x08u
#define MASKED 0x80u
#define SHORT_SIZE_MAX 125u

enum opcode {
    OP_MORE = 0,
    OP_TEXT = 1,
    OP_BINARY = 2,
    OP_CLOSE = 8,
    OP_PING = 9,
    OP_PONG = 10
};

enum close_code {
    CLOSE_NORMAL = 1000,
    CLOSE_PROTOCOL_ERROR = 1002,
    CLOSE_NOT_UTF8 = 1007
};

/* The state of a UTF-8 check on text that arrives in pieces. It starts
 * zeroed. */
struct utf8_check {
    uint8_t pending[4]; /* an incomplete character */
    size_t n_pending;   /* 0 if all text so far is valid and complete */
};

struct websocket {
    struct http_exchange *exchange; /* NULL once the connection is finished */
    enum opcode message; /* type of the message in progress; OP_MORE between
                            messages */
    struct utf8_check text;
    /* The frame being read. */
    uint8_t head[14];
    size_t n_head;
    uint64_t size;
    uint64_t n_read;
    uint8_t control[SHORT_SIZE_MAX];
};

/* -- the handshake --------------------------------------------------------- */

static bool
is_upgrade(const struct http_exchange *exchange)
{
    const struct http_fields *request = &exchange->request;

    return exchange->conn->port->settings->options.explorer_websocket &&
           http_fields_has_token(request, "upgrade", "websocket") &&
           http_fields_has_token(request, "sec-websocket-protocol", PROTOCOL) &&
           strcmp(http_fields_get(request, ":method"), "GET") == 0;
}

/* Return true if only a proxy, the browser or HTTP itself may set this
 * header. */
static bool
is_reserved(const char *name)
{
    /* A final "*" matches any suffix. */
    static const char *const patterns[] = {
        "cf-*",       "client-cert*", "connection",   "content-*",
        "cookie",     "expect",       "forwarded*",   "host",
        "origin",     "proxy-*",      "remote-*",     "sec-*",
        "ssl-*",      "transfer-*",   "true-client*", "upgrade",
        "via",        "x-amzn-*",     "x-client-ip",  "x-auth-request-*",
        "x-envoy-*",  "x-forwarded*", "x-original-*", "x-real-ip",
        "x-remote-*", "x-ssl-*"};

    for (size_t i = 0; i < sizeof patterns / sizeof patterns[0]; i++) {
        size_t size = strcspn(patterns[i], "*");

        if (strncmp(name, patterns[i], size) == 0 &&
            (patterns[i][size] == '*' || name[size] == '\0')) {
            return true;
        }
    }
    return false;
}

/* Add one line "name: value" to the headers. Returns false if it is malformed
 * or reserved, can't be stored, or repeats one of the first `n_sent` headers,
 * which came in the request itself, perhaps from a proxy. */
static bool
add_header(struct http_fields *request, size_t n_sent, const char *line,
           size_t size)
{
    const char *colon = memchr(line, ':', size);
    size_t name_size = colon == NULL ? 0 : (size_t)(colon - line);
    const char *name;

    for (size_t i = 0; i < size; i++) {
        if ((unsigned char)line[i] < ' ' || line[i] == '\x7f') {
            return false;
        }
    }
    if (name_size == 0 || !http_fields_add(request, line, name_size, colon + 1,
                                           size - name_size - 1)) {
        return false;
    }
    name = http_field_name(request, request->n - 1);
    for (size_t i = 0; i < n_sent; i++) {
        if (strcmp(http_field_name(request, i), name) == 0) {
            return false;
        }
    }
    return strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-_.") ==
               name_size &&
           !is_reserved(name);
}

/* Find the offered subprotocol that starts with "h.", or return NULL. */
static const char *
find_headers_offer(const struct http_fields *request)
{
    for (size_t i = 0; i < request->n; i++) {
        const char *at = http_field_value(request, i);

        if (strcmp(http_field_name(request, i), "sec-websocket-protocol") !=
            0) {
            continue;
        }
        while (*at != '\0') {
            at += strspn(at, ", \t");
            if (strncmp(at, "h.", 2) == 0) {
                return at;
            }
            at += strcspn(at, ",");
        }
    }
    return NULL;
}

/* Add the headers that the client encoded in its "h." subprotocol. Returns
 * false if any is invalid or not allowed, or if out of memory. */
static bool
add_headers(struct http_fields *request)
{
    const char *offer = find_headers_offer(request);
    struct http_buffer lines = {.bytes = NULL};
    size_t n_sent = request->n;
    bool good = offer == NULL || http_add_unbase64(&lines, offer + 2,
                                                   strcspn(offer + 2, ", \t"));

    while (good && http_buffer_size(&lines) > 0) {
        const char *line = (const char *)http_buffer_at(&lines);
        const char *end = memchr(line, '\n', http_buffer_size(&lines));

        good = end != NULL &&
               add_header(request, n_sent, line, (size_t)(end - line));
        if (good) {
            http_buffer_drop(&lines, (size_t)(end - line) + 1);
        }
    }
    http_buffer_free(&lines);
    return good;
}

static bool
is_handshake(const struct http_fields *request)
{
    static const char base64[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                 "abcdefghijklmnopqrstuvwxyz0123456789+/";
    const char *key = http_fields_get(request, "sec-websocket-key");

    return key != NULL && strspn(key, base64) == KEY_SIZE - 2 &&
           strcmp(key + KEY_SIZE - 2, "==") == 0 &&
           http_fields_has_token(request, "connection", "upgrade") &&
           http_fields_get(request, "content-length") == NULL &&
           http_fields_get(request, "transfer-encoding") == NULL;
}

/* Check a handshake, and rewrite it as the request of a Connect stream. Returns
 * false, and fills in `why`, to reject it. */
static bool
accept_handshake(struct http_exchange *exchange, struct http_rejection *why)
{
    struct http_fields *request = &exchange->request;
    bool valid;

    if (!http_page_shows_methods(exchange) || !http_origin_is_own(exchange)) {
        why->status = 403;
        (void)rpcrt__error_set(&why->error, RPCRT_PERMISSION_DENIED,
                               "only the page at /rpc may open a WebSocket");
        return false;
    }
    if (!http_fields_has_token(request, "sec-websocket-version", VERSION)) {
        why->status = 400;
        why->name = "sec-websocket-version";
        why->value = VERSION;
        (void)rpcrt__error_set(
            &why->error, RPCRT_INVALID_ARGUMENT,
            "the server only supports WebSocket version " VERSION);
        return false;
    }
    (void)http_fields_hide(request, ":method");
    (void)http_fields_hide(request, "content-type");
    valid =
        (exchange->method->flags & (RPCRT_METHOD_CLIENT_STREAMING |
                                    RPCRT_METHOD_SERVER_STREAMING)) != 0 &&
        is_handshake(request) && http_fields_set(request, ":method", "POST") &&
        http_fields_set(request, "content-type", "application/connect+json") &&
        add_headers(request);
    if (!valid) {
        why->status = 400;
        (void)rpcrt__error_set(&why->error, RPCRT_INVALID_ARGUMENT,
                               "not a valid WebSocket for a streaming method");
    }
    return valid;
}

static bool
write_handshake(struct http_buffer *out, const struct http_fields *request)
{
    uint8_t text[KEY_SIZE + sizeof KEY_SUFFIX];
    uint8_t sum[HTTP_SHA1_SIZE];

    memcpy(text, http_fields_get(request, "sec-websocket-key"), KEY_SIZE);
    memcpy(text + KEY_SIZE, KEY_SUFFIX, sizeof KEY_SUFFIX);
    http_sha1(text, sizeof text - 1, sum);
    return http_add_text(out, "HTTP/1.1 101 Switching Protocols\r\n"
                              "connection: upgrade\r\nupgrade: websocket\r\n"
                              "sec-websocket-protocol: " PROTOCOL "\r\n"
                              "sec-websocket-accept: ") &&
           http_add_base64(out, sum, sizeof sum, true) &&
           http_add_text(out, "\r\n\r\n");
}

/* -- frames to the client -------------------------------------------------- */

static bool
write_frame(struct http_inbound *conn, enum opcode opcode, const uint8_t *bytes,
            size_t size)
{
    uint8_t head[10] = {(uint8_t)(FINAL | opcode), (uint8_t)size};
    unsigned n = size <= SHORT_SIZE_MAX ? 0 : size <= UINT16_MAX ? 2 : 8;

    if (n > 0) {
        head[1] = n == 2 ? 126 : 127;
    }
    for (unsigned i = 0; i < n; i++) {
        head[2 + i] = (uint8_t)((uint64_t)size >> 8 * (n - 1 - i));
    }
    return http_buffer_add(&conn->base.out, head, 2 + n) &&
           http_buffer_add(&conn->base.out, bytes, size);
}

/* Queue a close frame, and free the exchange, which cancels its call if that is
 * still running. Returns false if out of memory. */
static bool
write_close(struct http_inbound *conn, enum close_code code)
{
    struct websocket *socket = conn->base.http;
    const uint8_t bytes[] = {(uint8_t)(code >> 8), (uint8_t)code};

    http_exchange_free(socket->exchange);
    socket->exchange = NULL;
    conn->finished = true;
    conn->base.read_paused = false;
    return write_frame(conn, OP_CLOSE, bytes, sizeof bytes);
}

static bool
write_head(struct http_exchange *exchange)
{
    struct http_buffer text = {.bytes = NULL};
    char scratch[HTTP_DIGITS_SIZE];
    bool added =
        http_add_text(&text, http_digits(exchange->status, 0, scratch)) &&
        http_add_text(&text, "\r\n") &&
        http_fields_write(&exchange->head, &text) &&
        write_frame(exchange->conn, OP_TEXT, http_buffer_at(&text),
                    http_buffer_size(&text));

    exchange->head_sent = true;
    http_buffer_free(&text);
    return added;
}

static bool
websocket_write(struct http_inbound *conn)
{
    const struct websocket *socket = conn->base.http;
    struct http_exchange *exchange = socket->exchange;

    if (conn->finished) {
        return true;
    }
    conn->base.read_paused = http_buffer_size(&exchange->in) > HTTP_WINDOW;
    if (!exchange->head_ready ||
        http_buffer_size(&conn->base.out) >= HTTP_OUT_SIZE) {
        return true;
    }
    if (!exchange->head_sent && !write_head(exchange)) {
        return false;
    }
    if (http_buffer_size(&exchange->out) > 0) {
        if (!write_frame(conn, OP_BINARY, http_buffer_at(&exchange->out),
                         http_buffer_size(&exchange->out))) {
            return false;
        }
        http_buffer_clear(&exchange->out);
        http_exchange_drained(exchange);
    }
    return !exchange->finished || write_close(conn, CLOSE_NORMAL);
}

/* -- frames from the client ------------------------------------------------ */

static enum opcode
opcode_of(const struct websocket *socket)
{
    return (enum opcode)(socket->head[0] & 0x0fu);
}

/* Return the size of the current frame's header, as far as the bytes read so
 * far show it. */
static size_t
head_size(const struct websocket *socket)
{
    unsigned size = socket->head[1] & ~MASKED;

    if (socket->n_head < 2 || (socket->head[1] & MASKED) == 0) {
        return 2;
    }
    return size <= SHORT_SIZE_MAX ? 6 : size == 126 ? 8 : 14;
}

/* Return true if a frame's length has at most 63 bits, and uses the shortest
 * encoding. */
static bool
has_valid_size(const struct websocket *socket)
{
    switch (socket->n_head) {
    case 8:
        return socket->size > SHORT_SIZE_MAX;
    case 14:
        return socket->size > UINT16_MAX && socket->size <= INT64_MAX;
    default:
        return true;
    }
}

/* Check the next piece of a text for valid UTF-8. Returns false once four
 * pending bytes form no character; don't call this again after that. */
static bool
check_utf8(struct utf8_check *check, const uint8_t *bytes, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        check->pending[check->n_pending++] = bytes[i];
        if (rpcrt__utf8_character_size(check->pending, check->n_pending) > 0) {
            check->n_pending = 0;
        } else if (check->n_pending == sizeof check->pending) {
            return false;
        }
    }
    return true;
}

/* Choose the status code for the reply to the client's close frame. */
static enum close_code
close_code_for(const uint8_t *payload, size_t size)
{
    struct utf8_check reason = {.n_pending = 0};
    unsigned code;

    if (size < 2) {
        return size == 0 ? CLOSE_NORMAL : CLOSE_PROTOCOL_ERROR;
    }
    /* Accept only the codes that a peer may send, according to RFC 6455, 7.4,
     * and IANA's registry. */
    code = payload[0] * 256u + payload[1];
    if (!(code >= 1000 && code <= 1003) && !(code >= 1007 && code <= 1014) &&
        !(code >= 3000 && code <= 4999)) {
        return CLOSE_PROTOCOL_ERROR;
    }
    return check_utf8(&reason, payload + 2, size - 2) && reason.n_pending == 0
               ? CLOSE_NORMAL
               : CLOSE_NOT_UTF8;
}

/* Parse a frame's complete header. Returns false if it violates the
 * protocol. */
static bool
begin_frame(struct websocket *socket)
{
    enum opcode opcode = opcode_of(socket);

    if ((socket->head[0] & RESERVED) != 0 || (socket->head[1] & MASKED) == 0) {
        return false;
    }
    socket->n_read = 0;
    socket->size = socket->n_head == 6 ? socket->head[1] & ~MASKED : 0;
    for (size_t i = 2; i < socket->n_head - 4; i++) {
        socket->size = socket->size << 8 | socket->head[i];
    }
    if (!has_valid_size(socket)) {
        return false;
    }
    if ((opcode & CONTROL) != 0) {
        return opcode <= OP_PONG && (socket->head[0] & FINAL) != 0 &&
               socket->size <= SHORT_SIZE_MAX;
    }
    if (opcode > OP_BINARY || socket->exchange->ended ||
        (opcode == OP_MORE) == (socket->message == OP_MORE)) {
        return false;
    }
    socket->message = opcode == OP_MORE ? socket->message : opcode;
    return true;
}

/* Unmask and handle a part of the frame's payload, and set `*ret_used` to its
 * size. Returns false if the connection must close. */
static bool
read_payload(struct http_inbound *conn, const uint8_t *bytes, size_t size,
             size_t *ret_used)
{
    struct websocket *socket = conn->base.http;
    const uint8_t *mask = socket->head + socket->n_head - 4;
    bool control = (opcode_of(socket) & CONTROL) != 0;
    uint8_t part[1024];
    uint8_t *to = control ? socket->control + socket->n_read : part;
    uint64_t left = socket->size - socket->n_read;
    size_t n = size < sizeof part ? size : sizeof part;

    n = left < n ? (size_t)left : n;
    for (size_t i = 0; i < n; i++) {
        to[i] = bytes[i] ^ mask[(socket->n_read + i) % 4];
    }
    socket->n_read += n;
    *ret_used = n;
    if (control) {
        return true;
    }
    if (socket->message == OP_BINARY) {
        return http_exchange_data(socket->exchange, part, n);
    }
    return check_utf8(&socket->text, part, n) ||
           write_close(conn, CLOSE_NOT_UTF8);
}

static bool
end_frame(struct http_inbound *conn)
{
    struct websocket *socket = conn->base.http;
    enum opcode opcode = opcode_of(socket);
    enum opcode message = socket->message;

    socket->n_head = 0;
    if (opcode == OP_CLOSE) {
        return write_close(
            conn, close_code_for(socket->control, (size_t)socket->size));
    }
    if (opcode == OP_PING) { /* Skip the pong while the output is full. */
        return http_buffer_size(&conn->base.out) >= HTTP_OUT_SIZE ||
               write_frame(conn, OP_PONG, socket->control,
                           (size_t)socket->size);
    }
    if (opcode == OP_PONG || (socket->head[0] & FINAL) == 0) {
        return true;
    }
    if (socket->text.n_pending > 0) {
        return write_close(conn, CLOSE_NOT_UTF8);
    }
    socket->message = OP_MORE;
    return message != OP_TEXT || http_exchange_end(socket->exchange);
}

static bool
websocket_read(struct http_inbound *conn, const uint8_t *bytes, size_t size)
{
    struct websocket *socket = conn->base.http;

    while (size > 0 && !conn->finished) {
        size_t used = 1;

        if (socket->n_head < head_size(socket)) {
            socket->head[socket->n_head++] = *bytes;
            if (socket->n_head == head_size(socket) && !begin_frame(socket)) {
                return write_close(conn, CLOSE_PROTOCOL_ERROR);
            }
        } else if (!read_payload(conn, bytes, size, &used)) {
            return false;
        }
        if (!conn->finished && socket->n_head == head_size(socket) &&
            socket->n_read == socket->size && !end_frame(conn)) {
            return false;
        }
        bytes += used;
        size -= used;
    }
    return true;
}

/* -- the connection -------------------------------------------------------- */

static void
websocket_stop(struct http_conn *conn)
{
    rpcrt__free(conn->http);
}

static bool
websocket_start(struct http_exchange *exchange, const struct http_buffer *early)
{
    static const struct http_version version = {
        .number = 1,
        .stop = websocket_stop,
        .read = websocket_read,
        .write = websocket_write,
        .on_output = http_serial_on_output,
        .on_consumed = http_serial_on_consumed,
        .reset = http_serial_reset};
    struct http_inbound *conn = exchange->conn;
    struct websocket *socket = rpcrt__calloc(1, sizeof *socket);

    conn->version = &version;
    conn->base.http = socket;
    if (socket == NULL) {
        return false;
    }
    socket->exchange = exchange;
    return write_handshake(&conn->base.out, &exchange->request) &&
           websocket_read(conn, http_buffer_at(early),
                          http_buffer_size(early)) &&
           websocket_write(conn);
}

static bool
begin_upgrade(struct http_exchange *exchange)
{
    struct http_rejection why = {.status = 0};

    if (!accept_handshake(exchange, &why)) {
        return http_exchange_reject(exchange, &why);
    }
    exchange->upgrade = websocket_start;
    return http_exchange_begin_call(exchange);
}

bool
http_websocket_claim(void *state, struct http_exchange *exchange,
                     bool *ret_claimed)
{
    (void)state;
    *ret_claimed = is_upgrade(exchange);
    return !*ret_claimed || begin_upgrade(exchange);
}
