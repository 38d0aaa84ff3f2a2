/*
 * The functions that librpcrt offers to a transport library built from the same
 * source tree: the allocator and threads. Such a library links its own copies of
 * the stateless parts of core/ and wire/.
 */
#ifndef RPCRT_CORE_HOST_H
#define RPCRT_CORE_HOST_H

#include "core/error.h"
#include "core/thread.h"
#include <pthread.h>

/* Raise this whenever a struct changes here, in server/host.h or in a link.h. */
#define RPCRT__HOST_VERSION 36u

struct rpcrt__tls_engine;

/* The result of rpcrt_transport_host(). Every static client contains these
 * functions, because it may load librpcrt-http. */
struct rpcrt__host {
    void *(*alloc)(size_t size);
    void *(*calloc)(size_t n, size_t size);
    void (*free)(void *block);
    void *(*alloc_large)(size_t size);
    void (*free_large)(void *block, size_t size);
    bool (*thread_start)(pthread_t *ret_thread, void *(*run)(void *arg),
                         void *arg, enum rpcrt__thread_kind kind);
    void (*thread_serves_channels)(void);
    unsigned (*count_cores)(void); /* see core/cgroup.h */
    enum rpcrt_code (*last_error_set)(const struct rpcrt__error *error);
    /* Choose the TLS engine; see rpcrt__tls_use() in tls/identity.h. */
    enum rpcrt_code (*tls_use)(const struct rpcrt__tls_engine *engine);
};

#endif
