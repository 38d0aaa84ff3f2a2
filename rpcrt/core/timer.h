/*
 * Timers, served by one thread for the whole process. The thread starts with
 * the first timer and ends with the last. A channel or a server uses one timer
 * for all its deadlines.
 */
#ifndef RPCRT_CORE_TIMER_H
#define RPCRT_CORE_TIMER_H

#include "core/clock.h"
#include "core/error.h"
#include "core/heap.h"
#include "core/list.h"
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/* A timer's callback. It runs on the timer thread without a lock, and must not
 * block without first calling rpcrt__timers_hand_off() or rpcrt__timers_guard(). It
 * returns its next due time, or RPCRT__NEVER. If an earlier time was set while it
 * ran, that time applies. */
typedef uint64_t rpcrt__timer_fn(void *arg, uint64_t now_ns);

struct rpcrt__timer {
    struct rpcrt__list node;
    rpcrt__timer_fn *fn;
    void *arg;
    uint64_t due_ns;
    struct rpcrt__heapnode alarm;
    bool running;
    atomic_bool poked;
};

/* Register a timer that is not yet due. Returns RESOURCE_EXHAUSTED if the timer
 * thread can't be started. */
enum rpcrt_code rpcrt__timer_init(struct rpcrt__timer *timer,
                                  rpcrt__timer_fn *fn, void *arg);

/* The initialiser for a static timer, which needs no rpcrt__timer_init() or
 * rpcrt__timer_fini(). It only runs while other timers keep the thread alive.
 * When the thread ends, it is called once more, with RPCRT__NEVER as the
 * time. */
#define RPCRT__TIMER_STATIC(function) {.fn = (function), .due_ns = RPCRT__NEVER}

/* Make a timer due at `due_ns`, unless it is already due earlier. Any thread
 * may call this, under any lock. Returns false if there is no timer thread to
 * run it. */
bool rpcrt__timer_set(struct rpcrt__timer *timer, uint64_t due_ns);

/* Make a timer due at once. This is async-signal-safe. */
void rpcrt__timer_poke(struct rpcrt__timer *timer);

/* Call this before blocking. If the caller is inside a timer's callback, as
 * some of the program's callbacks are, another thread takes over the other
 * timers. May be called under any lock. */
void rpcrt__timers_hand_off(void);

/* Call this before running the program's code, which may block without telling us. It
 * is like rpcrt__timers_hand_off(), but takes effect only if the timer's callback is
 * still running up to 10 ms later. Neither has an effect if no thread can start. */
void rpcrt__timers_guard(void);

/* Unregister a timer, waiting for its callback if that is running. Must not be
 * called from the callback, or under a lock that the callback takes. */
void rpcrt__timer_fini(struct rpcrt__timer *timer);

/* Return true if a timer's callback is running, unless this thread is in one.
 * Call this after rpcrt__timers_before_fork(). */
bool rpcrt__timers_are_busy(void);

/* The fork() handlers. A child keeps the timers, and starts a new timer thread
 * when one of them is set. */
void rpcrt__timers_before_fork(void);
void rpcrt__timers_after_fork(bool child);

#endif
