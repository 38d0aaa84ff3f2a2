/*
 * One TLS connection on an external engine (tls/engine.h). This file gives the engine the
 * wire as its stream, turns its results into nng's errors, and reports a failed handshake as
 * mbedtls/conn.c does for mbedTLS.
 */
#include "core/alloc.h"
#include "core/list.h"
#include "tls/end.h"
#include "tls/tap.h"

#include <nng/nng.h>
#include <stdio.h>

enum state {
    HANDSHAKE,
    /* In TLS 1.3 a client ends its handshake before the server has checked the
     * client's certificate. It stays in this state until its first read shows
     * the result. */
    UNCONFIRMED,
    OPEN,
    LINGER, /* the handshake failed; waiting for the peer to read the reason
               (tap.h) */
    FAILED
};

struct conn {
    struct rpcrt__tls_stream stream;
    struct rpcrt__tls_tap tap;
    struct rpcrt__tls_end *end;
    const struct rpcrt__tls_engine *engine;
    void *inner; /* the engine's connection */
    enum state state;
    bool wrote; /* the latest handshake step wrote bytes; if that step failed,
                   they were an alert */
    int error;  /* the nng error to return in FAILED */
    char peer[RPCRT__PEER_ADDRESS_SIZE]; /* "127.0.0.1:40312", or "" */
    char name[RPCRT__TLS_NAME_SIZE];     /* the verified peer's name, or "" */
    uint8_t *certificate; /* the peer's certificate in DER, or NULL */
    size_t certificate_size;
    struct rpcrt__serials serials; /* issuers and serial numbers of the peer's
                                      chain */
};

#define CONN(opaque) ((struct conn *)(void *)(opaque))

/* -- the engine's stream --------------------------------------------------- */

static enum rpcrt__tls_step
step_of(int rv)
{
    return rv == 0            ? RPCRT__TLS_DONE
           : rv == NNG_EAGAIN ? RPCRT__TLS_WAITS
                              : RPCRT__TLS_FAILED;
}

static enum rpcrt__tls_step
stream_write(struct rpcrt__tls_stream *stream, const uint8_t *bytes,
             size_t *size)
{
    struct conn *conn = RPCRT__ELEMENT(stream, struct conn, stream);
    enum rpcrt__tls_step step =
        step_of(conn->tap.wire.write(conn->tap.wire.arg, bytes, size));

    conn->wrote = true;
    /* A server that rejects a certificate may close at once. Ignore the write
     * error, so that we go on to read its alert. */
    return step == RPCRT__TLS_FAILED && conn->state == UNCONFIRMED
               ? RPCRT__TLS_DONE
               : step;
}

/* Read from the wire for the engine. A plaintext nng greeting is withheld,
 * because the engine would respond with an alert. */
static enum rpcrt__tls_step
stream_read(struct rpcrt__tls_stream *stream, uint8_t *bytes, size_t *size)
{
    struct conn *conn = RPCRT__ELEMENT(stream, struct conn, stream);
    int rv = rpcrt__tls_tap_read(&conn->tap, bytes, size);

    return conn->state == HANDSHAKE && rpcrt__tls_tap_is_plain(&conn->tap)
               ? RPCRT__TLS_FAILED
               : step_of(rv);
}

/* -- failures -------------------------------------------------------------- */

static int
fail(struct conn *conn, int error)
{
    conn->state = FAILED;
    conn->error = error;
    return error;
}

/* Report a failed handshake. `why` may be empty if the peer has left. */
static void
report(const struct conn *conn, bool has_left, const char *why)
{
    char text[RPCRT_TEXT_SIZE];
    enum rpcrt__error_cause cause = rpcrt__tls_external_failure_text(
        conn->end->server, has_left, why, conn->tap.first, conn->tap.n_first,
        text);

    rpcrt__tls_end_report(conn->end, conn->peer[0] != '\0' ? conn->peer : NULL,
                          cause, text);
}

static int
linger(struct conn *conn)
{
    conn->state = LINGER;
    return rpcrt__tls_tap_linger(&conn->tap) ? NNG_EAGAIN
                                             : fail(conn, NNG_EPEERAUTH);
}

/* Report a failed handshake, and return an nng error, or NNG_EAGAIN while
 * lingering. We linger only if the peer has been sent a reason, because nothing
 * else makes it close. */
static int
handshake_fail(struct conn *conn, enum rpcrt__tls_step step, const char *why)
{
    bool lingers = step == RPCRT__TLS_FAILED && conn->wrote;
    int rv;

    if (conn->end->server && rpcrt__tls_tap_is_plain(&conn->tap)) {
        rpcrt__tls_tap_reject_plain(&conn->tap);
        lingers = true;
    }
    rv = linger(conn); /* also reads the rest of the peer's first bytes */
    report(conn, conn->engine->has_left(conn->inner), why);
    return lingers ? rv : fail(conn, NNG_EPEERAUTH);
}

/* Translate the engine's result of sending or receiving into 0 or an nng error.
 * Any failure is final. */
static int
to_nng_result(struct conn *conn, enum rpcrt__tls_step step)
{
    char why[RPCRT_TEXT_SIZE];

    if (step == RPCRT__TLS_DONE || step == RPCRT__TLS_WAITS) {
        return step == RPCRT__TLS_DONE ? 0 : NNG_EAGAIN;
    }
    if (conn->state == UNCONFIRMED &&
        conn->engine->is_rejected(conn->inner, why)) {
        report(conn, false, why);
        return fail(conn, NNG_EPEERAUTH);
    }
    return fail(conn, step == RPCRT__TLS_CLOSED ? NNG_ECONNSHUT : NNG_ECRYPTO);
}

/* Copy the peer's certificate, name and serials. Returns false without memory. */
static bool
copy_peer(struct conn *conn)
{
    struct rpcrt__serials serials = conn->engine->serials(conn->inner);

    return rpcrt__serials_copy(&serials, &conn->serials) &&
           conn->engine->peer(conn->inner, &conn->certificate,
                              &conn->certificate_size, conn->name,
                              sizeof conn->name);
}

/* -- functions for the transport ------------------------------------------- */

static int
run_handshake(struct conn *conn)
{
    char why[RPCRT_TEXT_SIZE];
    enum rpcrt__tls_step step;

    conn->wrote = false;
    step = conn->engine->handshake(conn->inner, why);
    if (step == RPCRT__TLS_WAITS) {
        return NNG_EAGAIN;
    }
    if (step != RPCRT__TLS_DONE) {
        return handshake_fail(conn, step, why);
    }
    if (!copy_peer(conn)) {
        return fail(conn, NNG_ENOMEM);
    }
    conn->state = conn->end->server ? OPEN : UNCONFIRMED;
    return 0;
}

static int
conn_handshake(struct rpcrt__tls_conn *opaque)
{
    struct conn *conn = CONN(opaque);

    switch (conn->state) {
    case HANDSHAKE:
        return run_handshake(conn);
    case LINGER:
        return linger(conn);
    case FAILED:
        return conn->error;
    case UNCONFIRMED:
    case OPEN:
        break;
    }
    return 0;
}

static int
conn_recv(struct rpcrt__tls_conn *opaque, uint8_t *bytes, size_t *size)
{
    struct conn *conn = CONN(opaque);
    int rv = conn_handshake(opaque);

    if (rv == 0) {
        rv = to_nng_result(conn, conn->engine->recv(conn->inner, bytes, size));
    }
    if (rv == 0) {
        conn->state = OPEN;
    }
    return rv;
}

static int
conn_send(struct rpcrt__tls_conn *opaque, const uint8_t *bytes, size_t *size)
{
    struct conn *conn = CONN(opaque);
    int rv = conn_handshake(opaque);

    return rv != 0 ? rv
                   : to_nng_result(
                         conn, conn->engine->send(conn->inner, bytes, size));
}

static void
conn_peer(struct rpcrt__tls_conn *opaque, struct rpcrt__peer_info *info)
{
    const struct conn *conn = CONN(opaque);

    if (conn->certificate != NULL) {
        info->certificate = conn->certificate;
        info->certificate_size = conn->certificate_size;
        info->serials = conn->serials;
        info->name = conn->name[0] != '\0' ? conn->name : NULL;
    }
}

static int
conn_init(struct rpcrt__tls_conn *opaque, struct rpcrt__tls_end *end,
          const struct rpcrt__tls_wire *wire, const char *peer)
{
    struct conn *conn = CONN(opaque);

    rpcrt__tls_end_hold(end);
    conn->end = end;
    conn->engine = end->identity->engine;
    conn->stream = (struct rpcrt__tls_stream){stream_write, stream_read};
    conn->tap.wire = *wire;
    (void)snprintf(conn->peer, sizeof conn->peer, "%s", peer);
    conn->inner = conn->engine->open(end->identity->context, &conn->stream,
                                     end->server_name);
    return conn->inner != NULL ? 0 : fail(conn, NNG_ENOMEM);
}

static void
conn_fini(struct rpcrt__tls_conn *opaque)
{
    struct conn *conn = CONN(opaque);

    if (conn->inner != NULL) {
        conn->engine->free(conn->inner);
    }
    rpcrt__free(conn->certificate);
    rpcrt__serials_free(&conn->serials);
    if (conn->end != NULL) {
        rpcrt__tls_end_release(conn->end);
    }
}

static void
conn_close(struct rpcrt__tls_conn *opaque)
{
    struct conn *conn = CONN(opaque);

    if (conn->state == OPEN || conn->state == UNCONFIRMED) {
        conn->engine->close(conn->inner);
    } else if (conn->state == HANDSHAKE && conn->end != NULL) {
        (void)fail(conn, NNG_ECLOSED);
        if (rpcrt__tls_tap_should_report(&conn->tap, conn->end->server)) {
            report(conn, true, "");
        }
    }
}

const struct rpcrt__tls_calls rpcrt__tls_external = {
    .conn_size = sizeof(struct conn),
    .is_fast = true,
    .init = conn_init,
    .fini = conn_fini,
    .close = conn_close,
    .handshake = conn_handshake,
    .send = conn_send,
    .recv = conn_recv,
    .peer = conn_peer,
    .hold = rpcrt__tls_end_hold,
    .release = rpcrt__tls_end_release,
};
