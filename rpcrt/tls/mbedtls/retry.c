/*
 * Reading a peer's Certificate message a second time.
 *
 * mbedTLS refuses to parse a certificate with a critical extension that it doesn't know, such as
 * name constraints, and its handshake has no hook for them. So if that step fails for an
 * extension, we drop its alert, clear the "critical" flags in the message, and repeat the step.
 * The verify callback then restores the original bytes, before it verifies the chain again and
 * before TLS 1.3 adds the message to the transcript. TLS 1.2 has done that in the first attempt.
 *
 * Only handshakes that would otherwise fail take this path. If a later mbedTLS works differently,
 * they fail again: neither a signature nor the transcript matches the changed bytes.
 */
#define MBEDTLS_ALLOW_PRIVATE_ACCESS
#include "tls/mbedtls/internal.h"

#include "core/alloc.h"
#include "tls/mbedtls/chain_message.h"

#include <string.h>

bool
rpcrt__tls_restore_chain(struct rpcrt__tls_verify *verify,
                         mbedtls_x509_crt *crt)
{
    struct rpcrt__tls_retry *retry = verify->retry;
    struct rpcrt__chain_reader reader;

    if (retry == NULL) {
        return false;
    }
    /* The parsed chain omits the certificates whose signature algorithm mbedTLS
     * doesn't know, so match them by content. */
    reader = rpcrt__chain_reader_new(retry->message, retry->size);
    while (crt != NULL && rpcrt__chain_reader_next(&reader)) {
        if (crt->raw.len <= reader.der_size &&
            memcmp(crt->raw.p, reader.der, crt->raw.len) == 0) {
            memcpy(crt->raw.p, retry->original + (reader.der - retry->message),
                   crt->raw.len);
            crt = crt->next;
        }
    }
    memcpy(retry->message, retry->original, retry->size);
    verify->retry = NULL;
    return true;
}

/* -- holding back the alert ------------------------------------------------ */

/* A filter between mbedTLS and the connection's own functions. */
struct filter {
    mbedtls_ssl_send_t *send;
    mbedtls_ssl_recv_t *recv;
    void *arg;
    size_t n_earlier; /* bytes of earlier steps that mbedTLS has yet to send */
    unsigned char alert[128];
    size_t alert_size;
};

static int
filter_send(void *arg, const unsigned char *bytes, size_t size)
{
    struct filter *filter = arg;
    int rc;

    if (filter->n_earlier > 0) {
        rc = filter->send(filter->arg, bytes, size);
        filter->n_earlier -= rc > 0 ? (size_t)rc : 0;
        return rc;
    }
    if (size > sizeof filter->alert - filter->alert_size) {
        return MBEDTLS_ERR_SSL_INTERNAL_ERROR;
    }
    memcpy(filter->alert + filter->alert_size, bytes, size);
    filter->alert_size += size;
    return (int)size;
}

static int
filter_recv(void *arg, unsigned char *bytes, size_t size)
{
    struct filter *filter = arg;

    return filter->recv(filter->arg, bytes, size);
}

/* -- the step -------------------------------------------------------------- */

/* Return true if mbedTLS holds a whole Certificate message. */
static bool
has_message(const mbedtls_ssl_context *ssl)
{
    return ssl->in_msgtype == MBEDTLS_SSL_MSG_HANDSHAKE &&
           ssl->in_msglen >= ssl->in_hslen &&
           ssl->in_hslen >= RPCRT__HANDSHAKE_HEADER_SIZE &&
           ssl->in_msg[0] == MBEDTLS_SSL_HS_CERTIFICATE;
}

static int
step_again(struct rpcrt__tls_verify *verify, mbedtls_ssl_context *ssl)
{
    uint8_t *original = rpcrt__alloc(ssl->in_hslen);
    struct rpcrt__tls_retry retry = {ssl->in_msg, original, ssl->in_hslen};
    int rc;

    if (original == NULL) {
        return MBEDTLS_ERR_SSL_ALLOC_FAILED;
    }
    memcpy(original, retry.message, retry.size);
    rpcrt__chain_clear_critical(retry.message, retry.size);
    verify->retry = &retry;
    ssl->keep_current_message = 1;
    rc = mbedtls_ssl_handshake_step(ssl);
    if (rc == 0 && verify->retry != NULL) { /* the verify callback never ran */
        rc = MBEDTLS_ERR_SSL_INTERNAL_ERROR;
    }
    verify->retry = NULL;
    rpcrt__free(original);
    return rc;
}

/* Run the handshake step that reads the peer's certificates, and repeat it if
 * it failed on a critical extension. The only new output of this step is an
 * alert, which we hold back meanwhile. */
static int
certificate_step(struct rpcrt__tls_verify *verify, mbedtls_ssl_context *ssl)
{
    struct filter filter = {.send = ssl->f_send,
                            .recv = ssl->f_recv,
                            .arg = ssl->p_bio,
                            .n_earlier = ssl->out_left};
    unsigned char record_number[sizeof ssl->cur_out_ctr];
    int record_type = ssl->out_msgtype;
    int rc;

    memcpy(record_number, ssl->cur_out_ctr, sizeof record_number);
    mbedtls_ssl_set_bio(ssl, &filter, filter_send, filter_recv, NULL);
    rc = mbedtls_ssl_handshake_step(ssl);
    mbedtls_ssl_set_bio(ssl, filter.arg, filter.send, filter.recv, NULL);
    if (rpcrt__mbedtls_is_extension_error(rc) && verify->n_path == 0 &&
        has_message(ssl)) {
        /* The alert never leaves this process, so its record number can be used again. */
        memcpy(ssl->cur_out_ctr, record_number, sizeof record_number);
        ssl->out_msgtype = record_type;
        return step_again(verify, ssl);
    }
    if (filter.alert_size > 0) {
        (void)filter.send(filter.arg, filter.alert, filter.alert_size);
    }
    return rc;
}

/* Find the certificate whose parsing failed with `rc`, if there is one, and
 * describe it in verify->why. */
static void
explain_unreadable(struct rpcrt__tls_verify *verify,
                   const mbedtls_ssl_context *ssl, int rc)
{
    struct rpcrt__chain_reader reader =
        rpcrt__chain_reader_new(ssl->in_msg, ssl->in_hslen);

    for (unsigned n = 1;
         verify->why[0] == '\0' && rpcrt__chain_reader_next(&reader); n++) {
        mbedtls_x509_crt crt;
        int error;

        mbedtls_x509_crt_init(&crt);
        error = rpcrt__tls_parse_certificate(&crt, reader.der, reader.der_size);
        if (error == rc || (rc == MBEDTLS_ERR_X509_UNKNOWN_SIG_ALG &&
                            rpcrt__mbedtls_is_unknown_algorithm(error))) {
            rpcrt__tls_append(verify->why, "the %s's certificate %u",
                              verify->server ? "server" : "client", n);
            rpcrt__tls_append_unreadable(verify->why, reader.der,
                                         reader.der_size, rc);
        }
        mbedtls_x509_crt_free(&crt);
    }
}

/* Return true if the peer's Certificate message is too large for mbedTLS. While
 * mbedTLS 3.6 joins a message's fragments, `in_msg` points after those it has.
 * So we read the type at the start of the buffer, after a record's number and
 * header. */
static bool
has_oversized_message(const mbedtls_ssl_context *ssl)
{
    return ssl->in_hslen > MBEDTLS_SSL_IN_CONTENT_LEN &&
           ssl->in_buf[8 + 5] == MBEDTLS_SSL_HS_CERTIFICATE;
}

/* Report that our own chain is too large to send. Reading cert_file doesn't check the size, because
 * the identity may never have to send its chain. */
static void
explain_own_size(struct rpcrt__tls_verify *verify,
                 const mbedtls_ssl_context *ssl)
{
    /* TLS 1.3 adds a length for a context, and one for each certificate's extensions. */
    bool is_1_3 = rpcrt__mbedtls_is_1_3(ssl);
    size_t size = RPCRT__HANDSHAKE_HEADER_SIZE + (is_1_3 ? 4u : 3u);

    for (const mbedtls_x509_crt *crt = &verify->certs->cert; crt != NULL;
         crt = crt->next) {
        size += crt->raw.len + (is_1_3 ? 5u : 3u);
    }
    rpcrt__tls_append(verify->why,
                      "%s %s: the chain is too large: it takes %zu bytes, and "
                      "mbedTLS sends at most %u; use fewer names or "
                      "certificates",
                      rpcrt__pem_kind_text(RPCRT__PEM_CERT),
                      verify->certs->cert_file, size,
                      (unsigned)MBEDTLS_SSL_OUT_CONTENT_LEN);
}

/* Explain a failure that mbedTLS reports without calling the verify callback. */
static void
explain(struct rpcrt__tls_verify *verify, const mbedtls_ssl_context *ssl,
        int rc)
{
    const char *peer = verify->server ? "server" : "client";
    int writes_chain = verify->server ? MBEDTLS_SSL_CLIENT_CERTIFICATE
                                      : MBEDTLS_SSL_SERVER_CERTIFICATE;

    if (ssl->state == writes_chain && verify->certs->has_cert &&
        rpcrt__mbedtls_is_too_large(rc)) {
        explain_own_size(verify, ssl);
    } else if (has_oversized_message(ssl)) {
        rpcrt__tls_append(verify->why,
                          "the %s's certificate chain is too large: it takes "
                          "%zu bytes, and mbedTLS accepts at most %u",
                          peer, ssl->in_hslen,
                          (unsigned)MBEDTLS_SSL_IN_CONTENT_LEN);
    } else if (rc == MBEDTLS_ERR_X509_FATAL_ERROR) {
        rpcrt__tls_append(verify->why,
                          "the %s's certificate chain has more than %u "
                          "intermediate authorities, the limit of mbedTLS",
                          peer, (unsigned)MBEDTLS_X509_MAX_INTERMEDIATE_CA);
    } else if (has_message(ssl)) {
        explain_unreadable(verify, ssl, rc);
    }
}

int
rpcrt__tls_verify_step(struct rpcrt__tls_verify *verify,
                       mbedtls_ssl_context *ssl)
{
    int reads_chain = verify->server ? MBEDTLS_SSL_SERVER_CERTIFICATE
                                     : MBEDTLS_SSL_CLIENT_CERTIFICATE;
    int rc;

    verify->profile = ssl->conf->cert_profile;
    rc = ssl->state == reads_chain ? certificate_step(verify, ssl)
                                   : mbedtls_ssl_handshake_step(ssl);
    if (rc != 0 && rc != MBEDTLS_ERR_SSL_WANT_READ &&
        rc != MBEDTLS_ERR_SSL_WANT_WRITE && verify->why[0] == '\0') {
        explain(verify, ssl, rc);
    }
    return rc;
}
