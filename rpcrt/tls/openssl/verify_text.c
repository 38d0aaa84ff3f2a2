/*
 * Turns OpenSSL's verification errors into messages that name the certificate and the cause.
 */
#include "tls/openssl/verify_text.h"

#include "core/error.h"
#include "text/phrases.h"
#include "tls/openssl/openssl.h"
#include "tls/x509/name_text.h"

#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <time.h>

static void
append_dates(char why[RPCRT_TEXT_SIZE], const X509 *cert, bool expired)
{
    struct tm utc = {0};

    (void)ASN1_TIME_to_tm(
        expired ? X509_get0_notAfter(cert) : X509_get0_notBefore(cert), &utc);
    rpcrt__tls_append(why, " %s %04d-%02d-%02d %02d:%02d:%02d UTC",
                      expired ? "has expired on" : "is not yet valid, but from",
                      utc.tm_year + 1900, utc.tm_mon + 1, utc.tm_mday,
                      utc.tm_hour, utc.tm_min, utc.tm_sec);
}

/* -- names ----------------------------------------------------------------- */

/* Call a function of x509/name_text.h. Without memory, the message lacks the names. */
static void
append_from_der(char why[RPCRT_TEXT_SIZE], const X509 *cert,
                void (*append)(char *text, const uint8_t *der, size_t size))
{
    unsigned char *der = NULL;
    int size = i2d_X509(cert, &der);

    if (size > 0) {
        append(why, der, (size_t)size);
    }
    OPENSSL_free(der);
}

static void
append_subject(char why[RPCRT_TEXT_SIZE], const char *role, const X509 *cert)
{
    rpcrt__tls_append(why, "the %s's certificate", role);
    append_from_der(why, cert, rpcrt__x509_append_label);
}

static void
append_mismatch(char why[RPCRT_TEXT_SIZE], X509_STORE_CTX *check,
                const X509 *cert)
{
    X509_VERIFY_PARAM *expected = X509_STORE_CTX_get0_param(check);
    const char *host = X509_VERIFY_PARAM_get0_host(expected, 0);

    if (host != NULL) {
        rpcrt__tls_append(why, " does not carry the name %s", host);
    } else {
        char *ip = X509_VERIFY_PARAM_get1_ip_asc(expected);

        rpcrt__tls_append(why, " does not carry the address %s",
                          ip != NULL ? ip : "");
        OPENSSL_free(ip);
    }
    append_from_der(why, cert, rpcrt__x509_append_names);
}

/* -- causes ---------------------------------------------------------------- */

static void
append_critical(char why[RPCRT_TEXT_SIZE], const X509 *cert)
{
    char oid[HTTP_OPENSSL_NAME_SIZE] = "";

    for (int i = 0; i < X509_get_ext_count(cert) && oid[0] == '\0'; i++) {
        if (X509_EXTENSION_get_critical(X509_get_ext(cert, i)) == 1 &&
            X509_supported_extension(X509_get_ext(cert, i)) != 1) {
            (void)OBJ_obj2txt(oid, sizeof oid,
                              X509_EXTENSION_get_object(X509_get_ext(cert, i)),
                              1);
        }
    }
    rpcrt__tls_append(
        why, " has the critical extension %s, which is not supported", oid);
}

/* Return the phrase for a verification error that needs no details, or NULL for
 * other errors. */
static const char *
plain_cause(int error, X509 *cert)
{
    switch (error) {
    case X509_V_ERR_CERT_REVOKED:
        return "is revoked";
    case X509_V_ERR_EE_KEY_TOO_SMALL:
    case X509_V_ERR_CA_KEY_TOO_SMALL:
    case X509_V_ERR_CA_MD_TOO_WEAK:
        return "uses a key or hash that is too weak";
    case X509_V_ERR_INVALID_CA:
    case X509_V_ERR_KEYUSAGE_NO_CERTSIGN:
        if (X509_get_version(cert) == X509_VERSION_1) {
            return "is not a CA (version 1, and not self-signed)";
        }
        return (X509_get_extension_flags(cert) & EXFLAG_CA) != 0
                   ? "is not made for signing certificates (key usage)"
                   : "is not a CA";
    case X509_V_ERR_PATH_LENGTH_EXCEEDED:
        return "allows fewer CAs below it (path length constraint)";
    case X509_V_ERR_PERMITTED_VIOLATION:
    case X509_V_ERR_EXCLUDED_VIOLATION:
        return "violates the name constraints of an authority";
    default:
        return NULL;
    }
}

void
http_verify_text(const SSL *ssl, X509_STORE_CTX *check, X509 *cert,
                 const char *ca_file, char ret_why[RPCRT_TEXT_SIZE])
{
    const char *role = SSL_is_server(ssl) == 1 ? "client" : "server";
    X509 *leaf = X509_STORE_CTX_get0_cert(check);
    int error = X509_STORE_CTX_get_error(check);

    cert = cert != NULL ? cert : leaf;
    ret_why[0] = '\0';
    if (X509_cmp(cert, leaf) != 0) {
        rpcrt__tls_append(ret_why, "an authority above ");
    }
    append_subject(ret_why, role, cert);
    switch (error) {
    case X509_V_ERR_CERT_HAS_EXPIRED:
    case X509_V_ERR_CERT_NOT_YET_VALID:
        append_dates(ret_why, cert, error == X509_V_ERR_CERT_HAS_EXPIRED);
        break;
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_CERT_SIGNATURE_FAILURE:
        rpcrt__tls_append(ret_why, " " RPCRT__SAYS_UNTRUSTED "%s", ca_file);
        break;
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH:
        append_mismatch(ret_why, check, cert);
        break;
    case X509_V_ERR_INVALID_PURPOSE:
        rpcrt__tls_append(ret_why, " is not made for a %s (key usage)", role);
        break;
    case X509_V_ERR_UNHANDLED_CRITICAL_EXTENSION:
        append_critical(ret_why, cert);
        break;
    default:
        if (plain_cause(error, cert) != NULL) {
            rpcrt__tls_append(ret_why, " %s", plain_cause(error, cert));
        } else {
            rpcrt__tls_append(ret_why, " fails verification: %s",
                              X509_verify_cert_error_string(error));
        }
    }
}

void
http_verify_append_own(const SSL *ssl, char why[RPCRT_TEXT_SIZE])
{
    bool server = SSL_is_server(ssl) == 1;
    const char *role = server ? "server" : "client";
    X509 *cert = SSL_get_certificate(ssl);
    int64_t now_s = time(NULL);
    bool expired;
    bool early;
    bool fits;

    if (cert == NULL) {
        return;
    }
    expired = now_s >= http_openssl_seconds(X509_get0_notAfter(cert));
    early = now_s < http_openssl_seconds(X509_get0_notBefore(cert));
    fits = X509_check_purpose(
               cert, server ? X509_PURPOSE_SSL_SERVER : X509_PURPOSE_SSL_CLIENT,
               0) == 1 &&
           (X509_get_key_usage(cert) & KU_DIGITAL_SIGNATURE) != 0;
    if (expired || early || !fits) {
        rpcrt__tls_append(why, "; ");
        append_subject(why, role, cert);
    }
    if (expired || early) {
        append_dates(why, cert, expired);
    } else if (!fits) {
        rpcrt__tls_append(why, " is not made for a %s (key usage)", role);
    }
}
