/*
 * Decides whether a child of fork() can use the library. It can if the parent
 * has no thread whose work or locks the child would miss. So if no object needs
 * threads, fork() first waits for those that are left, or stops them.
 */
#ifndef RPCRT_CORE_FORK_H
#define RPCRT_CORE_FORK_H

#include "core/error.h"
#include <pthread.h>
#include <stdbool.h>

/* The start of the error message in a child that can't use the library. */
#define RPCRT__FORKED "this process was forked from one that used rpcrt already"

/* True in such a child. It only changes while the process has a single
 * thread. */
extern bool rpcrt__forked;
extern const char *rpcrt__fork_text; /* the error message for such a process */

/* Return FAILED_PRECONDITION, and set the last error, if `rpcrt__forked` is
 * set. Otherwise return OK. */
enum rpcrt_code rpcrt__fork_check(void);

/* Install the fork() handlers, unless they are installed. */
void rpcrt__fork_watch(void);

/* Keep all later children from using the library. `text` is their static error
 * message, or NULL for the usual one. */
void rpcrt__fork_forbid(const char *text);

/* Count an object that needs threads. A child that is forked between these two
 * calls can't use the library. */
void rpcrt__fork_hold(void);
void rpcrt__fork_release(void);

/* Count a thread that fork() waits for. Call the first function before the
 * thread starts, and the second as its last step or if it fails to start. */
void rpcrt__fork_linger(void);
void rpcrt__fork_linger_end(void);

/* Make fork() wait until the calling thread is gone. Call this just before a
 * detached thread returns, because libc and OpenSSL take locks after that. */
void rpcrt__fork_note_exit(void);

/* Register the function that stops the threads which all native links share, or
 * NULL once they have stopped. A child can't use the library while one is
 * registered, so fork() calls it unless an object needs threads. */
void rpcrt__fork_set_stop(void (*stop)(void));

/* Keep children from inheriting `lock` locked. There can be one such lock.
 * Unlike a pthread_atfork() handler, this takes it after the waiting, so the
 * threads that are ending may need it. */
void rpcrt__fork_guard(pthread_mutex_t *lock);

/* Call these two around a free, and pass the first one's result to the second.
 * If the program has registered a fork handler before ours, that handler runs
 * while its thread holds the library's locks. In it, these release the locks
 * that a free needs, and prepare the fork again.
 * Anywhere else they do nothing. */
RPCRT_MUST_CHECK bool rpcrt__fork_pause(void);
void rpcrt__fork_resume(bool is_paused);

/* Wait until `is_done` returns true. Returns false if fork() has run out of
 * time. Only the function that stops threads may call this. */
bool rpcrt__fork_await(bool (*is_done)(void));

#endif
