/*
 * Builds a key-value transaction that takes effect at most once, however often
 * it is sent.
 *
 * The transaction must expect something that it changes itself, so that it
 * can't succeed twice. To learn the result of an attempt that got no reply,
 * repeat it unchanged. A read would prove nothing, because the attempt may
 * still be in flight. If an earlier attempt succeeded, the repeat's
 * expectations fail, and its `otherwise` reads let the caller recognise that.
 */
#ifndef RPCRT_ACTOR_TXN_H
#define RPCRT_ACTOR_TXN_H

#include <kv/v1/kv.client.h>
#include <stdbool.h>

/* The store's limit on a transaction's compares, and on the operations in each
 * branch. */
#define RPCRT__TXN_MAX 128u

/* The store's limits, in bytes: for one value, and for all keys and values of a
 * transaction. */
#define RPCRT__VALUE_BYTES_MAX (1u << 20)
#define RPCRT__TXN_BYTES_MAX (2u << 20)

struct rpcrt__txn {
    Kv__V1__TxnRequest request;
    ProtobufCAllocator
        *memory; /* allocates the request's parts; must outlive the
                    transaction */
    bool failed; /* a part couldn't be added: out of memory, or over the
                    limit */
};

/* Initialise an empty transaction. */
void rpcrt__txn_init(struct rpcrt__txn *txn, ProtobufCAllocator *memory);

/* The functions below borrow keys and values. On failure they set
 * `txn->failed`, and return NULL if they have a result. */

/* Add a compare that expects `target` of a key to equal `revision`. The caller
 * may change the returned compare to expect something else. */
Kv__V1__Compare *rpcrt__txn_expect(struct rpcrt__txn *txn,
                                   ProtobufCBinaryData key,
                                   Kv__V1__Compare__TargetCase target,
                                   uint64_t revision);

/* Add a write that happens if all compares succeed. */
Kv__V1__PutRequest *rpcrt__txn_put(struct rpcrt__txn *txn,
                                   ProtobufCBinaryData key,
                                   ProtobufCBinaryData value);
/* Add a deletion that happens if all compares succeed. */
void rpcrt__txn_delete(struct rpcrt__txn *txn, ProtobufCBinaryData key);

/* Add a read of a key, which sees the value from before the transaction. With
 * `otherwise`, it happens if a compare fails, and without it if all succeed. */
Kv__V1__RangeRequest *rpcrt__txn_read(struct rpcrt__txn *txn,
                                      ProtobufCBinaryData key, bool otherwise);

/* Return true if a transaction exceeds the store's size limits. */
bool rpcrt__txn_is_too_large(const struct rpcrt__txn *txn);

/* Return true if a reply has a header and a result for every read, and
 * otherwise fits the request. A reply from something else at the store's
 * address, such as a proxy, may not. */
bool rpcrt__txn_reply_is_complete(const struct rpcrt__txn *txn,
                                  const Kv__V1__TxnReply *reply);

/*
 * Decide whether to repeat a transaction after an attempt that got no complete
 * reply.
 *
 *  changes    true if the transaction has writes
 *  uncertain  set if this attempt may have taken effect; never cleared
 *
 * Returns true after a temporary failure or a conflict with other writers.
 * After other errors it returns `*uncertain`, but false if the store finds the
 * transaction invalid, or if the store or revision no longer exists.
 */
bool rpcrt__txn_should_retry(const struct rpcrt_call *call, bool changes,
                             bool *uncertain);

/* The RetryInfo of a store that is merely full, which is no estimate. This repeats
 * core/busy.h, because this file may use only the public headers. */
#define RPCRT__TXN_BUSY_MS 997u

/* Return the pause before that repeat: `backoff_ms`, or longer if the failure's
 * RetryInfo asks for it, up to a minute. */
uint32_t rpcrt__txn_pause_ms(const struct rpcrt_call *call,
                             uint32_t backoff_ms);

#endif
