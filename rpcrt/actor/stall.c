#include "actor/stall.h"

#include "actor/outbox.h"
#include "core/clock.h"
#include "core/lock.h"
#include "core/thread.h"
#include "text/phrases.h"
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* The least time between two lines about one process. */
#define QUIET_NS (60000 * RPCRT__MS)
/* A longer pause between two attempts ends a streak. A lane's backoff is shorter. */
#define PAUSE_NS (5000 * RPCRT__MS)
/* The time that a stopping process gets to hand over its actors. It may spend most of
 * that waiting for their running turns. */
#define HANDOVER_MS 3000u
#define STDERR_POLL_MS 100

/* -- the thread ------------------------------------------------------------ */

/* Print the line once stderr has room, so that shutdown needn't wait for a reader. */
static void
print(struct rpcrt__stall_log *log)
{
    struct pollfd out = {.fd = fileno(stderr), .events = POLLOUT};

    while (out.fd >= 0 && poll(&out, 1, STDERR_POLL_MS) == 0) {
        if (atomic_load(&log->is_ending)) {
            return;
        }
    }
    rpcrt__report_misuse(log->line);
}

static void *
thread_main(void *arg)
{
    struct rpcrt_actors *actors = arg;
    struct rpcrt__stall_log *log = &actors->stall_log;

    rpcrt__thread_name("rpcrt:log");
    if (actors->options.log != NULL) {
        actors->options.log(actors->options.log_arg, RPCRT_LOG_ERROR,
                            log->line);
    } else {
        print(log);
    }
    atomic_store(&log->is_busy, false);
    return NULL;
}

/* [locked] Log a line unless it is earlier than `*quiet_ns`, and then advance that. */
static void report(struct rpcrt_actors *actors, uint64_t *quiet_ns,
                   const char *format, ...) RPCRT_PRINTF(3, 4);

static void
report(struct rpcrt_actors *actors, uint64_t *quiet_ns, const char *format, ...)
{
    struct rpcrt__stall_log *log = &actors->stall_log;
    uint64_t now_ns = rpcrt__now_ns();
    va_list args;

    RPCRT__HOLDS(&actors->lock);
    if (now_ns < *quiet_ns || atomic_load(&log->is_busy)) {
        return;
    }
    /* A join could wait for the destructors of the program's thread-local data. */
    if (log->has_thread) {
        (void)pthread_detach(log->thread);
    }
    va_start(args, format);
    (void)rpcrt__text_format(log->line, sizeof log->line, format, args);
    va_end(args);
    atomic_store(&log->is_busy, true);
    log->has_thread = rpcrt__thread_start(&log->thread, thread_main, actors,
                                          RPCRT__THREAD_LASTING);
    if (log->has_thread) {
        *quiet_ns = now_ns + QUIET_NS;
    } else {
        atomic_store(&log->is_busy, false);
    }
}

bool
rpcrt__stall_is_logging(struct rpcrt_actors *actors)
{
    const struct rpcrt__stall_log *log = &actors->stall_log;
    bool is_logging;

    pthread_mutex_lock(&actors->lock);
    is_logging = log->has_thread && pthread_equal(log->thread, pthread_self());
    pthread_mutex_unlock(&actors->lock);
    return is_logging;
}

void
rpcrt__stall_fini(struct rpcrt_actors *actors)
{
    struct rpcrt__stall_log *log = &actors->stall_log;

    atomic_store(&log->is_ending, true);
    if (log->has_thread) {
        (void)pthread_join(log->thread, NULL);
    }
}

/* -- failed deliveries ----------------------------------------------------- */

/* Return true if the error of `call` has `phrase`. Only that distinguishes the errors of
 * the service Node from those of the program's interceptors. */
static bool
says(const struct rpcrt_call *call, const char *phrase)
{
    return strstr(rpcrt_call_message(call), phrase) != NULL;
}

static const char *
remedy_for(const struct rpcrt_call *call)
{
    if (says(call, RPCRT__SAYS_NOT_A_MEMBER)) {
        return "Check that the process at that address has started its actors, "
               "with the same store and system name";
    }
    if (says(call, RPCRT__SAYS_NOT_THE_HOST)) {
        return "Check that each process can reach the store, and gives "
               "rpcrt_actors_start() an address of its own";
    }
    switch (rpcrt_call_origin(call)) {
    case RPCRT_ORIGIN_HANDLER:
        return "Its interceptors must admit \"/rpcrt.actor.v1.Node/\" without "
               "a token";
    case RPCRT_ORIGIN_RUNTIME:
        return "Check that the server at that address is the actors', and that "
               "its limits admit the message";
    default:
        return "Check that this process can reach that address, and with TLS, "
               "the certificates of both and the actors' option `tls`";
    }
}

/* Return true for a refusal that no restart explains. A process that is starting also
 * denies access, because it has yet to read the secret. */
static bool
is_denied(const struct rpcrt_call *call)
{
    enum rpcrt_code code = rpcrt_call_code(call);

    return code == RPCRT_UNAUTHENTICATED ||
           (code == RPCRT_PERMISSION_DENIED &&
            !says(call, RPCRT__SAYS_NOT_A_MEMBER));
}

/* Add a failed attempt to a streak. Returns true if that has lasted for longer than the
 * actors of a stopped or killed process need to move. */
static bool
lasts(const struct rpcrt_actors *actors, struct rpcrt__streak *streak,
      uint64_t began_ns)
{
    uint64_t patience_ms = 2 * (uint64_t)actors->options.lease_ms + HANDOVER_MS;
    uint64_t now_ns = rpcrt__now_ns();

    if (streak->last_ns == 0 || began_ns > streak->last_ns + PAUSE_NS) {
        streak->first_ns = now_ns;
    }
    streak->last_ns = now_ns;
    return now_ns - streak->first_ns >= patience_ms * RPCRT__MS;
}

void
rpcrt__stall_note(struct rpcrt__lane *lane, struct rpcrt__peer *peer,
                  const struct rpcrt_call *call, uint64_t began_ns)
{
    struct rpcrt_actors *actors = lane->actors;
    enum rpcrt_code code = rpcrt_call_code(call);
    bool is_stalled;

    RPCRT__HOLDS(&actors->lock);
    if (code == RPCRT_OK || says(call, RPCRT__SAYS_MAILBOX_IS_FULL)) {
        lane->failures = peer->failures = (struct rpcrt__streak){0};
        return;
    }
    /* The lane's streak detects one message that the peer keeps rejecting while it
     * accepts others. The peer's streak covers requests that expire before their
     * lane's streak is long enough. */
    is_stalled = lasts(actors, &lane->failures, began_ns);
    is_stalled |= lasts(actors, &peer->failures, began_ns);
    if ((is_stalled || is_denied(call)) && !actors->ending) {
        report(actors, &peer->quiet_ns,
               "can't deliver actors' messages to %s: %s: %s. %s", peer->name,
               rpcrt_code_name(code), rpcrt_call_message(call),
               remedy_for(call));
    }
}

void
rpcrt__stall_no_channel(struct rpcrt_actors *actors, const char *address,
                        const char *why)
{
    report(actors, &actors->stall_log.quiet_ns,
           "can't deliver actors' messages to %s: %s. Check the actors' option "
           "`tls`, and the address that the other process gives "
           "rpcrt_actors_start()",
           address, why);
}
