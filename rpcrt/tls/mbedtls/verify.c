/*
 * The checks of a peer's certificates that OpenSSL has and mbedTLS lacks: IP addresses, revocation,
 * the versions and usages of CAs, critical extensions and name constraints.
 */

/* mbedTLS has no accessors for nsCertType, and 2.28 has none for the basic constraints. */
#define MBEDTLS_ALLOW_PRIVATE_ACCESS
#include "tls/mbedtls/internal.h"

#include "tls/x509/ancestors.h"
#include "tls/x509/constraints.h"

#include <arpa/inet.h>
#include <mbedtls/asn1.h>
#include <mbedtls/oid.h>
#include <mbedtls/x509_crt.h>
#include <string.h>

/* The type of an alternative name that is an IP address (RFC 5280, 4.2.1.6). */
#define SAN_IP 7

#define OID_OCSP_NO_CHECK "\x2b\x06\x01\x05\x05\x07\x30\x01\x05"
/* Server Gated Cryptography, which old CAs have in place of serverAuth. */
#define OID_MICROSOFT_SGC "\x2b\x06\x01\x04\x01\x82\x37\x0a\x03\x03"
#define OID_NETSCAPE_SGC "\x60\x86\x48\x01\x86\xf8\x42\x04\x01"

void
rpcrt__tls_verify_init(struct rpcrt__tls_verify *verify, bool server,
                       const char *name, const char *ca_file)
{
    char address[INET6_ADDRSTRLEN];
    size_t length;

    memset(verify, 0, sizeof *verify);
    verify->server = server;
    verify->name = name;
    verify->ca_file = ca_file;
    if (name == NULL) {
        return;
    }
    /* Drop the interface of an address like "fe80::1%eth0", because
     * certificates don't include it. */
    length = strcspn(name, "%");
    if (length >= sizeof address) {
        return;
    }
    memcpy(address, name, length);
    address[length] = '\0';
    if (inet_pton(AF_INET, address, verify->ip) == 1) {
        verify->ip_size = 4;
    } else if (inet_pton(AF_INET6, address, verify->ip) == 1) {
        verify->ip_size = 16;
    }
    verify->by_ip = verify->ip_size > 0;
}

/* -- names ----------------------------------------------------------------- */

bool
rpcrt__tls_common_name(const mbedtls_x509_crt *crt,
                       char ret_name[RPCRT__TLS_NAME_SIZE])
{
    const mbedtls_x509_name *name;

    for (name = &crt->subject; name != NULL; name = name->next) {
        if (MBEDTLS_OID_CMP(MBEDTLS_OID_AT_CN, &name->oid) != 0) {
            continue;
        }
        if (name->val.tag != MBEDTLS_ASN1_UTF8_STRING &&
            name->val.tag != MBEDTLS_ASN1_PRINTABLE_STRING &&
            name->val.tag != MBEDTLS_ASN1_IA5_STRING) {
            return false;
        }
        if (name->val.len == 0 || name->val.len >= RPCRT__TLS_NAME_SIZE ||
            !rpcrt__name_is_text(name->val.p, name->val.len)) {
            return false;
        }
        memcpy(ret_name, name->val.p, name->val.len);
        ret_name[name->val.len] = '\0';
        return true;
    }
    return false;
}

static bool
has_ip(const mbedtls_x509_crt *crt, const uint8_t *ip, size_t ip_size)
{
    const mbedtls_x509_sequence *san;

    if (!rpcrt__mbedtls_has_alt_names(crt)) {
        return false;
    }
    for (san = &crt->subject_alt_names; san != NULL; san = san->next) {
        if ((san->buf.tag & MBEDTLS_ASN1_TAG_VALUE_MASK) == SAN_IP &&
            san->buf.len == ip_size && memcmp(san->buf.p, ip, ip_size) == 0) {
            return true;
        }
    }
    return false;
}

/* -- one certificate of the path ------------------------------------------- */

/* Begin the checks of a certificate. One above the path gets the depth `n_path`. */
static struct rpcrt__tls_subject
subject_of(struct rpcrt__tls_verify *verify, const mbedtls_x509_crt *crt)
{
    struct rpcrt__tls_subject subject = {.verify = verify, .crt = crt};

    while (subject.depth < verify->n_path &&
           verify->path[subject.depth] != crt) {
        subject.depth++;
    }
    rpcrt__x509_read(crt->raw.p, crt->raw.len, &subject.x509);
    return subject;
}

static void
check_revocation(struct rpcrt__tls_subject *subject)
{
    struct rpcrt__tls_subject revoked = *subject;

    revoked.crt = rpcrt__tls_find_revoked(subject->verify->certs, subject->crt);
    if (revoked.crt == subject->crt) {
        rpcrt__tls_add_fault(subject, MBEDTLS_X509_BADCERT_REVOKED,
                             "is revoked");
    } else if (revoked.crt != NULL) {
        revoked.depth++;
        revoked.faults = 0;
        rpcrt__tls_add_fault(&revoked, MBEDTLS_X509_BADCERT_REVOKED,
                             "is revoked");
        subject->faults |= revoked.faults;
    }
}

/* Return true if a certificate may sign others. Before version 3, which added
 * the CA flag, only a root may. [locked] */
static bool
is_ca(mbedtls_x509_crt *crt)
{
    return crt->version >= 3 ? crt->ca_istrue != 0
                             : rpcrt__tls_names_issuer(crt, crt) &&
                                   rpcrt__mbedtls_has_issued(crt, crt);
}

/* Check that an issuer is a CA. mbedTLS skips that for a certificate in ca_file
 * before version 3, so a pinned peer could sign for any name. */
static void
check_version(struct rpcrt__tls_subject *subject)
{
    if (subject->depth > 0 && subject->crt->version < 3 &&
        !is_ca(subject->verify->path[subject->depth])) {
        rpcrt__tls_add_fault(subject, MBEDTLS_X509_BADCERT_NOT_TRUSTED,
                             "is not a CA");
        rpcrt__tls_append(subject->verify->why,
                          " (version %d, and not self-signed)",
                          subject->crt->version);
    }
}

#define HAS_PURPOSE(crt, oid)                                                  \
    (mbedtls_x509_crt_check_extended_key_usage(crt, oid, sizeof(oid) - 1) == 0)

static bool
has_purpose(const mbedtls_x509_crt *crt, bool server)
{
    return server ? HAS_PURPOSE(crt, MBEDTLS_OID_SERVER_AUTH)
                  : HAS_PURPOSE(crt, MBEDTLS_OID_CLIENT_AUTH);
}

bool
rpcrt__tls_is_made_for(const mbedtls_x509_crt *crt, bool server)
{
    return has_purpose(crt, server) &&
           mbedtls_x509_crt_check_key_usage(
               crt, MBEDTLS_X509_KU_DIGITAL_SIGNATURE) == 0;
}

/* Check that the certificate's key usages allow the peer's role. A CA's
 * extended key usage limits the certificates below it. */
static void
check_usage(struct rpcrt__tls_subject *subject)
{
    const mbedtls_x509_crt *crt = subject->crt;
    bool server = subject->verify->server;
    unsigned type = server ? MBEDTLS_X509_NS_CERT_TYPE_SSL_SERVER
                           : MBEDTLS_X509_NS_CERT_TYPE_SSL_CLIENT;
    bool fits;

    if (subject->depth == 0) {
        fits = rpcrt__tls_is_made_for(crt, server) &&
               ((crt->ext_types & MBEDTLS_X509_EXT_NS_CERT_TYPE) == 0 ||
                (crt->ns_cert_type & type) != 0);
    } else {
        fits = has_purpose(crt, server) ||
               (server && (HAS_PURPOSE(crt, OID_MICROSOFT_SGC) ||
                           HAS_PURPOSE(crt, OID_NETSCAPE_SGC)));
    }
    if (!fits) {
        rpcrt__tls_add_fault(subject, MBEDTLS_X509_BADCERT_EXT_KEY_USAGE,
                             "is not made");
        rpcrt__tls_append(subject->verify->why, " for a %s (key usage)",
                          server ? "server" : "client");
    }
}

/* Return true if the extension `id` may be marked critical. Like OpenSSL by
 * default, we accept any policy, and fetch no revocation data. */
static bool
may_be_critical(const struct rpcrt__der *id)
{
    switch (rpcrt__der_oid(id)) {
    case RPCRT__OID_KEY_USAGE:
    case RPCRT__OID_ALT_NAMES:
    case RPCRT__OID_BASIC_CONSTRAINTS:
    case RPCRT__OID_NAME_CONSTRAINTS:
    case RPCRT__OID_CRL_POINTS:
    case RPCRT__OID_POLICIES:
    case RPCRT__OID_POLICY_MAPPINGS:
    case RPCRT__OID_POLICY_CONSTRAINTS:
    case RPCRT__OID_EXTENDED_KEY_USAGE:
    case RPCRT__OID_INHIBIT_ANY_POLICY:
        return true;
    default:
        return RPCRT__DER_IS(id, MBEDTLS_OID_NS_CERT_TYPE) ||
               RPCRT__DER_IS(id, OID_OCSP_NO_CHECK);
    }
}

static void
check_extensions(struct rpcrt__tls_subject *subject)
{
    struct rpcrt__der list = subject->x509.extensions;
    struct rpcrt__extension extension;

    while (rpcrt__x509_take_extension(&list, &extension)) {
        if (extension.id.tag != RPCRT__DER_OID ||
            (extension.critical != NULL && !may_be_critical(&extension.id))) {
            rpcrt__tls_add_fault(subject, MBEDTLS_X509_BADCERT_OTHER,
                                 "has the");
            rpcrt__tls_append_critical(subject->verify->why, &extension.id);
            return;
        }
    }
}

/* Apply one CA's constraints to a certificate below it. They don't apply to a CA's certificate
 * for its own new key (RFC 5280, 6.1.3). `check` is zeroed, or comes from an earlier CA. */
static enum rpcrt__verdict
apply_constraints(const struct rpcrt__tls_subject *subject,
                  const mbedtls_x509_crt *ca,
                  struct rpcrt__constraints_check *check)
{
    struct rpcrt__x509 x509;

    check->certificate = &subject->x509;
    check->is_leaf = subject->depth == 0;
    if (!check->is_leaf &&
        rpcrt__tls_names_issuer(subject->crt, subject->crt)) {
        return RPCRT__NAME_ALLOWED;
    }
    if (check->is_leaf && !subject->verify->by_ip &&
        (subject->faults & MBEDTLS_X509_BADCERT_CN_MISMATCH) == 0) {
        check->host = subject->verify->name;
    }
    rpcrt__x509_read(ca->raw.p, ca->raw.len, &x509);
    return rpcrt__constraints_check(&x509, check);
}

/* Check the constraints of the path's CAs above a certificate. */
static void
check_constraints(struct rpcrt__tls_subject *subject)
{
    const struct rpcrt__tls_verify *verify = subject->verify;
    struct rpcrt__constraints_check check = {0};

    for (unsigned i = subject->depth + 1; i < verify->n_path; i++) {
        const mbedtls_x509_crt *ca = verify->path[i];
        enum rpcrt__verdict verdict = apply_constraints(subject, ca, &check);

        if (verdict != RPCRT__NAME_ALLOWED) {
            rpcrt__tls_describe_violation(subject, ca, &check.name, verdict);
            return;
        }
    }
}

/* -- the CAs above the path ------------------------------------------------ */

static void *
in_chain(void *arg, unsigned depth)
{
    const struct rpcrt__tls_verify *verify = arg;

    return verify->path[depth];
}

static void *
in_file(void *arg, unsigned index, void *previous)
{
    const struct rpcrt__tls_verify *verify = arg;
    const mbedtls_x509_crt *crt = previous;

    return index == 0 ? &verify->certs->cas->list : crt->next;
}

static bool
names_issuer(void *crt, void *ca)
{
    return rpcrt__tls_names_issuer(crt, ca);
}

static bool
has_signed(void *ca, void *crt)
{
    return rpcrt__mbedtls_has_issued(ca, crt);
}

static bool
is_valid(void *arg, void *ca)
{
    const struct rpcrt__tls_verify *verify = arg;
    mbedtls_x509_crt *crt = ca;

    return is_ca(crt) &&
           mbedtls_x509_crt_check_key_usage(
               crt, MBEDTLS_X509_KU_KEY_CERT_SIGN) == 0 &&
           !mbedtls_x509_time_is_past(&crt->valid_to) &&
           !mbedtls_x509_time_is_future(&crt->valid_from) &&
           rpcrt__tls_find_revoked(verify->certs, crt) == NULL;
}

static bool
allows(void *arg, void *ca, void *crt)
{
    const struct rpcrt__tls_subject subject = subject_of(arg, crt);
    struct rpcrt__constraints_check check = {0};

    return apply_constraints(&subject, ca, &check) == RPCRT__NAME_ALLOWED;
}

/* Check the name constraints of the CAs further up in ca_file. Returns the flags of a fault. */
static uint32_t
check_ancestors(struct rpcrt__tls_verify *verify)
{
    static const struct rpcrt__ancestor_ops ops = {
        in_chain, in_file, names_issuer, has_signed, is_valid, allows};
    struct rpcrt__violation violation;
    enum rpcrt_code code =
        rpcrt__ancestors_check(&ops, verify, verify->n_path, &violation);

    if (code == RPCRT_PERMISSION_DENIED) {
        struct rpcrt__tls_subject subject = subject_of(verify, violation.cert);
        struct rpcrt__constraints_check check = {0};
        enum rpcrt__verdict verdict =
            apply_constraints(&subject, violation.ca, &check);

        rpcrt__tls_describe_violation(&subject, violation.ca, &check.name,
                                      verdict);
    } else if (code != RPCRT_OK) {
        rpcrt__tls_append(verify->why, "out of memory");
    }
    return code == RPCRT_OK ? 0 : MBEDTLS_X509_BADCERT_OTHER;
}

/* -- the whole path -------------------------------------------------------- */

uint32_t
rpcrt__tls_verify_path(struct rpcrt__tls_verify *verify, uint32_t flags)
{
    if (verify->by_ip &&
        !has_ip(verify->path[0], verify->ip, verify->ip_size)) {
        verify->flags[0] |= MBEDTLS_X509_BADCERT_CN_MISMATCH;
    }
    for (unsigned depth = verify->n_path; depth-- > 0;) {
        struct rpcrt__tls_subject subject =
            subject_of(verify, verify->path[depth]);

        check_version(&subject);
        check_usage(&subject);
        rpcrt__tls_describe_flags(&subject, verify->flags[depth]);
        check_extensions(&subject);
        /* Skip an untrusted chain, because anyone can make one up with
         * thousands of constraints. */
        if ((flags & MBEDTLS_X509_BADCERT_NOT_TRUSTED) == 0) {
            check_constraints(&subject);
        }
        check_revocation(&subject);
        flags |= subject.faults;
    }
    return flags == 0 && verify->certs->cas->has_constraints
               ? check_ancestors(verify)
               : flags;
}
