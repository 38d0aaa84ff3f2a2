/*
 * What a callback does. "Own" is the callback's channel, call or server, and
 * "other" is one that has nothing to do with it.
 */
#include "trial.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define ANY_CODE (~0u)

static struct {
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;
    struct rpcrt_queue *queue;
    struct rpcrt_server *server;
    struct rpcrt_actors *actors;
    struct rpcrt_channel *store;
    struct rpcrt_ctx *parked; /* the server's side of `call` */
    atomic_bool has_ended;    /* the callback of `call` has returned */
} other;

static struct rpcrt_call *started; /* by the action */
static bool expects_refusal;
static sem_t completed, running, refused;

void
actions_init(void)
{
    sem_init(&completed, 0, 0);
    sem_init(&running, 0, 0);
    sem_init(&refused, 0, 0);
}

void
actions_prepare(void)
{
    if (trial.action->prepare != NULL) {
        trial.action->prepare();
    }
}

void
actions_log(void *arg, enum rpcrt_log_level level, const char *line)
{
    (void)arg, (void)level;
    if (strstr(line, "rpcrt_server_free() does nothing") != NULL) {
        stage(line);
        sem_post(&refused);
    }
}

void
actions_check(void)
{
    if (started != NULL) {
        stage("waiting for the action's call");
        take(&completed);
    }
    if (expects_refusal) {
        stage("waiting for the refusal in the log");
        take(&refused);
    }
    if (other.parked != NULL && plain_say_take(other.call, NULL) != RPCRT_OK) {
        fail("the finished call", rpcrt_call_message(other.call));
    }
}

void
actions_end(void)
{
    FREE(call, started);
    FREE(call, other.call);
    FREE(queue, other.queue);
    FREE(channel, other.channel);
    FREE(server, other.server);
    FREE(actors, other.actors);
    FREE(channel, other.store);
}

/* -- preparations ---------------------------------------------------------- */

static const char *
backend(void)
{
    return healthy(trial.route->other);
}

static void
note_end(struct rpcrt_call *call, void *arg)
{
    (void)call, (void)arg;
    other.has_ended = true;
}

static void
with_backend(void)
{
    (void)backend();
}

static void
with_channel(void)
{
    other.channel = connected(backend());
}

static void
with_twin(void)
{
    other.channel = new_channel(own.address);
    round_trip(other.channel, ANY_CODE);
}

static void
with_held_call(void)
{
    with_channel();
    other.call = new_call(other.channel);
    plain_say_start(other.call, text("hold"), note_end, NULL);
}

static void
with_queue(void)
{
    with_channel();
    MUST(rpcrt_queue_new(&other.queue));
    other.call = new_call(other.channel);
    plain_say_start(other.call, text("hi"), rpcrt_queue_done, other.queue);
}

static void
serve_and_connect(enum transport transport)
{
    char address[RPCRT_ADDRESS_SIZE];

    other.server = plain_server(transport);
    listen_at(other.server, transport, address);
    other.channel = connected(address);
}

static void
with_server(void)
{
    serve_and_connect(trial.route->other);
}

static void
with_tls_server(void)
{
    serve_and_connect(TLS);
}

static void
with_parked_call(void)
{
    with_server();
    other.call = new_call(other.channel);
    plain_say_start(other.call, text("park"), NULL, NULL);
    other.parked = await_parked();
}

/* Leave a durable actor loaded, so that the free has to hand it over. */
static void
with_actors(void)
{
    char address[RPCRT_ADDRESS_SIZE];

    other.store = new_channel(shared.store);
    other.server = plain_server(trial.route->other);
    other.actors = turns_host(other.server, other.store, false);
    listen_at(other.server, trial.route->other, address);
    MUST(rpcrt_actors_start(other.actors, address));
    other.channel = new_channel(address);
    other.call = new_call(other.channel);
    turns_poke(other.call);
    if (cell_poke_take(other.call, NULL) != RPCRT_OK) {
        fail("the other actor", rpcrt_call_message(other.call));
    }
}

/* -- starting and waiting -------------------------------------------------- */

static void
note_completion(struct rpcrt_call *call, void *arg)
{
    (void)call, (void)arg;
    sem_post(&completed);
}

static void
start(struct rpcrt_call *call)
{
    started = call;
    plain_say_start(call, text("hi"), note_completion, NULL);
}

static void
start_other(void)
{
    start(new_call(other.channel));
}

static void
start_new(void)
{
    other.channel = new_channel(backend());
    start_other();
}

static void
start_own(void)
{
    start(new_call(own.channel));
}

static void
restart(void)
{
    struct rpcrt_call *call = own.call;

    own.call = NULL;
    start(call);
}

static void
wait_other(void)
{
    round_trip(other.channel, BIT(RPCRT_FAILED_PRECONDITION));
}

static void
wait_new(void)
{
    other.channel = new_channel(backend());
    wait_other();
    FREE(channel, other.channel);
}

static void
wait_twin(void)
{
    round_trip(other.channel, ANY_CODE);
}

static void
wait_own(void)
{
    round_trip(own.channel, ANY_CODE);
}

static void
wait_queue(void)
{
    enum rpcrt_code code = rpcrt_queue_wait_all(other.queue, RPCRT_FOREVER);

    if (code != RPCRT_OK && code != RPCRT_FAILED_PRECONDITION) {
        fail("rpcrt_queue_wait_all()", rpcrt_code_name(code));
    }
}

/* -- ending calls and channels --------------------------------------------- */

static void
cancel_other(void)
{
    rpcrt_call_cancel(other.call);
}

static void
finish_other(void)
{
    rpcrt_ctx_finish(other.parked, RPCRT_OK);
}

static void
free_other_call(void)
{
    FREE(call, other.call);
}

static void
free_own_call(void)
{
    FREE(call, own.call);
}

static void
free_own(void)
{
    FREE(channel, own.channel);
}

static void
free_other(void)
{
    FREE(channel, other.channel);
}

static void
free_both(void)
{
    free_own();
    free_other();
}

static void
fail_over(void)
{
    free_own_call();
    free_own();
    start_new();
}

/* Released programs free their callbacks' data as soon as the free returns. */
static void
free_busy_other(void)
{
    free_other();
    if (!other.has_ended) {
        fail("rpcrt_channel_free()", "returned before its channel's callback");
    }
}

/* Stay in the callback, so that a free that doesn't wait returns first. */
static void
end_slowly(struct rpcrt_call *call, void *arg)
{
    sem_post(&running);
    sleep_ms(50);
    note_end(call, arg);
}

/* The free also waits for a callback that has already begun. */
static void
free_running_other(void)
{
    other.call = new_call(other.channel);
    plain_say_start(other.call, text("hi"), end_slowly, NULL);
    rpcrt_queue_send_held();
    take(&running);
    free_busy_other();
}

/* -- servers and actors ---------------------------------------------------- */

static void
new_server(void)
{
    char address[RPCRT_ADDRESS_SIZE];

    other.server = plain_server(trial.route->other);
    listen_at(other.server, trial.route->other, address);
}

static void
listen_own(void)
{
    char address[RPCRT_ADDRESS_SIZE];

    listen_at(own.server, trial.route->own, address);
}

static void
stop_own(void)
{
    rpcrt_server_stop(own.server);
}

static void
stats_own(void)
{
    struct rpcrt_server_stats stats;

    rpcrt_server_get_stats(own.server, &stats);
}

static void
reload_own(void)
{
    MUST(rpcrt_server_reload_tls(own.server));
}

static void
reload_other(void)
{
    MUST(rpcrt_server_reload_tls(other.server));
    MUST(rpcrt_channel_reload_tls(other.channel));
}

static void
drain_other(void)
{
    (void)rpcrt_server_drain(other.server, 100);
}

static void
free_other_server(void)
{
    FREE(server, other.server);
}

static void
free_other_actors(void)
{
    FREE(server, other.server);
    FREE(actors, other.actors);
}

/* These two must be refused, so the pointers stay for the real frees. */
static void
free_own_server(void)
{
    expects_refusal = true;
    rpcrt_server_free(own.server);
}

static void
free_own_actors(void)
{
    rpcrt_actors_free(own.actors);
}

static void
leave(void)
{
    exit(0);
}

/* clang-format off */
const struct action actions[] = {
    {"nothing",            NULL,             NULL,               0, 0},
    {"exit",               NULL,             leave,              0, 0},
    {"start-other",        with_channel,     start_other,        LIBRARY, OTHER},
    {"start-new",          with_backend,     start_new,          LIBRARY, OTHER},
    {"start-own",          NULL,             start_own,          OWN_CHANNEL | RESTARTS | ALIVE, 0},
    {"restart",            NULL,             restart,            RESTARTS | ALIVE, 0},
    {"wait-other",         with_channel,     wait_other,         WAITS, OTHER},
    {"wait-new",           with_backend,     wait_new,           WAITS, OTHER},
    {"wait-twin",          with_twin,        wait_twin,          WAITS | TWIN, 0},
    {"wait-own",           NULL,             wait_own,           OWN_CHANNEL | ALIVE, 0},
    {"wait-queue",         with_queue,       wait_queue,         WAITS, OTHER},
    {"cancel-other",       with_held_call,   cancel_other,       LIBRARY, OTHER},
    {"finish-other",       with_parked_call, finish_other,       LIBRARY, OTHER},
    {"free-other-call",    with_held_call,   free_other_call,    FREES_CALLS, OTHER},
    {"free-own-call",      NULL,             free_own_call,      OWN_CALL, 0},
    {"free-own",           NULL,             free_own,           OWN_CHANNEL | ALIVE, 0},
    {"free-other",         with_channel,     free_other,         WAITS, OTHER},
    {"free-busy-other",    with_held_call,   free_busy_other,    WAITS, OTHER},
    {"free-running-other", with_channel,     free_running_other, WAITS | NATIVE_OTHER, OTHER},
    {"free-both",          with_channel,     free_both,          OWN_CHANNEL | ALIVE, OTHER},
    {"fail-over",          with_backend,     fail_over,          OWN_CHANNEL | ALIVE, OTHER},
    {"new-server",         NULL,             new_server,         WAITS, OTHER},
    {"listen-own",         NULL,             listen_own,         OWN_SERVER | ALIVE, 0},
    {"stop-own",           NULL,             stop_own,           OWN_SERVER | ALIVE, 0},
    {"stats-own",          NULL,             stats_own,          OWN_SERVER | ALIVE, 0},
    {"reload-own",         NULL,             reload_own,         OWN_SERVER | ALIVE, OWN_TLS},
    {"reload-other",       with_tls_server,  reload_other,       LIBRARY, 0},
    {"drain-other",        with_server,      drain_other,        WAITS, OTHER},
    {"free-other-server",  with_server,      free_other_server,  WAITS, OTHER},
    {"free-own-server",    NULL,             free_own_server,    FOR_A_CALL | ALIVE, 0},
    {"free-other-actors",  with_actors,      free_other_actors,  WAITS | NO_TURN, STORE},
    {"free-own-actors",    NULL,             free_own_actors,    IN_A_TURN, 0},
};
/* clang-format on */

const size_t n_actions = COUNT(actions);
