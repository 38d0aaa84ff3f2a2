/*
 * The window of an overloaded store, with a simulated clock. The disk takes all queued writes as
 * one batch, and needs a sync's time and 10 ms for each.
 */
#include "kv/api/overload.h"

#include <criterion/criterion.h>

#define WRITE_SIZE 10000u
#define WRITES_MAX 4000u
#define BATCH_MAX 1024u
#define TIMEOUT_MS 2000

struct write {
    struct kvs_ticket ticket;
    int64_t due_ms;
};

static struct kvs_overload overload;
static struct write queue[WRITES_MAX], batch[BATCH_MAX];
static unsigned n_queued, n_batched, n_good, n_stored;
static int64_t now_ms, free_ms, sync_ms, write_ms = 10;

static void
begin(void)
{
    kvs_overload_init(&overload);
}

TestSuite(overload, .init = begin);

static bool
submit(int64_t timeout_ms)
{
    struct write write = {{.timeout_ms = timeout_ms, .size = WRITE_SIZE},
                          now_ms + timeout_ms};

    if (n_queued == WRITES_MAX ||
        !kvs_overload_admit(&overload, &write.ticket, timeout_ms, now_ms)) {
        return false;
    }
    kvs_overload_enter(&overload, &write.ticket);
    queue[n_queued++] = write;
    return true;
}

static int64_t
left_ms(const struct write *write)
{
    return write->due_ms > now_ms ? write->due_ms - now_ms : 0;
}

static void
next_batch(void)
{
    unsigned n_left = 0;

    for (unsigned i = 0; i < n_batched; i++) {
        bool is_good = left_ms(&batch[i]) > 0;

        kvs_overload_end(&overload, &batch[i].ticket,
                         is_good ? KVS_ANSWERED : KVS_UNANSWERED,
                         left_ms(&batch[i]), now_ms);
        kvs_overload_leave(&overload, &batch[i].ticket,
                           is_good ? KVS_ANSWERED : KVS_UNANSWERED);
        n_good += is_good;
        n_stored++;
    }
    n_batched = 0;
    for (struct write *write = queue; write < queue + n_queued; write++) {
        if (left_ms(write) == 0 ||
            !kvs_overload_admit(&overload, &write->ticket, left_ms(write),
                                now_ms)) {
            kvs_overload_end(&overload, &write->ticket, KVS_DROPPED,
                             left_ms(write), now_ms);
            kvs_overload_leave(&overload, &write->ticket, KVS_DROPPED);
        } else if (n_batched < BATCH_MAX) {
            batch[n_batched++] = *write;
        } else {
            queue[n_left++] = *write;
        }
    }
    n_queued = n_left;
    free_ms = n_batched > 0 ? now_ms + sync_ms + write_ms * n_batched : 0;
}

/* Offer a load, and count its writes from 0. */
static void
offer(int64_t per_s, int64_t seconds)
{
    n_good = n_stored = 0;
    overload.n_rejected = 0;
    for (int64_t ms = 0; ms < 1000 * seconds; ms++, now_ms++) {
        if ((ms + 1) * per_s / 1000 > ms * per_s / 1000) {
            (void)submit(TIMEOUT_MS);
        }
        if (now_ms >= free_ms) {
            next_batch();
        }
    }
}

Test(overload, keeps_the_rate_of_the_disk_and_then_recovers)
{
    for (int64_t per_s = 120; per_s <= 1000; per_s += 110) {
        offer(per_s, 20);
        offer(per_s, 300);
        cr_expect_geq(n_good, 27000, "%u of %u at %d a second", n_good,
                      n_stored, (int)per_s);
        offer(70, 10);
        cr_expect_not(kvs_overload_is_late(&overload));
        offer(0, 3);
        cr_expect_eq(overload.admitted, 0);
    }
}

Test(overload, passes_a_burst_that_just_fits)
{
    for (unsigned i = 0; i < 199; i++) {
        cr_assert(submit(TIMEOUT_MS));
    }
    offer(0, 3);
    cr_expect_eq(n_good, 199);
}

Test(overload, rejects_nothing_after_a_stall_at_a_light_load)
{
    sync_ms = 5000;
    offer(50, 1);
    sync_ms = write_ms = 0;
    offer(50, 20);
    cr_expect_eq(overload.n_rejected, 0);
}

Test(overload, passes_patient_writes)
{
    offer(400, 20);
    while (submit(TIMEOUT_MS)) {
    }
    cr_assert(kvs_overload_is_late(&overload));
    cr_expect(submit((int64_t)10 * TIMEOUT_MS));
}

Test(overload, lets_go_of_a_store_that_is_slow_at_any_load)
{
    offer(400, 20);
    sync_ms = 800;
    write_ms = 0;
    offer(200, 200);
    cr_expect_not(kvs_overload_is_late(&overload));
}

/* Time out a write in the engine. */
static void
waste(int64_t timeout_ms)
{
    kvs_overload_end(
        &overload,
        &(struct kvs_ticket){.timeout_ms = timeout_ms, .size = WRITE_SIZE},
        KVS_UNANSWERED, 0, now_ms);
}

Test(overload, passes_a_burst_soon_after_a_stall)
{
    while (!kvs_overload_is_late(&overload)) {
        waste(30000);
    }
    now_ms += 2000;
    for (unsigned i = 0; i < 100; i++) {
        cr_assert(submit(30000));
    }
}

Test(overload, passes_patient_writes_after_one_was_wasted)
{
    offer(400, 20);
    while (submit(TIMEOUT_MS)) {
    }
    waste(30000);
    cr_expect(submit(30000));
}
