/*
 * Follows the steps of a handshake, and works around the faults of mbedTLS's TLS 1.3; see
 * compat.h.
 */

/* mbedTLS has no accessors for the state of a handshake or of the record layer. */
#define MBEDTLS_ALLOW_PRIVATE_ACCESS
#include "tls/mbedtls/compat.h"

#include <string.h>

#if RPCRT__TLS_1_3
bool
rpcrt__mbedtls_is_1_3(const mbedtls_ssl_context *ssl)
{
    return ssl->tls_version == MBEDTLS_SSL_VERSION_TLS1_3;
}

bool
rpcrt__mbedtls_has_rejected_pss(const mbedtls_ssl_context *ssl, int rc)
{
    unsigned version = rpcrt__mbedtls_version();

    return (version == 0x03060600 || version == 0x04010000) &&
           rc == MBEDTLS_ERR_SSL_ILLEGAL_PARAMETER &&
           ssl->state == MBEDTLS_SSL_SERVER_KEY_EXCHANGE &&
           strstr(rpcrt__mbedtls_suite_name(ssl->session_negotiate), "-RSA-") !=
               NULL;
}

void
rpcrt__mbedtls_offer_only_1_2(mbedtls_ssl_context *ssl)
{
    ssl->tls_version = MBEDTLS_SSL_VERSION_TLS1_2;
}

/* Return true if the failed record is an alert that a client sent before it
 * began to encrypt. mbedTLS and OpenSSL reject a server's certificate in that
 * way, but mbedTLS's server mistakes the alert for a damaged record. */
static bool
is_plain_alert(const mbedtls_ssl_context *ssl, int rc)
{
    static const unsigned char header[] = {
        MBEDTLS_SSL_MSG_ALERT, 3, 3, 0, 2, MBEDTLS_SSL_ALERT_LEVEL_FATAL};

    return (rc == MBEDTLS_ERR_SSL_INVALID_MAC ||
            rc == MBEDTLS_ERR_SSL_INVALID_RECORD) &&
           memcmp(ssl->in_hdr, header, sizeof header) == 0;
}

static int
after_server_step(mbedtls_ssl_context *ssl, struct rpcrt__mbedtls_steps *steps,
                  int rc)
{
    steps->has_retried |= steps->state == MBEDTLS_SSL_HELLO_RETRY_REQUEST;
    if (!rpcrt__mbedtls_is_1_3(ssl)) {
        /* Before 3.6.6 and 4.1, a second ClientHello for TLS 1.2 would resume the session of the
         * first one with a secret of zeros. */
        return steps->has_retried ? MBEDTLS_ERR_SSL_ILLEGAL_PARAMETER : rc;
    }
    if (rc == 0 && steps->state == MBEDTLS_SSL_SERVER_FINISHED) {
        /* From here on a client reads with the application's keys (RFC 8446,
         * A.2). mbedTLS switches to them later, so no client could read why its
         * certificate is rejected. Until then, only a fatal alert can use a
         * record number. */
        ssl->transform_out = ssl->transform_application;
        memset(ssl->cur_out_ctr, 0, sizeof ssl->cur_out_ctr);
    }
    return is_plain_alert(ssl, rc) ? MBEDTLS_ERR_SSL_FATAL_ALERT_MESSAGE : rc;
}

bool
rpcrt__mbedtls_has_ticket(const mbedtls_ssl_context *ssl)
{
    return ssl->state == MBEDTLS_SSL_TLS1_3_NEW_SESSION_TICKET;
}

int
rpcrt__mbedtls_read_ticket(mbedtls_ssl_context *ssl, bool *ret_usable)
{
    int rc = 0;

    if (ssl->out_left > 0) {
        /* A step would finish the pending write, and mbedtls_ssl_write() would then send its bytes
         * a second time. So drop the ticket. */
        ssl->keep_current_message = 0;
        ssl->state = MBEDTLS_SSL_HANDSHAKE_OVER;
    } else {
        rc = mbedtls_ssl_handshake_step(ssl);
    }
    *ret_usable = rc == MBEDTLS_ERR_SSL_RECEIVED_NEW_SESSION_TICKET;
    return *ret_usable ? 0 : rc;
}
#else
bool
rpcrt__mbedtls_has_rejected_pss(const mbedtls_ssl_context *ssl, int rc)
{
    (void)ssl;
    (void)rc;
    return false;
}

void
rpcrt__mbedtls_offer_only_1_2(mbedtls_ssl_context *ssl)
{
    (void)ssl;
}

bool
rpcrt__mbedtls_is_1_3(const mbedtls_ssl_context *ssl)
{
    (void)ssl;
    return false;
}

bool
rpcrt__mbedtls_has_ticket(const mbedtls_ssl_context *ssl)
{
    (void)ssl;
    return false;
}

int
rpcrt__mbedtls_read_ticket(mbedtls_ssl_context *ssl, bool *ret_usable)
{
    (void)ssl;
    *ret_usable = false;
    return 0;
}
#endif

void
rpcrt__mbedtls_before_step(const mbedtls_ssl_context *ssl,
                           struct rpcrt__mbedtls_steps *steps)
{
    steps->state = ssl->state;
    steps->is_full |= ssl->state == MBEDTLS_SSL_SERVER_CERTIFICATE;
}

/* Return true if a client has just read a TLS 1.2 ticket. An empty one means that the server
 * issues none (RFC 5077, 3.3). */
static bool
has_read_ticket(const mbedtls_ssl_context *ssl)
{
    enum { EMPTY_SIZE = 4 + 4 + 2 }; /* header, lifetime and length */

    return ssl->state == MBEDTLS_SSL_SERVER_CHANGE_CIPHER_SPEC &&
           ssl->in_msg[0] == MBEDTLS_SSL_HS_NEW_SESSION_TICKET &&
           ssl->in_hslen > EMPTY_SIZE;
}

int
rpcrt__mbedtls_after_step(mbedtls_ssl_context *ssl,
                          struct rpcrt__mbedtls_steps *steps, int rc)
{
    bool server = ssl->conf->endpoint == MBEDTLS_SSL_IS_SERVER;

    /* The CertificateRequest is optional, so check which message actually
     * arrived. */
    if (!server && rc == 0 && steps->state == MBEDTLS_SSL_CERTIFICATE_REQUEST) {
        steps->cert_asked =
            ssl->in_msg[0] == MBEDTLS_SSL_HS_CERTIFICATE_REQUEST;
    }
    steps->got_ticket |= !server && rc == 0 && has_read_ticket(ssl);
#if RPCRT__TLS_1_3
    rc = server ? after_server_step(ssl, steps, rc) : rc;
#endif
    return rc;
}
