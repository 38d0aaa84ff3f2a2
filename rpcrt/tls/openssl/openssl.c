/*
 * Guards calls into OpenSSL against its cleanup at exit(). This file also has
 * all the code that differs between OpenSSL 3 and 4.
 */
#include "tls/openssl/openssl.h"

#include "core/keep_loaded.h"
#include "tls/x509/name_text.h"
#include "tls/x509/pem.h"
#include <openssl/err.h>
#include <openssl/rsa.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>
#include <time.h>

static atomic_bool exiting;
static atomic_uint n_inside;

/* Keep threads out of OpenSSL, which is about to free its memory, and wait for
 * the threads that are inside. The wait is limited to about a second, in case a
 * signal handler called exit() from inside, or fork() left threads behind. */
static void
lock_out_threads(void)
{
    const struct timespec pause = {.tv_nsec = 1000000};

    atomic_store(&exiting, true);
    for (unsigned i = 0; i < 1000 && atomic_load(&n_inside) > 0; i++) {
        (void)nanosleep(&pause, NULL);
    }
}

#if OPENSSL_VERSION_MAJOR >= 4
/* OpenSSL 4 cleans up in its destructor, if the program has called OPENSSL_cleanup(). This library
 * depends on OpenSSL, so its own destructor runs first. */
__attribute__((destructor)) static void
end_before_openssl(void)
{
    lock_out_threads();
}
#endif

/* Initialise OpenSSL without its cleanup at exit. That option has no effect if
 * the program has already used OpenSSL, and lock_out_threads() then runs at
 * exit. So pin this library, in case the module that loaded it is unloaded. */
static void
init_openssl(void)
{
    (void)OPENSSL_init_ssl(OPENSSL_INIT_NO_ATEXIT, NULL);
    rpcrt__keep_loaded(&exiting);
#if OPENSSL_VERSION_MAJOR < 4
    (void)OPENSSL_atexit(lock_out_threads);
#endif
}

bool
http_openssl_enter(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    (void)pthread_once(&once, init_openssl);
    atomic_fetch_add(&n_inside, 1);
    if (atomic_load(&exiting)) {
        http_openssl_leave();
        return false;
    }
    return true;
}

void
http_openssl_leave(void)
{
    atomic_fetch_sub(&n_inside, 1);
}

bool
http_openssl_is_root(X509 *certificate)
{
    return (X509_get_extension_flags(certificate) & EXFLAG_SS) != 0;
}

bool
http_openssl_has_signed(HTTP_X509 *ca, HTTP_X509 *cert)
{
    bool has;

    (void)ERR_set_mark();
    has = X509_verify(cert, X509_get0_pubkey(ca)) == 1;
    (void)ERR_pop_to_mark();
    return has;
}

/* Count a check of a signature by `ca`. Returns false if none is left. */
static bool
take_check(X509_STORE_CTX *check, const X509 *ca)
{
    struct http_issuer_checks *checks = X509_STORE_CTX_get_app_data(check);
    const STACK_OF(X509) *sent = X509_STORE_CTX_get0_untrusted(check);
    unsigned *n_left;

    if (checks == NULL) {
        return true; /* OpenSSL is completing our own chain. */
    }
    n_left = &checks->n_trusted;
    for (int i = 0; i < sk_X509_num(sent); i++) {
        n_left = sk_X509_value(sent, i) == ca ? &checks->n_sent : n_left;
    }
    if (*n_left == 0) {
        return false;
    }
    --*n_left;
    return true;
}

int
http_openssl_is_issuer(X509_STORE_CTX *check, HTTP_X509 *cert, HTTP_X509 *ca)
{
    int fit = X509_check_issued(ca, cert);

    /* OpenSSL checks the CA's key usage later, and then reports it as the cause. */
    if (fit != X509_V_OK && fit != X509_V_ERR_KEYUSAGE_NO_CERTSIGN) {
        return 0;
    }
    if (X509_cmp(ca, cert) == 0 || (X509_get0_authority_key_id(cert) != NULL &&
                                    X509_get0_subject_key_id(ca) != NULL)) {
        return 1;
    }
    return !take_check(check, ca) || http_openssl_has_signed(ca, cert);
}

bool
http_openssl_is_within_dates(const X509 *cert)
{
    int64_t now_s = time(NULL);

    return http_openssl_seconds(X509_get0_notBefore(cert)) <= now_s &&
           now_s < http_openssl_seconds(X509_get0_notAfter(cert));
}

/* Return true if a certificate's signature is well-formed for its own RSA key,
 * which no other key achieves. This needs no hash function: old roots use ones
 * that OpenSSL lacks or the system forbids. */
static bool
has_own_rsa_signature(X509 *cert)
{
    unsigned char digest[OPENSSL_RSA_MAX_MODULUS_BITS / 8];
    size_t size = sizeof digest;
    const ASN1_BIT_STRING *signature;
    EVP_PKEY_CTX *context;
    bool has;

    X509_get0_signature(&signature, NULL, cert);
    (void)ERR_set_mark();
    context = EVP_PKEY_CTX_new(X509_get0_pubkey(cert), NULL);
    has = context != NULL && EVP_PKEY_verify_recover_init(context) == 1 &&
          EVP_PKEY_verify_recover(context, digest, &size,
                                  ASN1_STRING_get0_data(signature),
                                  (size_t)ASN1_STRING_length(signature)) == 1;
    EVP_PKEY_CTX_free(context);
    (void)ERR_pop_to_mark();
    return has;
}

bool
http_openssl_is_ca(X509 *cert)
{
    return X509_check_ca(cert) != 0 &&
           (X509_get_version(cert) != X509_VERSION_1 ||
            http_openssl_has_signed(cert, cert) || has_own_rsa_signature(cert));
}

int64_t
http_openssl_seconds(const ASN1_TIME *date)
{
    struct tm utc = {0};

    return ASN1_TIME_to_tm(date, &utc) == 1 ? rpcrt__utc_s(&utc) : 0;
}

bool
http_openssl_name(const X509 *certificate, char *ret_name, size_t size)
{
    const X509_NAME *subject = X509_get_subject_name(certificate);
    const X509_NAME_ENTRY *entry = X509_NAME_get_entry(
        subject, X509_NAME_get_index_by_NID(subject, NID_commonName, -1));
    unsigned char *text = NULL;
    int length = ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(entry));
    bool found = length > 0 && (size_t)length < size &&
                 rpcrt__name_is_text(text, (size_t)length);

    if (found) {
        memcpy(ret_name, text, (size_t)length);
    }
    ret_name[found ? length : 0] = '\0';
    OPENSSL_free(text);
    return found;
}

bool
http_openssl_reserve_index(atomic_int *index, int type,
                           CRYPTO_EX_free *free_data)
{
    int none = -1;

    if (atomic_load(index) == none) {
        int made =
            CRYPTO_get_ex_new_index(type, 0, NULL, NULL, NULL, free_data);

        (void)atomic_compare_exchange_strong(index, &none, made);
    }
    return atomic_load(index) >= 0;
}
