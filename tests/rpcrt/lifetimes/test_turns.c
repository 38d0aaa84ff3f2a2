/*
 * Actors copy what they keep, and check what they send.
 */
#include "actors/keeper.actor.h"
#include "actors/keeper.client.h"
#include "rpcrt/lifetimes/rig.h"
#include "support/stack.h"

#include <criterion/redirect.h>
#include <kv/v1/kv.client.h>
#include <rpcrt/actor_gen.h>
#include <stdio.h>

TestSuite(turns, .init = cr_redirect_stderr, .timeout = 300);

typedef Test__Keeper__Note note;
typedef enum rpcrt_code turn_fn(struct rpcrt_actor *actor, note *state,
                                const note *request, note *reply);

#define NOTE(...)                                                              \
    (&(note){.base = PROTOBUF_C_MESSAGE_INIT(&test__keeper__note__descriptor), \
             __VA_ARGS__})

/* -- the actor ------------------------------------------------------------- */

static enum rpcrt_code
add(struct rpcrt_actor *actor, note *state, const note *request, note *reply)
{
    const char **lines =
        rpcrt_actor_alloc(actor, (state->n_lines + 1) * sizeof *lines);

    for (size_t i = 0; i < state->n_lines; i++) {
        lines[i] = state->lines[i];
    }
    lines[state->n_lines++] = reply->text = request->text;
    state->lines = lines;
    return RPCRT_OK;
}

static enum rpcrt_code
read_state(struct rpcrt_actor *actor, note *state, const note *request,
           note *reply)
{
    (void)actor, (void)request;
    *reply = *state;
    return RPCRT_OK;
}

/* Keep what an ask's error lends. */
static enum rpcrt_code
on_run(struct rpcrt_actor *actor, note *state, const note *reply)
{
    note ignored;

    (void)reply;
    (void)add(actor, state, NOTE(.text = rpcrt_actor_from(actor)), &ignored);
    (void)add(actor, state, NOTE(.text = rpcrt_actor_reason(actor)), &ignored);
    return add(actor, state, NOTE(.text = rpcrt_actor_message(actor)),
               &ignored);
}

static enum rpcrt_code
on_end(struct rpcrt_actor *actor, note *state)
{
    note ignored;

    return add(actor, state, NOTE(.text = "ended"), &ignored);
}

/* -- the system ------------------------------------------------------------ */

struct keepers {
    struct keeper_actor functions;
    struct stack *stack;
    struct rig elsewhere;    /* a plain server */
    atomic_uint n_elsewhere; /* its calls */
    struct rpcrt_server *server;
    struct rpcrt_actors *actors;
    struct rpcrt_channel *store;
    struct rpcrt_channel *channel;
    struct rpcrt_call *call; /* to the actor "ada" */
};

static enum rpcrt_code
count_call(void *self, struct rpcrt_ctx *ctx, const lent_item *request,
           lent_item *reply)
{
    (void)ctx, (void)request, (void)reply;
    atomic_fetch_add((atomic_uint *)self, 1);
    return RPCRT_OK;
}

static const struct lent_service counter = {.get = count_call};

static struct rpcrt_call *
call_to(const struct keepers *keepers, const char *key)
{
    struct rpcrt_call *call = bed_call(keepers->channel, BED_TIMEOUT_MS);

    COPIES(rpcrt_call_set_metadata_text(call, RPCRT_ACTOR_KEY, key));
    return call;
}

static void
keepers_open(struct keepers *keepers, turn_fn *run)
{
    struct rpcrt_actor_options type = {.durable = true, .tries_max = 1};
    struct rpcrt_actors_options options = {.log = NULL};
    struct rpcrt_tls unused, tls;

    *keepers = (struct keepers){.functions = {.run = run,
                                              .add = add,
                                              .read = read_state,
                                              .on_keeper_run = on_run,
                                              .on_end = on_end}};
    rig_open(
        &keepers->elsewhere, "tcp",
        &(struct rig_plan){.service = &counter, .self = &keepers->n_elsewhere});
    keepers->stack = stack_start(
        &(struct stack_options){.engine = "memory", .transport = "inproc"});
    keepers->store = bed_channel(stack_address(keepers->stack, STACK_KV), NULL);
    options.store = keepers->store;
    options.server = keepers->server = bed_server(NULL);
    options.name = brief("test");
    options.store_token = brief("owner");
    bed_tls(&unused, &tls);
    options.tls = brief_tls(&tls);
    COPIES(rpcrt_actors_new(BRIEF(&options), &keepers->actors));
    COPIES(
        keeper_host(keepers->actors, &keepers->functions, BRIEF(&type), NULL));
    COPIES(rpcrt_actors_connect(keepers->actors, brief(lent_rpc.name),
                                keepers->elsewhere.channel));
    COPIES(rpcrt_server_listen(keepers->server, "inproc://keepers", NULL));
    COPIES(rpcrt_actors_start(keepers->actors, brief("inproc://keepers")));
    keepers->channel = bed_channel("inproc://keepers", NULL);
    keepers->call = call_to(keepers, "ada");
}

static void
keepers_close(struct keepers *keepers)
{
    rpcrt_call_free(keepers->call);
    rpcrt_channel_free(keepers->channel);
    rpcrt_server_free(keepers->server);
    rpcrt_actors_free(keepers->actors);
    rpcrt_channel_free(keepers->store);
    stack_stop(keepers->stack);
    rig_close(&keepers->elsewhere);
}

#define KEEPERS(...) OPEN(keepers, __VA_ARGS__)

static enum rpcrt_code
run(struct keepers *keepers, const char *text)
{
    const note *reply;

    return keeper_run(keepers->call, NOTE(.text = text), &reply);
}

static void
expect_failure(struct keepers *keepers, const char *text, enum rpcrt_code code,
               const char *words)
{
    expect_code(keepers->call, code, run(keepers, text));
    cr_expect_not_null(strstr(rpcrt_call_message(keepers->call), words), "%s",
                       rpcrt_call_message(keepers->call));
}

static void
expect_stored(const struct keepers *keepers, const char *key, const char *value)
{
    Kv__V1__RangeRequest range = KV__V1__RANGE_REQUEST__INIT;
    const Kv__V1__RangeReply *reply;

    CALL(call, keepers->store);
    COPIES(rpcrt_call_set_metadata_text(call, "authorization", "Bearer owner"));
    range.key = rpcrt_bytes(key, strlen(key));
    expect_ok(call, kv_range(call, &range, &reply));
    cr_assert_eq(reply->n_entries, 1, "%s is missing", key);
    cr_assert_eq(reply->entries[0]->value.len, strlen(value));
    cr_expect_eq(memcmp(reply->entries[0]->value.data, value, strlen(value)), 0,
                 "%s has other bytes", key);
}

/* Wait until the actor that `call` names has `n` lines, and return its state. */
static const note *
await_lines(struct rpcrt_call *call, size_t n)
{
    const note *state;

    for (;; bed_sleep_ms(5)) {
        expect_ok(call, keeper_read(call, NOTE(.text = ""), &state));
        if (state->n_lines >= n) {
            return state;
        }
    }
}

/* -- copies ---------------------------------------------------------------- */

static enum rpcrt_code
put_briefly(struct rpcrt_actor *actor, note *state, const note *request,
            note *reply)
{
    const char *key =
        rpcrt_actor_format(actor, "own/%s", brief(rpcrt_actor_key(actor)));

    (void)state, (void)reply;
    spoil();
    rpcrt_actor_put(actor, brief(key), brief(request->text),
                    strlen(request->text));
    spoil();
    return RPCRT_OK;
}

Test(turns, copy_keys_and_values)
{
    KEEPERS(keepers, put_briefly);
    for (unsigned i = 0; i < N_SIZES; i++) {
        expect_ok(keepers.call, run(&keepers, text_of(sizes[i])));
        expect_stored(&keepers, "own/ada", text_of(sizes[i]));
    }
}

Test(turns, copy_the_names_of_certificates)
{
    KEEPERS(keepers, put_briefly);
    COPIES(rpcrt_actors_reload_tls(keepers.actors));
}

static enum rpcrt_code
put_from_the_turn(struct rpcrt_actor *actor, note *state, const note *request,
                  note *reply)
{
    char *text = rpcrt_actor_alloc(actor, 8);

    (void)state, (void)reply;
    if (strcmp(request->text, "late") == 0) {
        rpcrt_actor_put(actor, "own/late", text, 4);
        memcpy(text, "late", sizeof "late");
        return RPCRT_OK;
    }
    for (int i = 0; i < 2; i++) {
        (void)snprintf(text, 8, "own/%d", i);
        rpcrt_actor_put(actor, text, text, 5);
    }
    return RPCRT_OK;
}

Test(turns, tell_a_reused_buffer_from_one_that_is_filled_late)
{
    KEEPERS(keepers, put_from_the_turn);
    expect_ok(keepers.call, run(&keepers, "loop"));
    expect_stored(&keepers, "own/0", "own/0");
    expect_stored(&keepers, "own/1", "own/1");
    expect_failure(&keepers, "late", RPCRT_INTERNAL, "after rpcrt_actor_put()");
}

/* Do what the request's text says, with names that are then overwritten. */
static enum rpcrt_code
name_briefly(struct rpcrt_actor *actor, note *state, const note *request,
             note *reply)
{
    const char *order = request->text;
    enum rpcrt_code code = RPCRT_OK;

    if (strcmp(order, "expect") == 0) {
        rpcrt_actor_expect(actor, brief("own/shared"), 0);
        rpcrt_actor_put(actor, "own/shared", "1", 1);
    } else if (strcmp(order, "refuse") == 0) {
        code = rpcrt_actor_refuse(actor, RPCRT_NOT_FOUND, brief("SOLD"), "%s",
                                  brief("no"));
    } else if (strcmp(order, "later") == 0) {
        (void)add(actor, state, request, reply);
        code = rpcrt_actor_later(actor, brief("order 1"));
    } else if (strcmp(order, "answer") == 0) {
        rpcrt_actor_answer(actor, &keeper_rpc, KEEPER_METHOD_RUN,
                           brief("order 1"),
                           &BRIEF(NOTE(.text = brief("done")))->base);
    } else if (strcmp(order, "watch") == 0) {
        rpcrt_actor_watch(actor, brief(keeper_rpc.name), brief("eve"));
        rpcrt_actor_tell(actor, &keeper_rpc, KEEPER_METHOD_RUN, brief("eve"),
                         &BRIEF(NOTE(.text = brief("end")))->base);
    } else if (strcmp(order, "elsewhere") == 0) {
        rpcrt_actor_tell(actor, &lent_rpc, LENT_METHOD_GET, brief("any"),
                         &ITEM(.size = 0)->base);
    } else if (strcmp(order, "end") == 0) {
        rpcrt_actor_end(actor);
    } else if (strcmp(order, "ask") == 0) {
        rpcrt_actor_ask(actor, &keeper_rpc, KEEPER_METHOD_RUN, brief("bob"),
                        &BRIEF(NOTE(.text = brief("refuse")))->base, 0);
    } else {
        rpcrt_actor_after(actor, &keeper_rpc, KEEPER_METHOD_ADD, 1,
                          &BRIEF(NOTE(.text = brief(order)))->base);
    }
    spoil();
    return code;
}

Test(turns, copy_expected_keys_and_reasons)
{
    struct rpcrt_error_info info;

    KEEPERS(keepers, name_briefly);
    expect_ok(keepers.call, run(&keepers, "expect"));
    expect_code(keepers.call, RPCRT_ABORTED, run(&keepers, "expect"));
    expect_code(keepers.call, RPCRT_NOT_FOUND, run(&keepers, "refuse"));
    cr_assert(rpcrt_call_error_info(keepers.call, &info));
    cr_expect_str_eq(info.reason, "SOLD");
}

Test(turns, copy_the_names_of_late_replies)
{
    const note *reply;

    KEEPERS(keepers, name_briefly);
    CALL_OF(waiting, call_to(&keepers, "ada"));
    keeper_run_start(waiting, NOTE(.text = "later"), NULL, NULL);
    (void)await_lines(keepers.call, 1);
    expect_ok(keepers.call, run(&keepers, "answer"));
    expect_ok(waiting, keeper_run_take(waiting, &reply));
    cr_expect_str_eq(reply->text, "done");
}

Test(turns, copy_their_messages)
{
    static const char *const lines[] = {"timer", "ended", "bob", "SOLD", "no"};
    const note *state;

    KEEPERS(keepers, name_briefly);
    expect_ok(keepers.call, run(&keepers, "timer"));
    (void)await_lines(keepers.call, 1);
    expect_ok(keepers.call, run(&keepers, "watch"));
    (void)await_lines(keepers.call, 2);
    expect_ok(keepers.call, run(&keepers, "ask"));
    state = await_lines(keepers.call, 5);
    for (size_t i = 0; i < 5; i++) {
        cr_expect_str_eq(state->lines[i], lines[i]);
    }
    expect_ok(keepers.call, run(&keepers, "elsewhere"));
    bed_await(&keepers.n_elsewhere, 1);
}

static enum rpcrt_code
build_and_free(struct rpcrt_actor *actor, note *state, const note *request,
               note *reply)
{
    (void)actor;
    for (int i = 0; i < 2; i++) {
        struct rpcrt_builder *b = rpcrt_builder_new();

        RPCRT_SET(b, i == 0 ? state : reply, text, request->text + i);
        rpcrt_builder_free(b);
    }
    for (int i = 0; i < 200; i++) { /* more than any handler keeps by default */
        struct rpcrt_builder *b = rpcrt_builder_new();

        (void)!rpcrt_builder_text(b, text_of(100000), 100000);
        rpcrt_builder_free(b);
    }
    return RPCRT_OK;
}

Test(turns, may_point_into_a_builder_that_they_free)
{
    const note *reply;

    KEEPERS(keepers, build_and_free);
    for (unsigned i = 0; i < N_SIZES; i++) {
        const char *text = text_of(sizes[i]);

        expect_ok(keepers.call,
                  keeper_run(keepers.call, NOTE(.text = text), &reply));
        expect_text(reply->text, text + 1, "the reply");
        expect_text(await_lines(keepers.call, 0)->text, text, "the state");
    }
}

/* -- mistakes -------------------------------------------------------------- */

static enum rpcrt_code
forget_init(struct rpcrt_actor *actor, note *state, const note *request,
            note *reply)
{
    note *zeroed = rpcrt_actor_alloc(actor, sizeof *zeroed);
    const char *where = request->text;

    state->text = "changed";
    if (strcmp(where, "message") == 0) {
        keeper_add_tell(actor, "bob", zeroed);
    } else if (strcmp(where, "answer.inner") == 0) {
        keeper_run_answer(actor, "", NOTE(.inner = zeroed));
    } else if (strcmp(where, "state") == 0) {
        *state = *zeroed;
    } else {
        (strcmp(where, "state.inner") == 0 ? state : reply)->inner = zeroed;
    }
    return RPCRT_OK;
}

Test(turns, fail_for_a_message_without_its_init)
{
    static const char *const places[] = {"message", "answer.inner", "state",
                                         "state.inner", "reply.inner"};
    char text[100];

    KEEPERS(keepers, forget_init);
    for (size_t i = 0; i < sizeof places / sizeof places[0]; i++) {
        (void)snprintf(text, sizeof text,
                       ": %s was not begun with TEST__KEEPER__NOTE__INIT",
                       places[i]);
        expect_code(keepers.call, RPCRT_INTERNAL, run(&keepers, places[i]));
        cr_expect_not_null(strstr(rpcrt_call_message(keepers.call), text), "%s",
                           rpcrt_call_message(keepers.call));
    }
    cr_expect_str_empty(await_lines(keepers.call, 0)->text);
}

static enum rpcrt_code
set_only_the_case(struct rpcrt_actor *actor, note *state, const note *request,
                  note *reply)
{
    const note *half = NOTE(.choice_case = TEST__KEEPER__NOTE__CHOICE_CHOSEN);
    const char *where = request->text;

    if (strcmp(where, "message") == 0) {
        keeper_add_tell(actor, "bob", half);
    } else if (strcmp(where, "answer") == 0) {
        keeper_run_answer(actor, "", half);
    } else {
        *(strcmp(where, "state") == 0 ? state : reply) = *half;
    }
    return RPCRT_OK;
}

Test(turns, fail_for_a_half_set_oneof_that_they_send)
{
    static const char *const places[] = {"message", "answer", "reply"};
    char text[100];

    KEEPERS(keepers, set_only_the_case);
    for (size_t i = 0; i < sizeof places / sizeof places[0]; i++) {
        (void)snprintf(text, sizeof text, ": %s.chosen is NULL", places[i]);
        expect_code(keepers.call, RPCRT_INTERNAL, run(&keepers, places[i]));
        cr_expect_not_null(strstr(rpcrt_call_message(keepers.call), text), "%s",
                           rpcrt_call_message(keepers.call));
    }
    expect_ok(keepers.call, run(&keepers, "state"));
}

/* Calls reject all this, but an actor has always stored it. */
static enum rpcrt_code
store_oddly(struct rpcrt_actor *actor, note *state, const note *request,
            note *reply)
{
    (void)request;
    for (const note *inner = state->inner; inner != NULL;
         inner = inner->inner) {
        reply->text = inner->text;
    }
    (void)add(actor, state, NOTE(.text = NULL), NOTE(.text = ""));
    for (int depth = 0; depth < 150; depth++) {
        state = state->inner = rpcrt_actor_alloc(actor, sizeof *state);
        *state = *NOTE(.text = depth == 149 ? "the bottom" : "\xff");
    }
    return RPCRT_OK;
}

Test(turns, store_what_they_always_could)
{
    const note *reply;

    KEEPERS(keepers, store_oddly);
    expect_ok(keepers.call, run(&keepers, ""));
    expect_ok(keepers.call, keeper_run(keepers.call, NOTE(.text = ""), &reply));
    cr_expect_str_eq(reply->text, "the bottom");
}

/* Without instrumentation, the dead frame is on the thread's stack and can be read. */
__attribute__((no_sanitize("address", "thread"))) static enum rpcrt_code
point_to_the_stack(struct rpcrt_actor *actor, note *state, const note *request,
                   note *reply)
{
    const char *volatile escaped;
    char text[32];

    (void)actor;
    (void)snprintf(text, sizeof text, "my %s", request->text);
    escaped = text;
    /* NOLINTNEXTLINE(clang-analyzer-core.StackAddressEscape) */
    (strcmp(request->text, "state") == 0 ? state : reply)->text = escaped;
    return RPCRT_OK;
}

Test(turns, fail_for_a_state_or_reply_on_the_stack)
{
    KEEPERS(keepers, point_to_the_stack);
    expect_failure(&keepers, "state", RPCRT_INTERNAL,
                   "state.text points to the turn's stack");
    expect_failure(&keepers, "reply", RPCRT_INTERNAL,
                   "reply.text points to the turn's stack");
    cr_expect_str_empty(await_lines(keepers.call, 0)->text);
}

static enum rpcrt_code
refuse_in_vain(struct rpcrt_actor *actor, note *state, const note *request,
               note *reply)
{
    (void)reply;
    (void)rpcrt_actor_refuse(actor, RPCRT_PERMISSION_DENIED, "NO", "not today");
    state->text = "changed";
    return strcmp(request->text, "later") == 0 ? RPCRT_LATER : RPCRT_OK;
}

Test(turns, commit_nothing_after_a_refusal)
{
    KEEPERS(keepers, refuse_in_vain);
    expect_failure(&keepers, "now", RPCRT_PERMISSION_DENIED, "not today");
    expect_failure(&keepers, "later", RPCRT_PERMISSION_DENIED, "not today");
    cr_expect_str_empty(await_lines(keepers.call, 0)->text);
}

/* -- defaults -------------------------------------------------------------- */

Test(turns, report_a_lost_message_without_a_log)
{
    char line[1000];

    KEEPERS(keepers, forget_init);
    expect_code(keepers.call, RPCRT_INTERNAL, run(&keepers, "state"));
    (void)fputs("the end\n", stderr);
    cr_assert_not_null(fgets(line, sizeof line, cr_get_redirected_stderr()));
    cr_expect_not_null(strstr(line, "Keeper 'ada' has failed"), "%s", line);
}

Test(turns, need_a_choice_of_durability_beside_a_store)
{
    static const struct keeper_actor functions = {.add = add};
    struct rpcrt_actors_options options = {.name = "test"};
    struct rpcrt_actor_options type = {.idle_ms = 300};
    struct rpcrt_actors *actors;

    CHANNEL(store, "inproc://no-store", NULL);
    options.store = store;
    options.server = bed_server(NULL);
    COPIES(rpcrt_actors_new(&options, &actors));
    cr_expect_eq(keeper_host(actors, &functions, NULL, NULL),
                 RPCRT_INVALID_ARGUMENT);
    cr_expect_eq(keeper_host(actors, &functions, &type, NULL),
                 RPCRT_INVALID_ARGUMENT);
    cr_expect_not_null(
        strstr(rpcrt_last_error(), "Keeper: set either durable or in_memory"));
    type.in_memory = type.durable = true;
    cr_expect_eq(keeper_host(actors, &functions, &type, NULL),
                 RPCRT_INVALID_ARGUMENT);
    type.durable = false;
    COPIES(keeper_host(actors, &functions, &type, NULL));
    rpcrt_server_free(options.server);
    rpcrt_actors_free(actors);
}
