/*
 * The order of a lane in overload, with a simulated clock. 32 workers share a backend that does
 * 100 calls a second, so a handler takes 320 ms in a full pool.
 */
#include "core/lanes.h"

#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#define N_WORKERS 32u
#define COST_MS 10u
#define CALLS_MAX 100000u
#define CLIENTS_MAX 4000u
#define RUN_MS 120000u

/* Clients that call at random times. */
struct group {
    unsigned per_s, n_clients;
    unsigned timeout_ms; /* 0: none */
    unsigned from_ms, until_ms;
    unsigned burst;          /* calls at `from_ms` */
    unsigned n_sent, n_good; /* of those from `counted_ms` on */
    unsigned counted_ms;
};

struct call {
    struct rpcrt__lane_place place; /* first */
    struct group *group;
    unsigned came_ms, started_ms, ends_ms;
    bool waits;
    struct call *next_due;
};

static struct {
    struct rpcrt__list lanes;
    struct rpcrt__method_lane lane;
    struct rpcrt__list clients[2][CLIENTS_MAX];
    struct call calls[CALLS_MAX];
    struct call *due[2 * RUN_MS];    /* by deadline */
    struct call *running[N_WORKERS]; /* a ring, in the order of their ends */
    unsigned n_calls, n_started, n_ended;
    unsigned free_ms; /* when the backend has done its work */
    unsigned seed;
    uint64_t order; /* a hash of the calls that have started */
    bool was_late;
} sim;

static uint64_t
timeout_of(struct rpcrt__lane_place *place, uint64_t *ret_deadline_ns)
{
    const struct call *call = (const struct call *)place;

    *ret_deadline_ns = (call->came_ms + call->group->timeout_ms) * RPCRT__MS;
    return call->group->timeout_ms * RPCRT__MS;
}

static unsigned
draw(unsigned n)
{
    sim.seed = sim.seed * 1664525u + 1013904223u;
    return (sim.seed >> 8) % n;
}

static void
arrive(struct group *group, struct rpcrt__list *clients, unsigned now_ms)
{
    unsigned n = now_ms == group->from_ms ? group->burst : 0;

    n += now_ms >= group->from_ms && now_ms < group->until_ms &&
         draw(1000) < group->per_s;
    while (n-- > 0 && sim.n_calls < CALLS_MAX) {
        struct call *call = &sim.calls[sim.n_calls++];

        *call = (struct call){.group = group, .came_ms = now_ms, .waits = true};
        if (group->timeout_ms > 0) {
            call->next_due = sim.due[now_ms + group->timeout_ms];
            sim.due[now_ms + group->timeout_ms] = call;
        }
        group->n_sent += now_ms >= group->counted_ms;
        rpcrt__lanes_add(&sim.lanes, &sim.lane,
                         &clients[draw(group->n_clients)], &call->place);
    }
}

static void
end(const struct call *call)
{
    unsigned timeout_ms = call->group->timeout_ms;
    bool is_good =
        timeout_ms == 0 || call->ends_ms < call->came_ms + timeout_ms;
    const struct rpcrt__lane_run run = {
        call->came_ms * RPCRT__MS, call->started_ms * RPCRT__MS,
        timeout_ms != 0 ? (call->came_ms + timeout_ms) * RPCRT__MS
                        : RPCRT__NEVER};

    call->group->n_good += is_good && call->came_ms >= call->group->counted_ms;
    rpcrt__lanes_learn(&sim.lane, &run, call->ends_ms * RPCRT__MS);
    rpcrt__lanes_end(&sim.lane, true, call->ends_ms * RPCRT__MS);
}

static void
serve(unsigned now_ms)
{
    struct call *call;

    for (call = sim.due[now_ms]; call != NULL; call = call->next_due) {
        if (call->waits) {
            rpcrt__lanes_remove(&call->place);
        }
    }
    while (sim.n_ended < sim.n_started &&
           sim.running[sim.n_ended % N_WORKERS]->ends_ms <= now_ms) {
        end(sim.running[sim.n_ended++ % N_WORKERS]);
    }
    sim.was_late |= rpcrt__lanes_is_late(&sim.lane);
    while (sim.lane.n_running < N_WORKERS &&
           (call = (struct call *)rpcrt__lanes_next(
                &sim.lanes, false, now_ms * RPCRT__MS)) != NULL) {
        rpcrt__lanes_take(&sim.lanes, &call->place);
        (void)rpcrt__lanes_start(&sim.lane, false, now_ms * RPCRT__MS);
        call->waits = false;
        call->started_ms = now_ms;
        call->ends_ms = sim.free_ms =
            (sim.free_ms > now_ms ? sim.free_ms : now_ms) + COST_MS;
        sim.running[sim.n_started++ % N_WORKERS] = call;
        sim.order = 31 * sim.order + (uint64_t)(call - sim.calls);
    }
}

/* Run two groups; `other` may be NULL. Without `may_be_late`, keep the plain order. */
static void
run(struct group *one, struct group *other, bool may_be_late)
{
    struct group *groups[] = {one, other != NULL ? other : &(struct group){0}};

    memset(&sim, 0, sizeof sim);
    rpcrt__list_init(&sim.lanes);
    sim.lane.timeout_of = may_be_late ? timeout_of : NULL;
    for (unsigned i = 0; i < 2; i++) {
        groups[i]->n_sent = groups[i]->n_good = 0;
        for (unsigned j = 0; j < CLIENTS_MAX; j++) {
            rpcrt__list_init(&sim.clients[i][j]);
        }
    }
    for (unsigned now_ms = 0; now_ms < RUN_MS; now_ms++) {
        arrive(groups[0], sim.clients[0], now_ms);
        arrive(groups[1], sim.clients[1], now_ms);
        serve(now_ms);
    }
    cr_assert(rpcrt__list_empty(&sim.lanes) &&
              !rpcrt__lanes_is_late(&sim.lane));
}

/* The backend can do this many of a flood's counted calls. */
#define CAPACITY 3000u

static struct group
flood(unsigned per_s, unsigned n_clients)
{
    return (struct group){.per_s = per_s,
                          .n_clients = n_clients,
                          .timeout_ms = 1000,
                          .until_ms = 50000,
                          .counted_ms = 20000};
}

Test(late_lanes, keep_their_rate_at_any_load)
{
    static const unsigned rates[] = {120, 200, 400, 1000};
    static const unsigned crowds[] = {1, 5, 55, CLIENTS_MAX};
    struct group group = flood(200, 1);

    run(&group, NULL, false);
    cr_expect_eq(group.n_good, 0, "the plain order should collapse");
    for (unsigned i = 0; i < 16; i++) {
        group = flood(rates[i % 4], crowds[i / 4]);
        run(&group, NULL, true);
        cr_expect_geq(group.n_good, CAPACITY * 9 / 10,
                      "%u of %u a second from %u clients", group.n_good,
                      group.per_s, group.n_clients);
    }
}

Test(late_lanes, serve_light_clients_among_many_that_flood)
{
    for (unsigned n_clients = 1; n_clients <= 109; n_clients += 18) {
        struct group heavy = flood(1000, n_clients), light = flood(8, 100);

        run(&heavy, &light, true);
        cr_expect_geq(light.n_good, light.n_sent * 9 / 10, "%u of %u beside %u",
                      light.n_good, light.n_sent, n_clients);
        cr_expect_geq(heavy.n_good + light.n_good, CAPACITY * 9 / 10);
    }
}

Test(late_lanes, serve_a_patient_batch_in_its_turn)
{
    struct group heavy = flood(400, 1);
    struct group batch = {
        .burst = 800, .n_clients = 1, .timeout_ms = 20000, .from_ms = 10000};

    run(&heavy, &batch, true);
    cr_expect_eq(batch.n_good, batch.burst);
}

Test(late_lanes, starve_no_call_without_a_deadline)
{
    struct group heavy = flood(400, CLIENTS_MAX), patient = flood(5, 100);

    patient.timeout_ms = 0;
    run(&heavy, &patient, true);
    cr_assert(sim.was_late);
    for (unsigned i = 0; i < sim.n_calls; i++) {
        const struct call *call = &sim.calls[i];

        if (call->group == &patient) {
            cr_assert_lt(call->started_ms - call->came_ms, 3000);
        }
    }
}

Test(late_lanes, keep_the_plain_order_unless_calls_time_out)
{
    unsigned seed = 1, n_passing = 0;

    for (unsigned i = 0; i < 40; i++) {
        struct group steady = flood((unsigned)rand_r(&seed) % 60,
                                    1 + (unsigned)rand_r(&seed) % 4);
        struct group burst = {.burst = 300 + (unsigned)rand_r(&seed) % 700,
                              .n_clients = 1 + (unsigned)rand_r(&seed) % 20,
                              .timeout_ms = 10000,
                              .from_ms = 1000};
        uint64_t order;

        steady.timeout_ms = 10000;
        steady.counted_ms = 0;
        run(&steady, &burst, false);
        order = sim.order;
        if (steady.n_good == steady.n_sent && burst.n_good == burst.n_sent) {
            n_passing++;
            run(&steady, &burst, true);
            cr_expect(!sim.was_late && sim.order == order, "load %u", i);
        }
    }
    cr_expect_gt(n_passing, 10);
}
