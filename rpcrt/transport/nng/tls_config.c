/*
 * The settings that all connections of an identity share: TLS 1.2 with forward secrecy and
 * authenticated encryption, no renegotiation, and no sessions.
 */
#include "transport/nng/tls_inside.h"

static const int suites[] = {
    MBEDTLS_TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,
    MBEDTLS_TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
    MBEDTLS_TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,
    MBEDTLS_TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,
    MBEDTLS_TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256,
    MBEDTLS_TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
    0,
};

static int
auth_mode(const struct rpcrt__tls_certs *certs, bool client_cert_optional)
{
    if (!certs->server) {
        return MBEDTLS_SSL_VERIFY_REQUIRED;
    }
    if (!certs->has_ca) {
        return MBEDTLS_SSL_VERIFY_NONE; /* asks for no certificate */
    }
    return client_cert_optional ? MBEDTLS_SSL_VERIFY_OPTIONAL
                                : MBEDTLS_SSL_VERIFY_REQUIRED;
}

/* Check whether a request for a client certificate has room for the names of all CAs. mbedTLS
 * would cut the list short, and a client whose CA is missing might then send no certificate. */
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
                       bool client_cert_optional)
{
    mbedtls_ssl_config *config = &certs->config;
    int rc;

    rc = mbedtls_ssl_config_defaults(
        config, certs->server ? MBEDTLS_SSL_IS_SERVER : MBEDTLS_SSL_IS_CLIENT,
        MBEDTLS_SSL_TRANSPORT_STREAM, MBEDTLS_SSL_PRESET_DEFAULT);
    if (rc != 0) {
        return rc;
    }
    rpcrt__mbedtls_configure(config);
    mbedtls_ssl_conf_ciphersuites(config, suites);
    mbedtls_ssl_conf_cert_profile(config, &mbedtls_x509_crt_profile_next);
    mbedtls_ssl_conf_authmode(config, auth_mode(certs, client_cert_optional));
    mbedtls_ssl_conf_renegotiation(config, MBEDTLS_SSL_RENEGOTIATION_DISABLED);
    mbedtls_ssl_conf_legacy_renegotiation(config,
                                          MBEDTLS_SSL_LEGACY_NO_RENEGOTIATION);
    mbedtls_ssl_conf_extended_master_secret(config,
                                            MBEDTLS_SSL_EXTENDED_MS_ENABLED);
    if (!certs->server) {
        mbedtls_ssl_conf_session_tickets(config,
                                         MBEDTLS_SSL_SESSION_TICKETS_DISABLED);
    }
    if (certs->has_ca) {
        mbedtls_ssl_conf_ca_chain(config, &certs->cas->list, NULL);
        mbedtls_ssl_conf_cert_req_ca_list(config,
                                          can_name_all(&certs->cas->list));
    }
    if (certs->has_cert) {
        return mbedtls_ssl_conf_own_cert(config, &certs->cert, &certs->key);
    }
    return 0;
}
