/*
 * The counts are statistics, so a race may lose an update of a maximum.
 */
#include "core/trim.h"

#include "core/clock.h"
#include "core/timer.h"
#include <malloc.h>
#include <stdatomic.h>

#ifdef __GLIBC__
/* A static program may have another malloc(). A strong reference would add glibc's. */
#pragma weak malloc_trim
#endif

#define INTERVAL_NS (1000 * RPCRT__MS)

static uint64_t on_timer(void *, uint64_t now_ns);

static struct {
    atomic_size_t held;
    atomic_size_t peak;   /* of `held`, since the last trim */
    atomic_size_t recent; /* of `held`, since the timer was set */
    atomic_bool is_armed;
    struct rpcrt__timer timer;
} heap = {.timer = RPCRT__TIMER_STATIC(on_timer)};

static void
raise_to(atomic_size_t *maximum, size_t size)
{
    if (size > atomic_load_explicit(maximum, memory_order_relaxed)) {
        atomic_store_explicit(maximum, size, memory_order_relaxed);
    }
}

void
rpcrt__trim_hold(size_t size)
{
    size_t held = atomic_fetch_add(&heap.held, size) + size;

    raise_to(&heap.peak, held);
    raise_to(&heap.recent, held);
}

static bool
is_far_below_peak(size_t size)
{
    size_t peak = atomic_load(&heap.peak);

    return size <= peak / 2 && peak - size >= RPCRT__TRIM_MIN;
}

/* Set the timer if the burst may be over. */
static void
arm_if_low(size_t held)
{
    if (is_far_below_peak(held) && !atomic_load(&heap.is_armed) &&
        !atomic_exchange(&heap.is_armed, true)) {
        atomic_store(&heap.recent, held);
        if (!rpcrt__timer_set(&heap.timer, rpcrt__now_ns() + INTERVAL_NS)) {
            atomic_store(&heap.is_armed, false);
        }
    }
}

void
rpcrt__trim_release(size_t size)
{
    arm_if_low(atomic_fetch_sub(&heap.held, size) - size);
}

static uint64_t
on_timer(void *, uint64_t now_ns)
{
    size_t recent = atomic_load(&heap.recent);

    if (now_ns == RPCRT__NEVER) { /* the timer thread is ending */
        atomic_store(&heap.is_armed, false);
        return RPCRT__NEVER;
    }
    if (is_far_below_peak(recent)) {
        atomic_store(&heap.peak, recent);
#ifdef __GLIBC__               /* musl frees its unused pages by itself */
        rpcrt__timers_guard(); /* a large heap takes long */
        if (malloc_trim != NULL) {
            (void)malloc_trim(0);
        }
#endif
    }
    atomic_store(&heap.is_armed, false);
    arm_if_low(atomic_load(&heap.held));
    return RPCRT__NEVER;
}
