/*
 * Initialises nng, and defines the functions to which build.sh redirects some
 * of nng's own calls.
 */
#include "core/blocks.h"
#include "core/thread.h"
#include "transport/nng/link_nng.h"
#include "transport/nng/own/endpoint.h"
#include "transport/nng/own/poller.h"
#include "transport/nng/own/reserve.h"
#include "transport/nng/own/tasks.h"

#include <errno.h>
#include <nng/private.h>
#include <string.h>

/* Allocations up to this size, which covers a struct nng_msg, are zeroed. */
#define ZEROED_MAX 256u

int rpcrt__nng_skip(void);
void *rpcrt__nng_alloc(size_t size);
void rpcrt__nng_free(void *memory, size_t size);
int rpcrt__nng_thread(pthread_t *ret_thread, const pthread_attr_t *attr,
                      void *(*run)(void *arg), void *arg);

/* Do nothing, and return success. This replaces the functions for the parts of
 * nng that we don't use, or start ourselves. */
int
rpcrt__nng_skip(void)
{
    return 0;
}

/* Allocate memory for nng's messages. Large blocks, which are bodies, aren't
 * zeroed, because they are overwritten anyway. */
void *
rpcrt__nng_alloc(size_t size)
{
    void *memory = rpcrt__block_alloc(size);

    if (memory != NULL && size <= ZEROED_MAX) {
        memset(memory, 0, size);
    }
    return memory;
}

void
rpcrt__nng_free(void *memory, size_t size)
{
    rpcrt__block_free(memory, size);
}

/* Replace pthread_create() for nng's only thread, the reaper, which frees pipes
 * and endpoints. */
int
rpcrt__nng_thread(pthread_t *ret_thread, const pthread_attr_t *attr,
                  void *(*run)(void *arg), void *arg)
{
    (void)attr;
    return rpcrt__thread_start(ret_thread, run, arg, false) ? 0 : EAGAIN;
}

void
rpcrt__link_destroy(void (*end)(void *link), void *link)
{
    end(link);
}

/* nng 1.5.2 crashes if a step of its own initialisation fails. So the steps
 * that can fail run here, and after a failure the next call resumes at the
 * failed step. */
int
rpcrt__nng_init(void)
{
    static int (*const steps[])(void) = {
        nni_init,          rpcrt__nng_aios_init, rpcrt__poller_init,
        rpcrt__tasks_init, nni_reap_sys_init,    rpcrt__endpoints_init,
    };
    static size_t n_done;
    int rv = 0;

    while (rv == 0 && n_done < NNI_NUM_ELEMENTS(steps)) {
        rv = steps[n_done]();
        n_done += rv == 0;
    }
    return rv;
}
