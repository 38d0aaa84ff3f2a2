/*
 * Requests that the server reads together share a reply.
 */
#include "rpcrt/native/protocol/peer.h"

/* Return the bytes of `n` messages with one nonblocking call each. */
static struct bytes
single_calls(struct peer *peer, uint64_t first, unsigned n)
{
    struct bytes all = {0};

    for (unsigned i = 0; i < n; i++) {
        BYTES_OF(message, peer_message(peer, 15));

        put_call(&message, first + i, ECHO, 0, "", 0);
        BYTES_OF(wrapped, peer_wrap(peer, &message));
        bytes_put(&all, wrapped.data, wrapped.size);
    }
    return all;
}

/* Wait for a call's reply. Return true if that of `other` came with it. */
static bool
ends_with(struct peer *peer, uint64_t call, uint64_t other)
{
    BYTES(reply);
    struct frame frame;

    cr_assert(peer_await(peer, DATA, call, &reply, &frame));
    return find_frame(&reply, DATA, other, &frame);
}

Test(batches, single_calls_form_a_batch, .timeout = 60)
{
    BED(bed, "tcp", NULL, NULL);
    bool shared = false;

    /* On a busy machine, a second reader can take over and split the batch. */
    for (unsigned i = 0; i < 20 && !shared; i++) {
        PEER(peer, bed.address, 16);
        BYTES_OF(all, single_calls(&peer, 1, 8));

        cr_assert(peer_write(&peer, all.data, all.size));
        shared = ends_with(&peer, 8, 1);
    }
    cr_assert(shared);
}

Test(batches, no_call_waits_for_an_incomplete_message, .timeout = 60)
{
    BED(bed, "tcp", NULL, NULL);

    for (size_t missing = 1; missing < 70; missing += 4) {
        PEER(peer, bed.address, 16);
        BYTES_OF(all, single_calls(&peer, 1, 3));

        cr_assert(peer_write(&peer, all.data, all.size - missing));
        cr_assert_not(ends_with(&peer, 1, 3));
        cr_assert(peer_write(&peer, all.data + all.size - missing, missing));
        cr_assert_not(ends_with(&peer, 3, 1));
    }
}
