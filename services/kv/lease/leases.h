/*
 * Lease timers. The store has the records of leases and their keys (keys.h).
 * The remaining time is only in memory, so a renewal writes nothing.
 *
 * Timers run between kvs_leases_start() and kvs_leases_stop(), on the one
 * server that may end leases. While they are stopped, requests fail with
 * UNAVAILABLE.
 *
 * An expired lease ends with a write that deletes its keys. Once that has
 * begun, the lease can't be renewed. Failed writes are retried.
 */
#ifndef KV_LEASE_LEASES_H
#define KV_LEASE_LEASES_H

#include "kv/lease/keys.h"
#include "kv/store/list.h"

struct kvs_leases;
struct kvs_lease;

/* A monotonic clock that returns milliseconds, always above 0. */
typedef int64_t kvs_clock_fn(void);

/* A request to grant or revoke a lease. It must stay valid until it
 * completes. */
struct kvs_lease_request {
    KVS_IS_REQUEST;
    /* input */
    struct kvs_slice space; /* the namespace's name */
    uint32_t ttl_ms;        /* for a grant: the lease's time to live */
    uint64_t id;            /* the lease to revoke; output for a grant */
    /* output, valid on completion */
    uint64_t deleted; /* keys deleted with the lease */
    /* private, until completion */
    struct kvs_leases *leases;
    struct kvs_lease *lease;
    struct kvs_lease_txn txn;
    struct kvs_write write;
    struct kvs_lease_request *next;
};

/*
 * Create stopped lease timers for an engine, which must outlive them.
 *
 *  clock    NULL uses the monotonic clock, and starts a thread that ends
 *           leases. With another clock, only kvs_leases_work() ends them.
 *  Returns  OK, or RESOURCE_EXHAUSTED if out of memory or threads.
 */
enum rpcrt_code kvs_leases_new(struct kvs_engine *engine, kvs_clock_fn *clock,
                               struct common_error *ret_error,
                               struct kvs_leases **ret_leases);

/* Free the timers, after the last request has completed and before the engine
 * is closed. Accepts NULL. */
void kvs_leases_free(struct kvs_leases *leases);

/* Start the timers. Every lease in the store that isn't ending gets its full
 * TTL again, even if its timer was running. If the store can't be read, this is
 * retried later. */
void kvs_leases_start(struct kvs_leases *leases);

/* Stop the timers. Writes that are already ending leases still complete. */
void kvs_leases_stop(struct kvs_leases *leases);

/* End the expired leases, and wait for those writes. Ends none while the timers
 * aren't running or the store is failing. */
void kvs_leases_work(struct kvs_leases *leases);

/* Create a lease, which is durable when the request completes. Returns true if
 * it completed at once, in which case `done` is not called. The request fails
 * with INVALID_ARGUMENT for a bad TTL, as kvs_leases_join() does if the timers
 * aren't running, with the store's last error while the store is failing, or as
 * kvs_engine_write() does. */
RPCRT_MUST_CHECK bool kvs_leases_grant(struct kvs_leases *leases,
                                       struct kvs_lease_request *request);

/* End a lease; the request succeeds when all its keys are deleted. Returns as
 * kvs_leases_grant() does. The request fails with NOT_FOUND if the lease has
 * ended or is in another namespace. */
RPCRT_MUST_CHECK bool kvs_leases_revoke(struct kvs_leases *leases,
                                        struct kvs_lease_request *request);

/* A keep-alive stream's registration, so that it is notified when the timers
 * stop. */
struct kvs_lease_keeper {
    void (*stopped)(
        void *arg); /* Called when the timers stop, with their lock held. It
                       must not block or call kvs_leases_*(). */
    void *arg;
    struct kvs_list_node node; /* private */
};

/* Register a keeper, whose `stopped` kvs_leases_stop() will call. Returns OK;
 * UNAVAILABLE if the timers are stopped; or the error that keeps them from
 * starting. */
enum rpcrt_code kvs_leases_join(struct kvs_leases *leases,
                                struct kvs_lease_keeper *keeper,
                                struct common_error *ret_error);
void kvs_leases_leave(struct kvs_leases *leases,
                      struct kvs_lease_keeper *keeper);

/* Renew a lease, and set `*ret_ttl_ms` to its TTL, or to 0 if it has ended or
 * is in another namespace. Fails only if the timers aren't running. */
enum rpcrt_code kvs_leases_renew(struct kvs_leases *leases,
                                 struct kvs_slice space, uint64_t id,
                                 struct common_error *ret_error,
                                 uint32_t *ret_ttl_ms);

struct kvs_lease_state {
    struct kvs_header header;
    uint32_t ttl_ms;
    uint32_t left_ms;
    uint64_t n_keys; /* keys attached to the lease */
};

/* Get a lease's TTL, remaining time and number of keys. Returns NOT_FOUND if it
 * has ended or is in another namespace. */
enum rpcrt_code kvs_leases_get(struct kvs_leases *leases,
                               struct kvs_slice space, uint64_t id,
                               struct common_error *ret_error,
                               struct kvs_lease_state *ret_state);

/* Return the number of leases that are alive or waiting to be deleted. */
uint64_t kvs_leases_count(struct kvs_leases *leases);

#endif
