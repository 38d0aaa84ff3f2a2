/*
 * The settings that all connections of an identity share: TLS 1.2, and 1.3 if
 * RPCRT__TLS_1_3 is 1, with forward secrecy and authenticated encryption, and
 * without renegotiation.
 */
#include "tls/mbedtls/internal.h"

#include "core/clock.h"

#if RPCRT__TLS_1_3
#define IN_1_3(suite) MBEDTLS_TLS1_3_##suite,
#else
#define IN_1_3(suite)
#endif

/* One cipher's suites, for each version of TLS and each kind of key. */
#define SUITES(cipher)                                                         \
    IN_1_3(cipher)                                                             \
    MBEDTLS_TLS_ECDHE_ECDSA_WITH_##cipher, MBEDTLS_TLS_ECDHE_RSA_WITH_##cipher

static const int aes_first[] = {SUITES(AES_128_GCM_SHA256),
                                SUITES(AES_256_GCM_SHA384),
                                SUITES(CHACHA20_POLY1305_SHA256), 0};
static const int chacha_first[] = {SUITES(CHACHA20_POLY1305_SHA256),
                                   SUITES(AES_128_GCM_SHA256),
                                   SUITES(AES_256_GCM_SHA384), 0};

static const int *suites;

/* Measure both ciphers, and put the faster one first. No rule can predict the
 * winner: mbedTLS's GCM handles one block at a time, so it often loses even
 * with AES instructions, depending on the processor, the version and the
 * compiler. Taking the best of several rounds discounts cold caches and
 * interruptions. [locked] */
static void
choose_suites(void)
{
    enum { ROUNDS = 5 };
    uint64_t aes_ns = UINT64_MAX;
    uint64_t chacha_ns = UINT64_MAX;

    for (unsigned i = 0; i < ROUNDS; i++) {
        aes_ns = rpcrt__earlier(aes_ns,
                                rpcrt__mbedtls_time_cipher(RPCRT__AES_128_GCM));
        chacha_ns = rpcrt__earlier(
            chacha_ns, rpcrt__mbedtls_time_cipher(RPCRT__CHACHA20_POLY1305));
    }
    suites = chacha_ns < aes_ns ? chacha_first : aes_first;
}

static int
auth_mode(const struct rpcrt__tls_certs *certs)
{
    if (!certs->server) {
        return MBEDTLS_SSL_VERIFY_REQUIRED;
    }
    if (!certs->has_ca) {
        return MBEDTLS_SSL_VERIFY_NONE; /* don't request a client certificate */
    }
    return certs->client_cert_optional ? MBEDTLS_SSL_VERIFY_OPTIONAL
                                       : MBEDTLS_SSL_VERIFY_REQUIRED;
}

/* Return true if the names of all CAs fit into a request for a client
 * certificate. mbedTLS would truncate a longer list, and a client whose CA is
 * missing might then send no certificate. */
static bool
can_name_all(const mbedtls_x509_crt *ca)
{
    size_t size = 256; /* for the message's other fields */

    for (; ca != NULL; ca = ca->next) {
        size += 2 + ca->subject_raw.len;
    }
    return size <= MBEDTLS_SSL_OUT_CONTENT_LEN;
}

int
rpcrt__tls_config_init(struct rpcrt__tls_certs *certs,
                       struct rpcrt__tls_signer *signer)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    mbedtls_ssl_config *config = &signer->config;
    int rc;

    rc = mbedtls_ssl_config_defaults(
        config, certs->server ? MBEDTLS_SSL_IS_SERVER : MBEDTLS_SSL_IS_CLIENT,
        MBEDTLS_SSL_TRANSPORT_STREAM, MBEDTLS_SSL_PRESET_DEFAULT);
    if (rc != 0) {
        return rc;
    }
    rpcrt__mbedtls_configure(config);
    (void)pthread_once(&once, choose_suites);
    mbedtls_ssl_conf_ciphersuites(config, suites);
    mbedtls_ssl_conf_cert_profile(config, &mbedtls_x509_crt_profile_next);
    mbedtls_ssl_conf_authmode(config, auth_mode(certs));
    mbedtls_ssl_conf_renegotiation(config, MBEDTLS_SSL_RENEGOTIATION_DISABLED);
    mbedtls_ssl_conf_legacy_renegotiation(config,
                                          MBEDTLS_SSL_LEGACY_NO_RENEGOTIATION);
    mbedtls_ssl_conf_extended_master_secret(config,
                                            MBEDTLS_SSL_EXTENDED_MS_ENABLED);
    if (certs->server) {
        rpcrt__tls_resumption_configure(config);
    }
    if (certs->has_ca) {
        mbedtls_ssl_conf_ca_chain(config, &certs->cas->list, NULL);
        mbedtls_ssl_conf_cert_req_ca_list(config,
                                          can_name_all(&certs->cas->list));
    }
    if (certs->has_cert) {
        return mbedtls_ssl_conf_own_cert(config, &certs->cert, &signer->key);
    }
    return 0;
}
