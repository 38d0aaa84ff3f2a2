/*
 * Flow control for one direction of a stream: the queue of messages between the
 * application and the protocol, and the window that keeps a fast sender from
 * flooding a slow receiver. There is no I/O here, and the lock that guards the
 * call guards its flows.
 *
 * A message costs its size plus RPCRT__MESSAGE_COST. The sender may start a
 * message while the window is above 0, and then sends all of it, which can take
 * the window below 0. So a message larger than the window gets through, and a
 * receiver buffers at most the window plus one message. The receiver grants
 * consumed bytes again.
 *
 * If only a few messages fit into the window, the sender stalls often. So a
 * window of the default size grows to hold four messages, or two very large
 * ones. If the round-trip time is high, it also grows while it limits the
 * throughput.
 */
#ifndef RPCRT_WIRE_FLOW_H
#define RPCRT_WIRE_FLOW_H

#include "core/arena.h"
#include "core/error.h"
#include "core/list.h"
#include "core/share.h"
#include "wire/call.h"
#include "wire/rtt.h"

#include <protobuf-c/protobuf-c.h>

#define RPCRT__MESSAGE_COST 32u
/* The protocol's limit for a window, in bytes. */
#define RPCRT__WINDOW_MAX INT32_MAX
/* The limit for a window's automatic growth, in bytes: two messages of the
 * default maximum size. */
#define RPCRT__WINDOW_GROWN_MAX                                                \
    (2 * (RPCRT_DEFAULT_MESSAGE_SIZE_MAX + RPCRT__MESSAGE_COST))

/* A serialized stream message in a send queue or a receive queue. */
struct rpcrt__piece {
    struct rpcrt__list node;
    uint32_t size;
    uint32_t done;  /* bytes sent or received so far */
    bool started;   /* the first part of the message has been sent */
    bool in_place;  /* a large value can stay in `bytes` (in_place.h) */
    uint8_t *bytes; /* points into the piece's own allocation */
    struct rpcrt__share *share; /* owns a large piece to send; may be NULL */
};

/* Allocate a piece for sending a message of `size` bytes. Returns NULL if out
 * of memory. */
struct rpcrt__piece *rpcrt__piece_new(uint32_t size);
void rpcrt__piece_free(struct rpcrt__piece *piece); /* `piece` may be NULL */

static inline size_t
rpcrt__piece_cost(const struct rpcrt__piece *piece)
{
    return (size_t)piece->size + RPCRT__MESSAGE_COST;
}

/* Pass a received piece to the arena that its message will be unpacked into, if a large
 * value can stay in place. Read `bytes` and `size` first. Returns the piece if the caller
 * still has to free it, or else NULL. */
struct rpcrt__piece *rpcrt__piece_offer(struct rpcrt__piece *piece,
                                        struct rpcrt__arena *arena);

/* Check and pack a message in one pass, into a new piece. Returns NULL if the
 * message exceeds `size_max`, is invalid or needs the two-pass packer, or if
 * out of memory. The caller then checks and measures the message itself. */
struct rpcrt__piece *rpcrt__piece_pack(const ProtobufCMessageDescriptor *type,
                                       const ProtobufCMessage *message,
                                       size_t size_max);

/* -- sending --------------------------------------------------------------- */

struct rpcrt__outflow {
    struct rpcrt__list pieces; /* queued messages; the first may be partly
                                  sent */
    int64_t window;
    size_t queued;     /* cost of the queued messages, less the bytes already
                          sent */
    size_t queued_max; /* the application waits while `queued` is at least
                          this */
    bool high_rtt;     /* the round-trip time is high, so `queued_max` follows
                          the window */
    bool closed;       /* the application will add no more messages */
    bool end_sent;     /* the stream's end has been sent */
    bool retain_sent;  /* the caller, not the flow, frees each piece after it is
                          sent */
};

void rpcrt__outflow_init(struct rpcrt__outflow *flow, uint32_t window,
                         size_t queued_max);
/* Free the queued messages. */
void rpcrt__outflow_fini(struct rpcrt__outflow *flow);

/* Queue a message. The flow takes ownership of `piece`. */
void rpcrt__outflow_add(struct rpcrt__outflow *flow,
                        struct rpcrt__piece *piece);

/* Return how many bytes the application may queue without waiting. */
size_t rpcrt__outflow_writable(const struct rpcrt__outflow *flow);

/* Add the peer's grant to the window. Returns INVALID_ARGUMENT if the window
 * would exceed RPCRT__WINDOW_MAX. */
enum rpcrt_code rpcrt__outflow_grant(struct rpcrt__outflow *flow,
                                     uint32_t bytes,
                                     struct rpcrt__error *ret_error);

/* Return true if there is data to send. With `with_end`, the stream's pending
 * end counts too. Clients always pass true. A server passes true only if its call
 * ends with OK and needs no separate status. */
bool rpcrt__outflow_ready(const struct rpcrt__outflow *flow, bool with_end);

/* Return the cost of the next message to send, or 0 if none is queued or it
 * has already begun. */
size_t rpcrt__outflow_next_cost(const struct rpcrt__outflow *flow);

/* Remove and return the first queued message, or NULL if there is none. After
 * sending some of it, call rpcrt__outflow_taken(). */
static inline struct rpcrt__piece *
rpcrt__outflow_next(struct rpcrt__outflow *flow)
{
    struct rpcrt__list *node = rpcrt__list_take(&flow->pieces);

    return node == NULL ? NULL
                        : RPCRT__ELEMENT(node, struct rpcrt__piece, node);
}

/* Record that `size` more bytes of a piece from rpcrt__outflow_next() were
 * sent. An unfinished piece returns to the head of the queue. A finished piece
 * is freed, unless `retain_sent` is set. */
static inline void
rpcrt__outflow_taken(struct rpcrt__outflow *flow, struct rpcrt__piece *piece,
                     uint32_t size)
{
    piece->done += size;
    flow->queued -= size;
    if (piece->done == piece->size) {
        flow->queued -= RPCRT__MESSAGE_COST;
        if (!flow->retain_sent) {
            rpcrt__piece_free(piece);
        }
    } else {
        rpcrt__list_prepend(&flow->pieces, &piece->node);
    }
}

/* -- receiving ------------------------------------------------------------- */

struct rpcrt__inflow {
    struct rpcrt__list pieces;    /* complete messages, oldest first */
    struct rpcrt__piece *partial; /* the message being received, or NULL */
    /* The type of the messages if they are binary, for aligning large values
     * (in_place.h). NULL unless the stream sets it. */
    const ProtobufCMessageDescriptor *type;
    size_t buffered; /* cost of `pieces` and `partial` */
    uint32_t window; /* window size: how many bytes the sender may be ahead */
    uint32_t grown;  /* bytes by which `window` has grown */
    int64_t left;    /* the sender's remaining window; may be negative */
    uint32_t owed;   /* bytes still to be granted to the sender */
    struct rpcrt__pace pace;
    bool ended;
    bool copies_strings; /* a string may need repair, which copies it */
};

void rpcrt__inflow_init(struct rpcrt__inflow *flow, uint32_t window);
/* Free the queued messages and any partial message. */
void rpcrt__inflow_fini(struct rpcrt__inflow *flow);

/* Add a received part of a message. Returns RESOURCE_EXHAUSTED, which ends the
 * call, if the message exceeds `size_max` or if out of memory. Returns
 * INVALID_ARGUMENT, which ends the session, if any data follows the end, or if a
 * message starts inside another or beyond the window, has more bytes than
 * announced, or is incomplete at the end. */
enum rpcrt_code rpcrt__inflow_data(struct rpcrt__inflow *flow,
                                   const struct rpcrt__data *data,
                                   size_t size_max,
                                   struct rpcrt__error *ret_error);

/* Remove and return the oldest complete message, which the caller frees.
 * Returns NULL if there is none. */
struct rpcrt__piece *rpcrt__inflow_take(struct rpcrt__inflow *flow);

/* Consider growing the window after the application has read a message of
 * `size` bytes. The window grows to hold several such messages, or by half if
 * it limits a sender with a high round-trip time. It doesn't grow at all if it
 * would need more than `growth_max` extra bytes, would exceed
 * RPCRT__WINDOW_GROWN_MAX, or didn't start at the default size. */
void rpcrt__inflow_grow(struct rpcrt__inflow *flow, uint32_t size,
                        uint64_t round_trip_ns, size_t growth_max);

/* Return true if enough bytes are owed to justify a grant. */
bool rpcrt__inflow_owes(const struct rpcrt__inflow *flow);

/* Grant all bytes that are owed to the sender, and return their number. */
uint32_t rpcrt__inflow_grant(struct rpcrt__inflow *flow);

#endif
