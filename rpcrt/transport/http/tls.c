/*
 * TLS with OpenSSL: a listener's or channel's certificates, then its connections.
 */
#include "transport/http/tls.h"

#include "core/alloc.h"
#include "transport/http/crl.h"
#include "transport/http/openssl.h"
#include "transport/link.h"
#include "transport/pem.h"

#include <arpa/inet.h>
#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <pthread.h>
#include <string.h>
#include <sys/socket.h>

/* -- bytes in memory ------------------------------------------------------- */

/* How OpenSSL reaches a socket. */

/* OpenSSL 3.5 deprecates reading a method without offering a replacement. */
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"

/* OpenSSL's own write can raise SIGPIPE, and threads of the program write here
 * when they poll. */
static int
write_quietly(BIO *bio, const char *bytes, int size)
{
    int fd = -1;
    ssize_t sent;

    (void)BIO_get_fd(bio, &fd);
    sent = send(fd, bytes, (size_t)size, MSG_NOSIGNAL);
    BIO_clear_retry_flags(bio);
    if (sent < 0 && BIO_sock_should_retry((int)sent) != 0) {
        BIO_set_retry_write(bio);
    }
    return (int)sent;
}

static BIO_METHOD *quiet;

/* OpenSSL's socket, but for that; lasts as long as the program. */
static void
make_quiet(void)
{
    const BIO_METHOD *own = BIO_s_socket();

    quiet = BIO_meth_new(BIO_TYPE_SOCKET, "socket without signals");
    if (quiet != NULL &&
        (BIO_meth_set_write(quiet, write_quietly) != 1 ||
         BIO_meth_set_read(quiet, BIO_meth_get_read(own)) != 1 ||
         BIO_meth_set_ctrl(quiet, BIO_meth_get_ctrl(own)) != 1 ||
         BIO_meth_set_create(quiet, BIO_meth_get_create(own)) != 1 ||
         BIO_meth_set_destroy(quiet, BIO_meth_get_destroy(own)) != 1)) {
        BIO_meth_free(quiet);
        quiet = NULL;
    }
}

/* Have it read and write a socket, which stays the caller's. False without
 * memory. */
static bool
http_bio_use(SSL *ssl, int fd)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    BIO *bio;

    (void)pthread_once(&once, make_quiet);
    bio = quiet != NULL ? BIO_new(quiet) : NULL;
    if (bio == NULL) {
        return false;
    }
    (void)BIO_set_fd(bio, fd, BIO_NOCLOSE);
    SSL_set_bio(ssl, bio, bio);
    return true;
}

/* -- the layer ------------------------------------------------------------- */

struct http_tls {
    pthread_mutex_t lock;
    SSL_CTX *context; /* for connections to come; each holds its own */
    int64_t crl_ends_s;
};

struct http_secure {
    SSL *ssl;
    bool dialed;         /* by this end */
    unsigned long error; /* OpenSSL's, by which reading or writing has failed */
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

/* -- connections ----------------------------------------------------------- */

/* Have the server's certificate carry that name or IP address. */
static bool
expect_name(SSL *ssl, const char *name)
{
    char host[RPCRT_ADDRESS_SIZE];
    struct in6_addr address;
    /* "fe80::1%eth0": certificates know nothing of interfaces. */
    size_t size = strcspn(name, "%");

    /* TLS knows absolute names without their last dot: RFC 6066, 3. */
    size -= size > 1 && name[size - 1] == '.';
    (void)snprintf(host, sizeof host, "%.*s", (int)size, name);
    if (inet_pton(AF_INET, host, &address) == 1 ||
        inet_pton(AF_INET6, host, &address) == 1) {
        return X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), host) == 1;
    }
    return SSL_set_tlsext_host_name(ssl, host) == 1 &&
           SSL_set1_host(ssl, host) == 1;
}

/* Have a connection begin; without the name of a server, as a server. False
 * without memory. */
static bool
begin(struct http_secure *secure, struct http_tls *tls, int fd,
      const char *name, const char *offer)
{
    (void)pthread_mutex_lock(&tls->lock);
    secure->ssl = SSL_new(tls->context);
    (void)pthread_mutex_unlock(&tls->lock);
    if (secure->ssl == NULL || !http_bio_use(secure->ssl, fd)) {
        return false;
    }
    if (name == NULL) {
        SSL_set_accept_state(secure->ssl);
        return true;
    }
    SSL_set_connect_state(secure->ssl);
    (void)SSL_set_alpn_protos(secure->ssl, (const unsigned char *)offer,
                              (unsigned)strlen(offer));
    return expect_name(secure->ssl, name);
}

struct http_secure *
http_secure_new(struct http_tls *tls, int fd, const char *name,
                const char *offer)
{
    struct http_secure *secure = rpcrt__calloc(1, sizeof *secure);

    if (secure == NULL || !http_openssl_enter()) {
        rpcrt__free(secure);
        return NULL;
    }
    secure->dialed = name != NULL;
    if (!begin(secure, tls, fd, name, offer)) {
        http_secure_free(secure);
        secure = NULL;
    }
    http_openssl_leave();
    return secure;
}

void
http_secure_free(struct http_secure *secure)
{
    if (secure != NULL) {
        if (http_openssl_enter()) {
            SSL_free(secure->ssl);
            http_openssl_leave();
        }
        rpcrt__free(secure);
    }
}

/* The step that OpenSSL's return value stands for. */
static enum http_step
step_of(const struct http_secure *secure, int rc)
{
    switch (SSL_get_error(secure->ssl, rc)) {
    case SSL_ERROR_NONE:
        return HTTP_DONE;
    case SSL_ERROR_WANT_READ:
        return HTTP_READS;
    case SSL_ERROR_WANT_WRITE:
        return HTTP_WRITES;
    case SSL_ERROR_ZERO_RETURN:
        return HTTP_CLOSED;
    default:
        return HTTP_FAILED;
    }
}

/* Whether the peer has ended the connection by an alert about this end's
 * certificate; writes the reason. */
static bool
is_refusal(const struct http_secure *secure, unsigned long error,
           char ret_why[RPCRT_TEXT_SIZE])
{
    int alert = ERR_GET_LIB(error) == ERR_LIB_SSL
                    ? ERR_GET_REASON(error) - SSL_AD_REASON_OFFSET
                    : 0;

    if (secure->dialed && SSL_get_certificate(secure->ssl) == NULL &&
        (alert == SSL_AD_CERTIFICATE_REQUIRED ||
         (alert >= SSL_AD_HANDSHAKE_FAILURE && alert <= SSL_AD_ACCESS_DENIED &&
          SSL_get0_peer_CA_list(secure->ssl) != NULL))) {
        (void)snprintf(ret_why, RPCRT_TEXT_SIZE,
                       "the server asked for a client certificate, and none is "
                       "configured (alert %d)",
                       alert);
        return true;
    }
    if ((alert < SSL_AD_BAD_CERTIFICATE ||
         alert > SSL_AD_CERTIFICATE_UNKNOWN) &&
        alert != SSL_AD_UNKNOWN_CA && alert != SSL_AD_ACCESS_DENIED) {
        return false;
    }
    (void)snprintf(ret_why, RPCRT_TEXT_SIZE,
                   "the %s refused the %s's certificate: %s (alert %d)",
                   secure->dialed ? "server" : "client",
                   secure->dialed ? "client" : "server",
                   SSL_alert_desc_string_long(alert), alert);
    return true;
}

bool
http_secure_is_refused(const struct http_secure *secure,
                       char ret_why[RPCRT_TEXT_SIZE])
{
    return secure != NULL && is_refusal(secure, secure->error, ret_why);
}

static void
say_why(const struct http_secure *secure, char ret_why[RPCRT_TEXT_SIZE])
{
    unsigned long error = ERR_peek_last_error();
    const char *reason = ERR_reason_error_string(error);
    long verified = SSL_get_verify_result(secure->ssl);
    const char *peer = secure->dialed ? "server" : "client";

    if (is_refusal(secure, error, ret_why)) {
        return;
    }
    if (verified != X509_V_OK) {
        (void)snprintf(ret_why, RPCRT_TEXT_SIZE, "the %s's certificate: %s",
                       peer, X509_verify_cert_error_string(verified));
    } else if (ERR_GET_REASON(error) == SSL_R_HTTP_REQUEST ||
               ERR_GET_REASON(error) == SSL_R_WRONG_VERSION_NUMBER) {
        (void)snprintf(ret_why, RPCRT_TEXT_SIZE, "the %s speaks without TLS",
                       peer);
    } else if (reason != NULL) {
        (void)snprintf(ret_why, RPCRT_TEXT_SIZE, "%s", reason);
    } else {
        (void)snprintf(ret_why, RPCRT_TEXT_SIZE, "the %s left" RPCRT__PEER_LEFT,
                       peer);
    }
}

enum http_step
http_secure_shake(struct http_secure *secure, char ret_why[RPCRT_TEXT_SIZE])
{
    enum http_step step;

    if (!http_openssl_enter()) {
        (void)snprintf(ret_why, RPCRT_TEXT_SIZE, "the program is ending");
        return HTTP_FAILED;
    }
    ERR_clear_error();
    step = step_of(secure, SSL_do_handshake(secure->ssl));
    if (step == HTTP_FAILED || step == HTTP_CLOSED) {
        say_why(secure, ret_why);
        ERR_clear_error(); /* see moved() */
    }
    http_openssl_leave();
    return step;
}

bool
http_secure_is_h2(const struct http_secure *secure)
{
    const unsigned char *name;
    unsigned size;

    SSL_get0_alpn_selected(secure->ssl, &name, &size);
    return size == 2 && memcmp(name, "h2", 2) == 0;
}

bool
http_secure_has_certificate(const struct http_secure *secure)
{
    return SSL_get0_peer_certificate(secure->ssl) != NULL;
}

bool
http_secure_name(const struct http_secure *secure, char *ret_name, size_t size)
{
    const X509 *cert = SSL_get0_peer_certificate(secure->ssl);

    return cert != NULL && http_openssl_name(cert, ret_name, size);
}

uint8_t *
http_secure_certificate(const struct http_secure *secure, size_t *ret_size)
{
    const X509 *cert = SSL_get0_peer_certificate(secure->ssl);
    int size = i2d_X509(cert, NULL);
    uint8_t *der = size > 0 ? rpcrt__alloc((size_t)size) : NULL;
    uint8_t *end = der;

    if (der != NULL && i2d_X509(cert, &end) != size) {
        rpcrt__free(der);
        return NULL;
    }
    *ret_size = der != NULL ? (size_t)size : 0;
    return der;
}

static int
limited(size_t size)
{
    return size < INT32_MAX ? (int)size : INT32_MAX;
}

/* The result of reading or writing. OpenSSL's error is taken from the thread: a
 * thread of the program's would take it for its own. */
static enum http_step
moved(struct http_secure *secure, int rc, size_t *ret_size)
{
    enum http_step step = HTTP_DONE;

    if (rc > 0) {
        *ret_size = (size_t)rc;
    } else {
        step = step_of(secure, rc);
    }
    if (step == HTTP_FAILED) {
        secure->error = ERR_peek_last_error();
        ERR_clear_error();
    }
    http_openssl_leave();
    return step;
}

enum http_step
http_secure_read(struct http_secure *secure, void *bytes, size_t size,
                 size_t *ret_read)
{
    if (!http_openssl_enter()) {
        return HTTP_FAILED;
    }
    ERR_clear_error();
    return moved(secure, SSL_read(secure->ssl, bytes, limited(size)), ret_read);
}

enum http_step
http_secure_write(struct http_secure *secure, const void *bytes, size_t size,
                  size_t *ret_written)
{
    if (!http_openssl_enter()) {
        return HTTP_FAILED;
    }
    ERR_clear_error();
    return moved(secure, SSL_write(secure->ssl, bytes, limited(size)),
                 ret_written);
}

void
http_secure_close(struct http_secure *secure)
{
    if (http_openssl_enter()) {
        ERR_clear_error();
        (void)SSL_shutdown(secure->ssl);
        ERR_clear_error(); /* see moved() */
        http_openssl_leave();
    }
}
