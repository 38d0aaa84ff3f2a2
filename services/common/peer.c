#include "common/peer.h"

#include "common/certificates.h"
#include "common/reloadables.h"
#include "common/strict.h"
#include "common/tokens.h"
#include "core/lock.h"

#include <pthread.h>
#include <rpcrt/http.h>
#include <rpcrt/interceptor.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* -- credentials ----------------------------------------------------------- */

/* The credentials are a token for each call and an optional certificate. SIGHUP
 * reloads both from their files. [locked] means the credentials' lock. */

#define TOKEN_SIZE 512u
#define BEARER "Bearer "

struct common_credentials {
    struct common_reloadable reloadable;
    struct rpcrt_channel *channel;
    char *token_file; /* NULL: there is no token */
    char *fresh;      /* a reloaded "Bearer TOKEN" that isn't in use yet */

    pthread_mutex_t lock; /* guards what follows */
    char *bearer;         /* "Bearer TOKEN" */
    struct common_stream *streams;
};

/* -- tokens ---------------------------------------------------------------- */

static void
bearer_free(char *bearer)
{
    if (bearer != NULL) {
        sodium_memzero(bearer, strlen(bearer));
        free(bearer);
    }
}

static enum rpcrt_code
bearer_read(const char *path, struct common_error *ret_error, char **ret_bearer)
{
    char token[TOKEN_SIZE];
    char *bearer;
    size_t size;

    if (common_token_read(path, token, sizeof(token), ret_error) != RPCRT_OK) {
        return ret_error->code;
    }
    size = strlen(BEARER) + strlen(token) + 1;
    bearer = malloc(size);
    if (bearer != NULL) {
        (void)snprintf(bearer, size, "%s%s", BEARER, token);
    }
    sodium_memzero(token, sizeof(token));
    if (bearer == NULL) {
        return common_error_no_memory(ret_error);
    }
    *ret_bearer = bearer;
    return RPCRT_OK;
}

/* Set the current token on a call. This runs each time the call starts, because
 * call objects are reused and the token may have changed. */
static enum rpcrt_code
bearer_attach(void *arg, struct rpcrt_call *call, const char *method)
{
    struct common_credentials *credentials = arg;
    enum rpcrt_code code;

    (void)method;
    (void)pthread_mutex_lock(&credentials->lock);
    code = rpcrt_call_set_metadata_text(call, "authorization",
                                        credentials->bearer);
    (void)pthread_mutex_unlock(&credentials->lock);
    return code;
}

/* -- reloading ------------------------------------------------------------- */

static enum rpcrt_code
tls_check(void *arg, struct common_error *ret_error)
{
    const struct common_credentials *credentials = arg;

    return common_error_last(ret_error,
                             rpcrt_channel_check_tls(credentials->channel));
}

static enum rpcrt_code
reload_check(void *arg, struct common_error *ret_error)
{
    struct common_credentials *credentials = arg;
    char *fresh = NULL;

    if (credentials->token_file != NULL &&
        bearer_read(credentials->token_file, ret_error, &fresh) != RPCRT_OK) {
        return ret_error->code;
    }
    bearer_free(credentials->fresh);
    credentials->fresh = fresh;
    return tls_check(credentials, ret_error);
}

/* Cancel the streams that were opened with the previous token. [locked] */
static void
streams_cancel(struct common_credentials *credentials)
{
    struct common_stream *stream;

    RPCRT__HOLDS(&credentials->lock);
    for (stream = credentials->streams; stream != NULL; stream = stream->next) {
        stream->renewed = true;
        rpcrt_call_cancel(stream->call);
    }
}

static enum rpcrt_code
use(void *arg, struct common_error *ret_error)
{
    struct common_credentials *credentials = arg;
    enum rpcrt_code code = common_error_last(
        ret_error, rpcrt_channel_reload_tls(credentials->channel));
    char *before;

    if (credentials->fresh != NULL) {
        (void)pthread_mutex_lock(&credentials->lock);
        before = credentials->bearer;
        credentials->bearer = credentials->fresh;
        if (before == NULL || strcmp(before, credentials->bearer) != 0) {
            streams_cancel(credentials);
        }
        (void)pthread_mutex_unlock(&credentials->lock);
        credentials->fresh = NULL;
        bearer_free(before);
    }
    return code;
}

void
common_stream_begin(struct common_credentials *credentials,
                    struct common_stream *stream, struct rpcrt_call *call)
{
    (void)pthread_mutex_lock(&credentials->lock);
    *stream = (struct common_stream){.call = call,
                                     .next = credentials->streams,
                                     .link = &credentials->streams};
    if (stream->next != NULL) {
        stream->next->link = &stream->next;
    }
    credentials->streams = stream;
    (void)pthread_mutex_unlock(&credentials->lock);
}

bool
common_stream_end(struct common_credentials *credentials,
                  struct common_stream *stream)
{
    bool renewed;

    (void)pthread_mutex_lock(&credentials->lock);
    if (stream->link != NULL) {
        *stream->link = stream->next;
        if (stream->next != NULL) {
            stream->next->link = stream->link;
        }
        stream->link = NULL;
    }
    renewed = stream->renewed;
    (void)pthread_mutex_unlock(&credentials->lock);
    return renewed;
}

/* -- setup ----------------------------------------------------------------- */

/* Free `credentials`, which may be NULL. Free their channel first. */
static void
credentials_free(struct common_credentials *credentials)
{
    if (credentials != NULL) {
        bearer_free(credentials->bearer);
        bearer_free(credentials->fresh);
        (void)pthread_mutex_destroy(&credentials->lock);
        free(credentials->token_file);
        free(credentials);
    }
}

/* Create credentials with the token in `token_file`, or without a token if that
 * is NULL. The file name is copied. Returns OK, RESOURCE_EXHAUSTED, or the
 * error from common_token_read(). */
static enum rpcrt_code
credentials_new(const char *token_file, struct common_error *ret_error,
                struct common_credentials **ret_credentials)
{
    struct common_credentials *credentials = calloc(1, sizeof(*credentials));

    if (credentials == NULL) {
        return common_error_no_memory(ret_error);
    }
    (void)pthread_mutex_init(&credentials->lock, NULL);
    ret_error->code = RPCRT_OK;
    if (token_file != NULL) {
        credentials->token_file = strdup(token_file);
        (void)(credentials->token_file == NULL
                   ? common_error_no_memory(ret_error)
                   : bearer_read(token_file, ret_error, &credentials->bearer));
    }
    if (ret_error->code != RPCRT_OK) {
        credentials_free(credentials);
        return ret_error->code;
    }
    *ret_credentials = credentials;
    return RPCRT_OK;
}

/* Make all calls on a new channel send the token, and register the token and
 * the channel's certificates for reloading on SIGHUP. Returns OK, or the error
 * from rpcrt_channel_add_interceptor(). */
static enum rpcrt_code
credentials_attach(struct common_credentials *credentials,
                   struct rpcrt_channel *channel, bool has_certificates)
{
    const struct rpcrt_client_interceptor authorise = {.begin = bearer_attach,
                                                       .arg = credentials};
    enum rpcrt_code code =
        credentials->bearer == NULL
            ? RPCRT_OK
            : rpcrt_channel_add_interceptor(channel, &authorise);

    credentials->channel = channel;
    credentials->reloadable = (struct common_reloadable){
        .kind = has_certificates || credentials->token_file != NULL
                    ? COMMON_RELOADABLE_CLIENT
                    : COMMON_RELOADABLE_NONE,
        .check = reload_check,
        .check_tls = tls_check,
        .use = use,
        .arg = credentials};
    common_reloadable_add(&credentials->reloadable);
    return code;
}

/* -- peers ----------------------------------------------------------------- */

/* Return true if the channel should get `tls`: the address uses TLS, and `tls`
 * names a file. For tls+tcp:// it needn't name one, so that the caller reports
 * the missing CA. */
static bool
tls_wanted(const char *address, const struct rpcrt_tls *tls)
{
    return tls != NULL && rpcrt_address_uses_tls(address) &&
           (strncmp(address, "tls+", 4) == 0 || tls->ca_file != NULL ||
            tls->cert_file != NULL || tls->key_file != NULL ||
            tls->crl_file != NULL);
}

enum rpcrt_code
common_peer_open(const char *address, const struct rpcrt_tls *tls,
                 const char *token_file,
                 const struct rpcrt_channel_options *options,
                 struct common_error *ret_error, struct common_peer *ret_peer)
{
    struct rpcrt_channel_options channel = {.tls = NULL};

    if (options != NULL) {
        channel = *options;
    }
    channel.plaintext_here = common_plaintext_is_refused();
    return common_peer_open_as_given(address, tls, token_file, &channel,
                                     ret_error, ret_peer);
}

enum rpcrt_code
common_peer_open_as_given(const char *address, const struct rpcrt_tls *tls,
                          const char *token_file,
                          const struct rpcrt_channel_options *options,
                          struct common_error *ret_error,
                          struct common_peer *ret_peer)
{
    struct rpcrt_channel_options channel = *options;
    struct common_peer peer = {.channel = NULL};
    enum rpcrt_code code;

    if (address == NULL) {
        return common_error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                "there is no address");
    }
    if (tls_wanted(address, tls)) {
        if (tls->ca_file == NULL) { /* A peer's certificate isn't signed by a
                                       public CA. */
            return common_error_set(
                ret_error, RPCRT_INVALID_ARGUMENT,
                "%s: a flag ...-tls-ca FILE is missing; it names the CA that "
                "signed the server's certificate",
                address);
        }
        channel.tls = tls;
    }
    if (credentials_new(token_file, ret_error, &peer.credentials) != RPCRT_OK) {
        return ret_error->code;
    }
    code = rpcrt_http_enable_clients();
    if (code == RPCRT_OK) {
        code = rpcrt_channel_new(address, &channel, &peer.channel);
    }
    if (code == RPCRT_OK) {
        code = credentials_attach(peer.credentials, peer.channel,
                                  channel.tls != NULL);
    }
    if (code != RPCRT_OK) {
        common_peer_close(&peer);
        return common_error_set(ret_error, code, "%s", rpcrt_last_error());
    }
    common_certificates_track(channel.tls);
    *ret_peer = peer;
    return RPCRT_OK;
}

void
common_peer_close(struct common_peer *peer)
{
    if (peer->credentials != NULL) {
        common_reloadable_remove(&peer->credentials->reloadable);
    }
    rpcrt_channel_free(peer->channel);
    credentials_free(peer->credentials);
    *peer = (struct common_peer){.channel = NULL};
}

enum rpcrt_code
common_peer_call(const struct common_peer *peer, uint32_t timeout_ms,
                 struct rpcrt_call **ret_call)
{
    return rpcrt_call_new(peer->channel, timeout_ms, ret_call);
}

struct rpcrt_call *
common_call_pool_get(struct common_call_pool *pool,
                     const struct common_peer *peer, uint32_t timeout_ms)
{
    struct rpcrt_call *call = NULL;

    (void)pthread_mutex_lock(&pool->lock);
    if (pool->n_idle > 0) {
        call = pool->idle[--pool->n_idle];
    }
    (void)pthread_mutex_unlock(&pool->lock);
    return call != NULL || common_peer_call(peer, timeout_ms, &call) == RPCRT_OK
               ? call
               : NULL;
}

void
common_call_pool_put(struct common_call_pool *pool, struct rpcrt_call *call)
{
    (void)pthread_mutex_lock(&pool->lock);
    if (pool->n_idle < sizeof(pool->idle) / sizeof(pool->idle[0])) {
        pool->idle[pool->n_idle++] = call;
        call = NULL;
    }
    (void)pthread_mutex_unlock(&pool->lock);
    rpcrt_call_free(call);
}

void
common_call_pool_free(struct common_call_pool *pool)
{
    while (pool->n_idle > 0) {
        rpcrt_call_free(pool->idle[--pool->n_idle]);
    }
}
