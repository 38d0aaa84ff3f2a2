/*
 * Finding the path from a peer's certificate to a trusted one. mbedTLS builds a path and checks
 * its signatures, dates and keys. This file records the path, and adds the cases that OpenSSL
 * accepts too: intermediates in any order, and a leaf that is itself in ca_file.
 */
#include "tls/mbedtls/internal.h"

#include <string.h>

/* The most signatures checked to sort one chain, so that a peer can't keep us
 * busy with many issuers of one name. */
#define SIGNATURE_CHECKS_MAX 16u

bool
rpcrt__tls_names_issuer(const mbedtls_x509_crt *crt, const mbedtls_x509_crt *ca)
{
    return rpcrt__dn_equals(crt->issuer_raw.p, crt->issuer_raw.len,
                            ca->subject_raw.p, ca->subject_raw.len);
}

/* Find the issuer of `crt` among the certificates after it, preferring one that
 * is valid today. Candidates are skipped once `*n_checks` exceeds
 * SIGNATURE_CHECKS_MAX. Returns the link that points to the issuer, or NULL. */
static mbedtls_x509_crt **
find_issuer(mbedtls_x509_crt *crt, unsigned *n_checks)
{
    mbedtls_x509_crt **found = NULL;

    for (mbedtls_x509_crt **at = &crt->next; *at != NULL; at = &(*at)->next) {
        if (!rpcrt__tls_names_issuer(crt, *at) ||
            ++*n_checks > SIGNATURE_CHECKS_MAX ||
            !rpcrt__mbedtls_has_issued(*at, crt)) {
            continue;
        }
        if (!mbedtls_x509_time_is_past(&(*at)->valid_to) &&
            !mbedtls_x509_time_is_future(&(*at)->valid_from)) {
            return at;
        }
        found = found != NULL ? found : at;
    }
    return found;
}

bool
rpcrt__tls_sort_chain(mbedtls_x509_crt *crt)
{
    unsigned n_checks = 0;
    bool changed = false;

    for (; crt->next != NULL && crt->next->next != NULL; crt = crt->next) {
        mbedtls_x509_crt **at = find_issuer(crt, &n_checks);

        if (at == NULL) {
            break;
        }
        if (at != &crt->next) {
            mbedtls_x509_crt *issuer = *at;

            *at = issuer->next;
            issuer->next = crt->next;
            crt->next = issuer;
            changed = true;
        }
    }
    return changed;
}

/* Record one certificate of the path. mbedTLS reports the top first, and the leaf last. */
static int
record(void *arg, mbedtls_x509_crt *crt, int depth, uint32_t *flags)
{
    struct rpcrt__tls_verify *verify = arg;
    unsigned i = (unsigned)depth;

    if (i >= RPCRT__TLS_PATH_MAX) {
        return MBEDTLS_ERR_X509_FATAL_ERROR;
    }
    verify->n_path = i < verify->n_path ? verify->n_path : i + 1;
    verify->path[i] = crt;
    verify->flags[i] = *flags;
    *flags = 0;
    return 0;
}

static uint32_t
all_flags(const struct rpcrt__tls_verify *verify)
{
    uint32_t flags = 0;

    for (unsigned i = 0; i < verify->n_path; i++) {
        flags |= verify->flags[i];
    }
    return flags;
}

/* Verify the chain again after it has changed, and replace the recorded path.
 * The result of the name check is kept. */
static int
verify_again(struct rpcrt__tls_verify *verify, mbedtls_x509_crt *leaf)
{
    uint32_t name_flag = verify->flags[0] & MBEDTLS_X509_BADCERT_CN_MISMATCH;
    uint32_t unused;
    int rc;

    verify->n_path = 0;
    rc = mbedtls_x509_crt_verify_with_profile(leaf, &verify->certs->cas->list,
                                              NULL, verify->profile, NULL,
                                              &unused, record, verify);
    verify->flags[0] |= name_flag;
    return rc;
}

static bool
has_weak_key(const struct rpcrt__tls_verify *verify,
             const mbedtls_x509_crt *crt)
{
    mbedtls_x509_crt alone = *crt;
    uint32_t flags;

    alone.next = NULL;
    (void)mbedtls_x509_crt_verify_with_profile(
        &alone, NULL, NULL, verify->profile, NULL, &flags, NULL, NULL);
    return (flags & MBEDTLS_X509_BADCERT_BAD_KEY) != 0;
}

/* Move each weak-key flag to the certificate that has the weak key. mbedTLS
 * sets it on the certificate that the key has signed. */
static void
move_weak_key_flags(struct rpcrt__tls_verify *verify)
{
    const uint32_t weak = MBEDTLS_X509_BADCERT_BAD_KEY;

    for (unsigned i = verify->n_path - 1; i > 0; i--) {
        if ((verify->flags[i - 1] & weak) != 0 &&
            has_weak_key(verify, verify->path[i])) {
            verify->flags[i] |= weak;
            if (!has_weak_key(verify, verify->path[i - 1])) {
                verify->flags[i - 1] &= ~weak;
            }
        }
    }
}

static bool
is_in_list(const mbedtls_x509_crt *crt, const mbedtls_x509_crt *list)
{
    while (list != NULL &&
           (list->raw.len != crt->raw.len ||
            memcmp(list->raw.p, crt->raw.p, crt->raw.len) != 0)) {
        list = list->next;
    }
    return list != NULL;
}

int
rpcrt__tls_verify_cb(void *arg, mbedtls_x509_crt *crt, int depth,
                     uint32_t *flags)
{
    struct rpcrt__tls_verify *verify = arg;
    int rc = record(verify, crt, depth, flags);
    bool changed;

    if (rc != 0 || depth > 0) {
        return rc;
    }
    /* mbedTLS skips certificates with an unknown signature algorithm, and may be left with none. */
    if (crt->raw.len == 0) {
        return MBEDTLS_ERR_X509_UNKNOWN_SIG_ALG;
    }
    changed = rpcrt__tls_restore_chain(verify, crt);
    if (changed || (all_flags(verify) &
                    ~(uint32_t)MBEDTLS_X509_BADCERT_CN_MISMATCH) != 0) {
        changed = rpcrt__tls_sort_chain(crt) || changed;
    }
    if (changed && verify_again(verify, crt) != 0) {
        return MBEDTLS_ERR_X509_FATAL_ERROR;
    }
    if ((all_flags(verify) & MBEDTLS_X509_BADCERT_NOT_TRUSTED) != 0 &&
        is_in_list(crt, &verify->certs->cas->list)) {
        verify->n_path = 1;
        verify->flags[0] &= ~(uint32_t)MBEDTLS_X509_BADCERT_NOT_TRUSTED;
    }
    move_weak_key_flags(verify);
    for (unsigned i = 0; i < verify->n_path; i++) {
        rpcrt__tls_note_dates(verify, verify->path[i]);
        if (!rpcrt__tls_serials_add(&verify->serials, verify->path[i])) {
            return MBEDTLS_ERR_X509_ALLOC_FAILED;
        }
    }
    *flags = rpcrt__tls_verify_path(verify, all_flags(verify));
    return 0;
}
