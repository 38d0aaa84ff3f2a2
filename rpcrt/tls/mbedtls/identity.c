/*
 * TLS identities: certificates and a key, which are read from files, validated
 * as far as possible without a peer, and then shared by many threads.
 */
#include "tls/mbedtls/internal.h"

#include "core/alloc.h"
#include "core/keep_loaded.h"
#include "core/random.h"
#include "tls/x509/settings.h"
#include "core/host.h"

#include <errno.h>
#include <mbedtls/pk.h>
#include <mbedtls/platform_util.h>
#include <rpcrt/transport.h>
#include <string.h>

/* -- certificates ---------------------------------------------------------- */

/* Report a file that can't be used, with mbedTLS's reason. */
static enum rpcrt_code
reject(struct rpcrt__error *error, enum rpcrt__pem_kind kind, const char *path,
       int rc)
{
    char reason[128];

    rpcrt__mbedtls_error_text(rc, reason, sizeof reason);
    return rpcrt__error_set(
        error, RPCRT_FAILED_PRECONDITION, "%s %s: %s%s",
        rpcrt__pem_kind_text(kind), path,
        rpcrt__mbedtls_is_unknown_algorithm(rc)
            ? "tls+tcp:// doesn't support this kind of key: "
            : "",
        reason);
}

static enum rpcrt_code
no_memory(struct rpcrt__error *error)
{
    return rpcrt__error_set(error, RPCRT_RESOURCE_EXHAUSTED,
                            "TLS certificates: out of memory");
}

static enum rpcrt_code
read_key(const char *path, const char *text, struct rpcrt__tls_signers *signers,
         struct rpcrt__error *error)
{
    struct rpcrt__pem pem = {NULL, 0};
    enum rpcrt_code code;
    int rc;

    code = rpcrt__pem_read(RPCRT__PEM_KEY, path, text, error, &pem);
    if (code != RPCRT_OK) {
        return code;
    }
    rpcrt__tls_lock();
    /* Check errno, because mbedTLS takes a lack of memory for a bad key. */
    errno = 0;
    rc = rpcrt__mbedtls_parse_key(&signers->first.key, pem.text, pem.size);
    rpcrt__tls_unlock();
    if (rc != 0) {
        code = errno == ENOMEM ? no_memory(error)
                               : reject(error, RPCRT__PEM_KEY, path, rc);
        rpcrt__pem_wipe(&pem);
    } else {
        rpcrt__tls_signers_adopt(signers, &pem);
    }
    return code;
}

/* Reject the settings that need the peer's certificate after the handshake, if mbedTLS doesn't
 * supply it. Otherwise clients would have no name, and revoked peers would stay connected. */
static enum rpcrt_code
check_library(const struct rpcrt_tls *tls, bool server,
              struct rpcrt__error *error)
{
    const char *file = server ? tls->ca_file : tls->crl_file;

    if (file == NULL || rpcrt__mbedtls_can_read_peer()) {
        return RPCRT_OK;
    }
    return rpcrt__error_set(
        error, RPCRT_FAILED_PRECONDITION,
        "TLS: %s needs an mbedTLS that has MBEDTLS_SSL_KEEP_PEER_CERTIFICATE "
        "and matches the headers of rpcrt's build; or call "
        "rpcrt_tls_use_openssl()",
        server ? "ca_file" : "crl_file");
}

static enum rpcrt_code
read_own(struct rpcrt__tls_certs *certs, const struct rpcrt_tls *tls,
         struct rpcrt__error *error)
{
    enum rpcrt_code code;
    bool is_pair;

    certs->cert_file = rpcrt__strdup(tls->cert_file);
    if (certs->cert_file == NULL) {
        return no_memory(error);
    }
    code = rpcrt__tls_chain_read(tls, &certs->cert, error);
    if (code != RPCRT_OK) {
        return code;
    }
    /* The peer would reject such a certificate, and mbedTLS would not offer it. */
    if (!rpcrt__tls_is_made_for(&certs->cert, certs->server)) {
        return rpcrt__error_set(error, RPCRT_FAILED_PRECONDITION,
                                "%s %s: is not made for a %s (key usage)",
                                rpcrt__pem_kind_text(RPCRT__PEM_CERT),
                                tls->cert_file,
                                certs->server ? "server" : "client");
    }
    code = read_key(tls->key_file, tls->key_pem, &certs->signers, error);
    if (code != RPCRT_OK) {
        return code;
    }
    rpcrt__tls_lock();
    errno = 0;
    is_pair = rpcrt__mbedtls_is_key_of(&certs->signers.first.key, &certs->cert);
    rpcrt__tls_unlock();
    if (!is_pair && errno == ENOMEM) {
        return no_memory(error);
    }
    if (!is_pair) {
        return rpcrt__error_set(error, RPCRT_FAILED_PRECONDITION,
                                "key file %s: is not the key of the "
                                "certificate in %s",
                                tls->key_file, tls->cert_file);
    }
    certs->has_cert = true;
    return RPCRT_OK;
}

static enum rpcrt_code
certs_fill(struct rpcrt__tls_certs *certs, const struct rpcrt_tls *tls,
           struct rpcrt__error *error)
{
    enum rpcrt_code code = check_library(tls, certs->server, error);
    int rc;

    /* These versions need random numbers to start, or to read a key. */
    if (code == RPCRT_OK && (RPCRT__TLS_PSA || MBEDTLS_VERSION_MAJOR >= 3)) {
        code = rpcrt__random_check("TLS", error);
    }
    if (code != RPCRT_OK) {
        return code;
    }
    rpcrt__tls_lock();
    rc = rpcrt__mbedtls_init();
    rpcrt__tls_unlock();
    if (rc != 0) {
        return rpcrt__error_set(error, RPCRT_RESOURCE_EXHAUSTED,
                                "TLS: psa_crypto_init() failed with %d: "
                                "mbedTLS lacks memory or a source of entropy",
                                rc);
    }
    if (tls->ca_file != NULL) {
        certs->ca_file = rpcrt__strdup(tls->ca_file);
        if (certs->ca_file == NULL) {
            return no_memory(error);
        }
        code = rpcrt__tls_cas_read(tls, error, &certs->cas);
        if (code != RPCRT_OK) {
            return code;
        }
        certs->has_ca = true;
    }
    if (tls->crl_file != NULL) {
        code = rpcrt__tls_crl_read(certs, tls->crl_file, tls->crl_pem, error);
        if (code != RPCRT_OK) {
            return code;
        }
    }
    if (tls->cert_file != NULL) {
        code = read_own(certs, tls, error);
        if (code != RPCRT_OK) {
            return code;
        }
    }
    rpcrt__tls_lock();
    rc = rpcrt__tls_config_init(certs, &certs->signers.first);
    rpcrt__tls_unlock();
    return rc == 0 ? RPCRT_OK : no_memory(error);
}

void
rpcrt__tls_certs_unref(struct rpcrt__tls_certs *certs)
{
    if (certs == NULL || atomic_fetch_sub(&certs->refs, 1) > 1) {
        return;
    }
    rpcrt__tls_signers_fini(&certs->signers);
    rpcrt__tls_lock();
    mbedtls_x509_crt_free(&certs->cert);
    mbedtls_x509_crl_free(&certs->crl);
    rpcrt__tls_unlock();
    rpcrt__tls_cas_release(certs->cas);
    rpcrt__free(certs->revoked);
    rpcrt__tls_cache_fini(&certs->sessions);
    rpcrt__free(certs->ca_file);
    rpcrt__free(certs->cert_file);
    mbedtls_platform_zeroize(certs, sizeof *certs);
    rpcrt__free(certs);
}

static enum rpcrt_code
certs_new(const struct rpcrt_tls *tls, bool server, struct rpcrt__error *error,
          struct rpcrt__tls_certs **ret_certs)
{
    struct rpcrt__tls_certs *certs = rpcrt__calloc(1, sizeof *certs);
    enum rpcrt_code code;

    if (certs == NULL) {
        return no_memory(error);
    }
    atomic_init(&certs->refs, 1);
    certs->server = server;
    certs->client_cert_optional = tls->client_cert_optional;
    mbedtls_x509_crl_init(&certs->crl);
    mbedtls_x509_crt_init(&certs->cert);
    rpcrt__tls_signers_init(&certs->signers);
    rpcrt__tls_cache_init(&certs->sessions);
    code = certs_fill(certs, tls, error);
    if (code != RPCRT_OK) {
        rpcrt__tls_certs_unref(certs);
        return code;
    }
    *ret_certs = certs;
    return RPCRT_OK;
}

struct rpcrt__tls_certs *
rpcrt__tls_certs_of(struct rpcrt__tls_identity *identity)
{
    struct rpcrt__tls_certs *certs;

    (void)pthread_mutex_lock(&identity->lock);
    certs = identity->certs;
    atomic_fetch_add(&certs->refs, 1);
    (void)pthread_mutex_unlock(&identity->lock);
    return certs;
}

static bool
is_same_der(const mbedtls_x509_buf *a, const mbedtls_x509_buf *b)
{
    return a->len == b->len && (a->len == 0 || memcmp(a->p, b->p, a->len) == 0);
}

static bool
is_same_chain(const mbedtls_x509_crt *a, const mbedtls_x509_crt *b)
{
    while (a != NULL && b != NULL && is_same_der(&a->raw, &b->raw)) {
        a = a->next, b = b->next;
    }
    return a == b;
}

static bool
is_same_crl(const mbedtls_x509_crl *a, const mbedtls_x509_crl *b)
{
    while (a != NULL && b != NULL && is_same_der(&a->raw, &b->raw)) {
        a = a->next, b = b->next;
    }
    return a == b;
}

/* Follow the system's CAs to their newest copy, which all identities are to share. */
static bool
is_same_cas(const struct rpcrt__tls_cas *a, const struct rpcrt__tls_cas *b)
{
    return a->is_shared || b->is_shared ? a == b
                                        : is_same_chain(&a->list, &b->list);
}

/* Return true if `a` can stand in for `b`. The key follows from the certificate, and errors
 * show the files' names. `n_revoked` grows when a CA expires that has vouched for another. */
static bool
is_same(const struct rpcrt__tls_certs *a, const struct rpcrt__tls_certs *b)
{
    return a->has_ca == b->has_ca && a->has_cert == b->has_cert &&
           a->client_cert_optional == b->client_cert_optional &&
           a->n_revoked == b->n_revoked && is_same_crl(&a->crl, &b->crl) &&
           (!a->has_cert || (strcmp(a->cert_file, b->cert_file) == 0 &&
                             is_same_chain(&a->cert, &b->cert))) &&
           (!a->has_ca || (strcmp(a->ca_file, b->ca_file) == 0 &&
                           is_same_cas(a->cas, b->cas)));
}

/* -- the engine ------------------------------------------------------------ */

/* The linker or the loader binds this once, so no later dlopen() changes the default. */
#pragma weak rpcrt_http_tls_engine

static _Atomic(const struct rpcrt__tls_engine *) chosen_engine;
static atomic_bool has_chosen;

enum rpcrt_code
rpcrt__tls_use(const struct rpcrt__tls_engine *engine)
{
    /* The engine may have come with a module that its host unloads. */
    if (engine != NULL) {
        rpcrt__keep_loaded(engine);
    }
    atomic_store(&chosen_engine, engine);
    atomic_store(&has_chosen, true);
    return RPCRT_OK;
}

enum rpcrt_code
rpcrt_tls_use_mbedtls(void)
{
    return rpcrt__tls_use(NULL);
}

/* Return the engine for a new identity; NULL means mbedTLS. */
static const struct rpcrt__tls_engine *
current_engine(void)
{
    if (atomic_load(&has_chosen) || rpcrt_http_tls_engine == NULL) {
        return atomic_load(&chosen_engine);
    }
    return rpcrt_http_tls_engine(rpcrt_transport_host(RPCRT__HOST_VERSION));
}

/* -- identities ------------------------------------------------------------ */

static enum rpcrt_code
identity_new(const struct rpcrt__tls_engine *engine,
             const struct rpcrt_tls *tls, bool server,
             struct rpcrt__error *ret_error,
             struct rpcrt__tls_identity **ret_tls)
{
    struct rpcrt__tls_identity *identity;
    enum rpcrt_code code;

    code = rpcrt__tls_settings_check(tls, server, ret_error);
    if (code != RPCRT_OK) {
        return code;
    }
    if (engine == NULL && tls->key_log_file != NULL) {
        return rpcrt__error_set(
            ret_error, RPCRT_INVALID_ARGUMENT,
            "TLS: mbedTLS writes no key_log_file. For "
            "tls+tcp://, call rpcrt_tls_use_openssl() first");
    }
    identity = rpcrt__calloc(1, sizeof *identity);
    if (identity == NULL) {
        return no_memory(ret_error);
    }
    (void)pthread_mutex_init(&identity->lock, NULL);
    identity->server = server;
    if (tls->server_name != NULL) {
        identity->server_name = rpcrt__strdup(tls->server_name);
    }
    identity->engine = engine;
    if (tls->server_name != NULL && identity->server_name == NULL) {
        code = no_memory(ret_error);
    } else if (engine != NULL) {
        code = engine->context_new(tls, server, ret_error, &identity->context);
    } else {
        code = certs_new(tls, server, ret_error, &identity->certs);
    }
    if (code != RPCRT_OK) {
        rpcrt__tls_identity_free(identity);
        return code;
    }
    *ret_tls = identity;
    return RPCRT_OK;
}

enum rpcrt_code
rpcrt__tls_identity_new(const struct rpcrt_tls *tls, bool server,
                        struct rpcrt__error *ret_error,
                        struct rpcrt__tls_identity **ret_tls)
{
    return identity_new(current_engine(), tls, server, ret_error, ret_tls);
}

enum rpcrt_code
rpcrt__tls_identity_reread(void *identity, const struct rpcrt_tls *tls,
                           struct rpcrt__error *ret_error, void **ret_fresh)
{
    const struct rpcrt__tls_identity *old = identity;
    struct rpcrt__tls_identity *fresh = NULL;
    enum rpcrt_code code =
        identity_new(old->engine, tls, old->server, ret_error, &fresh);

    if (code == RPCRT_OK) {
        *ret_fresh = fresh;
    }
    return code;
}

void
rpcrt__tls_identity_renew(void *identity, void *other)
{
    struct rpcrt__tls_identity *tls = identity;
    struct rpcrt__tls_identity *fresh = other;
    struct rpcrt__tls_certs *before;

    if (tls->engine != NULL) {
        tls->engine->context_renew(tls->context, fresh->context);
        fresh->context = NULL;
    } else {
        /* An open connection keeps its certificates, perhaps for weeks. So don't replace
         * them with an equal copy, which a timer would do every minute. */
        (void)pthread_mutex_lock(&tls->lock);
        before = tls->certs;
        if (!is_same(before, fresh->certs)) {
            tls->certs = fresh->certs;
            fresh->certs = before;
        }
        rpcrt__tls_cache_clear(&before->sessions);
        (void)pthread_mutex_unlock(&tls->lock);
    }
    rpcrt__tls_identity_free(fresh);
}

void
rpcrt__tls_identity_free(void *identity)
{
    struct rpcrt__tls_identity *tls = identity;

    if (tls == NULL) {
        return;
    }
    if (tls->context != NULL) {
        tls->engine->context_free(tls->context);
    }
    rpcrt__tls_certs_unref(tls->certs);
    (void)pthread_mutex_destroy(&tls->lock);
    rpcrt__free(tls->server_name);
    rpcrt__free(tls);
}
