/*
 * Both sides deduct a message's whole cost from the window when the message
 * starts, so they always agree on the window.
 */
#include "wire/flow.h"

#include "core/alloc.h"
#include "core/asan.h"
#include "core/bulk.h"
#include "wire/protobuf/in_place.h"
#include "wire/protobuf/pack.h"
#include <inttypes.h>
#include <string.h>

static struct rpcrt__piece *
piece_of(struct rpcrt__list *node)
{
    return RPCRT__ELEMENT(node, struct rpcrt__piece, node);
}

static void
free_all(struct rpcrt__list *pieces)
{
    struct rpcrt__list *node;

    while ((node = rpcrt__list_take(pieces)) != NULL) {
        rpcrt__piece_free(piece_of(node));
    }
}

static struct rpcrt__piece *
padded_piece_new(size_t size, size_t padding)
{
    struct rpcrt__piece *piece =
        size <= SIZE_MAX / 2 ? rpcrt__alloc_large(sizeof *piece + padding +
                                                  size + rpcrt__spare_for(size))
                             : NULL;

    if (piece != NULL) {
        *piece = (struct rpcrt__piece){
            .size = (uint32_t)size, .bytes = (uint8_t *)(piece + 1) + padding};
        rpcrt__list_init(&piece->node);
    }
    return piece;
}

static size_t
allocated_size(const struct rpcrt__piece *piece)
{
    return (size_t)(piece->bytes - (const uint8_t *)piece) + piece->size +
           rpcrt__spare_for(piece->size);
}

struct rpcrt__piece *
rpcrt__piece_new(uint32_t size)
{
    struct rpcrt__piece *piece = padded_piece_new(size, 0);

    if (size >= RPCRT__SHARE_MIN && piece != NULL) {
        piece->share = rpcrt__share_new(piece, allocated_size(piece));
    }
    return piece;
}

void
rpcrt__piece_free(struct rpcrt__piece *piece)
{
    if (piece != NULL && piece->share != NULL) {
        rpcrt__share_unref(piece->share);
    } else if (piece != NULL) {
        rpcrt__free_large(piece, allocated_size(piece));
    }
}

_Static_assert(sizeof(struct rpcrt__piece) >= RPCRT__ARENA_HEADER_MAX,
               "an arena must not overwrite the message");

struct rpcrt__piece *
rpcrt__piece_offer(struct rpcrt__piece *piece, struct rpcrt__arena *arena)
{
    /* An adopted piece doesn't count against the arena's limit. So a message
     * near that limit is copied instead, and fails if it is too large. */
    if (!piece->in_place || piece->size > arena->size_max / 2) {
        return piece;
    }
    rpcrt__arena_adopt(arena, piece, allocated_size(piece));
    return NULL;
}

struct piece_target {
    struct rpcrt__pack_target
        target; /* first, so that reserve_piece() can cast it */
    struct rpcrt__piece *piece;
};

static uint8_t *
reserve_piece(struct rpcrt__pack_target *target, size_t size)
{
    struct piece_target *to = (struct piece_target *)target;

    to->piece = rpcrt__piece_new((uint32_t)size);
    return to->piece != NULL ? to->piece->bytes : NULL;
}

struct rpcrt__piece *
rpcrt__piece_pack(const ProtobufCMessageDescriptor *type,
                  const ProtobufCMessage *message, size_t size_max)
{
    struct piece_target to = {.target = {size_max, reserve_piece}};

    return rpcrt__pack_one_pass(type, message, &rpcrt__no_dead_stack,
                                &to.target)
               ? to.piece
               : NULL;
}

/* -- sending --------------------------------------------------------------- */

void
rpcrt__outflow_init(struct rpcrt__outflow *flow, uint32_t window,
                    size_t queued_max)
{
    rpcrt__list_init(&flow->pieces);
    flow->window = window < RPCRT__WINDOW_MAX ? window : RPCRT__WINDOW_MAX;
    flow->queued = 0;
    flow->queued_max = queued_max;
    flow->high_rtt = false;
    flow->closed = false;
    flow->end_sent = false;
    flow->retain_sent = false;
}

void
rpcrt__outflow_fini(struct rpcrt__outflow *flow)
{
    free_all(&flow->pieces);
    flow->queued = 0;
}

void
rpcrt__outflow_add(struct rpcrt__outflow *flow, struct rpcrt__piece *piece)
{
    rpcrt__list_append(&flow->pieces, &piece->node);
    flow->queued += rpcrt__piece_cost(piece);
    /* The limit follows the window only here. If it rose while the application
     * is blocked on a full queue, nothing would wake the application. */
    if (flow->high_rtt) {
        flow->queued_max = flow->window > RPCRT_DEFAULT_STREAM_WINDOW
                               ? RPCRT_DEFAULT_STREAM_WINDOW
                           : flow->window > RPCRT_STREAM_QUEUE
                               ? (size_t)flow->window
                               : RPCRT_STREAM_QUEUE;
    }
}

size_t
rpcrt__outflow_writable(const struct rpcrt__outflow *flow)
{
    return flow->closed || flow->queued >= flow->queued_max
               ? 0
               : flow->queued_max - flow->queued;
}

enum rpcrt_code
rpcrt__outflow_grant(struct rpcrt__outflow *flow, uint32_t bytes,
                     struct rpcrt__error *ret_error)
{
    if ((int64_t)bytes > RPCRT__WINDOW_MAX - flow->window) {
        return rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                "protocol: a window above %u bytes",
                                (unsigned)RPCRT__WINDOW_MAX);
    }
    flow->window += bytes;
    return RPCRT_OK;
}

bool
rpcrt__outflow_ready(const struct rpcrt__outflow *flow, bool with_end)
{
    if (rpcrt__list_empty(&flow->pieces)) {
        return with_end && flow->closed && !flow->end_sent;
    }
    return flow->window > 0 || piece_of(flow->pieces.next)->started;
}

size_t
rpcrt__outflow_next_cost(const struct rpcrt__outflow *flow)
{
    return rpcrt__list_empty(&flow->pieces) ||
                   piece_of(flow->pieces.next)->started
               ? 0
               : rpcrt__piece_cost(piece_of(flow->pieces.next));
}

/* -- receiving ------------------------------------------------------------- */

void
rpcrt__inflow_init(struct rpcrt__inflow *flow, uint32_t window)
{
    rpcrt__list_init(&flow->pieces);
    flow->partial = NULL;
    flow->type = NULL;
    flow->copies_strings = false;
    flow->buffered = 0;
    flow->window = window;
    flow->grown = 0;
    flow->left = window;
    flow->owed = 0;
    flow->ended = false;
    flow->pace = (struct rpcrt__pace){.taken = 0};
}

void
rpcrt__inflow_fini(struct rpcrt__inflow *flow)
{
    free_all(&flow->pieces);
    rpcrt__piece_free(flow->partial);
    flow->partial = NULL;
    flow->buffered = 0;
    flow->grown = 0;
}

/* Return a description of the protocol rule that `data` breaks, or NULL if
 * there is none. */
static const char *
find_fault(const struct rpcrt__inflow *flow, const struct rpcrt__data *data)
{
    const struct rpcrt__piece *partial = flow->partial;

    if (flow->ended) {
        return "is behind the end";
    }
    if (data->starts) {
        return partial != NULL   ? "begins a message inside of another"
               : flow->left <= 0 ? "begins a message beyond the window"
                                 : NULL;
    }
    if (data->size > (partial == NULL ? 0 : partial->size - partial->done)) {
        return "has more bytes than were announced";
    }
    return NULL;
}

static enum rpcrt_code
begin_message(struct rpcrt__inflow *flow, const struct rpcrt__data *data,
              size_t size_max, struct rpcrt__error *ret_error)
{
    uint32_t size = data->message_size;
    size_t offset =
        size < RPCRT__IN_PLACE_MIN
            ? 0
            : rpcrt__find_large_bytes(flow->type, data->bytes, data->size);

    if (size > size_max) {
        return rpcrt__error_set(
            ret_error, RPCRT_RESOURCE_EXHAUSTED,
            "message of %u bytes, but the limit is %zu (message_size_max)",
            (unsigned)size, size_max);
    }
    flow->partial = padded_piece_new(
        size,
        offset > 0 ? rpcrt__padding_for(sizeof *flow->partial + offset) : 0);
    if (flow->partial == NULL) {
        return rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                "no memory for a message of %u bytes",
                                (unsigned)size);
    }
    flow->partial->in_place =
        offset > 0 ||
        (size > RPCRT__IN_PLACE_MIN && !rpcrt__heap_is_checked &&
         !flow->copies_strings &&
         rpcrt__is_one_string(flow->type, size, data->bytes, data->size));
    flow->left -= (int64_t)rpcrt__piece_cost(flow->partial);
    flow->buffered += rpcrt__piece_cost(flow->partial);
    return RPCRT_OK;
}

enum rpcrt_code
rpcrt__inflow_data(struct rpcrt__inflow *flow, const struct rpcrt__data *data,
                   size_t size_max, struct rpcrt__error *ret_error)
{
    const char *fault = find_fault(flow, data);
    struct rpcrt__piece *piece;
    enum rpcrt_code code;

    if (fault == NULL && data->starts) {
        code = begin_message(flow, data, size_max, ret_error);
        if (code != RPCRT_OK) {
            return code;
        }
    }
    piece = flow->partial;
    if (fault == NULL && piece != NULL) {
        if (data->size > piece->size - piece->done) {
            fault = "has more bytes than it announces";
        } else {
            if (data->size > 0) {
                rpcrt__bulk_copy(piece->bytes + piece->done, data->bytes,
                                 data->size);
            }
            piece->done += data->size;
        }
        if (piece->done == piece->size) {
            rpcrt__list_append(&flow->pieces, &piece->node);
            flow->partial = NULL;
        }
    }
    if (fault == NULL && data->ends) {
        flow->ended = true;
        fault = flow->partial != NULL ? "ends inside of a message" : NULL;
    }
    return fault == NULL
               ? RPCRT_OK
               : rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                  "protocol: DATA of call %" PRIu64 " %s",
                                  data->call, fault);
}

struct rpcrt__piece *
rpcrt__inflow_take(struct rpcrt__inflow *flow)
{
    struct rpcrt__list *node = rpcrt__list_take(&flow->pieces);

    if (node == NULL) {
        return NULL;
    }
    flow->buffered -= rpcrt__piece_cost(piece_of(node));
    flow->owed += (uint32_t)rpcrt__piece_cost(piece_of(node));
    return piece_of(node);
}

void
rpcrt__inflow_grow(struct rpcrt__inflow *flow, uint32_t size,
                   uint64_t round_trip_ns, size_t growth_max)
{
    uint64_t two = 2 * ((uint64_t)size + RPCRT__MESSAGE_COST);
    uint64_t wanted = 2 * two <= RPCRT__WINDOW_GROWN_MAX ? 2 * two : two;
    uint32_t more;

    if (rpcrt__pace_is_window_limited(&flow->pace, round_trip_ns,
                                      flow->window / 4 * 3, (size_t)two / 2) &&
        wanted < flow->window + flow->window / 2) {
        wanted = flow->window + flow->window / 2;
    }
    /* A window that the program has configured to a non-default size never
     * grows. */
    if (wanted <= flow->window || wanted > RPCRT__WINDOW_GROWN_MAX ||
        flow->window - flow->grown != RPCRT_DEFAULT_STREAM_WINDOW) {
        return;
    }
    more = (uint32_t)wanted - flow->window;
    if (more <= growth_max) {
        flow->window += more;
        flow->grown += more;
        flow->owed += more;
    }
}

/* Granting at half a window can't deadlock: a stalled sender has used its whole
 * window, so either messages wait to be read, or at least half is owed. With a
 * high round-trip time (`pace` is in use), grants start at an eighth. The
 * window can then stay near the link's capacity, and doesn't fill a queue that
 * would delay other traffic. */
bool
rpcrt__inflow_owes(const struct rpcrt__inflow *flow)
{
    return !flow->ended && flow->owed > 0 &&
           flow->owed >= flow->window / (flow->pace.taken > 0 ? 8 : 2);
}

uint32_t
rpcrt__inflow_grant(struct rpcrt__inflow *flow)
{
    uint32_t owed = flow->owed;

    flow->left += owed;
    flow->owed = 0;
    return owed;
}
