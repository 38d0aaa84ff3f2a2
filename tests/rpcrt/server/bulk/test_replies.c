/*
 * Large unary replies that are ready at the same time, while their link is down.
 */
#include "rpcrt/server/bulk/depot.h"

#include "rpcproxy/proxy.h"
#include "server/server.h"

/* Let `n` handlers finish a reply at once. Returns when each of these waits for the
 * link, or for room. */
static void
finish_replies(struct depot *depot, struct far_crowd *far, unsigned n,
               uint32_t size)
{
    unsigned n_held = depot->n_held;

    far->crowd =
        (struct crowd){dial_far(depot, far), FETCH_TOGETHER, n, .size = size};
    depot->goes_on = false;
    crowd_start(&far->crowd);
    bed_await(&depot->n_held, n_held + n);
    set_link(far, true);
    depot->goes_on = true;
    AWAIT(depot_stats(depot).workers_busy <= depot_stats(depot).calls_queued);
}

NATIVE_AND_GRPC(replies_beyond_a_set_limit_wait_on_their_workers)
{
    DEPOT(depot, scheme,
          .options = {.workers_max = 70, .session_bytes_max = 16u << 20});
    struct far_crowd far;

    finish_replies(&depot, &far, 64, 512u << 10);
    /* The limit has room for 32, and the socket buffers for 24 at most. */
    cr_expect_geq(depot_stats(&depot).room_waits, 8);
    cr_expect_eq(RUN_CROWD(depot.channel, FETCH, .n_peers = 1, .size = 100), 0);
    cr_assert_eq(deliver_replies(&far), 0);
}

/* An event loop can't wait with a finished reply, so it must not begin one. Each of the
 * `stops` holds the loop at its place in the queue. */
NATIVE_AND_GRPC(a_call_waits_again_if_later_calls_have_taken_its_room)
{
    DEPOT(depot, scheme,
          .options = {.session_bytes_max = 16u << 20,
                      .loan_bytes_max = RPCRT_NO_LOANS},
          .has_event_loop = true);
    struct far_crowd far;
    struct crowd later;
    struct crowd stops[3];

    far.crowd = later =
        (struct crowd){dial_far(&depot, &far), FETCH, 40, .size = 1u << 20};
    stops[0] = stops[1] = stops[2] =
        (struct crowd){depot.channel, FETCH_TOGETHER, 1, .size = 0};
    queue_up(&depot, &stops[0]);
    queue_up(&depot, &far.crowd);
    queue_up(&depot, &stops[1]);
    queue_up(&depot, &later);
    set_link(&far, true);
    depot.n_let_go = 1;
    bed_await(&depot.n_held, 2);
    cr_assert_gt(depot_stats(&depot).room_waits, 0);

    /* The link drains, so waiting calls get room, and queue behind the later ones. */
    set_link(&far, false);
    bed_await(&far.crowd.n_read, depot.n_fetched);
    set_link(&far, true);
    crowd_start(&stops[2]);
    depot.goes_on = true;
    for (unsigned i = 0; i < 3; i++) {
        cr_assert_eq(crowd_finish(&stops[i]), 0);
    }
    set_link(&far, false);
    cr_expect_eq(crowd_finish(&later), 0);
    cr_assert_eq(deliver_replies(&far), 0);
}

/* Waiting for the link would take 60 s. */
Test(bulk, replies_give_up_their_workers_to_waiting_calls, .timeout = 240)
{
    DEPOT(depot, "tcp",
          .options = {.workers_max = 16,
                      .session_bytes_max = 4u << 20,
                      .loan_bytes_max = RPCRT_NO_LOANS});
    struct crowd near = {depot.channel, FETCH_TOGETHER, .n_peers = 16,
                         .size = 100};
    struct far_crowd far;

    finish_replies(&depot, &far, 16, 3u << 20);
    depot.goes_on = false;
    crowd_start(&near);
    bed_await(&depot.n_held, 2 * 16);
    depot.goes_on = true;
    cr_expect_eq(crowd_finish(&near), 0);
    /* The limit has room for one, and the socket buffers for 4 at most. */
    cr_expect_geq(deliver_replies(&far), 11);
}

/* The limit, the first overdraft and the socket buffers have room for 56 at most. */
Test(bulk, the_overdraft_takes_the_replies_of_a_grown_pool, .timeout = 240,
     .disabled = BED_LOAD(10) < 10)
{
    DEPOT(depot, "tcp", .options.loan_bytes_max = RPCRT_NO_LOANS);
    size_t first_max = depot.server->overdraft.max;
    struct crowd near[4];
    struct far_crowd far;

    finish_replies(&depot, &far, 64, 4000000);
    depot.goes_on = false;
    for (unsigned i = 0; i < 4; i++) {
        near[i] =
            (struct crowd){depot.channel, FETCH_TOGETHER, 64, .size = 100};
        crowd_start(&near[i]);
    }
    AWAIT(depot.server->overdraft.max > first_max);
    depot.goes_on = true;
    for (unsigned i = 0; i < 4; i++) {
        cr_expect_eq(crowd_finish(&near[i]), 0);
    }
    cr_expect_eq(deliver_replies(&far), 0);
}

Test(bulk, a_waiting_reply_ends_with_its_connection, .timeout = 240)
{
    DEPOT(depot, "tcp", .options.session_bytes_max = 4u << 20);
    struct far_crowd far;

    finish_replies(&depot, &far, 16, 3u << 20);
    cr_assert_gt(depot_stats(&depot).workers_busy, 0);
    far.crowd.is_leaving = true;
    proxy_stop(far.proxy);
    AWAIT(depot_stats(&depot).calls_running == 0);
    cr_expect_eq(depot_stats(&depot).calls_queued, 0);
    cr_expect_eq(crowd_finish(&far.crowd), 0);
    rpcrt_channel_free(far.crowd.channel);
}

Test(bulk, replies_above_half_the_limit_use_the_overdraft, .timeout = 240,
     .disabled = BED_LOAD(10) < 10)
{
    DEPOT(depot, "grpc", .options.loan_bytes_max = RPCRT_NO_LOANS,
          .takes_huge = true);
    struct far_crowd far;

    finish_replies(&depot, &far, 3, DEPOT_HUGE_SIZE);
    cr_expect_eq(deliver_replies(&far), 0);
}

Test(bulk, all_connections_share_one_overdraft, .timeout = 240,
     .disabled = BED_LOAD(10) < 10)
{
    DEPOT(depot, "tcp", .options.workers_max = 41);
    struct far_crowd first;
    struct far_crowd second;

    finish_replies(&depot, &first, 40, 4000000);
    cr_expect_eq(depot_stats(&depot).room_waits, 0);
    finish_replies(&depot, &second, 40, 4000000);
    cr_expect_gt(depot_stats(&depot).room_waits, 0);
    cr_expect_eq(deliver_replies(&first), 0);
    cr_expect_eq(deliver_replies(&second), 0);
}
