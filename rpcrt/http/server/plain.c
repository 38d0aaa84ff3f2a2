/*
 * Keeps a connection's plain responses, such as pages and MCP's replies, within
 * `held_bytes_max`. Each is a whole copy, which stays until the client has read it.
 * So a large one is postponed before it is made, until earlier ones have gone.
 *
 * A page's or tool's call reserves room for its response. A reply that exceeds this waits in the
 * session, but only as a last resort: the session takes it for stalled, and may end it.
 *
 * Those waits can hold up all users of a proxy, who share a connection. So they apply in
 * full only with the option `bound_pages`. By default, calls reserve nothing, and only
 * responses that the client hasn't begun to read make others wait.
 *
 * `conn->plain` is separate from `conn->held`, so that pages never make a call fail.
 * HTTP/1.1 has one exchange at a time, with nothing to wait for.
 */
#include "http/server/exchange.h"

#include "core/clock.h"

/* So many calls with replies of unknown size can start together on a connection. */
#define GUESSES_MAX 64u
/* A guess lapses after this time, because long polls would hold up other requests. */
#define GUESS_NS (1000 * RPCRT__MS)

/* By default, it takes at least so many unread pages to fill the limit. A browser may
 * leave a few large ones unread, such as paused videos. */
#define UNREAD_MIN 16u

/* Return a size as it is counted. No limit is above UINT32_MAX. */
static uint32_t
capped(size_t size)
{
    return size < UINT32_MAX ? (uint32_t)size : UINT32_MAX;
}

/* Return true for one of the program's pages, without `bound_pages`. */
static bool
is_lenient(const struct http_exchange *exchange)
{
    return exchange->page != NULL && !http_plain_is_bounded(exchange);
}

static bool
is_postponed(const struct http_exchange *exchange)
{
    return exchange->postponed && !exchange->finished;
}

/* Return true if an exchange holds a plain response, or will. */
static bool
needs_room(const struct http_exchange *exchange)
{
    return exchange->plain_size > 0 ||
           (!exchange->finished &&
            (exchange->parsed.dialect == DIALECT_PAGE ||
             exchange->parsed.dialect == DIALECT_EXTENSION));
}

static bool
has_reservation(const struct http_exchange *exchange)
{
    return exchange->by_call.id != 0 && !exchange->postponed &&
           exchange->plain_size > 0;
}

/* Return true before the function of a page that has only been small. It waits for
 * other calls, in case its own is large this time, but not for the client to read. */
static bool
is_small_page(const struct http_exchange *exchange)
{
    return exchange->page != NULL && !exchange->opened &&
           !atomic_load(&exchange->page->is_large);
}

static bool
fits(const struct http_exchange *exchange, size_t size)
{
    struct http_inbound *conn = exchange->conn;
    size_t max = conn->port->settings->options.held_bytes_max;

    if (conn->plain == 0 || conn->held + conn->plain + size <= max) {
        return true;
    }
    if (!is_small_page(exchange)) {
        return false;
    }
    RPCRT__EACH(struct http_exchange, each, node, &conn->exchanges)
    {
        size += has_reservation(each) ? each->plain_size : 0;
    }
    return size <= max;
}

/* The oldest request never waits, because calls end in any order, and its client may
 * read nothing else before it has this response. */
static bool
must_wait(const struct http_exchange *exchange, size_t size)
{
    struct http_inbound *conn = exchange->conn;

    if (fits(exchange, size)) {
        return false;
    }
    RPCRT__EACH(struct http_exchange, each, node, &conn->exchanges)
    {
        if (each == exchange || needs_room(each)) {
            return each != exchange;
        }
    }
    return false;
}

void
http_plain_count(struct http_exchange *exchange, size_t size)
{
    struct http_inbound *conn = exchange->conn;

    conn->plain -= exchange->postponed ? 0 : exchange->plain_size;
    exchange->postponed = false;
    exchange->plain_size = capped(size);
    conn->plain += exchange->plain_size;
    conn->plain_may_fit = conn->has_postponed;
}

void
http_plain_count_response(struct http_exchange *exchange)
{
    size_t size = http_buffer_size(&exchange->out);
    size_t most =
        exchange->conn->port->settings->options.held_bytes_max / UNREAD_MIN;

    exchange->is_plain = true;
    http_plain_count(exchange,
                     is_lenient(exchange) && size > most ? most : size);
}

void
http_plain_note_credit(struct http_exchange *exchange)
{
    /* Credit that comes before any of the body is no sign of reading. */
    if (is_lenient(exchange) && exchange->out.from > 0) {
        http_plain_count(exchange, 0);
    }
}

bool
http_plain_postpone(struct http_exchange *exchange, size_t size)
{
    struct http_inbound *conn = exchange->conn;

    if (size < HTTP_LARGE_PAGE_SIZE ||
        (size <= exchange->plain_size && !exchange->postponed)) {
        return false;
    }
    http_plain_count(exchange, 0);
    if (!must_wait(exchange, size)) {
        return false;
    }
    exchange->postponed = true;
    exchange->predates_drain = exchange->predates_drain || !conn->draining;
    exchange->ignored = true;
    exchange->plain_size = capped(size);
    conn->has_postponed = true;
    if (!atomic_exchange(&conn->port->warned_of_pages, true)) {
        http_port_warn(conn->port, false,
                       "%s: pages for %s wait, because its earlier ones "
                       "fill held_bytes_max, %u bytes (logged once)",
                       conn->listener->address, conn->address,
                       conn->port->settings->options.held_bytes_max);
    }
    return true;
}

bool
http_plain_respond_or_postpone(struct http_exchange *exchange, unsigned status,
                               const char *type, const void *body, size_t size)
{
    if (!http_plain_postpone(exchange, size)) {
        return http_respond_plain(exchange, status, type, body, size);
    }
    http_fields_clear(&exchange->head);
    return true;
}

/* -- reservations ---------------------------------------------------------- */

size_t
http_plain_guess(const struct http_exchange *exchange)
{
    size_t max = exchange->conn->port->settings->options.held_bytes_max;

    return http_plain_is_bounded(exchange) ? max / GUESSES_MAX : 0;
}

void
http_plain_reserve(struct http_exchange *exchange, size_t size)
{
    http_plain_count(exchange, size);
    exchange->moved_ns = rpcrt__now_ns();
    http_loop_tick_by(exchange->conn->base.loop, exchange->moved_ns + GUESS_NS);
}

uint64_t
http_plain_lapse_ns(const struct http_exchange *exchange)
{
    return has_reservation(exchange) ? exchange->moved_ns + GUESS_NS
                                     : RPCRT__NEVER;
}

bool
http_plain_lapse(struct http_exchange *exchange)
{
    size_t size =
        exchange->page != NULL ? http_page_stop_guessing(exchange) : 0;

    if (size >= exchange->plain_size) {
        return false;
    }
    http_plain_count(exchange, size);
    return true;
}

/* -- resuming -------------------------------------------------------------- */

/* Repeat the step that was postponed. Returns false if the connection must close. */
static bool
resume(struct http_exchange *exchange)
{
    http_plain_count(exchange, 0);
    if (exchange->by_call.id != 0) {
        http_exchange_drained(exchange);
        return true;
    }
    if (exchange->parsed.dialect == DIALECT_PAGE) {
        return http_page_end(exchange, (enum rpcrt_code)exchange->page_code);
    }
    if (exchange->parsed.dialect == DIALECT_EXTENSION) {
        const struct http_piece body = {
            .bytes = http_buffer_at(&exchange->body.whole),
            .n = http_buffer_size(&exchange->body.whole)};

        return exchange->parsed.hooks->on_body(exchange, &body);
    }
    return http_exchange_route_other(exchange);
}

bool
http_plain_resume_next(struct http_inbound *conn)
{
    /* Small pages and other requests each keep their order. */
    bool is_blocked[2] = {false, false};

    if (!conn->plain_may_fit) {
        return true;
    }
    RPCRT__EACH(struct http_exchange, each, node, &conn->exchanges)
    {
        if (!is_postponed(each) || is_blocked[is_small_page(each)]) {
            continue;
        }
        if (!must_wait(each, each->plain_size)) {
            return resume(each);
        }
        is_blocked[is_small_page(each)] = true;
    }
    conn->has_postponed = is_blocked[0] || is_blocked[1];
    conn->plain_may_fit = false;
    return true;
}
