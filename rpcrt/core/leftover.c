/*
 * A thread's leftovers are a queue, which needs no memory of its own.
 */
#include "core/leftover.h"

static _Thread_local struct rpcrt__leftovers kept;

void
rpcrt__leftovers_begin(size_t size_max, struct rpcrt__leftovers *ret_outer)
{
    *ret_outer = kept;
    kept = (struct rpcrt__leftovers){.size_max = size_max};
}

void
rpcrt__leftovers_end(const struct rpcrt__leftovers *outer)
{
    struct rpcrt__leftover *leftover = kept.oldest;

    kept = *outer;
    while (leftover != NULL) {
        struct rpcrt__leftover *newer = leftover->newer;

        leftover->release(leftover);
        leftover = newer;
    }
}

void
rpcrt__leftover_add(struct rpcrt__leftover *leftover, size_t size,
                    void (*release)(struct rpcrt__leftover *leftover))
{
    if (kept.size_max == 0) {
        release(leftover);
        return;
    }
    *leftover = (struct rpcrt__leftover){.size = size, .release = release};
    if (kept.newest != NULL) {
        kept.newest->newer = leftover;
    } else {
        kept.oldest = leftover;
    }
    kept.newest = leftover;
    kept.size += size;
    kept.largest = size > kept.largest ? size : kept.largest;
    while (kept.oldest != leftover &&
           kept.size > kept.largest + kept.size_max) {
        struct rpcrt__leftover *oldest = kept.oldest;

        kept.oldest = oldest->newer;
        kept.size -= oldest->size;
        oldest->release(oldest);
    }
}
