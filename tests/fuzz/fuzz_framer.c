/*
 * What a peer sends on a native connection, in portions: messages are cut where
 * their lengths say, and written again they are the same bytes. The first byte
 * is the size of the portions, the second says whether it is a Unix socket.
 */
#include "native/nng/own/framer.h"

#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define REQ 0x30u
#define REP 0x31u
#define GREETING_SIZE 8u
#define MESSAGE_MAX 40000u

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Send a message back, and compare: the number of its bytes. */
static size_t
echo(struct rpcrt__framer *framer, int peer, nng_msg *msg, const uint8_t *came,
     size_t n_came)
{
    static uint8_t back[MESSAGE_MAX + RPCRT__FRAMER_HEAD_MAX + 1];
    ssize_t n;

    rpcrt__framer_send(framer, msg);
    if (rpcrt__framer_flush(framer) != 0 ||
        (n = read(peer, back, sizeof back)) <= 0 || (size_t)n > n_came ||
        memcmp(back, came, (size_t)n) != 0) {
        abort();
    }
    nng_msg_free(msg);
    return (size_t)n;
}

static void
feed(struct rpcrt__framer *framer, int peer, const uint8_t *data, size_t size,
     size_t portion)
{
    size_t seen = GREETING_SIZE;
    size_t given = 0;
    int rv = NNG_EAGAIN;
    nng_msg *msg;

    while (rv == NNG_EAGAIN && given < size) {
        size_t n = size - given < portion ? size - given : portion;

        if (write(peer, data + given, n) != (ssize_t)n) {
            abort();
        }
        given += n;
        rpcrt__framer_readable(framer, false);
        while ((rv = rpcrt__framer_receive(framer, &msg)) == 0) {
            seen += echo(framer, peer, msg, data + seen, given - seen);
        }
    }
    if (rv != NNG_EAGAIN && rv != NNG_EPROTO && rv != NNG_EMSGSIZE) {
        abort();
    }
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct rpcrt__framer_options options = {
        .protocol = REP, .peer_protocol = REQ, .size_max = MESSAGE_MAX};
    uint8_t greeting[GREETING_SIZE];
    struct rpcrt__framer framer;
    int fds[2];

    if (size < 2) {
        return 0;
    }
    options.local = (data[1] & 1) != 0;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds) != 0 ||
        rpcrt__framer_init(&framer, fds[0], &options) != 0 ||
        rpcrt__framer_greet(&framer, false) != 0 ||
        read(fds[1], greeting, sizeof greeting) != sizeof greeting) {
        abort();
    }
    feed(&framer, fds[1], data + 2, size - 2, (size_t)data[0] * data[0] + 1);
    rpcrt__framer_fini(&framer);
    (void)close(fds[1]);
    return 0;
}
