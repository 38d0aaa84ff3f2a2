/*
 * An endpoint: one server address of a channel, with its health and its
 * connections. balance.h chooses the endpoint for each call.
 *
 *   idle --a call needs it--> connecting --success--> ready
 *    ^                            | failure             | lost or draining
 *    +------- time passes ---- backoff <----------------+
 *
 * There is no backoff after a connection that completed a call or lasted long
 * enough; see lose_current(). The state is implicit in the fields:
 *
 *   connecting  `wanted` or `dialing` is set
 *   ready       `current` is set
 *   backoff     `retry_ns` is in the future
 *
 * In any state, an endpoint may also be ejected because its calls fail (eject.h).
 *
 * The channel owns its endpoints. Each endpoint owns its connections, which its
 * thread creates and frees. Hold the channel's lock for every function but join
 * and free.
 */
#ifndef RPCRT_CLIENT_BALANCING_ENDPOINT_H
#define RPCRT_CLIENT_BALANCING_ENDPOINT_H

#include "client/channel.h"

struct rpcrt_call;

struct rpcrt__endpoint {
    struct rpcrt__list node; /* in channel->removed */
    struct rpcrt_channel *channel;
    uint64_t number; /* unique within the channel; never reused */
    uint64_t rank;   /* random; orders a shuffled list */
    char *address;
    char *server_name; /* for TLS; NULL to use the address's host */
    bool removed; /* no longer in the channel's list; ends after its calls */

    pthread_t thread; /* the most recently started thread */
    pthread_cond_t work;
    bool started; /* `thread` is valid, and must be joined */
    bool running; /* the thread is active; it exits when idle */
    bool ended;
    bool wanted;                       /* the thread should dial */
    struct rpcrt__connection *current; /* the connection that takes new calls,
                                          or NULL */
    struct rpcrt__connection *dialing; /* the connection being opened, or
                                          NULL */
    uint64_t dial_began_ns;
    uint64_t dial_deadline_ns;
    uint32_t dial_timeout_ms; /* the latest dial's timeout */
    unsigned n_doublings; /* times that connect_timeout_ms has been doubled */
    struct rpcrt__list dead; /* connections for the thread to free */
    unsigned n_connections;  /* connections not yet freed */

    bool silent;         /* the last dial took long, and failed */
    unsigned n_failures; /* consecutive connection failures, for the backoff */
    uint64_t retry_ns;   /* earliest time for the next dial; 0 for at once */
    unsigned n_ping_backoffs; /* times that the server complained of too many
                                 pings */
    struct rpcrt__error last_error;

    uint64_t n_calls;     /* calls in flight */
    unsigned n_errors;    /* consecutive errors that count towards ejection */
    unsigned n_ejections; /* consecutive ejections */
    uint64_t ejected_ns;  /* when the ejection allows a probe; 0 if not
                                 ejected */
    struct rpcrt_call *probe; /* the trial call that may end an ejection, or
                                 NULL */
    uint64_t probe_end_ns;    /* when `probe` stops holding up the next trial */
    uint64_t answered_ns;     /* the latest start of a call that didn't fail */

    uint64_t calls; /* the counters for struct rpcrt_endpoint_stats, from here
                       to the end */
    uint64_t calls_failed;
    uint64_t connects;
    uint64_t connects_failed;
};

/* Create an endpoint, without starting its thread. `server_name` may be NULL.
 * Returns NULL if out of memory. */
struct rpcrt__endpoint *rpcrt__endpoint_new(struct rpcrt_channel *channel,
                                            const char *address,
                                            const char *server_name);

/* Wait for an endpoint to finish, after it was removed or its channel was
 * closed. Call this without the lock. */
void rpcrt__endpoint_join(struct rpcrt__endpoint *endpoint);

/* Free an endpoint that was never dialed, or has been joined. */
void rpcrt__endpoint_free(struct rpcrt__endpoint *endpoint);

/* Ask the endpoint's thread to connect. The endpoint must not have a current
 * connection. */
void rpcrt__endpoint_dial(struct rpcrt__endpoint *endpoint, uint64_t now_ns);

/* Abort a dial that has timed out. Returns when to check again. */
uint64_t rpcrt__endpoint_tick(struct rpcrt__endpoint *endpoint,
                              uint64_t now_ns);

/* Remove an endpoint from service, letting its running calls finish. If it
 * never had a thread, it is freed at once. Otherwise it moves to
 * `channel->removed` to be joined. */
void rpcrt__endpoint_remove(struct rpcrt__endpoint *endpoint);

/* Abort the dial in progress, if any, and wake the endpoint's thread. */
void rpcrt__endpoint_interrupt(struct rpcrt__endpoint *endpoint);

#endif
