/*
 * Reading revocation lists, and checking certificates against them.
 */
#include "transport/http/crl.h"

#include "transport/pem.h"
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <string.h>
#include <time.h>

/* OpenSSL asks this for each certificate of the chain. It sorts the store's
 * objects under that lock. */
static int
check_revoked(int ok, X509_STORE_CTX *check)
{
    X509_STORE *store = X509_STORE_CTX_get0_store(check);
    X509 *cert = X509_STORE_CTX_get_current_cert(check);
    STACK_OF(X509_OBJECT) *objects = X509_STORE_get0_objects(store);

    if (ok != 1 || X509_STORE_lock(store) != 1) {
        return 0;
    }
    for (int i = 0; ok == 1 && i < sk_X509_OBJECT_num(objects); i++) {
        X509_CRL *crl =
            X509_OBJECT_get0_X509_CRL(sk_X509_OBJECT_value(objects, i));
        X509_REVOKED *entry;

        if (crl != NULL && X509_CRL_get0_by_cert(crl, &entry, cert) != 0) {
            X509_STORE_CTX_set_error(check, X509_V_ERR_CERT_REVOKED);
            ok = 0;
        }
    }
    (void)X509_STORE_unlock(store);
    return ok;
}

/* For a store that no other thread has yet. */
static bool
is_signed(X509_CRL *crl, const X509_STORE *store)
{
    STACK_OF(X509_OBJECT) *objects = X509_STORE_get0_objects(store);

    for (int i = 0; i < sk_X509_OBJECT_num(objects); i++) {
        X509 *ca = X509_OBJECT_get0_X509(sk_X509_OBJECT_value(objects, i));

        if (ca != NULL &&
            X509_NAME_cmp(X509_get_subject_name(ca),
                          X509_CRL_get_issuer(crl)) == 0 &&
            X509_CRL_verify(crl, X509_get0_pubkey(ca)) == 1) {
            return true;
        }
    }
    return false;
}

/* Add the next list of a text. Returns why not, or NULL. */
static const char *
add_next(X509_STORE *store, BIO *text, int64_t *ret_ends_s)
{
    char no_passphrase[] = "";
    X509_CRL *crl = PEM_read_bio_X509_CRL(text, NULL, NULL, no_passphrase);
    const ASN1_TIME *end = crl != NULL ? X509_CRL_get0_nextUpdate(crl) : NULL;
    const char *why = NULL;
    struct tm utc;

    if (crl != NULL && !is_signed(crl, store)) {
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
