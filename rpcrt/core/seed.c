/*
 * From Linux 5.4 on, a thread that blocks in getrandom() makes the kernel gather
 * entropy from the processor's jitter, which often takes only a second. Polling
 * doesn't. So one thread of ours blocks there. It holds no lock, and nothing
 * joins it, so neither fork() nor exit() waits for it.
 */
#include "core/seed.h"

#include "core/clock.h"
#include "core/random.h"
#include "core/thread.h"

#include <unistd.h>

#define POLL_NS (100 * RPCRT__MS)

/* The process that has started the thread, or 0. A child of fork() needs its
 * own. */
static atomic_int starter;

static void *
block_until_seeded(void *unused)
{
    struct rpcrt__error error;

    rpcrt__thread_name("rpcrt:seed");
    (void)!rpcrt__random_wait("", &error);
    rpcrt__fork_note_exit();
    return unused;
}

uint64_t
rpcrt__seed_request(void)
{
    int process = getpid();
    pthread_t thread;

    if (atomic_exchange(&starter, process) != process) {
        if (rpcrt__thread_start(&thread, block_until_seeded, NULL,
                                RPCRT__THREAD_MANAGED)) {
            (void)pthread_detach(thread);
        } else {
            atomic_store(&starter, 0);
        }
    }
    return (rpcrt__now_ns() / POLL_NS + 1) * POLL_NS;
}
