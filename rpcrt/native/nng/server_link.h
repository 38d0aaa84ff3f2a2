/*
 * A server link's internals, shared by server_link.c (slots, creation and
 * destruction) and listen.c (listeners and peers).
 */
#ifndef RPCRT_NATIVE_NNG_SERVER_LINK_H
#define RPCRT_NATIVE_NNG_SERVER_LINK_H

#include "tls/tls.h"
#include "native/nng/link_nng.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* -- the set of peers ------------------------------------------------------ */

struct rpcrt__peers {
    uint32_t *buckets; /* hash table of peer ids; 0 marks a free bucket */
    size_t mask;       /* number of buckets (a power of two) minus 1 */
    size_t count;
};

void rpcrt__peers_fini(struct rpcrt__peers *peers);

/* Add a peer, which must not be in the set yet. Returns false if out of
 * memory. */
bool rpcrt__peers_add(struct rpcrt__peers *peers, uint32_t peer);
bool rpcrt__peers_has(const struct rpcrt__peers *peers, uint32_t peer);

/* Remove a peer. Returns false if it wasn't in the set. */
bool rpcrt__peers_remove(struct rpcrt__peers *peers, uint32_t peer);

/* An nng context, which can hold one request. Every connection holds several,
 * so to save memory a slot has no aio of its own. */
struct rpcrt__server_slot {
    nng_ctx ctx;
    union {
        uint32_t peer; /* sender of the request that the slot holds */
        unsigned next; /* next slot in the idle list */
    };
};

/* An aio, which receives or sends for one slot at a time, or times the closing
 * of a connection. */
struct rpcrt__server_carrier {
    struct rpcrt__server_link *link;
    struct rpcrt__server_carrier *next;       /* in link->carriers */
    struct rpcrt__server_carrier *next_spare; /* in link->spare, while unused */
    nng_aio *aio;
    enum { RPCRT__RECEIVING, RPCRT__SENDING, RPCRT__CLOSING } job;
    union {
        unsigned slot;
        nng_pipe pipe; /* if `job` is RPCRT__CLOSING */
    };
    void *sender; /* the argument for on_sent() */
};

struct rpcrt__server_listener {
    struct rpcrt__server_listener *next;
    struct rpcrt__server_link *link;
    nng_listener listener;
    struct rpcrt__tls_end *tls;
    struct rpcrt__tls_identity *identity; /* the identity that `tls` uses */
    int fd;            /* an existing socket to listen on; -1: create one */
    bool is_inherited; /* its address is fd:// */
    /* set only while the listener starts */
    const struct rpcrt__listen_options *options;
    char address[RPCRT_ADDRESS_SIZE];
};

struct rpcrt__server_link {
    struct rpcrt__server_link_events events;
    void *arg;
    struct rpcrt__rep_options options;
    nng_socket socket;
    struct rpcrt__in_use in_use;

    atomic_uint receiving;
    pthread_mutex_t grow_lock; /* guards `slots_count` and opening slots; take
                                  it before `lock` */
    unsigned slots_count;
    struct rpcrt__server_slot *slots; /* `slots_max` entries, each opened before
                                         its first use */

    pthread_mutex_t lock; /* guards the fields below */
    unsigned first_idle;  /* head of the list of idle slots, or NO_SLOT */
    struct rpcrt__server_carrier *carriers;
    struct rpcrt__server_carrier *spare;
    struct rpcrt__peers peers;
    struct rpcrt__server_listener *listeners;
};

/* Handle a connection being added or removed. This is the callback for
 * nng_pipe_notify(). */
void rpcrt__server_link_pipe_event(nng_pipe pipe, nng_pipe_ev event, void *arg);

void rpcrt__server_link_listeners_free(struct rpcrt__server_link *link);

#endif
