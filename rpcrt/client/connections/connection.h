/*
 * One connection of a channel, over a client link (client/link.h). Each protocol
 * embeds it in a struct of its own, and sends and receives its calls
 * (client/protocol.h).
 *
 *   DIALING --connected--> GREETING --server's limits known--> UP
 *   UP --GOAWAY, or endpoint removed--> DRAINING --no calls left--> DEAD
 *   any state --error, or channel closed--> DEAD
 *
 * The endpoint's thread creates, opens and frees a connection. The connection
 * owns its link, but not its calls. Hold the channel's lock unless a function's
 * comment says otherwise.
 */
#ifndef RPCRT_CLIENT_CONNECTIONS_CONNECTION_H
#define RPCRT_CLIENT_CONNECTIONS_CONNECTION_H

#include "client/calls/call.h"
#include "client/balancing/endpoint.h"
#include "client/balancing/health.h"
#include "client/protocol.h"
#include "wire/call.h"

enum rpcrt__connection_state {
    RPCRT__CONNECTION_DIALING,
    RPCRT__CONNECTION_GREETING, /* waiting for the server's first message */
    RPCRT__CONNECTION_UP,
    RPCRT__CONNECTION_DRAINING, /* finishing its calls; takes no new ones */
    RPCRT__CONNECTION_DEAD
};

/* A cancellation that has yet to be sent. */
struct rpcrt__cancel {
    uint64_t call;
    bool is_timeout;
};

struct rpcrt__connection {
    struct rpcrt__channel_end
        end;                 /* must be first: a transport casts `arg` to it */
    struct rpcrt__list node; /* in channel->connections or endpoint->dead */
    struct rpcrt_channel *channel;
    struct rpcrt__endpoint *endpoint;
    const struct rpcrt__client_protocol *protocol;
    const struct rpcrt__client_transport *transport;
    void *link; /* the transport's link */
    enum rpcrt__connection_state state;
    pthread_cond_t settled;    /* signalled when GREETING, or polling, ends */
    struct rpcrt__error error; /* why it is dead or draining */
    bool blamed; /* its loss has been counted against the endpoint */
    /* The protocol sets these five. */
    bool lacks_watch;          /* it can't run a health check (health.h) */
    uint64_t instance;         /* identifies the server process */
    size_t metadata_size_max;  /* the most metadata that a call can carry */
    uint32_t message_size_max; /* the largest request that the server accepts */
    uint32_t stream_window; /* initial send window of each stream, in bytes */

    struct rpcrt__idmap calls; /* written calls that haven't ended, by id */
    size_t n_calls;            /* attached calls, in state SENDING or SENT */
    uint64_t next_call;
    struct rpcrt__list sending;
    /* Calls in state SENDING that can't be written now: their deadline has passed, or
     * the server has no room for their request. */
    struct rpcrt__list set_aside;
    struct rpcrt__cancel *cancels; /* has capacity for every attached call */
    size_t n_cancels;
    size_t cancels_capacity;
    bool ping_due;
    bool useful;  /* the server has completed a call, or promised to */
    bool retired; /* the server sent a GOAWAY without an error */
    bool is_down; /* the link has reported that it sends nothing more */
    bool polled;  /* a caller is polling the link, so it can't be freed yet */
    bool pings_free; /* the server accepts any number of pings */
    uint64_t up_ns;  /* when it began to take calls */
    uint64_t received_ns;
    uint64_t
        pinged_ns; /* when the wait for a ping's reply began; 0 if not waiting */
    uint64_t last_ping_ns; /* when the last ping was sent; 0 for never */
    uint64_t moved;        /* the link's byte count at the last check */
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

/* Dial, and greet the server. Returns OK once the connection is up. Blocks, so call
 * it without the lock. */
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
 * calls written with the greeting then wait too, unless their response has
 * begun. */
void rpcrt__connection_detach_all(struct rpcrt__connection *connection,
                                  struct rpcrt__delivery *delivery, bool early);

/* Send what is pending, as far as the protocol can now. */
static inline void
rpcrt__connection_send(struct rpcrt__connection *connection)
{
    connection->protocol->send(connection);
}

/* Mark a connection as dead, and close it. Written calls fail, and the rest
 * wait for another connection, as do calls that were sent with an unanswered
 * greeting. Does nothing if the connection is already dead. */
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

/* -- for the protocols: sending -------------------------------------------- */

/* Return the name that the server's certificate must have, or NULL for the address's
 * host. Needs no lock. */
static inline const char *
rpcrt__connection_server_name(const struct rpcrt__connection *connection)
{
    return connection->channel->server_name != NULL
               ? connection->channel->server_name
               : connection->endpoint->server_name;
}

static inline bool
rpcrt__connection_may_send(const struct rpcrt__connection *connection)
{
    return connection->state == RPCRT__CONNECTION_UP ||
           connection->state == RPCRT__CONNECTION_DRAINING;
}

/* Keep an unsent call from going out after its deadline, because the server would
 * get a millisecond to run it. The channel's timer, which is late, ends the call.
 * Returns true if it is set aside. `*now_ns` caches the clock, or is 0. */
static inline bool
rpcrt__connection_set_aside_if_late(struct rpcrt__connection *connection,
                                    struct rpcrt_call *call, uint64_t *now_ns)
{
    if (call->attempt.written || call->use.deadline_ns == RPCRT__NEVER) {
        return false;
    }
    if (*now_ns == 0) {
        *now_ns = rpcrt__now_ns();
    }
    if (call->use.deadline_ns > *now_ns) {
        return false;
    }
    rpcrt__list_remove(&call->queue);
    rpcrt__list_append(&connection->set_aside, &call->queue);
    return true;
}

/* -- for the protocols: receiving ------------------------------------------ */

/* Return the written call with this id, or NULL if it has ended. */
static inline struct rpcrt_call *
rpcrt__connection_find(const struct rpcrt__connection *connection, uint64_t id)
{
    struct rpcrt__idnode *node = rpcrt__idmap_find(&connection->calls, id);

    return node == NULL ? NULL : RPCRT__ELEMENT(node, struct rpcrt_call, by_id);
}

/* These five apply what the server has sent. An error means that the connection must
 * be killed. `number` is a GOAWAY's status code. */
enum rpcrt_code rpcrt__connection_on_headers(
    struct rpcrt__connection *connection, const struct rpcrt__headers *headers,
    struct rpcrt__delivery *delivery, struct rpcrt__error *ret_error);
enum rpcrt_code rpcrt__connection_on_data(struct rpcrt__connection *connection,
                                          const struct rpcrt__data *data,
                                          struct rpcrt__delivery *delivery,
                                          struct rpcrt__error *ret_error);
enum rpcrt_code
rpcrt__connection_on_goaway(struct rpcrt__connection *connection,
                            unsigned number, const uint8_t *text, size_t size,
                            struct rpcrt__error *ret_error);
enum rpcrt_code rpcrt__call_on_window(struct rpcrt_call *call, uint32_t bytes,
                                      struct rpcrt__error *ret_error);
enum rpcrt_code rpcrt__call_on_status(struct rpcrt_call *call,
                                      const struct rpcrt__status *status,
                                      struct rpcrt__delivery *delivery,
                                      struct rpcrt__error *ret_error);

/* Release a stream's replay buffer, because the server has accepted the call
 * and will no longer refuse it. */
void rpcrt__call_accepted(struct rpcrt_call *call);

/* Fail a call with a single reply that gets none, or a second one. That breaks no
 * rule, because the method may stream in the server's .proto. The server's stream is
 * cancelled, and no policy repeats the call. */
void rpcrt__call_end_mismatched(struct rpcrt_call *call,
                                struct rpcrt__delivery *delivery);

/* Finish handling input from the server: kill the connection if `code` is an
 * error, and deliver the ended calls. [locked; unlocks] */
void rpcrt__connection_finish_receiving(struct rpcrt__connection *connection,
                                        enum rpcrt_code code,
                                        const struct rpcrt__error *error,
                                        struct rpcrt__delivery *delivery);

/* A link's on_down(); `arg` is the connection. Call it without the lock. */
void rpcrt__connection_on_down(void *arg, const struct rpcrt__error *why);

#endif
