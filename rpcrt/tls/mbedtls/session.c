/*
 * Session resumption, which spares a client that reconnects the signatures of a
 * full handshake.
 *
 * Both ends keep their sessions in the cache of their certificates, which a reload
 * clears. A server's ticket is only the random key of a cache entry. A
 * client's key is a hash of the server's name and address.
 *
 * A resumed handshake has no certificates, so the session supplies the facts
 * about the peer. Before either end uses a session, it checks the dates and the
 * revocation of the peer's chain again. If that check fails, the handshake is a
 * full one, and reports the usual error.
 */

/* No version has accessors for the session that a handshake is negotiating. */
#define MBEDTLS_ALLOW_PRIVATE_ACCESS
#include "tls/mbedtls/internal.h"

#include "core/alloc.h"
#include "core/clock.h"

#include <mbedtls/platform_util.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#define SECOND_NS (1000 * RPCRT__MS)
/* A session's lifetime. It counts from the full handshake, however often the
 * session is resumed. */
#define LIFETIME_NS (3600 * SECOND_NS)

/* The connection whose handshake step runs on this thread. mbedTLS gives its ticket callbacks only
 * an argument that all connections share. */
static _Thread_local struct rpcrt__tls_resumption *stepping;

/* -- loading --------------------------------------------------------------- */

static bool
is_still_trusted(const struct rpcrt__tls_certs *certs,
                 const struct rpcrt__tls_session *session)
{
    const struct rpcrt__tls_bytes *part = &session->parts[RPCRT__TLS_SERIALS];
    const struct rpcrt__serials serials = {(uint8_t *)(uintptr_t)part->bytes,
                                           part->size};
    int64_t now_s = time(NULL);

    if (session->parts[RPCRT__TLS_CERTIFICATE].size == 0) {
        return certs->server; /* only a client may lack a certificate */
    }
    return session->not_before_s <= now_s && now_s <= session->not_after_s &&
           !rpcrt__tls_certs_revoke(certs, &serials);
}

/* Return a copy of a cached session that may be resumed now, or NULL. */
static struct rpcrt__tls_session *
find(struct rpcrt__tls_certs *certs, const uint8_t key[RPCRT__TLS_KEY_SIZE])
{
    struct rpcrt__tls_session *session =
        rpcrt__tls_cache_get(&certs->sessions, key, rpcrt__now_ns());

    if (session != NULL && !is_still_trusted(certs, session)) {
        rpcrt__tls_session_free(session);
        return NULL;
    }
    return session;
}

/* Load a cached session's mbedTLS state into `ret_state`. Returns an mbedTLS
 * error code. [locked] */
static int
load(const struct rpcrt__tls_session *session, mbedtls_ssl_session *ret_state)
{
    const struct rpcrt__tls_bytes *state = &session->parts[RPCRT__TLS_STATE];

    return mbedtls_ssl_session_load(ret_state, state->bytes, state->size);
}

/* -- saving ---------------------------------------------------------------- */

static int64_t
seconds_of(const mbedtls_x509_time *date)
{
    return rpcrt__utc_s(&(struct tm){.tm_year = date->year - 1900,
                                     .tm_mon = date->mon - 1,
                                     .tm_mday = date->day,
                                     .tm_hour = date->hour,
                                     .tm_min = date->min,
                                     .tm_sec = date->sec});
}

void
rpcrt__tls_note_dates(struct rpcrt__tls_verify *verify,
                      const mbedtls_x509_crt *crt)
{
    int64_t from_s = seconds_of(&crt->valid_from);
    int64_t to_s = seconds_of(&crt->valid_to);

    if (from_s > verify->not_before_s) {
        verify->not_before_s = from_s;
    }
    if (to_s < verify->not_after_s || verify->not_after_s == 0) {
        verify->not_after_s = to_s;
    }
}

/* Describe the peer of a full handshake in `session`. */
static void
describe_peer(const struct rpcrt__tls_verify *verify,
              const mbedtls_ssl_session *state, char name[RPCRT__TLS_NAME_SIZE],
              struct rpcrt__tls_session *session)
{
    const mbedtls_x509_crt *crt = rpcrt__mbedtls_verified_peer(state);

    if (crt == NULL) {
        return;
    }
    session->not_before_s = verify->not_before_s;
    session->not_after_s = verify->not_after_s;
    session->parts[RPCRT__TLS_CERTIFICATE] =
        (struct rpcrt__tls_bytes){crt->raw.p, crt->raw.len};
    session->parts[RPCRT__TLS_SERIALS] =
        (struct rpcrt__tls_bytes){verify->serials.bytes, verify->serials.size};
    if (rpcrt__tls_common_name(crt, name)) {
        session->parts[RPCRT__TLS_NAME] =
            (struct rpcrt__tls_bytes){(uint8_t *)name, strlen(name) + 1};
    }
}

/* Cache a connection's session under `key`. Returns its remaining lifetime in
 * seconds, or 0 if it wasn't cached. [locked] */
static uint32_t
save(struct rpcrt__tls_resumption *resumption, const mbedtls_ssl_session *state,
     const uint8_t key[RPCRT__TLS_KEY_SIZE], uint64_t expires_ns)
{
    struct rpcrt__tls_session session = resumption->peer;
    uint64_t now_ns = rpcrt__now_ns();
    size_t size = 0;
    uint8_t *bytes;
    bool saved;

    (void)mbedtls_ssl_session_save(state, NULL, 0, &size);
    if (size == 0 || now_ns >= expires_ns ||
        (bytes = rpcrt__alloc(size)) == NULL) {
        return 0;
    }
    memcpy(session.key, key, sizeof session.key);
    session.epoch = resumption->epoch;
    session.expires_ns = expires_ns;
    session.is_1_3 = rpcrt__mbedtls_is_1_3(resumption->ssl);
    session.parts[RPCRT__TLS_STATE] = (struct rpcrt__tls_bytes){bytes, size};
    saved =
        mbedtls_ssl_session_save(state, bytes, size, &size) == 0 &&
        rpcrt__tls_cache_put(&resumption->certs->sessions, &session, now_ns);
    mbedtls_platform_zeroize(bytes, size);
    rpcrt__free(bytes);
    return saved ? (uint32_t)((expires_ns - now_ns) / SECOND_NS) : 0;
}

/* -- both ends ------------------------------------------------------------- */

/* Fill in resumption->peer from the peer's verified certificate, if any, or
 * from the resumed session. Returns false if the handshake wasn't a full one
 * and no session was offered. */
static bool
identify(struct rpcrt__tls_resumption *resumption,
         const mbedtls_ssl_session *state)
{
    if (resumption->steps->is_full) {
        describe_peer(resumption->verify, state, resumption->name,
                      &resumption->peer);
    } else if (resumption->offered != NULL) {
        resumption->peer = *resumption->offered;
    } else {
        return false;
    }
    return true;
}

bool
rpcrt__tls_resumption_finish(struct rpcrt__tls_resumption *resumption)
{
    return identify(resumption, resumption->ssl->session);
}

void
rpcrt__tls_resumption_peer(const struct rpcrt__tls_resumption *resumption,
                           struct rpcrt__peer_info *info)
{
    const struct rpcrt__tls_bytes *parts = resumption->peer.parts;
    const struct rpcrt__tls_bytes *serials = &parts[RPCRT__TLS_SERIALS];

    if (parts[RPCRT__TLS_CERTIFICATE].size == 0) {
        return;
    }
    info->certificate = parts[RPCRT__TLS_CERTIFICATE].bytes;
    info->certificate_size = parts[RPCRT__TLS_CERTIFICATE].size;
    info->serials = (struct rpcrt__serials){
        (uint8_t *)(uintptr_t)serials->bytes, serials->size};
    info->name = parts[RPCRT__TLS_NAME].size > 0
                     ? (const char *)parts[RPCRT__TLS_NAME].bytes
                     : NULL;
}

/* -- servers --------------------------------------------------------------- */

void
rpcrt__tls_resumption_enter(struct rpcrt__tls_resumption *resumption)
{
    stepping = resumption;
}

/* Issue a ticket. An error would fail a TLS 1.3 handshake, so a session that
 * can't be cached gets a ticket that matches no entry. [locked] */
static int
write_ticket(void *arg, const mbedtls_ssl_session *state, unsigned char *start,
             const unsigned char *end, size_t *ret_size, uint32_t *ret_lifetime)
{
    struct rpcrt__tls_resumption *resumption = stepping;
    uint64_t expires_ns = rpcrt__now_ns() + LIFETIME_NS;

    (void)arg;
    *ret_size = RPCRT__TLS_KEY_SIZE;
    *ret_lifetime = 0;
    if ((size_t)(end - start) < RPCRT__TLS_KEY_SIZE ||
        !rpcrt__mbedtls_random(start, RPCRT__TLS_KEY_SIZE) ||
        !identify(resumption, state)) {
        return MBEDTLS_ERR_SSL_INTERNAL_ERROR;
    }
    if (!resumption->steps->is_full) { /* the new ticket replaces the old one */
        expires_ns = resumption->offered->expires_ns;
        rpcrt__tls_cache_remove(&resumption->certs->sessions,
                                resumption->offered->key);
    }
    *ret_lifetime = save(resumption, state, start, expires_ns);
    return 0;
}

/* Look up the session for a client's ticket. mbedTLS doesn't report which of
 * several tickets it has verified, so a connection accepts only the first that
 * is found. The TLS version must match too: before 3.6.6 and 4.1, mbedTLS would
 * resume a TLS 1.3 session in TLS 1.2, with a secret of zeros. [locked] */
static int
parse_ticket(void *arg, mbedtls_ssl_session *ret_state, unsigned char *ticket,
             size_t size)
{
    struct rpcrt__tls_resumption *resumption = stepping;

    (void)arg;
    if (size != RPCRT__TLS_KEY_SIZE) {
        return MBEDTLS_ERR_SSL_INVALID_MAC;
    }
    if (resumption->offered == NULL) {
        resumption->offered = find(resumption->certs, ticket);
    }
    if (resumption->offered == NULL ||
        memcmp(resumption->offered->key, ticket, size) != 0 ||
        resumption->offered->is_1_3 != rpcrt__mbedtls_is_1_3(resumption->ssl)) {
        return MBEDTLS_ERR_SSL_SESSION_TICKET_EXPIRED;
    }
    return load(resumption->offered, ret_state);
}

void
rpcrt__tls_resumption_configure(mbedtls_ssl_config *config)
{
    mbedtls_ssl_conf_session_tickets_cb(config, write_ticket, parse_ticket,
                                        NULL);
}

/* -- clients --------------------------------------------------------------- */

/* Compute a client's cache key by hashing the server's name and address.
 * Returns false if the address is unknown, or on failure. [locked] */
static bool
make_key(const char *name, const char *address,
         uint8_t ret_key[RPCRT__TLS_KEY_SIZE])
{
    char text[RPCRT_ADDRESS_SIZE + RPCRT__TLS_NAME_SIZE];
    int length = snprintf(text, sizeof text, "%s %s", address, name);

    return address[0] != '\0' && length > 0 && (size_t)length < sizeof text &&
           mbedtls_md(mbedtls_md_info_from_type(MBEDTLS_MD_SHA256),
                      (unsigned char *)text, (size_t)length, ret_key) == 0;
}

/* The session is removed from the cache, so that a failed handshake is followed
 * by a full one. */
void
rpcrt__tls_resumption_offer(struct rpcrt__tls_resumption *resumption,
                            const char *name, const char *address)
{
    struct rpcrt__tls_session *session;
    union rpcrt__mbedtls_session state;

    resumption->expires_ns = rpcrt__now_ns() + LIFETIME_NS;
    resumption->has_key = make_key(name, address, resumption->key);
    if (!resumption->has_key ||
        (session = find(resumption->certs, resumption->key)) == NULL) {
        return;
    }
    rpcrt__tls_cache_remove(&resumption->certs->sessions, resumption->key);
    mbedtls_ssl_session_init(&state.session);
    if (load(session, &state.session) == 0 &&
        mbedtls_ssl_set_session(resumption->ssl, &state.session) == 0) {
        resumption->offered = session;
    } else {
        rpcrt__tls_session_free(session);
    }
    mbedtls_ssl_session_free(&state.session);
}

/* With a TLS 1.2 session, mbedTLS offers only TLS 1.2. So even a full handshake
 * inherits the expiry time of such a session, or the client might never
 * discover that its server now has TLS 1.3. */
void
rpcrt__tls_resumption_keep(struct rpcrt__tls_resumption *resumption)
{
    const struct rpcrt__tls_session *offered = resumption->offered;
    const mbedtls_ssl_session *state = resumption->ssl->session;
    bool inherits = offered != NULL && (!resumption->steps->is_full ||
                                        (RPCRT__TLS_1_3 && !offered->is_1_3));
    /* A resumed session keeps its ticket, and in TLS 1.3 only a ticket leads here. */
    bool has_ticket = resumption->steps->got_ticket ||
                      !resumption->steps->is_full ||
                      rpcrt__mbedtls_is_1_3(resumption->ssl);

    if (resumption->has_key && has_ticket) {
        (void)save(resumption, state, resumption->key,
                   inherits ? offered->expires_ns : resumption->expires_ns);
    }
}
