/*
 * Flow control for one direction of a stream: the queue of messages between the
 * application and a call's frames, and the window that keeps a fast sender from
 * flooding a slow receiver. There is no I/O here, and the lock that guards the
 * call guards its flows.
 *
 * A message costs its size plus RPCRT__MESSAGE_COST. The sender may start a
 * message while the window is above 0, and then sends all of it, which can take
 * the window below 0. So a message larger than the window gets through, and a
 * receiver buffers at most the window plus one message. The receiver grants
 * consumed bytes again with WINDOW frames.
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
#include "wire/gaps.h"
#include "native/wire/native.h"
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
    bool end_sent;     /* the END flag has been sent */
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

/* Return true if a DATA frame can be sent. With `with_end`, a pending END flag
 * counts too. Clients always pass true. A server passes true only if its call
 * ends with OK and needs no STATUS frame. */
bool rpcrt__outflow_ready(const struct rpcrt__outflow *flow, bool with_end);

/* Return the cost of the message that the next DATA frame would begin, or 0. */
size_t rpcrt__outflow_next_cost(const struct rpcrt__outflow *flow);

/* Remove and return the first queued message, or NULL if there is none.
 * Transports without native frames use this, and then call
 * rpcrt__outflow_taken(). */
struct rpcrt__piece *rpcrt__outflow_next(struct rpcrt__outflow *flow);
/* Record that `size` more bytes of a piece from rpcrt__outflow_next() were
 * sent. An unfinished piece returns to the head of the queue. A finished piece
 * is freed, unless `retain_sent` is set. */
void rpcrt__outflow_taken(struct rpcrt__outflow *flow,
                          struct rpcrt__piece *piece, uint32_t size);

/* Write the next DATA frame of a flow that is ready. With `with_end`, the
 * stream's last frame gets the END flag. Returns the end of the frame, or NULL
 * if too little space is left before `end`. `gaps` may be NULL. */
uint8_t *rpcrt__outflow_put(struct rpcrt__outflow *flow, uint64_t call,
                            bool with_end, uint8_t *at, const uint8_t *end,
                            struct rpcrt__gaps *gaps);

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
 * INVALID_ARGUMENT, which ends the session, if any data follows END, or if a
 * message starts inside another or beyond the window, has more bytes than
 * announced, or is incomplete at END. */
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

/* Return true if enough bytes are owed to justify a WINDOW frame. */
bool rpcrt__inflow_owes(const struct rpcrt__inflow *flow);

/* Grant all bytes that are owed to the sender, and return their number. */
uint32_t rpcrt__inflow_grant(struct rpcrt__inflow *flow);

/* Write a WINDOW frame that grants all owed bytes. Returns the end of the
 * frame, or NULL if it doesn't fit. */
uint8_t *rpcrt__inflow_put_grant(struct rpcrt__inflow *flow, uint64_t call,
                                 uint8_t *at, const uint8_t *end);

#endif
