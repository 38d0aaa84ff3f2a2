/*
 * Names and dates of the certificates in a file, so that a program can warn
 * before one expires.
 */
#include "tls/openssl/openssl.h"
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <rpcrt/http.h>
#include <stdio.h>

#define NAME_SIZE 256u

static void
report(X509 *certificate, rpcrt_http_certificate_fn *fn, void *arg)
{
    char name[NAME_SIZE];
    const struct rpcrt_http_certificate facts = {
        .name = name,
        .begins_s = http_openssl_seconds(X509_get0_notBefore(certificate)),
        .ends_s = http_openssl_seconds(X509_get0_notAfter(certificate))};

    (void)http_openssl_name(certificate, name, sizeof name);
    fn(arg, &facts);
}

enum rpcrt_code
rpcrt_http_read_certificates(const char *file, rpcrt_http_certificate_fn *fn,
                             void *arg)
{
    FILE *text = fopen(file, "re");
    X509 *certificate;
    size_t n = 0;

    if (text == NULL) {
        return RPCRT_FAILED_PRECONDITION;
    }
    if (!http_openssl_enter()) {
        (void)fclose(text);
        return RPCRT_UNAVAILABLE;
    }
    while ((certificate = PEM_read_X509(text, NULL, NULL, NULL)) != NULL) {
        report(certificate, fn, arg);
        X509_free(certificate);
        n++;
    }
    ERR_clear_error();
    http_openssl_leave();
    (void)fclose(text);
    return n > 0 ? RPCRT_OK : RPCRT_FAILED_PRECONDITION;
}
