/*
 * A channel gives up its connections after its idle timeout, and after the machine
 * was suspended.
 */
#include "rpcrt/client/balance/fleet.h"

#include "rpcrt/client/balance/names.h"
#include "support/port.h"
#include "support/suspension.h"
#include <rpcrt/http.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

TestSuite(idle, .timeout = 60);
TestSuite(suspend, .timeout = 60);

#define IDLE_MS 20u

static void
with_http_and_health(struct ship *ship)
{
    cr_assert_eq(rpcrt_http_enable(ship->server, NULL), RPCRT_OK);
    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
    cr_assert_eq(rpcrt_health_new(&ship->health), RPCRT_OK);
    cr_assert_eq(rpcrt_health_serve(ship->server, ship->health), RPCRT_OK);
}

/* Start a server at `address`, and add it to the fleet's list. */
static void
add_server(struct fleet *fleet, const char *address)
{
    size_t used = strlen(fleet->list);

    (void)snprintf(fleet->ships[fleet->n].address, RPCRT_ADDRESS_SIZE, "%s",
                   address);
    (void)snprintf(fleet->list + used, sizeof fleet->list - used, "%s%s",
                   used == 0 ? "" : ",", address);
    fleet->equip = with_http_and_health;
    fleet_raise(fleet, fleet->n++);
}

static struct rpcrt_server_stats
server_stats(struct fleet *fleet, unsigned ship)
{
    struct rpcrt_server_stats stats;

    rpcrt_server_get_stats(fleet->ships[ship].server, &stats);
    return stats;
}

static struct rpcrt_endpoint_stats
first_endpoint(struct fleet *fleet)
{
    return fleet_stats(fleet, fleet->ships[0].address);
}

static void
make_call(struct fleet *fleet)
{
    cr_assert_eq(fleet_count(fleet, 1), 1u, "%s",
                 rpcrt_call_message(fleet->call));
}

static const char *const addresses[] = {"tcp://127.0.0.1:0",
                                        "http://127.0.0.1:0"};

/* -- the idle timeout ------------------------------------------------------ */

Test(idle, timeout_closes_the_connection_and_the_next_call_reconnects)
{
    /* A backoff would fail the next call. */
    const struct rpcrt_channel_options options = {
        .idle_timeout_ms = IDLE_MS,
        .backoff_ms_min = BED_TIMEOUT_MS,
        .backoff_ms_max = BED_TIMEOUT_MS};

    for (unsigned i = 0; i < 2; i++) {
        FLEET(fleet, 0, NULL);
        add_server(&fleet, port_keep(addresses[i]));
        fleet_dial(&fleet, fleet.list, &options);
        for (unsigned n = 1; n <= 3; n++) {
            make_call(&fleet);
            AWAIT(server_stats(&fleet, 0).sessions == 0);
            cr_assert_eq(first_endpoint(&fleet).state, RPCRT_ENDPOINT_IDLE);
            cr_assert_eq(first_endpoint(&fleet).connects, n);
            cr_assert_eq(first_endpoint(&fleet).error[0], '\0');
        }
    }
}

Test(idle, silent_stream_keeps_the_connection)
{
    const struct rpcrt_channel_options options = {.idle_timeout_ms = IDLE_MS};

    FLEET(fleet, 1, NULL);
    fleet_dial(&fleet, fleet.list, &options);
    probe_chat_open(fleet.call);
    cr_assert(fleet_chat(fleet.call));
    bed_sleep_ms(5 * IDLE_MS);
    cr_assert_eq(first_endpoint(&fleet).state, RPCRT_ENDPOINT_READY);
    probe_chat_close_send(fleet.call);
    expect_ok(fleet.call, probe_chat_finish(fleet.call));
    AWAIT(server_stats(&fleet, 0).sessions == 0);
}

Test(idle, health_watch_is_no_activity)
{
    const struct rpcrt_channel_options options = {
        .balancing = RPCRT_ROUND_ROBIN,
        .idle_timeout_ms = IDLE_MS,
        .service_config = "{\"healthCheckConfig\": {\"serviceName\": \"\"}}"};

    FLEET(fleet, 0, NULL);
    add_server(&fleet, port_keep(addresses[0]));
    add_server(&fleet, port_keep(addresses[1]));
    fleet_dial(&fleet, fleet.list, &options);
    for (unsigned round = 0; round < 2; round++) {
        /* Stay active until both servers run a Watch. */
        probe_chat_open(fleet.call);
        cr_assert(fleet_chat(fleet.call));
        AWAIT(server_stats(&fleet, 0).calls_running +
                  server_stats(&fleet, 1).calls_running ==
              3);
        probe_chat_close_send(fleet.call);
        expect_ok(fleet.call, probe_chat_finish(fleet.call));
        for (unsigned i = 0; i < 2; i++) {
            AWAIT(server_stats(&fleet, i).sessions == 0 &&
                  server_stats(&fleet, i).calls_running == 0);
        }
    }
}

Test(idle, lookups_stop_and_the_next_call_finds_a_server_that_has_moved)
{
    const struct rpcrt_channel_options options = {.idle_timeout_ms = IDLE_MS,
                                                  .resolve_ms = 1};
    const char *old = port_keep(addresses[0]);
    const char *port = strrchr(old, ':') + 1;
    char text[64];
    unsigned n_lookups;

    FLEET(fleet, 0, NULL);
    add_server(&fleet, old);
    (void)snprintf(text, sizeof text, "tcp://127.0.0.2:%s", port);
    add_server(&fleet, text);
    atomic_store(&names_shop, 1u << 1);
    (void)snprintf(text, sizeof text, "dns:///shop.test:%s", port);
    fleet_dial(&fleet, text, &options);
    make_call(&fleet);
    AWAIT(server_stats(&fleet, 0).sessions == 0);
    n_lookups = atomic_load(&names_shop_lookups);
    bed_sleep_ms(5 * IDLE_MS);
    /* One lookup may have been under way. */
    cr_assert_leq(atomic_load(&names_shop_lookups), n_lookups + 1);

    atomic_store(&names_shop, 1u << 2);
    atomic_store(&names_shop_held, true);
    probe_chat_open(fleet.call);
    cr_assert_eq(first_endpoint(&fleet).state, RPCRT_ENDPOINT_IDLE);
    cr_assert_eq(first_endpoint(&fleet).connects, 1u);
    atomic_store(&names_shop_held, false);
    cr_assert(fleet_chat(fleet.call));
    cr_assert_str_eq(rpcrt_call_peer(fleet.call), fleet.ships[1].address);
    probe_chat_close_send(fleet.call);
    expect_ok(fleet.call, probe_chat_finish(fleet.call));

    /* A call doesn't outwait a lookup that finds no live server. */
    AWAIT(server_stats(&fleet, 1).sessions == 0);
    fleet_sink(&fleet, 1);
    cr_assert_eq(fleet_count(&fleet, 1), 0u);
    cr_assert_eq(rpcrt_call_code(fleet.call), RPCRT_UNAVAILABLE);
}

/* -- suspension ------------------------------------------------------------ */

Test(suspend, first_call_after_a_long_sleep_uses_a_new_connection)
{
    const struct rpcrt_channel_options options = {
        .keepalive_timeout_ms = 3600 * 1000,
        .backoff_ms_min = BED_TIMEOUT_MS,
        .backoff_ms_max = BED_TIMEOUT_MS};

    for (unsigned i = 0; i < 2; i++) {
        struct rpcrt_call *stream;

        FLEET(fleet, 0, NULL);
        add_server(&fleet, port_keep(addresses[i]));
        fleet_dial(&fleet, fleet.list, &options);
        stream = bed_call(fleet.channel, BED_TIMEOUT_MS);
        probe_chat_open(stream);
        cr_assert(fleet_chat(stream));

        suspend_for_s(900);
        make_call(&fleet);
        cr_assert_eq(first_endpoint(&fleet).connects, 2u);
        make_call(&fleet);
        cr_assert_eq(first_endpoint(&fleet).connects, 2u);

        /* The old connection has survived, so its stream goes on. */
        cr_assert(fleet_chat(stream));
        probe_chat_close_send(stream);
        expect_ok(stream, probe_chat_finish(stream));
        rpcrt_call_free(stream);
        AWAIT(server_stats(&fleet, 0).sessions == 1);
    }
}

Test(suspend, short_sleeps_between_calls_keep_the_connection)
{
    FLEET(fleet, 1, NULL);
    fleet_dial(&fleet, fleet.list, NULL);
    for (unsigned i = 0; i < 10; i++) {
        make_call(&fleet);
        suspend_for_s(3);
    }
    cr_assert_eq(first_endpoint(&fleet).connects, 1u);
}
