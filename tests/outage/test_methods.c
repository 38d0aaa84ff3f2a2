/*
 * Whatever fails beneath a method of the shop or the payment service, the
 * method reports an error, or its effect is whole.
 *
 * Each case first runs without a fault, which shows its answer and what it
 * leaves in the store. It then runs once for each step at which the fault can
 * strike, both as a new call and as the repeat of one that has succeeded.
 * OUTAGE_ONLY=Capture in the environment limits a run to the calls with that text.
 */
#include "common/ids.h"
#include "tests/outage/cases.h"
#include "tests/outage/fault.h"
#include "tests/outage/scene.h"
#include "tests/support/model.h"
#include "tests/support/probe.h"

#include <stdio.h>
#include <string.h>

/* How long actors may take to finish a call after an error, or after its repeat has succeeded: a card's commit
 * answers that repeat, and the merchant's account follows. */
#define SETTLE_MS 30000
/* How long a rival may run before the call goes on, if the rival may be waiting
 * for the same actor. Any order is right, so this time decides no verdict. */
#define RIVAL_MS 10
#define SAMPLE_STRIDE 5u

/* What two calls do when one follows the other, without a fault. */
struct serial {
    char states[3][CENSUS_SIZE]; /* before, between and after */
    struct answer answers[2];
};

struct sweep {
    const struct sweep_case *of;
    enum stack_member top;
    enum fault fault;
    bool is_repeat;
    bool is_cold; /* the services have no cached records */
    bool is_idempotent;
    bool by_place; /* fail each place in the actors' code once, not each step */
    struct serial twice;     /* the call, and its repeat */
    struct serial orders[2]; /* the call and its rival, and the reverse */
    /* The run in progress: */
    unsigned n;
    struct scene scene;
    char state[CENSUS_SIZE];
};

#define require(sweep, condition, format, ...)                                 \
    cr_assert(condition, "%s%s%s\nwith %s %u: " format,                        \
              (sweep)->is_repeat ? "a repeat of " : "", (sweep)->of->call,     \
              (sweep)->is_cold ? ", without caches" : "",                      \
              fault_name((sweep)->fault), (sweep)->n, __VA_ARGS__)

static void
scene_prepare(struct sweep *sweep)
{
    scene_open(&sweep->scene, sweep->top);
    for (size_t i = 0; i < CASE_STEPS_MAX && sweep->of->setup[i] != NULL; i++) {
        scene_set_up(&sweep->scene, sweep->of->setup[i]);
    }
}

static void
call_make(struct sweep *sweep, const char *step, struct answer *ret_answer)
{
    scene_finish(scene_start(&sweep->scene, step), ret_answer);
}

static void
serial_record(struct sweep *sweep, const char *first, const char *second,
              struct serial *ret_serial)
{
    enum stack_member member;

    scene_prepare(sweep);
    sweep->is_idempotent =
        (scene_method(&sweep->scene, sweep->of->call, &member)->flags &
         (RPCRT_METHOD_IDEMPOTENT | RPCRT_METHOD_NO_SIDE_EFFECTS)) != 0;
    for (size_t i = 0; i < 3; i++) {
        census_take(stack_engine(sweep->scene.stack), ret_serial->states[i]);
        if (i < 2) {
            call_make(sweep, i == 0 ? first : second, &ret_serial->answers[i]);
        }
    }
    scene_close(&sweep->scene);
}

/* -- verdicts -------------------------------------------------------------- */

/* Return true for an error that leaves open whether the call has had an effect.
 * An error with a reason is a statement about the request. */
static bool
is_failure(const struct answer *answer)
{
    static const char *const failures[] = {
        "ABORTED ",  "CANCELLED ",          "DATA_LOSS ",
        "INTERNAL ", "RESOURCE_EXHAUSTED ", "UNAVAILABLE "};

    for (size_t i = 0; i < sizeof(failures) / sizeof(failures[0]); i++) {
        if (strcmp(answer->text, failures[i]) == 0) {
            return true;
        }
    }
    return false;
}

static bool
is_same(const struct answer *a, const struct answer *b)
{
    return strcmp(a->text, b->text) == 0;
}

/* Return true if the store is in state `a` or `b`, or with `may_settle` gets there. */
static bool
state_is(struct sweep *sweep, const char *a, const char *b, bool may_settle)
{
    int64_t until_ms = common_monotonic_ms() + (may_settle ? SETTLE_MS : 0);

    for (;;) {
        census_take(stack_engine(sweep->scene.stack), sweep->state);
        if (strcmp(sweep->state, a) == 0 || strcmp(sweep->state, b) == 0) {
            return true;
        }
        if (common_monotonic_ms() >= until_ms) {
            return false;
        }
        bed_sleep_ms(1);
    }
}

/* Check that an answer is the usual one, and that the call's effect is whole. */
static void
success_check(struct sweep *sweep, const struct answer *answer)
{
    const struct answer *usual = &sweep->twice.answers[sweep->is_repeat];
    const char *after = sweep->twice.states[1 + sweep->is_repeat];

    require(sweep, is_same(answer, usual), "%s (%s)\ninstead of %s",
            answer->text, answer->message, usual->text);
    require(sweep, state_is(sweep, after, after, model_is_actors()),
            "%s, but the store differs:\n%s", answer->text,
            census_difference(after, sweep->state));
}

/* Check that a failed call has done all or nothing, and that a retry succeeds.
 * Returns true, without the retry, if the scene can serve the next run instead. */
static bool
failure_check(struct sweep *sweep, const struct answer *failure)
{
    const char *before = sweep->twice.states[sweep->is_repeat];
    const char *after = sweep->twice.states[1 + sweep->is_repeat];
    bool has_stages = sweep->of->has_stages;
    bool is_whole =
        state_is(sweep, before, after, model_is_actors() && !has_stages);
    bool is_untouched = strcmp(sweep->state, before) == 0;
    struct answer retry;

    require(sweep, is_whole || has_stages, "%s, and half is done:\n%s",
            failure->message, census_difference(after, sweep->state));
    /* Allocations are too many to start the services for each. */
    if (is_untouched && sweep->fault == FAULT_MEMORY) {
        return true;
    }
    /* With actors, a call may still take effect after its client has left. */
    if (sweep->is_idempotent || (is_untouched && !model_is_actors())) {
        call_make(sweep, sweep->of->call, &retry);
        if (is_whole && !is_untouched &&
            is_same(&retry, &sweep->twice.answers[1])) {
            retry = sweep->twice.answers[sweep->is_repeat];
        }
        success_check(sweep, &retry);
    }
    return false;
}

/* Check that a call and its rival have ended as if one had followed the other. */
static void
race_check(struct sweep *sweep, const struct answer answers[2])
{
    const struct serial *orders = sweep->orders;
    /* Another call may see one of the stages, such as a reserved pet. */
    bool may_differ = sweep->of->has_stages && sweep->of->rival != NULL;

    for (size_t i = 0; i < 2; i++) {
        require(sweep,
                (i == 1 && may_differ && answers[i].code == RPCRT_OK) ||
                    is_same(&answers[i], &orders[0].answers[i]) ||
                    is_same(&answers[i], &orders[1].answers[1 - i]),
                "call %zu has %s (%s)", i, answers[i].text, answers[i].message);
    }
    require(sweep,
            state_is(sweep, orders[0].states[2], orders[1].states[2],
                     model_is_actors()),
            "the store fits neither order:\n%s",
            census_difference(orders[0].states[2], sweep->state));
}

/* -- one run --------------------------------------------------------------- */

static const char *
rival_of(const struct sweep_case *of)
{
    return of->rival != NULL ? of->rival : of->call;
}

/* Wait until the call ends, or the store holds one of its requests. Returns true
 * in the second case. */
static bool
is_held(struct rpcrt_call *call)
{
    while (!fault_is_holding() && rpcrt_call_wait(call, 1) != RPCRT_OK) {
    }
    return fault_is_holding();
}

/* Let a rival overtake the call. Returns false if the call has too few requests. */
static bool
race_run(struct sweep *sweep)
{
    struct rpcrt_call *calls[2] = {NULL, NULL};
    struct answer answers[2];

    fault_arm(FAULT_CONFLICT, sweep->n);
    calls[0] = scene_start(&sweep->scene, sweep->of->call);
    if (is_held(calls[0])) {
        calls[1] = scene_start(&sweep->scene, rival_of(sweep->of));
        (void)!rpcrt_call_wait(calls[1],
                               model_is_actors() ? RIVAL_MS : SETTLE_MS);
    }
    (void)fault_disarm();
    scene_finish(calls[0], &answers[0]);
    if (calls[1] == NULL) {
        return false;
    }
    scene_finish(calls[1], &answers[1]);
    race_check(sweep, answers);
    return true;
}

/* Make the call with the fault. Returns false if the call has too few steps. */
static bool
fault_run(struct sweep *sweep, bool *ret_is_reusable)
{
    const struct serial *twice = &sweep->twice;
    struct rpcrt_call *call;
    struct answer answer;
    bool has_struck;

    if (sweep->by_place) {
        fault_arm_new_place();
    } else {
        fault_arm(sweep->fault, sweep->n);
    }
    call = scene_start(&sweep->scene, sweep->of->call);
    if (sweep->fault == FAULT_ABANDONED && is_held(call)) {
        rpcrt_call_cancel(call);
    }
    scene_finish(call, &answer);
    has_struck = fault_disarm();
    if (has_struck && is_failure(&answer)) {
        if (answer.code == RPCRT_CANCELLED) {
            scene_await_handlers(&sweep->scene);
        }
        *ret_is_reusable = failure_check(sweep, &answer);
    } else {
        success_check(sweep, &answer);
    }
    *ret_is_reusable |= strcmp(twice->states[sweep->is_repeat],
                               twice->states[1 + sweep->is_repeat]) == 0;
    return has_struck;
}

/* -- sweeps ---------------------------------------------------------------- */

/* Run a case with the fault at every `stride`th step. Returns the number of faults. */
static unsigned
steps_run(struct sweep *sweep, unsigned stride)
{
    unsigned n_faults = 0;
    bool is_open = false;
    bool has_struck = true;
    struct answer first;

    for (sweep->n = 0; has_struck; sweep->n += stride) {
        bool is_reusable = false;

        if (!is_open) {
            scene_prepare(sweep);
            if (sweep->is_repeat) {
                call_make(sweep, sweep->of->call, &first);
            }
        }
        has_struck = sweep->fault == FAULT_CONFLICT
                         ? race_run(sweep)
                         : fault_run(sweep, &is_reusable);
        n_faults += has_struck;
        is_open = is_reusable && has_struck;
        if (!is_open) {
            scene_close(&sweep->scene);
        }
    }
    return n_faults;
}

/* Run a case with the fault at each of its steps. Returns the number of faults. */
static unsigned
steps_sweep(struct sweep *sweep)
{
    const char *wide = getenv("WIDE");
    unsigned n_faults;

    if (sweep->fault != FAULT_MEMORY || !model_is_actors() ||
        !sweep->of->has_stages || (wide != NULL && wide[0] != '\0')) {
        return steps_run(sweep, 1);
    }
    /* Actors pause after a failure, and an order takes hundreds of allocations. So
     * outside the wide tier, fail each place once, and then a sample of the steps. */
    sweep->by_place = true;
    n_faults = steps_run(sweep, 1);
    sweep->by_place = false;
    return n_faults + steps_run(sweep, SAMPLE_STRIDE);
}

static unsigned
case_sweep(struct sweep *sweep)
{
    const struct sweep_case *of = sweep->of;
    const struct serial *twice = &sweep->twice;
    bool changes;
    unsigned n_faults;

    if (of->rival != NULL && sweep->fault != FAULT_CONFLICT) {
        return 0;
    }
    serial_record(sweep, of->call, of->call, &sweep->twice);
    cr_assert_eq(twice->answers[0].code, of->code, "%s: %s", of->call,
                 twice->answers[0].message);
    changes = strcmp(twice->states[0], twice->states[1]) != 0;
    sweep->is_repeat = false;
    if (sweep->fault == FAULT_CONFLICT) {
        if (!changes) {
            return 0;
        }
        sweep->orders[0] = sweep->orders[1] = *twice;
        if (of->rival != NULL) {
            serial_record(sweep, of->call, of->rival, &sweep->orders[0]);
            serial_record(sweep, of->rival, of->call, &sweep->orders[1]);
        }
        return steps_sweep(sweep);
    }
    n_faults = steps_sweep(sweep);
    sweep->is_repeat = changes;
    return n_faults + (changes ? steps_sweep(sweep) : 0);
}

static void
model_choose(const char *model)
{
    fault_spare_library();
    fault_spare_thread();
    cr_assert_eq(setenv("CONTRACT_MODEL", model, 1), 0);
}

static void
cases_sweep(const char *model, enum stack_member top, enum fault fault)
{
    static struct sweep sweep;
    const char *only = getenv("OUTAGE_ONLY");
    unsigned n_faults = 0;

    model_choose(model);
    sweep.top = top;
    sweep.fault = fault;
    for (sweep.of = top == STACK_SHOP ? shop_cases : payment_cases;
         sweep.of->call != NULL; sweep.of++) {
        if (only == NULL || strstr(sweep.of->call, only) != NULL) {
            /* These two faults reach every request, and so every path. */
            int n_passes =
                fault == FAULT_ERROR || fault == FAULT_CONFLICT ? 2 : 1;

            for (int pass = 0; pass < n_passes; pass++) {
                sweep.is_cold = pass == 1;
                fault_hide_caches(sweep.is_cold);
                n_faults += case_sweep(&sweep);
            }
        }
    }
    cr_log_info("%u faults", n_faults);
    cr_expect(n_faults > 0 || only != NULL, "the fault never struck");
}

#define SWEEP(model, name, fault)                                              \
    Test(model, payments_##name, .timeout = 600)                               \
    {                                                                          \
        cases_sweep(#model, STACK_PAYMENT, fault);                             \
    }                                                                          \
    Test(model, shops_##name, .timeout = 600)                                  \
    {                                                                          \
        cases_sweep(#model, STACK_SHOP, fault);                                \
    }
#define SWEEPS(name, fault) SWEEP(calls, name, fault) SWEEP(actors, name, fault)

SWEEPS(report_each_failed_request, FAULT_ERROR)
SWEEPS(report_a_full_store, FAULT_FULL)
SWEEPS(survive_each_lost_answer, FAULT_LOST)
SWEEPS(survive_a_client_that_leaves, FAULT_ABANDONED)
SWEEPS(survive_each_conflict, FAULT_CONFLICT)
SWEEPS(report_each_failed_allocation, FAULT_MEMORY)

static void
service_check(const struct scene *scene, const struct rpcrt_service *service,
              const struct sweep_case *cases)
{
    for (size_t m = 0; m < service->n_methods; m++) {
        const struct sweep_case *of = cases;
        enum stack_member member;

        while (of->call != NULL && (of->code != RPCRT_OK ||
                                    scene_method(scene, of->call, &member) !=
                                        &service->methods[m])) {
            of++;
        }
        cr_expect_not_null(of->call, "add a case for %s to cases.c",
                           service->methods[m].path);
    }
}

Test(cases, cover_every_method_that_is_served, .timeout = 60)
{
    struct scene scene;

    scene_open(&scene, STACK_SHOP);
    for (enum stack_member member = STACK_PAYMENT; member <= STACK_SHOP;
         member++) {
        const struct rpcrt_server *server = stack_server(scene.stack, member);
        const struct rpcrt_service *service;

        for (size_t s = 0; (service = rpcrt_server_service(server, s)) != NULL;
             s++) {
            service_check(&scene, service,
                          member == STACK_SHOP ? shop_cases : payment_cases);
        }
    }
    scene_close(&scene);
}
