/*
 * The frames of allowances, as protocol.md has them. tests/rpcrt/server/bulk has real clients.
 */
#include "rpcrt/native/protocol/ground.h"

#define LIMIT (8u << 20)

/* Begin a session, and return the server's first message. */
static struct bytes
greet(struct peer *peer, uint32_t features)
{
    BYTES_OF(hello, peer_message(peer, 1));
    struct bytes reply;
    struct frame frame;

    put_hello_with(&hello, 4, features);
    cr_assert(peer_send(peer, &hello));
    cr_assert(peer_await(peer, HELLO, 0, &reply, &frame));
    cr_assert_eq(bytes_number(frame.payload + 24, 4) & HAS_ASKS, HAS_ASKS);
    return reply;
}

Test(allowances, go_only_to_a_client_that_knows_them, .timeout = 60)
{
    BED(bed, "tcp", &(struct rpcrt_server_options){.session_bytes_max = LIMIT},
        NULL);
    BARE_PEER(old, bed.address);
    BARE_PEER(new, bed.address);
    BYTES_OF(to_old, greet(&old, HAS_STAMPS));
    BYTES_OF(to_new, greet(&new, HAS_ASKS));
    struct frame frame;

    cr_assert_not(find_frame(&to_old, ALLOW, 0, &frame));
    cr_assert(find_frame(&to_new, ALLOW, 0, &frame));
    cr_assert_eq(bytes_number(frame.payload, 8), LIMIT / 16);
}

Test(allowances, answer_an_ask_with_a_grant, .timeout = 60)
{
    BED(bed, "tcp", NULL, NULL);
    BARE_PEER(peer, bed.address);
    BYTES_OF(hello, greet(&peer, HAS_ASKS));
    BYTES_OF(message, peer_message(&peer, 1));
    BYTES(ask);
    BYTES(reply);
    struct frame frame;

    bytes_put_number(&ask, 0, 8);
    bytes_put_number(&ask, 3000000, 4);
    put_frame(&message, ASK, 0, 0, 0, ask.data, ask.size);
    cr_assert(peer_send(&peer, &message));
    cr_assert(peer_await(&peer, GRANT, 0, &reply, &frame));
    cr_assert_eq(bytes_number(frame.payload, 8), 0);
    cr_assert_geq(bytes_number(frame.payload + 8, 4), 3000000);
}

/* Grants fill the room up to 72 MiB, and each worker adds 4 MiB to the limit of 64. */
Test(allowances, fit_above_the_grants, .timeout = 60)
{
    static const struct {
        uint32_t n_workers, mib;
    } pools[] = {{1, 4}, {4, 4}, {6, 12}, {7, 16}, {32, 16}};

    for (size_t i = 0; i < sizeof pools / sizeof pools[0]; i++) {
        BED(bed, "tcp",
            &(struct rpcrt_server_options){.workers_max = pools[i].n_workers},
            NULL);
        BARE_PEER(peer, bed.address);
        BYTES_OF(hello, greet(&peer, HAS_ASKS));
        struct frame frame;

        cr_assert(find_frame(&hello, ALLOW, 0, &frame));
        cr_expect_eq(bytes_number(frame.payload, 8), pools[i].mib << 20,
                     "%u workers", pools[i].n_workers);
    }
}
