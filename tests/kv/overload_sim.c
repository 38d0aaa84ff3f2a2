#include "tests/kv/overload_sim.h"

#include "kv/api/overload.h"

#include <stdlib.h>

#define BATCH_MAX 1024u
#define EVENTS_MAX (1u << 17)
#define WRITES_MAX (1u << 21)
#define NEVER 1e18

struct event {
    double at;
    enum { ARRIVE, CALL, GIVE_UP } kind;
    unsigned group;
    unsigned n; /* CALL: the earlier tries; GIVE_UP: the write */
};

struct write {
    struct kvs_ticket ticket;
    double sent;
    unsigned group, n_tries;
    bool is_awaited, is_in_engine;
};

static struct event events[EVENTS_MAX]; /* a heap, from index 1 */
static struct write writes[WRITES_MAX];
static struct sim {
    const struct loadsim_load *load;
    bool has_window;
    struct kvs_overload overload;
    struct loadsim_result result;
    uint64_t arrivals[3], random;
    double now, synced;
    unsigned n_events, n_writes;
    unsigned batch, queue, unconfirmed; /* where they begin in `writes` */
} sim;

static double
uniform(uint64_t *state, double low, double high)
{
    uint64_t x = *state += 0x9e3779b97f4a7c15u;

    x = (x ^ x >> 32) * 0xd6e8feb86659fd93u;
    x = (x ^ x >> 32) * 0xd6e8feb86659fd93u;
    return low + (high - low) * (double)(x >> 11) * 0x1p-53;
}

/* Draw from `low` to `low` * 2 ^ `n_octaves`, with each octave as likely. */
static double
spread(uint64_t *state, double low, unsigned n_octaves)
{
    unsigned octave = (unsigned)uniform(state, 0, n_octaves);

    return uniform(state, low, 2 * low) * (1u << octave);
}

static bool
chance(uint64_t *state, double share)
{
    return uniform(state, 0, 1) < share;
}

struct loadsim_load
loadsim_draw(enum loadsim_trouble trouble, uint64_t seed)
{
    uint64_t state = seed * LOADSIM_N_TROUBLES + trouble, *r = &state;
    double timeout = (unsigned)spread(r, 500, 4);
    double use = chance(r, 0.5) ? uniform(r, 0.2, 0.9) : spread(r, 0.02, 4);
    struct loadsim_load load = {
        .seed = state, .from = 3 * timeout, .end = 60 * timeout};
    struct loadsim_group *usual = load.groups, *other = usual + 1,
                         *crowd = usual + 2;

    /* The usual load just fits if a batch takes half of the timeout. */
    load.sync = (1 - use) * timeout *
                (chance(r, 0.5) ? uniform(r, 0.1, 0.48) : spread(r, 0.003, 5));
    load.confirm = chance(r, 0.75) ? 0 : timeout * (chance(r, 0.5) ? 1 : 3);
    *usual = (struct loadsim_group){.until = load.end, .timeout = timeout};
    usual->gap = timeout / spread(r, 12, 5);
    usual->size = spread(r, 400, 8);
    load.per_byte = use * usual->gap / usual->size;
    if (chance(r, 0.4)) {
        *other = *usual;
        other->timeout = (unsigned)spread(r, timeout / 4, 6);
        other->size = spread(r, usual->size / 4, 4);
        other->gap *= 5 * other->size / usual->size;
        load.per_byte /= 1.2;
    }
    if (trouble == LOADSIM_STALL || trouble == LOADSIM_STALLS) {
        load.n_stalls = trouble == LOADSIM_STALL ? 1 : 3;
        load.stall = spread(r, timeout / 2, trouble == LOADSIM_STALL ? 4 : 2);
        load.stall_gap = load.stall + spread(r, timeout / 4, 4);
        load.until =
            load.from + (load.n_stalls - 1) * load.stall_gap + load.stall;
    } else {
        load.until = trouble == LOADSIM_FLOOD
                         ? load.end
                         : load.from + spread(r, 0.3 * timeout, 4);
        *crowd = (struct loadsim_group){
            .from = load.from, .until = load.until, .timeout = timeout};
        /* Larger writes flood an idle disk with fewer events. */
        crowd->size = usual->size * (use < 0.5 ? 0.5 / use : 1);
        crowd->gap = crowd->size * load.per_byte / (spread(r, 1, 3) - use);
        /* Or no crowd comes, and the disk becomes slow. */
        if (chance(r, 0.3)) {
            *crowd = (struct loadsim_group){0};
            load.slowing = load.per_byte * (spread(r, 1, 3) / use - 1);
        }
    }
    for (struct loadsim_group *group = usual; group <= crowd; group++) {
        if (group->gap > 0 && chance(r, 0.25)) {
            group->n_callers =
                1 + (unsigned)spread(r, timeout / group->gap / 2, 2);
        }
        group->n_retries = chance(r, 0.25) ? 2 : 0;
    }
    return load;
}

static void
plan(struct event event)
{
    unsigned i = ++sim.n_events;

    if (i == EVENTS_MAX) {
        abort();
    }
    for (; i > 1 && events[i / 2].at > event.at; i /= 2) {
        events[i] = events[i / 2];
    }
    events[i] = event;
}

static struct event
take(void)
{
    struct event first = events[1], last = events[sim.n_events--];
    unsigned i = 1;

    for (unsigned child = 2; child <= sim.n_events; i = child, child *= 2) {
        child +=
            child < sim.n_events && events[child + 1].at < events[child].at;
        if (events[child].at >= last.at) {
            break;
        }
        events[i] = events[child];
    }
    events[i] = last;
    return first;
}

static double
per_byte(double at)
{
    return sim.load->per_byte +
           (at >= sim.load->from && at < sim.load->until) * sim.load->slowing;
}

/* Return the time that the client will still wait. */
static int64_t
left_ms(const struct write *write)
{
    double left =
        write->sent + sim.load->groups[write->group].timeout - sim.now;

    return left > 0 ? (int64_t)left : 0;
}

/* The client learns the outcome, and may call again. */
static void
answer(struct write *write, bool is_good)
{
    const struct loadsim_load *load = sim.load;
    const struct loadsim_group *group = &load->groups[write->group];

    if (!write->is_awaited) {
        return;
    }
    write->is_awaited = false;
    sim.result.n_good += is_good && write->sent >= load->from;
    sim.result.n_good_after += is_good && write->sent >= load->until;
    if (write->sent >= load->end / 2) {
        sim.result.n_good_last += is_good;
        sim.result.n_failed_last += !is_good && write->group != 1;
        sim.result.busy_last += is_good * (double)write->ticket.size *
                                per_byte(write->sent) / (load->end / 2);
    }
    if (!is_good && write->n_tries < group->n_retries) {
        plan((struct event){sim.now + uniform(&sim.random, 50, 200), CALL,
                            write->group, write->n_tries + 1});
    } else if (group->n_callers > 0) {
        double next = write->sent + group->n_callers * group->gap;

        plan((struct event){next > sim.now ? next : sim.now, CALL, write->group,
                            0});
    }
}

static bool
admit(struct write *write)
{
    return !sim.has_window || !kvs_overload_is_late(&sim.overload) ||
           kvs_overload_admit(&sim.overload, &write->ticket,
                              left_ms(write) - write->ticket.spare_ms,
                              (int64_t)sim.now);
}

static void
finish(struct write *write, enum kvs_fate fate)
{
    if (!write->is_in_engine) {
        return;
    }
    write->is_in_engine = false;
    if (sim.has_window &&
        (fate == KVS_UNANSWERED ||
         !kvs_overload_ignores(&sim.overload, &write->ticket))) {
        kvs_overload_end(&sim.overload, &write->ticket, fate,
                         left_ms(write) - write->ticket.spare_ms,
                         (int64_t)sim.now);
    }
    kvs_overload_leave(&sim.overload, &write->ticket, fate);
    answer(write, fate == KVS_ANSWERED);
}

static void
call(unsigned index, unsigned n_tries, uint64_t *random)
{
    const struct loadsim_group *group = &sim.load->groups[index];
    struct write *write = &writes[sim.n_writes];
    double confirm = sim.load->confirm;
    double spare =
        confirm > 0 && group->timeout > confirm ? group->timeout - confirm : 0;

    *write = (struct write){
        .ticket = {.timeout_ms = (int64_t)(group->timeout - spare),
                   .spare_ms = (int64_t)spare,
                   .size = (size_t)(group->size * uniform(random, 0.7, 1.3))},
        .sent = sim.now,
        .group = index,
        .n_tries = n_tries,
        .is_awaited = true,
        .is_in_engine = true};
    kvs_overload_enter(&sim.overload, &write->ticket);
    if (!admit(write)) {
        kvs_overload_leave(&sim.overload, &write->ticket, KVS_DROPPED);
        answer(write, false);
        return;
    }
    if (group->n_callers > 0 || n_tries < group->n_retries) {
        plan((struct event){sim.now + group->timeout, GIVE_UP, index,
                            sim.n_writes});
    }
    if (++sim.n_writes == WRITES_MAX) {
        abort();
    }
}

static void
next_batch(void)
{
    const struct loadsim_load *load = sim.load;
    size_t n = 0, size = 0;

    for (; sim.batch < sim.queue; sim.batch++) {
        finish(&writes[sim.batch],
               left_ms(&writes[sim.batch]) > 0 ? KVS_ANSWERED : KVS_UNANSWERED);
    }
    for (unsigned i = sim.queue; load->confirm == 0 && i < sim.n_writes; i++) {
        if (writes[i].is_in_engine &&
            (left_ms(&writes[i]) == 0 || !admit(&writes[i]))) {
            finish(&writes[i], KVS_DROPPED);
        }
    }
    for (; sim.queue < sim.n_writes && n < BATCH_MAX; sim.queue++) {
        if (load->confirm > 0 || writes[sim.queue].is_in_engine) {
            size += writes[sim.queue].ticket.size;
            n++;
        }
    }
    sim.synced =
        n > 0 ? sim.now + load->sync + per_byte(sim.now) * (double)size : NEVER;
    for (unsigned i = 0; n > 0 && i < load->n_stalls; i++) {
        double from = load->from + i * load->stall_gap;

        if (sim.synced > from && sim.now < from + load->stall) {
            sim.synced += load->stall - (sim.now > from ? sim.now - from : 0);
        }
    }
}

static void
happen(struct event event)
{
    const struct loadsim_group *group = &sim.load->groups[event.group];
    uint64_t *arrivals = &sim.arrivals[event.group];

    if (event.kind == GIVE_UP) {
        answer(&writes[event.n], false);
    } else if (event.kind == CALL && sim.now < group->until) {
        call(event.group, event.n, &sim.random);
    } else if (sim.now < group->until) {
        double x = uniform(arrivals, 0, 1);

        call(event.group, 0, arrivals);
        event.at += 3 * x * x * group->gap; /* nearly as uneven as Poisson's */
        plan(event);
    }
}

struct loadsim_result
loadsim_run(const struct loadsim_load *load, bool has_window)
{
    sim = (struct sim){.load = load,
                       .has_window = has_window,
                       .random = load->seed,
                       .synced = NEVER};
    kvs_overload_init(&sim.overload);
    for (unsigned i = 0; i < 3; i++) {
        const struct loadsim_group *group = &load->groups[i];

        sim.arrivals[i] = load->seed + ((uint64_t)(i + 1) << 40);
        if (group->n_callers == 0) {
            plan((struct event){group->from, ARRIVE, i, 0});
        }
        for (unsigned j = 0; j < group->n_callers; j++) {
            plan((struct event){group->from + j * group->gap, CALL, i, 0});
        }
    }
    while (sim.n_events > 0 || sim.synced < NEVER) {
        double next = sim.n_events > 0 ? events[1].at : NEVER;
        double expiry = load->confirm > 0 && sim.unconfirmed < sim.n_writes
                            ? writes[sim.unconfirmed].sent + load->confirm
                            : NEVER;

        if (expiry < next && expiry < sim.synced) {
            sim.now = expiry;
            finish(&writes[sim.unconfirmed++], KVS_UNANSWERED);
        } else if (sim.synced <= next) {
            sim.now = sim.synced;
            next_batch();
        } else {
            sim.now = next;
            happen(take());
            if (sim.synced == NEVER) {
                next_batch();
            }
        }
    }
    sim.result.has_leaked = sim.overload.admitted + sim.overload.load != 0;
    return sim.result;
}
