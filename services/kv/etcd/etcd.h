/*
 * An engine that keeps the store in an etcd cluster, using etcd's gRPC API
 * (rpc.proto). It stores no data locally, so any number of servers can share
 * one cluster, and they act as one store.
 *
 * Each key in etcd is a prefix followed by a full key, as defined in model.h.
 * Keys outside the prefix are left alone. Revisions are etcd's own, so they
 * have gaps if other programs use the cluster. Leases are etcd's too: see
 * api/lease_etcd.c.
 *
 *   etcd.c         opening, status, and the maintenance left to etcd
 *   call.c         calls, and their headers
 *   errors.c       what each error means for a write
 *   read.c         paged reads
 *   write.c        transactions, and the rules that etcd doesn't enforce
 *   txn_request.c  translation of transactions into etcd's requests
 *   log.c          the change log, for the watch hub
 *   restore.c      restoring a snapshot into etcd
 */
#ifndef KV_ETCD_H
#define KV_ETCD_H

#include "common/flags.h"
#include "kv/store/engine.h"

#include <rpcrt/channel.h>
#include <rpcrt/server.h>
#include <rpcrt/tls.h>

struct kvs_etcd;

#define KVS_ETCD_PREFIX "kvd/"
#define KVS_ETCD_PREFIX_SIZE_MAX 128u

struct kvs_etcd_flags {
    const char *address; /* the members' addresses, separated by commas; NULL:
                            --etcd wasn't given */
    const char *prefix;  /* NULL: KVS_ETCD_PREFIX */
    struct rpcrt_tls tls;
    /* Called with the channel before its first call, to add instrumentation.
     * Returns false if out of memory. May be NULL. */
    bool (*watch)(void *arg, struct rpcrt_channel *channel);
    /* Called with a warning for the log. May be NULL. */
    void (*warn)(void *arg, const char *line);
    void *arg; /* for both callbacks */
};

/* The etcd entries for kvd's flag table. */
#define KVS_ETCD_FLAGS(flags)                                                  \
    COMMON_TEXT_FLAG("etcd", "ADDRESSES",                                      \
                     "Connect to these etcd members, separated by commas:\n"   \
                     "grpc://HOST:2379 or grpcs://HOST:2379.",                 \
                     &(flags)->address),                                       \
        COMMON_TEXT_FLAG(                                                      \
            "etcd-prefix", "PREFIX",                                           \
            "Keep the store's keys in etcd under PREFIX (" KVS_ETCD_PREFIX     \
            ").",                                                              \
            &(flags)->prefix),                                                 \
        COMMON_TEXT_FLAG("etcd-tls-ca", "FILE",                                \
                         "Verify etcd with these CA certificates (PEM).",      \
                         &(flags)->tls.ca_file),                               \
        COMMON_TEXT_FLAG("etcd-tls-cert", "FILE",                              \
                         "Present this certificate to etcd (PEM).",            \
                         &(flags)->tls.cert_file),                             \
        COMMON_TEXT_FLAG("etcd-tls-key", "FILE",                               \
                         "Use this private key for that certificate (PEM).",   \
                         &(flags)->tls.key_file)

/* Validate the flags. Returns NULL if they are valid, or an error message. */
const char *kvs_etcd_flags_check(const struct kvs_etcd_flags *flags);

/*
 * Open the store in an etcd cluster, creating it if necessary. Retries for
 * about ten seconds while etcd is unavailable. The caller closes the engine.
 *
 * Returns OK; INVALID_ARGUMENT for a bad address; FAILED_PRECONDITION if a
 * restore is incomplete; or another error, such as UNAVAILABLE, which names the
 * member, if etcd doesn't reply.
 */
enum rpcrt_code kvs_etcd_open(const struct kvs_etcd_flags *flags,
                              struct common_error *ret_error,
                              struct kvs_engine **ret_engine);

/* Return the etcd engine that `engine` is or wraps, or NULL if there is
 * none. */
struct kvs_etcd *kvs_etcd_of(struct kvs_engine *engine);

/* Close the etcd watches and stop reporting changes. Call this before closing
 * the watch hub, once it has no watchers. `etcd` may be NULL. */
void kvs_etcd_stop_log(struct kvs_etcd *etcd);

#endif
