/*
 * A cache of TLS sessions, limited in bytes and in time. It treats their contents as opaque. Any
 * thread may call these functions.
 */
#ifndef RPCRT_TLS_MBEDTLS_CACHE_H
#define RPCRT_TLS_MBEDTLS_CACHE_H

#include "core/idmap.h"
#include "core/list.h"

#include <pthread.h>

/* A key must be random or a hash, because its first bytes choose the bucket. */
#define RPCRT__TLS_KEY_SIZE 32u
/* Enough for about 10,000 clients with EC certificates. */
#define RPCRT__TLS_CACHE_SIZE_MAX (16u << 20)

enum rpcrt__tls_part {
    RPCRT__TLS_STATE,       /* from mbedtls_ssl_session_save(); secret */
    RPCRT__TLS_CERTIFICATE, /* the peer's, in DER; empty if it showed none */
    RPCRT__TLS_NAME,        /* the peer's common name, with its NUL */
    RPCRT__TLS_SERIALS,     /* issuers and serial numbers of the peer's chain,
                               for revocation checks */
    RPCRT__TLS_PARTS
};

struct rpcrt__tls_bytes {
    const uint8_t *bytes;
    size_t size;
};

struct rpcrt__tls_session {
    uint8_t key[RPCRT__TLS_KEY_SIZE];
    unsigned epoch; /* the cache's, when the session's connection began */
    uint64_t expires_ns;
    int64_t not_before_s; /* start of the period in which the peer's whole chain
                             is valid */
    int64_t not_after_s;
    bool is_1_3;
    struct rpcrt__tls_bytes parts[RPCRT__TLS_PARTS];
};

struct rpcrt__tls_cache {
    pthread_mutex_t lock; /* guards all fields below */
    struct rpcrt__idmap by_key;
    struct rpcrt__list by_age; /* oldest first */
    size_t size;
    unsigned epoch; /* counts the clearings */
};

void rpcrt__tls_cache_init(struct rpcrt__tls_cache *cache);
void rpcrt__tls_cache_fini(struct rpcrt__tls_cache *cache);

/* Wipe and free all sessions, and begin a new epoch. */
void rpcrt__tls_cache_clear(struct rpcrt__tls_cache *cache);

unsigned rpcrt__tls_cache_epoch(struct rpcrt__tls_cache *cache);

/* Store a copy of a session, in place of any other with its key. Evicts the oldest sessions if
 * they have expired or the cache is full. Returns false if there is no memory, or the session
 * is of an earlier epoch: a handshake that overlaps a clearing must not outlive it. */
bool rpcrt__tls_cache_put(struct rpcrt__tls_cache *cache,
                          const struct rpcrt__tls_session *session,
                          uint64_t now_ns);

/* Return a copy of a session. Returns NULL if it is absent or has expired, or if there is no
 * memory. */
struct rpcrt__tls_session *
rpcrt__tls_cache_get(struct rpcrt__tls_cache *cache,
                     const uint8_t key[RPCRT__TLS_KEY_SIZE], uint64_t now_ns);

void rpcrt__tls_cache_remove(struct rpcrt__tls_cache *cache,
                             const uint8_t key[RPCRT__TLS_KEY_SIZE]);

/* Wipe and free a result of rpcrt__tls_cache_get(). NULL does nothing. */
void rpcrt__tls_session_free(struct rpcrt__tls_session *session);

#endif
