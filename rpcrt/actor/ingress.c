#include "actor/ingress.h"

#include "actor/remote.h"
#include "actor/mailbox.h"
#include "actor/node.server.h"
#include "actor/once.h"
#include "core/alloc.h"
#include "core/busy.h"
#include "core/lock.h"
#include "text/phrases.h"
#include "wire/protobuf/decode.h"
#include "wire/protobuf/pack.h"
#include <rpcrt/details.h>
#include <stdio.h>
#include <string.h>

#define UNSENT_MAX 65536u
/* The retry delay that is suggested to a client when its actor has no owner, or
 * this process has too many unsent messages. */
#define RETRY_MS 1000u

/* -- replies to clients ---------------------------------------------------- */

void
rpcrt__actor_call_reply(struct rpcrt_actors *actors,
                        struct rpcrt__actor_call *client,
                        const Rpcrt__Actor__V1__Outcome *outcome)
{
    RPCRT__HOLDS(&actors->lock);
    client->outcome = outcome == NULL
                          ? NULL
                          : rpcrt_ctx_copy_message(client->ctx, &outcome->base);
    rpcrt__list_append(&actors->clients, &client->node);
}

void
rpcrt__actor_call_reject(struct rpcrt_actors *actors,
                         struct rpcrt__actor_call *client, enum rpcrt_code code,
                         const char *text)
{
    Rpcrt__Actor__V1__Outcome outcome = RPCRT__ACTOR__V1__OUTCOME__INIT;

    RPCRT__HOLDS(&actors->lock);
    outcome.code = (uint32_t)code;
    outcome.text = text;
    rpcrt__actor_call_reply(actors, client, &outcome);
}

static void *
ctx_alloc(void *ctx, size_t size)
{
    return rpcrt_ctx_alloc(ctx, size);
}

static void
ctx_free(void *ctx, void *block)
{
    (void)ctx, (void)block; /* the memory is freed with the call */
}

/* Decode the outcome's packed reply into the call's reply message. Returns OK,
 * or an error if out of memory or the reply is malformed. */
static enum rpcrt_code
fill(struct rpcrt__actor_call *client)
{
    const ProtobufCBinaryData *body = &client->outcome->reply;
    ProtobufCAllocator allocator = {ctx_alloc, ctx_free, client->ctx};
    const ProtobufCMessage *reply = rpcrt__decode_trusted(
        client->method->reply, body->data, body->len, &allocator);

    if (reply == NULL) {
        return rpcrt_ctx_no_memory(client->ctx);
    }
    memcpy(client->reply, reply, client->method->reply->sizeof_message);
    return RPCRT_OK;
}

void
rpcrt__actor_call_finish(struct rpcrt__actor_call *client)
{
    const Rpcrt__Actor__V1__Outcome *outcome = client->outcome;
    struct rpcrt_ctx *ctx = client->ctx;
    enum rpcrt_code code;

    if (outcome == NULL) {
        code = rpcrt_ctx_no_memory(ctx);
    } else if (outcome->code == RPCRT_OK) {
        code = fill(client);
    } else if (outcome->reason[0] != '\0') {
        const char *dot = strrchr(client->method->path, '/');
        char domain[RPCRT_DOMAIN_SIZE_MAX + 1] = "";

        (void)snprintf(domain, sizeof domain, "%.*s",
                       (int)(dot - client->method->path - 1),
                       client->method->path + 1);
        code = rpcrt_ctx_refuse(ctx, (enum rpcrt_code)outcome->code, domain,
                                outcome->reason, "%s", outcome->text);
    } else if (client->cause == RPCRT__CAUSE_BUSY) {
        code =
            rpcrt_ctx_refuse_retry_after(ctx, (enum rpcrt_code)outcome->code,
                                         RPCRT__BUSY_MS, "%s", outcome->text);
    } else {
        code = rpcrt_ctx_fail(ctx, (enum rpcrt_code)outcome->code, "%s",
                              outcome->text);
    }
    rpcrt_ctx_finish(ctx, code);
}

/* -- forwarding to the actor's owner --------------------------------------- */

/* The metadata that forwarding may add, such as a call id, at most. */
#define OWN_ENTRIES 8u
#define OWN_BYTES 1024u

struct forwarded {
    struct rpcrt_ctx *ctx;
    struct rpcrt_call *call;
    enum rpcrt_code code;
    size_t n_values;
    size_t size; /* an upper bound for the metadata with its values apart */
};

static void
on_reply(struct rpcrt_call *call, void *arg)
{
    struct rpcrt__actor_call *client = arg;
    struct rpcrt_ctx *ctx = client->ctx;
    const ProtobufCMessage *reply, *copy;
    enum rpcrt_code code = rpcrt_call_take(call, &reply);
    size_t size;
    const void *details;

    if (code == RPCRT_OK) {
        copy = rpcrt_ctx_copy_message(ctx, reply);
        if (copy == NULL) {
            code = rpcrt_ctx_no_memory(ctx);
        } else {
            memcpy(client->reply, copy, client->method->reply->sizeof_message);
        }
    } else {
        code = rpcrt_ctx_fail(ctx, code, "%s", rpcrt_call_message(call));
        details = rpcrt_call_details(call, &size);
        if (details != NULL) {
            /* If the details can't be copied, the call still fails with the
             * original code. */
            if (rpcrt_ctx_set_details(ctx, details, size) != RPCRT_OK) {
                code = rpcrt_call_code(call);
            }
        }
    }
    rpcrt_call_free(call);
    rpcrt_ctx_finish(ctx, code);
}

static void
forward_metadata(void *arg, const char *key, const char *value, size_t size)
{
    struct forwarded *forwarded = arg;

    if (forwarded->code == RPCRT_OK) {
        forwarded->code =
            rpcrt_call_set_metadata(forwarded->call, key, value, size);
    }
}

static void
forward_values(void *arg, const char *key, const char *value, size_t size)
{
    struct forwarded *forwarded = arg;

    for (size_t i = 0; forwarded->code == RPCRT_OK; i++) {
        value = rpcrt_ctx_metadata_at(forwarded->ctx, key, i, &size);
        if (value == NULL) {
            return;
        }
        forwarded->code =
            i == 0 ? rpcrt_call_set_metadata(forwarded->call, key, value, size)
                   : rpcrt_call_add_metadata(forwarded->call, key, value, size);
    }
}

static void
measure_values(void *arg, const char *key, const char *value, size_t size)
{
    struct forwarded *forwarded = arg;
    size_t n = 1;

    (void)value;
    while (rpcrt_ctx_metadata_at(forwarded->ctx, key, n, NULL) != NULL) {
        n++;
    }
    forwarded->n_values += n;
    /* Count the key twice: with its values, and with their ends. */
    forwarded->size += 2 * (4 + strlen(key)) + size + 2 * n;
}

/* Copy the request's metadata. Near the limits, leave each key's values joined,
 * which takes less space, so that the call still fits. */
static void
forward_all_metadata(struct forwarded *forwarded)
{
    bool fits;

    rpcrt_ctx_each_metadata(forwarded->ctx, measure_values, forwarded);
    fits = forwarded->n_values <= RPCRT_METADATA_ENTRIES_MAX - OWN_ENTRIES &&
           forwarded->size <= RPCRT_METADATA_BYTES_MAX - OWN_BYTES;
    rpcrt_ctx_each_metadata(
        forwarded->ctx, fits ? forward_values : forward_metadata, forwarded);
}

static enum rpcrt_code
forward(struct rpcrt_actors *actors, struct rpcrt__actor_call *client,
        unsigned shard)
{
    struct rpcrt_ctx *ctx = client->ctx;
    const struct rpcrt__peer *owner = NULL;
    struct forwarded forwarded = {.ctx = ctx};
    char caller[RPCRT__CALLER_SIZE];

    if (rpcrt_ctx_metadata(ctx, RPCRT__FORWARDED, NULL) == NULL) {
        pthread_mutex_lock(&actors->lock);
        owner = rpcrt__node_get(actors, actors->shards[shard].owner);
        pthread_mutex_unlock(&actors->lock);
    }
    if (owner == NULL) {
        return rpcrt_ctx_refuse_retry_after(
            ctx, RPCRT_UNAVAILABLE, RETRY_MS,
            "no process hosts this actor at the moment: retry the call");
    }
    if (rpcrt_call_new(owner->channel, 0, &forwarded.call) != RPCRT_OK) {
        return rpcrt_ctx_no_memory(ctx);
    }
    rpcrt_call_set_parent(forwarded.call, ctx);
    forward_all_metadata(&forwarded);
    rpcrt__once_caller(actors, ctx, caller);
    forward_metadata(&forwarded, RPCRT__FORWARDED, caller, sizeof caller - 1);
    if (forwarded.code != RPCRT_OK) {
        (void)rpcrt_ctx_fail(
            ctx, forwarded.code,
            "can't forward the call to the actor's process: %s",
            rpcrt_last_error());
        rpcrt_call_free(forwarded.call);
        return forwarded.code;
    }
    rpcrt_call_start(forwarded.call, client->method, client->request, on_reply,
                     client);
    return RPCRT_LATER;
}

/* -- delivery to a local mailbox ------------------------------------------- */

static struct rpcrt__message *
message_of(const struct rpcrt__actor_host *host,
           struct rpcrt__actor_call *client, const char *key)
{
    Rpcrt__Actor__V1__Address to = RPCRT__ACTOR__V1__ADDRESS__INIT;
    rpcrt__envelope envelope = RPCRT__ACTOR__V1__MESSAGE__INIT;
    const char *parent = rpcrt_ctx_metadata(client->ctx, "traceparent", NULL);
    struct rpcrt__message *message;

    to.service = host->type->service->name;
    to.key = key;
    envelope.to = &to;
    envelope.method = strrchr(client->method->path, '/') + 1;
    envelope.call_id = rpcrt_ctx_call_id(client->ctx);
    envelope.traceparent = parent == NULL ? "" : parent;
    message = rpcrt__message_new(&envelope);
    if (message != NULL) {
        message->client = client;
        message->size += rpcrt__packed_size(client->request);
    }
    return message;
}

static enum rpcrt_code
take(struct rpcrt__actor_host *host, struct rpcrt__actor_call *client,
     const char *key)
{
    struct rpcrt_actors *actors = host->actors;
    unsigned shard = rpcrt__shard_of(host->type->service->name, key);
    uint32_t unsent_max = actors->options.unsent_max;
    struct rpcrt__message *message;
    enum rpcrt_code code = RPCRT_OK;
    bool here, busy;

    pthread_mutex_lock(&actors->lock);
    while (code == RPCRT_OK && actors->starting) {
        code = rpcrt_ctx_wait(client->ctx, &actors->changed, &actors->lock);
    }
    here = actors->shards[shard].fence != 0;
    busy = actors->n_unsent >= (unsent_max == 0 ? UNSENT_MAX : unsent_max);
    pthread_mutex_unlock(&actors->lock);
    if (code != RPCRT_OK) {
        return code;
    }
    if (!here) {
        return forward(actors, client, shard);
    }
    if (busy) {
        return rpcrt_ctx_refuse_retry_after(
            client->ctx, RPCRT_RESOURCE_EXHAUSTED, RETRY_MS,
            "too many messages of this process are waiting for delivery "
            "(unsent_max)");
    }
    code = rpcrt__once_begin(host, client, key);
    if (code != RPCRT_OK) {
        return code;
    }
    message = message_of(host, client, key);
    if (message == NULL) {
        return rpcrt_ctx_no_memory(client->ctx);
    }
    pthread_mutex_lock(&actors->lock);
    rpcrt__mailbox_put(actors, message);
    rpcrt__actors_unlock_and_reply(actors);
    return RPCRT_LATER;
}

/* Handle a client's call of any method of any actor type. The method is found
 * by the call's path. */
static enum rpcrt_code
on_call(const void *table, void *self, struct rpcrt_ctx *ctx,
        const ProtobufCMessage *request, ProtobufCMessage *reply)
{
    struct rpcrt__actor_host *host = self;
    const struct rpcrt_service *service = host->type->service;
    const char *key = rpcrt_ctx_metadata(ctx, RPCRT_ACTOR_KEY, NULL);
    const char *name = strrchr(rpcrt_ctx_method(ctx), '/') + 1;
    struct rpcrt__actor_call *client;

    (void)table;
    if (!rpcrt__actor_key_ok(key)) {
        return rpcrt_ctx_fail(ctx, RPCRT_INVALID_ARGUMENT,
                              "the metadata \"" RPCRT_ACTOR_KEY
                              "\" must name an actor: 1 to %u printable ASCII "
                              "characters",
                              RPCRT_ACTOR_KEY_MAX);
    }
    client = rpcrt_ctx_alloc(ctx, sizeof *client);
    if (client == NULL) {
        return rpcrt_ctx_no_memory(ctx);
    }
    client->ctx = ctx;
    client->cause = RPCRT__CAUSE_OTHER;
    client->method = &service->methods[rpcrt__method_find(service, name)];
    client->request = request;
    client->reply = reply;
    rpcrt__list_init(&client->node);
    return take(host, client, key);
}

enum rpcrt_code
rpcrt__ingress_serve(struct rpcrt__actor_host *host)
{
    const struct rpcrt_service *service = host->type->service;
    size_t i;

    host->glue = rpcrt__calloc(service->n_methods + 1, sizeof *host->glue);
    if (host->glue == NULL) {
        return RPCRT_RESOURCE_EXHAUSTED;
    }
    for (i = 0; i < service->n_methods; i++) {
        host->glue[i] = on_call;
    }
    return rpcrt_server_add(host->actors->options.server, service, host->glue,
                            host, host);
}

/* -- messages from other processes ----------------------------------------- */

/* Return true if `given` equals the non-empty `secret`. The comparison takes
 * constant time for a given length. */
static bool
secret_matches(const char *given, const char *secret)
{
    unsigned char differs = 0;
    size_t i;

    if (given == NULL || strlen(given) != strlen(secret) || *secret == '\0') {
        return false;
    }
    for (i = 0; secret[i] != '\0'; i++) {
        differs |= (unsigned char)(given[i] ^ secret[i]);
    }
    return differs == 0;
}

static enum rpcrt_code
deliver(void *self, struct rpcrt_ctx *ctx,
        const Rpcrt__Actor__V1__Message *request,
        Rpcrt__Actor__V1__Delivered *reply)
{
    struct rpcrt_actors *actors = self;
    struct rpcrt__message *message;

    (void)reply;
    if (!secret_matches(rpcrt_ctx_metadata(ctx, RPCRT__NODE_SECRET, NULL),
                        atomic_load(&actors->secret))) {
        return rpcrt_ctx_fail(
            ctx, RPCRT_PERMISSION_DENIED,
            "only " RPCRT__SAYS_NOT_A_MEMBER "%s' may call this", actors->name);
    }
    if (request->to == NULL || request->from == NULL ||
        !rpcrt__actor_key_ok(request->to->key)) {
        return rpcrt_ctx_fail(ctx, RPCRT_INVALID_ARGUMENT,
                              "a message has a receiver and a sender");
    }
    message = rpcrt__message_new(request);
    if (message == NULL) {
        return rpcrt_ctx_no_memory(ctx);
    }
    message->peer = ctx;
    pthread_mutex_lock(&actors->lock);
    rpcrt__mailbox_put(actors, message);
    rpcrt__actors_unlock_and_reply(actors);
    return RPCRT_LATER;
}

enum rpcrt_code
rpcrt__ingress_serve_node(struct rpcrt_actors *actors)
{
    static const struct actor_node_service handlers = {.deliver = deliver};

    return actor_node_serve(actors->options.server, &handlers, actors);
}
