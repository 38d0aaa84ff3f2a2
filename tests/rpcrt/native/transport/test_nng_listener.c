/*
 * Listeners under peers that never finish their handshake.
 */
#include "rpcrt/native/transport/rep.h"

/* -- many, in every way ---------------------------------------------------- */

static void
abort_handshake(const char *address, int way)
{
    static const uint8_t garbage[] =
        "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n";
    static const uint8_t hello[] = {0x16, 3, 1, 2, 0, 1, 0, 1, 0xfc, 3, 3};
    int fd = raw_connect(address);
    switch (way % 6) {
    case 0:
        (void)close(fd);
        break;
    case 1:
        raw_reset(fd, true);
        break;
    case 2:
        raw_reset(fd, false);
        break;
    case 3:
        raw_write(fd, "\0SP", 3);
        (void)close(fd);
        break;
    case 4:
        raw_write(fd, garbage, sizeof(garbage));
        (void)close(fd);
        break;
    default:
        raw_write(fd, hello, sizeof(hello));
        raw_reset(fd, false);
        break;
    }
}

static void
abort_many(bool ipc)
{
    struct rep rep;
    int before;
    rep_open(&rep, ipc);
    before = raw_descriptors();
    for (int i = 0; i < 3000; i++) {
        abort_handshake(rep.address, i);
        if (i % 60 == 59) { /* before the backlog is full */
            (void)close(rep_client(&rep));
        }
    }
    cr_assert(raw_await(&rep.removed, 50));
    cr_assert(raw_await_descriptors(before));
    cr_assert_eq(nng_close(rep.socket), 0);
    raw_assert_no_leaks();
}

Test(nng_listener, survives_3000_aborted_handshakes_tcp, .timeout = 120)
{
    abort_many(false);
}

Test(nng_listener, survives_3000_aborted_handshakes_ipc, .timeout = 120)
{
    abort_many(true);
}

/* -- others wait for nothing ----------------------------------------------- */

/* nng's own listeners pause for 100 ms. A busy machine holds up some of the 30. */
Test(nng_listener, failed_handshakes_delay_nobody, .timeout = 60)
{
    struct rep rep;
    int64_t least_ms = INT64_MAX;
    rep_open(&rep, false);
    for (int i = 0; i < 30; i++) {
        int64_t begin = raw_now_ms();
        int64_t took_ms;
        int fd = raw_connect(rep.address);
        raw_write(fd, "rubbish!", 8);
        cr_assert(raw_ended(fd));
        (void)close(fd);
        (void)close(rep_client(&rep));
        took_ms = raw_now_ms() - begin;
        least_ms = took_ms < least_ms ? took_ms : least_ms;
    }
    cr_assert_lt(least_ms, 50);
    cr_assert_eq(nng_close(rep.socket), 0);
}
