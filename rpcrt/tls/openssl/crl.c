/*
 * Reads revocation lists, and looks up certificates and the CAs above them.
 */
#include "tls/openssl/crl.h"

#include "tls/openssl/openssl.h"
#include "tls/x509/pem.h"
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <string.h>

bool
http_crls_contain(const struct http_crls *crls, X509 *cert)
{
    for (int i = 0; i < sk_X509_CRL_num(crls->lists); i++) {
        X509_REVOKED *entry;

        if (X509_CRL_get0_by_cert(sk_X509_CRL_value(crls->lists, i), &entry,
                                  cert) != 0) {
            return true;
        }
    }
    return false;
}

/* X509_CRL_match() compares only SHA-1 hashes, so compare the signatures too. */
static bool
is_same_list(const X509_CRL *a, const X509_CRL *b)
{
    const ASN1_BIT_STRING *signatures[2];

    X509_CRL_get0_signature(a, &signatures[0], NULL);
    X509_CRL_get0_signature(b, &signatures[1], NULL);
    return X509_CRL_match(a, b) == 0 &&
           ASN1_STRING_cmp(signatures[0], signatures[1]) == 0;
}

bool
http_crls_are_same(const struct http_crls *a, const struct http_crls *b)
{
    bool is_same = sk_X509_CRL_num(a->lists) == sk_X509_CRL_num(b->lists);

    for (int i = 0; is_same && i < sk_X509_CRL_num(a->lists); i++) {
        is_same = is_same_list(sk_X509_CRL_value(a->lists, i),
                               sk_X509_CRL_value(b->lists, i));
    }
    return is_same;
}

/* -- CAs above a trusted certificate --------------------------------------- */

/* Return true if names and key identifiers show that `ca` may have issued
 * `cert`. No signature is checked. A root has no issuer, even if ca_file also
 * has a cross-signed copy of it. */
static bool
may_have_issued(X509 *ca, X509 *cert)
{
    return X509_check_issued(ca, cert) == X509_V_OK &&
           !http_openssl_is_root(cert) && X509_cmp(ca, cert) != 0;
}

X509 *
http_crls_sole_issuer(const struct http_crls *crls, X509 *cert)
{
    X509 *issuer = NULL;

    for (int i = 0; i < sk_X509_num(crls->cas); i++) {
        X509 *ca = sk_X509_value(crls->cas, i);

        if (may_have_issued(ca, cert)) {
            if (issuer != NULL) {
                return NULL;
            }
            issuer = ca;
        }
    }
    return issuer;
}

/* The checks that a CA must pass to count as a certificate's issuer. Each level includes the
 * earlier ones. */
enum rigour { NAMES, SIGNATURES, DATES };

/* The result of following all paths from a certificate upwards through ca_file. */
struct climb {
    X509 *revoked;    /* a revoked CA at which a path ended, or NULL */
    bool reached_top; /* a path ended at a CA without an issuer */
};

/* Follow all paths from `anchor` upwards through ca_file. The search is breadth
 * first and visits each CA once, because cross-signed CAs form cycles. Returns
 * false if out of memory. */
static bool
climb(const struct http_crls *crls, X509 *anchor, enum rigour rigour,
      struct climb *ret_climb)
{
    STACK_OF(X509) *seen = sk_X509_new_null();
    bool ok = seen != NULL && sk_X509_push(seen, anchor) > 0;

    *ret_climb = (struct climb){NULL, false};
    for (int next = 0; ok && next < sk_X509_num(seen); next++) {
        X509 *cert = sk_X509_value(seen, next);
        bool is_top = true;

        for (int i = 0; ok && i < sk_X509_num(crls->cas); i++) {
            X509 *ca = sk_X509_value(crls->cas, i);

            if (!may_have_issued(ca, cert) ||
                (rigour >= SIGNATURES && !http_openssl_has_signed(ca, cert))) {
                continue;
            }
            is_top = false;
            if (http_crls_contain(crls, ca)) {
                ret_climb->revoked = ca;
            } else if ((rigour < DATES || http_openssl_is_within_dates(ca)) &&
                       sk_X509_find(seen, ca) < 0) {
                ok = sk_X509_push(seen, ca) > 0;
            }
        }
        ret_climb->reached_top |= is_top;
    }
    sk_X509_free(seen);
    return ok;
}

X509 *
http_crls_find_above(const struct http_crls *crls, X509 *anchor)
{
    struct climb any;
    struct climb valid;

    if (!crls->revokes_a_ca) {
        return NULL;
    }
    /* Compare names first: for most CAs, that cheaply rules out a revoked CA
     * above. */
    if (!climb(crls, anchor, NAMES, &any) ||
        (any.revoked != NULL && !climb(crls, anchor, SIGNATURES, &any))) {
        return anchor;
    }
    /* An expired CA above the anchor is tolerated, but a path through it can't
     * bypass a revoked CA. */
    if (any.revoked != NULL && any.reached_top &&
        climb(crls, anchor, DATES, &valid) && valid.reached_top) {
        return NULL;
    }
    return any.revoked;
}

/* -- reading --------------------------------------------------------------- */

static bool
is_signed(const struct http_crls *crls, X509_CRL *crl)
{
    for (int i = 0; i < sk_X509_num(crls->cas); i++) {
        const X509 *ca = sk_X509_value(crls->cas, i);

        if (X509_NAME_cmp(X509_get_subject_name(ca),
                          X509_CRL_get_issuer(crl)) == 0 &&
            X509_CRL_verify(crl, X509_get0_pubkey(ca)) == 1) {
            return true;
        }
    }
    return false;
}

/* Read the next CRL from `text`, verify its signature and add it. Returns NULL
 * on success, or an error message. */
static const char *
add_next(struct http_crls *crls, BIO *text)
{
    char no_passphrase[] = "";
    X509_CRL *crl = PEM_read_bio_X509_CRL(text, NULL, NULL, no_passphrase);
    const ASN1_TIME *end;
    const char *why;

    if (crl == NULL || sk_X509_CRL_push(crls->lists, crl) <= 0) {
        X509_CRL_free(crl);
        why = ERR_reason_error_string(ERR_peek_last_error());
        return why != NULL ? why : "can't be used";
    }
    if (!is_signed(crls, crl)) {
        return RPCRT__CRL_UNSIGNED;
    }
    /* Sort now, because the first lookup would otherwise sort the list while
     * other threads search it. */
    sk_X509_REVOKED_sort(X509_CRL_get_REVOKED(crl));
    end = X509_CRL_get0_nextUpdate(crl);
    if (end != NULL && http_openssl_seconds(end) < crls->ends_s) {
        crls->ends_s = http_openssl_seconds(end);
    }
    return NULL;
}

enum rpcrt_code
http_crls_read(struct http_crls *crls, const char *path, const char *given,
               X509_STORE *store, struct rpcrt__error *ret_error)
{
    struct rpcrt__pem pem = {NULL, 0};
    enum rpcrt_code code =
        rpcrt__pem_read(RPCRT__PEM_CRL, path, given, ret_error, &pem);
    const char *why = NULL;
    BIO *text;

    if (code != RPCRT_OK) {
        return code;
    }
    crls->ends_s = INT64_MAX;
    crls->lists = sk_X509_CRL_new_null();
    crls->cas = X509_STORE_get1_all_certs(store);
    text = BIO_new_mem_buf(pem.text, (int)(pem.size - 1));
    if (text == NULL || crls->lists == NULL || crls->cas == NULL) {
        why = "out of memory";
    }
    for (const char *at = (const char *)pem.text;
         why == NULL && (at = strstr(at, RPCRT__PEM_CRL_BEGIN)) != NULL; at++) {
        why = add_next(crls, text);
    }
    for (int i = 0; why == NULL && i < sk_X509_num(crls->cas); i++) {
        crls->revokes_a_ca |=
            http_crls_contain(crls, sk_X509_value(crls->cas, i));
    }
    (void)BIO_free(text);
    rpcrt__pem_wipe(&pem);
    ERR_clear_error();
    return why == NULL ? RPCRT_OK
                       : rpcrt__error_set(
                             ret_error, RPCRT_FAILED_PRECONDITION, "%s %s: %s",
                             rpcrt__pem_kind_text(RPCRT__PEM_CRL), path, why);
}

void
http_crls_fini(struct http_crls *crls)
{
    sk_X509_CRL_pop_free(crls->lists, X509_CRL_free);
    sk_X509_pop_free(crls->cas, X509_free);
}
