/*
 * Keeps old revisions readable while they are needed. A pin lasts until it is
 * released; a hold expires.
 */
#include "common/ids.h"
#include "kv/store/engine.h"

/* How long a hold lasts and a pin stays firm, which is the time that a client
 * has to request the next page or part. */
#define HOLD_MS 10000
/* How long a pin that was made firm lasts at all. A client that needs longer for
 * one part of a snapshot counts as blocked. */
#define LAPSE_MS 120000

/* Raise `n_pins` to at least `n`. Call this before using slot `n` - 1, so that
 * kvs_engine_oldest() checks that slot. */
static void
pins_extend(struct kvs_engine *engine, size_t n)
{
    size_t n_pins = atomic_load(&engine->n_pins);

    while (n_pins < n &&
           !atomic_compare_exchange_weak(&engine->n_pins, &n_pins, n)) {
    }
}

/* Claim a free slot among the first `n`. Returns NULL if there is none. */
static _Atomic uint64_t *
pin_take(struct kvs_engine *engine, uint64_t revision, size_t n)
{
    size_t i;

    engine = kvs_engine_innermost(engine);
    for (i = 0; i < n; i++) {
        uint64_t unused = 0;

        pins_extend(engine, i + 1);
        /* The slot stores the revision plus one, because 0 means free. */
        if (atomic_compare_exchange_strong(&engine->pins[i], &unused,
                                           revision + 1)) {
            return &engine->pins[i];
        }
    }
    return NULL;
}

_Atomic uint64_t *
kvs_engine_pin(struct kvs_engine *engine, uint64_t revision)
{
    return pin_take(engine, revision, KVS_PINS_MAX);
}

_Atomic uint64_t *
kvs_engine_pin_read(struct kvs_engine *engine, uint64_t revision)
{
    return pin_take(engine, revision, KVS_PINS_MAX / 2);
}

void
kvs_engine_unpin(_Atomic uint64_t *pin)
{
    if (pin != NULL) {
        atomic_store(pin, 0);
    }
}

void
kvs_engine_repin(_Atomic uint64_t *pin, uint64_t revision)
{
    if (pin != NULL) {
        atomic_store(pin, revision + 1);
    }
}

void
kvs_engine_set_firm(struct kvs_engine *engine, const _Atomic uint64_t *pin,
                    bool firm)
{
    if (pin != NULL) {
        engine = kvs_engine_innermost(engine);
        atomic_store(&engine->firm_until_ms[pin - engine->pins],
                     firm ? common_monotonic_ms() + HOLD_MS : 0);
    }
}

void
kvs_engine_hold(struct kvs_engine *engine, uint64_t revision)
{
    int64_t now_ms = common_monotonic_ms();
    size_t i;

    engine = kvs_engine_innermost(engine);
    for (i = 0; i < KVS_HOLDS_MAX; i++) {
        struct kvs_hold *hold = &engine->holds[i];
        uint64_t held = atomic_load(&hold->revision);

        if (held == revision + 1 ||
            ((held == 0 || atomic_load(&hold->until_ms) <= now_ms) &&
             atomic_compare_exchange_strong(&hold->revision, &held,
                                            revision + 1))) {
            atomic_store(&hold->until_ms, now_ms + HOLD_MS);
            atomic_store(&engine->has_holds, true);
            return;
        }
    }
}

/* Return the oldest held revision, or `revision` if that is older. */
static uint64_t
held_oldest(struct kvs_engine *engine, uint64_t revision)
{
    int64_t now_ms;
    bool some = false;
    size_t i;

    if (!atomic_exchange(&engine->has_holds, false)) {
        return revision;
    }
    now_ms = common_monotonic_ms();
    for (i = 0; i < KVS_HOLDS_MAX; i++) {
        uint64_t held = atomic_load(&engine->holds[i].revision);

        if (held > 0 && atomic_load(&engine->holds[i].until_ms) > now_ms) {
            revision = held - 1 < revision ? held - 1 : revision;
            some = true;
        }
    }
    if (some) {
        atomic_store(&engine->has_holds, true);
    }
    return revision;
}

static bool
has_lapsed(struct kvs_engine *engine, size_t slot)
{
    int64_t until_ms = atomic_load(&engine->firm_until_ms[slot]);

    return until_ms != 0 &&
           common_monotonic_ms() >= until_ms - HOLD_MS + LAPSE_MS;
}

uint64_t
kvs_engine_oldest(struct kvs_engine *engine, uint64_t revision)
{
    size_t n = atomic_load(&engine->n_pins);
    size_t i;

    for (i = 0; i < n; i++) {
        uint64_t pinned = atomic_load(&engine->pins[i]);

        if (pinned > 0 && pinned - 1 < revision && !has_lapsed(engine, i)) {
            revision = pinned - 1;
        }
    }
    return held_oldest(engine, revision);
}

uint64_t
kvs_engine_oldest_firm(struct kvs_engine *engine, uint64_t revision)
{
    size_t n = atomic_load(&engine->n_pins);
    int64_t now_ms = common_monotonic_ms();

    for (size_t i = 0; i < n; i++) {
        uint64_t pinned = atomic_load(&engine->pins[i]);

        if (pinned > 0 && pinned - 1 < revision &&
            atomic_load(&engine->firm_until_ms[i]) > now_ms) {
            revision = pinned - 1;
        }
    }
    return revision;
}
