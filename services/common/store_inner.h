/*
 * The internals of store.h: the connection and its pool of calls, the state of
 * a work, and requests with their retries. Only store*.c and actor_commit.c
 * include this header.
 */
#ifndef SERVICES_COMMON_STORE_INNER_H
#define SERVICES_COMMON_STORE_INNER_H

#include "common/cache.h"
#include "common/monitor.h"
#include "common/peer.h"
#include "common/store.h"

#include "actor/txn.h"

#include <stdatomic.h>

/* The mark that ends each value: the tag of field 15000 as a fixed64, followed
 * by eight random bytes (zeros from common_record_pack()). */
#define COMMON_MARK_TAG_SIZE 3u
#define COMMON_MARK_SIZE 11u
extern const uint8_t common_mark_tag[COMMON_MARK_TAG_SIZE];

/* -- the connection -------------------------------------------------------- */

/* A reusable call in the store's pool. */
struct common_store_call {
    struct common_store_call *next; /* links all calls, busy or idle */
    struct rpcrt_call *call;
    bool busy;
};

struct common_store {
    struct common_peer peer;
    uint32_t try_ms;
    uint32_t patience_ms;
    struct common_cache *cache; /* see store_optimistic.c */

    struct common_monitor
        monitor; /* Guards `stopped`, `pool` and each call's `busy`. It is
                    signalled when `stopped` is set or a call becomes idle. */
    bool stopped;
    struct common_store_call *pool;

    atomic_uint_least64_t n_requests;
    atomic_uint_least64_t n_changes;
    atomic_uint_least64_t n_repeats;
};

/* Take an idle call from the pool, or create one. Returns NULL if out of
 * memory. After the call is put back, another thread may free its last reply. */
struct common_store_call *common_store_call_get(struct common_store *store);
void common_store_call_put(struct common_store *store,
                           struct common_store_call *pooled);

bool common_store_stopped(struct common_store *store);

/* Sleep for `pause_ms`, or until the store is stopped. */
void common_store_pause(struct common_store *store, uint32_t pause_ms);

/* -- units of work --------------------------------------------------------- */

/* A heap allocation that is freed with its work. */
struct common_block;

/* A key to be read with the next common_read_now(). */
struct common_pending_read {
    struct common_record *record;
    const ProtobufCMessageDescriptor *type;
    ProtobufCBinaryData key;
    bool is_new; /* queued by common_read_new() */
};

/* A record from the cache, assumed to be current until a commit checks it. */
struct common_assumed {
    ProtobufCBinaryData key;
    uint64_t revision;         /* 0: the key doesn't exist */
    ProtobufCBinaryData value; /* includes the commit's unique mark */
};
#define COMMON_ASSUMED_MAX 32u

struct common_work {
    struct common_store *store;
    struct rpcrt_ctx *ctx;
    char call_id[72];
    uint32_t patience_ms; /* how long to retry; the store's by default */
    unsigned n_timeouts;  /* each doubles the time of later attempts */
    struct common_error error;
    char client_message[128]; /* The error message for clients; if "", they get
                                 `error.text`. */
    char store_id[64];
    bool store_expected; /* set by common_work_expect_store() */
    bool may_repeat;     /* see common_commit_may_repeat() */
    uint64_t revision;

    struct common_block *blocks;
    ProtobufCAllocator memory; /* fails the work if out of memory */

    bool uses_cache; /* records read or written go into the cache */
    bool optimistic; /* reads may be served from the cache */
    size_t n_assumed;
    struct common_assumed assumed[COMMON_ASSUMED_MAX];

    struct common_pending_read pending[COMMON_OPERATIONS_MAX];
    size_t n_pending;
    struct rpcrt__txn txn;
    const Kv__V1__PutRequest *first_put;
    uint8_t mark[COMMON_MARK_SIZE];
};

/* Clear an ABORTED error, so that the work can be retried. Returns true if the
 * work has no other error. */
bool common_work_continue(struct common_work *work);

/* Discard the queued reads, expectations, puts and deletes. */
void common_work_reset(struct common_work *work);

/* Fail the work if its transaction has too many operations. Returns the work's
 * error code. */
enum rpcrt_code common_txn_check(struct common_work *work);

/* Set the work's error, unless it already has an error other than ABORTED.
 * Returns the work's error code. */
enum rpcrt_code common_work_set_error(struct common_work *work,
                                      enum rpcrt_code code, const char *format,
                                      ...) RPCRT_PRINTF(3, 4);

/* Record the id of the store that replied, so that the work's later requests
 * succeed only on that store. If the id is too long, fails the work and returns
 * false. */
bool common_work_pin_store(struct common_work *work,
                           const Kv__V1__Header *header);

/* Copy `key` into the work's memory. If `key` is NULL or memory runs out, fails
 * the work and returns an empty key. */
ProtobufCBinaryData common_work_key(struct common_work *work, const char *key);

/* Decode the message in `value`, without its mark. On failure, returns NULL and
 * fails the work, with DATA_LOSS if the value is malformed. */
const ProtobufCMessage *
common_work_unpack(struct common_work *work, const char *key,
                   const ProtobufCBinaryData *value,
                   const ProtobufCMessageDescriptor *type);

/* Return true if `value` ends with `mark`. */
bool common_value_has_mark(const ProtobufCBinaryData *value,
                           const uint8_t mark[COMMON_MARK_SIZE]);

/* -- optimistic reads ------------------------------------------------------ */

/* Fill the pending reads from the cache. Returns false if the work isn't
 * optimistic, or if any record has to be read from the store. */
bool common_optimistic_read(struct common_work *work);

/* Return true if `key` was assumed to be at `revision`, in which case the
 * commit will expect it anyway. */
bool common_optimistic_has(const struct common_work *work, const char *key,
                           uint64_t revision);

/* Add an expectation to the transaction for each assumed record. */
void common_optimistic_expect(struct common_work *work);

/* Clear the assumptions, which a successful commit has confirmed, and stop
 * reading from the cache. */
void common_optimistic_confirm(struct common_work *work);

/* Cache the result of a read (`entry` is NULL if the key doesn't exist), or a
 * commit's deletions and non-empty puts. These do nothing unless the work uses
 * the cache. */
void common_optimistic_note(struct common_work *work,
                            const Kv__V1__Header *header, const char *key,
                            const Kv__V1__KeyValue *entry);
void common_optimistic_note_commit(struct common_work *work,
                                   const Kv__V1__Header *header);

/* -- requests -------------------------------------------------------------- */

/* A request to the store. Set either `txn` or `range`; sending fills in the
 * matching reply. */
struct common_request {
    struct rpcrt__txn *txn;
    Kv__V1__RangeRequest *range;
    bool changes;
    bool history; /* asks for a past revision, which may be compacted */

    const Kv__V1__TxnReply *txn_reply;
    const Kv__V1__RangeReply *range_reply;

    struct common_store_call *pooled;
    unsigned n_failed; /* the number of attempts that have failed */
    bool no_reply;     /* the last attempt got no definite reply */
    bool uncertain;    /* an attempt may have applied the change */
};

/*
 * Send a request, retrying after transient failures until `patience_ms` or the
 * deadline passes, the call is cancelled, or the store is stopped. Returns OK
 * or the work's error code.
 *
 * Always call common_request_end() afterwards. The reply is valid until then.
 */
enum rpcrt_code common_request_send(struct common_work *work,
                                    struct common_request *request);
void common_request_end(struct common_work *work,
                        struct common_request *request);

#endif
