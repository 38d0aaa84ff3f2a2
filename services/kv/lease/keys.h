/*
 * Leases as the store holds them: records under internal keys, which model.h
 * describes.
 */
#ifndef KV_LEASE_KEYS_H
#define KV_LEASE_KEYS_H

#include "kv/store/engine.h"

/* The record of a lease. */
struct kvs_lease_record {
    uint64_t id;
    uint32_t ttl_ms;
    struct kvs_slice space; /* the name of the lease's namespace */
};

/* Return OK if `ttl_ms` is within the limits for a lease, and INVALID_ARGUMENT
 * otherwise. */
enum rpcrt_code kvs_lease_check(uint32_t ttl_ms,
                                struct common_error *ret_error);

/* Set and return the NOT_FOUND error for a lease that doesn't exist or has
 * ended. */
enum rpcrt_code kvs_lease_not_found(uint64_t id,
                                    struct common_error *ret_error);

/* A transaction that creates a lease, with buffers for its key and value. */
struct kvs_lease_txn {
    struct kvs_txn txn;
    struct kvs_op op;
    uint8_t key[KVS_LEASE_ID_SIZE];
    uint8_t value[KVS_LEASE_TIME_SIZE + KVS_NAMESPACE_SIZE_MAX];
};

/* Build the transaction that writes `record`. It points into itself, so don't
 * move it afterwards. */
void kvs_lease_txn_init(struct kvs_lease_txn *txn,
                        const struct kvs_lease_record *record);

/* Decode a lease's record, which borrows the entry's bytes. Returns false if
 * the key or value has the wrong size. */
bool kvs_lease_record_read(const struct kvs_entry *entry,
                           struct kvs_lease_record *ret_record);

/* Visit the entries of all leases, in all namespaces. Returns as
 * kvs_engine_scan() does. */
enum rpcrt_code kvs_lease_keys_each(struct kvs_engine *engine,
                                    kvs_visit_fn *visit, void *arg,
                                    struct common_error *ret_error);

/* Count the keys attached to a lease. Many keys are counted in several scans,
 * so concurrent changes may be missed. Returns as kvs_engine_scan() does. */
enum rpcrt_code kvs_lease_keys_count(struct kvs_engine *engine, uint64_t id,
                                     struct common_error *ret_error,
                                     struct kvs_header *ret_header,
                                     uint64_t *ret_n_keys);

#endif
