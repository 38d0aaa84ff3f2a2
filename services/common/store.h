/*
 * A service's access to the key-value store. Records are protobuf messages
 * under text keys. A struct common_work, called a work, batches reads and then
 * commits changes atomically:
 *
 *    work = common_work_new(store, ctx, NULL)
 *    common_read(work, key, &type, &record) ...   then common_read_now(work)
 *    common_expect(work, &record) ...             what must be unchanged
 *    common_put(work, key, message) ...           then common_commit(work)
 *    common_work_free(work)
 *
 * Errors are sticky: after a failure, later operations on the work do nothing
 * and return the same code. So only the results of common_read_now() and
 * common_commit() need checking. The exception is ABORTED, after which the work
 * can be used for another attempt.
 *
 * A commit takes effect at most once, unless a key that it created is deleted
 * before a duplicate arrives. Every commit with a put changes a record that it
 * expects, so a duplicate fails its expectations; a commit that only deletes
 * counts as idempotent. If the reply is lost, the commit is resent unchanged; a
 * read would prove nothing, because the first request may still be in transit.
 * All values of one commit end with the same random mark (a fixed64 field with
 * number 15000, which no message uses). When a resent commit fails its
 * expectations, the mark shows whether its own earlier attempt succeeded.
 */
#ifndef SERVICES_COMMON_STORE_H
#define SERVICES_COMMON_STORE_H

#include "common/error.h"

#include <protobuf-c/protobuf-c.h>
#include <rpcrt/ctx.h>
#include <rpcrt/rpcrt.h>
#include <stdbool.h>
#include <stdint.h>

/* The most keys in one read or one commit, which is the limit of Txn in
 * kv.proto. */
#define COMMON_OPERATIONS_MAX 128u

/* -- the connection -------------------------------------------------------- */

struct common_store_options {
    const char *address;
    const struct rpcrt_tls *tls; /* for tls+tcp:// */
    const char *token_file; /* its first line is the token; NULL: no token */
    /* The timeout of a work's attempts, which doubles whenever one times out; 0: 2000. */
    uint32_t try_ms;
    uint32_t patience_ms; /* How long a read or commit is retried; 0: 10000. */
};

struct common_store;

/* Create a client for the store. It connects on first use, and any thread may
 * use it. Returns OK, RESOURCE_EXHAUSTED, or INVALID_ARGUMENT or
 * FAILED_PRECONDITION with a message that names the address or file. */
enum rpcrt_code common_store_open(const struct common_store_options *options,
                                  struct common_error *ret_error,
                                  struct common_store **ret_store);

/* Return the store's channel, so that interceptors can be added before its
 * first use. */
struct rpcrt_channel *common_store_channel(const struct common_store *store);

/* Return the timeout of a work's first attempt. */
uint32_t common_store_try_ms(const struct common_store *store);

/* Free `store`, which may be NULL. Free every struct common_work first. */
void common_store_close(struct common_store *store);

/* Make all current and future requests fail with CANCELLED, at shutdown. Blocks
 * until no request is in flight. Any thread may call this. */
void common_store_stop(struct common_store *store);

/* Return true if the store replies to a small read within `patience_ms`.
 * RESOURCE_EXHAUSTED and CANCELLED also count as reachable, but other errors,
 * such as a rejected token, don't. */
bool common_store_reachable(struct common_store *store, uint32_t patience_ms);

/* Counts of the requests sent, and of those among them that were commits. */
struct common_store_stats {
    uint64_t requests;
    uint64_t changes;
    uint64_t repeats; /* commits resent because a reply was lost */
};
void common_store_get_stats(const struct common_store *store,
                            struct common_store_stats *ret_stats);

/* -- units of work --------------------------------------------------------- */

struct common_work;

/*
 * Create a work, which only one thread may use at a time. Returns NULL if out
 * of memory.
 *
 *  ctx      the call being served. Its deadline, cancellation and call id
 *           apply, and records are allocated in its memory, so the reply can
 *           point to them. If NULL, the memory is freed with the work.
 *  call_id  identifies the work in logs if `ctx` is NULL; may be NULL
 */
struct common_work *common_work_new(struct common_store *store,
                                    struct rpcrt_ctx *ctx, const char *call_id);
void common_work_free(struct common_work *work);

/* Override the store's `patience_ms` for this work. It must be at least 1. */
void common_work_set_patience(struct common_work *work, uint32_t patience_ms);

/*
 * Return the work's error code or message; OK and "" if it hasn't failed. Any
 * work may fail with:
 *
 *    UNAVAILABLE         no reply within `patience_ms`, or the reply came
 *                        from a different store than before
 *    DEADLINE_EXCEEDED   the deadline of the call being served has passed
 *    CANCELLED           that call was cancelled, or the program is stopping
 *    RESOURCE_EXHAUSTED  out of memory, or the store is full; nothing changed
 *    DATA_LOSS           a record can't be decoded; the message names its key
 *    INTERNAL            these functions were misused, or the store returned
 *                        another error, such as for a wrong token
 */
enum rpcrt_code common_work_code(const struct common_work *work);
const char *common_work_message(const struct common_work *work);

/* Return the work's error message in a form for clients, which doesn't reveal
 * the store's address. */
const char *common_work_client_message(const struct common_work *work);

/* Copy the work's error to `ret_error`, prefixed with `what`, such as "reading
 * the shop's record". Returns the error code. */
enum rpcrt_code common_work_error(const struct common_work *work,
                                  const char *what,
                                  struct common_error *ret_error);

/* Fail `ctx` with the work's error. The client gets
 * common_work_client_message(), and the log gets the full message. Returns the
 * error code. */
enum rpcrt_code common_work_fail(const struct common_work *work,
                                 struct rpcrt_ctx *ctx);

/* Allocate zeroed memory that lives as long as the work's records. If out of
 * memory, fails the work and returns NULL. */
void *common_work_alloc(struct common_work *work, size_t size);
char *common_work_format(struct common_work *work, const char *format, ...)
    RPCRT_PRINTF(2, 3);

/* -- reading --------------------------------------------------------------- */

/* A key and its decoded value. */
struct common_record {
    const char *key;
    const ProtobufCMessage *message; /* NULL if the key doesn't exist */
    uint64_t revision; /* revision of the last write; 0: the key doesn't
                          exist */
};

/*
 * Queue a key to be read by the next common_read_now().
 *
 *  key         copied. NULL, which common_work_format() returns if out of
 *              memory, fails the work.
 *  type        the value's message type; DATA_LOSS if decoding fails
 *  ret_record  cleared now, and filled by common_read_now(); must stay valid
 *              until then
 */
void common_read(struct common_work *work, const char *key,
                 const ProtobufCMessageDescriptor *type,
                 struct common_record *ret_record);

/* Queue a read like common_read(), for a key that probably doesn't exist, such
 * as a new id. The first attempt of common_work_try() may assume that the key
 * is absent. */
void common_read_new(struct common_work *work, const char *key,
                     const ProtobufCMessageDescriptor *type,
                     struct common_record *ret_record);

/* Read all queued keys at one revision, in one round trip, unless the first
 * attempt of common_work_try() takes them from the cache. Returns the work's
 * error code. */
enum rpcrt_code common_read_now(struct common_work *work);

/* A range of keys for common_scan(). */
struct common_span {
    const char *first; /* the first key, or a prefix */
    const char *end;   /* exclusive; NULL: all keys with the prefix `first` */
    const char *after; /* If not NULL, resume after this key, or before it if
                          `reverse` is set. */
    bool reverse;
    bool keys_only;    /* messages stay NULL */
    uint32_t limit;    /* 1 to 1000 */
    uint64_t revision; /* revision to read at, from an earlier page; 0: the
                          latest */
};

struct common_page {
    struct common_record *records;
    size_t n_records;
    bool more;
    uint64_t revision; /* the revision at which the page was read */
};

/* Read one page of the records in `span`. Returns the work's error code, which
 * is OUT_OF_RANGE if the store no longer has `span->revision`. */
enum rpcrt_code common_scan(struct common_work *work,
                            const struct common_span *span,
                            const ProtobufCMessageDescriptor *type,
                            struct common_page *ret_page);

/* common_work_store_id() returns the id of the store that was read, or ""
 * before the first reply, for use in data that outlives the work, such as page
 * tokens. After common_work_expect_store(), requests to any other store fail
 * with OUT_OF_RANGE. */
const char *common_work_store_id(const struct common_work *work);
void common_work_expect_store(struct common_work *work, const char *store_id);

/* Return the size of a record's stored value, or encode the value, for a
 * transaction that isn't built with a work. The value's mark is zero, so it
 * matches no commit. */
size_t common_record_size(const ProtobufCMessage *message);
void common_record_pack(const ProtobufCMessage *message, uint8_t *ret_value);

/* -- changing -------------------------------------------------------------- */

/* Make the next commit conditional on `record` being unchanged since it was
 * read: it has the same revision, or still doesn't exist. */
void common_expect(struct common_work *work,
                   const struct common_record *record);
/* Make the next commit conditional on `key` not existing. The key needn't have
 * been read. */
void common_expect_absent(struct common_work *work, const char *key);

/*
 * Queue a write for the next commit. `key` and `message` are copied, and a NULL
 * `message` writes a key without content.
 *
 * A resent commit looks for its mark in the first record put. So put first the
 * record that is least likely to be overwritten or deleted, such as that of an
 * idempotency key.
 */
void common_put(struct common_work *work, const char *key,
                const ProtobufCMessage *message);
void common_delete(struct common_work *work, const char *key);

/*
 * Apply all queued puts and deletes atomically, if all expectations hold. A
 * commit with a put must put or delete a record that it expects. Without any
 * put or delete, the expectations aren't checked.
 *
 * Returns OK, or ABORTED if an expectation failed: read again and retry with
 * the same work. After ABORTED nothing has changed, unless a reply was lost and
 * either the first record put has since been overwritten or deleted, or the
 * commit had no put. The next read shows the changes in those cases.
 *
 * Returns UNAVAILABLE, DEADLINE_EXCEEDED or CANCELLED if no reply came in time.
 * The commit may then have been applied, or may be applied later, or never.
 */
enum rpcrt_code common_commit(struct common_work *work);

/* Return the revision of the last successful commit, which is also the revision
 * of every record that it put. */
uint64_t common_work_revision(const struct common_work *work);

/* After a successful commit, return true if a duplicate may still be in transit.
 * Rewriting any record that the commit expected makes that duplicate fail. */
bool common_commit_may_repeat(const struct common_work *work);

/* -- read-modify-write ----------------------------------------------------- */

/*
 * Back off before retrying after a conflict. The delay is random, and its limit
 * grows with each retry to about 50 ms:
 *
 *    do {
 *        code = change_try(work);
 *    } while (code == RPCRT_ABORTED && common_retry(ctx, &tries));
 *
 * `*tries` starts at 0, and is incremented here. Returns false after too many
 * retries, and then sets ABORTED with a message on `ctx`, unless `ctx` is NULL.
 */
bool common_retry(struct rpcrt_ctx *ctx, unsigned *tries);

typedef enum rpcrt_code common_update_fn(struct common_work *work, void *arg,
                                         struct common_error *ret_error);

/*
 * Run `fn`, which ends in a commit, with a new work that belongs to no call.
 * Run it again while it returns ABORTED, as often as common_retry() allows.
 * `call_id` identifies the work in logs.
 *
 * Returns the last result of `fn`, or RESOURCE_EXHAUSTED if out of memory.
 */
enum rpcrt_code common_store_update(struct common_store *store,
                                    const char *call_id, common_update_fn *fn,
                                    void *arg, struct common_error *ret_error);

/* Clear the error that an attempt has set on `ctx`, which may be NULL, so that
 * it doesn't outlast the next attempt. common_retry() and common_work_try() do
 * this before they repeat one. */
void common_failure_clear(struct rpcrt_ctx *ctx);

typedef enum rpcrt_code common_try_fn(void *arg);

/*
 * Run `fn`, which ends in a commit on `work`. While it returns ABORTED because
 * of a conflict, retry up to 50 times after short random delays.
 *
 * The first attempt is optimistic: common_read_now() sends no request if the
 * cache has all the queued keys, and the next commit also expects those cached
 * records to be current. If no commit confirms them, for example because `fn`
 * rejects the request, `fn` runs again with fresh records. So the result is the
 * same as without the cache, but the commit may be the only request.
 *
 * Each run of `fn` must replace the output of the previous run. Returns the
 * last result of `fn`. After too many retries, that is ABORTED, which is also
 * set on the work's `ctx`.
 */
enum rpcrt_code common_work_try(struct common_work *work, common_try_fn *fn,
                                void *arg);

/* Cache the records that `work` reads and writes, for later use by
 * common_work_try(). Does nothing if `work` is NULL. */
void common_work_use_cache(struct common_work *work);

#endif
