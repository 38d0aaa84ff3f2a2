#include "common/actors.h"

#include "common/store.h"
#include "common/certificates.h"
#include "common/ids.h"
#include "common/peer.h"
#include "common/record.pb-c.h"
#include "common/reloadables.h"
#include "common/strict.h"

#include <rpcrt/auth.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BEARER "Bearer "
#define DRAIN_MS 2000u
#define ADDRESS_SIZE 64u

struct common_actors {
    struct rpcrt_channel *inside;
    char token[COMMON_ID_SIZE]; /* authenticates calls to the actors */
    struct common_peer kv;
    struct rpcrt_server *server;
    struct rpcrt_actors *system;
    struct rpcrt_auth auth;
    struct common_reloadable certificates;
};

/* -- the shared token ------------------------------------------------------ */

#define THE_TOKEN "the token of the actors"

/* Read the shared token from the store, or create it if there is none. `arg` is
 * a buffer of COMMON_ID_SIZE bytes that receives the token. */
static enum rpcrt_code
token_get(struct common_work *work, void *arg, struct common_error *ret_error)
{
    Common__Record__Actors fresh = COMMON__RECORD__ACTORS__INIT;
    const Common__Record__Actors *made;
    struct common_record record;
    char *token = arg;

    common_read(work, "actors", &common__record__actors__descriptor, &record);
    if (common_read_now(work) != RPCRT_OK) {
        return common_work_error(work, THE_TOKEN, ret_error);
    }
    made = (const Common__Record__Actors *)record.message;
    if (made != NULL) {
        (void)snprintf(token, COMMON_ID_SIZE, "%s", made->token);
        return RPCRT_OK;
    }
    common_id_make(token);
    fresh.token = token;
    common_expect(work, &record);
    common_put(work, record.key, &fresh.base);
    return common_commit(work) == RPCRT_OK
               ? RPCRT_OK
               : common_work_error(work, THE_TOKEN, ret_error);
}

static enum rpcrt_code
token_check(void *arg, struct rpcrt_ctx *ctx, const char *token, size_t size,
            const void **ret_identity)
{
    const struct common_actors *actors = arg;

    if (size != strlen(actors->token) ||
        sodium_memcmp(token, actors->token, size) != 0) {
        return rpcrt_ctx_fail(ctx, RPCRT_UNAUTHENTICATED,
                              "only the actors' own service may call them");
    }
    *ret_identity = actors;
    return RPCRT_OK;
}

/* -- start and stop -------------------------------------------------------- */

static enum rpcrt_code
system_new(struct common_actors *actors,
           const struct common_actors_options *options)
{
    const struct rpcrt_actors_options system = {
        .name = options->name,
        .server = actors->server,
        .store = actors->kv.channel,
        .tls = options->tls,
        .lease_ms = options->lease_ms,
        .log = options->log,
        .log_arg = options->log_arg,
        .plaintext_here =
            !options->allows_plaintext && common_plaintext_is_refused(),
    };
    const struct rpcrt_server_interceptor guard =
        rpcrt_auth_server(&actors->auth);
    enum rpcrt_code code = rpcrt_actors_new(&system, &actors->system);

    if (code == RPCRT_OK) {
        code = options->host(options->arg, actors->system);
    }
    return code == RPCRT_OK
               ? rpcrt_server_add_interceptor(actors->server, &guard)
               : code;
}

static enum rpcrt_code
certificates_check(void *arg, struct common_error *ret_error)
{
    const struct common_actors *actors = arg;

    return common_error_last(ret_error, rpcrt_server_check_tls(actors->server));
}

static enum rpcrt_code
certificates_use(void *arg, struct common_error *ret_error)
{
    const struct common_actors *actors = arg;
    enum rpcrt_code code = rpcrt_server_reload_tls(actors->server);

    if (code == RPCRT_OK) {
        code = rpcrt_actors_reload_tls(actors->system);
    }
    return common_error_last(ret_error, code);
}

/* Listen in-process and, if configured, on the peer address. Then start the
 * actor system, which advertises the last of these addresses to other
 * processes. */
static enum rpcrt_code
listen_and_start(struct common_actors *actors,
                 const struct common_actors_options *options)
{
    char id[COMMON_ID_SIZE];
    char address[ADDRESS_SIZE];
    enum rpcrt_code code;

    common_id_make(id);
    (void)snprintf(address, sizeof(address), "inproc://actors/%s", id);
    code = rpcrt_server_listen(actors->server, address, NULL);
    if (code == RPCRT_OK) {
        code = rpcrt_channel_new(address, NULL, &actors->inside);
    }
    if (code == RPCRT_OK && options->listen != NULL) {
        code =
            rpcrt_server_listen(actors->server, options->listen, options->tls);
    }
    return code != RPCRT_OK
               ? code
               : rpcrt_actors_start(
                     actors->system,
                     rpcrt_server_address(actors->server,
                                          options->listen != NULL ? 1 : 0));
}

static enum rpcrt_code
start(struct common_actors *actors, const struct common_actors_options *options,
      struct common_error *ret_error)
{
    const struct rpcrt_server_options server = {.log = options->log,
                                                .log_arg = options->log_arg};
    const struct rpcrt_channel_options channel = {COMMON_STORE_CHANNEL};
    enum rpcrt_code code = common_peer_open(
        options->kv->address, &options->kv->tls, options->kv->token_file,
        &channel, ret_error, &actors->kv);

    if (code == RPCRT_OK && options->watch != NULL &&
        !options->watch(options->arg, actors->kv.channel)) {
        code = common_error_no_memory(ret_error);
    }
    if (code == RPCRT_OK) {
        code = common_store_update(options->store, "actors", token_get,
                                   actors->token, ret_error);
    }
    if (code != RPCRT_OK) {
        return code;
    }
    actors->auth = (struct rpcrt_auth){.fn = token_check, .arg = actors};
    code = rpcrt_server_new(&server, &actors->server);
    if (code == RPCRT_OK) {
        code = system_new(actors, options);
    }
    if (code == RPCRT_OK) {
        code = listen_and_start(actors, options);
    }
    if (code == RPCRT_OK && options->tls != NULL) {
        actors->certificates =
            (struct common_reloadable){.kind = COMMON_RELOADABLE_LISTENER,
                                       .check = certificates_check,
                                       .check_tls = certificates_check,
                                       .use = certificates_use,
                                       .arg = actors};
        common_reloadable_add(&actors->certificates);
        common_certificates_track(options->tls);
    }
    return code == RPCRT_OK ? code
                            : common_error_set(ret_error, code, "actors: %s",
                                               rpcrt_last_error());
}

enum rpcrt_code
common_actors_start(const struct common_actors_options *options,
                    struct common_error *ret_error,
                    struct common_actors **ret_actors)
{
    struct common_actors *actors = calloc(1, sizeof(*actors));
    enum rpcrt_code code;

    if (actors == NULL) {
        return common_error_no_memory(ret_error);
    }
    code = start(actors, options, ret_error);
    if (code != RPCRT_OK) {
        common_actors_stop(actors);
        return code;
    }
    *ret_actors = actors;
    return RPCRT_OK;
}

void
common_actors_stop(struct common_actors *actors)
{
    if (actors == NULL) {
        return;
    }
    common_reloadable_remove(&actors->certificates);
    rpcrt_channel_free(actors->inside);
    if (actors->server != NULL) {
        (void)rpcrt_server_drain(actors->server, DRAIN_MS);
    }
    rpcrt_server_free(actors->server);
    rpcrt_actors_free(actors->system);
    common_peer_close(&actors->kv);
    sodium_memzero(actors->token, sizeof(actors->token));
    free(actors);
}

bool
common_actors_store_replaced(const struct common_actors *actors)
{
    return actors != NULL && rpcrt_actors_store_replaced(actors->system);
}

/* -- calls ----------------------------------------------------------------- */

enum rpcrt_code
common_actors_fail(struct rpcrt_ctx *ctx, enum rpcrt_code code,
                   const char *text)
{
    (void)rpcrt_ctx_fail(
        ctx, code, "%s",
        code == RPCRT_UNAVAILABLE
            ? "no answer yet: see this server's log for the reason"
            : text);
    rpcrt_ctx_set_log_text(ctx, text);
    return code;
}

enum rpcrt_code
common_actors_call(const struct common_actors *actors, struct rpcrt_ctx *ctx,
                   const char *key, uint32_t timeout_ms,
                   struct rpcrt_call **ret_call)
{
    char bearer[sizeof(BEARER) + COMMON_ID_SIZE];
    struct rpcrt_call *call = NULL;
    enum rpcrt_code code = rpcrt_call_new(actors->inside, timeout_ms, &call);

    if (code == RPCRT_OK) {
        (void)snprintf(bearer, sizeof(bearer), BEARER "%s", actors->token);
        code = rpcrt_call_set_metadata_text(call, "authorization", bearer);
    }
    if (code == RPCRT_OK) {
        rpcrt_call_set_parent(call, ctx);
        code = rpcrt_call_set_metadata_text(call, RPCRT_ACTOR_KEY, key);
    }
    if (code != RPCRT_OK) {
        rpcrt_call_free(call);
        return code;
    }
    *ret_call = call;
    return RPCRT_OK;
}
