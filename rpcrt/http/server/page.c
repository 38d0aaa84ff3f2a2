/*
 * Pages, which serve GET, HEAD and OPTIONS for paths that aren't methods: the
 * program's own pages, and the built-in ones.
 */
#include "http/server/exchange.h"

#include "core/ascii.h"
#include "http/text.h"
#include "wire/protobuf/decode.h"
#include "wire/protobuf/pack.h"
#include "text/scheme.h"
#include "wire/protobuf/maps.h"
#include <stdio.h>
#include <string.h>

struct rpcrt_http_request {
    struct http_exchange *exchange;
    struct http_buffer path; /* without the query */
    bool responded;
    bool ok;
};

/* -- the API for page functions -------------------------------------------- */

const char *
rpcrt_http_request_path(const struct rpcrt_http_request *request)
{
    return (const char *)http_buffer_at(&request->path);
}

const char *
rpcrt_http_request_header(const struct rpcrt_http_request *request,
                          const char *name)
{
    return http_fields_get(&request->exchange->request, name);
}

void
rpcrt_http_set_header(struct rpcrt_http_request *request, const char *name,
                      const char *value)
{
    char small[64];
    size_t size = strlen(name);

    if (size == 0 || size >= sizeof small || request->responded) {
        return;
    }
    for (size_t i = 0; i <= size; i++) {
        if (name[i] != '\0' && !rpcrt__ascii_is_alnum(name[i]) &&
            name[i] != '-') {
            return;
        }
        small[i] = rpcrt__ascii_lower(name[i]);
    }
    for (const char *c = value; *c != '\0'; c++) {
        if ((unsigned char)*c < ' ' || *c == '\x7f') {
            return;
        }
    }
    request->ok =
        http_fields_set(&request->exchange->head, small, value) && request->ok;
}

void
rpcrt_http_answer(struct rpcrt_http_request *request, unsigned status,
                  const char *type, const void *body, size_t size)
{
    if (!request->responded) {
        request->responded = true;
        request->ok =
            http_respond_plain(request->exchange, status, type, body, size) &&
            request->ok;
    }
}

/* Prepare the struct rpcrt_http_request for a page's callback. Returns false if
 * out of memory. */
static bool
request_begin(struct http_exchange *exchange,
              struct rpcrt_http_request *ret_request)
{
    const char *path = http_fields_get(&exchange->request, ":path");

    *ret_request =
        (struct rpcrt_http_request){.exchange = exchange, .ok = true};
    if (http_buffer_add(&ret_request->path, path, strcspn(path, "?")) &&
        http_buffer_add(&ret_request->path, "", 1) &&
        http_fields_join(&exchange->request, NULL)) {
        return true;
    }
    http_buffer_free(&ret_request->path);
    return false;
}

/* Clean up after a page's callback, and send a 500 if it didn't respond.
 * Returns false if the connection must close. */
static bool
request_end(struct rpcrt_http_request *request)
{
    static const char text[] = "The page did not answer.\n";

    rpcrt_http_answer(request, 500, "text/plain", text, sizeof text - 1);
    http_buffer_free(&request->path);
    return request->ok;
}

/* -- pages that call a method ---------------------------------------------- */

bool
http_page_end(struct http_exchange *exchange, enum rpcrt_code code)
{
    struct rpcrt_http_request request;
    ProtobufCMessage *reply = NULL;

    if (!request_begin(exchange, &request)) {
        return false;
    }
    if (code == RPCRT_OK) {
        reply = rpcrt__decode_trusted(
            exchange->method->reply, http_buffer_at(&exchange->held),
            http_buffer_size(&exchange->held), &http_heap);
        code = reply == NULL ? RPCRT_RESOURCE_EXHAUSTED : RPCRT_OK;
    }
    http_buffer_clear(&exchange->held);
    exchange->on_reply(exchange->on_reply_arg, &request, code, reply);
    protobuf_c_message_free_unpacked(reply, &http_heap);
    return request_end(&request);
}

/* Encode `message`, and open the exchange's call with it. Returns false if the
 * connection must close. */
static bool
call_method(struct http_exchange *exchange, const ProtobufCMessage *message)
{
    size_t size = rpcrt__packed_size(message);
    struct http_buffer packed = {.bytes = NULL};
    uint8_t *at = http_buffer_reserve(&packed, size);
    bool ok = at != NULL;

    if (ok) {
        rpcrt__pack_checked(message, size, at);
        ok = http_exchange_open(exchange, (uint32_t)size, at, size);
    }
    http_buffer_free(&packed);
    return ok;
}

void
rpcrt_http_ask(struct rpcrt_http_request *request,
               const struct rpcrt_method *method,
               const ProtobufCMessage *message, rpcrt_http_reply_fn *fn,
               void *arg)
{
    struct http_exchange *exchange = request->exchange;
    const struct http_inbound *conn = exchange->conn;

    if (request->responded) {
        return;
    }
    request->responded = true;
    exchange->served = http_port_find(conn->port, method->path,
                                      strlen(method->path), &exchange->method);
    exchange->parsed.dialect = DIALECT_PAGE;
    exchange->on_reply = fn;
    exchange->on_reply_arg = arg;
    if (exchange->method == NULL || http_exchange_client_streams(exchange)) {
        request->ok = http_page_end(exchange, RPCRT_UNIMPLEMENTED);
    } else if (conn->session == NULL) {
        request->ok = http_page_end(exchange, RPCRT_UNAVAILABLE);
    } else {
        request->ok = call_method(exchange, message) && request->ok;
    }
}

/* -- /rpc ------------------------------------------------------------------ */

/* The levels of nested messages that a sample request shows. Deeper messages
 * are left empty. */
#define SAMPLE_DEPTH 3u

static bool add_sample(struct http_buffer *out,
                       const ProtobufCMessageDescriptor *type, unsigned depth);

static bool
add_value(struct http_buffer *out, const ProtobufCFieldDescriptor *field,
          unsigned depth)
{
    const ProtobufCEnumDescriptor *list = field->descriptor;

    switch (field->type) {
    case PROTOBUF_C_TYPE_STRING:
    case PROTOBUF_C_TYPE_BYTES:
        return http_add_text(out, "\"\"");
    case PROTOBUF_C_TYPE_BOOL:
        return http_add_text(out, "false");
    case PROTOBUF_C_TYPE_ENUM: /* the first value often means "unspecified" */
        return http_add_text(out, "\"") &&
               http_add_text(out, list->values[list->n_values > 1].name) &&
               http_add_text(out, "\"");
    case PROTOBUF_C_TYPE_MESSAGE:
        return add_sample(out, field->descriptor, depth + 1);
    default:
        return http_add_text(out, "0");
    }
}

/* Return true if a sample request should show a field. It omits oneof members,
 * Google's message types, which may have special JSON forms, and types without
 * names. */
static bool
is_sampled(const ProtobufCMessageDescriptor *type,
           const ProtobufCFieldDescriptor *field)
{
    const ProtobufCMessageDescriptor *inner = field->descriptor;
    const ProtobufCEnumDescriptor *list = field->descriptor;

    return (field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) == 0 &&
           (field->type != PROTOBUF_C_TYPE_ENUM || list->name != NULL) &&
           (field->type != PROTOBUF_C_TYPE_MESSAGE ||
            (inner != NULL && inner->name != NULL &&
             strncmp(inner->name, "google.", 7) != 0 &&
             (!rpcrt__is_map(type, field) ||
              is_sampled(inner, &inner->fields[1]))));
}

/* Append a sample map with one entry. JSON needs the key quoted, whatever its
 * type. */
static bool
add_map(struct http_buffer *out, const ProtobufCMessageDescriptor *entry,
        unsigned depth)
{
    const char *quote =
        entry->fields[0].type == PROTOBUF_C_TYPE_STRING ? "" : "\"";

    return http_add_text(out, "{") && http_add_text(out, quote) &&
           add_value(out, &entry->fields[0], depth) &&
           http_add_text(out, quote) && http_add_text(out, ": ") &&
           add_value(out, &entry->fields[1], depth) && http_add_text(out, "}");
}

/* Append a sample message as JSON, with one element in each list. With
 * optimize_for = CODE_SIZE, a type has no names, so its sample is empty. */
static bool
add_sample(struct http_buffer *out, const ProtobufCMessageDescriptor *type,
           unsigned depth)
{
    bool first = true;
    bool added = http_add_text(out, "{");

    for (unsigned i = 0; added && type->name != NULL && depth < SAMPLE_DEPTH &&
                         i < type->n_fields;
         i++) {
        const ProtobufCFieldDescriptor *field = &type->fields[i];
        bool map = rpcrt__is_map(type, field);
        bool list = field->label == PROTOBUF_C_LABEL_REPEATED && !map;

        if (is_sampled(type, field)) {
            added = http_add_text(out, first ? "\"" : ", \"") &&
                    http_add_text(out, field->name) &&
                    http_add_text(out, list ? "\": [" : "\": ") &&
                    (map ? add_map(out, field->descriptor, depth)
                         : add_value(out, field, depth)) &&
                    http_add_text(out, list ? "]" : "");
            first = false;
        }
    }
    return added && http_add_text(out, "}");
}

/* Return the host for the sample commands: the request's host if it is safe to
 * paste into a shell, and otherwise the listener's. */
static const char *
host_of(const struct http_exchange *exchange)
{
    const char *host = http_host_get(exchange);

    if (host == NULL || host[0] == '\0' ||
        host[strspn(host, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                          "0123456789.-:[]")] != '\0') {
        host = strstr(http_listener_url(exchange->conn->listener), "://") + 3;
    }
    return host;
}

static bool
has_secret(const struct http_exchange *exchange)
{
    return exchange->conn->port->settings->secret[0] != '\0';
}

/* Add curl's option for the Unix socket that the request came through, if any.
 * A name that would need quoting is left for the reader to fill in. */
static bool
add_socket_option(struct http_buffer *out, const struct http_listener *listener)
{
    bool abstract = false;
    const char *name = rpcrt__unix_name(listener->address, &abstract);

    if (name == NULL) {
        return true;
    }
    if (name[strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                          "0123456789._-/@")] != '\0') {
        name = "SOCKET";
    }
    return http_add_text(out, abstract ? "--abstract-unix-socket "
                                       : "--unix-socket ") &&
           http_add_text(out, name) && http_add_text(out, " ");
}

static bool
add_method(struct http_buffer *out, const struct http_exchange *exchange,
           const struct rpcrt_method *method)
{
    bool secure = exchange->conn->base.secure != NULL;
    bool mutual =
        secure && http_secure_has_certificate(exchange->conn->base.secure);
    bool streams = (method->flags & RPCRT_METHOD_SERVER_STREAMING) != 0;

    if ((method->flags & RPCRT_METHOD_CLIENT_STREAMING) != 0) {
        return http_add_text(out, "# ") && http_add_text(out, method->path) &&
               http_add_text(out, " takes a stream: call it by rpcctl, or a "
                                  "client of gRPC or Connect\n");
    }
    return http_add_text(out, "curl ") &&
           add_socket_option(out, exchange->conn->listener) &&
           http_add_text(out, streams ? "-N " : "") &&
           http_add_text(out, secure ? "--cacert CA.pem " : "") &&
           http_add_text(out, mutual ? "--cert CERT.pem --key KEY.pem " : "") &&
           http_add_text(out, "-d '") && add_sample(out, method->request, 0) &&
           http_add_text(out, "' -H 'content-type: application/json' ") &&
           http_add_text(out, secure ? "https://" : "http://") &&
           http_add_text(out, host_of(exchange)) &&
           http_add_text(out, has_secret(exchange) ? "/SECRET" : "") &&
           http_add_text(out, method->path) && http_add_text(out, "\n");
}

/* Add a comment line for each of a method's REST routes. */
static bool
add_routes(struct http_buffer *out, const struct http_routes *routes,
           const struct rpcrt_service *service, size_t index)
{
    bool added = true;

    for (size_t i = 0; added && i < routes->n; i++) {
        const struct rpcrt__route *route = &routes->list[i];
        const struct rpcrt__rule *rule = &route->rule;

        if (route->index == index &&
            strcmp(route->service, service->name) == 0) {
            added =
                http_add_text(out, "#   also ") &&
                http_buffer_add(out, rule->method.data, rule->method.size) &&
                http_add_text(out, " ") &&
                http_buffer_add(out, rule->path.data, rule->path.size) &&
                http_add_text(out, "\n");
        }
    }
    return added;
}

static bool
list_services(struct http_exchange *exchange)
{
    const struct rpcrt_server *server = exchange->conn->port->settings->server;
    const struct rpcrt_service *service;
    struct http_buffer out = {.bytes = NULL};
    bool ok = http_add_text(
        &out,
        "# One line a method, with all fields; leave out what you don't need.\n"
        "# Where a token is needed add\n"
        "#   -H 'authorization: Bearer TOKEN'\n# Bytes are base64 in "
        "JSON: \"$(printf hello | base64)\".\n");

    for (size_t i = 0;
         ok && (service = rpcrt_server_service(server, i)) != NULL; i++) {
        ok = http_add_text(&out, "\n# ") &&
             http_add_text(&out, service->name) && http_add_text(&out, "\n");
        for (size_t j = 0; ok && j < service->n_methods; j++) {
            ok = add_method(&out, exchange, &service->methods[j]) &&
                 add_routes(&out, &exchange->conn->port->texts.routes, service,
                            j);
        }
    }
    ok =
        ok &&
        http_fields_set(&exchange->head, "x-content-type-options", "nosniff") &&
        http_respond_plain(exchange, 200, "text/plain; charset=utf-8",
                           http_buffer_at(&out), http_buffer_size(&out));
    http_buffer_free(&out);
    return ok;
}

/* -- page lookup ----------------------------------------------------------- */

/* Return the program's page for a path, or NULL. Local-only pages are
 * considered only if `local` is set. */
static const struct http_page *
find_page(const struct http_port *port, const char *path, size_t size,
          bool local)
{
    const struct http_page *page;

    for (page = port->settings->pages; page != NULL; page = page->next) {
        size_t own = strlen(page->path);

        if (strncmp(page->path, path, own) == 0 &&
            (size == own || (size > own && page->path[own - 1] == '/' &&
                             page->audience != RPCRT_HTTP_FILE)) &&
            (local || page->audience != RPCRT_HTTP_LOCAL)) {
            return page;
        }
    }
    return NULL;
}

bool
http_page_is_file(const struct http_exchange *exchange)
{
    const struct http_port *port = exchange->conn->port;
    const char *path = http_fields_get(&exchange->request, ":path");
    size_t size = strcspn(path, "?");
    const struct http_page *page = find_page(port, path, size, false);
    const struct rpcrt_method *method;

    return page != NULL && page->audience == RPCRT_HTTP_FILE &&
           strcmp(http_fields_get(&exchange->request, ":method"), "GET") == 0 &&
           http_port_find(port, path, size, &method) == NULL;
}

static bool
is_path(const char *path, size_t size, const char *wanted)
{
    return strlen(wanted) == size && memcmp(path, wanted, size) == 0;
}

/* Return the length of a route's literal prefix: 9 for "/v1/pets/{id}". */
static size_t
prefix_size(const struct rpcrt__rule *rule)
{
    size_t size = 1;

    for (unsigned i = 0; rule->segments[i].kind == RPCRT__SEGMENT_LITERAL;
         i++) {
        size += rule->segments[i].text.size + 1;
    }
    return size;
}

bool
http_page_hides(const struct http_port *port, const char *http_method,
                const char *path, size_t size, const struct rpcrt__rule *rule)
{
    const struct http_page *page = find_page(port, path, size, true);

    if (page != NULL && (rule == NULL || strlen(page->path) == size ||
                         strlen(page->path) >= prefix_size(rule))) {
        return strcmp(http_method, "GET") == 0 ||
               strcmp(http_method, "HEAD") == 0 ||
               strcmp(http_method, "OPTIONS") == 0;
    }
    return (size == 1 && (rule == NULL || rule->n_segments > 0)) ||
           is_path(path, size, "/healthz") || is_path(path, size, "/readyz") ||
           is_path(path, size, "/openapi.json") ||
           is_path(path, size, "/rpc") ||
           (size >= 5 && memcmp(path, "/rpc/", 5) == 0);
}

/* Write a path that a rule matches, with "*" for each wildcard. */
static void
write_sample_path(char path[RPCRT_TEXT_SIZE], const struct rpcrt__rule *rule)
{
    size_t size = 0;

    memcpy(path, "/", 2);
    for (unsigned i = 0; i < rule->n_segments; i++) {
        struct rpcrt__json_slice text = rule->segments[i].text;

        text = text.size > 0 ? text : rpcrt__slice_of("*");
        (void)snprintf(path + size, RPCRT_TEXT_SIZE - size, "/%.*s",
                       (int)text.size, text.data);
        size += strlen(path + size);
    }
    size = strlen(path);
    (void)snprintf(path + size, RPCRT_TEXT_SIZE - size, "%.*s",
                   (int)rule->verb.size, rule->verb.data);
}

void
http_page_warn_hidden(const struct http_port *port)
{
    const struct http_routes *routes = &port->texts.routes;

    for (size_t i = 0; i < routes->n; i++) {
        const struct rpcrt__rule *rule = &routes->list[i].rule;
        char http_method[16], path[RPCRT_TEXT_SIZE];

        (void)snprintf(http_method, sizeof http_method, "%.*s",
                       (int)rule->method.size, rule->method.data);
        write_sample_path(path, rule);
        if (http_page_hides(port, *http_method == '*' ? "GET" : http_method,
                            path, strlen(path), rule)) {
            http_port_warn(port, false,
                           "http: a page hides the route %s %.*s of %s: change "
                           "one of the paths",
                           http_method, (int)rule->path.size, rule->path.data,
                           routes->targets[i].method->path);
        }
    }
}

bool
http_page_shows_methods(const struct http_exchange *exchange)
{
    const struct http_port *port = exchange->conn->port;

    return !port->settings->options.hide_methods &&
           http_is_local_request(exchange) &&
           find_page(port, "/rpc", 4, true) == NULL;
}

/* Each response holds its own copy, which counts against `held_bytes_max`. */
bool
http_page_copy(struct http_exchange *exchange, const char *type,
               const void *body, size_t size)
{
    static const char busy[] = "Take the answers that wait first.\n";
    struct http_inbound *conn = exchange->conn;
    bool ok;

    if (conn->held + size > conn->port->settings->options.held_bytes_max) {
        (void)http_fields_hide(&exchange->head, "content-encoding");
        return http_respond_plain(exchange, 503, "text/plain", busy,
                                  sizeof busy - 1);
    }
    ok = http_respond_plain(exchange, 200, type, body, size);
    (void)http_exchange_count_held(exchange);
    return ok;
}

/* Serve /rpc and the paths below it. Browsers get the explorer, and other
 * clients a list of curl commands. */
static bool
show_methods(struct http_exchange *exchange, const char *path, size_t size,
             bool *ret_found)
{
    static const char index[] = "index.html";

    if (size > 4) {
        return http_explorer_serve(exchange, path + 5, size - 5, ret_found);
    }
    return http_fields_set(&exchange->head, "vary", "accept") &&
           (http_fields_has_token(&exchange->request, "accept", "text/html")
                ? http_explorer_serve(exchange, index, sizeof index - 1,
                                      ret_found)
                : list_services(exchange));
}

/* Redirect "/" to /rpc. On a port with a secret the location is relative, so
 * that the URL keeps the secret. */
static bool
redirect_to_methods(struct http_exchange *exchange)
{
    return http_fields_set(&exchange->head, "location",
                           has_secret(exchange) ? "rpc" : "/rpc") &&
           http_respond_plain(exchange, 302, "text/plain", "/rpc\n", 5);
}

/* Serve an OPTIONS request. Some load balancers send OPTIONS for "/" or "*" as
 * a health check, so those are treated like /readyz. */
static bool
serve_options(struct http_exchange *exchange, const char *path, size_t size,
              bool *ret_found)
{
    bool whole = is_path(path, size, "/") || is_path(path, size, "*");
    bool local = http_is_local_request(exchange);

    *ret_found =
        whole || find_page(exchange->conn->port, path, size, local) != NULL;
    return !*ret_found ||
           (http_fields_set(&exchange->head, "allow", "GET, HEAD, OPTIONS") &&
            (whole ? http_health_begin(exchange, true)
                   : http_respond_plain(exchange, 204, "text/plain", NULL, 0)));
}

/* Serve one of the program's pages, by calling its function. */
static bool
serve_own(struct http_exchange *exchange, const struct http_page *page)
{
    struct rpcrt_http_request request;

    if (!request_begin(exchange, &request)) {
        return false;
    }
    page->fn(page->arg, &request);
    return request_end(&request);
}

bool
http_page_serve(struct http_exchange *exchange, bool *ret_found)
{
    static const char not_here[] =
        "This page is for this machine alone, without a proxy.\n"
        "To serve it to others, pass an address to "
        "rpcrt_http_allow_local_pages() or --admin-listen.\n";
    const struct http_port *port = exchange->conn->port;
    bool hidden = port->settings->options.hide_methods;
    const char *http_method = http_fields_get(&exchange->request, ":method");
    const char *path = http_fields_get(&exchange->request, ":path");
    size_t size = strcspn(path, "?");
    bool local = http_is_local_request(exchange);
    const struct http_page *page;

    if (strcmp(http_method, "OPTIONS") == 0) {
        return serve_options(exchange, path, size, ret_found);
    }
    *ret_found =
        strcmp(http_method, "GET") == 0 || strcmp(http_method, "HEAD") == 0;
    if (!*ret_found) {
        return true;
    }
    page = find_page(port, path, size, local);
    if (page != NULL) {
        return serve_own(exchange, page);
    }
    if (is_path(path, size, "/healthz") || is_path(path, size, "/readyz")) {
        return http_health_begin(exchange, path[1] == 'r');
    }
    if ((is_path(path, size, "/rpc") || strncmp(path, "/rpc/", 5) == 0) &&
        http_page_shows_methods(exchange)) {
        return show_methods(exchange, path, size, ret_found);
    }
    if (is_path(path, size, "/openapi.json") &&
        (port->texts.reflects || http_page_shows_methods(exchange))) {
        return http_page_copy(exchange, "application/json",
                              port->texts.openapi.data,
                              port->texts.openapi.size);
    }
    if (local && !hidden && is_path(path, size, "/")) {
        return redirect_to_methods(exchange);
    }
    if (!local && ((!hidden && (is_path(path, size, "/rpc") ||
                                is_path(path, size, "/openapi.json"))) ||
                   find_page(port, path, size, true) != NULL)) {
        return http_respond_plain(exchange, 404, "text/plain", not_here,
                                  sizeof not_here - 1);
    }
    *ret_found = false;
    return true;
}
