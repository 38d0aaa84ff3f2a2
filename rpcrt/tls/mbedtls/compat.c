/*
 * The code that depends on mbedTLS's version; see compat.h.
 */

/* No version has accessors for the signature of a revocation list. */
#define MBEDTLS_ALLOW_PRIVATE_ACCESS
#include "tls/mbedtls/compat.h"

#include "core/clock.h"

#include <errno.h>
#include <mbedtls/error.h>
#include <mbedtls/oid.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <sys/types.h>
#if RPCRT__TLS_PSA
#include <psa/crypto.h>
#endif
#if MBEDTLS_VERSION_MAJOR < 4
#include <mbedtls/cipher.h>
#include <mbedtls/entropy.h>
#endif

unsigned
rpcrt__mbedtls_version(void)
{
#ifdef MBEDTLS_VERSION_C
    return mbedtls_version_get_number();
#else
    return MBEDTLS_VERSION_NUMBER;
#endif
}

bool
rpcrt__mbedtls_repeats_after_fork(void)
{
#if RPCRT__TLS_PSA || RPCRT__TLS_1_3
    unsigned version = rpcrt__mbedtls_version();

    return version < 0x03060600 ||
           (version >= 0x04000000 && version < 0x04010000);
#else
    return false;
#endif
}

/* We use the kernel's generator, because it is seeded, thread-safe and safe
 * after a fork. */
bool
rpcrt__mbedtls_random(unsigned char *bytes, size_t size)
{
    size_t n = 0;

    while (n < size) {
        ssize_t got = getrandom(bytes + n, size - n, 0);

        if (got < 0 && errno != EINTR) {
            return false;
        }
        n += got > 0 ? (size_t)got : 0;
    }
    return true;
}

/* mbedTLS 4 always uses PSA's generator. */
#if MBEDTLS_VERSION_MAJOR < 4
static int
get_random(void *arg, unsigned char *bytes, size_t size)
{
    (void)arg;
    return rpcrt__mbedtls_random(bytes, size)
               ? 0
               : MBEDTLS_ERR_ENTROPY_SOURCE_FAILED;
}
#endif

/* If only TLS 1.3 needs PSA, its initialisation is left to the first handshake.
 * A program may create a channel and then fork, and before 3.6.6 its processes
 * would get the same random numbers from PSA. */
int
rpcrt__mbedtls_init(void)
{
#if RPCRT__TLS_PSA
    return psa_crypto_init();
#else
    return 0;
#endif
}

/* -- algorithms ------------------------------------------------------------ */

#if RPCRT__TLS_1_3
/* Allow TLS 1.3 and its tickets. A resumed handshake has a key exchange too, for forward secrecy.
 * Early data is off by default. */
static void
allow_1_3(mbedtls_ssl_config *config)
{
    mbedtls_ssl_conf_max_tls_version(config, MBEDTLS_SSL_VERSION_TLS1_3);
    mbedtls_ssl_conf_tls13_key_exchange_modes(
        config, MBEDTLS_SSL_TLS1_3_KEY_EXCHANGE_MODE_EPHEMERAL_ALL);
#if MBEDTLS_VERSION_MAJOR == 3
    mbedtls_ssl_conf_tls13_enable_signal_new_session_tickets(
        config, MBEDTLS_SSL_TLS1_3_SIGNAL_NEW_SESSION_TICKETS_ENABLED);
#endif
}
#endif

/* Set the protocol versions and algorithms. The curves apply to key exchange
 * and to the keys in certificates. P-256 is the fastest from mbedTLS 3 on,
 * which has tables for it. */
#if MBEDTLS_VERSION_MAJOR >= 3
void
rpcrt__mbedtls_configure(mbedtls_ssl_config *config)
{
    static const uint16_t curves[] = {
        MBEDTLS_SSL_IANA_TLS_GROUP_SECP256R1,
        MBEDTLS_SSL_IANA_TLS_GROUP_X25519,
        MBEDTLS_SSL_IANA_TLS_GROUP_SECP384R1,
        MBEDTLS_SSL_IANA_TLS_GROUP_SECP521R1,
        MBEDTLS_SSL_IANA_TLS_GROUP_NONE,
    };
    /* In TLS 1.2 these values name a hash and a key type, and no curve. */
    static const uint16_t signatures[] = {
        MBEDTLS_TLS1_3_SIG_ECDSA_SECP256R1_SHA256,
        MBEDTLS_TLS1_3_SIG_RSA_PKCS1_SHA256,
        MBEDTLS_TLS1_3_SIG_ECDSA_SECP384R1_SHA384,
        MBEDTLS_TLS1_3_SIG_RSA_PKCS1_SHA384,
        MBEDTLS_TLS1_3_SIG_ECDSA_SECP521R1_SHA512,
        MBEDTLS_TLS1_3_SIG_RSA_PKCS1_SHA512,
#if RPCRT__TLS_1_3 /* TLS 1.3 allows only PSS for RSA keys */
        MBEDTLS_TLS1_3_SIG_RSA_PSS_RSAE_SHA256,
        MBEDTLS_TLS1_3_SIG_RSA_PSS_RSAE_SHA384,
        MBEDTLS_TLS1_3_SIG_RSA_PSS_RSAE_SHA512,
#endif
        MBEDTLS_TLS1_3_SIG_NONE,
    };

    mbedtls_ssl_conf_min_tls_version(config, MBEDTLS_SSL_VERSION_TLS1_2);
    mbedtls_ssl_conf_max_tls_version(config, MBEDTLS_SSL_VERSION_TLS1_2);
#if RPCRT__TLS_1_3
    allow_1_3(config);
#endif
    mbedtls_ssl_conf_groups(config, curves);
    mbedtls_ssl_conf_sig_algs(config, signatures);
#if MBEDTLS_VERSION_MAJOR == 3
    mbedtls_ssl_conf_rng(config, get_random, NULL);
#endif
}
#else
void
rpcrt__mbedtls_configure(mbedtls_ssl_config *config)
{
    /* X25519 is the faster one only in mbedTLS 2. */
    static const mbedtls_ecp_group_id curves[] = {
        MBEDTLS_ECP_DP_CURVE25519, MBEDTLS_ECP_DP_SECP256R1,
        MBEDTLS_ECP_DP_SECP384R1,  MBEDTLS_ECP_DP_SECP521R1,
        MBEDTLS_ECP_DP_NONE,
    };
    static const int hashes[] = {
        MBEDTLS_MD_SHA256,
        MBEDTLS_MD_SHA384,
        MBEDTLS_MD_SHA512,
        MBEDTLS_MD_NONE,
    };

    /* TLS 1.2 has the number 3.3. */
    mbedtls_ssl_conf_min_version(config, MBEDTLS_SSL_MAJOR_VERSION_3,
                                 MBEDTLS_SSL_MINOR_VERSION_3);
    mbedtls_ssl_conf_max_version(config, MBEDTLS_SSL_MAJOR_VERSION_3,
                                 MBEDTLS_SSL_MINOR_VERSION_3);
    mbedtls_ssl_conf_curves(config, curves);
    mbedtls_ssl_conf_sig_hashes(config, hashes);
    mbedtls_ssl_conf_rng(config, get_random, NULL);
}
#endif

/* -- the speed of ciphers -------------------------------------------------- */

#define TIMED_SIZE 2048u
#define TAG_SIZE 16u

static const unsigned char timed_key[32];
static const unsigned char timed_nonce[12];

#if MBEDTLS_VERSION_MAJOR >= 4
uint64_t
rpcrt__mbedtls_time_cipher(enum rpcrt__mbedtls_cipher cipher)
{
    bool aes = cipher == RPCRT__AES_128_GCM;
    psa_algorithm_t algorithm = aes ? PSA_ALG_GCM : PSA_ALG_CHACHA20_POLY1305;
    psa_key_attributes_t attributes = psa_key_attributes_init();
    unsigned char record[TIMED_SIZE + TAG_SIZE] = {0};
    mbedtls_svc_key_id_t key;
    psa_status_t status;
    uint64_t ns;
    size_t size;

    psa_set_key_type(&attributes,
                     aes ? PSA_KEY_TYPE_AES : PSA_KEY_TYPE_CHACHA20);
    psa_set_key_algorithm(&attributes, algorithm);
    psa_set_key_usage_flags(&attributes, PSA_KEY_USAGE_ENCRYPT);
    if (psa_import_key(&attributes, timed_key, aes ? 16 : 32, &key) != 0) {
        return UINT64_MAX;
    }
    ns = rpcrt__now_ns();
    status =
        psa_aead_encrypt(key, algorithm, timed_nonce, sizeof timed_nonce, NULL,
                         0, record, TIMED_SIZE, record, sizeof record, &size);
    ns = rpcrt__now_ns() - ns;
    (void)psa_destroy_key(key);
    return status == PSA_SUCCESS ? ns : UINT64_MAX;
}
#else
uint64_t
rpcrt__mbedtls_time_cipher(enum rpcrt__mbedtls_cipher cipher)
{
    bool aes = cipher == RPCRT__AES_128_GCM;
    const mbedtls_cipher_info_t *info = mbedtls_cipher_info_from_type(
        aes ? MBEDTLS_CIPHER_AES_128_GCM : MBEDTLS_CIPHER_CHACHA20_POLY1305);
    unsigned char record[TIMED_SIZE + TAG_SIZE] = {0};
    mbedtls_cipher_context_t context;
    uint64_t ns = UINT64_MAX;
    size_t size;

    mbedtls_cipher_init(&context);
    if (mbedtls_cipher_setup(&context, info) == 0 &&
        mbedtls_cipher_setkey(&context, timed_key, aes ? 128 : 256,
                              MBEDTLS_ENCRYPT) == 0) {
        uint64_t start_ns = rpcrt__now_ns();

        if (mbedtls_cipher_auth_encrypt_ext(
                &context, timed_nonce, sizeof timed_nonce, NULL, 0, record,
                TIMED_SIZE, record, sizeof record, &size, TAG_SIZE) == 0) {
            ns = rpcrt__now_ns() - start_ns;
        }
    }
    mbedtls_cipher_free(&context);
    return ns;
}
#endif

/* -- keys and certificates ------------------------------------------------- */

int
rpcrt__mbedtls_parse_key(mbedtls_pk_context *key, const unsigned char *text,
                         size_t size)
{
#if MBEDTLS_VERSION_MAJOR == 3
    return mbedtls_pk_parse_key(key, text, size, NULL, 0, get_random, NULL);
#else
    return mbedtls_pk_parse_key(key, text, size, NULL, 0);
#endif
}

bool
rpcrt__mbedtls_has_mutex(const mbedtls_pk_context *key)
{
#if MBEDTLS_VERSION_MAJOR >= 4
    (void)key;
    return false; /* PSA makes a context for each signature */
#else
    return mbedtls_pk_get_type(key) == MBEDTLS_PK_RSA;
#endif
}

bool
rpcrt__mbedtls_is_key_of(mbedtls_pk_context *key, mbedtls_x509_crt *crt)
{
#if MBEDTLS_VERSION_MAJOR >= 4
    /* mbedtls_pk_check_pair() of 4.1.0 rejects valid RSA pairs, so try a signature. */
    static const unsigned char hash[32] = {1};
    unsigned char signature[MBEDTLS_PK_SIGNATURE_MAX_SIZE];
    size_t size;

    return mbedtls_pk_sign(key, MBEDTLS_MD_SHA256, hash, sizeof hash, signature,
                           sizeof signature, &size) == 0 &&
           mbedtls_pk_verify(&crt->pk, MBEDTLS_MD_SHA256, hash, sizeof hash,
                             signature, size) == 0;
#elif MBEDTLS_VERSION_MAJOR == 3
    return mbedtls_pk_check_pair(&crt->pk, key, get_random, NULL) == 0;
#else
    return mbedtls_pk_check_pair(&crt->pk, key) == 0;
#endif
}

bool
rpcrt__mbedtls_has_signed(mbedtls_x509_crt *ca, const mbedtls_x509_crl *crl)
{
    const mbedtls_md_info_t *md = mbedtls_md_info_from_type(crl->sig_md);
    unsigned char hash[MBEDTLS_MD_MAX_SIZE];
    size_t size = mbedtls_md_get_size(md);

    if (mbedtls_md(md, crl->tbs.p, crl->tbs.len, hash) != 0) {
        return false;
    }
#if MBEDTLS_VERSION_MAJOR >= 4
    return mbedtls_pk_verify_ext(crl->sig_pk, &ca->pk, crl->sig_md, hash, size,
                                 crl->sig.p, crl->sig.len) == 0;
#else
    return mbedtls_pk_verify_ext(crl->sig_pk, crl->sig_opts, &ca->pk,
                                 crl->sig_md, hash, size, crl->sig.p,
                                 crl->sig.len) == 0;
#endif
}

bool
rpcrt__mbedtls_has_issued(mbedtls_x509_crt *ca, const mbedtls_x509_crt *crt)
{
    /* A revocation list is signed in the same way as a certificate. */
    const mbedtls_x509_crl signed_part = {
        .tbs = crt->tbs,
        .sig = crt->sig,
        .sig_md = crt->sig_md,
        .sig_pk = crt->sig_pk,
#if MBEDTLS_VERSION_MAJOR < 4
        .sig_opts = crt->sig_opts,
#endif
    };

    return rpcrt__mbedtls_has_signed(ca, &signed_part);
}

bool
rpcrt__mbedtls_has_alt_names(const mbedtls_x509_crt *crt)
{
#if MBEDTLS_VERSION_MAJOR >= 3
    return mbedtls_x509_crt_has_ext_type(crt,
                                         MBEDTLS_X509_EXT_SUBJECT_ALT_NAME);
#else
    return (crt->ext_types & MBEDTLS_X509_EXT_SUBJECT_ALT_NAME) != 0;
#endif
}

/* -- error codes ----------------------------------------------------------- */

#if MBEDTLS_VERSION_MAJOR >= 4
/* Return the message for an error of the crypto library, for which mbedTLS 4
 * has none. */
static const char *
crypto_error_text(int error)
{
    if (rpcrt__mbedtls_is_unknown_algorithm(error) ||
        error == PSA_ERROR_NOT_SUPPORTED) {
        return "the algorithm or key size is not supported";
    }
    switch (error) {
    case PSA_ERROR_INSUFFICIENT_MEMORY:
        return "out of memory";
    case PSA_ERROR_INSUFFICIENT_ENTROPY:
        return "the random generator has failed";
    case PSA_ERROR_INVALID_SIGNATURE:
        return "a signature is wrong";
    default:
        return "the data is damaged or can't be used";
    }
}
#endif

void
rpcrt__mbedtls_error_text(int error, char *text, size_t size)
{
    mbedtls_strerror(error, text, size);
#if MBEDTLS_VERSION_MAJOR >= 4
    if (strstr(text, "UNKNOWN ERROR CODE") != NULL) {
        (void)snprintf(text, size, "%s (mbedTLS error %d)",
                       crypto_error_text(error), error);
    }
#endif
}

bool
rpcrt__mbedtls_is_unknown_algorithm(int error)
{
    /* Before version 4, the lowest seven bits hold a second, low-level code. */
    switch (-(-error & 0xff80)) {
#if MBEDTLS_VERSION_MAJOR >= 4
    case MBEDTLS_ERR_X509_UNKNOWN_OID:
#endif
    case MBEDTLS_ERR_X509_UNKNOWN_SIG_ALG:
    case MBEDTLS_ERR_PK_UNKNOWN_PK_ALG:
    case MBEDTLS_ERR_PK_UNKNOWN_NAMED_CURVE:
        return true;
    default:
        return false;
    }
}

bool
rpcrt__mbedtls_is_extension_error(int error)
{
    int high = -(-error & 0xff80);

    /* mbedTLS 2 and 3 add an X.509 error code to the ASN.1 one. Version 4 returns only the latter. */
    return high == MBEDTLS_ERR_X509_INVALID_EXTENSIONS ||
           high == MBEDTLS_ERR_X509_FEATURE_UNAVAILABLE ||
           error == MBEDTLS_ERR_ASN1_UNEXPECTED_TAG;
}

bool
rpcrt__mbedtls_is_too_large(int error)
{
#if MBEDTLS_VERSION_MAJOR >= 3
    return error == MBEDTLS_ERR_SSL_BUFFER_TOO_SMALL;
#else
    return error == MBEDTLS_ERR_SSL_CERTIFICATE_TOO_LARGE;
#endif
}

bool
rpcrt__mbedtls_is_suite_mismatch(int error)
{
#if MBEDTLS_VERSION_MAJOR >= 3
    return error == MBEDTLS_ERR_SSL_HANDSHAKE_FAILURE;
#else
    return error == MBEDTLS_ERR_SSL_NO_USABLE_CIPHERSUITE ||
           error == MBEDTLS_ERR_SSL_NO_CIPHER_CHOSEN;
#endif
}

bool
rpcrt__mbedtls_is_version_mismatch(int error)
{
#if MBEDTLS_VERSION_MAJOR >= 3
    return error == MBEDTLS_ERR_SSL_BAD_PROTOCOL_VERSION;
#else
    return error == MBEDTLS_ERR_SSL_BAD_HS_PROTOCOL_VERSION;
#endif
}
