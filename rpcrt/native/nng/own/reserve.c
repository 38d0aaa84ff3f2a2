/*
 * nng crashes if certain allocations fail while it sets up its aios, a socket or
 * a pipe. So we allocate enough memory before each of these operations, and fail
 * cleanly if we can't. build.sh redirects those allocations here.
 */
#include "native/nng/own/reserve.h"

#include "native/nng/link_nng.h"
#include "native/nng/own/pipe.h"

#include <nng/private/core/sockimpl.h>
#include <stdatomic.h>
#include <string.h>

/* Every such allocation fits in this size, except for an id table. */
#define SMALL_SIZE 4096u

/* The small blocks that an operation needs. From nng 1.7 on, one is for the list
 * of id tables. */
#define SOCKET_BLOCKS 5u /* and two for each message queue */
#define PIPE_BLOCKS 2u   /* and the pipe */

struct reserve {
    void *small[SOCKET_BLOCKS];
    unsigned n_small;
    void *table;
    size_t table_size;
};

/* The reserve of the operation that this thread is in, or NULL. */
static _Thread_local struct reserve *current;

/* The largest allocation so far. One new id at most doubles a table. */
static atomic_size_t largest = SMALL_SIZE;

/* Allocate a reserve for this thread. Returns false if out of memory. Call
 * reserve_end() in either case. */
static bool
reserve_begin(struct reserve *reserve, unsigned n_small)
{
    *reserve = (struct reserve){.table_size = 2 * atomic_load(&largest)};
    current = reserve;
    for (; reserve->n_small < n_small; reserve->n_small++) {
        if ((reserve->small[reserve->n_small] = nni_alloc(SMALL_SIZE)) ==
            NULL) {
            return false;
        }
    }
    reserve->table = nni_alloc(reserve->table_size);
    return reserve->table != NULL;
}

static void
reserve_end(struct reserve *reserve)
{
    current = NULL;
    while (reserve->n_small > 0) {
        nni_free(reserve->small[--reserve->n_small], SMALL_SIZE);
    }
    nni_free(reserve->table, reserve->table_size);
}

static void *
reserve_take(struct reserve *reserve, size_t size)
{
    void *block = NULL;

    if (size <= SMALL_SIZE && reserve->n_small > 0) {
        block = reserve->small[--reserve->n_small];
    } else if (size <= reserve->table_size) {
        block = reserve->table;
        reserve->table = NULL;
    }
    return block != NULL ? memset(block, 0, size) : NULL;
}

void *
rpcrt__nng_zalloc(size_t size)
{
    void *block = nni_zalloc(size);
    size_t seen = atomic_load(&largest);

    while (size > seen &&
           !atomic_compare_exchange_weak(&largest, &seen, size)) {
    }
    return block == NULL && current != NULL ? reserve_take(current, size)
                                            : block;
}

/* -- the operations -------------------------------------------------------- */

int
rpcrt__nng_aios_init(void)
{
    struct reserve reserve;
    int rv = reserve_begin(&reserve, 0) ? nni_aio_sys_init() : NNG_ENOMEM;

    reserve_end(&reserve);
    return rv;
}

int
rpcrt__nng_socket_new(int (*open_socket)(nng_socket *), nng_socket *ret_socket)
{
    struct reserve reserve;
    int rv = reserve_begin(&reserve, SOCKET_BLOCKS) ? open_socket(ret_socket)
                                                    : NNG_ENOMEM;

    reserve_end(&reserve);
    return rv;
}

/* Create nng's pipe for a dialer or else a listener. Takes ownership of `ours`,
 * a struct rpcrt__pipe. */
static int
pipe_new(nni_pipe **ret_pipe, nni_dialer *dialer, nni_listener *listener,
         void *ours)
{
    /* Keeps other threads from growing the table beyond our reserve. */
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    struct reserve reserve;
    int rv = NNG_ENOMEM;
    bool reserved;

    pthread_mutex_lock(&lock);
    reserved = reserve_begin(&reserve, PIPE_BLOCKS);
    if (reserved) {
        rv = dialer != NULL
                 ? nni_pipe_create_dialer(ret_pipe, dialer, ours)
                 : nni_pipe_create_listener(ret_pipe, listener, ours);
    }
    pthread_mutex_unlock(&lock);
    reserve_end(&reserve);
    if (!reserved) {
        rpcrt__pipe_free(ours);
    }
    return rv;
}

int
rpcrt__nng_dialer_pipe(nni_pipe **ret_pipe, nni_dialer *dialer, void *ours)
{
    return pipe_new(ret_pipe, dialer, NULL, ours);
}

int
rpcrt__nng_listener_pipe(nni_pipe **ret_pipe, nni_listener *listener,
                         void *ours)
{
    return pipe_new(ret_pipe, NULL, listener, ours);
}
