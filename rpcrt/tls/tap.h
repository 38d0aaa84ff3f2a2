/*
 * A TLS connection's wire, with what both engines need when a handshake fails: the peer's first
 * bytes, which show whether it speaks TLS at all, and lingering.
 *
 * Closing a socket with unread bytes resets the connection, and the peer could lose the alert with
 * the reason. So an end that has rejected its peer reads and drops until the peer closes, which the
 * peer does when it has the alert. The time limit of the handshake bounds that.
 */
#ifndef RPCRT_TLS_TAP_H
#define RPCRT_TLS_TAP_H

#include "tls/tls.h"

struct rpcrt__tls_tap {
    struct rpcrt__tls_wire wire;
    uint8_t first[16];
    size_t n_first;
    size_t n_lingered;
};

/* Read from the wire like wire.read(), and keep a copy of the connection's
 * first bytes. */
int rpcrt__tls_tap_read(struct rpcrt__tls_tap *tap, uint8_t *bytes,
                        size_t *size);

/* Return true if the peer has begun with nng's plaintext greeting, as for
 * tcp://. */
bool rpcrt__tls_tap_is_plain(const struct rpcrt__tls_tap *tap);

/* Send a plaintext peer an invalid greeting, so that it fails at once. */
void rpcrt__tls_tap_reject_plain(struct rpcrt__tls_tap *tap);

/* Read and drop what has arrived. Returns true as long as the connection should linger. */
bool rpcrt__tls_tap_linger(struct rpcrt__tls_tap *tap);

/* Return true if a handshake that is interrupted by closing should be reported.
 * A server ignores a client that has sent nothing, which may be a probe. A
 * client reports only if the server has disconnected; otherwise the socket's
 * error is more exact. */
bool rpcrt__tls_tap_should_report(struct rpcrt__tls_tap *tap, bool server);

/* Return true if a peer's first bytes are the start of nng's plaintext
 * greeting. */
bool rpcrt__tls_is_plain(const uint8_t *first, size_t n_first);

#endif
