/*
 * Runs nng's tasks, which are the callbacks of its aios. Queued tasks run on
 * the poller's threads or on one that waits for them, and others on the calling
 * thread, as in rpcrt__nng_send(). nng's own taskq.c isn't linked: tasks.c
 * implements its functions instead.
 */
#ifndef RPCRT_NATIVE_NNG_OWN_TASKS_H
#define RPCRT_NATIVE_NNG_OWN_TASKS_H

#include <stdbool.h>

/* Set up the task queue, after rpcrt__poller_init(). Returns 0 or an nng
 * error. */
int rpcrt__tasks_init(void);

/* Undo rpcrt__tasks_init(), while there are no tasks. Returns true. */
bool rpcrt__tasks_stop(void);

#endif
