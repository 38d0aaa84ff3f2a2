/*
 * The explorer, a web page that calls the server's methods. This file serves
 * its assets and a description of the server. page.c decides which clients get
 * them.
 */
#include "http/explorer/explorer.h"

#include "http/server/exchange.h"
#include "http/text.h"
#include "wire/schema/schema_parts.h"
#include <string.h>

/* The content security policy: the page may contact only its own server, and no
 * other page can frame it. */
#define POLICY                                                                 \
    "default-src 'none'; script-src 'self'; style-src 'self'; "                \
    "connect-src 'self'; img-src data:; base-uri 'none'; "                     \
    "form-action 'none'; frame-ancestors 'none'"

static bool
respond(struct http_exchange *exchange, const char *type, const void *body,
        size_t size)
{
    struct http_fields *head = &exchange->head;

    return http_fields_set(head, "content-security-policy", POLICY) &&
           http_fields_set(head, "x-content-type-options", "nosniff") &&
           http_fields_set(head, "referrer-policy", "no-referrer") &&
           http_fields_set(head, "cache-control", "no-cache") &&
           http_page_copy(exchange, type, body, size);
}

/* Respond with `body` if `made` is true, and free it in either case. Returns
 * false if the connection must close. */
static bool
respond_buffer(struct http_exchange *exchange, const char *type,
               struct http_buffer *body, bool made)
{
    bool ok = made && respond(exchange, type, http_buffer_at(body),
                              http_buffer_size(body));

    http_buffer_free(body);
    return ok;
}

static bool
respond_file(struct http_exchange *exchange,
             const struct http_explorer_file *file)
{
    struct http_buffer plain = {.bytes = NULL};
    struct rpcrt__error why;
    struct http_gzip *gzip;
    bool made;

    if (!http_fields_set(&exchange->head, "vary", "accept-encoding")) {
        return false;
    }
    if (http_fields_has_token(&exchange->request, "accept-encoding", "gzip")) {
        return http_fields_set(&exchange->head, "content-encoding", "gzip") &&
               respond(exchange, file->type, file->gzip, file->size);
    }
    gzip = http_gzip_new(false);
    made = gzip != NULL &&
           http_gzip_decompress(gzip, file->gzip, file->size, 1u << 20, &plain,
                                &why) == RPCRT_OK;
    http_gzip_free(gzip);
    return respond_buffer(exchange, file->type, &plain, made);
}

static bool
add_member(struct http_buffer *out, const char *name,
           struct rpcrt__json_slice value)
{
    return http_add_text(out, name) &&
           http_add_json_string(out, (const uint8_t *)value.data, value.size);
}

/* Append the JSON member "routes", in order of precedence, unless there are no
 * routes. */
static bool
add_routes(struct http_buffer *out, const struct http_routes *routes)
{
    char digits[HTTP_DIGITS_SIZE];
    bool added = true;

    for (size_t i = 0; added && i < routes->n; i++) {
        const struct rpcrt__route *route = &routes->list[i];

        added =
            http_add_text(out, i > 0 ? "," : ",\"routes\":[") &&
            add_member(out, "{\"service\":", rpcrt__slice_of(route->service)) &&
            add_member(out, ",\"name\":",
                       rpcrt__schema_slice(route->method, ITEM_NAME)) &&
            add_member(out, ",\"method\":", route->rule.method) &&
            add_member(out, ",\"path\":", route->rule.path) &&
            add_member(out, ",\"body\":", route->rule.body) &&
            http_add_text(out, ",\"binding\":") &&
            http_add_text(out, http_digits(route->binding, 0, digits)) &&
            http_add_text(out, i + 1 < routes->n ? "}" : "}]");
    }
    return added;
}

/* Append the content of server.json: the services, routes and features, and the
 * TLS mode that rpcctl and curl need for calling them. */
static bool
add_server(struct http_buffer *out, const struct http_exchange *exchange)
{
    const struct http_inbound *conn = exchange->conn;
    const struct rpcrt_service *service;
    bool secure = conn->base.secure != NULL;
    bool mutual = secure && http_secure_has_certificate(conn->base.secure);
    bool added = http_add_text(out, "{\"services\":[");

    for (size_t i = 0; added && (service = rpcrt_server_service(
                                     conn->port->settings->server, i)) != NULL;
         i++) {
        added = http_add_text(out, i > 0 ? "," : "") &&
                http_add_json_string(out, (const uint8_t *)service->name,
                                     strlen(service->name));
    }
    return added && http_add_text(out, "],\"reflection\":") &&
           http_add_text(out, conn->port->texts.reflects ? "true" : "false") &&
           add_routes(out, &conn->port->texts.routes) &&
           http_add_text(out, conn->port->settings->options.explorer_websocket
                                  ? ",\"websocket\":true"
                                  : "") &&
           http_add_text(out, mutual   ? ",\"tls\":\"mutual\"}"
                              : secure ? ",\"tls\":\"server\"}"
                                       : "}");
}

static bool
is_named(const char *name, size_t size, const char *wanted)
{
    return strlen(wanted) == size && memcmp(name, wanted, size) == 0;
}

bool
http_explorer_serve(struct http_exchange *exchange, const char *name,
                    size_t size, bool *ret_found)
{
    struct http_buffer body = {.bytes = NULL};

    *ret_found = true;
    if (size == 0) { /* Redirect /rpc/ to /rpc, which the page's relative URLs
                        require. */
        return http_fields_set(&exchange->head, "location", "../rpc") &&
               http_respond_plain(exchange, 302, "text/plain", "../rpc\n", 7);
    }
    if (is_named(name, size, "server.json")) {
        return respond_buffer(exchange, "application/json", &body,
                              add_server(&body, exchange));
    }
    if (is_named(name, size, "descriptors")) {
        return respond_buffer(
            exchange, "application/proto", &body,
            http_add_descriptors(&body,
                                 exchange->conn->port->settings->server));
    }
    for (const struct http_explorer_file *file = http_explorer_files;
         file->name != NULL; file++) {
        if (is_named(name, size, file->name)) {
            return respond_file(exchange, file);
        }
    }
    *ret_found = false;
    return true;
}
