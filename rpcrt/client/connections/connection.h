/*
 * One connection of a channel, over a client link (client/link.h). On the
 * native transport, it writes calls as frames and reads the replies. On a
 * direct transport (HTTP), it passes calls and responses as structs.
 *
 *   DIALING --connected--> HELLO --server's HELLO--> UP
 *   UP --GOAWAY, or endpoint removed--> DRAINING --no calls left--> DEAD
 *   any state --error, or channel closed--> DEAD
 *
 * A direct transport exchanges no HELLO, and goes straight on to UP.
 *
 * The endpoint's thread creates, opens and frees a connection. The connection
 * owns its link, but not its calls. Hold the channel's lock unless a function's
 * comment says otherwise.
 */
#ifndef RPCRT_CLIENT_CONNECTIONS_CONNECTION_H
#define RPCRT_CLIENT_CONNECTIONS_CONNECTION_H

#include "native/client/allowance.h"
#include "native/client/backlog.h"
#include "client/calls/call.h"
#include "client/balancing/endpoint.h"
#include "client/balancing/health.h"
#include "native/wire/credits.h"
#include "native/wire/native.h"

enum rpcrt__connection_state {
    RPCRT__CONNECTION_DIALING,
    RPCRT__CONNECTION_HELLO, /* waiting for the server's first message */
    RPCRT__CONNECTION_UP,
    RPCRT__CONNECTION_DRAINING, /* finishing its calls; takes no new ones */
    RPCRT__CONNECTION_DEAD
};

/* A method that was announced to the server on this connection. A method
 * created at run time may be freed and its address reused, so the path is
 * compared too. */
struct rpcrt__known_method {
    const struct rpcrt_method *method;
    uint64_t path; /* a hash of the method's path */
};

/* A cancellation that has yet to be sent. */
struct rpcrt__cancel {
    uint64_t call;
    bool is_timeout;
};

struct rpcrt__connection {
    struct rpcrt__channel_end end; /* must be first: a direct transport casts
                                      `arg` to it */
    struct rpcrt__list node; /* in channel->connections or endpoint->dead */
    struct rpcrt_channel *channel;
    struct rpcrt__endpoint *endpoint;
    const struct rpcrt__client_transport *transport;
    void *link; /* the transport's link */
    enum rpcrt__connection_state state;
    pthread_cond_t settled;    /* signalled when the wait for HELLO, or polling,
                                  ends */
    struct rpcrt__error error; /* why it is dead or draining */
    bool blamed; /* its loss has been counted against the endpoint */
    uint64_t session;
    uint64_t instance; /* identifies the server process; from its HELLO */
    uint64_t stamp;    /* the server's latest: see server/calls/idempotency.h */
    bool has_stamps;
    uint32_t message_size_max; /* the largest request that the server accepts */
    uint32_t stream_window; /* initial send window of each stream, in bytes */
    uint32_t transport_size_max; /* the largest transport message that the
                                    server accepts */
    struct rpcrt__client_credits credits;
    struct rpcrt__reorder replies;

    uint64_t sent_ns;  /* when the last message was sent; only kept if the RTT
                            is high */
    uint64_t batch_ns; /* since when an upload's frames have waited for a reply;
                          0 if they don't */
    unsigned probe_slot; /* slot of the message whose reply measures the RTT */
    struct rpcrt__idmap calls; /* written calls that haven't ended, by id */
    size_t n_calls;            /* attached calls, in state SENDING or SENT */
    size_t n_reply_streams;    /* attached calls in which the server streams */
    size_t n_bidi_streams; /* attached calls that stream in both directions */
    unsigned n_large;      /* extra transport messages that recent large replies
                         needed */
    uint64_t next_call;
    struct rpcrt__list sending;
    struct rpcrt__backlog backlog;
    struct rpcrt__allowance allowance;
    struct rpcrt__cancel *cancels; /* has capacity for every
                          attached call */
    size_t n_cancels;
    size_t cancels_capacity;
    bool ping_due;
    bool pong_due;
    bool useful;  /* the server has completed a call, or promised to */
    bool retired; /* the server sent a GOAWAY without an error */
    bool is_down; /* the link has reported that it sends nothing more */
    bool polled;  /* a caller is polling the link, so it can't be freed yet */
    uint64_t gap_ns; /* since when a reply has been missing from the sequence; 0
                        if none is */
    uint64_t up_ns;  /* when it began to take calls */
    uint64_t received_ns;
    uint64_t pinged_ns;    /* when the wait for a ping's reply
                                          began; 0 if not waiting */
    uint64_t last_ping_ns; /* when the last ping was sent; 0 for never */
    bool pings_free;       /* the server accepts any number of pings */
    uint64_t moved;        /* the link's byte count at the last check */
    uint32_t sent[RPCRT_CONTEXTS_MAX]; /* size of the message last sent on each
                                          slot (one request in flight) */
    uint64_t bytes_in_flight;          /* total size of sent messages that have
                                          no reply yet */
    struct rpcrt__known_method *methods; /* announced methods, indexed by method
                                            id */
    size_t n_methods;
    struct rpcrt__health health;
};

/* Return the health of an endpoint's connection; healthy if it has none. */
static inline enum rpcrt__health_state
rpcrt__endpoint_health(const struct rpcrt__endpoint *endpoint)
{
    return endpoint->current != NULL ? endpoint->current->health.state
                                     : RPCRT__HEALTHY;
}

/* Return the number of written calls, without the health check. */
static inline size_t
rpcrt__connection_n_written(const struct rpcrt__connection *connection)
{
    const struct rpcrt_call *watch = connection->health.watch;

    return connection->calls.n - (watch != NULL && watch->attempt.written);
}

/* Create a connection and its link, without dialing. Returns an error,
 * described in `ret_error`, on failure. */
enum rpcrt_code
rpcrt__connection_new(struct rpcrt__endpoint *endpoint,
                      struct rpcrt__error *ret_error,
                      struct rpcrt__connection **ret_connection);

/* Dial, and exchange HELLOs if the transport is native. Returns OK once the
 * connection is up. Blocks, so call it without the lock. */
enum rpcrt_code rpcrt__connection_open(struct rpcrt__connection *connection,
                                       struct rpcrt__error *ret_error);

/* Free a connection that has no calls. Waits for the link's callbacks, so call
 * it without the lock. */
void rpcrt__connection_free(struct rpcrt__connection *connection);

/* Attach a call, and queue it for sending. Returns false, leaving the call
 * unchanged, if out of memory. */
bool rpcrt__connection_add(struct rpcrt__connection *connection,
                           struct rpcrt_call *call);

/* Detach a call whose attempt is ending, and update the endpoint's health. If
 * `cancel` is set, the call was written and the connection isn't dead, queue a
 * cancellation for the server. */
void rpcrt__connection_remove(struct rpcrt__connection *connection,
                              struct rpcrt_call *call, bool cancel);

/* The parts of the two functions above that don't count the call, for the health
 * check. */
bool rpcrt__connection_enqueue(struct rpcrt__connection *connection,
                               struct rpcrt_call *call);
void rpcrt__connection_dequeue(struct rpcrt__connection *connection,
                               struct rpcrt_call *call, bool cancel);

/* Detach a call and return it to the WAITING state, to be sent on another
 * connection. Either it wasn't written yet, or it is safe to send again. */
void rpcrt__connection_detach(struct rpcrt__connection *connection,
                              struct rpcrt_call *call);

/* Detach all calls. Written calls fail with UNAVAILABLE, and the rest wait for
 * another connection. `early` means that the connection never came into use:
 * calls written with the HELLO then wait too, unless their response has
 * begun. */
void rpcrt__connection_detach_all(struct rpcrt__connection *connection,
                                  struct rpcrt__delivery *delivery, bool early);

/* Send pending frames for as long as a slot is free, unless a high round-trip
 * time delays them for batching. On a direct transport, pass on everything that
 * is pending. */
void rpcrt__connection_send(struct rpcrt__connection *connection);

/* Mark a connection as dead, and close it. Written calls fail, and the rest
 * wait for another connection, as do calls that were sent with an unanswered
 * HELLO. Does nothing if the connection is already dead. */
void rpcrt__connection_kill(struct rpcrt__connection *connection,
                            const struct rpcrt__error *why,
                            struct rpcrt__delivery *delivery);

/* Kill a dialed connection if the channel's current revocation lists revoke its
 * server's chain. */
void rpcrt__connection_check_revoked(struct rpcrt__connection *connection);

/* Return when the next keepalive ping is due, if nothing is received before
 * then. */
uint64_t rpcrt__connection_ping_ns(const struct rpcrt__connection *connection,
                                   uint64_t now_ns);

/* Return true if either end may be silent for any time, as in a debugger: the socket
 * is a supplied Unix socket, and the program has set no keepalive. */
bool rpcrt__connection_may_pause(const struct rpcrt__connection *connection);

/* Return when the connection's dial times out, which may be RPCRT__NEVER. [locked] */
uint64_t
rpcrt__connection_dial_deadline_ns(const struct rpcrt__connection *connection);

/* Send a keepalive ping if one is due, and kill the connection if the server is
 * unresponsive. Returns when to check again. */
uint64_t rpcrt__connection_tick(struct rpcrt__connection *connection,
                                uint64_t now_ns,
                                struct rpcrt__delivery *delivery);

/* -- shared by the connection*.c files ------------------------------------- */

extern const struct rpcrt__client_link_events rpcrt__connection_events;

/* Send the HELLO, together with the calls that may be sent early. Returns false
 * if out of memory. */
bool rpcrt__connection_send_hello(struct rpcrt__connection *connection);

/* Apply a response, from a direct transport or a decoded frame, to its call or
 * to the connection. An error means that the connection must be killed. */
enum rpcrt_code
rpcrt__connection_on_response(struct rpcrt__connection *connection,
                              const struct rpcrt__response *response,
                              struct rpcrt__delivery *delivery,
                              struct rpcrt__error *ret_error);

/* Return the buffer size to allocate for the next outgoing message. */
size_t rpcrt__connection_estimate(const struct rpcrt__connection *connection);

/* Keep an unsent call from going out after its deadline, because the server would
 * get a millisecond to run it. The channel's timer, which is late, ends the call.
 * Returns true if it is set aside. `*now_ns` caches the clock, or is 0. */
bool rpcrt__connection_set_aside_if_late(struct rpcrt__connection *connection,
                                         struct rpcrt_call *call,
                                         uint64_t *now_ns);

/* Write as many pending frames as fit into `body`, leaving space for the
 * message header. Returns the size used, including that header. `gaps` may be
 * NULL. */
size_t rpcrt__connection_write(struct rpcrt__connection *connection,
                               uint8_t *body, size_t size,
                               struct rpcrt__gaps *gaps);
bool rpcrt__connection_has_frames(const struct rpcrt__connection *connection);
enum rpcrt_code rpcrt__connection_read(struct rpcrt__connection *connection,
                                       const uint8_t *bytes, size_t size,
                                       struct rpcrt__delivery *delivery,
                                       struct rpcrt__error *ret_error);

#endif
