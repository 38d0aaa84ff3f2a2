/*
 * Starts nng on first use and after a fork(), and implements the links' in-use
 * counter. Entering and leaving cost one atomic operation each; the lock is
 * needed only for closing.
 */
#include "native/nng/link_nng.h"

#include "core/fork.h"
#include "net/mark.h"

#define CLOSED 0x80000000u

static pthread_mutex_t opening = PTHREAD_MUTEX_INITIALIZER;
static bool initialised;      /* [opening] */
static atomic_uint n_sockets; /* grows only under `opening` */

static void
stop_for_fork(void)
{
    pthread_mutex_lock(&opening);
    if (rpcrt__nng_is_lost()) {
        rpcrt__fork_forbid(RPCRT__FORKED ", and " RPCRT__FDS_CLOSED);
    } else if (atomic_load(&n_sockets) == 0) {
        initialised = false;
        if (rpcrt__nng_stop()) {
            rpcrt__fork_set_stop(NULL);
        }
    }
    pthread_mutex_unlock(&opening);
}

int
rpcrt__nng_open(int (*open_socket)(nng_socket *), nng_socket *ret_socket)
{
    int rv;

    pthread_mutex_lock(&opening);
    if (rpcrt__nng_is_lost()) {
        pthread_mutex_unlock(&opening);
        return RPCRT__NNG_ELOST;
    }
    rpcrt__fork_set_stop(stop_for_fork);
    rv = initialised ? 0 : rpcrt__nng_init();
    initialised = rv == 0;
    if (initialised) {
        rv = rpcrt__nng_socket_new(open_socket, ret_socket);
    }
    atomic_fetch_add(&n_sockets, rv == 0);
    pthread_mutex_unlock(&opening);
    return rv;
}

void
rpcrt__nng_closed(void)
{
    atomic_fetch_sub(&n_sockets, 1);
}

bool
rpcrt__in_use_init(struct rpcrt__in_use *in_use)
{
    atomic_init(&in_use->inside, 0);
    if (pthread_mutex_init(&in_use->lock, NULL) != 0) {
        return false;
    }
    if (pthread_cond_init(&in_use->empty, NULL) != 0) {
        pthread_mutex_destroy(&in_use->lock);
        return false;
    }
    return true;
}

void
rpcrt__in_use_fini(struct rpcrt__in_use *in_use)
{
    pthread_cond_destroy(&in_use->empty);
    pthread_mutex_destroy(&in_use->lock);
}

bool
rpcrt__in_use_enter(struct rpcrt__in_use *in_use)
{
    unsigned inside = atomic_load(&in_use->inside);
    do {
        if ((inside & CLOSED) != 0) {
            return false;
        }
    } while (
        !atomic_compare_exchange_weak(&in_use->inside, &inside, inside + 1));
    return true;
}

void
rpcrt__in_use_leave(struct rpcrt__in_use *in_use)
{
    unsigned inside = atomic_load(&in_use->inside);
    while ((inside & CLOSED) == 0) {
        if (atomic_compare_exchange_weak(&in_use->inside, &inside,
                                         inside - 1)) {
            return;
        }
    }
    /* The closing thread may free the counter as soon as it sees 0. Decrement
     * under the lock, so that it can't see 0 while we still use the lock. */
    pthread_mutex_lock(&in_use->lock);
    if (atomic_fetch_sub(&in_use->inside, 1) == (CLOSED | 1)) {
        pthread_cond_broadcast(&in_use->empty);
    }
    pthread_mutex_unlock(&in_use->lock);
}

bool
rpcrt__in_use_closed(struct rpcrt__in_use *in_use)
{
    return (atomic_load(&in_use->inside) & CLOSED) != 0;
}

void
rpcrt__in_use_close(struct rpcrt__in_use *in_use)
{
    pthread_mutex_lock(&in_use->lock);
    atomic_fetch_or(&in_use->inside, CLOSED);
    while (atomic_load(&in_use->inside) != CLOSED) {
        pthread_cond_wait(&in_use->empty, &in_use->lock);
    }
    pthread_mutex_unlock(&in_use->lock);
}
