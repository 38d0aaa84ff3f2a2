/*
 * Internals of the etcd engine.
 */
#ifndef KV_ETCD_INNER_H
#define KV_ETCD_INNER_H

#include "common/peer.h"
#include "kv/etcd/etcd.h"
#include "kv/etcd/rpc.client.h"
#include "kv/store/plan.h"

#include <pthread.h>

/* The namespace of the engine's internal keys. */
#define ETCD_SPACE "!etcd"
/* The timeout for unary calls to etcd. */
#define ETCD_TIMEOUT_MS 10000u
/* The most etcd watches that the log keeps open. Watchers that are up to date
 * share one, and lagging watchers use the others. */
#define ETCD_CURSORS 4u

/* An etcd watch on all of the store's keys, and the position up to which it has
 * been read. */
struct etcd_cursor {
    struct rpcrt_call *call; /* NULL: closed */
    uint64_t after; /* all changes up to this revision have been read */
    uint64_t used;  /* the value of `etcd->uses` at the last use */
    const Etcdserverpb__WatchResponse *message; /* the message being read; NULL:
                                                   none */
    size_t n_read;     /* the number of events read from `message` */
    bool split;        /* the last revision in `message` continues in the next
                          message */
    unsigned broken;   /* the number of consecutive failures of the watch */
    uint64_t last_sum; /* the checksum of the last change received; 0: none */
    bool unproven; /* the watch broke, and hasn't repeated that change yet */
};

struct kvs_etcd {
    struct kvs_engine base;
    struct common_peer peer;
    char prefix[KVS_ETCD_PREFIX_SIZE_MAX + 1];
    size_t prefix_size;
    char store_id[KVS_ID_DIGITS + 1];
    uint64_t cluster_id;
    _Atomic uint64_t seen;   /* the highest revision that etcd_header() has
                                accepted from a reply */
    _Atomic uint64_t known;  /* the highest revision known to have changed this
                                store */
    _Atomic uint64_t oldest; /* the oldest readable revision, when last
                                checked */
    atomic_bool went_back;   /* etcd was found reset to an earlier revision */
    atomic_bool seems_full;  /* puts ask for space first: see write.c */
    atomic_bool
        hides_size; /* etcd has denied its status, and the log says so */

    void (*warn)(void *arg, const char *line); /* see kvs_etcd_flags */
    void *warn_arg;
    uint64_t n_leased; /* the keys with leases that a restore has skipped */

    struct common_call_pool calls;

    pthread_mutex_t log_lock; /* guards the fields below */
    struct etcd_cursor cursors[ETCD_CURSORS];
    uint64_t uses;
    bool log_stopped; /* set by kvs_etcd_stop_log() */
    int64_t gap_ms;   /* monotonic time at which gap_close() first found `seen`
                         above `known`; 0: no gap is being timed */
};

/* One branch of a transaction (`then` or `otherwise`), and the result of
 * checking it against kvd's rules. */
struct etcd_list {
    const struct kvs_ops *ops;
    bool needs_precheck[KVS_OPS_MAX]; /* for each operation: a preliminary read
                                        is needed to check it */
    size_t n_prechecks;
    bool writes;
    struct kvs_result
        *results;      /* for each operation; NULL until one is known */
    size_t n_early;    /* the results that came from the precheck */
    size_t read_bytes; /* the size of the results so far */
    bool rejected;     /* the transaction must fail if etcd takes this branch */
    struct common_error error; /* the error to report if `rejected` is set */
};

/* The state of a read or write in progress, allocated in the request's
 * memory. */
struct etcd_job {
    struct kvs_etcd *etcd;
    struct kvs_request *request;
    struct rpcrt_call *call;
    uint64_t seen; /* `etcd->seen` when the job began */
    bool stale;    /* a reply had a revision below `seen` */

    struct kvs_read *read;
    struct kvs_page page;
    Etcdserverpb__RangeRequest range; /* the request for the next part of a
                                         read */
    bool has_header; /* the first part has arrived, and set the read's header */

    struct kvs_write *write; /* either `read` or `write` is set */
    struct etcd_list lists[2];
    const Etcdserverpb__TxnRequest *txn; /* built after the prechecks */
    unsigned n_prechecked; /* the number of `lists` whose precheck has been
                              started or skipped */
    int64_t part_max;      /* the most entries requested by each range read in a
                              transaction */
};

/* -- calls: call.c --------------------------------------------------------- */

/* Create a call with the metadata that etcd needs. Returns NULL if out of
 * memory. */
struct rpcrt_call *etcd_call_new(const struct kvs_etcd *etcd,
                                 uint32_t timeout_ms);

/* Create a job for `request`, with a call from the pool. If out of memory, sets
 * the request's error and returns NULL. */
struct etcd_job *etcd_job_begin(struct kvs_etcd *etcd,
                                struct kvs_request *request,
                                uint32_t timeout_ms);

/* Return the job's call to the pool, and call the request's `done` callback.
 * After a stale reply, first ask etcd whether it has gone back in time. */
void etcd_job_end(struct etcd_job *job);

/* Convert the header of a reply from etcd. Returns OK, or INTERNAL if the
 * header is missing or invalid, the reply is from another cluster, or etcd has
 * gone back in time. */
enum rpcrt_code etcd_header(struct kvs_etcd *etcd,
                            const struct rpcrt_call *call,
                            const Etcdserverpb__ResponseHeader *message,
                            struct common_error *ret_error,
                            struct kvs_header *ret_header);

/* Convert the header of a job's reply like etcd_header(), with any error in the
 * job's request. Also returns UNAVAILABLE if the reply is older than one that
 * arrived before the job began. */
enum rpcrt_code etcd_job_header(struct etcd_job *job,
                                const Etcdserverpb__ResponseHeader *message,
                                struct kvs_header *ret_header);

/* Set `ret_error` to report that etcd was reset to an earlier state. Returns
 * INTERNAL. */
enum rpcrt_code etcd_went_back(const struct kvs_etcd *etcd,
                               struct common_error *ret_error);

/* Return a header with the store's latest known revision, without calling
 * etcd. */
struct kvs_header etcd_header_now(const struct kvs_etcd *etcd);

/* Record that `revision` changed this store, raising `etcd->known` if
 * necessary. */
void etcd_note_change(struct kvs_etcd *etcd, uint64_t revision);

/* -- errors: errors.c ------------------------------------------------------ */

/* Translate a failed call into an error with the member's address and a code
 * for kvd's client. Set `changes` if the call could have written, so that the
 * code doesn't wrongly promise that nothing changed. Returns the code. */
enum rpcrt_code etcd_fail(const struct rpcrt_call *call, bool changes,
                          struct common_error *ret_error);

/* Return true if `call` failed with RESOURCE_EXHAUSTED locally, as it does when
 * the reply exceeds the size limit. */
bool etcd_was_too_large(const struct rpcrt_call *call);

/* Set `etcd->seems_full` if `call` failed for lack of space. */
void etcd_note_fullness(struct kvs_etcd *etcd, const struct rpcrt_call *call);

/* -- keys ------------------------------------------------------------------ */

/* Make an etcd key by prepending the prefix to a full key. Returns false if out
 * of memory. */
bool etcd_key(const struct kvs_etcd *etcd, const struct kvs_memory *memory,
              struct kvs_slice full, ProtobufCBinaryData *ret_key);

/* Make the etcd keys for both ends of `span`. The end is empty for a single
 * key. Returns false if out of memory. */
bool etcd_span(const struct kvs_etcd *etcd, const struct kvs_memory *memory,
               const struct kvs_span *span, ProtobufCBinaryData *ret_key,
               ProtobufCBinaryData *ret_end);

/* Convert an etcd key-value pair to an entry, dropping the first `skip` bytes
 * of the key. The entry borrows the bytes of `message`. */
static inline struct kvs_entry
etcd_entry(const Etcdserverpb__KeyValue *message, size_t skip)
{
    return (struct kvs_entry){
        .key = {message->key.data + skip, message->key.len - skip},
        .value = {message->value.data, message->value.len},
        .create_revision = (uint64_t)message->create_revision,
        .mod_revision = (uint64_t)message->mod_revision,
        .version = (uint64_t)message->version,
        .lease = (uint64_t)message->lease};
}

/* Convert a revision or version to etcd's signed type. A number that doesn't
 * fit becomes INT64_MAX, because etcd would treat a negative revision as the
 * latest. */
static inline int64_t
etcd_number(uint64_t number)
{
    return number > INT64_MAX ? INT64_MAX : (int64_t)number;
}

/* -- reading: read.c ------------------------------------------------------- */

bool etcd_read(struct kvs_engine *engine, struct kvs_read *read);

/* Add the entries of `reply` to `page` until it is full. Returns false if out
 * of memory. */
bool etcd_page_take(const struct kvs_etcd *etcd, struct kvs_page *page,
                    const Etcdserverpb__RangeResponse *reply);

/* Build the etcd request for `range`. It asks for one entry more than a page
 * holds, to detect whether there are more. Returns false if out of memory. */
bool etcd_range_fill(const struct kvs_etcd *etcd, const struct kvs_range *range,
                     const struct kvs_memory *memory,
                     Etcdserverpb__RangeRequest *ret_request);

/* -- writing: write.c, txn_request.c --------------------------------------- */

bool etcd_write(struct kvs_engine *engine, struct kvs_write *write);

/* Return true if `txn` has no operations. An etcd member would answer it from
 * its own state, which may be old, so its `then` list gets a dummy read. */
static inline bool
etcd_only_compares(const struct kvs_txn *txn)
{
    return txn->then.n_items == 0 && txn->otherwise.n_items == 0;
}

/* Return true if `op` runs in the precheck instead of the transaction, because
 * it reads a given revision in a list that writes. Only the member that replies
 * checks that revision. If it failed there, the others would still write, and
 * etcd's members would differ for good. */
static inline bool
etcd_reads_early(const struct etcd_list *list, const struct kvs_op *op)
{
    return list->writes && op->kind == KVS_OP_RANGE && op->range.revision != 0;
}

/* Build the etcd request for the job's transaction. Returns NULL if out of
 * memory. */
const Etcdserverpb__TxnRequest *etcd_txn_request(const struct etcd_job *job);

/* Build the precheck request for `list`: one read for each operation marked in
 * `needs_precheck`. Returns NULL if out of memory. */
const Etcdserverpb__TxnRequest *
etcd_precheck_request(const struct etcd_job *job, const struct etcd_list *list);

/* Start a transaction that changes nothing, but fails if etcd is full: it has a put
 * in the list that never runs. `done` may be NULL. */
void etcd_space_ask(const struct kvs_etcd *etcd, struct rpcrt_call *call,
                    rpcrt_done_fn *done, void *arg);

/* Wait for that call, and return true if etcd has space. Clears `seems_full` then. */
bool etcd_space_take(struct kvs_etcd *etcd, struct rpcrt_call *call);

/* Perform a write that isn't a transaction, synchronously. Kinds that etcd
 * can't support fail with UNIMPLEMENTED. */
void etcd_maintain(struct kvs_etcd *etcd, struct kvs_write *write);

/* Check whether an internal key exists at `revision` (0: the latest), and set
 * `*ret_found`. Blocks for up to kvs_wait_ms() of `caller`. */
enum rpcrt_code etcd_own_read(struct kvs_etcd *etcd, struct rpcrt_ctx *caller,
                              const char *key, uint64_t revision,
                              struct common_error *ret_error,
                              struct kvs_header *ret_header, bool *ret_found);

/* Put an internal key with an empty value, or delete it, according to `kind`.
 * If `is_new` is set, write only if the key doesn't exist. Sets `*ret_done` to
 * true if anything changed. */
enum rpcrt_code etcd_own_write(struct kvs_etcd *etcd, const char *key,
                               enum kvs_op_kind kind, bool is_new,
                               struct common_error *ret_error, bool *ret_done);

/* -- snapshots: restore.c -------------------------------------------------- */

/* Perform one step of restoring a snapshot. Blocks until etcd replies. */
enum rpcrt_code etcd_restore(struct kvs_etcd *etcd,
                             const struct kvs_snapshot_step *step,
                             struct common_error *ret_error);

/* Return FAILED_PRECONDITION if a snapshot has been only partly restored into
 * the store, and otherwise the status of the read. */
enum rpcrt_code etcd_partial_check(struct kvs_etcd *etcd,
                                   struct common_error *ret_error);

/* -- leases ---------------------------------------------------------------- */

/* Return true if the lease record `value` belongs to the namespace `space`. */
bool etcd_lease_is_of(struct kvs_slice value, struct kvs_slice space);

/* -- the log: log.c -------------------------------------------------------- */

enum rpcrt_code etcd_log(struct kvs_engine *engine, struct kvs_log *log,
                         struct common_error *ret_error,
                         struct kvs_header *ret_header);

/* Find the oldest revision that etcd still has, by watching from revision 1,
 * and store it in `etcd->oldest`. Blocks as etcd_own_read() does. */
enum rpcrt_code etcd_oldest_fetch(struct kvs_etcd *etcd,
                                  const struct rpcrt_ctx *caller,
                                  struct common_error *ret_error);

#endif
