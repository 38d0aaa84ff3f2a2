/*
 * Makes a thread send its held calls (client/calls/hold.h) before it waits. Every wait
 * that a program's thread can reach either uses rpcrt__send_or_wait(), or first
 * calls rpcrt_queue_send_held(), without a channel's, queue's or server's lock.
 */
#ifndef RPCRT_CORE_HELD_H
#define RPCRT_CORE_HELD_H

#include "core/wait.h"
#include <rpcrt/queue.h>

/* Record that this thread holds calls, which `send` sends. */
void rpcrt__held_set(void (*send)(void));

/* Send this thread's held calls, releasing `lock` meanwhile. Returns false,
 * without releasing it, if there are none. */
bool rpcrt__held_send(pthread_mutex_t *lock);

/* Wait as rpcrt__cond_wait() does. If this thread holds calls, send them
 * instead, which the caller sees as a spurious wake-up. */
bool rpcrt__send_or_wait(pthread_cond_t *cond, pthread_mutex_t *lock,
                         uint64_t end_ns);

#endif
