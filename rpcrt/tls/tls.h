/*
 * TLS for the links: one side's settings for a dialer or a listener, reports of
 * failed handshakes, and connections. mbedtls/ implements it on mbedTLS,
 * and external.c on the engine that a program has chosen instead.
 */
#ifndef RPCRT_TLS_TLS_H
#define RPCRT_TLS_TLS_H

#include "tls/identity.h"
#include "tls/peer.h"

/* The buffer size for a TCP peer's address and port. */
#define RPCRT__PEER_ADDRESS_SIZE 64u

/* The error message in a library that was built without TLS; otherwise NULL. */
extern const char *const rpcrt__tls_missing;

/* The buffer size for a peer's name, including the NUL. */
#define RPCRT__TLS_NAME_SIZE 256u

/* Report a failed handshake. `peer` is the other side's address
 * ("127.0.0.1:40312"), or NULL. `cause` is HANDSHAKE, PEER_LEFT or DIAL_AGAIN. The
 * function runs under the transport's locks, so it must neither block nor call nng. */
typedef void rpcrt__tls_report_fn(void *arg, const char *peer,
                                  enum rpcrt__error_cause cause,
                                  const char *reason);

/* An "end": the TLS settings of one dialer or one listener. */
struct rpcrt__tls_end;

struct rpcrt__tls_end_options {
    struct rpcrt__tls_identity *identity;
    bool server;
    const char *server_name;      /* client: the name that the certificate must
                                carry, or an IP address without brackets */
    rpcrt__tls_report_fn *report; /* may be NULL */
    void *arg;
};

/* Create an end. The identity must outlive it. If the identity has a server
 * name, that overrides options->server_name. Returns OK, RESOURCE_EXHAUSTED or
 * FAILED_PRECONDITION. */
enum rpcrt_code rpcrt__tls_end_new(const struct rpcrt__tls_end_options *options,
                                   struct rpcrt__error *ret_error,
                                   struct rpcrt__tls_end **ret_end);

/* Free an end, which may be NULL. Afterwards no report is running or will run,
 * and the end no longer uses its identity. This waits until nng's reaper has
 * freed the end's connections, so call it after nng_close(), and never from a
 * report or an nng callback. */
void rpcrt__tls_end_free(struct rpcrt__tls_end *end);

/* The byte stream below a TLS connection. Each function transfers between 1 and
 * `*size` bytes, stores the count in `*size` and returns 0; or it returns
 * NNG_EAGAIN or another nng error. read() reports the end of the stream, as
 * NNG_ECLOSED, only once the connection is being closed. */
struct rpcrt__tls_wire {
    int (*write)(void *arg, const uint8_t *bytes, size_t *size);
    int (*read)(void *arg, uint8_t *bytes, size_t *size);
    void *arg;
};

struct rpcrt__tls_conn;

/* A TLS engine's functions for connections. Only one thread at a time may use a
 * connection. Results of type int are 0 or an nng error. */
struct rpcrt__tls_calls {
    size_t conn_size; /* bytes that the caller allocates, zeroed, for a
                         connection */
    bool is_fast;     /* a record takes microseconds, not hundreds of them */
    /* Initialise a connection. `peer` is the address to use in reports, or
     * "". */
    int (*init)(struct rpcrt__tls_conn *conn, struct rpcrt__tls_end *end,
                const struct rpcrt__tls_wire *wire, const char *peer);
    /* Free a connection's resources. This is safe even if init() failed or was
     * never called. */
    void (*fini)(struct rpcrt__tls_conn *conn);
    /* Send close_notify, or report a handshake that the peer has abandoned. */
    void (*close)(struct rpcrt__tls_conn *conn);
    int (*handshake)(struct rpcrt__tls_conn *conn);
    /* Transfer plaintext. `*size` and NNG_EAGAIN work as in struct
     * rpcrt__tls_wire. After NNG_EAGAIN, send() must be called with the same
     * bytes again. */
    int (*send)(struct rpcrt__tls_conn *conn, const uint8_t *bytes,
                size_t *size);
    int (*recv)(struct rpcrt__tls_conn *conn, uint8_t *bytes, size_t *size);
    /* Fill `info` with the peer's verified certificate and name, if it has a
     * certificate. The pointers are valid as long as the connection. */
    void (*peer)(struct rpcrt__tls_conn *conn, struct rpcrt__peer_info *info);
    /* Take and drop a reference that makes rpcrt__tls_end_free() wait.
     * Connections take their own. */
    void (*hold)(struct rpcrt__tls_end *end);
    void (*release)(struct rpcrt__tls_end *end);
};

/* The two engines' functions. Both tables are all zero in a library without
 * TLS. */
extern const struct rpcrt__tls_calls rpcrt__tls_mbedtls;
extern const struct rpcrt__tls_calls rpcrt__tls_external;

/* Return the functions for an end's connections. The result never changes. */
const struct rpcrt__tls_calls *
rpcrt__tls_calls_of(const struct rpcrt__tls_end *end);

#endif
