/*
 * Reads a mbedtls_ssl_session without relying on its layout; see compat.h.
 *
 * The struct has a time_t near its start. Ours has 64 bits wherever glibc offers that, but
 * mbedTLS's may have 32, and its headers don't say. So only mbedTLS's own code can find the
 * fields. Its accessors take a connection, so they get an empty one that points to the session.
 */

/* No version has a function that lends a session to a connection. */
#define MBEDTLS_ALLOW_PRIVATE_ACCESS
#include "tls/mbedtls/compat.h"

#include <string.h>

static mbedtls_ssl_context
holder_of(const mbedtls_ssl_session *session)
{
    return (mbedtls_ssl_context){.session =
                                     (mbedtls_ssl_session *)(uintptr_t)session};
}

const mbedtls_x509_crt *
rpcrt__mbedtls_verified_peer(const mbedtls_ssl_session *session)
{
    const mbedtls_ssl_context holder = holder_of(session);

    return mbedtls_ssl_get_verify_result(&holder) == 0
               ? mbedtls_ssl_get_peer_cert(&holder)
               : NULL;
}

const char *
rpcrt__mbedtls_suite_name(const mbedtls_ssl_session *session)
{
    const mbedtls_ssl_context holder = holder_of(session);
    const char *name = mbedtls_ssl_get_ciphersuite(&holder);

    return name != NULL ? name : "";
}

/* Fill a session with a pattern, which each accessor must return wherever its field is. */
bool
rpcrt__mbedtls_can_read_peer(void)
{
    union rpcrt__mbedtls_session filled;
    mbedtls_ssl_context holder;

    memset(&filled, 1, sizeof filled);
    holder = holder_of(&filled.session);
    return mbedtls_ssl_get_verify_result(&holder) == 0x01010101 &&
           (uintptr_t)mbedtls_ssl_get_peer_cert(&holder) == UINTPTR_MAX / 0xff;
}
