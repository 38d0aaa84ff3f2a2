/*
 * The first use of nng in a process, by two threads at once. Only TSan would
 * see them race.
 */
#include "native/nng/link_nng.h"

#include <criterion/criterion.h>
#include <nng/protocol/reqrep0/req.h>
#include <pthread.h>

static pthread_barrier_t barrier;

static void *
begin(void *arg)
{
    nng_socket *socket = arg;

    (void)pthread_barrier_wait(&barrier);
    cr_assert_eq(rpcrt__nng_open(nng_req0_open, socket), 0);
    return NULL;
}

Test(nng_begin, by_two_threads_at_once, .timeout = 60)
{
    nng_socket sockets[2];
    pthread_t threads[2];
    size_t i;

    cr_assert_eq(pthread_barrier_init(&barrier, NULL, 2), 0);
    for (i = 0; i < 2; i++) {
        cr_assert_eq(pthread_create(&threads[i], NULL, begin, &sockets[i]), 0);
    }
    for (i = 0; i < 2; i++) {
        cr_assert_eq(pthread_join(threads[i], NULL), 0);
        cr_assert_eq(nng_close(sockets[i]), 0);
    }
    (void)pthread_barrier_destroy(&barrier);
}
