/*
 * One direction of one connection. A flow takes the received bytes, applies the
 * faults to them, and returns the bytes that may be written, and when. It does
 * no I/O and reads no clock: the caller passes times in nanoseconds.
 *
 *  bytes --> framing --> fate --> queue of chunks --> proxy_flow_next()
 *                         |         ^
 *                         +-> held -+   (a message that is reordered)
 *
 * A flow owns its framing and its chunks.
 */
#ifndef CLIENTS_RPCPROXY_FLOW_H
#define CLIENTS_RPCPROXY_FLOW_H

#include "proxy/v1/proxy.pb-c.h"
#include <rpcrt/status.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* -- errors ---------------------------------------------------------------- */

struct proxy_error {
    enum rpcrt_code code;
    char text[256]; /* the error message, truncated if it is too long */
};

/* Set an error's code and formatted message. Returns `code`. */
enum rpcrt_code proxy_error_set(struct proxy_error *error, enum rpcrt_code code,
                                const char *format, ...) RPCRT_PRINTF(3, 4);

/* -- faults (faults.c) ----------------------------------------------------- */

/* The faults of one direction are named numbers, such as "drop=5". The seed
 * determines each message's fate. These functions do no I/O, allocate no memory
 * and read no clock. */

enum proxy_direction {
    PROXY_UP,
    PROXY_DOWN,
    PROXY_DIRECTIONS
}; /* PROXY_UP is from the client to the server. */

/* The denominator of the probabilities `drop`, `duplicate`, `reorder` and
 * `corrupt`. proxy.proto defines a direction's faults; all zero means no
 * faults. */
#define PROXY_PER_MILLE 1000u

/* -- fault names ----------------------------------------------------------- */

struct proxy_fault_name {
    const char *name; /* such as "latency-ms" */
    const char *help;
    size_t offset; /* the field's offset in Proxy__V1__WayFaults */
    uint64_t max;  /* the largest value allowed; 1 marks a boolean field */
};

/* The table of all faults, terminated by a NULL name. */
extern const struct proxy_fault_name proxy_fault_names[];

/* Set the faults in a text such as "latency-ms=20,drop=5"; spaces also separate
 * them. Returns INVALID_ARGUMENT, naming the first invalid word; the faults
 * before that word stay set. */
enum rpcrt_code proxy_faults_read(Proxy__V1__WayFaults *faults,
                                  const char *text,
                                  struct proxy_error *ret_error);

/* Validate faults. Returns INVALID_ARGUMENT if a value is too large, or if the
 * probabilities add up to more than PROXY_PER_MILLE. */
enum rpcrt_code proxy_faults_check(const Proxy__V1__WayFaults *faults,
                                   struct proxy_error *ret_error);

/* -- the fate of a message ------------------------------------------------- */

enum proxy_fate {
    PROXY_PASS,
    PROXY_DROP,
    PROXY_DUPLICATE,
    PROXY_REORDER,
    PROXY_CORRUPT
};

/* The position of a message in the traffic. With the same faults,
 * proxy_fate_of() always gives a position the same fate, regardless of timing
 * or earlier events. */
struct proxy_position {
    uint64_t seed;
    uint64_t connection; /* the connection's index, from 0, in order of
                            arrival */
    enum proxy_direction direction;
    uint64_t message; /* the message's index in this direction, from 0 */
};

enum proxy_fate proxy_fate_of(const Proxy__V1__WayFaults *faults,
                              const struct proxy_position *position);

/* Return a pseudo-random number less than `below`, which must not be 0. It
 * depends only on `position` and `salt`, so use different salts for independent
 * numbers. */
uint64_t proxy_random(const struct proxy_position *position, uint64_t salt,
                      uint64_t below);

/* -- framing (framing.c) --------------------------------------------------- */

#define PROXY_MESSAGE_MAX (2u << 20)
#define PROXY_HEAD_SIZE 8u

enum proxy_piece_kind {
    PROXY_HANDSHAKE,
    PROXY_MESSAGE,
    PROXY_BYTES /* plain bytes: an incomplete message, a protocol other than
                   nng, or all data from an oversized message on */
};

/* One unit of the stream, exactly as received. A message includes its size
 * prefix. */
struct proxy_piece {
    enum proxy_piece_kind kind;
    uint8_t *data; /* allocated with malloc() */
    size_t size;
};

/* The state of the stream parser. All zero means the start of a stream. */
struct proxy_framing {
    bool handshake_done; /* the stream is past the handshake */
    bool plain;          /* the rest of the stream passes as plain bytes */
    uint8_t head[PROXY_HEAD_SIZE];
    size_t n_head;
    uint8_t *body; /* the incomplete message, including its size prefix; or
                      NULL */
    size_t body_size;
    size_t n_body;
};

enum proxy_framing_result {
    PROXY_FRAMING_MORE, /* all bytes were consumed, but no piece is complete */
    PROXY_FRAMING_PIECE,
    PROXY_FRAMING_NO_MEMORY
};

/* Consume bytes until a piece is complete, and set `*ret_used` to the number
 * consumed. On PROXY_FRAMING_PIECE, the caller owns the piece. */
enum proxy_framing_result proxy_framing_take(struct proxy_framing *framing,
                                             const uint8_t *data, size_t size,
                                             size_t *ret_used,
                                             struct proxy_piece *ret_piece);

/* Hand over the incomplete piece at the end of the stream, as plain bytes.
 * Returns false if there is none, or if out of memory. */
bool proxy_framing_end(struct proxy_framing *framing,
                       struct proxy_piece *ret_piece);

/* Return the number of bytes held for the incomplete piece. A message counts
 * with its full size. */
size_t proxy_framing_kept(const struct proxy_framing *framing);

void proxy_framing_fini(struct proxy_framing *framing);

/* -- the flow (flow.c) ----------------------------------------------------- */

/* The number of buffered bytes at which a flow stops accepting input; the last
 * read may exceed it. It covers the data in flight on a fast transoceanic link,
 * and must be larger than any message, which could otherwise never be
 * completed. */
#define PROXY_FLOW_KEEP_MAX ((size_t)16 << 20)

/* How long a reordered message waits to be overtaken before it is sent
 * anyway. */
#define PROXY_REORDER_MS 100

#define PROXY_NEVER INT64_MAX

struct proxy_chunk;

struct proxy_flow {
    struct proxy_position position; /* the position of the next message */
    const Proxy__V1__WayFaults *faults;
    Proxy__V1__WayStats *counts; /* statistics shared by all flows of this
                                    direction */
    struct proxy_framing framing;
    struct proxy_chunk *first; /* the queue of chunks to write */
    struct proxy_chunk *last;
    struct proxy_chunk *held; /* a reordered message that waits to be overtaken,
                                 or NULL */
    size_t kept;       /* the bytes in all chunks, including their structs */
    int64_t due_ns;    /* when the last queued chunk is due */
    int64_t paced_ns;  /* the earliest next write that the bandwidth
                                 limit allows */
    uint64_t n_plain;  /* the number of chunks that weren't messages */
    uint64_t n_harmed; /* the number of messages that a fault has affected */
    uint64_t bytes_written;
    uint64_t messages_written;
    bool ended;  /* the input has ended */
    bool spared; /* new input gets a short delay in place of the latency */
};

/* Initialise a flow. `faults` and `counts` must outlive it. The faults may
 * change between calls. */
void proxy_flow_init(struct proxy_flow *flow,
                     const struct proxy_position *position,
                     const Proxy__V1__WayFaults *faults,
                     Proxy__V1__WayStats *counts);

/* Free a flow's memory, discarding any unwritten data. */
void proxy_flow_fini(struct proxy_flow *flow);

/* Return true if the flow can accept more input now. */
bool proxy_flow_accepts_input(const struct proxy_flow *flow);

/* Add received bytes to the flow. Returns false if out of memory; the
 * connection must then be closed. */
RPCRT_MUST_CHECK bool proxy_flow_take(struct proxy_flow *flow, int64_t now_ns,
                                      const uint8_t *data, size_t size);

/* Mark the end of the flow's input. Returns false if out of memory; the
 * connection must then be closed. */
RPCRT_MUST_CHECK bool proxy_flow_end(struct proxy_flow *flow, int64_t now_ns);

/* Get the bytes that may be written now. They stay valid until the next call on
 * this flow. Returns false if there are none. */
bool proxy_flow_next(struct proxy_flow *flow, int64_t now_ns,
                     const uint8_t **ret_data, size_t *ret_size);

/* Record that `size` of the bytes from proxy_flow_next() were written. */
void proxy_flow_written(struct proxy_flow *flow, int64_t now_ns, size_t size);

/* Return when proxy_flow_next() should be called next, if no new input arrives.
 * The time may be in the past, or PROXY_NEVER. */
int64_t proxy_flow_due_ns(const struct proxy_flow *flow);

/* Return true if the input has ended and all data has been written. */
bool proxy_flow_done(const struct proxy_flow *flow);

/* Return true if the flow has reached `close_after_bytes` or
 * `close_after_messages`. */
bool proxy_flow_limit_reached(const struct proxy_flow *flow);

#endif
