/*
 * An id is the keyed hash of a count, so it reveals nothing of the other ids.
 * Each thread has its own key from the kernel. It changes the key regularly, so
 * that the clones of a virtual machine soon differ.
 */
#include "core/ids.h"

#include "core/hash.h"
#include "core/random.h"

#include <pthread.h>
#include <stdatomic.h>

static thread_local struct {
    struct rpcrt__hash_key key;
    uint64_t n_left; /* 0: the thread needs a new key */
} source;

/* Without the fork() handler, a child would repeat its parent's ids. */
static atomic_bool has_fork_handler;

/* A child has only the thread that forked, so no other key is left. */
static void
drop_key(void)
{
    source.n_left = 0;
}

/* Register before the program does, because its own handler may begin a trace
 * in the child. This handler takes no lock, unlike those of fork.c. */
__attribute__((constructor(101))) static void
install_fork_handler(void)
{
    atomic_store(&has_fork_handler, pthread_atfork(NULL, NULL, drop_key) == 0);
}

uint64_t
rpcrt__random_id(void)
{
    if (source.n_left == 0) {
        if (!atomic_load(&has_fork_handler) ||
            rpcrt__random_fill(&source.key, sizeof source.key) != 0) {
            return rpcrt__random();
        }
        source.n_left = RPCRT__IDS_PER_KEY;
    }
    source.n_left--;
    return rpcrt__hash(&source.key, &source.n_left, sizeof source.n_left);
}
