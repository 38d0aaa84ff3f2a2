/*
 * Names and dates of the certificates in a file, so that a program can warn
 * before one expires.
 */
#include "tls/openssl/openssl.h"
#include "tls/x509/pem.h"
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <rpcrt/http.h>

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
    struct rpcrt__error ignored;
    struct rpcrt__pem pem;
    X509 *certificate;
    BIO *text;
    size_t n = 0;

    if (rpcrt__pem_read(RPCRT__PEM_OPTIONAL_CA, file, NULL, &ignored, &pem) !=
        RPCRT_OK) {
        return RPCRT_FAILED_PRECONDITION;
    }
    if (!http_openssl_enter()) {
        rpcrt__pem_wipe(&pem);
        return RPCRT_UNAVAILABLE;
    }
    text = BIO_new_mem_buf(pem.text, (int)(pem.size - 1));
    while (text != NULL &&
           (certificate = PEM_read_bio_X509(text, NULL, NULL, NULL)) != NULL) {
        report(certificate, fn, arg);
        X509_free(certificate);
        n++;
    }
    (void)BIO_free(text);
    ERR_clear_error();
    http_openssl_leave();
    rpcrt__pem_wipe(&pem);
    return n > 0 ? RPCRT_OK : RPCRT_FAILED_PRECONDITION;
}
