/*
 * OpenSSL contexts: the certificates, key and settings that all connections of a listener or a
 * channel share.
 */
#include "transport/http/tls_context.h"

#include "core/alloc.h"
#include "transport/http/crl.h"
#include "transport/http/openssl.h"
#include "transport/pem.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <pthread.h>

struct http_tls {
    pthread_mutex_t lock;
    SSL_CTX *context; /* for connections to come; each holds its own */
    int64_t crl_ends_s;
};

/* -- files ----------------------------------------------------------------- */

/* Report a file that can't be used, with OpenSSL's reason. */
static enum rpcrt_code
refuse(struct rpcrt__error *ret_error, enum rpcrt__pem_kind kind,
       const char *path)
{
    const char *reason = ERR_reason_error_string(ERR_peek_last_error());

    ERR_clear_error();
    return rpcrt__error_set(ret_error, RPCRT_FAILED_PRECONDITION, "%s %s: %s",
                            rpcrt__pem_kind_text(kind), path,
                            reason != NULL ? reason : "can't be used");
}

/* Nothing has a passphrase: that was looked at before. */
static int
no_passphrase(char *text, int size, int writes, void *arg)
{
    (void)writes;
    (void)arg;
    if (size > 0) {
        text[0] = '\0';
    }
    return 0;
}

/* The next certificate of a file; NULL behind the last. */
static X509 *
next_cert(BIO *text)
{
    X509 *cert = PEM_read_bio_X509(text, NULL, no_passphrase, NULL);

    if (cert == NULL &&
        ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE) {
        ERR_clear_error();
    }
    return cert;
}

static bool
use_authorities(SSL_CTX *context, BIO *text)
{
    X509 *cert;
    bool well = true;

    /* Certificates in ca_file are trusted themselves, also an intermediate
     * one. */
    (void)X509_STORE_set_flags(SSL_CTX_get_cert_store(context),
                               X509_V_FLAG_PARTIAL_CHAIN);
    while (well && (cert = next_cert(text)) != NULL) {
        well =
            X509_STORE_add_cert(SSL_CTX_get_cert_store(context), cert) == 1 &&
            SSL_CTX_add_client_CA(context, cert) == 1;
        X509_free(cert);
    }
    return well && ERR_peek_error() == 0;
}

/* The end's own certificate comes first, then its issuers. */
static bool
use_chain(SSL_CTX *context, BIO *text)
{
    X509 *cert = next_cert(text);
    bool well = cert != NULL && SSL_CTX_use_certificate(context, cert) == 1;

    X509_free(cert);
    while (well && (cert = next_cert(text)) != NULL) {
        well = SSL_CTX_add0_chain_cert(context, cert) == 1;
        if (!well) {
            X509_free(cert);
        }
    }
    return well && ERR_peek_error() == 0;
}

static bool
use_key(SSL_CTX *context, BIO *text)
{
    EVP_PKEY *key = PEM_read_bio_PrivateKey(text, NULL, no_passphrase, NULL);
    bool well = key != NULL && SSL_CTX_use_PrivateKey(context, key) == 1;

    EVP_PKEY_free(key);
    return well;
}

/* Read a file and have it used. */
static enum rpcrt_code
use_file(SSL_CTX *context, enum rpcrt__pem_kind kind, const char *path,
         bool (*use)(SSL_CTX *context, BIO *text),
         struct rpcrt__error *ret_error)
{
    struct rpcrt__pem pem = {NULL, 0};
    enum rpcrt_code code = rpcrt__pem_read(kind, path, ret_error, &pem);
    BIO *text;

    if (code != RPCRT_OK) {
        return code;
    }
    ERR_clear_error();
    text = BIO_new_mem_buf(pem.text, (int)(pem.size - 1));
    if (text == NULL || !use(context, text)) {
        code = refuse(ret_error, kind, path);
    }
    (void)BIO_free(text);
    rpcrt__pem_wipe(&pem);
    return code;
}

/* -- settings -------------------------------------------------------------- */

static int
choose_protocol(SSL *ssl, const unsigned char **ret_chosen,
                unsigned char *ret_size, const unsigned char *offered,
                unsigned size, void *arg)
{
    static const unsigned char ours[] = "\x02h2\x08http/1.1\x08http/1.0";
    unsigned char *chosen;

    (void)ssl;
    (void)arg;
    if (SSL_select_next_proto(&chosen, ret_size, ours, sizeof ours - 1, offered,
                              size) != OPENSSL_NPN_NEGOTIATED) {
        return SSL_TLSEXT_ERR_ALERT_FATAL;
    }
    *ret_chosen = chosen;
    return SSL_TLSEXT_ERR_OK;
}

static void
set_up(SSL_CTX *context, const struct rpcrt_tls *tls)
{
    static const unsigned char name[] = "rpcrt";

    (void)SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
    (void)SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE |
                                        SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                                        SSL_MODE_RELEASE_BUFFERS);
    (void)SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION |
                                           SSL_OP_NO_COMPRESSION |
                                           SSL_OP_CIPHER_SERVER_PREFERENCE);
    (void)SSL_CTX_set_session_id_context(context, name, sizeof name - 1);
    SSL_CTX_set_alpn_select_cb(context, choose_protocol, NULL);
    if (tls->ca_file != NULL) {
        SSL_CTX_set_verify(context,
                           SSL_VERIFY_PEER |
                               (tls->client_cert_optional
                                    ? 0
                                    : SSL_VERIFY_FAIL_IF_NO_PEER_CERT),
                           NULL);
    }
}

/* The own certificate and its key. */
static enum rpcrt_code
use_own(SSL_CTX *context, const struct rpcrt_tls *tls,
        struct rpcrt__error *ret_error)
{
    /* The key first: a certificate that doesn't fit drops it. */
    enum rpcrt_code code =
        use_file(context, RPCRT__PEM_KEY, tls->key_file, use_key, ret_error);

    if (code == RPCRT_OK) {
        code = use_file(context, RPCRT__PEM_CERT, tls->cert_file, use_chain,
                        ret_error);
    }
    if (code == RPCRT_OK && SSL_CTX_check_private_key(context) != 1) {
        ERR_clear_error();
        code = rpcrt__error_set(ret_error, RPCRT_FAILED_PRECONDITION,
                                "key file %s: is not the key of the "
                                "certificate in %s",
                                tls->key_file, tls->cert_file);
    }
    return code;
}

/* Make a context, and have it filled from files. */
static enum rpcrt_code
make(const SSL_METHOD *method, const struct rpcrt_tls *tls,
     enum rpcrt_code (*fill)(SSL_CTX *context, const struct rpcrt_tls *tls,
                             struct rpcrt__error *ret_error),
     struct rpcrt__error *ret_error, void **ret_identity)
{
    struct http_tls *made = rpcrt__calloc(1, sizeof *made);
    enum rpcrt_code code;

    if (!http_openssl_enter()) {
        rpcrt__free(made);
        return rpcrt__error_set(ret_error, RPCRT_FAILED_PRECONDITION,
                                "TLS: the program is ending");
    }
    if (made != NULL) {
        made->context = SSL_CTX_new(method);
    }
    if (made == NULL || made->context == NULL) {
        rpcrt__free(made);
        code = rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                "TLS: out of memory");
    } else {
        (void)pthread_mutex_init(&made->lock, NULL);
        made->crl_ends_s = INT64_MAX;
        code = fill(made->context, tls, ret_error);
        if (code == RPCRT_OK && tls->crl_file != NULL) {
            code = http_crl_use(made->context, tls->crl_file, ret_error,
                                &made->crl_ends_s);
        }
        if (code == RPCRT_OK) {
            *ret_identity = made;
        } else {
            http_tls_free(made);
        }
    }
    http_openssl_leave();
    return code;
}

static enum rpcrt_code
fill_client(SSL_CTX *context, const struct rpcrt_tls *tls,
            struct rpcrt__error *ret_error)
{
    enum rpcrt_code code;

    (void)SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
    (void)SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE |
                                        SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
    code = use_file(context, RPCRT__PEM_CA, tls->ca_file, use_authorities,
                    ret_error);
    return code == RPCRT_OK && tls->cert_file != NULL
               ? use_own(context, tls, ret_error)
               : code;
}

enum rpcrt_code
http_tls_client(const struct rpcrt_tls *tls, struct rpcrt__error *ret_error,
                void **ret_identity)
{
    if (tls->ca_file == NULL ||
        (tls->cert_file == NULL) != (tls->key_file == NULL)) {
        return rpcrt__error_set(
            ret_error, RPCRT_INVALID_ARGUMENT,
            tls->ca_file == NULL
                ? "TLS: a client needs ca_file, which its servers are verified "
                  "by"
                : "TLS: cert_file and key_file need each other");
    }
    return make(TLS_client_method(), tls, fill_client, ret_error, ret_identity);
}

static enum rpcrt_code
fill_server(SSL_CTX *context, const struct rpcrt_tls *tls,
            struct rpcrt__error *ret_error)
{
    enum rpcrt_code code;

    set_up(context, tls);
    code = use_own(context, tls, ret_error);
    return code == RPCRT_OK && tls->ca_file != NULL
               ? use_file(context, RPCRT__PEM_CA, tls->ca_file, use_authorities,
                          ret_error)
               : code;
}

enum rpcrt_code
http_tls_new(const struct rpcrt_tls *tls, struct rpcrt__error *ret_error,
             void **ret_identity)
{
    if (tls->cert_file == NULL || tls->key_file == NULL) {
        return rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                "TLS: a server needs cert_file and key_file");
    }
    return make(TLS_server_method(), tls, fill_server, ret_error, ret_identity);
}

void
http_tls_free(void *identity)
{
    struct http_tls *tls = identity;

    if (tls != NULL) {
        if (http_openssl_enter()) {
            SSL_CTX_free(tls->context);
            http_openssl_leave();
        }
        (void)pthread_mutex_destroy(&tls->lock);
        rpcrt__free(tls);
    }
}

void
http_tls_renew(void *identity, void *other)
{
    struct http_tls *tls = identity;
    struct http_tls *fresh = other;
    SSL_CTX *before;

    (void)pthread_mutex_lock(&tls->lock);
    before = tls->context;
    tls->context = fresh->context;
    tls->crl_ends_s = fresh->crl_ends_s;
    (void)pthread_mutex_unlock(&tls->lock);
    fresh->context = before;
    http_tls_free(fresh);
}

int64_t
http_tls_crl_ends_s(void *identity)
{
    struct http_tls *tls = identity;
    int64_t ends_s;

    (void)pthread_mutex_lock(&tls->lock);
    ends_s = tls->crl_ends_s;
    (void)pthread_mutex_unlock(&tls->lock);
    return ends_s;
}

SSL_CTX *
http_tls_context(struct http_tls *tls)
{
    return tls->context;
}

SSL *
http_tls_open(struct http_tls *tls)
{
    SSL *ssl;

    (void)pthread_mutex_lock(&tls->lock);
    ssl = SSL_new(tls->context);
    (void)pthread_mutex_unlock(&tls->lock);
    return ssl;
}
