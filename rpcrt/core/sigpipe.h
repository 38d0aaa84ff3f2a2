/*
 * Keeps a write from raising SIGPIPE: a log line must not end the program if the reader
 * of stderr has gone.
 */
#ifndef RPCRT_CORE_SIGPIPE_H
#define RPCRT_CORE_SIGPIPE_H

#include <errno.h>
#include <signal.h>
#include <time.h>

struct rpcrt__sigpipe {
    sigset_t only; /* SIGPIPE alone */
    sigset_t pending;
    sigset_t before;
};

static inline void
rpcrt__sigpipe_block(struct rpcrt__sigpipe *ret_saved)
{
    (void)sigemptyset(&ret_saved->only);
    (void)sigaddset(&ret_saved->only, SIGPIPE);
    (void)pthread_sigmask(SIG_BLOCK, &ret_saved->only, &ret_saved->before);
    (void)sigpending(&ret_saved->pending);
}

/* Discard the signal that a failed write has raised, and restore the mask. */
static inline void
rpcrt__sigpipe_restore(const struct rpcrt__sigpipe *saved, bool write_failed)
{
    static const struct timespec no_wait;

    if (write_failed && errno == EPIPE &&
        sigismember(&saved->pending, SIGPIPE) == 0) {
        (void)sigtimedwait(&saved->only, NULL, &no_wait);
    }
    (void)pthread_sigmask(SIG_SETMASK, &saved->before, NULL);
}

#endif
