/*
 * The checks of a peer's certificates that OpenSSL has and mbedTLS lacks, and the message for a
 * rejected chain. The checks are IP addresses, revocation, the versions and usages of CAs, critical
 * extensions and name constraints.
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

/* Types of subject alternative names (RFC 5280, 4.2.1.6). */
#define SAN_DNS 2
#define SAN_IP 7

#define OID_OCSP_NO_CHECK "\x2b\x06\x01\x05\x05\x07\x30\x01\x05"
/* Server Gated Cryptography, which old CAs have in place of serverAuth. */
#define OID_MICROSOFT_SGC "\x2b\x06\x01\x04\x01\x82\x37\x0a\x03\x03"
#define OID_NETSCAPE_SGC "\x60\x86\x48\x01\x86\xf8\x42\x04\x01"

/* buffer size for a name in a message, including the NUL */
#define SUBJECT_SIZE 80u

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

static bool
copy_text(const unsigned char *bytes, size_t size, char *text, size_t text_size)
{
    if (size == 0 || size >= text_size || !rpcrt__name_is_text(bytes, size)) {
        return false;
    }
    memcpy(text, bytes, size);
    text[size] = '\0';
    return true;
}

static bool
common_name(const mbedtls_x509_crt *crt, char *text, size_t text_size)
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
        return copy_text(name->val.p, name->val.len, text, text_size);
    }
    return false;
}

bool
rpcrt__tls_common_name(const mbedtls_x509_crt *crt,
                       char ret_name[RPCRT__TLS_NAME_SIZE])
{
    return common_name(crt, ret_name, RPCRT__TLS_NAME_SIZE);
}

static unsigned
san_kind(const mbedtls_x509_sequence *san)
{
    return (unsigned)san->buf.tag & MBEDTLS_ASN1_TAG_VALUE_MASK;
}

static bool
has_ip(const mbedtls_x509_crt *crt, const uint8_t *ip, size_t ip_size)
{
    const mbedtls_x509_sequence *san;

    if (!rpcrt__mbedtls_has_alt_names(crt)) {
        return false;
    }
    for (san = &crt->subject_alt_names; san != NULL; san = san->next) {
        if (san_kind(san) == SAN_IP && san->buf.len == ip_size &&
            memcmp(san->buf.p, ip, ip_size) == 0) {
            return true;
        }
    }
    return false;
}

/* Format a GeneralName, as in "DNS:localhost". Returns false if it can't be shown. */
static bool
name_text(const struct rpcrt__der *name, char text[SUBJECT_SIZE])
{
    const char *kind = name->tag == RPCRT__NAME_DNS     ? "DNS:"
                       : name->tag == RPCRT__NAME_IP    ? "IP:"
                       : name->tag == RPCRT__NAME_URI   ? "URI:"
                       : name->tag == RPCRT__NAME_EMAIL ? "email:"
                                                        : "";
    size_t n = strlen(kind);

    memcpy(text, kind, n + 1);
    if (name->tag == RPCRT__NAME_IP) {
        return rpcrt__ip_text(name->at, name->size, text + n);
    }
    return n > 0 && copy_text(name->at, name->size, text + n, SUBJECT_SIZE - n);
}

/* Format an alternative name that is a DNS name or an IP address. Returns false
 * for other names, and if it can't be shown. */
static bool
san_text(const mbedtls_x509_sequence *san, char text[SUBJECT_SIZE])
{
    struct rpcrt__der name = {san->buf.p, san->buf.len, (uint8_t)san->buf.tag};

    return (san_kind(san) == SAN_DNS || san_kind(san) == SAN_IP) &&
           name_text(&name, text);
}

/* Append " (NAME)": the common name, another part of the subject, or an alternative name. */
static void
append_label(char text[RPCRT_TEXT_SIZE], const uint8_t *der, size_t size)
{
    struct rpcrt__attributes each = {0};
    char label[SUBJECT_SIZE];
    struct rpcrt__x509 x509;
    bool found = false;

    rpcrt__x509_read(der, size, &x509);
    each.rest = x509.subject;
    while (rpcrt__attributes_next(&each)) {
        if (copy_text(each.value.at, each.value.size, label, sizeof label)) {
            found = true;
            if (rpcrt__der_oid(&each.id) == RPCRT__OID_COMMON_NAME) {
                break;
            }
        }
    }
    while (!found && x509.alt_names.size > 0) {
        struct rpcrt__der name = rpcrt__der_take(&x509.alt_names);

        found = name_text(&name, label);
    }
    if (found) {
        rpcrt__tls_append(text, " (%s)", label);
    }
}

/* Append the certificate's names, as in ", only DNS:a, DNS:b". At most five are
 * listed. */
static void
append_names(char why[RPCRT_TEXT_SIZE], const mbedtls_x509_crt *crt)
{
    enum { SHOWN_MAX = 5 };
    const mbedtls_x509_sequence *san = NULL;
    char name[SUBJECT_SIZE];
    unsigned n = 0;

    if (rpcrt__mbedtls_has_alt_names(crt)) {
        san = &crt->subject_alt_names;
    } else if (common_name(crt, name, sizeof name)) {
        rpcrt__tls_append(why, ", only CN=%s", name);
        return;
    }
    for (; san != NULL; san = san->next) {
        if (!san_text(san, name)) {
            continue;
        }
        if (n == SHOWN_MAX) {
            rpcrt__tls_append(why, ", ...");
            return;
        }
        rpcrt__tls_append(why, n == 0 ? ", only %s" : ", %s", name);
        n++;
    }
}

/* -- message fragments ----------------------------------------------------- */

static void
append_time(char text[RPCRT_TEXT_SIZE], const char *what,
            const mbedtls_x509_time *time)
{
    rpcrt__tls_append(text, "%s %04d-%02d-%02d %02d:%02d:%02d UTC", what,
                      time->year, time->mon, time->day, time->hour, time->min,
                      time->sec);
}

bool
rpcrt__tls_dates_text(const mbedtls_x509_crt *crt, char text[RPCRT_TEXT_SIZE])
{
    text[0] = '\0';
    if (mbedtls_x509_time_is_past(&crt->valid_to)) {
        append_time(text, "has expired on", &crt->valid_to);
    } else if (mbedtls_x509_time_is_future(&crt->valid_from)) {
        append_time(text, "is not yet valid, but from", &crt->valid_from);
    }
    return text[0] != '\0';
}

void
rpcrt__tls_append_unreadable(char text[RPCRT_TEXT_SIZE], const uint8_t *der,
                             size_t size, int error)
{
    char reason[128];

    rpcrt__mbedtls_error_text(error, reason, sizeof reason);
    append_label(text, der, size);
    rpcrt__tls_append(text, " can't be read: %s%s",
                      rpcrt__mbedtls_is_unknown_algorithm(error)
                          ? "tls+tcp:// knows no key of this kind: "
                          : "",
                      reason);
}

void
rpcrt__tls_append_critical(char text[RPCRT_TEXT_SIZE],
                           const struct rpcrt__der *id)
{
    const mbedtls_asn1_buf oid = {.len = id->size,
                                  .p = (unsigned char *)(uintptr_t)id->at};
    char numbers[SUBJECT_SIZE];

    if (id->size == 0 ||
        mbedtls_oid_get_numeric_string(numbers, sizeof numbers, &oid) < 0) {
        memcpy(numbers, "?", 2);
    }
    rpcrt__tls_append(text, " critical extension %s, which is not supported",
                      numbers);
}

/* -- one certificate of the path ------------------------------------------- */

struct subject {
    struct rpcrt__tls_verify *verify;
    unsigned depth;
    const mbedtls_x509_crt *crt;
    struct rpcrt__x509 x509;
    uint32_t faults; /* the flags of the faults described so far */
};

/* Begin the checks of a certificate. One above the path gets the depth `n_path`. */
static struct subject
subject_of(struct rpcrt__tls_verify *verify, const mbedtls_x509_crt *crt)
{
    struct subject subject = {.verify = verify, .crt = crt};

    while (subject.depth < verify->n_path &&
           verify->path[subject.depth] != crt) {
        subject.depth++;
    }
    rpcrt__x509_read(crt->raw.p, crt->raw.len, &subject.x509);
    return subject;
}

static const char *
role_of(const struct rpcrt__tls_verify *verify)
{
    return verify->server ? "server" : "client";
}

/* Record a fault, and begin its description. The first fault names the certificate. */
static void
add_fault(struct subject *subject, uint32_t flag, const char *description)
{
    char *why = subject->verify->why;

    if (subject->faults == 0) {
        rpcrt__tls_append(why, "%s%sthe %s's certificate",
                          why[0] != '\0' ? "; " : "",
                          subject->depth > 0 ? "an authority above " : "",
                          role_of(subject->verify));
        append_label(why, subject->crt->raw.p, subject->crt->raw.len);
    }
    rpcrt__tls_append(why, "%s %s", subject->faults != 0 ? " and" : "",
                      description);
    subject->faults |= flag;
}

/* If the list `ca` has a certificate with the issuer's name that is unfit to
 * sign, append the reason and return true. */
static bool
append_unfit_issuer(const struct subject *subject, const mbedtls_x509_crt *ca)
{
    for (; ca != NULL; ca = ca->next) {
        const char *fault = NULL;

        if (!rpcrt__tls_names_issuer(subject->crt, ca)) {
            continue;
        }
        if (!ca->ca_istrue) {
            fault = "is not a CA";
        } else if (mbedtls_x509_crt_check_key_usage(
                       ca, MBEDTLS_X509_KU_KEY_CERT_SIGN) != 0) {
            fault = "is not made for signing certificates (key usage)";
        } else if (ca->max_pathlen > 0 && /* mbedTLS stores the limit plus
                                             one */
                   (unsigned)ca->max_pathlen <= subject->depth) {
            fault = "allows fewer CAs below it (path length constraint)";
        }
        if (fault != NULL) {
            rpcrt__tls_append(subject->verify->why, ": its issuer");
            append_label(subject->verify->why, ca->raw.p, ca->raw.len);
            rpcrt__tls_append(subject->verify->why, " %s", fault);
            return true;
        }
    }
    return false;
}

/* Describe the faults that mbedTLS has found. */
static void
describe_flags(struct subject *subject, uint32_t flags)
{
    const uint32_t weak = MBEDTLS_X509_BADCERT_BAD_MD |
                          MBEDTLS_X509_BADCERT_BAD_PK |
                          MBEDTLS_X509_BADCERT_BAD_KEY;
    struct rpcrt__tls_verify *verify = subject->verify;
    const mbedtls_x509_crt *crt = subject->crt;
    char *why = verify->why;

    if ((flags & MBEDTLS_X509_BADCERT_EXPIRED) != 0) {
        add_fault(subject, MBEDTLS_X509_BADCERT_EXPIRED, "");
        append_time(why, "has expired on", &crt->valid_to);
    }
    if ((flags & MBEDTLS_X509_BADCERT_FUTURE) != 0) {
        add_fault(subject, MBEDTLS_X509_BADCERT_FUTURE, "");
        append_time(why, "is not yet valid, but from", &crt->valid_from);
    }
    if ((flags & MBEDTLS_X509_BADCERT_NOT_TRUSTED) != 0) {
        add_fault(subject, MBEDTLS_X509_BADCERT_NOT_TRUSTED,
                  "is signed by no authority in ");
        rpcrt__tls_append(why, "%s", verify->ca_file);
        if (!append_unfit_issuer(subject, crt->next)) {
            (void)append_unfit_issuer(subject, &verify->certs->cas->list);
        }
    }
    if ((flags & MBEDTLS_X509_BADCERT_CN_MISMATCH) != 0) {
        add_fault(subject, MBEDTLS_X509_BADCERT_CN_MISMATCH, "does not carry");
        rpcrt__tls_append(why, " the %s %s", verify->by_ip ? "address" : "name",
                          verify->name != NULL ? verify->name : "");
        append_names(why, crt);
    }
    if ((flags & weak) != 0) {
        add_fault(subject, flags & weak, "uses a key or hash that is too weak");
    }
    flags &= ~subject->faults;
    if (flags != 0) {
        add_fault(subject, flags, "fails verification");
        rpcrt__tls_append(why, " (flags 0x%lx)", (unsigned long)flags);
    }
}

static void
check_revocation(struct subject *subject)
{
    struct subject revoked = *subject;

    revoked.crt = rpcrt__tls_find_revoked(subject->verify->certs, subject->crt);
    if (revoked.crt == subject->crt) {
        add_fault(subject, MBEDTLS_X509_BADCERT_REVOKED, "is revoked");
    } else if (revoked.crt != NULL) {
        revoked.depth++;
        revoked.faults = 0;
        add_fault(&revoked, MBEDTLS_X509_BADCERT_REVOKED, "is revoked");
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
check_version(struct subject *subject)
{
    if (subject->depth > 0 && subject->crt->version < 3 &&
        !is_ca(subject->verify->path[subject->depth])) {
        add_fault(subject, MBEDTLS_X509_BADCERT_NOT_TRUSTED, "is not a CA");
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
check_usage(struct subject *subject)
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
        add_fault(subject, MBEDTLS_X509_BADCERT_EXT_KEY_USAGE, "is not made");
        rpcrt__tls_append(subject->verify->why, " for a %s (key usage)",
                          role_of(subject->verify));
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
check_extensions(struct subject *subject)
{
    struct rpcrt__der list = subject->x509.extensions;
    struct rpcrt__extension extension;

    while (rpcrt__x509_take_extension(&list, &extension)) {
        if (extension.id.tag != RPCRT__DER_OID ||
            (extension.critical != NULL && !may_be_critical(&extension.id))) {
            add_fault(subject, MBEDTLS_X509_BADCERT_OTHER, "has the");
            rpcrt__tls_append_critical(subject->verify->why, &extension.id);
            return;
        }
    }
}

static void
describe_violation(struct subject *subject, const mbedtls_x509_crt *ca,
                   const struct rpcrt__der *name, enum rpcrt__verdict verdict)
{
    char *why = subject->verify->why;
    char text[SUBJECT_SIZE];

    add_fault(subject, MBEDTLS_X509_BADCERT_OTHER,
              "violates the name constraints of an authority");
    append_label(why, ca->raw.p, ca->raw.len);
    rpcrt__tls_append(
        why, ": %s %s",
        name_text(name, text)                ? text
        : name->tag == RPCRT__NAME_DIRECTORY ? "a directory name or the subject"
                                             : "a name",
        verdict == RPCRT__NAME_EXCLUDED        ? "is excluded"
        : verdict == RPCRT__NAME_NOT_PERMITTED ? "is not permitted"
                                               : "can't be checked");
}

/* Apply one CA's constraints to a certificate below it. They don't apply to a CA's certificate
 * for its own new key (RFC 5280, 6.1.3). `check` is zeroed, or comes from an earlier CA. */
static enum rpcrt__verdict
apply_constraints(const struct subject *subject, const mbedtls_x509_crt *ca,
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
check_constraints(struct subject *subject)
{
    const struct rpcrt__tls_verify *verify = subject->verify;
    struct rpcrt__constraints_check check = {0};

    for (unsigned i = subject->depth + 1; i < verify->n_path; i++) {
        const mbedtls_x509_crt *ca = verify->path[i];
        enum rpcrt__verdict verdict = apply_constraints(subject, ca, &check);

        if (verdict != RPCRT__NAME_ALLOWED) {
            describe_violation(subject, ca, &check.name, verdict);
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
    const struct subject subject = subject_of(arg, crt);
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
        struct subject subject = subject_of(verify, violation.cert);
        struct rpcrt__constraints_check check = {0};
        enum rpcrt__verdict verdict =
            apply_constraints(&subject, violation.ca, &check);

        describe_violation(&subject, violation.ca, &check.name, verdict);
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
        struct subject subject = subject_of(verify, verify->path[depth]);

        check_version(&subject);
        check_usage(&subject);
        describe_flags(&subject, verify->flags[depth]);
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

void
rpcrt__tls_verify_usage(struct rpcrt__tls_verify *verify, uint32_t flags)
{
    const uint32_t none =
        MBEDTLS_X509_BADCERT_MISSING | MBEDTLS_X509_BADCERT_SKIP_VERIFY;

    if (verify->why[0] != '\0' || flags == UINT32_MAX || (flags & ~none) == 0) {
        return;
    }
    rpcrt__tls_append(verify->why, "the %s's certificate ", role_of(verify));
    if ((flags & MBEDTLS_X509_BADCERT_BAD_KEY) != 0) {
        rpcrt__tls_append(verify->why, "uses a curve that is not supported");
    } else {
        rpcrt__tls_append(verify->why, "fails verification (flags 0x%lx)",
                          (unsigned long)flags);
    }
}
