/*
 * Starts and stops nng, and defines the functions to which build.sh redirects
 * some of nng's own calls.
 */
#include "core/blocks.h"
#include "core/random.h"
#include "native/nng/link_nng.h"
#include "native/nng/own/endpoint.h"
#include "native/nng/own/poller.h"
#include "native/nng/own/reaper.h"
#include "native/nng/own/reserve.h"
#include "native/nng/own/tasks.h"

#include <nng/private.h>
#include <string.h>

/* Allocations up to this size, which covers a struct nng_msg, are zeroed. */
#define ZEROED_MAX 256u

int rpcrt__nng_skip(void);
void *rpcrt__nng_alloc(size_t size);
void rpcrt__nng_free(void *memory, size_t size);

/* Do nothing, and return success. This replaces the functions for the parts of
 * nng that we don't use, or start ourselves. */
int
rpcrt__nng_skip(void)
{
    return 0;
}

/* Choose nng's first ids. They need no secrecy, since a reply counts only on the
 * connection of its request. */
uint32_t
nni_random(void)
{
    return (uint32_t)rpcrt__random();
}

#if NNG_MINOR_VERSION == 5
void rpcrt__nng_request_ids(nni_id_map *map, uint32_t first, uint32_t last,
                            bool random);

/* Set up a connection's request ids, without UINT32_MAX. nng 1.5.2 returns to
 * `first` only when its 32-bit counter exceeds `last`. */
void
rpcrt__nng_request_ids(nni_id_map *map, uint32_t first, uint32_t last,
                       bool random)
{
    nni_id_map_init(map, first, last - 1, random);
}
#endif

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

void
rpcrt__link_destroy(void (*end)(void *link), void *link)
{
    end(link);
}

/* nng 1.5.2 crashes if a step of its own initialisation fails. So the steps
 * that can fail run here, and after a failure the next call resumes at the
 * failed step. */
static const struct {
    int (*start)(void);
    bool (*stop)(void); /* NULL: a child of fork() can use what it inherits */
} steps[] = {
    {nni_init, NULL},
    {rpcrt__nng_aios_init, NULL},
    {rpcrt__endpoints_init, NULL},
    {rpcrt__poller_init, rpcrt__poller_stop},
    {rpcrt__tasks_init, rpcrt__tasks_stop},
    {rpcrt__reaper_init, rpcrt__reaper_stop},
};
static size_t n_done;

int
rpcrt__nng_init(void)
{
    int rv = 0;

    while (rv == 0 && n_done < NNI_NUM_ELEMENTS(steps)) {
        rv = steps[n_done].start();
        n_done += rv == 0;
    }
    return rv;
}

bool
rpcrt__nng_is_lost(void)
{
    return rpcrt__poller_is_lost();
}

bool
rpcrt__nng_stop(void)
{
    while (n_done > 0 && steps[n_done - 1].stop != NULL) {
        if (!steps[n_done - 1].stop()) {
            return false;
        }
        n_done--;
    }
    return true;
}
