/*
 * Error messages for certificates that can't be read or fail verification.
 */

/* mbedTLS 2.28 has no accessors for the basic constraints. */
#define MBEDTLS_ALLOW_PRIVATE_ACCESS
#include "tls/mbedtls/internal.h"
#include "text/phrases.h"

#include <mbedtls/asn1.h>
#include <mbedtls/oid.h>
#include <string.h>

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
    rpcrt__x509_append_label(text, der, size);
    rpcrt__tls_append(text, " can't be read: %s%s",
                      rpcrt__mbedtls_is_unknown_algorithm(error)
                          ? "tls+tcp:// doesn't support this kind of key: "
                          : "",
                      reason);
}

void
rpcrt__tls_append_critical(char text[RPCRT_TEXT_SIZE],
                           const struct rpcrt__der *id)
{
    const mbedtls_asn1_buf oid = {.len = id->size,
                                  .p = (unsigned char *)(uintptr_t)id->at};
    char numbers[RPCRT__NAME_TEXT_SIZE];

    if (id->size == 0 ||
        mbedtls_oid_get_numeric_string(numbers, sizeof numbers, &oid) < 0) {
        memcpy(numbers, "?", 2);
    }
    rpcrt__tls_append(text, " critical extension %s, which is not supported",
                      numbers);
}

/* -- the faults of a path -------------------------------------------------- */

static const char *
role_of(const struct rpcrt__tls_verify *verify)
{
    return verify->server ? "server" : "client";
}

void
rpcrt__tls_add_fault(struct rpcrt__tls_subject *subject, uint32_t flag,
                     const char *description)
{
    char *why = subject->verify->why;

    if (subject->faults == 0) {
        rpcrt__tls_append(why, "%s%sthe %s's certificate",
                          why[0] != '\0' ? "; " : "",
                          subject->depth > 0 ? "an authority above " : "",
                          role_of(subject->verify));
        rpcrt__x509_append_label(why, subject->crt->raw.p,
                                 subject->crt->raw.len);
    }
    rpcrt__tls_append(why, "%s %s", subject->faults != 0 ? " and" : "",
                      description);
    subject->faults |= flag;
}

/* If the list `ca` has a certificate with the issuer's name that is unfit to
 * sign, append the reason and return true. */
static bool
append_unfit_issuer(const struct rpcrt__tls_subject *subject,
                    const mbedtls_x509_crt *ca)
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
            rpcrt__x509_append_label(subject->verify->why, ca->raw.p,
                                     ca->raw.len);
            rpcrt__tls_append(subject->verify->why, " %s", fault);
            return true;
        }
    }
    return false;
}

void
rpcrt__tls_describe_flags(struct rpcrt__tls_subject *subject, uint32_t flags)
{
    const uint32_t weak = MBEDTLS_X509_BADCERT_BAD_MD |
                          MBEDTLS_X509_BADCERT_BAD_PK |
                          MBEDTLS_X509_BADCERT_BAD_KEY;
    struct rpcrt__tls_verify *verify = subject->verify;
    const mbedtls_x509_crt *crt = subject->crt;
    char *why = verify->why;

    if ((flags & MBEDTLS_X509_BADCERT_EXPIRED) != 0) {
        rpcrt__tls_add_fault(subject, MBEDTLS_X509_BADCERT_EXPIRED, "");
        append_time(why, "has expired on", &crt->valid_to);
    }
    if ((flags & MBEDTLS_X509_BADCERT_FUTURE) != 0) {
        rpcrt__tls_add_fault(subject, MBEDTLS_X509_BADCERT_FUTURE, "");
        append_time(why, "is not yet valid, but from", &crt->valid_from);
    }
    if ((flags & MBEDTLS_X509_BADCERT_NOT_TRUSTED) != 0) {
        rpcrt__tls_add_fault(subject, MBEDTLS_X509_BADCERT_NOT_TRUSTED,
                             RPCRT__SAYS_UNTRUSTED);
        rpcrt__tls_append(why, "%s", verify->ca_file);
        if (!append_unfit_issuer(subject, crt->next)) {
            (void)append_unfit_issuer(subject, &verify->certs->cas->list);
        }
    }
    if ((flags & MBEDTLS_X509_BADCERT_CN_MISMATCH) != 0) {
        rpcrt__tls_add_fault(subject, MBEDTLS_X509_BADCERT_CN_MISMATCH,
                             "does not carry");
        rpcrt__tls_append(why, " the %s %s", verify->by_ip ? "address" : "name",
                          verify->name != NULL ? verify->name : "");
        rpcrt__x509_append_names(why, crt->raw.p, crt->raw.len);
    }
    if ((flags & weak) != 0) {
        rpcrt__tls_add_fault(subject, flags & weak,
                             "uses a key or hash that is too weak");
    }
    flags &= ~subject->faults;
    if (flags != 0) {
        rpcrt__tls_add_fault(subject, flags, "fails verification");
        rpcrt__tls_append(why, " (flags 0x%lx)", (unsigned long)flags);
    }
}

void
rpcrt__tls_describe_violation(struct rpcrt__tls_subject *subject,
                              const mbedtls_x509_crt *ca,
                              const struct rpcrt__der *name,
                              enum rpcrt__verdict verdict)
{
    char *why = subject->verify->why;
    char text[RPCRT__NAME_TEXT_SIZE];

    rpcrt__tls_add_fault(subject, MBEDTLS_X509_BADCERT_OTHER,
                         "violates the name constraints of an authority");
    rpcrt__x509_append_label(why, ca->raw.p, ca->raw.len);
    rpcrt__tls_append(
        why, ": %s %s",
        rpcrt__alt_name_text(name, text)     ? text
        : name->tag == RPCRT__NAME_DIRECTORY ? "a directory name or the subject"
                                             : "a name",
        verdict == RPCRT__NAME_EXCLUDED        ? "is excluded"
        : verdict == RPCRT__NAME_NOT_PERMITTED ? "is not permitted"
                                               : "can't be checked");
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
