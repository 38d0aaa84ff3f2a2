/*
 * How often the transport looks at a socket.
 */
#define _GNU_SOURCE /* RUSAGE_THREAD */
#include "rpcrt/native/transport/raw.h"
#include "native/nng/link_nng.h"
#include <netinet/tcp.h>
#include <nng/protocol/reqrep0/rep.h>
#include <sys/resource.h>

/* Times that threads other than this one have waited. */
static long
waits_of_others(void)
{
    struct rusage all;
    struct rusage own;
    cr_assert_eq(getrusage(RUSAGE_SELF, &all), 0);
    cr_assert_eq(getrusage(RUSAGE_THREAD, &own), 0);
    return all.ru_nvcsw - own.ru_nvcsw;
}

Test(nng_waking, a_large_message_wakes_its_receiver_seldom, .timeout = 60)
{
    /* A late reader may be woken for each part of the last 32 KiB, so keep those few. */
    enum { PARTS = 250, PART_SIZE = 4000 };
    static const uint8_t part[PART_SIZE];
    const uint8_t id[4] = {0x80, 0, 0, 1};
    char address[64];
    nng_listener listener;
    nng_socket socket;
    nng_msg *msg;
    long before;
    long n_waits;
    int port;
    int fd;
    cr_assert_eq(rpcrt__nng_open(nng_rep0_open, &socket), 0);
    rpcrt__nng_listeners_enable();
    cr_assert_eq(nng_listen(socket, "tcp://127.0.0.1:0", &listener, 0), 0);
    cr_assert_eq(nng_listener_get_int(listener, NNG_OPT_TCP_BOUND_PORT, &port),
                 0);
    (void)snprintf(address, sizeof(address), "tcp://127.0.0.1:%d", port);
    fd = raw_connect(address);
    /* Nagle's algorithm would merge the parts, and so spare any reader most wake-ups. */
    cr_assert_eq(
        setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)), 0);
    cr_assert(raw_handshake(fd, RAW_REQ));
    raw_announce(fd, address, sizeof(id) + PARTS * PART_SIZE);
    raw_write(fd, id, sizeof(id));
    before = waits_of_others();
    for (int i = 0; i < PARTS; i++) {
        raw_write(fd, part, sizeof(part));
        raw_nap();
    }
    cr_assert_eq(nng_recvmsg(socket, &msg, 0), 0);
    cr_expect_eq(nng_msg_len(msg), PARTS * PART_SIZE);
    n_waits = waits_of_others() - before;
    cr_expect_lt(n_waits, PARTS / 4, "%ld wake-ups", n_waits);
    nng_msg_free(msg);
    (void)close(fd);
    cr_assert_eq(nng_close(socket), 0);
}
