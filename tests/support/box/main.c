/*
 * box KEY METHOD [IDEMPOTENCY-KEY]: hosts the actors of box.proto for one call, so
 * each call finds only what is in the store at ipc://kv. Reads the packed request
 * from stdin, and writes the packed reply to stdout. It must also compile with
 * released versions.
 */
#include "actors/box.actor.h"

#include <rpcrt/dynamic.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <string.h>

#define ADDRESS "inproc://box"

static enum rpcrt_code
set(struct rpcrt_actor *actor, Test__Box__State *state,
    const Test__Box__State *request, Test__Box__State *reply)
{
    (void)actor, (void)reply;
    *state = *request;
    return RPCRT_OK;
}

static enum rpcrt_code
get(struct rpcrt_actor *actor, Test__Box__State *state,
    const Test__Box__State *request, Test__Box__State *reply)
{
    (void)actor, (void)request;
    *reply = *state;
    return RPCRT_OK;
}

static enum rpcrt_code
fill(struct rpcrt_actor *actor, Test__Box__State *state,
     const Test__Box__Contents *request, Test__Box__State *reply)
{
    state->name = rpcrt_actor_format(actor, "%s%s", state->name, request->name);
    *reply = *state;
    return RPCRT_OK;
}

/* Reply after a round trip to the other box, which has then stored its watcher. */
static enum rpcrt_code
watch(struct rpcrt_actor *actor, Test__Box__State *state,
      const Test__Box__State *request, Test__Box__State *reply)
{
    (void)state, (void)reply;
    rpcrt_actor_watch(actor, "test.box.Box", request->name);
    box_get_ask(actor, request->name, request, 0);
    return rpcrt_actor_later(actor, "");
}

static enum rpcrt_code
on_get(struct rpcrt_actor *actor, Test__Box__State *state,
       const Test__Box__State *other)
{
    (void)other;
    box_watch_answer(actor, "", state);
    return RPCRT_OK;
}

static enum rpcrt_code
end(struct rpcrt_actor *actor, Test__Box__State *state,
    const Test__Box__State *request, Test__Box__State *reply)
{
    (void)state, (void)request, (void)reply;
    rpcrt_actor_end(actor);
    return RPCRT_OK;
}

static enum rpcrt_code
on_end(struct rpcrt_actor *actor, Test__Box__State *state)
{
    (void)actor;
    state->name = "notified";
    return RPCRT_OK;
}

static const struct rpcrt_method *
method_find(const char *name)
{
    const struct rpcrt_service *service = &box_rpc;

    for (size_t i = 0; i < service->n_methods; i++) {
        if (strcmp(strrchr(service->methods[i].path, '/') + 1, name) == 0) {
            return &service->methods[i];
        }
    }
    return NULL;
}

static bool
relay(struct rpcrt_call *call, const struct rpcrt_method *method)
{
    uint8_t bytes[4096];
    size_t size = fread(bytes, 1, sizeof bytes, stdin);
    ProtobufCMessage *request =
        protobuf_c_message_unpack(method->request, NULL, size, bytes);
    const ProtobufCMessage *reply;
    enum rpcrt_code code =
        request == NULL ? RPCRT_INVALID_ARGUMENT
                        : rpcrt_call_unary(call, method, request, &reply);

    protobuf_c_message_free_unpacked(request, NULL);
    if (code != RPCRT_OK) {
        (void)fprintf(stderr, "box: %s: %s\n", rpcrt_code_name(code),
                      rpcrt_call_message(call));
        return false;
    }
    size = protobuf_c_message_get_packed_size(reply);
    return size <= sizeof bytes &&
           fwrite(bytes, 1, protobuf_c_message_pack(reply, bytes), stdout) ==
               size;
}

int
main(int argc, char **argv)
{
    static const struct box_actor boxes = {.set = set,
                                           .get = get,
                                           .watch = watch,
                                           .close = end,
                                           .fill = fill,
                                           .on_box_get = on_get,
                                           .on_end = on_end};
    static const struct rpcrt_actor_options durable = {.durable = true};
    const struct rpcrt_method *method =
        argc == 3 || argc == 4 ? method_find(argv[2]) : NULL;
    struct rpcrt_actors_options options = {.name = "boxes"};
    struct rpcrt_actors *actors = NULL;
    struct rpcrt_channel *channel = NULL;
    struct rpcrt_call *call = NULL;
    bool ok = false;

    if (method == NULL) {
        (void)fputs("usage: box KEY METHOD [IDEMPOTENCY-KEY]\n", stderr);
        return 2;
    }
    if (rpcrt_channel_new("ipc://kv", NULL, &options.store) != RPCRT_OK ||
        rpcrt_server_new(NULL, &options.server) != RPCRT_OK ||
        rpcrt_actors_new(&options, &actors) != RPCRT_OK ||
        box_host(actors, &boxes, &durable, NULL) != RPCRT_OK ||
        rpcrt_server_listen(options.server, ADDRESS, NULL) != RPCRT_OK ||
        rpcrt_actors_start(actors, ADDRESS) != RPCRT_OK ||
        rpcrt_channel_new(ADDRESS, NULL, &channel) != RPCRT_OK ||
        rpcrt_call_new(channel, 60000, &call) != RPCRT_OK ||
        rpcrt_call_set_metadata_text(call, RPCRT_ACTOR_KEY, argv[1]) !=
            RPCRT_OK ||
        (argc == 4 && rpcrt_call_set_metadata_text(call, "idempotency-key",
                                                   argv[3]) != RPCRT_OK)) {
        (void)fprintf(stderr, "box: %s\n", rpcrt_last_error());
    } else {
        ok = relay(call, method);
    }
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
    rpcrt_server_free(options.server);
    rpcrt_actors_free(actors);
    rpcrt_channel_free(options.store);
    return ok ? 0 : 1;
}
