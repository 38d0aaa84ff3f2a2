/*
 * What actors ask another system, here a plain server.
 */
#include "tests/rpcrt/actor/actors/system.h"

#include "actors/account.server.h"

#include <rpcrt/trace.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define BANK "inproc://actors/bank"
#define NODE "inproc://actors/asks-the-bank"
#define TRACE "4bf92f3577b34da6a3ce929d0e0e4736"

struct asked {
    struct rpcrt_server *bank;
    struct rpcrt_channel *to_bank;
    struct rpcrt_server *server;
    struct rpcrt_actors *actors;
    struct rpcrt_channel *store;
    struct rpcrt_channel *channel;
    struct stack *stack; /* NULL: the actors are in memory alone */
    atomic_uint n_tries;
    unsigned n_away;  /* of them, those that are to come again */
    atomic_bool held; /* tries last until it is false */
    char trace[RPCRT_TRACEPARENT_SIZE]; /* of the last try */
    char once[100];                     /* and its idempotency key */
};

/* Refuses one try for good. */
static enum rpcrt_code
pay(void *self, struct rpcrt_ctx *ctx, const Test__Actors__PayRequest *request,
    Test__Actors__AccountState *reply)
{
    struct asked *asked = self;
    struct rpcrt_trace trace;

    (void)request, (void)reply;
    if (rpcrt_ctx_trace(ctx, &trace)) {
        rpcrt_trace_format(&trace, asked->trace);
    }
    (void)snprintf(asked->once, sizeof asked->once, "%s",
                   rpcrt_ctx_metadata(ctx, "idempotency-key", NULL));
    atomic_fetch_add(&asked->n_tries, 1);
    while (atomic_load(&asked->held)) {
        (void)usleep(1000);
    }
    return atomic_load(&asked->n_tries) <= asked->n_away
               ? rpcrt_ctx_fail(ctx, RPCRT_UNAVAILABLE, "come again")
               : rpcrt_ctx_fail(ctx, RPCRT_UNAUTHENTICATED, "who are you?");
}

static void
actors_open(struct asked *asked)
{
    static const struct rpcrt_actor_options durable = {.durable = true};
    struct rpcrt_actors_options options = {
        .name = "test", .store_token = "owner", .lease_ms = 1000};

    if (asked->stack != NULL) {
        cr_assert_eq(rpcrt_channel_new(stack_address(asked->stack, STACK_KV),
                                       NULL, &asked->store),
                     RPCRT_OK);
    }
    options.store = asked->store;
    cr_assert_eq(rpcrt_server_new(NULL, &asked->server), RPCRT_OK);
    options.server = asked->server;
    cr_assert_eq(rpcrt_actors_new(&options, &asked->actors), RPCRT_OK);
    cr_assert_eq(rpcrt_actors_connect(asked->actors, "test.actors.Account",
                                      asked->to_bank),
                 RPCRT_OK);
    cr_assert_eq(account_host(asked->actors, &accounts,
                              asked->stack == NULL ? NULL : &durable, NULL),
                 RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(asked->server, NODE, NULL), RPCRT_OK);
    cr_assert_eq(rpcrt_actors_start(asked->actors, NODE), RPCRT_OK);
    cr_assert_eq(rpcrt_channel_new(NODE, NULL, &asked->channel), RPCRT_OK);
}

static void
actors_close(struct asked *asked)
{
    rpcrt_channel_free(asked->channel);
    (void)rpcrt_server_drain(asked->server, 5000);
    rpcrt_server_free(asked->server);
    rpcrt_actors_free(asked->actors);
    rpcrt_channel_free(asked->store);
}

static void
asked_open(struct asked *asked, struct stack *stack)
{
    static const struct account_service handlers = {.pay = pay};
    static struct rpcrt_tracer tracer;
    const struct rpcrt_client_interceptor traced = rpcrt_tracer_client(&tracer);

    *asked = (struct asked){.stack = stack, .n_away = 2};
    cr_assert_eq(rpcrt_server_new(NULL, &asked->bank), RPCRT_OK);
    cr_assert_eq(account_serve(asked->bank, &handlers, asked), RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(asked->bank, BANK, NULL), RPCRT_OK);
    cr_assert_eq(rpcrt_channel_new(BANK, NULL, &asked->to_bank), RPCRT_OK);
    cr_assert_eq(rpcrt_channel_add_interceptor(asked->to_bank, &traced),
                 RPCRT_OK);
    actors_open(asked);
}

static void
asked_close(struct asked *asked)
{
    actors_close(asked);
    rpcrt_channel_free(asked->to_bank);
    rpcrt_server_free(asked->bank);
}

#define ASKED(...) OPEN(asked, __VA_ARGS__)

Test(elsewhere, a_call_is_repeated_until_its_answer_is_final, .timeout = 30)
{
    Test__Actors__SendRequest request = TEST__ACTORS__SEND_REQUEST__INIT;

    ASKED(asked, NULL);
    request.to = "ben";
    request.count = 1;
    request.ask = true;
    cr_assert_eq(account_do_send(asked.channel, "ada", &request), RPCRT_OK);
    cr_expect_str_eq(account_notes(asked.channel, "ada", 1),
                     "UNAUTHENTICATED, maybe done");
    cr_expect_eq(atomic_load(&asked.n_tries), 3);
}

/* What a client's call leads to can be found by its trace, also when calls get spans
 * of their own. */
Test(elsewhere, a_call_is_a_part_of_its_causes_trace, .timeout = 30)
{
    Test__Actors__SendRequest request = TEST__ACTORS__SEND_REQUEST__INIT;
    const Test__Actors__AccountState *reply;
    struct rpcrt_call *call;

    ASKED(asked, NULL);
    request.to = "ben";
    request.count = 1;
    request.ask = true;
    call = actor_call(asked.channel, "ada", 5000);
    cr_assert_eq(rpcrt_call_set_metadata_text(
                     call, "traceparent", "00-" TRACE "-00f067aa0ba902b7-01"),
                 RPCRT_OK);
    cr_assert_eq(account_send(call, &request, &reply), RPCRT_OK);
    rpcrt_call_free(call);
    (void)account_notes(asked.channel, "ada", 1);
    cr_expect_eq(strncmp(asked.trace, "00-" TRACE, 35), 0, "%s", asked.trace);
}

/* Have an actor ask the bank; the time for an answer is short. */
static void
ask_for(const struct asked *asked, uint32_t timeout_ms)
{
    Test__Actors__SendRequest request = TEST__ACTORS__SEND_REQUEST__INIT;

    request.to = "ben";
    request.count = 1;
    request.ask = true;
    request.timeout_ms = timeout_ms;
    cr_assert_eq(account_do_send(asked->channel, "ada", &request), RPCRT_OK);
    while (atomic_load(&asked->n_tries) == 0) {
        (void)usleep(1000);
    }
}

/* Who is told that there is no answer in time knows that it may have been done. */
Test(elsewhere, a_call_without_an_answer_in_time_may_be_done, .timeout = 30)
{
    MEMORY_STORE(stack, "inproc");

    ASKED(asked, stack);
    atomic_store(&asked.held, true);
    ask_for(&asked, 1000);
    cr_expect_str_eq(account_notes(asked.channel, "ada", 1),
                     "DEADLINE_EXCEEDED, maybe done");
    atomic_store(&asked.held, false);
}

/* A question whose time was over before a process took it up is not asked any more. */
Test(elsewhere, nothing_is_asked_late_after_a_restart, .timeout = 30)
{
    MEMORY_STORE(stack, "inproc");
    unsigned n_tries;

    ASKED(asked, stack);
    asked.n_away = 1000000;
    ask_for(&asked, 2000);
    actors_close(&asked);
    n_tries = atomic_load(&asked.n_tries);
    (void)usleep(2000000);
    actors_open(&asked);
    cr_expect_str_eq(account_notes(asked.channel, "ada", 1),
                     "DEADLINE_EXCEEDED, maybe done");
    cr_expect_eq(atomic_load(&asked.n_tries), n_tries);
}

/* A store that begins anew, or from a snapshot, has revisions that it had before: what is
 * asked then must be no repeat of what was asked at that time. */
Test(elsewhere, no_call_is_taken_for_one_of_an_earlier_store, .timeout = 30)
{
    char once[2][100];
    size_t i;

    for (i = 0; i < 2; i++) {
        MEMORY_STORE(stack, "inproc");

        ASKED(asked, stack);
        ask_for(&asked, 0);
        cr_expect_str_eq(account_notes(asked.channel, "ada", 1),
                         "UNAUTHENTICATED, maybe done");
        memcpy(once[i], asked.once, sizeof once[i]);
    }
    cr_expect_str_neq(once[0], once[1]);
}

/* The process that asked first may have had an answer. */
Test(elsewhere, a_refusal_after_a_restart_leaves_a_doubt, .timeout = 30)
{
    MEMORY_STORE(stack, "inproc");

    ASKED(asked, stack);
    asked.n_away = 1000000;
    ask_for(&asked, 0);
    actors_close(&asked);
    asked.n_away = 0;
    actors_open(&asked);
    cr_expect_str_eq(account_notes(asked.channel, "ada", 1),
                     "UNAUTHENTICATED, maybe done");
}
