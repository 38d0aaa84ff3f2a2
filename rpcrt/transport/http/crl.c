/*
 * Reading revocation lists, and checking certificates against them.
 */
#include "transport/http/crl.h"

#include "transport/http/openssl.h"
#include "transport/pem.h"
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <string.h>
#include <time.h>

static bool
revokes(const X509_OBJECT *object, void *cert)
{
    X509_CRL *crl = X509_OBJECT_get0_X509_CRL(object);
    X509_REVOKED *entry;

    return crl != NULL && X509_CRL_get0_by_cert(crl, &entry, cert) != 0;
}

/* Reject a revoked certificate. OpenSSL calls this for each certificate of the chain. */
static int
check_revoked(int ok, X509_STORE_CTX *check)
{
    bool revoked;

    if (ok != 1 || !http_openssl_search(
                       X509_STORE_CTX_get0_store(check), revokes,
                       X509_STORE_CTX_get_current_cert(check), &revoked)) {
        return 0;
    }
    if (revoked) {
        X509_STORE_CTX_set_error(check, X509_V_ERR_CERT_REVOKED);
    }
    return !revoked;
}

static bool
has_signed(const X509_OBJECT *object, void *crl)
{
    X509 *ca = X509_OBJECT_get0_X509(object);

    return ca != NULL &&
           X509_NAME_cmp(X509_get_subject_name(ca), X509_CRL_get_issuer(crl)) ==
               0 &&
           X509_CRL_verify(crl, X509_get0_pubkey(ca)) == 1;
}

/* Add the next list of a text. Returns why not, or NULL. */
static const char *
add_next(X509_STORE *store, BIO *text, int64_t *ret_ends_s)
{
    char no_passphrase[] = "";
    X509_CRL *crl = PEM_read_bio_X509_CRL(text, NULL, NULL, no_passphrase);
    const ASN1_TIME *end = crl != NULL ? X509_CRL_get0_nextUpdate(crl) : NULL;
    const char *why = NULL;
    bool is_signed = false;
    struct tm utc;

    if (crl != NULL &&
        !http_openssl_search(store, has_signed, crl, &is_signed)) {
        why = "out of memory";
    } else if (crl != NULL && !is_signed) {
        why = RPCRT__CRL_UNSIGNED;
    } else if (crl == NULL || X509_STORE_add_crl(store, crl) != 1) {
        why = ERR_reason_error_string(ERR_peek_last_error());
        why = why != NULL ? why : "can't be used";
    } else if (end != NULL && ASN1_TIME_to_tm(end, &utc) == 1 &&
               rpcrt__utc_s(&utc) < *ret_ends_s) {
        *ret_ends_s = rpcrt__utc_s(&utc);
    }
    X509_CRL_free(crl);
    ERR_clear_error();
    return why;
}

enum rpcrt_code
http_crl_use(SSL_CTX *context, const char *path, struct rpcrt__error *ret_error,
             int64_t *ret_ends_s)
{
    struct rpcrt__pem pem = {NULL, 0};
    enum rpcrt_code code =
        rpcrt__pem_read(RPCRT__PEM_CRL, path, ret_error, &pem);
    const char *why;
    BIO *text;

    if (code != RPCRT_OK) {
        return code;
    }
    text = BIO_new_mem_buf(pem.text, (int)(pem.size - 1));
    why = text == NULL ? "out of memory" : NULL;
    for (const char *at = (const char *)pem.text;
         why == NULL && (at = strstr(at, RPCRT__PEM_CRL_BEGIN)) != NULL; at++) {
        why = add_next(SSL_CTX_get_cert_store(context), text, ret_ends_s);
    }
    (void)BIO_free(text);
    rpcrt__pem_wipe(&pem);
    SSL_CTX_set_verify(context, SSL_CTX_get_verify_mode(context),
                       check_revoked);
    return why == NULL ? RPCRT_OK
                       : rpcrt__error_set(
                             ret_error, RPCRT_FAILED_PRECONDITION, "%s %s: %s",
                             rpcrt__pem_kind_text(RPCRT__PEM_CRL), path, why);
}
