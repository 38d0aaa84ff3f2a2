/*
 * Revocation lists. mbedTLS's own check would verify a list's signature in each
 * handshake, and reject every peer if that is wrong or the list has expired. So
 * signatures are verified when the file is read, and handshakes only look up
 * serial numbers.
 */
#include "transport/nng/tls_inside.h"

#include "core/ascii.h"

#include <string.h>
#include <time.h>

/* A CA may write the same name as another kind of string. */
static bool
is_same_name(const mbedtls_x509_name *a, const mbedtls_x509_name *b)
{
    for (; a != NULL && b != NULL; a = a->next, b = b->next) {
        if (a->oid.len != b->oid.len || a->val.len != b->val.len ||
            (a->oid.len > 0 && memcmp(a->oid.p, b->oid.p, a->oid.len) != 0) ||
            (a->val.len > 0 &&
             !rpcrt__ascii_same_n((const char *)a->val.p,
                                  (const char *)b->val.p, a->val.len))) {
            return false;
        }
    }
    return a == b;
}

static bool
is_signed(const mbedtls_x509_crl *crl, mbedtls_x509_crt *ca)
{
    rpcrt__tls_lock();
    while (ca != NULL && (!is_same_name(&crl->issuer, &ca->subject) ||
                          !rpcrt__mbedtls_has_signed(ca, crl))) {
        ca = ca->next;
    }
    rpcrt__tls_unlock();
    return ca != NULL;
}

enum rpcrt_code
rpcrt__tls_crl_read(struct rpcrt__tls_certs *certs, const char *path,
                    struct rpcrt__error *ret_error)
{
    struct rpcrt__pem pem = {NULL, 0};
    enum rpcrt_code code =
        rpcrt__pem_read(RPCRT__PEM_CRL, path, ret_error, &pem);
    const mbedtls_x509_crl *crl = &certs->crl;
    const char *why = NULL;
    char reason[128];
    int rc;

    if (code != RPCRT_OK) {
        return code;
    }
    /* Parsing also fails for an empty line at the end, so count the lists instead. */
    rpcrt__tls_lock();
    rc = mbedtls_x509_crl_parse(&certs->crl, pem.text, pem.size);
    rpcrt__tls_unlock();
    rpcrt__mbedtls_error_text(rc, reason, sizeof reason);
    for (const char *at = (const char *)pem.text;
         why == NULL && (at = strstr(at, RPCRT__PEM_CRL_BEGIN)) != NULL; at++) {
        if (crl == NULL || crl->version == 0) {
            why = reason[0] != '\0' ? reason : "can't be used";
        } else {
            why = is_signed(crl, &certs->ca) ? NULL : RPCRT__CRL_UNSIGNED;
            crl = crl->next;
        }
    }
    rpcrt__pem_wipe(&pem);
    return why == NULL ? RPCRT_OK
                       : rpcrt__error_set(
                             ret_error, RPCRT_FAILED_PRECONDITION, "%s %s: %s",
                             rpcrt__pem_kind_text(RPCRT__PEM_CRL), path, why);
}

bool
rpcrt__tls_crl_has(const mbedtls_x509_crl *crl, const mbedtls_x509_crt *crt)
{
    for (; crl != NULL && crl->version != 0; crl = crl->next) {
        if (is_same_name(&crl->issuer, &crt->issuer) &&
            mbedtls_x509_crt_is_revoked(crt, crl) != 0) {
            return true;
        }
    }
    return false;
}

int64_t
rpcrt__tls_identity_crl_ends_s(void *identity)
{
    struct rpcrt__tls_identity *tls = identity;
    struct rpcrt__tls_certs *certs;
    int64_t first_s = INT64_MAX;

    if (tls->engine != NULL) {
        return tls->engine->context_crl_ends_s(tls->context);
    }
    certs = rpcrt__tls_certs_of(tls);
    for (const mbedtls_x509_crl *crl = &certs->crl; crl != NULL;
         crl = crl->next) {
        const mbedtls_x509_time *end = &crl->next_update;
        struct tm utc = {.tm_year = end->year - 1900,
                         .tm_mon = end->mon - 1,
                         .tm_mday = end->day,
                         .tm_hour = end->hour,
                         .tm_min = end->min,
                         .tm_sec = end->sec};
        int64_t ends_s = end->year != 0 ? rpcrt__utc_s(&utc) : INT64_MAX;

        first_s = ends_s < first_s ? ends_s : first_s;
    }
    rpcrt__tls_certs_unref(certs);
    return first_s;
}
