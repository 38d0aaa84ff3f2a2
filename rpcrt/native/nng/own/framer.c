#include "native/nng/own/framer.h"

#include "native/nng/own/msg_gaps.h"
#include "native/nng/own/socket.h"

#include <errno.h>
#include <nng/private.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#define GREETING_SIZE 8u
#define LENGTH_SIZE 8u
/* The most plaintext in a message's first TLS record, which combines its head
 * with the start of its body. */
#define FIRST_RECORD_MAX 4096u
/* The bytes that a fast TLS engine (an external one, not mbedTLS) may process
 * before yielding. */
#define FAST_BATCH (256u << 10)
/* The most plaintext in any TLS record. */
#define RECORD_MAX (16u << 10)
/* The range for SO_RCVLOWAT, on TCP. While at least LOW_MIN bytes of a body are
 * missing, the reader is woken only when all of them have arrived, or LOW_MAX
 * of them. With TLS, one record's worth doesn't count as missing. */
#define LOW_MIN (32u << 10)
#define LOW_MAX (128u << 10)

static size_t
least(size_t a, size_t b)
{
    return a < b ? a : b;
}

/* -- buffers for reading ahead --------------------------------------------- */

/* The number of static read-ahead buffers. A connection has a buffer only while
 * bytes wait in it, so a few serve all connections. Further ones come from the
 * heap. */
#define N_SHARED 16u

static uint8_t shared[N_SHARED][RPCRT__FRAMER_AHEAD];
static atomic_uint shared_taken; /* bit i is set while shared[i] is in use */

/* Take a static read-ahead buffer, or allocate one. Returns NULL if out of
 * memory. */
static uint8_t *
ahead_take(void)
{
    unsigned taken = atomic_load_explicit(&shared_taken, memory_order_relaxed);

    while (taken != (1u << N_SHARED) - 1) {
        unsigned i = (unsigned)__builtin_ctz(~taken);

        if (atomic_compare_exchange_weak(&shared_taken, &taken,
                                         taken | 1u << i)) {
            return shared[i];
        }
    }
    return nni_alloc(RPCRT__FRAMER_AHEAD);
}

static void
ahead_release(struct rpcrt__framer *framer)
{
    uintptr_t at = (uintptr_t)framer->ahead - (uintptr_t)shared;

    if (at < sizeof shared) {
        atomic_fetch_and(&shared_taken, ~(1u << at / RPCRT__FRAMER_AHEAD));
    } else if (framer->ahead != NULL) {
        nni_free(framer->ahead, RPCRT__FRAMER_AHEAD);
    }
    framer->ahead = NULL;
}

/* -- the socket ------------------------------------------------------------ */

/* Write `parts` to the socket, and store the number of bytes written in
 * `ret_n`. `n_parts` is narrow because msg_iovlen is a size_t in glibc and an
 * int in musl. */
static inline int
socket_write(struct rpcrt__framer *framer, struct iovec *parts, uint8_t n_parts,
             size_t *ret_n)
{
    const struct msghdr message = {.msg_iov = parts, .msg_iovlen = n_parts};
    ssize_t n = sendmsg(framer->fd, &message,
                        MSG_NOSIGNAL | (framer->more ? MSG_MORE : 0));

    framer->write_blocked = n < 0 && errno == EAGAIN;
    if (n < 0) {
        return nni_plat_errno(errno);
    }
    framer->n_moved += (size_t)n;
    *ret_n = (size_t)n;
    return 0;
}

/* Read up to `*direct` bytes straight into `bytes`, and any further bytes into
 * the read-ahead buffer. Sets `*direct` to the number stored in `bytes`.
 * Returns 0 or an nng error. */
static int
socket_receive(struct rpcrt__framer *framer, uint8_t *bytes, size_t *direct)
{
    size_t capacity = framer->ahead != NULL ? RPCRT__FRAMER_AHEAD : 0;
    struct iovec parts[] = {{bytes, *direct}, {framer->ahead, capacity}};
    struct msghdr message = {.msg_iov = parts, .msg_iovlen = 2};
    ssize_t n = *direct > 0 ? recvmsg(framer->fd, &message, 0)
                            : recv(framer->fd, framer->ahead, capacity, 0);

    if (n < 0 && errno == EAGAIN) {
        framer->drained = true;
        return NNG_EAGAIN;
    }
    if (n <= 0) {
        framer->read_error = n == 0 ? NNG_ECONNSHUT : nni_plat_errno(errno);
        return framer->read_error;
    }
    framer->n_moved += (size_t)n;
    framer->drained = (size_t)n < *direct + capacity && !framer->hung_up;
    *direct = least(*direct, (size_t)n);
    framer->ahead_at = 0;
    framer->ahead_end = (size_t)n - *direct;
    return 0;
}

/* Read between 1 and `*size` bytes, and store the count in `*size`. Returns 0,
 * NNG_EAGAIN or another nng error. */
static int
socket_read(struct rpcrt__framer *framer, uint8_t *bytes, size_t *size)
{
    size_t direct = 0;
    int rv = 0;

    if (framer->ahead == NULL) {
        if (framer->drained || framer->read_error != 0) {
            return framer->read_error != 0 ? framer->read_error : NNG_EAGAIN;
        }
        framer->ahead = ahead_take();
        /* A large read goes straight to the caller's memory, and only the bytes
         * after it are buffered. */
        if (*size >= RPCRT__FRAMER_AHEAD / 2 || framer->ahead == NULL) {
            direct = *size;
        }
        rv = socket_receive(framer, bytes, &direct);
    }
    if (rv == 0 && (direct > 0 || framer->ahead == NULL)) {
        *size = direct;
    } else if (rv == 0) {
        *size = least(*size, framer->ahead_end - framer->ahead_at);
        memcpy(bytes, framer->ahead + framer->ahead_at, *size);
        framer->ahead_at += *size;
    }
    if (framer->ahead_at == framer->ahead_end) {
        ahead_release(framer);
    }
    return rv;
}

void
rpcrt__framer_readable(struct rpcrt__framer *framer, bool hung_up)
{
    framer->drained = false;
    framer->hung_up |= hung_up;
}

/* Set SO_RCVLOWAT for the rest of the current message. Returns true if it was
 * lowered: bytes that have arrived already may then have caused no event, so
 * the caller must read again. */
static bool
socket_set_low(struct rpcrt__framer *framer)
{
    size_t left =
        framer->in != NULL ? nng_msg_len(framer->in) - framer->n_in : 0;
    /* TLS may have read a part of a record already. */
    size_t unread = left - (framer->tls != NULL ? least(left, RECORD_MAX) : 0);
    int low_water = unread < LOW_MIN ? 1 : (int)least(unread, LOW_MAX);
    bool lower = low_water < framer->low_water;

    if (low_water == framer->low_water || framer->options.local ||
        setsockopt(framer->fd, SOL_SOCKET, SO_RCVLOWAT, &low_water,
                   sizeof low_water) < 0) {
        return false;
    }
    framer->low_water = low_water;
    return lower;
}

uint64_t
rpcrt__framer_moved(const struct rpcrt__framer *framer)
{
    uint64_t moved = framer->n_moved;
    int unread = 0;
    int untaken = 0;

    (void)ioctl(framer->fd, FIONREAD, &unread);
    (void)ioctl(framer->fd, TIOCOUTQ, &untaken);
    moved += (uint64_t)unread;
    /* For a Unix socket, TIOCOUTQ counts the queue's memory, which can exceed
     * the bytes sent. */
    return moved > (uint64_t)untaken ? moved - (uint64_t)untaken : 0;
}

/* -- TLS ------------------------------------------------------------------- */

static int
tls_write(void *arg, const uint8_t *bytes, size_t *size)
{
    struct iovec part = {(void *)(uintptr_t)bytes, *size};

    return socket_write(arg, &part, 1, size);
}

/* Read from the socket for the TLS engine. Like nng, this reports the end of
 * the stream only once the framer is being closed. */
static int
tls_read(void *arg, uint8_t *bytes, size_t *size)
{
    struct rpcrt__framer *framer = arg;

    if (socket_read(framer, bytes, size) == 0) {
        return 0;
    }
    return framer->closed && framer->read_error != 0 ? NNG_ECLOSED : NNG_EAGAIN;
}

static int
tls_result(const struct rpcrt__framer *framer, int rv)
{
    return rv == NNG_EAGAIN && framer->read_error != 0 ? framer->read_error
                                                       : rv;
}

/* Return true if the caller should get control back after `n_done` bytes of TLS
 * work. Yielding may hand the connection's lock to another thread, which costs
 * more than a fast engine's work on one record. */
static bool
should_yield(const struct rpcrt__framer *framer, size_t n_done)
{
    return framer->tls != NULL &&
           n_done > (framer->calls->is_fast ? FAST_BATCH : FIRST_RECORD_MAX);
}

static int
tls_init(struct rpcrt__framer *framer)
{
    struct rpcrt__tls_wire wire = {tls_write, tls_read, framer};
    char peer[RPCRT__PEER_ADDRESS_SIZE] = "";
    nng_sockaddr address;

    framer->calls = rpcrt__tls_calls_of(framer->options.tls);
    framer->tls = nni_zalloc(framer->calls->conn_size);
    if (framer->tls == NULL) {
        return NNG_ENOMEM;
    }
    if (rpcrt__socket_address(framer->fd, true, &address) == 0) {
        (void)rpcrt__nng_address(&address, peer);
    }
    return framer->calls->init(framer->tls, framer->options.tls, &wire, peer);
}

/* Send up to one TLS record. If the message continues after it, use MSG_MORE to
 * let TCP fill its segments: that saves packets, and wakes the peer less
 * often. */
static int
tls_send(struct rpcrt__framer *framer, const uint8_t *bytes, size_t *size)
{
    int rv;

    *size = least(*size, RECORD_MAX);
    framer->more = framer->n_out + *size < framer->n_front + framer->n_body;
    rv = framer->calls->send(framer->tls, bytes, size);
    framer->more = false;
    return rv;
}

/* Encrypt and send the next part of the message. After NNG_EAGAIN, the next
 * call passes the same bytes, as TLS requires. */
static int
tls_flush(struct rpcrt__framer *framer, size_t *ret_n)
{
    uint8_t first[FIRST_RECORD_MAX];
    size_t n_front;
    size_t n_body;

    if (framer->n_out >= framer->n_front) {
        size_t at = framer->n_out - framer->n_front;

        *ret_n = framer->n_body - at;
        return tls_send(framer, framer->body + at, ret_n);
    }
    n_front = framer->n_front - framer->n_out;
    n_body = least(framer->n_body, sizeof first - n_front);
    memcpy(first, framer->front + framer->n_out, n_front);
    if (n_body > 0) {
        memcpy(first + n_front, framer->body, n_body);
    }
    *ret_n = n_front + n_body;
    return tls_send(framer, first, ret_n);
}

/* -- sending --------------------------------------------------------------- */

static size_t
head_size(const struct rpcrt__framer *framer)
{
    return framer->options.local ? 1 + LENGTH_SIZE : LENGTH_SIZE;
}

void
rpcrt__framer_send(struct rpcrt__framer *framer, nng_msg *msg)
{
    size_t n_head = head_size(framer);
    size_t n_header = nng_msg_header_len(msg);
    size_t n_body = nng_msg_len(msg);
    uint64_t length = n_header + n_body;

    framer->front[0] = 1;
    for (size_t i = 1; i <= LENGTH_SIZE; i++, length >>= 8) {
        framer->front[n_head - i] = (uint8_t)length;
    }
    memcpy(framer->front + n_head, nng_msg_header(msg), n_header);
    framer->n_front = n_head + n_header;
    framer->body = nng_msg_body(msg);
    framer->n_body = n_body;
    framer->out = n_body >= RPCRT__GAP_MIN ? msg : NULL;
    framer->n_out = 0;
}

static int
plain_flush(struct rpcrt__framer *framer, size_t *ret_n)
{
    size_t at = least(framer->n_out, framer->n_front);
    size_t body_at = framer->n_out - at;
    struct iovec parts[] = {
        {framer->front + at, framer->n_front - at},
        {framer->body + body_at, framer->n_body - body_at},
    };

    return socket_write(framer, parts, 2, ret_n);
}

/* Write a message from its start, with the payloads in place of its gaps. */
static int
write_gapped(struct rpcrt__framer *framer, const struct rpcrt__gaps *gaps)
{
    struct iovec parts[2 * RPCRT__GAPS_MAX + 2];
    uint8_t *from = framer->body;
    uint8_t n = 0;

    parts[n++] = (struct iovec){framer->front, framer->n_front};
    for (unsigned i = 0; i < gaps->n; i++) {
        const struct rpcrt__gap *gap = &gaps->each[i];

        parts[n++] = (struct iovec){from, (size_t)(gap->at - from)};
        parts[n++] = (struct iovec){(void *)(uintptr_t)gap->payload.bytes,
                                    gap->payload.size};
        from = gap->at + gap->payload.size;
    }
    parts[n++] =
        (struct iovec){from, (size_t)(framer->body + framer->n_body - from)};
    return socket_write(framer, parts, n, &framer->n_out);
}

/* Try once to send the message's gaps, if it has any, and fill the unsent ones.
 * TLS needs all filled, or each frame's header would cost a record. Not inlined,
 * so that small messages don't pay for its stack. */
__attribute__((noinline)) static int
flush_gaps(struct rpcrt__framer *framer)
{
    struct rpcrt__gaps *gaps = rpcrt__msg_gaps_lock(framer->out);
    int rv = 0;

    framer->out = NULL;
    if (gaps == NULL) {
        return 0;
    }
    if (gaps->n > 0 && framer->tls == NULL) {
        rv = write_gapped(framer, gaps);
    }
    rpcrt__gaps_fill(
        gaps,
        framer->body + (framer->n_out - least(framer->n_out, framer->n_front)));
    rpcrt__msg_gaps_unlock(gaps);
    return rv;
}

int
rpcrt__framer_flush(struct rpcrt__framer *framer)
{
    size_t first = framer->n_out;

    if (framer->out != NULL) {
        int rv = flush_gaps(framer);

        if (rv != 0) {
            return rv;
        }
    }

    while (framer->n_out < framer->n_front + framer->n_body) {
        size_t n = 0;
        int rv = framer->tls != NULL ? tls_flush(framer, &n)
                                     : plain_flush(framer, &n);

        if (rv != 0) {
            return rv;
        }
        framer->n_out += n;
        if (should_yield(framer, framer->n_out - first) &&
            framer->n_out < framer->n_front + framer->n_body) {
            return NNG_EINTR;
        }
    }
    return 0;
}

/* -- receiving ------------------------------------------------------------- */

/* Continue reading a greeting, head or body of `size` bytes into `part`.
 * Returns 0 once it is complete, or an nng error such as NNG_EAGAIN. */
static int
fill(struct rpcrt__framer *framer, uint8_t *part, size_t size)
{
    size_t first = framer->n_in;

    while (framer->n_in < size) {
        uint8_t *to = part + framer->n_in;
        size_t n = size - framer->n_in;
        int rv =
            framer->tls != NULL
                ? tls_result(framer, framer->calls->recv(framer->tls, to, &n))
                : socket_read(framer, to, &n);

        if (rv == 0) {
            framer->n_in += n;
            if (should_yield(framer, framer->n_in - first) &&
                framer->n_in < size) {
                return NNG_EINTR;
            }
        } else if (rv == NNG_EAGAIN && socket_set_low(framer)) {
            framer->drained = false;
        } else {
            return rv;
        }
    }
    framer->n_in = 0;
    return 0;
}

static void
greeting_of(uint16_t protocol, uint8_t ret_bytes[GREETING_SIZE])
{
    const uint8_t bytes[GREETING_SIZE] = {
        0, 'S', 'P', 0, (uint8_t)(protocol >> 8), (uint8_t)protocol};

    memcpy(ret_bytes, bytes, sizeof bytes);
}

static int
read_greeting(struct rpcrt__framer *framer)
{
    uint8_t right[GREETING_SIZE];
    int rv;

    if (framer->greeting == 0) {
        if ((rv = fill(framer, framer->head, GREETING_SIZE)) != 0) {
            return rv;
        }
        greeting_of(framer->options.peer_protocol, right);
        framer->greeting =
            memcmp(framer->head, right, sizeof right) == 0 ? 1 : -1;
    }
    return framer->greeting > 0 ? 0 : NNG_EPROTO;
}

static int
read_head(struct rpcrt__framer *framer)
{
    size_t size_max = framer->options.size_max;
    size_t n_head = head_size(framer);
    uint64_t length = 0;
    int rv = fill(framer, framer->head, n_head);

    if (rv != 0) {
        return rv;
    }
    if (framer->options.local && framer->head[0] != 1) {
        return NNG_EPROTO;
    }
    for (size_t i = n_head - LENGTH_SIZE; i < n_head; i++) {
        length = length << 8 | framer->head[i];
    }
    if (length > (size_max > 0 ? size_max : SIZE_MAX / 2)) {
        return NNG_EMSGSIZE;
    }
    return nng_msg_alloc(&framer->in, (size_t)length);
}

static int
read_message(struct rpcrt__framer *framer, nng_msg **ret_msg)
{
    int rv = read_greeting(framer);

    if (rv == 0 && framer->in == NULL) {
        rv = read_head(framer);
    }
    if (rv == 0) {
        rv = fill(framer, nng_msg_body(framer->in), nng_msg_len(framer->in));
    }
    if (rv == 0) {
        *ret_msg = framer->in;
        framer->in = NULL;
        framer->n_messages++;
    }
    return rv;
}

int
rpcrt__framer_receive(struct rpcrt__framer *framer, nng_msg **ret_msg)
{
    if (framer->peeked != NULL) {
        *ret_msg = framer->peeked;
        framer->peeked = NULL;
        return 0;
    }
    return framer->peek_error != 0 ? framer->peek_error
                                   : read_message(framer, ret_msg);
}

bool
rpcrt__framer_peek(struct rpcrt__framer *framer)
{
    /* Unless the socket is drained, a large message may follow. */
    if (framer->peeked == NULL && framer->ahead != NULL && framer->drained) {
        int rv = read_message(framer, &framer->peeked);

        framer->peek_error = rv == NNG_EAGAIN || rv == NNG_EINTR ? 0 : rv;
    }
    return framer->peeked != NULL;
}

/* -- setup and shutdown ---------------------------------------------------- */

int
rpcrt__framer_init(struct rpcrt__framer *framer, int fd,
                   const struct rpcrt__framer_options *options)
{
    *framer = (struct rpcrt__framer){
        .fd = fd,
        .options = *options,
        .low_water = 1,
        .n_front = GREETING_SIZE,
        .body = framer->front, /* any valid pointer: `n_body` is 0 */
    };
    greeting_of(options->protocol, framer->front);
    return options->tls != NULL ? tls_init(framer) : 0;
}

int
rpcrt__framer_greet(struct rpcrt__framer *framer, bool both)
{
    int rv = framer->tls != NULL
                 ? tls_result(framer, framer->calls->handshake(framer->tls))
                 : 0;

    if (rv == 0) {
        rv = rpcrt__framer_flush(framer);
        /* nng maps EPIPE to NNG_ECLOSED, which would mean that we closed the
         * connection. */
        rv = rv == NNG_ECLOSED ? NNG_ECONNSHUT : rv;
    }
    return rv == 0 && both ? read_greeting(framer) : rv;
}

void
rpcrt__framer_close(struct rpcrt__framer *framer)
{
    if (!framer->closed) {
        framer->closed = true;
        if (framer->tls != NULL) {
            framer->calls->close(framer->tls);
        }
        (void)shutdown(framer->fd, SHUT_RDWR);
    }
}

void
rpcrt__framer_fini(struct rpcrt__framer *framer)
{
    if (framer->tls != NULL) {
        framer->calls->fini(framer->tls);
        nni_free(framer->tls, framer->calls->conn_size);
    }
    nng_msg_free(framer->in);
    nng_msg_free(framer->peeked);
    ahead_release(framer);
    (void)close(framer->fd);
}
