/*
 * Verifies a peer's chain. OpenSSL builds and checks the path. This file adds the checks that it
 * lacks, such as revocation, keeps the reason for a rejection, and decides whether a session may
 * resume.
 */
#include "tls/openssl/verify.h"

#include "core/alloc.h"
#include "tls/openssl/cert_file.h"
#include "tls/openssl/name_constraints.h"
#include "tls/openssl/openssl.h"
#include "tls/openssl/resume.h"
#include "tls/openssl/verify_text.h"
#include "tls/x509/pem.h"

#include <openssl/x509v3.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

/* The most alternative paths to try after finding a revoked CA in a chain. */
#define OTHER_PATHS_MAX 8

/* The verification data of an SSL_CTX. The context owns it, and lasts as long
 * as its connections. */
struct trust {
    char *ca_file;
    struct http_digest ca_digest; /* zero without CAs, and for the system's */
    struct http_crls crls;
    struct http_constraints constraints;
};

/* The ex_data indexes of an SSL_CTX's struct trust, and of an SSL's rejection
 * message. */
static atomic_int trust_index = -1;
static atomic_int why_index = -1;

static void
free_trust(void *parent, void *data, CRYPTO_EX_DATA *all, int index,
           long number, void *arg)
{
    struct trust *trust = data;

    (void)parent, (void)all, (void)index, (void)number, (void)arg;
    if (trust != NULL) {
        http_constraints_fini(&trust->constraints);
        http_crls_fini(&trust->crls);
        rpcrt__free(trust->ca_file);
        rpcrt__free(trust);
    }
}

static void
free_why(void *parent, void *why, CRYPTO_EX_DATA *all, int index, long number,
         void *arg)
{
    (void)parent, (void)all, (void)index, (void)number, (void)arg;
    OPENSSL_free(why);
}

/* -- revocation ------------------------------------------------------------ */

struct revocation {
    int depth;  /* position of the unusable certificate in the chain */
    X509 *cert; /* the unusable certificate, or the revoked CA above it */
};

static bool
find_revoked(const struct http_crls *crls, STACK_OF(X509) * chain,
             struct revocation *ret_found)
{
    int top = sk_X509_num(chain) - 1;

    for (int i = 0; i <= top; i++) {
        *ret_found = (struct revocation){i, sk_X509_value(chain, i)};
        if (http_crls_contain(crls, ret_found->cert)) {
            return true;
        }
    }
    ret_found->depth = top;
    ret_found->cert = http_crls_find_above(crls, sk_X509_value(chain, top));
    return ret_found->cert != NULL;
}

static void
leave_out(STACK_OF(X509) * certs, const X509 *cert)
{
    for (int i = sk_X509_num(certs) - 1; i >= 0; i--) {
        if (X509_cmp(sk_X509_value(certs, i), cert) == 0) {
            (void)sk_X509_delete(certs, i);
        }
    }
}

/* Repeat the verification `first` with other untrusted (`sent`) and trusted
 * certificates. The store only supplies its test for issuers. Returns the verified
 * chain, or NULL. */
static STACK_OF(X509) * verify_with(X509_STORE_CTX *first,
                                    STACK_OF(X509) * sent,
                                    STACK_OF(X509) * trusted)
{
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    STACK_OF(X509) *chain = NULL;

    if (check != NULL &&
        X509_STORE_CTX_init(check, X509_STORE_CTX_get0_store(first),
                            X509_STORE_CTX_get0_cert(first), sent) == 1 &&
        X509_STORE_CTX_set_app_data(check,
                                    X509_STORE_CTX_get_app_data(first)) == 1 &&
        X509_VERIFY_PARAM_set1(X509_STORE_CTX_get0_param(check),
                               X509_STORE_CTX_get0_param(first)) == 1) {
        X509_STORE_CTX_set0_trusted_stack(check, trusted);
        if (X509_verify_cert(check) == 1) {
            chain = X509_STORE_CTX_get1_chain(check);
        }
        /* If the peer's own certificate is trusted, OpenSSL leaves unverified issuers above it.
         * They would hide the revoked CA from find_revoked(). */
        while (sk_X509_num(chain) >
               X509_STORE_CTX_get_num_untrusted(check) + 1) {
            X509_free(sk_X509_pop(chain));
        }
    }
    X509_STORE_CTX_free(check);
    return chain;
}

/* Look for a chain that avoids revoked CAs. If one is found, make it the result
 * of `check` and return true. A renewed or cross-signed CA has several
 * certificates, and OpenSSL takes the first that fits. */
static bool
take_other_path(const struct http_crls *crls, X509_STORE_CTX *check,
                struct revocation revoked)
{
    STACK_OF(X509) *sent = sk_X509_dup(X509_STORE_CTX_get0_untrusted(check));
    STACK_OF(X509) *trusted = sk_X509_dup(crls->cas);
    STACK_OF(X509) *chain = X509_STORE_CTX_get1_chain(check);
    bool found = false;

    for (int i = 0; i < OTHER_PATHS_MAX && !found && revoked.depth > 0 &&
                    sent != NULL && trusted != NULL && chain != NULL;
         i++) {
        leave_out(sent, sk_X509_value(chain, revoked.depth));
        leave_out(trusted, sk_X509_value(chain, revoked.depth));
        sk_X509_pop_free(chain, X509_free);
        chain = verify_with(check, sent, trusted);
        found = chain != NULL && !find_revoked(crls, chain, &revoked);
    }
    if (found) {
        X509_STORE_CTX_set0_verified_chain(check, chain);
    } else {
        sk_X509_pop_free(chain, X509_free);
    }
    sk_X509_free(trusted);
    sk_X509_free(sent);
    return found;
}

/* -- handshakes ------------------------------------------------------------ */

/* Save a message for the verification error in `check`, which `cert` caused.
 * Returns 0, to fail the handshake. */
static int
reject(SSL *ssl, const struct trust *trust, X509_STORE_CTX *check, X509 *cert)
{
    char why[RPCRT_TEXT_SIZE];
    char *copy;

    http_verify_text(ssl, check, cert, trust->ca_file, why);
    copy = OPENSSL_strdup(why);
    if (SSL_get_ex_data(ssl, why_index) != NULL ||
        SSL_set_ex_data(ssl, why_index, copy) != 1) {
        OPENSSL_free(copy);
    }
    return 0;
}

/* Add our own checks to a chain that OpenSSL has verified. Returns X509_V_OK, or
 * an error with the certificate at fault, which may be NULL for the peer's own. */
static int
check_chain(const struct trust *trust, X509_STORE_CTX *check, X509 **ret_cert)
{
    int anchor_depth = X509_STORE_CTX_get_num_untrusted(check);
    struct revocation revoked;

    if (find_revoked(&trust->crls, X509_STORE_CTX_get0_chain(check),
                     &revoked)) {
        if (!take_other_path(&trust->crls, check, revoked)) {
            *ret_cert = revoked.cert;
            return X509_V_ERR_CERT_REVOKED;
        }
        anchor_depth = sk_X509_num(X509_STORE_CTX_get0_chain(check)) - 1;
    }
    *ret_cert = sk_X509_value(X509_STORE_CTX_get0_chain(check), anchor_depth);
    if (anchor_depth > 0 && !http_openssl_is_ca(*ret_cert)) {
        return X509_V_ERR_INVALID_CA;
    }
    return http_constraints_check(&trust->constraints, check, anchor_depth,
                                  ret_cert);
}

static int
judge(const struct trust *trust, X509_STORE_CTX *check)
{
    SSL *ssl =
        X509_STORE_CTX_get_ex_data(check, SSL_get_ex_data_X509_STORE_CTX_idx());
    X509 *at_fault;
    int error;

    if (X509_verify_cert(check) != 1) {
        return reject(ssl, trust, check,
                      X509_STORE_CTX_get_current_cert(check));
    }
    error = check_chain(trust, check, &at_fault);
    if (error != X509_V_OK) {
        X509_STORE_CTX_set_error(check, error);
        return reject(ssl, trust, check, at_fault);
    }
    if (!http_resume_remember(SSL_get_session(ssl),
                              X509_STORE_CTX_get0_chain(check), &trust->crls)) {
        X509_STORE_CTX_set_error(check, X509_V_ERR_OUT_OF_MEM);
        return 0;
    }
    return 1;
}

/* Verify the peer's chain in a full handshake. Returns 1 to accept it, or 0. */
static int
verify_peer(X509_STORE_CTX *check, void *trust)
{
    struct http_issuer_checks checks = HTTP_ISSUER_CHECKS;
    int verdict;

    if (X509_STORE_CTX_set_app_data(check, &checks) != 1) {
        X509_STORE_CTX_set_error(check, X509_V_ERR_OUT_OF_MEM);
        return 0;
    }
    verdict = judge(trust, check);
    (void)X509_STORE_CTX_set_app_data(check, NULL);
    return verdict;
}

/* Ignore a session ticket whose chain has expired or is revoked. The full
 * handshake that follows sends the usual alert, or accepts the client's renewed
 * certificate. */
static SSL_TICKET_RETURN
check_ticket(SSL *ssl, SSL_SESSION *session, const unsigned char *key_name,
             size_t key_name_size, SSL_TICKET_STATUS status, void *arg)
{
    const struct trust *trust = arg;

    (void)ssl, (void)key_name, (void)key_name_size;
    if ((status != SSL_TICKET_SUCCESS && status != SSL_TICKET_SUCCESS_RENEW) ||
        !http_resume_is_allowed(session, &trust->crls)) {
        return SSL_TICKET_RETURN_IGNORE_RENEW;
    }
    return status == SSL_TICKET_SUCCESS ? SSL_TICKET_RETURN_USE
                                        : SSL_TICKET_RETURN_USE_RENEW;
}

bool
http_verify_why(const SSL *ssl, char ret_why[RPCRT_TEXT_SIZE])
{
    const char *why = SSL_get_ex_data(ssl, why_index);
    long result = SSL_get_verify_result(ssl);

    if (why != NULL) {
        (void)snprintf(ret_why, RPCRT_TEXT_SIZE, "%s", why);
    } else if (result != X509_V_OK) {
        (void)snprintf(ret_why, RPCRT_TEXT_SIZE, "the %s's certificate: %s",
                       SSL_is_server(ssl) == 1 ? "client" : "server",
                       X509_verify_cert_error_string(result));
    }
    return why != NULL || result != X509_V_OK;
}

/* -- contexts -------------------------------------------------------------- */

/* Attach a new struct trust to a context. Returns NULL if out of memory. */
static struct trust *
add_trust(SSL_CTX *context, const char *ca_file)
{
    struct trust *trust = rpcrt__calloc(1, sizeof *trust);

    if (trust == NULL ||
        !http_openssl_reserve_index(&trust_index, CRYPTO_EX_INDEX_SSL_CTX,
                                    free_trust) ||
        !http_openssl_reserve_index(&why_index, CRYPTO_EX_INDEX_SSL,
                                    free_why) ||
        SSL_CTX_set_ex_data(context, trust_index, trust) != 1) {
        rpcrt__free(trust);
        return NULL;
    }
    trust->ca_file = rpcrt__strdup(ca_file != NULL ? ca_file : "ca_file");
    return trust->ca_file != NULL ? trust : NULL;
}

enum rpcrt_code
http_verify_init(SSL_CTX *context, const struct rpcrt_tls *tls,
                 struct rpcrt__error *ret_error)
{
    struct trust *trust = add_trust(context, tls->ca_file);
    enum rpcrt_code code = RPCRT_OK;

    if (trust == NULL) {
        return rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                "TLS: out of memory");
    }
    SSL_CTX_set_cert_verify_callback(context, verify_peer, trust);
    (void)SSL_CTX_set_session_ticket_cb(context, NULL, check_ticket, trust);
    if (tls->ca_file != NULL) {
        code = http_use_ca_file(context, tls, ret_error, &trust->ca_digest);
    }
    if (code == RPCRT_OK && tls->crl_file != NULL) {
        code = http_crls_read(&trust->crls, tls->crl_file, tls->crl_pem,
                              SSL_CTX_get_cert_store(context), ret_error);
    }
    if (code == RPCRT_OK &&
        !http_constraints_init(&trust->constraints,
                               SSL_CTX_get_cert_store(context), &trust->crls)) {
        code = rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                "TLS: out of memory");
    }
    return code;
}

const struct http_crls *
http_verify_crls(const SSL_CTX *context)
{
    const struct trust *trust = SSL_CTX_get_ex_data(context, trust_index);

    return &trust->crls;
}

bool
http_verify_is_same(const SSL_CTX *a, const SSL_CTX *b)
{
    const struct trust *one = SSL_CTX_get_ex_data(a, trust_index);
    const struct trust *other = SSL_CTX_get_ex_data(b, trust_index);

    /* Follow the system's CAs to their newest copy, which all contexts are to share. */
    if (strcmp(one->ca_file, rpcrt__system_ca_file()) == 0 &&
        SSL_CTX_get_cert_store(a) != SSL_CTX_get_cert_store(b)) {
        return false;
    }
    return memcmp(one->ca_digest.bytes, other->ca_digest.bytes,
                  sizeof one->ca_digest.bytes) == 0 &&
           SSL_CTX_get_verify_mode(a) == SSL_CTX_get_verify_mode(b) &&
           strcmp(one->ca_file, other->ca_file) == 0 &&
           http_crls_are_same(&one->crls, &other->crls);
}
