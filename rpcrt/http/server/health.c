/*
 * /healthz and /readyz, for load balancers and supervisors that don't speak
 * gRPC. Both report the whole server's status in grpc.health.v1, except that
 * /readyz prefers the status of "readiness" if that exists. A server without a
 * health service counts as healthy. While the server shuts down, or if it has
 * rejected the connection, /healthz succeeds and /readyz fails.
 */
#include "http/server/exchange.h"

#include "core/metadata_entry.h"
#include "wire/protobuf/fields.h"
#include <string.h>

#define CHECK "/grpc.health.v1.Health/Check"
#define READINESS "readiness"
#define SERVING 1

static bool
respond(struct http_exchange *exchange, bool ok, const char *text)
{
    return http_fields_set(&exchange->head, "cache-control", "no-store") &&
           http_respond_plain(exchange, ok ? 200 : 503,
                              "text/plain; charset=utf-8", text, strlen(text));
}

/* Let rpcrt_health_serve() answer for "" at once, instead of failing a call. */
static bool
allow_fallback(struct http_exchange *exchange)
{
    uint8_t entry[RPCRT__ENTRY_HEADER_SIZE + sizeof HTTP_OR_OVERALL - 1];

    (void)rpcrt__entry_put_key(entry, HTTP_OR_OVERALL,
                               sizeof HTTP_OR_OVERALL - 1, 0);
    exchange->n_metadata = 1;
    return http_buffer_add(&exchange->metadata, entry, sizeof entry);
}

bool
http_health_begin(struct http_exchange *exchange, bool readiness)
{
    uint8_t request[2 + sizeof READINESS];
    uint8_t *end = request;

    exchange->served = http_port_find(exchange->conn->port, CHECK,
                                      sizeof CHECK - 1, &exchange->method);
    /* Don't test `conn->draining`: a healthy server also drains single
     * connections. */
    if (exchange->conn->session == NULL ||
        atomic_load(&exchange->conn->port->settings->shutting_down)) {
        return respond(exchange, !readiness, "takes no new calls\n");
    }
    if (exchange->method == NULL) {
        return respond(exchange, true, "ok\n");
    }
    exchange->parsed.dialect = DIALECT_HEALTH;
    exchange->checks_readiness = readiness;
    if (readiness) {
        end = rpcrt__put_text_field(request, 1, READINESS);
        if (!allow_fallback(exchange)) {
            return false;
        }
    }
    return http_exchange_open(exchange, (uint32_t)(end - request), request,
                              (size_t)(end - request));
}

bool
http_health_data(struct http_exchange *exchange, const uint8_t *bytes, size_t n)
{
    struct rpcrt__fields reply = {bytes, bytes + n};
    struct rpcrt__wire_field field;

    exchange->serving = false;
    while (reply.at < reply.end && rpcrt__fields_next(&reply, &field)) {
        if (field.number == 1 && field.type == RPCRT__WIRE_VARINT) {
            exchange->serving = field.value == SERVING;
        }
    }
    return true;
}

bool
http_health_end(struct http_exchange *exchange, unsigned code)
{
    /* The program may have its own health service. */
    if (code == RPCRT_NOT_FOUND && exchange->checks_readiness) {
        exchange->checks_readiness = false;
        exchange->n_metadata = 0;
        return http_exchange_open(exchange, 0, NULL, 0);
    }
    if (code != RPCRT_OK) {
        return respond(exchange, false, "not serving\n");
    }
    return respond(exchange, exchange->serving,
                   exchange->serving ? "ok\n" : "not serving\n");
}
