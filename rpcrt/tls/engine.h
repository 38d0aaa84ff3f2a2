/*
 * The interface of a TLS engine that another library offers for tls+tcp://, in
 * place of mbedTLS. librpcrt-http has one, based on OpenSSL. The engine only
 * implements the protocol: tls/external.c reports its failures and closes
 * its connections. RPCRT__HOST_VERSION covers this interface.
 */
#ifndef RPCRT_TLS_ENGINE_H
#define RPCRT_TLS_ENGINE_H

#include "tls/identity.h"
#include "tls/peer.h"

enum rpcrt__tls_step {
    RPCRT__TLS_DONE,
    RPCRT__TLS_WAITS,  /* call again when the stream can transfer bytes */
    RPCRT__TLS_CLOSED, /* the peer closed, or sent a fatal alert during the
                          handshake */
    RPCRT__TLS_FAILED
};

/* The byte stream that carries a connection's TLS records. A function that
 * returns DONE has transferred between 1 and `*size` bytes, and has set `*size`
 * to that count. */
struct rpcrt__tls_stream {
    enum rpcrt__tls_step (*write)(struct rpcrt__tls_stream *stream,
                                  const uint8_t *bytes, size_t *size);
    enum rpcrt__tls_step (*read)(struct rpcrt__tls_stream *stream,
                                 uint8_t *bytes, size_t *size);
};

struct rpcrt__tls_engine {
    /* The context functions. A context holds an identity's certificates. They
     * correspond to rpcrt__tls_identity_new() and the related functions in
     * identity.h. */
    enum rpcrt_code (*context_new)(const struct rpcrt_tls *tls, bool server,
                                   struct rpcrt__error *ret_error,
                                   void **ret_context);
    void (*context_free)(void *context);
    void (*context_renew)(void *context, void *fresh);
    int64_t (*context_crl_ends_s)(void *context);
    bool (*context_revokes)(void *context,
                            const struct rpcrt__serials *serials);

    /* Create a connection, which only one thread may use at a time. A server
     * passes NULL for `server_name`. `stream` must outlive the connection.
     * Returns NULL on failure. */
    void *(*open)(void *context, struct rpcrt__tls_stream *stream,
                  const char *server_name);
    void (*free)(void *conn);
    /* Continue the handshake. Sets `ret_why` unless it returns DONE or
     * WAITS. */
    enum rpcrt__tls_step (*handshake)(void *conn,
                                      char ret_why[RPCRT_TEXT_SIZE]);
    /* Return true if the handshake failed only because the peer disconnected. */
    bool (*has_left)(void *conn);
    /* Send or receive plaintext. `*size` works as in struct rpcrt__tls_stream.
     * After WAITS, call send() again with the same bytes. */
    enum rpcrt__tls_step (*send)(void *conn, const uint8_t *bytes,
                                 size_t *size);
    enum rpcrt__tls_step (*recv)(void *conn, uint8_t *bytes, size_t *size);
    /* Return true, and set `ret_why`, if recv() failed because the peer
     * rejected this end's certificate. */
    bool (*is_rejected)(void *conn, char ret_why[RPCRT_TEXT_SIZE]);
    /* Send close_notify. */
    void (*close)(void *conn);
    /* Copy the peer's verified certificate and its name. Free `*ret_der` with
     * rpcrt__free(). They stay NULL and "" if the peer has no certificate.
     * Returns false if out of memory, or if the program is exiting. */
    bool (*peer)(void *conn, uint8_t **ret_der, size_t *ret_der_size,
                 char *ret_name, size_t name_size);
    /* Return the serials of the peer's chain, which are valid until the next send() or recv(). */
    struct rpcrt__serials (*serials)(void *conn);
};

#endif
