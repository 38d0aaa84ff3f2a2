/* Decide the fate of each message, and when actors crash. */
#include "tests/support/actorsim/inner.h"

#define LATENCY_MS 10u
#define DELAY_MS 37u
#define COPY_MS 22u
#define STALL_MS 3000u
#define OUTAGE_MS 5000
/* Outlast a timeout of one minute, even if the slowest timer checks it. */
#define LONG_OUTAGE_MS (SHOP_MINUTE_MS + SHOP_TIMER_MAX_MS + 1000)
/* A congested link carries one message per PACE_MS, and bursts of up to BURST. */
#define PACE_MS 20
#define BURST 16
#define DOWNTIME_MS 100u
#define SHORT_JUMP_MS (10 * SHOP_MINUTE_MS)
/* Outlast a week, but keep "now" well within a 32-bit integer. */
#define LONG_JUMP_MS (10 * SHOP_DAY_MS)
/* A random day begins no fault after this time, so that every order can finish. */
#define CALM_MS 5000

static unsigned
pick(struct shop_world *world, unsigned limit)
{
    return (unsigned)sim_random_next(&world->random, limit);
}

static bool
chance(struct shop_world *world, unsigned in_1000)
{
    return pick(world, 1000) < in_1000;
}

void
shop_faults_begin(struct shop_world *world)
{
    struct shop_weather *weather = &world->weather;

    world->random = world->day->random;
    weather->stalls = pick(world, 80);
    if (world->day->step >= SHOP_LOSE) {
        weather->losses = pick(world, 250);
        weather->outages = pick(world, 10);
        weather->copies = pick(world, 300);
    }
    if (world->day->step >= SHOP_CRASH) {
        weather->crashes = pick(world, 80);
    }
}

static bool
is_stormy(const struct shop_world *world)
{
    return world->day->fault == SHOP_RANDOM && !world->is_closing &&
           world->now_ms < CALM_MS;
}

/* Count a point at which `fault` can strike, and return whether the script chose this one. */
static bool
strikes(struct shop_world *world, enum shop_fault fault)
{
    return world->day->fault == fault && !world->is_closing &&
           ++world->n_points == world->day->point;
}

static unsigned
random_latency(struct shop_world *world, unsigned stalls)
{
    return 1 + pick(world, chance(world, stalls) ? STALL_MS : 50);
}

/* Return whether congestion drops a message. An order that retries both on its timer and on each
 * Busy sends ever faster, and would otherwise fail a long outage as a flood. */
static bool
overflows(struct shop_world *world, unsigned from, unsigned to)
{
    int64_t *until_ms = &world->backlog_until_ms[from][to];

    if (world->is_closing || world->now_ms >= world->congested_until_ms) {
        return false;
    }
    if (*until_ms >= world->now_ms + BURST * PACE_MS) {
        return true;
    }
    *until_ms =
        (*until_ms > world->now_ms ? *until_ms : world->now_ms) + PACE_MS;
    return false;
}

/* Return whether a link between two actors loses the next message. */
static bool
loses(struct shop_world *world, unsigned from, unsigned to)
{
    const struct shop_weather *weather = &world->weather;

    if (from == world->unlucky && !world->is_closing) {
        world->unlucky = 0;
        return true;
    }
    if (strikes(world, SHOP_OUTAGE) ||
        (is_stormy(world) && chance(world, weather->outages))) {
        world->cut_until_ms[from][to] = world->now_ms + OUTAGE_MS;
    }
    if (strikes(world, SHOP_LONG_OUTAGE)) {
        world->cut_until_ms[from][to] = world->now_ms + LONG_OUTAGE_MS;
        world->congested_until_ms = world->cut_until_ms[from][to];
        /* Wait for orders that have backed off all that time. */
        world->rest_by_ms = SHOP_OUTAGE_PATIENCE_S * 1000;
    }
    return world->now_ms < world->cut_until_ms[from][to] ||
           overflows(world, from, to) || strikes(world, SHOP_LOSS) ||
           (is_stormy(world) && chance(world, weather->losses));
}

struct shop_fate
shop_fate_choose(struct shop_world *world, unsigned from, unsigned to)
{
    struct shop_fate fate = {.ms = LATENCY_MS};

    /* Never lose a customer's message: if customers retried, orders would need no timers. */
    if (from != SHOP_CUSTOMER && loses(world, from, to)) {
        fate.ms = 0;
    } else if (is_stormy(world)) {
        fate.ms = random_latency(world, world->weather.stalls);
        if (chance(world, world->weather.copies)) {
            fate.copy_ms = fate.ms + random_latency(world, 300);
        }
    } else if (strikes(world, SHOP_DELAY)) {
        fate.ms += DELAY_MS;
    } else if (strikes(world, SHOP_STALL)) {
        fate.ms += STALL_MS;
    } else if (strikes(world, SHOP_COPY)) {
        fate.copy_ms = fate.ms + COPY_MS;
    } else if (strikes(world, SHOP_LATE_COPY)) {
        fate.copy_ms = fate.ms + STALL_MS;
    }
    return fate;
}

/* Schedule a jump of the clock, and return the downtime. The actor stays down for a moment after
 * the jump, so that a rival gets to whatever has expired first. */
static unsigned
jump_schedule(struct shop_world *world, unsigned actor, unsigned ms)
{
    world->jump_ms = ms;
    shop_schedule(world, world->now_ms + DOWNTIME_MS, actor, SHOP_EVENT_JUMP,
                  NULL);
    return ms + 3 * DOWNTIME_MS;
}

/* Count one point for each message that the actor has had: an unsaved refusal does harm only when
 * the request comes again. Return the downtime, or 0. */
static unsigned
crash_with_copy(struct shop_world *world, unsigned actor)
{
    const struct shop_actor *self = &world->actors[actor];
    unsigned i;

    for (i = 0; i < self->n_heard; i++) {
        unsigned ms = DOWNTIME_MS;

        if (strikes(world, SHOP_CRASH_DAYS_COPY)) {
            ms = jump_schedule(world, actor, LONG_JUMP_MS);
        } else if (!strikes(world, SHOP_CRASH_COPY)) {
            continue;
        }
        shop_repeat(world, actor, self->heard[i], ms + STALL_MS);
        return ms;
    }
    return 0;
}

unsigned
shop_crash_choose(struct shop_world *world, unsigned actor, bool has_sent)
{
    if (is_stormy(world) && chance(world, world->weather.crashes)) {
        return 1 + pick(world, 5 * DOWNTIME_MS);
    }
    if (strikes(world, SHOP_CRASH_LOSS)) {
        world->unlucky = actor;
        return DOWNTIME_MS;
    }
    if (strikes(world, SHOP_ACTOR_CRASH)) {
        return DOWNTIME_MS;
    }
    if (strikes(world, SHOP_CRASH_MINUTES)) {
        return jump_schedule(world, actor, SHORT_JUMP_MS);
    }
    if (strikes(world, SHOP_CRASH_DAYS)) {
        return jump_schedule(world, actor, LONG_JUMP_MS);
    }
    return has_sent ? crash_with_copy(world, actor) : 0;
}
