/*
 * Servers that fail, go silent or want to be left, and what a channel with
 * several of them does about it.
 */
#include "rpcrt/client/balance/fleet.h"

#include "rpcproxy/proxy.h"
#include <poll.h>
#include <stdio.h>
#include <string.h>

static const struct rpcrt_channel_options in_turns = {.balancing =
                                                          RPCRT_ROUND_ROBIN,
                                                      .backoff_ms_min = 10,
                                                      .backoff_ms_max = 50,
                                                      .eject_errors = 3,
                                                      .eject_ms_min = 300,
                                                      .eject_ms_max = 600};

static void
open_all(struct fleet *fleet, unsigned n,
         const struct rpcrt_channel_options *options)
{
    fleet_open(fleet, n, NULL);
    fleet_dial(fleet, fleet->list, options);
    cr_assert_eq(fleet_count(fleet, 1), 1u);
    fleet_await(fleet, n, RPCRT_ENDPOINT_READY, false);
    for (unsigned i = 0; i < n; i++) {
        (void)fleet_calls(fleet, i);
    }
}

#define READY_FLEET(...) OPEN_AS(fleet, open_all, fleet_close, __VA_ARGS__)

/* Calls until a server is ejected, or is not any more. */
static void
await_ejected(struct fleet *fleet, unsigned ship, bool ejected)
{
    int64_t until_ms = now_ms() + BED_TIMEOUT_MS;

    while (fleet_stats(fleet, fleet->ships[ship].address).ejected != ejected) {
        cr_assert_lt(now_ms(), until_ms);
        (void)fleet_count(fleet, 1);
    }
}

/* Calls until a server gets one, which must be so long after since_ms, and be
 * the only one. Returns a time before it. */
static int64_t
await_probe(struct fleet *fleet, unsigned ship, int64_t since_ms,
            int64_t pause_ms)
{
    int64_t until_ms = since_ms + BED_TIMEOUT_MS;
    int64_t asked_ms;
    unsigned n;

    do {
        (void)poll(NULL, 0, 1);
        asked_ms = now_ms();
        cr_assert_lt(asked_ms, until_ms);
        (void)fleet_count(fleet, 1);
        n = fleet_calls(fleet, ship);
    } while (n == 0);
    cr_assert_eq(n, 1u);
    cr_assert_geq(now_ms() - since_ms, pause_ms);
    return asked_ms;
}

Test(balance, a_failing_server_gets_no_calls_until_a_probe_succeeds,
     .timeout = 60)
{
    int64_t since_ms;

    READY_FLEET(fleet, 3, &in_turns);
    atomic_store(&fleet.ships[1].failing, true);
    since_ms = now_ms();
    cr_assert_eq(fleet_count(&fleet, 9), 6u);
    cr_assert_eq(fleet_calls(&fleet, 1), 3u);
    cr_assert(fleet_stats(&fleet, fleet.ships[1].address).ejected);
    /* Each probe is one call. Two fail, and the pause doubles, up to its bound.
     */
    since_ms = await_probe(&fleet, 1, since_ms, 300);
    since_ms = await_probe(&fleet, 1, since_ms, 600);
    atomic_store(&fleet.ships[1].failing, false);
    (void)await_probe(&fleet, 1, since_ms, 600);
    await_ejected(&fleet, 1, false);
    (void)fleet_calls(&fleet, 0);
    (void)fleet_calls(&fleet, 1);
    cr_assert_eq(fleet_count(&fleet, 30), 30u);
    cr_assert_eq(fleet_calls(&fleet, 0), 10u);
    cr_assert_eq(fleet_calls(&fleet, 1), 10u);
}

Test(balance, the_first_being_ejected_the_second_is_taken, .timeout = 60)
{
    struct rpcrt_channel_options options = in_turns;
    int64_t began_ms;
    unsigned n_failed;

    options.balancing = RPCRT_PICK_FIRST;
    FLEET(fleet, 2, NULL);
    fleet_dial(&fleet, fleet.list, &options);
    do { /* the second answers while the first is slow to connect */
        cr_assert_eq(fleet_count(&fleet, 1), 1u);
    } while (fleet_calls(&fleet, 0) == 0);
    atomic_store(&fleet.ships[0].failing, true);
    began_ms = now_ms();
    n_failed = 20 - fleet_count(&fleet, 20);
    cr_assert_eq(fleet_calls(&fleet, 0), n_failed);
    cr_assert_geq(n_failed, 3u);
    /* And a probe after each pause. */
    cr_assert_leq(n_failed, 3 + (now_ms() - began_ms) / options.eject_ms_min);
    atomic_store(&fleet.ships[0].failing, false);
    await_ejected(&fleet, 0, false);
    (void)fleet_calls(&fleet, 0);
    cr_assert_eq(fleet_count(&fleet, 20), 20u);
    cr_assert_eq(fleet_calls(&fleet, 0), 20u);
}

Test(balance, never_are_all_ejected, .timeout = 60)
{
    READY_FLEET(fleet, 2, &in_turns);
    atomic_store(&fleet.ships[0].failing, true);
    atomic_store(&fleet.ships[1].failing, true);
    cr_assert_eq(fleet_count(&fleet, 30), 0u);
    cr_assert_not(fleet_stats(&fleet, fleet.ships[0].address).ejected &&
                  fleet_stats(&fleet, fleet.ships[1].address).ejected);
    cr_assert_eq(fleet_calls(&fleet, 0) + fleet_calls(&fleet, 1), 30u);
}

Test(balance, who_is_ejected_is_better_than_nobody, .timeout = 60)
{
    READY_FLEET(fleet, 2, &in_turns);
    atomic_store(&fleet.ships[0].failing, true);
    await_ejected(&fleet, 0, true);
    atomic_store(&fleet.ships[0].failing, false);
    fleet_sink(&fleet, 1);
    fleet_await(&fleet, 1, RPCRT_ENDPOINT_READY, false);
    cr_assert_eq(fleet_count(&fleet, 1), 1u, "%s",
                 rpcrt_call_message(fleet.call));
    cr_assert_not(fleet_stats(&fleet, fleet.ships[0].address).ejected);
}

Test(balance, other_errors_eject_nobody, .timeout = 60)
{
    struct rpcrt_channel_options options = in_turns;
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;

    options.eject_errors = 1;
    READY_FLEET(fleet, 2, &options);
    for (unsigned i = 0; i < 10; i++) {
        expect_code(fleet.call, RPCRT_UNIMPLEMENTED,
                    probe_missing(fleet.call, &request, &reply));
    }
    rpcrt_call_set_timeout(fleet.call, 20);
    expect_code(fleet.call, RPCRT_DEADLINE_EXCEEDED,
                probe_hang(fleet.call, &request, &reply));
    cr_assert_not(fleet_stats(&fleet, fleet.ships[0].address).ejected);
    cr_assert_not(fleet_stats(&fleet, fleet.ships[1].address).ejected);
}

/* -- outages, long trials and timeouts ------------------------------------- */

/* No ejection ends by itself during a test. */
static const struct rpcrt_channel_options for_good = {.balancing =
                                                          RPCRT_ROUND_ROBIN,
                                                      .eject_errors = 3,
                                                      .eject_ms_min = 36000000,
                                                      .eject_ms_max = 36000000};

/* Return a bit for each ejected server. */
static unsigned
ejected_set(struct fleet *fleet)
{
    unsigned set = 0;

    for (unsigned i = 0; i < fleet->n; i++) {
        set |= (unsigned)fleet_stats(fleet, fleet->ships[i].address).ejected
               << i;
    }
    return set;
}

static void
set_failing(struct fleet *fleet, unsigned set)
{
    for (unsigned i = 0; i < fleet->n; i++) {
        atomic_store(&fleet->ships[i].failing, (set >> i & 1) != 0);
    }
}

Test(balance, a_server_that_only_sheds_calls_is_not_ejected, .timeout = 60)
{
    READY_FLEET(fleet, 2, &for_good);
    set_failing(&fleet, 1);
    atomic_store(&fleet.ships[0].shedding, true);
    cr_assert_eq(fleet_count(&fleet, 20), 10u);
    cr_assert_eq(ejected_set(&fleet), 0u);
    atomic_store(&fleet.ships[0].shedding, false);
    cr_assert_eq(fleet_count(&fleet, 20), 17u);
    cr_assert_eq(ejected_set(&fleet), 1u);
}

Test(balance, chosen_codes_eject_too, .timeout = 60)
{
    struct rpcrt_channel_options options = for_good;
    struct rpcrt_channel *unused;

    options.eject_codes = RPCRT_INTERNAL; /* a code in place of its bit */
    cr_expect_eq(rpcrt_channel_new("inproc://none", &options, &unused),
                 RPCRT_INVALID_ARGUMENT);
    options.eject_codes = 1u << RPCRT_INTERNAL;
    READY_FLEET(fleet, 2, &options);
    atomic_store(&fleet.ships[0].broken, true);
    cr_assert_eq(fleet_count(&fleet, 20), 17u);
    cr_assert_eq(ejected_set(&fleet), 1u);
}

Test(balance, an_outage_of_any_length_leaves_nobody_ejected, .timeout = 60)
{
    READY_FLEET(fleet, 4, &for_good);
    for (unsigned n = 1; n < 30; n++) {
        set_failing(&fleet, 0xf);
        cr_assert_eq(fleet_count(&fleet, n), 0u);
        set_failing(&fleet, 0);
        cr_assert_eq(fleet_count(&fleet, 4), 4u);
        cr_assert_eq(ejected_set(&fleet), 0u, "after %u errors", n);
    }
}

Test(balance, a_server_that_recovers_late_from_an_outage_is_soon_back,
     .timeout = 60)
{
    struct rpcrt_channel_options options = for_good;

    options.eject_ms_min = BED_TIMEOUT_MS + 5000;
    READY_FLEET(fleet, 2, &options);
    set_failing(&fleet, 3);
    cr_assert_eq(fleet_count(&fleet, 6), 0u);
    set_failing(&fleet, 1);
    await_ejected(&fleet, 0, true);
    set_failing(&fleet, 0);
    await_ejected(&fleet, 0, false);
}

Test(balance, pick_first_leaves_nobody_ejected_behind_a_recovered_server,
     .timeout = 60)
{
    struct rpcrt_channel_options options = in_turns;

    options.balancing = RPCRT_PICK_FIRST;
    FLEET(fleet, 3, NULL);
    fleet_dial(&fleet, fleet.list, &options);
    set_failing(&fleet, 3);
    await_ejected(&fleet, 0, true);
    await_ejected(&fleet, 1, true);
    set_failing(&fleet, 2);
    await_ejected(&fleet, 0, false);
    cr_assert_eq(ejected_set(&fleet), 0u);
}

Test(balance, two_sick_servers_of_three_are_both_avoided, .timeout = 60)
{
    READY_FLEET(fleet, 3, &for_good);
    set_failing(&fleet, 3);
    cr_assert_eq(fleet_count(&fleet, 30), 24u);
    /* One error of the third is no outage. */
    set_failing(&fleet, 7);
    cr_assert_eq(fleet_count(&fleet, 1), 0u);
    set_failing(&fleet, 3);
    cr_assert_eq(fleet_count(&fleet, 30), 30u);
}

static bool
opens_stream_at(struct rpcrt_call *call, const struct ship *ship)
{
    probe_chat_open(call);
    return strcmp(rpcrt_call_peer(call), ship->address) == 0;
}

Test(balance, a_long_stream_as_trial_keeps_no_server_out, .timeout = 60)
{
    for (unsigned silent = 0; silent < 2; silent++) {
        READY_FLEET(fleet, 2, &in_turns);
        CALL(stream, fleet.channel);
        rpcrt_call_set_timeout(stream, 0);
        set_failing(&fleet, 1);
        await_ejected(&fleet, 0, true);
        set_failing(&fleet, 0);
        AWAIT(opens_stream_at(stream, &fleet.ships[0]));
        if (silent) {
            await_ejected(&fleet, 0, false);
        }
        cr_assert(fleet_chat(stream));
        cr_assert_eq(ejected_set(&fleet), 0u);
    }
}

Test(balance, timeouts_eject_a_stuck_server, .timeout = 60)
{
    struct rpcrt_channel_options options = for_good;

    options.eject_timeout_ms = 20;
    READY_FLEET(fleet, 2, &options);
    atomic_store(&fleet.ships[0].stuck, true);
    rpcrt_call_set_timeout(fleet.call, 100);
    await_ejected(&fleet, 0, true);
}

Test(balance, short_deadlines_and_silent_streams_eject_nobody, .timeout = 60)
{
    struct rpcrt_channel_options options = for_good;
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;

    options.eject_errors = 1;
    for (unsigned streams = 0; streams < 2; streams++) {
        options.eject_timeout_ms = streams ? 1 : BED_TIMEOUT_MS;
        READY_FLEET(fleet, 2, &options);
        rpcrt_call_set_timeout(fleet.call, 20);
        if (streams) {
            probe_chat_open(fleet.call);
            cr_assert_not(probe_chat_next(fleet.call, &reply));
        } else {
            cr_assert_neq(probe_hang(fleet.call, &request, &reply), RPCRT_OK);
        }
        cr_assert_eq(ejected_set(&fleet), 0u);
    }
}

/* -- silence --------------------------------------------------------------- */

Test(balance, a_silent_server_is_found_and_the_others_go_on, .timeout = 60)
{
    struct rpcrt_channel_options options = {.balancing = RPCRT_ROUND_ROBIN,
                                            .keepalive_ms = 100,
                                            .keepalive_timeout_ms = 1500,
                                            .connect_timeout_ms = 1500,
                                            .backoff_ms_min = 10,
                                            .backoff_ms_max = 50};
    struct proxy_options proxied = {.listen = "tcp://127.0.0.1:0", .seed = 1};
    struct proxy_plan plan = {.half_open = false};
    char list[2 * RPCRT_ADDRESS_SIZE];
    struct proxy_error error;
    struct rpcrt_call *hanging[2];
    atomic_uint n_done = 0;
    struct proxy *proxy;
    struct fleet fleet;

    fleet_open(&fleet, 2, NULL);
    proxied.target = fleet.ships[0].address;
    cr_assert_eq(proxy_start(&proxied, &error, &proxy), RPCRT_OK);
    (void)snprintf(list, sizeof list, "%s,%s", proxy_address(proxy),
                   fleet.ships[1].address);
    fleet_dial(&fleet, list, &options);
    (void)fleet_count(&fleet, 1);
    fleet_await(&fleet, 2, RPCRT_ENDPOINT_READY, false);
    hanging[0] = fleet_hang(&fleet, &n_done);
    hanging[1] = fleet_hang(&fleet, &n_done);
    bed_await(&fleet.ships[0].n_hanging, 1);
    bed_await(&fleet.ships[1].n_hanging, 1);
    cr_assert_eq(
        proxy_faults_read(&plan.faults[PROXY_DOWN], "blackhole=1", &error),
        RPCRT_OK, "%s", error.text);
    cr_assert_eq(proxy_set_plan(proxy, &plan, &error), RPCRT_OK);
    bed_await(&n_done, 1);
    for (unsigned i = 0; i < 2; i++) {
        if (strcmp(rpcrt_call_peer(hanging[i]), proxy_address(proxy)) == 0) {
            cr_assert_eq(rpcrt_call_code(hanging[i]), RPCRT_UNAVAILABLE);
            cr_assert_not_null(
                strstr(rpcrt_call_message(hanging[i]), "no sign of life"));
            cr_assert_not_null(
                strstr(rpcrt_call_message(hanging[i]), proxy_address(proxy)));
        }
    }
    cr_assert_eq(fleet_count(&fleet, 20), 20u, "%s",
                 rpcrt_call_message(fleet.call));
    cr_assert_eq(atomic_load(&n_done), 1u);
    rpcrt_call_free(hanging[0]);
    rpcrt_call_free(hanging[1]);
    fleet_close(&fleet);
    proxy_stop(proxy);
}

/* -- the age of connections ------------------------------------------------ */

static void
again(struct rpcrt_call *call, void *arg)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__CountReply *reply;
    atomic_uint *n_done = arg;

    enum rpcrt_code code = probe_count_take(call, &reply);

    if (code == RPCRT_CANCELLED) {
        return; /* the test is over */
    }
    if (code != RPCRT_OK) {
        (void)fprintf(stderr, "%s\n", rpcrt_call_message(call));
        atomic_store(n_done, UINT32_MAX / 2);
    } else if (atomic_fetch_add(n_done, 1) < 1000000) {
        probe_count_start(call, &request, again, arg);
    }
}

Test(balance, an_old_connection_is_left_without_an_error, .timeout = 60)
{
    static const struct rpcrt_server_options old = {.connection_age_ms = 50};
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    struct rpcrt_server_stats stats = {.sessions_opened = 0};
    struct rpcrt_call *calls[16];
    atomic_uint n_done = 0;

    FLEET(fleet, 1, &old);
    fleet_dial(&fleet, fleet.list, NULL);
    for (unsigned i = 0; i < 16; i++) {
        calls[i] = bed_call(fleet.channel, BED_TIMEOUT_MS);
        probe_count_start(calls[i], &request, again, &n_done);
    }
    while (stats.sessions_closed < 6 && atomic_load(&n_done) < UINT32_MAX / 2) {
        rpcrt_server_get_stats(fleet.ships[0].server, &stats);
        (void)poll(NULL, 0, 1);
    }
    cr_assert_lt(atomic_load(&n_done), UINT32_MAX / 2, "a call has failed");
    for (unsigned i = 0; i < 16; i++) {
        rpcrt_call_free(calls[i]);
    }
    do { /* the client leaves each of them */
        (void)poll(NULL, 0, 1);
        rpcrt_server_get_stats(fleet.ships[0].server, &stats);
    } while (stats.sessions > 0);
    cr_assert_eq(stats.sessions_cut, 0u);
    cr_assert_eq(fleet_stats(&fleet, fleet.ships[0].address).calls_failed, 0u);
}

/* No call has ended on it: all take longer than it lives. */
Test(balance, the_next_connection_is_made_at_once_after_an_old_one,
     .timeout = 60)
{
    static const struct rpcrt_server_options old = {.connection_age_ms = 50};
    /* Longer than the test may take. */
    static const struct rpcrt_channel_options options = {
        .backoff_ms_min = 600000, .backoff_ms_max = 600000};
    atomic_uint n_done = 0;

    FLEET(fleet, 1, &old);
    fleet_dial(&fleet, fleet.list, &options);
    CALL_OF(hanging, fleet_hang(&fleet, &n_done));
    bed_await(&fleet.ships[0].n_hanging, 1);
    fleet_await(&fleet, 0, RPCRT_ENDPOINT_READY, false);
    cr_assert_eq(fleet_count(&fleet, 1), 1u, "%s",
                 rpcrt_call_message(fleet.call));
    cr_assert_eq(atomic_load(&n_done), 0u);
}

Test(balance, a_call_that_outlives_its_connection_ends_after_the_grace,
     .timeout = 60)
{
    static const struct rpcrt_server_options old = {
        .connection_age_ms = 50, .connection_age_grace_ms = 300};
    atomic_uint n_done = 0;
    int64_t began_ms;

    FLEET(fleet, 1, &old);
    fleet_dial(&fleet, fleet.list, NULL);
    began_ms = now_ms();
    CALL_OF(hanging, fleet_hang(&fleet, &n_done));
    bed_await(&n_done, 1);
    cr_assert_geq(now_ms() - began_ms, 300);
    cr_assert_eq(rpcrt_call_code(hanging), RPCRT_UNAVAILABLE);
    cr_assert(rpcrt_call_may_have_run(hanging));
    /* On a busy machine, a quick call can outlive its grace too. */
    for (unsigned i = 0; fleet_count(&fleet, 5) < 5; i++) {
        cr_assert_lt(i, 100, "%s", rpcrt_call_message(fleet.call));
        bed_sleep_ms(100); /* the backoff */
    }
}
