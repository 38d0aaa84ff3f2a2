/*
 * The framer reads and writes one connection in the wire format of nng's
 * transports. Each side sends a greeting of 8 bytes, and then messages. Each
 * message follows a "head": its length in 8 bytes, preceded on Unix sockets by
 * a byte with the value 1. With TLS all of that is encrypted.
 *
 * Nothing here waits for the socket or takes a lock, though the TLS engine may
 * lock. Results are 0 or nng errors; NNG_EAGAIN means that the socket has to
 * become readable, or writable if `write_blocked` is set. Encryption takes
 * time, so flush() and receive() return NNG_EINTR now and then within a large
 * message: call them again.
 */
#ifndef RPCRT_NATIVE_NNG_OWN_FRAMER_H
#define RPCRT_NATIVE_NNG_OWN_FRAMER_H

#include "tls/tls.h"
#include "native/nng/link_nng.h"

/* The size of a read-ahead buffer. Reading ahead lets one system call fetch a
 * whole small message. */
#define RPCRT__FRAMER_AHEAD (16u << 10)
#define RPCRT__FRAMER_HEAD_MAX 9u

struct rpcrt__framer_options {
    uint16_t protocol; /* nng's protocol number for this side */
    uint16_t peer_protocol;
    bool local;       /* the socket is a Unix socket */
    bool has_process; /* the kernel's credentials of the peer count */
    size_t size_max;  /* largest message to accept, in bytes; 0: no limit */
    struct rpcrt__tls_end *tls; /* NULL without TLS */
};

struct rpcrt__framer {
    int fd;
    struct rpcrt__framer_options options;
    struct rpcrt__tls_conn *tls;
    const struct rpcrt__tls_calls *calls; /* the TLS engine's functions */
    uint64_t n_moved;
    int greeting; /* the peer's greeting: 1 valid, -1 invalid, 0 not received */
    bool closed;

    bool drained;   /* the last read emptied the socket; wait for an event */
    bool hung_up;   /* the peer has closed, so read to the end without waiting
                       for events */
    int read_error; /* the nng error that ended reading, or 0 */
    int low_water;  /* the socket's current SO_RCVLOWAT */
    nng_msg *in;    /* the message being received; NULL until its head is
                       complete */
    size_t n_in;    /* bytes received of the current greeting, head or body */
    uint8_t head[RPCRT__FRAMER_HEAD_MAX];
    size_t ahead_at;
    size_t ahead_end;
    uint8_t *ahead;  /* read-ahead buffer; NULL while no bytes are buffered */
    nng_msg *peeked; /* a complete message from rpcrt__framer_peek(), or NULL */
    int peek_error;  /* the nng error that it met instead, or 0 */
    uint64_t n_messages; /* received so far, including `peeked` */

    bool write_blocked; /* wait until the socket is writable */
    bool more; /* the TLS record being written isn't the last of its message */
    uint8_t front[RPCRT__FRAMER_HEAD_MAX + RPCRT__NNG_HEADER_MAX];
    size_t n_front;
    nng_msg *out; /* a large message that may still have gaps, or NULL */
    uint8_t *body;
    size_t n_body;
    size_t n_out; /* bytes of `front` and `body` sent so far */
};

/* Initialise a framer, which takes ownership of the non-blocking socket `fd`.
 * Call rpcrt__framer_fini() even if this fails. */
int rpcrt__framer_init(struct rpcrt__framer *framer, int fd,
                       const struct rpcrt__framer_options *options);
void rpcrt__framer_fini(struct rpcrt__framer *framer);

/* Continue the TLS handshake, if any, and send our greeting. If `both` is set,
 * also read the peer's greeting; otherwise rpcrt__framer_receive() reads it. */
int rpcrt__framer_greet(struct rpcrt__framer *framer, bool both);

/* Note that the socket has become readable. Set `hung_up` if the peer has
 * closed it. */
void rpcrt__framer_readable(struct rpcrt__framer *framer, bool hung_up);

/* Receive the next message, which the caller then owns. Returns NNG_EAGAIN if
 * it is still incomplete. */
int rpcrt__framer_receive(struct rpcrt__framer *framer, nng_msg **ret_msg);

/* After receiving a message, return true if the next one came with it. */
bool rpcrt__framer_peek(struct rpcrt__framer *framer);

/* Set the message to send. rpcrt__framer_flush() writes it, and `msg` must stay
 * valid until that returns 0. */
void rpcrt__framer_send(struct rpcrt__framer *framer, nng_msg *msg);
int rpcrt__framer_flush(struct rpcrt__framer *framer);

/* Shut the connection down, but keep its file descriptor open. */
void rpcrt__framer_close(struct rpcrt__framer *framer);

/* Return the bytes received from the peer plus the bytes that it has
 * acknowledged. */
uint64_t rpcrt__framer_moved(const struct rpcrt__framer *framer);

#endif
