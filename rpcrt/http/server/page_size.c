/*
 * Predicts the size of a page's response, for plain.c. A page's function runs only
 * once, and tells that size only then. So its earlier responses decide whether it
 * waits for room, and how much its call reserves.
 */
#include "http/server/exchange.h"

/* So many calls of pages can run on a connection, however large their replies are. */
#define CALLS_MIN 16u
/* A page's first replies may be its small ones. Until it has had this many, its calls
 * reserve at least a guess. */
#define REPLIES_TRUSTED 256u

/* Return `size`, or more if the page is known to send large responses. */
static size_t
least_size(const struct http_page *page, size_t size)
{
    return atomic_load(&page->is_large) && size < HTTP_LARGE_PAGE_SIZE
               ? HTTP_LARGE_PAGE_SIZE
               : size;
}

/* Return the room that a page reserves while its call runs. */
static size_t
room_for_call(const struct http_exchange *exchange)
{
    const struct http_page *page = exchange->page;
    size_t most =
        exchange->conn->port->settings->options.held_bytes_max / CALLS_MIN;
    size_t least = atomic_load(&page->calls) &&
                           atomic_load(&page->n_replies) < REPLIES_TRUSTED
                       ? http_plain_guess(exchange)
                       : 0;
    size_t size = atomic_load(&page->call_size);

    if (!http_plain_is_bounded(exchange)) {
        return 0;
    }
    return size < least ? least : size < most ? size : most;
}

/* Raise `call_size`. If another thread overwrites it, the next large reply raises it
 * again. */
static void
note_call_size(struct http_page *page, size_t size)
{
    if (size > atomic_load(&page->call_size)) {
        atomic_store(&page->call_size, size);
    }
}

bool
http_page_postpone(struct http_exchange *exchange)
{
    return http_plain_postpone(
        exchange, least_size(exchange->page, room_for_call(exchange)));
}

void
http_page_reserve(struct http_exchange *exchange)
{
    atomic_store(&exchange->page->calls, true);
    http_plain_reserve(exchange, room_for_call(exchange));
}

size_t
http_page_stop_guessing(const struct http_exchange *exchange)
{
    atomic_store(&exchange->page->n_replies, REPLIES_TRUSTED);
    return room_for_call(exchange);
}

bool
http_page_postpone_callback(struct http_exchange *exchange, size_t size)
{
    if (!http_plain_is_bounded(exchange)) {
        return false;
    }
    /* Don't rely on a reservation that the response may exceed. */
    if (exchange->plain_size < atomic_load(&exchange->page->call_size)) {
        http_plain_count(exchange, 0);
    }
    return http_plain_postpone(exchange, least_size(exchange->page, size));
}

void
http_page_note_reply(struct http_page *page, size_t size)
{
    note_call_size(page, size);
    if (atomic_load(&page->n_replies) < REPLIES_TRUSTED) {
        atomic_fetch_add(&page->n_replies, 1);
    }
}

void
http_page_note_response(const struct http_exchange *exchange, size_t size)
{
    if (size < HTTP_LARGE_PAGE_SIZE) {
        return;
    }
    atomic_store(&exchange->page->is_large, true);
    if (exchange->opened) {
        note_call_size(exchange->page, size);
    }
}
