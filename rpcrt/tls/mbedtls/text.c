/*
 * Error messages for failed handshakes, built from mbedTLS's errors and the
 * peer's alerts, for the operator who has to fix the cause. An alert is the
 * only sign of why the peer rejected a certificate.
 */
#include "tls/mbedtls/internal.h"
#include "tls/tap.h"
#include "tls/peer.h"
#include "text/phrases.h"

#include <mbedtls/net_sockets.h>
#include <mbedtls/x509.h>
#include <stdio.h>
#include <string.h>

#define SHOWN_SIZE 40u /* buffer size for the peer's first bytes, escaped */

/* -- alerts ---------------------------------------------------------------- */

struct alert_text {
    unsigned alert;
    bool about_cert; /* `text` describes our certificate */
    const char *text;
};

/* Messages for TLS alerts, mostly those of RFC 5246, 7.2.2. They name each
 * alert's usual cause. */
static const struct alert_text alert_texts[] = {
    {MBEDTLS_SSL_ALERT_MSG_UNEXPECTED_MESSAGE, false, "unexpected message"},
    {MBEDTLS_SSL_ALERT_MSG_BAD_RECORD_MAC, false, "a record was damaged"},
    {MBEDTLS_SSL_ALERT_MSG_HANDSHAKE_FAILURE, false,
     "no protocol version or cipher suite in common, or a certificate is "
     "missing"},
    {MBEDTLS_SSL_ALERT_MSG_NO_CERT /* sent by mbedTLS in TLS 1.3 */, false,
     "it requires a client certificate"},
    {MBEDTLS_SSL_ALERT_MSG_BAD_CERT, true,
     "is damaged, or carries the wrong name"},
    {MBEDTLS_SSL_ALERT_MSG_UNSUPPORTED_CERT, true,
     "is not made for this use, or of an unsupported kind"},
    {MBEDTLS_SSL_ALERT_MSG_CERT_REVOKED, true, "was revoked"},
    {MBEDTLS_SSL_ALERT_MSG_CERT_EXPIRED, true, "has expired"},
    {MBEDTLS_SSL_ALERT_MSG_CERT_UNKNOWN, true, "is not acceptable"},
    {MBEDTLS_SSL_ALERT_MSG_ILLEGAL_PARAMETER, false, "illegal parameter"},
    {MBEDTLS_SSL_ALERT_MSG_UNKNOWN_CA, true,
     "is signed by an unknown authority"},
    {MBEDTLS_SSL_ALERT_MSG_ACCESS_DENIED, true, "gives no access"},
    {MBEDTLS_SSL_ALERT_MSG_DECODE_ERROR, false, "a message made no sense"},
    {MBEDTLS_SSL_ALERT_MSG_DECRYPT_ERROR, false, "a signature is wrong"},
    {MBEDTLS_SSL_ALERT_MSG_PROTOCOL_VERSION, false,
     "it does not accept " RPCRT__TLS_VERSIONS},
    {MBEDTLS_SSL_ALERT_MSG_INSUFFICIENT_SECURITY, false,
     "it asks for stronger cipher suites"},
    {MBEDTLS_SSL_ALERT_MSG_INTERNAL_ERROR, false, "internal error"},
    {MBEDTLS_SSL_ALERT_MSG_USER_CANCELED, false, "cancelled"},
    {MBEDTLS_SSL_ALERT_MSG_UNRECOGNIZED_NAME, false,
     "it does not know the server name"},
    {116 /* certificate_required (TLS 1.3) */, false,
     "it requires a client certificate"},
};

static void
append_alert(char text[RPCRT_TEXT_SIZE], const struct rpcrt__tls_failure *f)
{
    const char *peer = f->server ? "client" : "server";
    const char *own = f->server ? "server" : "client";
    const struct alert_text *found = NULL;
    char why[RPCRT_TEXT_SIZE];
    size_t i;

    for (i = 0; i < sizeof alert_texts / sizeof alert_texts[0]; i++) {
        if (alert_texts[i].alert == f->alert) {
            found = &alert_texts[i];
        }
    }
    if (f->cert_asked && f->own == NULL && found != NULL &&
        !found->about_cert) {
        rpcrt__tls_append(
            text,
            "the server asked for a " RPCRT__SAYS_NO_CLIENT_CERTIFICATE
            " (alert %u)",
            f->alert);
    } else if (found == NULL) {
        rpcrt__tls_append(text, "the %s ended the handshake (alert %u)", peer,
                          f->alert);
    } else if (found->about_cert) {
        /* Some alerts are vague, so check our certificate's dates, which are
         * often the reason. */
        if (f->own == NULL || !rpcrt__tls_dates_text(f->own, why)) {
            (void)snprintf(why, sizeof why, "%s", found->text);
        }
        rpcrt__tls_append(text,
                          "the %s refused the %s's certificate: it %s "
                          "(alert %u)",
                          peer, own, why, f->alert);
    } else {
        rpcrt__tls_append(text, "the %s ended the handshake: %s (alert %u)",
                          peer, found->text, f->alert);
    }
}

/* -- a peer without TLS ---------------------------------------------------- */

/* Return true if the first bytes could start a TLS record: a type from 20 to
 * 23, and a version 3.x. */
static bool
is_tls(const uint8_t *first, size_t n_first)
{
    return n_first < 2 ||
           (first[0] >= MBEDTLS_SSL_MSG_CHANGE_CIPHER_SPEC &&
            first[0] <= MBEDTLS_SSL_MSG_APPLICATION_DATA && first[1] == 3);
}

static void
append_not_tls(char text[RPCRT_TEXT_SIZE], const struct rpcrt__tls_failure *f)
{
    const char *peer = f->server ? "client" : "server";
    char shown[SHOWN_SIZE];
    size_t n = 0;
    size_t i;
    int add;

    if (rpcrt__tls_is_plain(f->first, f->n_first)) {
        rpcrt__tls_append(text, "the %s speaks without TLS, as for tcp://",
                          peer);
        return;
    }
    shown[0] = '\0';
    for (i = 0; i < f->n_first && n + 5 < sizeof shown; i++) {
        add = snprintf(shown + n, sizeof shown - n,
                       f->first[i] >= 0x20 && f->first[i] < 0x7f &&
                               f->first[i] != '\\' && f->first[i] != '"'
                           ? "%c"
                           : "\\x%02x",
                       f->first[i]);
        n += add > 0 ? (size_t)add : 0;
    }
    rpcrt__tls_append(text, "the %s does not speak TLS: it began with \"%s\"",
                      peer, shown);
}

/* -- errors ---------------------------------------------------------------- */

static bool
is_disconnect(int error)
{
    return error == MBEDTLS_ERR_SSL_PEER_CLOSE_NOTIFY ||
           error == MBEDTLS_ERR_SSL_CONN_EOF ||
           error == MBEDTLS_ERR_NET_SEND_FAILED ||
           error == MBEDTLS_ERR_NET_RECV_FAILED;
}

static const char *
error_text(int error, bool server)
{
    if (is_disconnect(error)) {
        return server ? "the client left or stalled" RPCRT__PEER_LEFT
                      : "the server closed the connection in the handshake";
    }
    if (rpcrt__mbedtls_is_suite_mismatch(error)) {
        return "no cipher suite of " RPCRT__TLS_VERSIONS " in common";
    }
    if (rpcrt__mbedtls_is_version_mismatch(error)) {
        return server ? "the client does not offer " RPCRT__TLS_VERSIONS
                      : "the server does not choose " RPCRT__TLS_VERSIONS;
    }
    switch (error) {
    case MBEDTLS_ERR_SSL_NO_CLIENT_CERTIFICATE:
        return "the client showed no certificate";
    case MBEDTLS_ERR_SSL_ALLOC_FAILED:
        return "out of memory";
    default:
        return NULL;
    }
}

/* Append the likely cause if the server had asked for a client certificate. A
 * server may close the connection without an alert, or a reset may discard the
 * alert. */
static void
append_likely_cause(char text[RPCRT_TEXT_SIZE],
                    const struct rpcrt__tls_failure *f)
{
    char why[RPCRT_TEXT_SIZE];

    if (f->cert_asked && f->own == NULL) {
        rpcrt__tls_append(
            text, "; it had asked for a " RPCRT__SAYS_NO_CLIENT_CERTIFICATE);
    } else if (f->cert_asked && rpcrt__tls_dates_text(f->own, why)) {
        rpcrt__tls_append(text, "; the client's certificate %s", why);
    } else if (f->cert_asked) {
        rpcrt__tls_append(text, "; it may have refused the client's "
                                "certificate");
    }
}

enum rpcrt__error_cause
rpcrt__tls_failure_text(const struct rpcrt__tls_failure *failure,
                        char text[RPCRT_TEXT_SIZE])
{
    const char *known = error_text(failure->error, failure->server);
    enum rpcrt__error_cause cause = RPCRT__CAUSE_HANDSHAKE;
    char reason[128];

    text[0] = '\0';
    if (!is_tls(failure->first, failure->n_first)) {
        append_not_tls(text, failure);
    } else if (failure->error == MBEDTLS_ERR_SSL_FATAL_ALERT_MESSAGE) {
        append_alert(text, failure);
    } else if (failure->why[0] != '\0') {
        rpcrt__tls_append(text, "%s", failure->why);
    } else if (known != NULL) {
        rpcrt__tls_append(text, "%s", known);
        append_likely_cause(text, failure);
        cause = is_disconnect(failure->error) ? RPCRT__CAUSE_PEER_LEFT : cause;
    } else {
        rpcrt__mbedtls_error_text(failure->error, reason, sizeof reason);
        rpcrt__tls_append(text, "TLS handshake failed: %s", reason);
    }
    return cause;
}

enum rpcrt__error_cause
rpcrt__tls_external_failure_text(bool server, bool has_left, const char *why,
                                 const uint8_t *first, size_t n_first,
                                 char text[RPCRT_TEXT_SIZE])
{
    const struct rpcrt__tls_failure failure = {
        .error = MBEDTLS_ERR_SSL_CONN_EOF,
        .server = server,
        .why = why,
        .first = first,
        .n_first = n_first,
    };

    (void)rpcrt__tls_failure_text(&failure, text);
    return has_left && is_tls(first, n_first) ? RPCRT__CAUSE_PEER_LEFT
                                              : RPCRT__CAUSE_HANDSHAKE;
}
