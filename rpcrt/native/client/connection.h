/*
 * A connection of the native protocol: its credits, the order of its replies, and the
 * numbers of its methods. Only this folder sees them. Hold the channel's lock unless a
 * function's comment says otherwise.
 */
#ifndef RPCRT_NATIVE_CLIENT_CONNECTION_H
#define RPCRT_NATIVE_CLIENT_CONNECTION_H

#include "client/calls/stream.h"
#include "client/connections/connection.h"
#include "native/client/allowance.h"
#include "native/client/backlog.h"
#include "native/nng/link.h"
#include "native/wire/credits.h"
#include "native/wire/native.h"

/* A method that was announced to the server on this connection. A method
 * created at run time may be freed and its address reused, so the path is
 * compared too. */
struct rpcrt__known_method {
    const struct rpcrt_method *method;
    uint64_t path; /* a hash of the method's path */
};

struct rpcrt__native_connection {
    struct rpcrt__connection base;
    uint64_t session;
    uint64_t stamp; /* the server's latest: see server/calls/idempotency.h */
    bool has_stamps;
    bool pong_due;
    uint32_t transport_size_max; /* the largest transport message that the
                                    server accepts */
    struct rpcrt__backlog backlog;
    struct rpcrt__allowance allowance;
    size_t n_reply_streams; /* attached calls in which the server streams */
    size_t n_bidi_streams;  /* attached calls that stream in both directions */
    unsigned
        n_large; /* extra transport messages that recent large replies needed */
    unsigned probe_slot; /* slot of the message whose reply measures the RTT */
    uint64_t sent_ns;    /* when the last message was sent; only kept if the RTT
                            is high */
    uint64_t batch_ns; /* since when an upload's frames have waited for a reply;
                          0 if they don't */
    uint64_t gap_ns; /* since when a reply has been missing from the sequence; 0
                        if none is */
    struct rpcrt__client_credits credits;
    struct rpcrt__reorder replies;
    struct rpcrt__known_method *methods; /* announced methods, by method id */
    size_t n_methods;
    uint64_t
        bytes_in_flight; /* total size of sent messages that have no reply yet */
    uint32_t sent[RPCRT_CONTEXTS_MAX]; /* size of the message last sent on each
                                          slot (one request in flight) */
};

static inline struct rpcrt__native_connection *
rpcrt__native_connection_of(struct rpcrt__connection *connection)
{
    return RPCRT__ELEMENT(connection, struct rpcrt__native_connection, base);
}

/* Return by how many bytes the server's window must grow, after a call's single reply,
 * so that the server could begin a second message. */
static inline uint32_t
rpcrt__window_missing(const struct rpcrt_call *call)
{
    uint64_t needed =
        (uint64_t)call->attempt.reply_size + RPCRT__MESSAGE_COST + 1;
    uint32_t window = call->channel->options.stream_window;

    return needed > window ? (uint32_t)(needed - window) : 0;
}

/* -- transport.c ----------------------------------------------------------- */

/* The protocol's find_transport(), which needs no lock and always succeeds. */
enum rpcrt_code rpcrt__native_find_transport(
    const char *address, struct rpcrt__error *ret_error,
    const struct rpcrt__client_transport **ret_transport);

/* -- send.c ---------------------------------------------------------------- */

/* Send pending frames for as long as a slot is free, unless a high round-trip
 * time delays them for batching. */
void rpcrt__native_send_frames(struct rpcrt__native_connection *connection);

/* Send the HELLO, together with the calls that may be sent early. Returns false
 * if out of memory. */
bool rpcrt__native_send_hello(struct rpcrt__native_connection *connection);

/* -- write.c --------------------------------------------------------------- */

bool
rpcrt__native_has_frames(const struct rpcrt__native_connection *connection);

/* Return the buffer size to allocate for the next outgoing message. */
size_t
rpcrt__native_estimate(const struct rpcrt__native_connection *connection);

/* Write as many pending frames as fit into `body`, leaving space for the
 * message header. Returns the size used, including that header. `gaps` may be
 * NULL. */
size_t rpcrt__native_write(struct rpcrt__native_connection *connection,
                           uint8_t *body, size_t size,
                           struct rpcrt__gaps *gaps);

/* -- receive.c and read.c -------------------------------------------------- */

/* The link's on_reply(); `arg` is the connection. Call it without the lock. */
void rpcrt__native_on_reply(void *arg, unsigned slot, struct rpcrt__msg *msg);

/* Apply the frames of a checked message. An error means that the connection must be
 * killed. */
enum rpcrt_code rpcrt__native_read(struct rpcrt__native_connection *connection,
                                   const uint8_t *bytes, size_t size,
                                   struct rpcrt__delivery *delivery,
                                   struct rpcrt__error *ret_error);

#endif
