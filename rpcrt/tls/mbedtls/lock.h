/*
 * The lock around mbedTLS. mbedTLS protects its shared state only if it was
 * built with MBEDTLS_THREADING_C, which is off by default. With that option
 * these functions do nothing, except with PSA before 3.6.
 *
 * The shared state is:
 *
 *  - keys. An RSA operation updates the key's blinding values, and the first
 *    verification with a CA's key caches a value in that key.
 *  - tables that are filled at their first use.
 *  - PSA's key store and random generator. With PSA, each connection's record
 *    keys are in that store too, so even reading and writing need the lock.
 *    mbedTLS 3.6 uses PSA for TLS 1.3 handshakes and tickets even if its
 *    records don't.
 *
 * Our cache of sessions has a lock of its own.
 *
 * While holding the lock, call only mbedTLS, that cache and the wire's
 * non-blocking functions.
 */
#ifndef RPCRT_TLS_MBEDTLS_LOCK_H
#define RPCRT_TLS_MBEDTLS_LOCK_H

#include "tls/mbedtls/compat.h"

#include <pthread.h>

/* Before 3.6, PSA has no locks even with MBEDTLS_THREADING_C. */
#if defined(MBEDTLS_THREADING_C) &&                                            \
    (!RPCRT__TLS_PSA || MBEDTLS_VERSION_NUMBER >= 0x03060000)
#define RPCRT__TLS_THREAD_SAFE 1
#else
#define RPCRT__TLS_THREAD_SAFE 0
#endif

extern pthread_mutex_t rpcrt__tls_mutex;

/* Lock for a handshake step, or to parse, check or free keys, certificates and connections. */
static inline void
rpcrt__tls_lock(void)
{
    if (!RPCRT__TLS_THREAD_SAFE) {
        (void)pthread_mutex_lock(&rpcrt__tls_mutex);
    }
}

static inline void
rpcrt__tls_unlock(void)
{
    if (!RPCRT__TLS_THREAD_SAFE) {
        (void)pthread_mutex_unlock(&rpcrt__tls_mutex);
    }
}

/* Lock for a call that uses only one connection's keys, such as a read, a write or an alert. */
static inline void
rpcrt__tls_lock_records(void)
{
    if (RPCRT__TLS_PSA) {
        rpcrt__tls_lock();
    }
}

static inline void
rpcrt__tls_unlock_records(void)
{
    if (RPCRT__TLS_PSA) {
        rpcrt__tls_unlock();
    }
}

#endif
