/*
 * Finds the REST route of a request, checks the request, and decodes its URL
 * into the items of codec.h. A path is split before it is decoded.
 */
#include "http/rest/rest.h"

#include "core/ascii.h"
#include "http/rest/codec.h"
#include "http/text.h"
#include "text/hex.h"
#include "wire/call.h"

#define PARTS_MAX 128u

struct url {
    const char *end; /* the end of the path */
    unsigned n;      /* number of segments; 0 for "/" */
    /* The start of each segment, and where one more would start. */
    const char *parts[PARTS_MAX + 1];
};

static bool
reject(struct http_rejection *why, unsigned status, enum rpcrt_code code,
       const char *text)
{
    why->status = status;
    (void)rpcrt__error_set(&why->error, code, "%s", text);
    return false;
}

/* -- matching -------------------------------------------------------------- */

static bool
split(const char *path, struct url *url)
{
    url->n = 0;
    if (*path != '/') {
        return false;
    }
    path += path[1] == '\0' || path[1] == '?';
    while (*path == '/' && url->n < PARTS_MAX) {
        url->parts[url->n++] = ++path;
        /* strcspn() is slower for such short parts. */
        while (*path != '\0' && *path != '/' && *path != '?') {
            path++;
        }
    }
    url->end = path;
    url->parts[url->n] = path + 1;
    return *path != '/';
}

/* Return the part of the URL that matches a rule's segments from `from` up to,
 * but excluding, `to`. */
static struct rpcrt__json_slice
span(const struct rpcrt__rule *rule, const struct url *url, unsigned from,
     unsigned to)
{
    unsigned first = from, last = to;
    const char *end;

    for (unsigned i = 0; rule->has_many && i < to; i++) {
        if (rule->segments[i].kind == RPCRT__SEGMENT_MANY) {
            first = i < from ? from + url->n - rule->n_segments : from;
            last = to + url->n - rule->n_segments;
        }
    }
    if (last <= first) {
        return rpcrt__slice_of("");
    }
    end = url->parts[last] - 1 - (last == url->n ? rule->verb.size : 0);
    return (struct rpcrt__json_slice){url->parts[first],
                                      (size_t)(end - url->parts[first])};
}

/* Keep this inline: for most routes, a call costs more than the comparison. */
__attribute__((always_inline)) static inline bool
matches(const struct rpcrt__rule *rule, const struct url *url)
{
    size_t verb = rule->verb.size;

    if ((rule->has_many ? url->n + 1 < rule->n_segments
                        : url->n != rule->n_segments) ||
        (verb > 0 &&
         (url->n == 0 || (size_t)(url->end - url->parts[url->n - 1]) < verb ||
          memcmp(url->end - verb, rule->verb.data, verb) != 0))) {
        return false;
    }
    /* Go backwards, because routes differ most at the end. */
    for (unsigned i = rule->n_segments; i-- > 0;) {
        const struct rpcrt__segment *segment = &rule->segments[i];
        struct rpcrt__json_slice text = span(rule, url, i, i + 1);

        if (segment->kind == RPCRT__SEGMENT_LITERAL
                ? !rpcrt__slice_equal(segment->text, text)
                : segment->kind == RPCRT__SEGMENT_ONE && text.size == 0) {
            return false;
        }
    }
    return true;
}

static bool
streams(const struct http_target *target)
{
    return (target->method->flags & RPCRT_METHOD_SERVER_STREAMING) != 0;
}

/* Return true if a route accepts the HTTP method. HEAD counts as GET, except
 * for a stream of JSON. */
static bool
accepts(const struct rpcrt__rule *rule, const struct http_target *target,
        const char *method)
{
    bool head = strcmp(method, "HEAD") == 0;

    if (head && streams(target) && !target->raw_response) {
        return false;
    }
    return rpcrt__slice_is(rule->method, method) || *rule->method.data == '*' ||
           (head && rpcrt__slice_is(rule->method, "GET"));
}

/* Return the index of the best route for a URL and HTTP method, or `routes->n`.
 * Sets `*ret_first` to the first route that matches the path, whatever its HTTP
 * method. A ":" in the path starts a custom verb only if a route has that
 * verb. A download gets HEAD only if no route is declared for HEAD. */
static size_t
choose(const struct http_routes *routes, const struct url *url,
       const char *method, size_t *ret_first)
{
    size_t download = routes->n;

    *ret_first = routes->n;
    for (size_t i = 0; i < routes->n; i++) {
        const struct rpcrt__rule *rule = &routes->list[i].rule;

        if (!matches(rule, url)) {
            continue;
        }
        *ret_first = *ret_first < i ? *ret_first : i;
        if (routes->list[*ret_first].rule.verb.size != rule->verb.size) {
            break;
        }
        if (!accepts(rule, &routes->targets[i], method) ||
            (download < i && !rpcrt__slice_is(rule->method, "HEAD"))) {
            continue;
        }
        if (!streams(&routes->targets[i]) || strcmp(method, "HEAD") != 0) {
            return i;
        }
        download = i;
    }
    return download;
}

/* -- items ----------------------------------------------------------------- */

static bool
no_memory(struct http_rejection *why)
{
    return reject(why, 429, RPCRT_RESOURCE_EXHAUSTED, "no memory for the URL");
}

/* Percent-decode a part of a URL to `at`, with a zero byte. "+" becomes `plus`,
 * and `keeps_slash` leaves %2F encoded. Returns the end, or NULL for a bad
 * escape. */
static uint8_t *
decode(uint8_t *at, struct rpcrt__json_slice text, char plus, bool keeps_slash)
{
    for (size_t i = 0; i < text.size; i++) {
        unsigned c = (uint8_t)text.data[i];

        if (c == '+') {
            c = (uint8_t)plus;
        } else if (c == '%') {
            uint8_t byte = 0;

            if (i + 2 >= text.size ||
                !rpcrt__hex_decode(text.data + i + 1, &byte, 1) || byte == 0) {
                return NULL;
            }
            if (!keeps_slash || byte != '/') {
                c = byte;
                i += 2;
            }
        }
        *at++ = (uint8_t)c;
    }
    *at = '\0';
    return at + 1;
}

static bool
add_item(struct http_buffer *out, char kind, struct rpcrt__json_slice name,
         struct rpcrt__json_slice value, bool keeps_slash,
         struct http_rejection *why)
{
    char plus = kind == HTTP_ITEM_QUERY ? ' ' : '+';
    uint8_t *start =
        http_buffer_reserve(out, 1 + name.size + 1 + value.size + 1);
    uint8_t *at;

    if (start == NULL) {
        return no_memory(why);
    }
    *start = (uint8_t)kind;
    at = decode(start + 1, name, plus, false);
    at = at != NULL ? decode(at, value, plus, keeps_slash) : NULL;
    if (at == NULL) {
        return reject(why, 400, RPCRT_INVALID_ARGUMENT,
                      "the URL has %00, or a % without two hex digits");
    }
    http_buffer_extend(out, (size_t)(at - start));
    return true;
}

/* Apply the query parameter "$alt", in which Google's clients send
 * "json;enum-encoding=int". Returns false, and fills in `why`, unless it starts
 * with "json". */
static bool
read_alt(struct http_exchange *exchange, struct rpcrt__json_slice value,
         struct http_rejection *why)
{
    if (value.size < 4 || memcmp(value.data, "json", 4) != 0) {
        return reject(why, 400, RPCRT_INVALID_ARGUMENT,
                      "$alt must be json; for protobuf, use -H 'accept: "
                      "application/x-protobuf'");
    }
    if (memcmp(value.data + value.size - 3, "int", 3) == 0) {
        exchange->parsed.route |= RPCRT__JSON_NUMBERS;
    }
    return true;
}

/* Append an item for each query parameter. Names that start with "$" are
 * options of Google's clients, and aren't fields. */
static bool
add_query(struct http_exchange *exchange, const char *at,
          struct http_rejection *why)
{
    bool added = true;

    while (added && *at != '\0') {
        struct rpcrt__json_slice name = {at + 1, strcspn(at + 1, "=&")};
        struct rpcrt__json_slice value = {name.data + name.size, 0};

        value.data += *value.data == '=';
        value.size = strcspn(value.data, "&");
        at = value.data + value.size;
        if (rpcrt__slice_is(name, "$alt") || rpcrt__slice_is(name, "%24alt")) {
            added = read_alt(exchange, value, why);
        } else if (name.size > 0 && *name.data != '$' &&
                   strncmp(name.data, "%24", 3) != 0) {
            added = add_item(&exchange->held, HTTP_ITEM_QUERY, name, value,
                             false, why);
        }
    }
    return added;
}

static bool
add_body_item(struct http_exchange *exchange, const struct rpcrt__rule *rule)
{
    char kind = rule->body.size > 0 ? exchange->parsed.body_item
                                    : http_parse_stray_body(&exchange->request);
    const char *type = kind == HTTP_ITEM_RAW
                           ? http_fields_get(&exchange->request, "content-type")
                           : NULL;
    struct rpcrt__json_slice value = rpcrt__slice_of(type != NULL ? type : "");
    size_t size = 1 + rule->body.size + 1 + value.size + 1;
    uint8_t *at = http_buffer_reserve(&exchange->held, size);

    if (at == NULL) {
        return false;
    }
    *at++ = (uint8_t)kind;
    if (rule->body.size > 0) {
        memcpy(at, rule->body.data, rule->body.size);
    }
    at[rule->body.size] = '\0';
    memcpy(at + rule->body.size + 1, value.data, value.size + 1);
    http_buffer_extend(&exchange->held, size);
    return true;
}

static bool
add_items(struct http_exchange *exchange, const struct rpcrt__rule *rule,
          const struct http_patch *patch, const struct url *url,
          struct http_rejection *why)
{
    bool added = add_body_item(exchange, rule) || no_memory(why);

    for (unsigned i = 0; added && i < rule->n_variables; i++) {
        const struct rpcrt__variable *variable = &rule->variables[i];
        bool several =
            variable->to - variable->from > 1 ||
            rule->segments[variable->from].kind == RPCRT__SEGMENT_MANY;

        added = add_item(&exchange->held, HTTP_ITEM_PATH, variable->field,
                         span(rule, url, variable->from, variable->to), several,
                         why);
    }
    return added && add_query(exchange, url->end, why) &&
           (patch == NULL || http_patch_begin(exchange, patch) ||
            no_memory(why)) &&
           (http_buffer_add(&exchange->held, "", 1) || no_memory(why));
}

/* -- checks ---------------------------------------------------------------- */

/* Return true if the path has an empty, "." or ".." segment. A proxy may have
 * normalised such a path, and so applied its access rules to a different
 * one. */
static bool
has_dot_segment(const struct url *url, size_t verb_size)
{
    for (unsigned i = 0; i < url->n; i++) {
        const char *at = url->parts[i];
        const char *end =
            url->parts[i + 1] - 1 - (i + 1 == url->n ? verb_size : 0);
        unsigned dots = 0;

        while (at < end &&
               (*at == '.' || (*at == '%' && end - at >= 3 &&
                               rpcrt__ascii_same_n(at, "%2e", 3)))) {
            at += *at == '.' ? 1 : 3;
            dots++;
        }
        if (at == end && dots <= 2) {
            return true;
        }
    }
    return false;
}

/* Reject a request from a site whose origin isn't allowed, unless the method
 * only reads, and either both bodies are JSON or all origins are allowed. The
 * CORS check misses links and images, which send no Origin, and forms at
 * http://HOST that post to https://HOST. */
static bool
check_site(const struct http_exchange *exchange,
           const struct rpcrt_method *method, struct http_rejection *why)
{
    const struct http_parsed_request *parsed = &exchange->parsed;
    bool reads = (method->flags & RPCRT_METHOD_NO_SIDE_EFFECTS) != 0;

    if ((reads &&
         (parsed->route & (RPCRT__JSON_RAW | RPCRT__JSON_BINARY)) == 0 &&
         parsed->body_item == HTTP_ITEM_JSON) ||
        http_origin_is_same(exchange) || http_origin_is_allowed(exchange) ||
        http_origin_may_link(exchange, method)) {
        return true;
    }
    return reject(
        why, 403, RPCRT_PERMISSION_DENIED,
        reads
            ? "another site can only get JSON, unless its origin is allowed; "
              "a link or an image needs the origin \"*\""
            : "another site may not call a method that may have side effects");
}

/* Reject the request with 405, and list the path's HTTP methods in "allow"
 * headers. Always returns false. */
static bool
reject_method(const struct http_routes *routes, struct http_exchange *exchange,
              size_t first, const struct url *url, struct http_rejection *why)
{
    size_t verb_size = routes->list[first].rule.verb.size;
    size_t head = choose(routes, url, "HEAD", &first);

    for (size_t i = first;
         i < routes->n && routes->list[i].rule.verb.size == verb_size; i++) {
        const struct rpcrt__rule *rule = &routes->list[i].rule;

        if (matches(rule, url) && !rpcrt__slice_is(rule->method, "HEAD") &&
            !http_fields_add(&exchange->head, "allow", 5, rule->method.data,
                             rule->method.size)) {
            return no_memory(why);
        }
    }
    if (head < routes->n &&
        !http_fields_add(&exchange->head, "allow", 5, "HEAD", 4)) {
        return no_memory(why);
    }
    return reject(
        why, 405, RPCRT_UNIMPLEMENTED,
        "this path needs another HTTP method: see the header \"allow\"");
}

/* -- requests -------------------------------------------------------------- */

/* Return true for a gRPC or gRPC-Web request. A call of an unknown method must
 * get UNIMPLEMENTED in its own protocol, even if a route such as
 * "/{owner}/{name}" matches its path. */
static bool
is_grpc(const struct http_exchange *exchange)
{
    const char *type = http_fields_get(&exchange->request, "content-type");

    return type != NULL && rpcrt__ascii_same_n(type, "application/grpc", 16);
}

/* Return true if a page that the request may see comes before the route `rule`. Ask
 * with the widest view first, which spares most requests the search for their own. */
static bool
is_hidden(const struct http_exchange *exchange, const char *method,
          const char *path, size_t size, const struct rpcrt__rule *rule)
{
    const struct http_port *port = exchange->conn->port;

    return http_page_hides(port, HTTP_VIEW_ADMIN, method, path, size, rule) &&
           http_page_hides(port, http_page_view(exchange), method, path, size,
                           rule);
}

bool
http_rest_find(const struct http_routes *routes, struct http_exchange *exchange,
               struct http_rejection *why)
{
    const struct http_port *port = exchange->conn->port;
    const char *method = http_fields_get(&exchange->request, ":method");
    const char *path = http_fields_get(&exchange->request, ":path");
    const struct http_target *target;
    const struct rpcrt__rule *rule;
    const struct http_patch *patch;
    size_t i, first;
    struct url url;

    if (!split(path, &url) ||
        (strcmp(method, "POST") == 0 && is_grpc(exchange))) {
        return false;
    }
    i = choose(routes, &url, method, &first);
    rule = i < routes->n ? &routes->list[i].rule : NULL;
    if (first == routes->n ||
        is_hidden(exchange, method, path, (size_t)(url.end - path), rule)) {
        return false;
    }
    if (rule == NULL) {
        http_parse_no_route(&exchange->parsed);
        return reject_method(routes, exchange, first, &url, why);
    }
    target = &routes->targets[i];
    patch = strcmp(method, "PATCH") == 0 ? &target->patch : NULL;
    if (!http_parse_route(&exchange->request, target, &port->settings->options,
                          &exchange->parsed, why) ||
        !check_site(exchange, target->method, why)) {
        return false;
    }
    if (has_dot_segment(&url, rule->verb.size)) {
        return reject(why, 400, RPCRT_INVALID_ARGUMENT,
                      "a segment of the path is empty, \".\" or \"..\"");
    }
    exchange->parsed.target = &routes->targets[i];
    if (!add_items(exchange, rule, patch, &url, why)) {
        return false;
    }
    exchange->parsed.raw_body = target->raw_body;
    exchange->parsed.cacheable =
        exchange->parsed.head || strcmp(method, "GET") == 0;
    exchange->served =
        http_port_find(port, target->method->path, strlen(target->method->path),
                       &exchange->method);
    return true;
}

bool
http_rest_is_unknown_route(const struct http_routes *routes,
                           struct http_exchange *exchange,
                           struct http_rejection *why)
{
    const char *path = http_fields_get(&exchange->request, ":path");
    const struct rpcrt__json_slice first = {
        path + (*path == '/'), strcspn(path + (*path == '/'), "/?")};

    for (size_t i = 0; first.size > 0 && i < routes->n; i++) {
        if (rpcrt__slice_equal(routes->list[i].rule.segments[0].text, first) &&
            !is_grpc(exchange)) {
            http_parse_no_route(&exchange->parsed);
            (void)reject(why, 404, RPCRT_NOT_FOUND, "no route has this path");
            return true;
        }
    }
    return false;
}
