/* Keep a durable counter for each key. Call host_views() between
 * rpcrt_actors_new() and rpcrt_server_listen(). */
#include "notes.actor.h"
#include <rpcrt/actor.h>

static enum rpcrt_code
add(struct rpcrt_actor *actor, Count *state, const Count *request, Count *reply)
{
    if (request->n > UINT64_MAX - state->n) {
        return rpcrt_actor_refuse(actor, RPCRT_OUT_OF_RANGE, "OVERFLOW",
                                  "%s is full", rpcrt_actor_key(actor));
    }
    state->n += request->n;
    reply->n = state->n;
    return RPCRT_OK; /* commits the state */
}

enum rpcrt_code
host_views(struct rpcrt_actors *actors)
{
    static const struct views_actor views = {.add = add};
    static const struct rpcrt_actor_options options = {.durable = true};

    return views_host(actors, &views, &options, nullptr);
}
