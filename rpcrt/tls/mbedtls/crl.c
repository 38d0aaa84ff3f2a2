/*
 * Revocation lists. mbedTLS's own check would verify a list's signature in each handshake, and
 * reject every peer if that is wrong or the list has expired. So signatures are verified when the
 * file is read, and handshakes only look up serial numbers in a sorted table.
 */
#include "tls/mbedtls/internal.h"

#include "core/alloc.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#define CRL_END "-----END X509 CRL-----"
#define TAG_INDIRECT 0x84 /* indirectCRL in an issuingDistributionPoint */

/* A revoked certificate. */
struct rpcrt__tls_revocation {
    const mbedtls_x509_buf *serial;
    const mbedtls_x509_buf *issuer;
    const mbedtls_x509_crt
        *cause; /* the revoked CA above this certificate; NULL if the
                   certificate itself is listed */
};

/* -- looking up ------------------------------------------------------------ */

static int
compare_serial(const mbedtls_x509_buf *a, const uint8_t *b, size_t b_size)
{
    if (a->len != b_size) {
        return a->len < b_size ? -1 : 1;
    }
    return b_size > 0 ? memcmp(a->p, b, b_size) : 0;
}

static int
compare_revocations(const void *a, const void *b)
{
    const struct rpcrt__tls_revocation *one = a;
    const struct rpcrt__tls_revocation *other = b;

    return compare_serial(one->serial, other->serial->p, other->serial->len);
}

/* Return the index of the first entry whose serial number is not less than
 * `serial`. */
static size_t
lower_bound(const struct rpcrt__tls_certs *certs, const uint8_t *serial,
            size_t size)
{
    size_t low = 0;
    size_t high = certs->n_revoked;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (compare_serial(certs->revoked[middle].serial, serial, size) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static const struct rpcrt__tls_revocation *
find(const struct rpcrt__tls_certs *certs, const uint8_t *issuer,
     size_t issuer_size, const uint8_t *serial, size_t serial_size)
{
    for (size_t i = lower_bound(certs, serial, serial_size);
         i < certs->n_revoked; i++) {
        const struct rpcrt__tls_revocation *entry = &certs->revoked[i];

        if (compare_serial(entry->serial, serial, serial_size) != 0) {
            break;
        }
        if (rpcrt__dn_equals(entry->issuer->p, entry->issuer->len, issuer,
                             issuer_size)) {
            return entry;
        }
    }
    return NULL;
}

bool
rpcrt__tls_crl_lists(const struct rpcrt__tls_certs *certs,
                     const uint8_t *issuer, size_t issuer_size,
                     const uint8_t *serial, size_t serial_size)
{
    return find(certs, issuer, issuer_size, serial, serial_size) != NULL;
}

const mbedtls_x509_crt *
rpcrt__tls_find_revoked(const struct rpcrt__tls_certs *certs,
                        const mbedtls_x509_crt *crt)
{
    const struct rpcrt__tls_revocation *entry =
        find(certs, crt->issuer_raw.p, crt->issuer_raw.len, crt->serial.p,
             crt->serial.len);

    return entry == NULL ? NULL : entry->cause != NULL ? entry->cause : crt;
}

/* -- building the table ---------------------------------------------------- */

static bool
is_good(const struct rpcrt__tls_certs *certs, const mbedtls_x509_crt *ca)
{
    return rpcrt__tls_find_revoked(certs, ca) == NULL &&
           !mbedtls_x509_time_is_past(&ca->valid_to);
}

/* Return true if a CA that is neither revoked nor expired has signed `crt`, as
 * after a CA's renewal with its old key. [locked] */
static bool
has_good_issuer(const struct rpcrt__tls_certs *certs,
                const mbedtls_x509_crt *crt)
{
    for (mbedtls_x509_crt *ca = &certs->cas->list; ca != NULL; ca = ca->next) {
        if (rpcrt__tls_names_issuer(crt, ca) && is_good(certs, ca) &&
            rpcrt__mbedtls_has_issued(ca, crt)) {
            return true;
        }
    }
    return false;
}

/* If the trusted CA `ca` is revoked, add the trusted certificates that it has
 * signed to the table, unless a valid CA has signed them too. A path ends at
 * its first trusted certificate, so a handshake doesn't see the CAs above that.
 * [locked] */
static void
add_subordinates(struct rpcrt__tls_certs *certs, mbedtls_x509_crt *ca)
{
    const mbedtls_x509_crt *cause = rpcrt__tls_find_revoked(certs, ca);

    for (const mbedtls_x509_crt *crt = &certs->cas->list;
         cause != NULL && crt != NULL; crt = crt->next) {
        if (rpcrt__tls_names_issuer(crt, ca) &&
            rpcrt__tls_find_revoked(certs, crt) == NULL &&
            rpcrt__mbedtls_has_issued(ca, crt) &&
            !has_good_issuer(certs, crt)) {
            size_t i = lower_bound(certs, crt->serial.p, crt->serial.len);

            memmove(&certs->revoked[i + 1], &certs->revoked[i],
                    (certs->n_revoked++ - i) * sizeof *certs->revoked);
            certs->revoked[i] = (struct rpcrt__tls_revocation){
                &crt->serial, &crt->issuer_raw, cause};
        }
    }
}

/* Return true if ca_file has a certificate with the subject and key of `crt`
 * that is neither revoked nor expired. */
static bool
has_good_duplicate(const struct rpcrt__tls_certs *certs,
                   const mbedtls_x509_crt *crt)
{
    for (mbedtls_x509_crt *ca = &certs->cas->list; ca != NULL; ca = ca->next) {
        if (ca->pk_raw.len == crt->pk_raw.len &&
            memcmp(ca->pk_raw.p, crt->pk_raw.p, crt->pk_raw.len) == 0 &&
            rpcrt__dn_equals(ca->subject_raw.p, ca->subject_raw.len,
                             crt->subject_raw.p, crt->subject_raw.len) &&
            is_good(certs, ca)) {
            return true;
        }
    }
    return false;
}

/* Remove from the table the CAs whose issuer is revoked, but which a good CA
 * has certified too. This runs after all additions, or two certificates below a
 * revoked CA would vouch for each other. */
static void
remove_moved(struct rpcrt__tls_certs *certs)
{
    for (mbedtls_x509_crt *ca = &certs->cas->list; ca != NULL; ca = ca->next) {
        const struct rpcrt__tls_revocation *entry =
            find(certs, ca->issuer_raw.p, ca->issuer_raw.len, ca->serial.p,
                 ca->serial.len);

        if (entry != NULL && entry->cause != NULL &&
            has_good_duplicate(certs, ca)) {
            size_t i = (size_t)(entry - certs->revoked);

            memmove(&certs->revoked[i], &certs->revoked[i + 1],
                    (--certs->n_revoked - i) * sizeof *entry);
        }
    }
}

/* Count the entries of all lists, and copy them to `table` unless it is NULL. */
static size_t
copy_entries(const mbedtls_x509_crl *crl, struct rpcrt__tls_revocation *table)
{
    size_t n = 0;

    for (; crl != NULL; crl = crl->next) {
        for (const mbedtls_x509_crl_entry *entry = &crl->entry;
             entry != NULL && entry->raw.p != NULL; entry = entry->next, n++) {
            if (table != NULL) {
                table[n].serial = &entry->serial;
                table[n].issuer = &crl->issuer_raw;
            }
        }
    }
    return n;
}

/* Build certs->revoked, the sorted table of revoked certificates. Returns false
 * if out of memory. [locked] */
static bool
build_table(struct rpcrt__tls_certs *certs)
{
    size_t capacity = copy_entries(&certs->crl, NULL);
    size_t n_before = 0;
    mbedtls_x509_crt *ca;

    for (ca = &certs->cas->list; ca != NULL; ca = ca->next) {
        capacity++;
    }
    certs->revoked = rpcrt__calloc(capacity, sizeof *certs->revoked);
    if (certs->revoked == NULL) {
        return false;
    }
    certs->n_revoked = copy_entries(&certs->crl, certs->revoked);
    qsort(certs->revoked, certs->n_revoked, sizeof *certs->revoked,
          compare_revocations);
    while (certs->n_revoked > n_before) { /* until a pass adds no CA */
        n_before = certs->n_revoked;
        for (ca = &certs->cas->list; ca != NULL; ca = ca->next) {
            add_subordinates(certs, ca);
        }
    }
    remove_moved(certs);
    return true;
}

/* -- reading --------------------------------------------------------------- */

static struct rpcrt__der
extensions_of(const uint8_t *der, size_t size)
{
    struct rpcrt__der whole = rpcrt__der_first(der, size);
    struct rpcrt__der fields = rpcrt__der_take(&whole); /* the signed part */

    while (fields.size > 0) {
        struct rpcrt__der field = rpcrt__der_take(&fields);

        if (field.tag == RPCRT__DER_FIELD_0) {
            return rpcrt__der_take(&field);
        }
    }
    return fields;
}

/* Return true if an issuingDistributionPoint marks its list as indirect, which
 * means that it also has entries of other CAs. */
static bool
is_indirect(struct rpcrt__der scope)
{
    while (scope.size > 0) {
        if (rpcrt__der_take(&scope).tag == TAG_INDIRECT) {
            return true;
        }
    }
    return false;
}

/* Check a list's critical extensions, and describe an unsupported one in `why`.
 * Only issuingDistributionPoint can be ignored: it says which certificates the
 * list covers, and we never conclude anything from a missing entry. Returns the
 * offset of its "critical" flag, or 0. */
static size_t
check_extensions(const uint8_t *der, size_t size, char why[RPCRT_TEXT_SIZE])
{
    struct rpcrt__der list = extensions_of(der, size);
    struct rpcrt__extension extension;
    size_t flag_at = 0;

    while (why[0] == '\0' && rpcrt__x509_take_extension(&list, &extension)) {
        bool is_scope = rpcrt__der_oid(&extension.id) == RPCRT__OID_CRL_SCOPE;

        if (extension.critical == NULL) {
            continue;
        }
        if (is_scope && !is_indirect(extension.value)) {
            flag_at = (size_t)(extension.critical - der);
        } else {
            rpcrt__tls_append(why, "has %s list with the",
                              is_scope ? "an indirect" : "a");
            rpcrt__tls_append_critical(why, &extension.id);
        }
    }
    return flag_at;
}

/* Parse a revocation list, and append it to `*last`. mbedTLS rejects every
 * critical extension, so we clear the flag at `flag_at` first, and then restore
 * it in mbedTLS's copy, so that the signature matches. Returns an mbedTLS error
 * code. [locked] */
static int
parse_list(mbedtls_x509_crl **last, uint8_t *der, size_t size, size_t flag_at)
{
    uint8_t flag = der[flag_at];
    int rc;

    der[flag_at] = flag_at > 0 ? 0 : flag;
    rc = mbedtls_x509_crl_parse_der(*last, der, size);
    if (rc == 0) {
        *last = (*last)->next != NULL ? (*last)->next : *last;
        (*last)->raw.p[flag_at] = flag;
    }
    return rc;
}

/* [locked] */
static bool
is_signed(const mbedtls_x509_crl *crl, struct rpcrt__tls_cas *cas)
{
    for (mbedtls_x509_crt *ca = cas != NULL ? &cas->list : NULL; ca != NULL;
         ca = ca->next) {
        if (rpcrt__dn_equals(crl->issuer_raw.p, crl->issuer_raw.len,
                             ca->subject_raw.p, ca->subject_raw.len) &&
            rpcrt__mbedtls_has_signed(ca, crl)) {
            return true;
        }
    }
    return false;
}

/* Parse the lists in a PEM text. `why` stays empty on success. [locked] */
static void
parse_text(struct rpcrt__tls_certs *certs, char *text,
           char why[RPCRT_TEXT_SIZE])
{
    char *block = strstr(text, RPCRT__PEM_CRL_BEGIN);
    mbedtls_x509_crl *last = &certs->crl;

    while (block != NULL && why[0] == '\0') {
        mbedtls_pem_context pem;
        size_t flag_at;
        uint8_t *der;
        size_t size;
        int rc;

        mbedtls_pem_init(&pem);
        rc = rpcrt__tls_decode_block(&block, RPCRT__PEM_CRL_BEGIN, CRL_END,
                                     &pem, &der, &size);
        flag_at = check_extensions(der, size, why);
        if (rc == 0 && why[0] == '\0') {
            rc = size > 0 ? parse_list(&last, der, size, flag_at)
                          : MBEDTLS_ERR_X509_INVALID_FORMAT;
        }
        mbedtls_pem_free(&pem);
        if (rc != 0) {
            rpcrt__tls_append(why, "has a list that");
            rpcrt__tls_append_unreadable(why, NULL, 0, rc);
        } else if (why[0] == '\0' && !is_signed(last, certs->cas)) {
            rpcrt__tls_append(why, RPCRT__CRL_UNSIGNED);
        }
    }
}

enum rpcrt_code
rpcrt__tls_crl_read(struct rpcrt__tls_certs *certs, const char *path,
                    const char *text, struct rpcrt__error *ret_error)
{
    struct rpcrt__pem pem = {NULL, 0};
    enum rpcrt_code code =
        rpcrt__pem_read(RPCRT__PEM_CRL, path, text, ret_error, &pem);
    char why[RPCRT_TEXT_SIZE] = "";

    if (code != RPCRT_OK) {
        return code;
    }
    rpcrt__tls_lock();
    parse_text(certs, (char *)pem.text, why);
    if (why[0] != '\0') {
        code = RPCRT_FAILED_PRECONDITION;
    } else if (!build_table(certs)) {
        code = RPCRT_RESOURCE_EXHAUSTED;
        rpcrt__tls_append(why, "out of memory");
    }
    rpcrt__tls_unlock();
    rpcrt__pem_wipe(&pem);
    return code == RPCRT_OK
               ? code
               : rpcrt__error_set(ret_error, code, "%s %s: %s",
                                  rpcrt__pem_kind_text(RPCRT__PEM_CRL), path,
                                  why);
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
