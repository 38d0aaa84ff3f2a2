#include "actor/once.h"

#include "actor/request_hash.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* -- caller and request identity ------------------------------------------- */

/* Parse 32 hex digits as two 64-bit numbers. Returns false if `text` is NULL or
 * has another length. */
static bool
read_pair(const char *text, uint64_t ret_pair[2])
{
    char first[17] = "";

    if (text == NULL || strlen(text) != RPCRT__CALLER_SIZE - 1) {
        return false;
    }
    memcpy(first, text, sizeof first - 1);
    ret_pair[0] = strtoull(first, NULL, 16);
    ret_pair[1] = strtoull(text + sizeof first - 1, NULL, 16);
    return true;
}

/* Return the hash key that all processes share, which is derived from the
 * system's secret. */
static struct rpcrt__hash_key
hash_key(const struct rpcrt_actors *actors)
{
    struct rpcrt__hash_key key = {{0, 0}};

    (void)read_pair(atomic_load(&actors->secret), key.words);
    return key;
}

static uint64_t
hash_text(const struct rpcrt__hash_key *key, const char *text)
{
    return text == NULL ? 0 : rpcrt__hash(key, text, strlen(text));
}

/* Get the hashes of the caller's name and token. A forwarded call carries them
 * in its metadata. */
static void
find_caller(const struct rpcrt_actors *actors, const struct rpcrt_ctx *ctx,
            uint64_t ret_caller[2])
{
    const struct rpcrt__hash_key hashed = hash_key(actors);
    const char *forwarded = rpcrt_ctx_metadata(ctx, RPCRT__FORWARDED, NULL);
    const char *name, *token;

    if (read_pair(forwarded, ret_caller)) {
        return;
    }
    name = rpcrt_ctx_caller(ctx, &token);
    ret_caller[0] = hash_text(&hashed, name);
    ret_caller[1] = hash_text(&hashed, token);
}

void
rpcrt__once_caller(const struct rpcrt_actors *actors,
                   const struct rpcrt_ctx *ctx,
                   char ret_caller[RPCRT__CALLER_SIZE])
{
    uint64_t caller[2];

    find_caller(actors, ctx, caller);
    (void)snprintf(ret_caller, RPCRT__CALLER_SIZE, "%016" PRIx64 "%016" PRIx64,
                   caller[0], caller[1]);
}

/* Return a call's identity in its own memory, or NULL if out of memory. */
static Rpcrt__Actor__V1__Identity *
identify(const struct rpcrt__actor_host *host,
         const struct rpcrt__actor_call *client)
{
    const struct rpcrt__hash_key key = hash_key(host->actors);
    Rpcrt__Actor__V1__Identity *identity =
        rpcrt_ctx_alloc(client->ctx, sizeof *identity);
    uint64_t caller[2];

    if (identity == NULL) {
        return NULL;
    }
    rpcrt__actor__v1__identity__init(identity);
    find_caller(host->actors, client->ctx, caller);
    identity->caller = caller[0];
    identity->token = caller[1];
    identity->method = hash_text(&key, client->method->path);
    return rpcrt__request_hash(&key, host->type->service->file, client->request,
                               identity)
               ? identity
               : NULL;
}

/* -- store keys ------------------------------------------------------------ */

/* Build the shared store key for the outcome of idempotency key `once` at actor
 * `key`, in the call's memory. Fails the call if that is too long, or if out of
 * memory. */
static enum rpcrt_code
outcome_key(const struct rpcrt__actor_host *host, struct rpcrt_ctx *ctx,
            bool has_slash, const char *key, const char *once,
            const char **ret_path)
{
    char path[RPCRT__STORE_KEY_SIZE];

    if (!rpcrt__actors_key(host->actors, path,
                           has_slash ? "once/%s %s %s" : "once/%s/%s/%s",
                           host->type->service->name, key, once)) {
        return rpcrt_ctx_fail(ctx, RPCRT_INVALID_ARGUMENT,
                              "the idempotency key needs a key of more than "
                              "256 bytes in the store");
    }
    *ret_path = rpcrt_ctx_copy(ctx, path, strlen(path));
    return *ret_path != NULL ? RPCRT_OK : rpcrt_ctx_no_memory(ctx);
}

/* Build the store key for an outcome that is private to this caller and method.
 * It is a hash of fixed length, and can't equal a shared key. Returns NULL if
 * out of memory. */
static const char *
private_outcome_key(const struct rpcrt_actors *actors,
                    const struct rpcrt__actor_call *client)
{
    const struct rpcrt__hash_key key = hash_key(actors);
    const uint64_t caller[3] = {client->identity->caller,
                                client->identity->token,
                                client->identity->method};
    char path[RPCRT__STORE_KEY_SIZE];

    (void)rpcrt__actors_key(actors, path, "once/%016" PRIx64 "%016" PRIx64,
                            hash_text(&key, client->once),
                            rpcrt__hash(&key, caller, sizeof caller));
    return rpcrt_ctx_copy(client->ctx, path, strlen(path));
}

/* The store key joins the service, the actor's key and the idempotency key with
 * slashes. If either key contains a slash, spaces are used instead, which an
 * actor's key can't contain. A stored outcome may have slashes even then, so
 * that form is checked too. */
enum rpcrt_code
rpcrt__once_begin(const struct rpcrt__actor_host *host,
                  struct rpcrt__actor_call *client, const char *key)
{
    struct rpcrt_ctx *ctx = client->ctx;
    const char *once = rpcrt_ctx_metadata(ctx, "idempotency-key", NULL);
    enum rpcrt_code code;

    if (once == NULL || host->actors->options.store == NULL) {
        return RPCRT_OK;
    }
    code = outcome_key(host, ctx, false, key, once, &client->once);
    if (code == RPCRT_OK &&
        (strchr(key, '/') != NULL || strchr(once, '/') != NULL)) {
        client->once_legacy = client->once;
        code = outcome_key(host, ctx, true, key, once, &client->once);
    }
    if (code != RPCRT_OK) {
        return code;
    }
    client->identity = identify(host, client);
    client->once_own = client->identity == NULL
                           ? NULL
                           : private_outcome_key(host->actors, client);
    return client->once_own != NULL ? RPCRT_OK : rpcrt_ctx_no_memory(ctx);
}

/* -- repeats --------------------------------------------------------------- */

const Rpcrt__Actor__V1__Outcome *
rpcrt__once_match(const struct rpcrt__actor_call *client,
                  const Rpcrt__Actor__V1__Outcome *found,
                  Rpcrt__Actor__V1__Outcome *rejection)
{
    const Rpcrt__Actor__V1__Identity *first = found->identity;
    const Rpcrt__Actor__V1__Identity *now = client->identity;
    bool repeated;

    if (first == NULL) { /* such an outcome matches any caller */
        return found;
    }
    if (first->method != now->method) {
        return NULL;
    }
    repeated = rpcrt__request_matches(first, now);
    rpcrt__actor__v1__outcome__init(rejection);
    if (first->caller == now->caller && first->token == now->token) {
        rejection->code = RPCRT_INVALID_ARGUMENT;
        rejection->text = "the idempotency key belongs to another request";
        return repeated ? found : rejection;
    }
    if (repeated && (first->caller == now->caller || first->caller == 0 ||
                     now->caller == 0)) {
        /* This may be the same caller with a new token, or another caller. */
        rejection->code = RPCRT_FAILED_PRECONDITION;
        rejection->text =
            "the call may have been executed: the idempotency key "
            "was used with another token";
        return rejection;
    }
    return NULL;
}
