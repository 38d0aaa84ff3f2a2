/*
 * Decides which of a handler's headers and trailers a response carries, adds the
 * headers that protect a reply, and logs what is dropped. rpcrt/ctx.h states the
 * rules.
 */
#include "http/server/exchange.h"

#include "core/ascii.h"
#include "core/hash.h"
#include "core/metadata.h"
#include "http/text.h"
#include <rpcrt/retry.h>
#include <stdlib.h>
#include <string.h>

/* -- warnings -------------------------------------------------------------- */

static uint64_t
hash_text(uint64_t seed, const char *text)
{
    return rpcrt__hash(&(struct rpcrt__hash_key){{seed, 0}}, text,
                       strlen(text));
}

/* Record a warning about the call's method. Returns true if the caller should
 * log it: it is new, and the port's table had a free slot. */
static bool
is_new_warning(const struct http_exchange *exchange, const char *kind,
               const char *name)
{
    struct http_port *port = exchange->conn->port;
    uint64_t hash =
        hash_text(hash_text((uintptr_t)exchange->method, kind), name) | 1;

    for (size_t i = 0; i < HTTP_WARNINGS_MAX; i++) {
        atomic_ullong *slot = &port->warned[(hash + i) % HTTP_WARNINGS_MAX];
        unsigned long long found = atomic_load(slot);

        if (found == 0 && atomic_compare_exchange_strong(slot, &found, hash)) {
            return true;
        }
        if (found == hash) {
            return false;
        }
    }
    if (!atomic_exchange(&port->warned_full, true)) {
        http_port_warn(port,
                       "further dropped headers and trailers are not logged");
    }
    return false;
}

void
http_headers_warn_once(const struct http_exchange *exchange, const char *text)
{
    if (is_new_warning(exchange, text, "")) {
        http_port_warn(exchange->conn->port, "%s: %s", exchange->method->path,
                       text);
    }
}

/* Log that a header or trailer is dropped. Always returns false. */
static bool
drop(const struct http_exchange *exchange, const char *kind, const char *name,
     const char *reason)
{
    if (is_new_warning(exchange, kind, name)) {
        http_port_warn(exchange->conn->port, "%s: the %s %.64s is not sent: %s",
                       exchange->method->path, kind, name, reason);
    }
    return false;
}

/* -- the handler's metadata ------------------------------------------------ */

static bool
starts_with(const char *name, const char *prefix)
{
    return strncmp(name, prefix, strlen(prefix)) == 0;
}

static bool
keeps_header(const void *arg, const char *name, bool reserved)
{
    const struct http_exchange *exchange = arg;
    enum http_dialect dialect = exchange->parsed.dialect;
    bool is_route = exchange->parsed.route != 0;

    if (!reserved) {
        return !is_route || !starts_with(name, "access-control-") ||
               drop(exchange, "header", name,
                    "CORS owns it; use the option origins");
    }
    if (http_transport_owns(name)) {
        return drop(exchange, "header", name, "the transport owns it");
    }
    if (dialect == DIALECT_HEALTH || dialect == DIALECT_PAGE ||
        dialect == DIALECT_EXTENSION) {
        return drop(exchange, "header", name,
                    "the response is not the handler's");
    }
    if (strcmp(name, "content-length") == 0) {
        return http_exchange_is_download(exchange) ||
               drop(exchange, "header", name,
                    "the response is not a route's stream of "
                    "google.api.HttpBody");
    }
    return is_route || !http_is_for_routes(name) ||
           drop(exchange, "header", name,
                "over HTTP, only a REST route can send it");
}

bool
http_headers_add(struct http_exchange *exchange,
                 const struct rpcrt__metadata *headers)
{
    bool added = true;

    for (size_t i = 0; added && i < headers->n_entries; i++) {
        added = http_metadata_write_entry(
            &headers->entries[i], "", keeps_header, exchange, &exchange->head);
    }
    return added;
}

static bool
keeps_trailer(const void *arg, const char *name, bool reserved)
{
    const struct http_exchange *exchange = arg;

    if (reserved && (http_transport_owns(name) || http_is_for_routes(name))) {
        return drop(exchange, "trailer", name, "HTTP reserves this name");
    }
    return exchange->parsed.dialect != DIALECT_CONNECT ||
           !exchange->head_ready ||
           drop(exchange, "trailer", name,
                "this response carries trailers in its headers, which have "
                "been sent");
}

bool
http_trailers_add(const struct http_exchange *exchange,
                  const struct rpcrt__status *status,
                  struct http_fields *fields)
{
    const char *prefix =
        exchange->parsed.dialect == DIALECT_CONNECT ? "trailer-" : "";

    return http_metadata_write(status->metadata, status->metadata_size, prefix,
                               keeps_trailer, exchange, fields);
}

bool
http_headers_add_retry_after(struct http_exchange *exchange,
                             const struct rpcrt__status *status)
{
    const char *pushback =
        http_fields_get(&exchange->head, "trailer-grpc-" RPCRT_RETRY_PUSHBACK);
    char scratch[HTTP_DIGITS_SIZE];
    uint64_t ms = 0;

    if (pushback != NULL && *pushback != '-') {
        ms = strtoull(pushback, NULL, 10);
    } else if (pushback != NULL || status->details_size == 0 ||
               !http_server_host->retry_info_decode(
                   status->details, status->details_size, &ms)) {
        return true;
    }
    /* A channel reads the exact delay, and would take the header for metadata. */
    return ms == 0 || http_exchange_is_from_channel(exchange) ||
           http_fields_get(&exchange->head, "retry-after") != NULL ||
           http_fields_set(&exchange->head, "retry-after",
                           http_digits((ms - 1) / 1000 + 1, 0, scratch));
}

/* -- the headers that describe a body -------------------------------------- */

static bool
is_raw(const struct http_exchange *exchange)
{
    return (exchange->parsed.route & RPCRT__JSON_RAW) != 0;
}

/* Remove the handler's header `name`, because the response uses `value`
 * instead. Log that unless both agree. */
static void
overrule(struct http_exchange *exchange, const char *name, const char *value,
         const char *reason)
{
    const char *own =
        exchange->has_headers ? http_fields_get(&exchange->head, name) : NULL;

    if (own != NULL) {
        if (!rpcrt__ascii_same(own, value)) {
            (void)drop(exchange, "header", name, reason);
        }
        (void)http_fields_hide(&exchange->head, name);
    }
}

/* Return false if the handler's content-range has another size than `length`. */
static bool
fits_range(const struct http_exchange *exchange, uint64_t length)
{
    const char *range = http_fields_get(&exchange->head, "content-range");
    char *dash;
    uint64_t first;

    if (range == NULL || !starts_with(range, "bytes ")) {
        return true;
    }
    first = strtoull(range + 6, &dash, 10);
    return *dash != '-' || strtoull(dash + 1, NULL, 10) - first + 1 == length;
}

uint64_t
http_headers_take_length(struct http_exchange *exchange)
{
    static const char name[] = "content-length";
    const char *text = http_fields_get(&exchange->head, name);
    size_t n_digits;
    uint64_t length;

    if (text == NULL) {
        return 0;
    }
    n_digits = strspn(text, "0123456789");
    length = strtoull(text, NULL, 10);
    if (n_digits > 18 || text[n_digits] != '\0' ||
        !fits_range(exchange, length)) {
        (void)drop(exchange, "header", name,
                   "it is not a number, or contradicts content-range");
        length = 0;
    }
    (void)http_fields_hide(&exchange->head, name);
    /* The body of a redirect or an error isn't the file that was measured. */
    return exchange->chosen_status < 300 ? length : 0;
}

void
http_headers_for_message(struct http_exchange *exchange, const char *type)
{
    static const char reason[] = "the response is not a google.api.HttpBody";

    overrule(exchange, "content-type", type, reason);
    if (exchange->has_headers &&
        !http_fields_has_token(&exchange->head, "content-encoding",
                               "identity")) {
        overrule(exchange, "content-encoding", "identity", reason);
    }
}

bool
http_headers_for_raw(struct http_exchange *exchange, const char *type)
{
    static const char policy[] = "content-security-policy";
    struct http_fields *head = &exchange->head;

    if (type != NULL) {
        overrule(exchange, "content-type", type,
                 "the reply has another content_type");
    }
    overrule(exchange, "x-content-type-options", "nosniff",
             "a google.api.HttpBody always gets nosniff");
    return http_fields_set(head, "x-content-type-options", "nosniff") &&
           (!http_origin_may_link(exchange, exchange->method) ||
            http_fields_get(head, policy) != NULL ||
            http_fields_set(head, policy, "sandbox"));
}

bool
http_headers_can_flush(const struct http_exchange *exchange)
{
    const char *advice = NULL;

    if (!exchange->parsed.lines && exchange->chosen_status == 0) {
        advice = "call rpcrt_ctx_set_http_status()";
    } else if (is_raw(exchange) &&
               http_fields_get(&exchange->head, "content-type") == NULL) {
        advice = "set the header content-type";
    }
    if (advice != NULL && exchange->parsed.route != 0 &&
        is_new_warning(exchange, "flush", "")) {
        http_port_warn(exchange->conn->port,
                       "%s: on its route, rpcrt_ctx_send_headers() waits for "
                       "the reply: %s first",
                       exchange->method->path, advice);
    }
    return advice == NULL;
}

/* -- caches ---------------------------------------------------------------- */

/* Send one line, because nginx before 1.23 reads only the last. It also knows "*"
 * only alone. */
bool
http_headers_add_vary(struct http_exchange *exchange, const char *names)
{
    struct http_fields *head = &exchange->head;

    if (http_fields_get(head, "vary") == NULL) {
        return *names == '\0' || http_fields_set(head, "vary", names);
    }
    if (http_fields_has_token(head, "vary", "*")) {
        (void)http_fields_hide(head, "vary");
        return http_fields_set(head, "vary", "*");
    }
    return (*names == '\0' || http_fields_set(head, "vary", names)) &&
           http_fields_join(head, "vary");
}

/* For a GET, the list depends only on the route, because a 304 replaces the list
 * that a cache has stored (RFC 9110, 15.4.5). */
bool
http_headers_add_route_vary(struct http_exchange *exchange)
{
    const struct http_parsed_request *parsed = &exchange->parsed;
    char names[sizeof ", sec-fetch-site, accept-encoding, origin"] = "";
    char *end = names;

    if (is_raw(exchange)) {
        /* Keep a cache from answering another site's link with a reply that was
         * made with cookies, or without the sandbox. */
        end = stpcpy(end, ", sec-fetch-site");
    } else if (parsed->cacheable) {
        end = stpcpy(end, ", accept");
    }
    if (parsed->cacheable && !parsed->lines) {
        end = stpcpy(end, ", accept-encoding");
    }
    /* Keep a cache from giving a script a reply without the CORS headers. */
    if (exchange->conn->port->settings->n_origins > 0 &&
        (parsed->cacheable || exchange->has_headers ||
         http_fields_get(&exchange->request, "origin") != NULL)) {
        end = stpcpy(end, ", origin");
    }
    return http_headers_add_vary(exchange, end > names ? names + 2 : "");
}

static bool
has_credentials(const struct http_exchange *exchange)
{
    return http_fields_get(&exchange->request, "authorization") != NULL ||
           http_fields_get(&exchange->request, "x-api-key") != NULL ||
           (exchange->conn->port->settings->options.pass_cookies &&
            http_fields_get(&exchange->request, "cookie") != NULL);
}

bool
http_headers_keep_private(struct http_exchange *exchange)
{
    static const char name[] = "cache-control";
    struct http_fields *head = &exchange->head;

    if (!has_credentials(exchange) ||
        http_fields_has_token(head, name, "public") ||
        http_fields_has_token(head, name, "private")) {
        return true;
    }
    /* Send one line, because some caches read only the first. */
    return http_fields_set(head, name, "private") &&
           (!exchange->has_headers || http_fields_join(head, name));
}

bool
http_headers_forbid_caching(struct http_exchange *exchange)
{
    static const char name[] = "cache-control";

    if (!exchange->has_headers ||
        http_fields_get(&exchange->head, name) == NULL) {
        return true;
    }
    overrule(exchange, name, "no-store",
             "an error of the runtime gets no-store");
    return http_fields_set(&exchange->head, name, "no-store");
}
