#include "rpcrt/server/lanes/lane_sim.h"

#include "core/lanes.h"

#include <stdlib.h>
#include <string.h>

#define CLIENTS_MAX 500u /* in a group */
#define CALLS_MAX 200000u
#define WORKERS_MAX 256u
#define COUNT_MS 10u /* how often a pool counts its sleepers */
#define HIT_MS 5u
#define N_CORES 2u /* or the slots of a backend that queues */

#define PICK(seed, ...)                                                        \
    ((const unsigned[]){__VA_ARGS__})[draw(                                    \
        seed, 0, sizeof((unsigned[]){__VA_ARGS__}) / sizeof(unsigned) - 1)]

static unsigned
draw(uint64_t *seed, unsigned min, unsigned max)
{
    uint64_t x = *seed += 0x9e3779b97f4a7c15u;

    x = (x ^ x >> 31) * 0xd6e8feb86659fd93u;
    x = (x ^ x >> 32) * 0xd6e8feb86659fd93u;
    return min + (unsigned)((x >> 32) * (max - min + 1) >> 32);
}

/* Return a roughly exponential number with a mean of 1,000. */
static unsigned
draw_wide(uint64_t *seed)
{
    unsigned halvings = (unsigned)__builtin_ctz(draw(seed, 1, 1u << 20));

    return 667 * halvings + draw(seed, 0, 666);
}

/* -- loads ----------------------------------------------------------------- */

/* Make group `i` send `percent` of the capacity. */
static struct sim_group *
draw_open(struct sim_load *load, unsigned i, unsigned percent)
{
    struct sim_group *group = &load->groups[i];
    uint64_t *seed = &load->seed;

    group->per_ks = 10000 * percent * load->n_workers / load->handler_ms;
    group->n_clients = PICK(seed, 1, 1, 3, 10, 30, 60, 150, CLIENTS_MAX);
    group->first_client = PICK(seed, 0, i, i) * CLIENTS_MAX;
    group->n_retries = PICK(seed, 0, 0, 2);
    group->timeout_ms = i == 0
                            ? SIM_TIMEOUT_MS
                            : PICK(seed, 0, 800, 2000, 2000, 2000, 5000, 20000);
    group->until_ms = SIM_END_MS;
    return group;
}

/* Make group `i` so many callers that their calls take `percent` of the usual timeout. */
static void
draw_closed(struct sim_load *load, unsigned i, unsigned percent)
{
    struct sim_group *group = draw_open(load, i, 0);

    group->loops = true;
    group->think_ms = PICK(&load->seed, 0, 0, 100, 1000, 4000);
    group->at_once = 1 + (SIM_TIMEOUT_MS * percent / 100 + group->think_ms) *
                             load->n_workers / load->handler_ms;
}

static void
draw_any(struct sim_load *load, unsigned i, unsigned percent_max)
{
    unsigned percent = draw(&load->seed, 3, percent_max);

    if (draw(&load->seed, 0, 2) == 0) {
        draw_closed(load, i, percent);
    } else {
        enum sim_work work = PICK(&load->seed, SIM_WORKS, SIM_WORKS, SIM_HITS);

        draw_open(load, i, percent)->work = work;
    }
}

static void
draw_trouble(struct sim_load *load)
{
    unsigned ms = draw(&load->seed, 2000, 8000);

    if (draw(&load->seed, 0, 1) == 0) {
        load->hiccup_ms = ms;
        load->hiccup_percent = PICK(&load->seed, 0, 20, 50);
    } else {
        struct sim_group *spike =
            draw_open(load, SIM_GROUPS - 1, draw(&load->seed, 50, 400));

        spike->timeout_ms = PICK(&load->seed, 1000, 2000, 4000);
        spike->from_ms = SIM_TROUBLE_MS;
        spike->until_ms = SIM_TROUBLE_MS + ms;
    }
}

static void
draw_callers(struct sim_load *load)
{
    uint64_t *seed = &load->seed;
    struct sim_group *group;

    switch (load->family) {
    case SIM_FLOOD:
        draw_open(load, 0, PICK(seed, 110, 120, 150, 200, 400, 1000));
        break;
    case SIM_NEIGHBOURS:
        draw_open(load, 0, PICK(seed, 120, 200, 400));
        draw_any(load, 1, 30);
        draw_any(load, 2, 10);
        break;
    case SIM_CLOSED:
        draw_closed(load, 0, draw(seed, 30, 100));
        if (draw(seed, 0, 1) == 0) {
            load->groups[0].timeout_ms = PICK(seed, 0, 2000, 2000, 20000);
            draw_any(load, 1, 20);
        }
        draw_trouble(load);
        break;
    case SIM_OPEN:
        draw_open(load, 0, draw(seed, 40, 90));
        draw_any(load, 1, 10);
        draw_trouble(load);
        break;
    case SIM_HUNG:
    case SIM_CACHE:
        if (load->family == SIM_HUNG) {
            draw_open(load, 0, draw(seed, 10, 90))->work = SIM_HANGS;
        } else {
            draw_open(load, 0, PICK(seed, 50, 70, 90, 120, 200));
            load->hiccup_ms = PICK(seed, 0, 4000, 8000);
        }
        group = draw_open(load, 1, draw(seed, 10, 150));
        group->work = SIM_HITS;
        if (draw(seed, 0, 2) > 0) { /* the same callers */
            group->first_client = 0;
            group->n_clients = load->groups[0].n_clients;
            group->timeout_ms = SIM_TIMEOUT_MS;
        }
        break;
    case SIM_BURST:
        draw_open(load, 0, draw(seed, 10, 70));
        load->groups[0].timeout_ms = PICK(seed, 2000, 10000, 10000);
        group = draw_open(load, 1, 0);
        group->timeout_ms = 10000;
        group->from_ms = SIM_TROUBLE_MS;
        group->at_once =
            draw(seed, 5000, 15000) * load->n_workers / load->handler_ms;
        break;
    default:
        draw_any(load, 0, 200);
        draw_any(load, 1, 80);
        draw_any(load, 2, 30);
        draw_trouble(load);
    }
}

struct sim_load
lane_sim_draw(uint64_t seed)
{
    struct sim_load load = {.seed = seed, .family = seed % SIM_FAMILIES};

    do {
        load.n_workers = PICK(&load.seed, 2, 4, 8, 16, 31, 31, 31, 31);
        load.handler_ms = PICK(&load.seed, 15, 40, 80, 80, 160, 160, 320, 640);
        load.handler_ms += draw(&load.seed, 0, load.handler_ms);
    } while (load.handler_ms < 3 * load.n_workers ||
             load.handler_ms > 100 * load.n_workers);
    load.backend = draw(&load.seed, SIM_SLEEPS, SIM_QUEUES);
    load.spread = draw(&load.seed, SIM_FIXED, SIM_BIMODAL);
    load.leaves = draw(&load.seed, 0, 1) == 1;
    load.trip_ms = PICK(&load.seed, 0, 1, 1, 10, 50);
    draw_callers(&load);
    load.lag_ms = PICK(&load.seed, 0, 2, 20, 100);
    return load;
}

/* -- running a load -------------------------------------------------------- */

struct call;

struct event {
    struct event *next;
    struct call *call;
    void (*happen)(struct call *call);
};

/* One attempt. */
struct call {
    struct rpcrt__lane_place place; /* first */
    struct event timer, wake;
    unsigned n_uses; /* by events, the lane and workers */
    unsigned group, client, n_retries, cost_us;
    unsigned came_ms, started_ms, timeout_ms;
    unsigned
        in_batch; /* its place; as ns, it gives each call its own deadline */
    uint64_t done_us; /* by `work_us` */
    bool waits, works, is_answered;
    struct rpcrt__list running;
    struct call *next_free;
};

static struct call calls[CALLS_MAX];

static struct {
    const struct sim_load *load;
    struct sim_result result;
    struct rpcrt__list lanes, running, clients[SIM_GROUPS * CLIENTS_MAX];
    struct rpcrt__method_lane lane;
    struct event *events[SIM_END_MS];
    struct call *free, *working[WORKERS_MAX];
    unsigned now_ms, n_calls, n_working, n_asleep, speed;
    uint64_t work_us,
        next_done_us; /* a clock that follows the backend's speed */
    uint64_t seeds[SIM_GROUPS], next_us[SIM_GROUPS];
} sim;

static void arrive(struct call *call);

static void
release(struct call *call)
{
    if (--call->n_uses == 0) {
        call->next_free = sim.free;
        sim.free = call;
    }
}

static void
after(unsigned ms, struct call *call, struct event *event,
      void (*happen)(struct call *call))
{
    if (sim.now_ms + ms < SIM_END_MS) {
        *event = (struct event){sim.events[sim.now_ms + ms], call, happen};
        sim.events[sim.now_ms + ms] = event;
        call->n_uses++;
    }
}

/* Return a call's cost, in thousandths of the mean. */
static unsigned
draw_cost(uint64_t *seed)
{
    switch (sim.load->spread) {
    case SIM_FIXED:
        return 1000;
    case SIM_NARROW:
        return draw(seed, 800, 1200);
    case SIM_WIDE:
        return draw_wide(seed);
    case SIM_TAIL:
        return 213000 / draw(seed, 10, 1000);
    default:
        return draw(seed, 0, 9) == 0 ? 9100 : 100;
    }
}

/* Send a new call after `ms`, or retry `failed`. */
static struct call *
send_call(unsigned ms, unsigned group, unsigned client,
          const struct call *failed)
{
    struct call *call = sim.free;

    if (call != NULL) {
        sim.free = call->next_free;
    } else if (sim.n_calls < CALLS_MAX) {
        call = &calls[sim.n_calls++];
    } else {
        abort();
    }
    call->n_uses = call->in_batch = 0;
    call->works = call->is_answered = false;
    call->group = group;
    call->client = client;
    call->timeout_ms = sim.load->groups[group].timeout_ms;
    call->n_retries = failed != NULL ? failed->n_retries + 1 : 0;
    call->cost_us = failed != NULL
                        ? failed->cost_us
                        : draw_cost(&sim.seeds[group]) * sim.load->handler_ms;
    after(ms, call, &call->timer, arrive);
    return call;
}

static unsigned
draw_think(unsigned group)
{
    return sim.load->groups[group].think_ms * draw_wide(&sim.seeds[group]) /
           1000;
}

static void
answer(struct call *call, bool is_good)
{
    const struct sim_group *group = &sim.load->groups[call->group];
    bool is_settled = sim.now_ms >= SIM_SETTLED_MS;

    call->is_answered = true;
    sim.result.n_timeouts += !is_good;
    if (!is_good && call->n_retries < group->n_retries) {
        send_call(1, call->group, call->client, call);
        return;
    }
    sim.result.all[call->group].good += is_good;
    sim.result.all[call->group].failed += !is_good;
    sim.result.settled[call->group].good += is_settled && is_good;
    sim.result.settled[call->group].failed += is_settled && !is_good;
    if (!is_good) {
        sim.result.last_failure_ms = sim.now_ms;
    }
    if (group->loops) {
        send_call(1 + draw_think(call->group), call->group, call->client, NULL);
    }
}

static uint64_t
timeout_of(struct rpcrt__lane_place *place, uint64_t *ret_deadline_ns)
{
    const struct call *call = (const struct call *)place;

    *ret_deadline_ns =
        (call->came_ms + call->timeout_ms) * RPCRT__MS + call->in_batch;
    return call->timeout_ms * RPCRT__MS;
}

/* Let the backend begin what it can, and find its speed and next result. */
static void
plan_work(void)
{
    const struct sim_load *load = sim.load;
    unsigned n = sim.n_working;

    n = load->backend == SIM_QUEUES && n > N_CORES ? N_CORES : n;
    sim.speed = load->backend == SIM_SLEEPS
                    ? 1000
                    : 1000 * load->n_workers / (n > N_CORES ? n : N_CORES);
    sim.next_done_us = UINT64_MAX;
    for (unsigned i = 0; i < n; i++) {
        struct call *call = sim.working[i];

        if (call->done_us == UINT64_MAX) {
            call->done_us = sim.work_us + call->cost_us;
        }
        sim.next_done_us = rpcrt__earlier(sim.next_done_us, call->done_us);
    }
}

static void
end(struct call *call)
{
    unsigned deadline_ms = call->came_ms + call->timeout_ms;
    const struct rpcrt__lane_run run = {
        .came_ns = call->came_ms * RPCRT__MS + call->in_batch,
        .started_ns = call->started_ms * RPCRT__MS,
        .deadline_ns = call->timeout_ms != 0
                           ? deadline_ms * RPCRT__MS + call->in_batch
                           : RPCRT__NEVER};

    if (call->works) {
        unsigned i = 0;

        while (sim.working[i] != call) {
            i++;
        }
        memmove(&sim.working[i], &sim.working[i + 1],
                (--sim.n_working - i) * sizeof(struct call *));
        call->works = false;
        plan_work();
    }
    if (call->timeout_ms == 0 || sim.now_ms + sim.load->trip_ms < deadline_ms) {
        answer(call, true);
    }
    rpcrt__list_remove(&call->running);
    rpcrt__lanes_learn(&sim.lane, &run, sim.now_ms * RPCRT__MS);
    rpcrt__lanes_end(&sim.lane, true, sim.now_ms * RPCRT__MS);
    release(call);
}

static void
expire(struct call *call)
{
    if (!call->is_answered) {
        answer(call, false);
    }
    if (call->waits) {
        rpcrt__lanes_remove(&call->place);
        release(call);
    } else if (call->works && sim.load->leaves) {
        end(call);
    }
}

static void
arrive(struct call *call)
{
    call->came_ms = sim.now_ms;
    call->waits = true;
    call->n_uses++;
    if (call->timeout_ms != 0) {
        after(call->timeout_ms, call, &call->timer, expire);
    }
    rpcrt__lanes_add(
        &sim.lanes, &sim.lane,
        &sim.clients[sim.load->groups[call->group].first_client + call->client],
        &call->place);
}

static void
start(struct call *call)
{
    enum sim_work work = sim.load->groups[call->group].work;

    rpcrt__lanes_take(&sim.lanes, &call->place);
    (void)rpcrt__lanes_start(&sim.lane, false, sim.now_ms * RPCRT__MS);
    rpcrt__list_append(&sim.running, &call->running);
    call->waits = false;
    call->started_ms = sim.now_ms;
    sim.result.order = 31 * sim.result.order + call->came_ms + call->client;
    if (work == SIM_HITS) {
        after(HIT_MS, call, &call->wake, end);
    } else if (work == SIM_HANGS && sim.now_ms >= SIM_TROUBLE_MS) {
        after(call->came_ms + call->timeout_ms - sim.now_ms +
                  call->came_ms % (sim.load->lag_ms + 1),
              call, &call->wake, end);
    } else {
        call->works = true;
        call->done_us = UINT64_MAX;
        sim.working[sim.n_working++] = call;
        plan_work();
    }
}

/* Send an independent call of group `i`, with the rest of its batch. Begin at the end, because
 * the last event of a ms happens first. */
static void
send_batch(unsigned i)
{
    const struct sim_group *group = &sim.load->groups[i];
    unsigned client = draw(&sim.seeds[i], 0, group->n_clients - 1);

    for (unsigned at = group->n_before + 1 + group->n_after; at-- > 0;) {
        send_call(0, at == group->n_before ? i : i + 1, client, NULL)
            ->in_batch = at;
    }
}

/* Send the independent calls that are due. Returns when the next one is. */
static uint64_t
send_due(void)
{
    uint64_t next_us = UINT64_MAX;

    for (unsigned i = 0; i < SIM_GROUPS; i++) {
        const struct sim_group *group = &sim.load->groups[i];

        if (group->per_ks == 0 || sim.now_ms >= group->until_ms) {
            continue;
        }
        while (sim.next_us[i] / 1000 <= sim.now_ms) {
            send_batch(i);
            sim.next_us[i] +=
                UINT64_C(1000000) * draw_wide(&sim.seeds[i]) / group->per_ks;
        }
        next_us = rpcrt__earlier(next_us, sim.next_us[i]);
    }
    return next_us / 1000;
}

/* Count the handlers that the reserve replaces, as core/executor.c does. */
static void
count_sleepers(void)
{
    sim.n_asleep = 0;
    RPCRT__EACH(struct call, call, running, &sim.running)
    {
        sim.n_asleep +=
            sim.n_asleep < 7 * sim.load->n_workers &&
            !(call->works && sim.load->backend == SIM_SHARES_CPUS) &&
            rpcrt__lanes_may_grow(&sim.lane, call->timeout_ms * RPCRT__MS);
    }
}

static void
tick(void)
{
    const struct sim_load *load = sim.load;
    uint64_t work_us =
        sim.work_us + (sim.now_ms - SIM_TROUBLE_MS < load->hiccup_ms
                           ? sim.speed * load->hiccup_percent / 100
                           : sim.speed);
    struct event *event;

    while (sim.next_done_us <= work_us) {
        struct call **done = sim.working;

        while ((*done)->done_us != sim.next_done_us) {
            done++;
        }
        sim.work_us = sim.next_done_us;
        end(*done);
    }
    sim.work_us = work_us;
    while ((event = sim.events[sim.now_ms]) != NULL) {
        sim.events[sim.now_ms] = event->next;
        event->happen(event->call);
        release(event->call);
    }
    if (load->grows && sim.now_ms % COUNT_MS == 0) {
        count_sleepers();
    }
    while (sim.lane.n_running < load->n_workers + sim.n_asleep &&
           sim.lane.n_waiting > 0) {
        start((struct call *)rpcrt__lanes_next(&sim.lanes, false,
                                               sim.now_ms * RPCRT__MS));
    }
}

struct sim_result
lane_sim_run(const struct sim_load *load, bool plain_order)
{
    uint64_t due_ms = 0;

    memset(&sim, 0, sizeof sim);
    sim.load = load;
    sim.lane.timeout_of = plain_order ? NULL : timeout_of;
    rpcrt__list_init(&sim.lanes);
    rpcrt__list_init(&sim.running);
    for (unsigned i = 0; i < SIM_GROUPS * CLIENTS_MAX; i++) {
        rpcrt__list_init(&sim.clients[i]);
    }
    for (unsigned i = 0; i < SIM_GROUPS; i++) {
        const struct sim_group *group = &load->groups[i];

        sim.seeds[i] = load->seed * SIM_GROUPS + i;
        sim.next_us[i] = group->from_ms * UINT64_C(1000);
        for (unsigned j = 0; j < group->at_once; j++) {
            send_call(group->from_ms + draw_think(i), i, j % group->n_clients,
                      NULL);
        }
    }
    for (plan_work(); sim.now_ms < SIM_END_MS; sim.now_ms++) {
        due_ms = sim.now_ms >= due_ms ? send_due() : due_ms;
        tick();
    }
    sim.result.ends_late = rpcrt__lanes_is_late(&sim.lane);
    return sim.result;
}
