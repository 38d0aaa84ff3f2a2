/*
 * TLS for the links: one side's settings for a dialer or a listener, reports of
 * failed handshakes, and connections. The tls_*.c files implement it on mbedTLS,
 * and tls_external.c on the engine that a program has chosen instead.
 */
#ifndef RPCRT_TRANSPORT_NNG_TLS_H
#define RPCRT_TRANSPORT_NNG_TLS_H

#include "transport/link.h"

/* Why there is none: the library was built without. Else NULL. */
extern const char *const rpcrt__tls_missing;

/* Longest name of a peer, its end included. */
#define RPCRT__TLS_NAME_SIZE 256u

/* A handshake failed: `peer` is the address of the other side
 * ("127.0.0.1:40312") or NULL. Runs under the transport's locks: must not
 * block nor call nng. */
typedef void rpcrt__tls_report_fn(void *arg, const char *peer,
                                  const char *reason);

/* The reason if a client's handshake has failed for what it offered, such as a session of a TLS
 * version that the server no longer has. The end offers something else next time, so dial again. */
#define RPCRT__TLS_DIAL_AGAIN "the server refused to resume a TLS session"

/* The TLS side of one dialer or one listener. */
struct rpcrt__tls_end;

struct rpcrt__tls_end_options {
    struct rpcrt__tls_identity *identity;
    bool server;
    const char *server_name;      /* client: the name that the certificate must
                                carry, or an IP address without brackets */
    rpcrt__tls_report_fn *report; /* or NULL */
    void *arg;
};

/* RESOURCE_EXHAUSTED, FAILED_PRECONDITION. The
 * identity outlives the end; its own server_name, if it has one, goes before
 * the server_name of the options. */
enum rpcrt_code rpcrt__tls_end_new(const struct rpcrt__tls_end_options *options,
                                   struct rpcrt__error *ret_error,
                                   struct rpcrt__tls_end **ret_end);

/* Release; when it returns no report runs or will run, and nothing uses the
 * identity any more: it waits for the connections that nng's reaper has not
 * freed yet. So after nng_close(), and neither from a report nor from a
 * callback of nng. NULL does nothing. */
void rpcrt__tls_end_free(struct rpcrt__tls_end *end);

/* What carries a connection's records. Both functions move at least one byte
 * and at most `*size`, and set it; or return NNG_EAGAIN. Reading tells of the
 * peer's end only once the connection is being closed, by NNG_ECLOSED. */
struct rpcrt__tls_wire {
    int (*write)(void *arg, const uint8_t *bytes, size_t *size);
    int (*read)(void *arg, uint8_t *bytes, size_t *size);
    void *arg;
};

struct rpcrt__tls_conn;

/* Connections, each for one thread at a time; results are errors of nng. */
struct rpcrt__tls_calls {
    size_t conn_size; /* its memory is the caller's, zeroed */
    bool is_fast;     /* a record takes microseconds, not hundreds of them */
    /* `peer` is the address for reports, or "". */
    int (*init)(struct rpcrt__tls_conn *conn, struct rpcrt__tls_end *end,
                const struct rpcrt__tls_wire *wire, const char *peer);
    /* Also if init() has failed, or was never called. */
    void (*fini)(struct rpcrt__tls_conn *conn);
    /* Say farewell, or report a handshake that is cut short. */
    void (*close)(struct rpcrt__tls_conn *conn);
    int (*handshake)(struct rpcrt__tls_conn *conn);
    /* As those of the wire. After NNG_EAGAIN send() needs the same bytes again. */
    int (*send)(struct rpcrt__tls_conn *conn, const uint8_t *bytes,
                size_t *size);
    int (*recv)(struct rpcrt__tls_conn *conn, uint8_t *bytes, size_t *size);
    /* Fill in the peer's verified certificate and its name, if it has one. They
     * last as long as the connection. */
    void (*peer)(struct rpcrt__tls_conn *conn, struct rpcrt__peer_info *info);
    /* Have rpcrt__tls_end_free() wait; connections do that themselves. */
    void (*hold)(struct rpcrt__tls_end *end);
    void (*release)(struct rpcrt__tls_end *end);
};

/* Both are all zero in a library without TLS. */
extern const struct rpcrt__tls_calls rpcrt__tls_mbedtls;
extern const struct rpcrt__tls_calls rpcrt__tls_external;

/* Return the calls for an end's connections. They never change. */
const struct rpcrt__tls_calls *
rpcrt__tls_calls_of(const struct rpcrt__tls_end *end);

#endif
