/*
 * Reading the certificates in ca_file and cert_file. The system's CAs take about 400 KiB, so all
 * identities share one copy of them.
 */

/* mbedTLS 2.28 has no accessor for the decoded bytes of a PEM block. */
#define MBEDTLS_ALLOW_PRIVATE_ACCESS
#include "tls/mbedtls/internal.h"

#include "core/alloc.h"
#include "core/fork.h"
#include "tls/x509/settings.h"

#include <errno.h>
#include <string.h>

#define CERTIFICATE_BEGIN "-----BEGIN CERTIFICATE-----"
#define CERTIFICATE_END "-----END CERTIFICATE-----"

/* Which unreadable certificates are skipped. A file must have at least one readable one. */
enum skip {
    SKIP_NONE,
    SKIP_UNSUPPORTED, /* skip those with an algorithm that mbedTLS lacks */
    SKIP_ALL
};

int
rpcrt__tls_decode_block(char **block, const char *begin, const char *end,
                        mbedtls_pem_context *pem, uint8_t **ret_der,
                        size_t *ret_size)
{
    char *next = strstr(*block + 1, begin);
    size_t n_used;
    int rc;

    /* Hide the next block, so that a truncated block doesn't swallow it. */
    if (next != NULL) {
        *next = '\0';
    }
    rc = mbedtls_pem_read_buffer(pem, begin, end, (unsigned char *)*block, NULL,
                                 0, &n_used);
    if (next != NULL) {
        *next = begin[0];
    }
    *block = next;
    *ret_der = pem->buf;
    *ret_size = rc == 0 ? pem->buflen : 0;
    return rc;
}

/* Accept any extension while parsing. Critical extensions are checked when the
 * certificate is used: see verify.c. */
static int
accept_extension(void *arg, const mbedtls_x509_crt *crt,
                 const mbedtls_x509_buf *oid, int critical,
                 const unsigned char *value, const unsigned char *end)
{
    (void)arg, (void)crt, (void)oid, (void)critical, (void)value, (void)end;
    return 0;
}

int
rpcrt__tls_parse_certificate(mbedtls_x509_crt *list, const uint8_t *der,
                             size_t size)
{
    return mbedtls_x509_crt_parse_der_with_ext_cb(list, der, size, 1,
                                                  accept_extension, NULL);
}

/* Append the certificate at `*block` to a list, and move on to the next block. If that fails,
 * describe the certificate and the cause in `why`. [locked] */
static int
parse_block(char **block, unsigned number, mbedtls_x509_crt *list,
            char why[RPCRT_TEXT_SIZE])
{
    mbedtls_pem_context pem;
    uint8_t *der;
    size_t size;
    int rc;

    errno = 0;
    mbedtls_pem_init(&pem);
    rc = rpcrt__tls_decode_block(block, CERTIFICATE_BEGIN, CERTIFICATE_END,
                                 &pem, &der, &size);
    if (rc == 0) {
        rc = rpcrt__tls_parse_certificate(list, der, size);
    }
    /* Each mbedTLS module has its own code for a lack of memory, so we check
     * errno instead. */
    if (rc != 0 && errno == ENOMEM) {
        rc = MBEDTLS_ERR_X509_ALLOC_FAILED;
    }
    if (rc != 0) {
        why[0] = '\0';
        rpcrt__tls_append(why, "certificate %u", number);
        rpcrt__tls_append_unreadable(why, der, size, rc);
    }
    mbedtls_pem_free(&pem);
    return rc;
}

/* Parse the certificates in a PEM text. Returns an mbedTLS error code. [locked] */
static int
parse_text(char *text, enum skip skip, mbedtls_x509_crt *list,
           char why[RPCRT_TEXT_SIZE])
{
    char *block = strstr(text, CERTIFICATE_BEGIN);
    mbedtls_x509_crt *last = list;
    int rc = 0;

    for (unsigned number = 1; block != NULL; number++) {
        const char *rest = block + sizeof CERTIFICATE_BEGIN - 1;
        bool ends_line = rest[rest[0] == '\r'] == '\n';

        rc = parse_block(&block, number, last, why);
        last = last->next != NULL ? last->next : last;
        /* Like mbedTLS, ignore a truncated last block, and a header that no LF or CRLF follows, as
         * in a comment that quotes it. */
        if (rc == 0 || (rc == MBEDTLS_ERR_PEM_NO_HEADER_FOOTER_PRESENT &&
                        (!ends_line || block == NULL))) {
            continue;
        }
        if (rc == MBEDTLS_ERR_X509_ALLOC_FAILED || skip == SKIP_NONE ||
            (skip != SKIP_ALL && !rpcrt__mbedtls_is_unknown_algorithm(rc))) {
            return rc;
        }
    }
    return list->version != 0 ? 0 : rc;
}

static enum rpcrt_code
read_file(enum rpcrt__pem_kind kind, const char *path, const char *text,
          enum skip skip, mbedtls_x509_crt *list, struct rpcrt__error *error)
{
    struct rpcrt__pem pem = {NULL, 0};
    enum rpcrt_code code = rpcrt__pem_read(kind, path, text, error, &pem);
    char why[RPCRT_TEXT_SIZE];
    int rc;

    if (code != RPCRT_OK) {
        return code;
    }
    rpcrt__tls_lock();
    rc = parse_text((char *)pem.text, skip, list, why);
    rpcrt__tls_unlock();
    rpcrt__pem_wipe(&pem);
    if (rc == 0) {
        return RPCRT_OK;
    }
    return rpcrt__error_set(error,
                            rc == MBEDTLS_ERR_X509_ALLOC_FAILED
                                ? RPCRT_RESOURCE_EXHAUSTED
                                : RPCRT_FAILED_PRECONDITION,
                            "%s %s: %s", rpcrt__pem_kind_text(kind), path, why);
}

enum rpcrt_code
rpcrt__tls_chain_read(const struct rpcrt_tls *tls, mbedtls_x509_crt *chain,
                      struct rpcrt__error *ret_error)
{
    enum rpcrt_code code =
        read_file(RPCRT__PEM_CERT, tls->cert_file, tls->cert_pem, SKIP_NONE,
                  chain, ret_error);

    if (code != RPCRT_OK) {
        return code;
    }
    /* Sort the chain, because some peers look for an issuer only after the
     * certificate that it has signed. */
    rpcrt__tls_lock();
    (void)rpcrt__tls_sort_chain(chain);
    rpcrt__tls_unlock();
    return RPCRT_OK;
}

/* -- CAs ------------------------------------------------------------------- */

/* The newest copy of the system's CAs. This pointer holds no reference, so
 * nothing stays allocated after the last identity is freed, and the program may
 * then change the allocator. */
static struct rpcrt__tls_cas *system_cas;
static pthread_mutex_t system_mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_once_t fork_once = PTHREAD_ONCE_INIT;

static void
lock_system_cas(void)
{
    (void)pthread_mutex_lock(&system_mutex);
}

static void
unlock_system_cas(void)
{
    (void)pthread_mutex_unlock(&system_mutex);
}

/* Keep a child process from inheriting the mutex locked. */
static void
watch_forks(void)
{
    rpcrt__fork_guard(&system_mutex);
}

static void
cas_free(struct rpcrt__tls_cas *cas)
{
    rpcrt__tls_lock();
    mbedtls_x509_crt_free(&cas->list);
    rpcrt__tls_unlock();
    rpcrt__free(cas);
}

static bool
has_constraints(const mbedtls_x509_crt *list)
{
    for (; list != NULL; list = list->next) {
        struct rpcrt__extension extension;
        struct rpcrt__x509 x509;

        rpcrt__x509_read(list->raw.p, list->raw.len, &x509);
        while (rpcrt__x509_take_extension(&x509.extensions, &extension)) {
            if (rpcrt__der_oid(&extension.id) == RPCRT__OID_NAME_CONSTRAINTS) {
                return true;
            }
        }
    }
    return false;
}

static enum rpcrt_code
cas_new(const struct rpcrt_tls *tls, enum skip skip, struct rpcrt__error *error,
        struct rpcrt__tls_cas **ret_cas)
{
    struct rpcrt__tls_cas *cas = rpcrt__calloc(1, sizeof *cas);
    enum rpcrt_code code;

    if (cas == NULL) {
        return rpcrt__error_set(
            error, RPCRT_RESOURCE_EXHAUSTED, "%s %s: out of memory",
            rpcrt__pem_kind_text(RPCRT__PEM_CA), tls->ca_file);
    }
    mbedtls_x509_crt_init(&cas->list);
    code = read_file(RPCRT__PEM_CA, tls->ca_file, tls->ca_pem, skip, &cas->list,
                     error);
    if (code != RPCRT_OK) {
        cas_free(cas);
        return code;
    }
    cas->has_constraints = has_constraints(&cas->list);
    *ret_cas = cas;
    return RPCRT_OK;
}

enum rpcrt_code
rpcrt__tls_cas_read(const struct rpcrt_tls *tls, struct rpcrt__error *ret_error,
                    struct rpcrt__tls_cas **ret_cas)
{
    enum rpcrt_code code = RPCRT_OK;
    struct stat file;

    /* If the file changes between stat() and reading, the next caller reads it again. */
    if (strcmp(tls->ca_file, rpcrt__system_ca_file()) != 0 ||
        stat(tls->ca_file, &file) != 0) {
        return cas_new(tls, SKIP_UNSUPPORTED, ret_error, ret_cas);
    }
    (void)pthread_once(&fork_once, watch_forks);
    lock_system_cas();
    if (system_cas == NULL ||
        !rpcrt__file_is_unchanged(&system_cas->file, &file)) {
        code = cas_new(tls, SKIP_ALL, ret_error, &system_cas);
    }
    if (code == RPCRT_OK) {
        if (system_cas->n_users++ == 0) {
            system_cas->is_shared = true;
            system_cas->file = file;
        }
        *ret_cas = system_cas;
    }
    unlock_system_cas();
    return code;
}

void
rpcrt__tls_cas_release(struct rpcrt__tls_cas *cas)
{
    bool is_unused = cas != NULL;

    if (cas != NULL && cas->is_shared) {
        lock_system_cas();
        is_unused = --cas->n_users == 0;
        if (is_unused && cas == system_cas) {
            system_cas = NULL;
        }
        unlock_system_cas();
    }
    if (is_unused) {
        cas_free(cas);
    }
}
