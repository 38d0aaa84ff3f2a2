/*
 * Carries a message's gaps through nng, in a trailer behind its body. nng ignores
 * the pipe id of an outgoing message, so that field has the trailer's offset.
 *
 * The sender normally writes the message itself. But if nng has queued it,
 * another thread may start writing while the sender fills the gaps, so they have
 * a lock. The sender keeps a reference to the message until it is done.
 */
#include "native/nng/own/msg_gaps.h"

#include "core/list.h"

#include <nng/private.h>
#include <stdalign.h>

/* Marks an offset. The id of a real pipe has only 31 bits. */
#define HAS_TRAILER (1u << 31)

struct trailer {
    pthread_mutex_t lock;
    struct rpcrt__gaps gaps;
};

static struct trailer *
trailer_at(nng_msg *msg, size_t offset)
{
    uint8_t *at = (uint8_t *)nng_msg_body(msg) + offset;

    return (void *)(at + -(uintptr_t)at % alignof(struct trailer));
}

struct rpcrt__msg *
rpcrt__msg_new_gapped(size_t size, struct rpcrt__gaps **ret_gaps)
{
    struct trailer *trailer;
    struct rpcrt__msg *msg =
        rpcrt__msg_new(size + alignof(struct trailer) + sizeof *trailer);
    nng_msg *inner = rpcrt__msg_to_nng(msg);

    if (msg == NULL) {
        return NULL;
    }
    rpcrt__msg_trim(msg, size);
    trailer = trailer_at(inner, size);
    (void)pthread_mutex_init(&trailer->lock, NULL);
    trailer->gaps.n = 0;
    nni_msg_set_pipe(inner, HAS_TRAILER | (uint32_t)size);
    nni_msg_clone(inner);
    *ret_gaps = &trailer->gaps;
    return msg;
}

struct rpcrt__gaps *
rpcrt__msg_gaps_lock(nng_msg *msg)
{
    uint32_t id = nni_msg_get_pipe(msg);
    struct trailer *trailer;

    if ((id & HAS_TRAILER) == 0) {
        return NULL;
    }
    trailer = trailer_at(msg, id & ~HAS_TRAILER);
    pthread_mutex_lock(&trailer->lock);
    return &trailer->gaps;
}

void
rpcrt__msg_gaps_unlock(struct rpcrt__gaps *gaps)
{
    pthread_mutex_unlock(&RPCRT__ELEMENT(gaps, struct trailer, gaps)->lock);
}

void
rpcrt__msg_fill_gaps(struct rpcrt__msg *msg)
{
    struct rpcrt__gaps *gaps = rpcrt__msg_gaps_lock(rpcrt__msg_to_nng(msg));

    if (gaps != NULL) {
        rpcrt__gaps_fill(gaps, rpcrt__msg_body(msg));
        rpcrt__msg_gaps_unlock(gaps);
        rpcrt__msg_free(msg);
    }
}
