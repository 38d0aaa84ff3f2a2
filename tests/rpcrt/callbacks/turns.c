/*
 * An actor type with every kind of turn. A poke leads to the one that the case
 * is about.
 */
#include "actors/callbacks.actor.h"
#include "trial.h"

#include <stdio.h>
#include <time.h>
#include <unistd.h>

static enum rpcrt_code
poke(struct rpcrt_actor *actor, Test__Callbacks__Text *state,
     const Test__Callbacks__Text *request, Test__Callbacks__Text *reply)
{
    (void)reply;
    state->text = request->text; /* Give a durable turn something to commit. */
    if (rpcrt_actor_self(actor) == NULL) { /* It belongs to an action. */
        return RPCRT_OK;
    }
    switch (trial.place->hook) {
    case ON_TURN_REPLY:
        cell_ping_ask(actor, "second", request, NEVER_MS);
        break;
    case ON_TURN_TIMER:
        cell_ring_after(actor, 1, request);
        break;
    case ON_TURN_END:
        rpcrt_actor_watch(actor, cell_rpc.name, "second");
        cell_ping_tell(actor, "second", request);
        break;
    case ON_TURN_LOG:
        return RPCRT_INTERNAL;
    default:
        at(ON_TURN);
    }
    return RPCRT_OK;
}

static enum rpcrt_code
ping(struct rpcrt_actor *actor, Test__Callbacks__Text *state,
     const Test__Callbacks__Text *request, Test__Callbacks__Text *reply)
{
    (void)state, (void)request, (void)reply;
    if (trial.place->hook == ON_TURN_END) {
        rpcrt_actor_end(actor);
    }
    return RPCRT_OK;
}

static enum rpcrt_code
ring(struct rpcrt_actor *actor, Test__Callbacks__Text *state,
     const Test__Callbacks__Text *request, Test__Callbacks__Text *reply)
{
    (void)actor, (void)state, (void)request, (void)reply;
    at(ON_TURN_TIMER);
    return RPCRT_OK;
}

static enum rpcrt_code
on_ping(struct rpcrt_actor *actor, Test__Callbacks__Text *state,
        const Test__Callbacks__Text *reply)
{
    (void)actor, (void)state, (void)reply;
    at(ON_TURN_REPLY);
    return RPCRT_OK;
}

static enum rpcrt_code
on_end(struct rpcrt_actor *actor, Test__Callbacks__Text *state)
{
    (void)actor, (void)state;
    at(ON_TURN_END);
    return RPCRT_OK;
}

/* The failed poke is the only error. */
static void
on_log(void *arg, enum rpcrt_log_level level, const char *line)
{
    (void)arg, (void)line;
    if (level == RPCRT_LOG_ERROR) {
        at(ON_TURN_LOG);
    }
}

struct rpcrt_actors *
turns_host(struct rpcrt_server *server, struct rpcrt_channel *store,
           bool is_own)
{
    static const struct cell_actor turns = {.poke = poke,
                                            .ping = ping,
                                            .ring = ring,
                                            .on_cell_ping = on_ping,
                                            .on_end = on_end};
    const bool fails = is_own && trial.place->hook == ON_TURN_LOG;
    const struct rpcrt_actor_options type = {.durable = store != NULL,
                                             .tries_max = fails ? 1 : 0};
    char name[64];
    const struct rpcrt_actors_options options = {.name = name,
                                                 .server = server,
                                                 .store = store,
                                                 .tls = &shared.client_tls,
                                                 .lease_ms = 600000,
                                                 .log = is_own ? on_log : NULL};
    struct rpcrt_actors *actors;

    /* All cases share the store, and process ids repeat in a long run. */
    (void)snprintf(name, sizeof name, "%s-%ld-%lld", is_own ? "own" : "other",
                   (long)getpid(), (long long)time(NULL));
    MUST(rpcrt_actors_new(&options, &actors));
    MUST(cell_host(actors, &turns, &type, is_own ? &own : NULL));
    return actors;
}

void
turns_poke(struct rpcrt_call *call)
{
    MUST(rpcrt_call_set_metadata_text(call, RPCRT_ACTOR_KEY, "first"));
    cell_poke_start(call, text("hi"), NULL, NULL);
}
