/*
 * Lock assertions. A function marked [locked] may begin with
 * RPCRT__HOLDS(&object->lock), which aborts if the calling thread doesn't hold
 * that lock. Only sanitizer builds with glibc check this; in others it costs
 * nothing. Any build with glibc can ask whether it holds a lock.
 */
#ifndef RPCRT_CORE_LOCK_H
#define RPCRT_CORE_LOCK_H

#include <pthread.h>
#include <stdbool.h>

#ifdef __GLIBC__
/* Return this thread's id, as glibc records it in the owner field of a
 * mutex. */
static inline int
rpcrt__lock_thread(void)
{
    pthread_mutex_t own = PTHREAD_MUTEX_INITIALIZER;
    int thread;

    (void)pthread_mutex_lock(&own);
    thread = own.__data.__owner;
    (void)pthread_mutex_unlock(&own);
    (void)pthread_mutex_destroy(&own);
    return thread;
}
#endif

/* Return true if this thread is known to hold `lock`, as it may in a signal
 * handler. Only glibc records the owner. */
static inline bool
rpcrt__lock_is_mine(const pthread_mutex_t *lock)
{
#ifdef __GLIBC__
    int owner = __atomic_load_n(&lock->__data.__owner, __ATOMIC_RELAXED);

    return owner != 0 && owner == rpcrt__lock_thread();
#else
    (void)lock;
    return false;
#endif
}

#if defined(__GLIBC__) &&                                                      \
    (defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__))

#include <stdio.h>
#include <stdlib.h>

static inline void
rpcrt__lock_check(const pthread_mutex_t *lock, const char *function)
{
    if (lock->__data.__owner != rpcrt__lock_thread()) {
        (void)fprintf(stderr, "%s() was called without its lock\n", function);
        abort();
    }
}

#define RPCRT__HOLDS(lock) rpcrt__lock_check(lock, __func__)
#else
#define RPCRT__HOLDS(lock) ((void)0)
#endif

#endif
