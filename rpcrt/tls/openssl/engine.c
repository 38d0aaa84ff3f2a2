#include "tls/openssl/engine.h"

#include "tls/openssl/openssl.h"
#include "tls/openssl/tls.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>

#define CIPHER_LIST_SIZE 1024u

/* -- contexts -------------------------------------------------------------- */

/* Keep only the configured TLS 1.2 cipher suites that have forward secrecy
 * (ECDHE) and authenticated encryption, as mbedTLS does here. All TLS 1.3
 * suites have both. */
static bool
keep_strong_ciphers(SSL_CTX *context)
{
    const STACK_OF(SSL_CIPHER) *ciphers = SSL_CTX_get_ciphers(context);
    char list[CIPHER_LIST_SIZE];
    size_t length = 0;

    for (int i = 0; i < sk_SSL_CIPHER_num(ciphers); i++) {
        const SSL_CIPHER *cipher = sk_SSL_CIPHER_value(ciphers, i);
        const char *name = SSL_CIPHER_get_name(cipher);

        if (SSL_CIPHER_get_kx_nid(cipher) == NID_kx_ecdhe &&
            SSL_CIPHER_is_aead(cipher) == 1 &&
            length + strlen(name) + 2 <= sizeof list) {
            length += (size_t)snprintf(list + length, sizeof list - length,
                                       "%s:", name);
        }
    }
    return length > 0
               ? SSL_CTX_set_cipher_list(context, list) == 1
               : SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) == 1;
}

static bool
adapt(SSL_CTX *context)
{
    /* The native protocol has no name in ALPN. */
    SSL_CTX_set_alpn_select_cb(context, NULL, NULL);
    /* Send clients no list of CA names. Native clients have only one
     * certificate, and mbedTLS rejects a long list. */
    SSL_CTX_set_client_CA_list(context, NULL);
    /* Disable session resumption: native connections are long-lived, and a
     * ticket costs time in every handshake. */
    (void)SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    (void)SSL_CTX_set_num_tickets(context, 0);
    (void)SSL_CTX_set_options(context,
                              SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION);
    /* Let the client choose the cipher and the curve, because a client that
     * uses mbedTLS is the slower end. */
    (void)SSL_CTX_clear_options(context, SSL_OP_CIPHER_SERVER_PREFERENCE);
    (void)SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);
    /* Leave read-ahead to the transport. For each record, OpenSSL would move
     * all its buffered input to the front of its buffer. */
    (void)SSL_CTX_set_read_ahead(context, 0);
    /* Reject RSA below 2,048 bits and SHA-1, as mbedTLS does. */
    if (SSL_CTX_get_security_level(context) < 2) {
        SSL_CTX_set_security_level(context, 2);
    }
    return keep_strong_ciphers(context);
}

/* Return false if a client's own certificate has the wrong usage, by mbedTLS's
 * rule. A reload must not put such a certificate in place of a good one. */
static bool
suits_a_client(const SSL_CTX *context)
{
    X509 *cert = SSL_CTX_get0_certificate(context);

    return cert == NULL || ((X509_get_extended_key_usage(cert) &
                             (XKU_SSL_CLIENT | XKU_ANYEKU)) != 0 &&
                            (X509_get_key_usage(cert) &
                             (KU_DIGITAL_SIGNATURE | KU_KEY_AGREEMENT)) != 0);
}

static enum rpcrt_code
context_new(const struct rpcrt_tls *tls, bool server,
            struct rpcrt__error *ret_error, void **ret_context)
{
    void *made = NULL;
    bool adapted = false;
    bool suits = false;
    enum rpcrt_code code = server ? http_tls_new(tls, ret_error, &made)
                                  : http_tls_client(tls, ret_error, &made);

    if (code != RPCRT_OK) {
        return code;
    }
    if (http_openssl_enter()) {
        adapted = adapt(http_tls_context(made));
        suits = server || suits_a_client(http_tls_context(made));
        ERR_clear_error();
        http_openssl_leave();
    }
    if (!adapted) {
        http_tls_free(made);
        return rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                "TLS: out of memory");
    }
    if (!suits) {
        http_tls_free(made);
        return rpcrt__error_set(
            ret_error, RPCRT_FAILED_PRECONDITION,
            "certificate file %s: is not made for a client (key usage)",
            tls->cert_file);
    }
    *ret_context = made;
    return RPCRT_OK;
}

/* -- connections ----------------------------------------------------------- */

static enum rpcrt__tls_step
step_of(enum http_step step)
{
    switch (step) {
    case HTTP_DONE:
        return RPCRT__TLS_DONE;
    case HTTP_WANT_READ:
    case HTTP_WANT_WRITE:
        return RPCRT__TLS_WAITS;
    case HTTP_CLOSED:
        return RPCRT__TLS_CLOSED;
    case HTTP_FAILED:
        break;
    }
    return RPCRT__TLS_FAILED;
}

static void *
conn_open(void *context, struct rpcrt__tls_stream *stream,
          const char *server_name)
{
    return http_secure_over(context, stream, server_name);
}

static void
conn_free(void *conn)
{
    http_secure_free(conn);
}

static enum rpcrt__tls_step
conn_handshake(void *conn, char ret_why[RPCRT_TEXT_SIZE])
{
    enum http_step step = http_secure_handshake(conn, ret_why);

    return step == HTTP_FAILED && http_secure_got_alert(conn)
               ? RPCRT__TLS_CLOSED
               : step_of(step);
}

static enum rpcrt__tls_step
conn_send(void *conn, const uint8_t *bytes, size_t *size)
{
    return step_of(http_secure_write(conn, bytes, *size, size));
}

static enum rpcrt__tls_step
conn_recv(void *conn, uint8_t *bytes, size_t *size)
{
    return step_of(http_secure_read(conn, bytes, *size, size));
}

static bool
conn_has_left(void *conn)
{
    return http_secure_has_left(conn);
}

static bool
conn_is_rejected(void *conn, char ret_why[RPCRT_TEXT_SIZE])
{
    return http_secure_is_rejected(conn, ret_why);
}

static void
conn_close(void *conn)
{
    http_secure_close(conn);
}

static bool
conn_peer(void *conn, uint8_t **ret_der, size_t *ret_der_size, char *ret_name,
          size_t name_size)
{
    if (!http_secure_has_certificate(conn)) {
        return true;
    }
    if (!http_openssl_enter()) {
        return false;
    }
    *ret_der = http_secure_certificate(conn, ret_der_size);
    (void)http_secure_name(conn, ret_name, name_size);
    ERR_clear_error();
    http_openssl_leave();
    return *ret_der != NULL;
}

static struct rpcrt__serials
conn_serials(void *conn)
{
    return http_secure_serials(conn);
}

const struct rpcrt__tls_engine http_tls_engine = {
    .context_new = context_new,
    .context_free = http_tls_free,
    .context_renew = http_tls_renew,
    .context_crl_ends_s = http_tls_crl_ends_s,
    .context_revokes = http_tls_revokes,
    .open = conn_open,
    .free = conn_free,
    .handshake = conn_handshake,
    .has_left = conn_has_left,
    .send = conn_send,
    .recv = conn_recv,
    .is_rejected = conn_is_rejected,
    .close = conn_close,
    .peer = conn_peer,
    .serials = conn_serials,
};
