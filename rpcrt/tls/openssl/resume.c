/*
 * Stores the dates and serials of a peer's chain in its session, and checks them again later.
 */
#include "tls/openssl/resume.h"

#include "tls/openssl/openssl.h"
#include <string.h>
#include <time.h>

/* The most CAs above the trusted certificate that a session stores. This limit
 * also ends a cycle of cross-signed CAs. */
#define ABOVE_MAX 8

/* The period in which a whole chain is valid. It starts a session's application
 * data, and the serials follow. Only the listener that wrote a ticket can
 * decrypt it, so the byte order doesn't matter. */
struct period {
    int64_t begins_s;
    int64_t ends_s; /* the first second at which a certificate has expired */
};

static struct period
period_of(STACK_OF(X509) * chain)
{
    struct period period = {INT64_MIN, INT64_MAX};

    for (int i = 0; i < sk_X509_num(chain); i++) {
        const X509 *cert = sk_X509_value(chain, i);
        int64_t begins_s = http_openssl_seconds(X509_get0_notBefore(cert));
        int64_t ends_s = http_openssl_seconds(X509_get0_notAfter(cert));

        period.begins_s =
            begins_s > period.begins_s ? begins_s : period.begins_s;
        period.ends_s = ends_s < period.ends_s ? ends_s : period.ends_s;
    }
    return period;
}

static bool
write_serial(BIO *out, const X509 *cert)
{
    const unsigned char *issuer;
    size_t issuer_size;
    unsigned char *serial = NULL;
    int serial_size = i2d_ASN1_INTEGER(X509_get0_serialNumber(cert), &serial);
    bool ok = serial_size > 0 &&
              X509_NAME_get0_der(X509_get_issuer_name(cert), &issuer,
                                 &issuer_size) == 1 &&
              BIO_write(out, issuer, (int)issuer_size) > 0 &&
              BIO_write(out, serial, serial_size) > 0;

    OPENSSL_free(serial);
    return ok;
}

/* Write the issuer and serial number of each certificate in the chain, and of
 * up to ABOVE_MAX CAs above it, as long as each is the sole issuer in ca_file.
 * The reload that revokes such a CA may also remove it from ca_file. Returns
 * false if out of memory. */
static bool
write_serials(BIO *out, STACK_OF(X509) * chain, const struct http_crls *crls)
{
    X509 *cert = NULL;
    bool ok = true;

    for (int i = 0; ok && i < sk_X509_num(chain); i++) {
        cert = sk_X509_value(chain, i);
        ok = write_serial(out, cert);
    }
    for (int i = 0; ok && i < ABOVE_MAX; i++) {
        cert = http_crls_sole_issuer(crls, cert);
        if (cert == NULL || http_crls_contain(crls, cert)) {
            break; /* The chain passed verification, so a revoked CA here isn't
                      the real issuer, and only shares its name. */
        }
        ok = write_serial(out, cert);
    }
    return ok;
}

/* Make a session expire before its chain does. TLS 1.2 clients without tickets
 * resume from the server's cache, which checks only this timeout and never
 * extends it. */
static void
limit_lifetime(SSL_SESSION *session, int64_t ends_s)
{
    int64_t left_s = ends_s - 1 - (int64_t)time(NULL);

    if (left_s < SSL_SESSION_get_timeout(session)) {
        (void)SSL_SESSION_set_timeout(session, left_s > 0 ? (long)left_s : 0);
    }
}

bool
http_resume_remember(SSL_SESSION *session, STACK_OF(X509) * chain,
                     const struct http_crls *crls)
{
    const struct period period = period_of(chain);
    BIO *out = BIO_new(BIO_s_mem());
    bool ok = out != NULL && BIO_write(out, &period, sizeof period) > 0 &&
              write_serials(out, chain, crls);

    if (ok) {
        char *data;
        long size = BIO_get_mem_data(out, &data);

        ok = SSL_SESSION_set1_ticket_appdata(session, data, (size_t)size) == 1;
        limit_lifetime(session, period.ends_s);
    }
    (void)BIO_free(out);
    return ok;
}

/* Read the validity period and the serials stored in a session. Returns false
 * if it has none. */
static bool
recall(SSL_SESSION *session, struct period *ret_period,
       struct rpcrt__serials *ret_serials)
{
    void *data;
    size_t size;

    if (session == NULL ||
        SSL_SESSION_get0_ticket_appdata(session, &data, &size) != 1 ||
        size <= sizeof *ret_period) {
        return false;
    }
    memcpy(ret_period, data, sizeof *ret_period);
    ret_serials->bytes = (uint8_t *)data + sizeof *ret_period;
    ret_serials->size = size - sizeof *ret_period;
    return true;
}

bool
http_resume_is_allowed(SSL_SESSION *session, const struct http_crls *crls)
{
    int64_t now_s = time(NULL);
    struct rpcrt__serials serials;
    struct period period;

    if (!recall(session, &period, &serials)) {
        return SSL_SESSION_get0_peer(session) == NULL;
    }
    return period.begins_s <= now_s && now_s < period.ends_s &&
           !http_resume_is_revoked(&serials, crls);
}

struct rpcrt__serials
http_resume_serials(const SSL *ssl)
{
    struct rpcrt__serials serials = {NULL, 0};
    struct period period;

    (void)recall(SSL_get_session(ssl), &period, &serials);
    return serials;
}

/* Read the next issuer and serial number into `stub`, an otherwise empty
 * certificate. Returns false if they are malformed or memory runs out. */
static bool
read_serial(const uint8_t **at, const uint8_t *end, X509 *stub)
{
    X509_NAME *issuer = d2i_X509_NAME(NULL, at, end - *at);
    ASN1_INTEGER *serial =
        issuer != NULL ? d2i_ASN1_INTEGER(NULL, at, end - *at) : NULL;
    bool ok = serial != NULL && X509_set_issuer_name(stub, issuer) == 1 &&
              X509_set_serialNumber(stub, serial) == 1;

    ASN1_INTEGER_free(serial);
    X509_NAME_free(issuer);
    return ok;
}

/* Return true if `stub` identifies a certificate in ca_file whose issuer, or a
 * CA above that, is revoked. */
static bool
has_revoked_issuer(const struct http_crls *crls, const X509 *stub)
{
    for (int i = 0; crls->revokes_a_ca && i < sk_X509_num(crls->cas); i++) {
        X509 *ca = sk_X509_value(crls->cas, i);

        if (X509_issuer_and_serial_cmp(ca, stub) == 0) {
            return http_crls_find_above(crls, ca) != NULL;
        }
    }
    return false;
}

bool
http_resume_is_revoked(const struct rpcrt__serials *serials,
                       const struct http_crls *crls)
{
    const uint8_t *at = serials->bytes;
    const uint8_t *end;
    X509 *stub;
    bool revoked;

    if (crls->lists == NULL || serials->size == 0) {
        return false;
    }
    end = at + serials->size;
    stub = X509_new();
    revoked = stub == NULL;
    while (!revoked && at < end) {
        revoked = !read_serial(&at, end, stub) ||
                  http_crls_contain(crls, stub) ||
                  has_revoked_issuer(crls, stub);
    }
    X509_free(stub);
    return revoked;
}
