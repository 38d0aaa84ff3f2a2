/*
 * The idempotency cache: remembers calls that carry an idempotency key, so that
 * a retry gets the first call's reply and isn't executed. Two calls match if
 * their caller (see rpcrt_ctx_caller()), method and key do. Callers without a
 * name are told apart by their credentials. Since those can change between two
 * attempts, such a call fails if only they distinguish it from an earlier one.
 *
 * The cache is limited in entries, bytes and age, and evicts the oldest finished
 * entries first. So an unknown key doesn't prove that a call never ran, but a stamp
 * can. The stamp counts the keys that were ever added. An attempt carries one from
 * before its call could have run, and an unknown key runs only if no newer key was
 * evicted. docs/protocol.md has the proof. Without a stamp, the cache estimates
 * that moment from the attempt's age. An unknown key with RPCRT_REPLAY_ONLY never
 * runs: another process may have run it.
 *
 *   first call --> RUNNING --reply--> DONE --too old, or cache full--> freed
 *                     +--rejected without being executed-------------> freed
 *
 * A retry waits for a RUNNING entry, and gets a copy of a DONE entry's reply,
 * or an error if the reply wasn't cached. The cache owns the entries; a call
 * points to its RUNNING entry.
 */
#ifndef RPCRT_SERVER_CALLS_IDEMPOTENCY_H
#define RPCRT_SERVER_CALLS_IDEMPOTENCY_H

#include "core/hash.h"
#include "core/idmap.h"
#include "core/list.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct rpcrt_ctx;

/* When the newest of some evicted entries was added; zero if there is none. */
struct rpcrt__forgotten {
    uint64_t stamp;
    uint64_t ns;
};

struct rpcrt__idempotency {
    pthread_mutex_t lock; /* guards the cache; take it before a session's
                             lock */
    /* The hash keys. Before the kernel's seed, entries get `early_keys`, which a
     * client might guess. `keys` replace them as soon as possible. */
    struct rpcrt__hash_key keys[2];
    struct rpcrt__hash_key early_keys[2];
    bool has_keys;
    atomic_bool
        settled;    /* only `keys` matter, and reading them needs no lock */
    size_t n_early; /* entries with `early_keys` */
    struct rpcrt__idmap entries;
    struct rpcrt__idmap
        requests; /* by method, key and request, for any credentials */
    struct rpcrt__list done; /* entries of finished calls, in the order of
                                finishing */
    size_t n;
    size_t bytes;
    atomic_ullong stamp; /* written under the lock */
    struct rpcrt__forgotten forgotten;
    struct rpcrt__forgotten forgotten_retry; /* of entries that a retry added */
    bool closed;
};

void rpcrt__idempotency_init(struct rpcrt__idempotency *idempotency);

/* Return the current stamp. Every key that is added later gets a higher one. */
static inline uint64_t
rpcrt__idempotency_stamp(const struct rpcrt__idempotency *idempotency)
{
    return atomic_load_explicit(&idempotency->stamp, memory_order_relaxed);
}

/* Free the cache's entries. No call may be in use any more. */
void rpcrt__idempotency_fini(struct rpcrt__idempotency *idempotency);

/* Reject calls with an idempotency key from now on. [no lock] */
void rpcrt__idempotency_close(struct rpcrt__idempotency *idempotency);

/* -- single calls ---------------------------------------------------------- */

/* Return true if the call has an idempotency key, and its method uses keys. */
bool rpcrt__ctx_has_key(const struct rpcrt_ctx *ctx);

enum rpcrt__idempotency_action {
    RPCRT__IDEMPOTENCY_RUN,    /* run the handler */
    RPCRT__IDEMPOTENCY_REPLAY, /* the cached reply and status were copied into
                                  the call */
    RPCRT__IDEMPOTENCY_REJECT, /* fail the call with the error in ctx->result */
    RPCRT__IDEMPOTENCY_WAIT    /* the first call still runs, and will reply to
                                  this call too */
};

/* Look up a call's idempotency key before the handler runs, and return what to
 * do with the call. A call without a key always runs. [no lock] */
enum rpcrt__idempotency_action rpcrt__idempotency_begin(struct rpcrt_ctx *ctx);

/* Cache a call's serialized reply, if the call was executed and the reply fits,
 * and send copies to the retries that are waiting for it. [no lock] */
void rpcrt__idempotency_end(struct rpcrt_ctx *ctx);

#endif
