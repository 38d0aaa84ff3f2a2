/*
 * Runs a store transaction asynchronously, and retries temporary failures until
 * shutdown or cancellation. If an expectation fails, the transaction reads all
 * expected keys instead, so that the caller can find out why. [locked] in
 * commit.c means the system's lock.
 */
#ifndef RPCRT_ACTOR_COMMIT_H
#define RPCRT_ACTOR_COMMIT_H

#include "actor/deadline.h"
#include "actor/gate.h"
#include "actor/node.pb-c.h"
#include "actor/txn.h"
#include "core/arena.h"

struct rpcrt_actors;
struct rpcrt__live;

enum rpcrt__commit_result {
    RPCRT__COMMITTED, /* the transaction took effect */
    RPCRT__CONFLICT,  /* an expectation failed: see rpcrt__commit_found() */
    /* The store rejected the transaction, or the retries were abandoned; `call`
     * has the error. If `uncertain` is set, it may still have taken effect. */
    RPCRT__COMMIT_FAILED
};

struct rpcrt__commit;
typedef void rpcrt__commit_fn(struct rpcrt__commit *commit,
                              enum rpcrt__commit_result result);

struct rpcrt__commit {
    struct rpcrt_actors *actors;
    struct rpcrt__arena *arena; /* owned by the caller; holds the transaction's
                                   parts */
    const Rpcrt__Actor__V1__Message
        *cause; /* the message whose call id and trace are
                                       propagated, or NULL */
    /* The call that waits for this commit, or NULL. Once it is cancelled, the
     * transaction is retried only if it is `uncertain`. */
    const struct rpcrt_ctx *caller;
    struct rpcrt_call *call;
    rpcrt__commit_fn *done;
    struct rpcrt__deadline deadline; /* time of the next attempt */
    uint32_t backoff_ms;
    bool uncertain; /* an attempt that got no reply may have taken effect */
    bool patient;   /* also retry after any RESOURCE_EXHAUSTED */
    struct rpcrt__txn txn;
    const Kv__V1__TxnReply *reply;
};

/* Initialise an empty transaction. `arena` must stay valid until the commit has
 * finished. */
void rpcrt__commit_init(struct rpcrt__commit *commit,
                        struct rpcrt_actors *actors,
                        struct rpcrt__arena *arena);

/* Return a key as the `bytes` value that the store's messages use, without
 * copying it. */
ProtobufCBinaryData rpcrt__key_bytes(const char *key);

/* The targets of rpcrt__commit_expect(): the revision that created a key, the
 * revision that last wrote it, or that the key exists. A missing key has
 * revision 0. */
#define RPCRT__CREATE_REVISION KV__V1__COMPARE__TARGET_CREATE_REVISION
#define RPCRT__MOD_REVISION KV__V1__COMPARE__TARGET_MOD_REVISION
#define RPCRT__EXISTS KV__V1__COMPARE__TARGET_VERSION
/* Make the transaction conditional on a key. For RPCRT__EXISTS, `revision` must
 * be 0. If any expectation fails, all expected keys are read, in the order in
 * which they were added. */
void rpcrt__commit_expect(struct rpcrt__commit *commit, const char *key,
                          Kv__V1__Compare__TargetCase target,
                          uint64_t revision);

/* Add a write of a key. `key` and `value` aren't copied, and must live as long
 * as the arena. A `lease` of 0 means none. */
void rpcrt__commit_put(struct rpcrt__commit *commit, const char *key,
                       const void *value, size_t size, uint64_t lease);
void rpcrt__commit_put_message(struct rpcrt__commit *commit, const char *key,
                               const Rpcrt__Actor__V1__Message *message);
/* Send the transaction once on `call`, and wait for the reply. Returns its
 * revision, or 0 if it has no writes, failed, or got no reply. */
uint64_t rpcrt__commit_sync(struct rpcrt__commit *commit,
                            struct rpcrt_call *call);

/* Start the transaction. `done` is called at the end, on a runtime thread, and
 * may free the commit. Returns false, with nothing started, if `txn.failed` is
 * set or the call can't be set up. */
RPCRT_MUST_CHECK bool rpcrt__commit_start(struct rpcrt__commit *commit,
                                          rpcrt__commit_fn *done);

/* The two halves of rpcrt__commit_start(), for a transaction that waits between
 * them. */
RPCRT_MUST_CHECK bool rpcrt__commit_prepare(struct rpcrt__commit *commit,
                                            rpcrt__commit_fn *done);
void rpcrt__commit_send(struct rpcrt__commit *commit);

/* Return the store's entry for the key of expectation `i`, after
 * RPCRT__CONFLICT. Returns NULL if the key doesn't exist. */
const Kv__V1__KeyValue *rpcrt__commit_found(const struct rpcrt__commit *commit,
                                            size_t i);

/* A transaction with its own arena, which expects that a durable message is
 * still in the store. It is used to delete the message, or for its trial in
 * quarantine. */
struct rpcrt__removal {
    struct rpcrt__arena arena;
    struct rpcrt__commit commit;
    const char *proof;           /* the message's key in the store */
    struct rpcrt__gate *gate;    /* where it holds a slot, or NULL */
    struct rpcrt__ticket ticket; /* only for outbox.c */
    /* These three are set only by quarantine.c. */
    struct rpcrt__live *live;      /* the receiving actor */
    unsigned shard;                /* that actor's */
    struct rpcrt__removal *refund; /* undoes its count; NULL if it marks */
};

/* Create a transaction that expects the key `proof` to exist. Returns NULL if
 * out of memory. */
struct rpcrt__removal *rpcrt__removal_new(struct rpcrt_actors *actors,
                                          const char *proof);
void rpcrt__removal_free(struct rpcrt__removal *removal);

#endif
