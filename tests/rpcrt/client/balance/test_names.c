/*
 * Names with several addresses, which may change, and one that nobody answers
 * for.
 */
#include "rpcrt/client/balance/fleet.h"
#include "rpcrt/client/balance/names.h"
#include "support/port.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const struct rpcrt_channel_options in_turns = {.balancing =
                                                          RPCRT_ROUND_ROBIN,
                                                      .resolve_ms = 5,
                                                      .backoff_ms_min = 10,
                                                      .backoff_ms_max = 50};

/* A server on every address of this machine. */
struct everywhere {
    struct probe probe;
    struct rpcrt_server *server;
    const char *port;
    char addresses[2][64];
};

static void
everywhere_open(struct everywhere *all)
{
    memset(all, 0, sizeof *all);
    all->server = bed_serve(&all->probe, "tcp://0.0.0.0:0", NULL, NULL);
    all->port = strrchr(rpcrt_server_address(all->server, 0), ':') + 1;
    for (unsigned i = 0; i < 2; i++) {
        (void)snprintf(all->addresses[i], sizeof all->addresses[i],
                       "tcp://127.0.0.%u:%s", i + 1, all->port);
    }
}

static void
everywhere_close(struct everywhere *all)
{
    rpcrt_server_free(all->server);
}

#define EVERYWHERE(name) OPEN(everywhere, name)

Test(balance, every_address_behind_a_name_gets_calls, .timeout = 60)
{
    char name[64];

    atomic_store(&names_shop, 1u << 1 | 1u << 2);
    EVERYWHERE(all);
    (void)snprintf(name, sizeof name, "dns:///shop.test:%s", all.port);
    FLEET(fleet, 0, NULL);
    fleet_dial(&fleet, name, &in_turns);
    (void)fleet_count(&fleet, 1);
    fleet_await(&fleet, 2, RPCRT_ENDPOINT_READY, false);
    cr_assert_eq(fleet_count(&fleet, 20), 20u);
    cr_assert_geq(fleet_stats(&fleet, all.addresses[0]).calls, 10u);
    cr_assert_geq(fleet_stats(&fleet, all.addresses[1]).calls, 10u);
}

/* As localhost, which is ::1 and 127.0.0.1 to many systems. */
Test(balance, a_plain_address_finds_the_server_at_any_of_its_name,
     .timeout = 60)
{
    struct probe probe = {.next = NULL};
    char address[64];

    atomic_store(&names_shop, 1u << 1 | 1u << 2 | 1u << 3);
    SERVER_OF(server,
              bed_serve(&probe, port_keep("tcp://127.0.0.3:0"), NULL, NULL));
    (void)snprintf(address, sizeof address, "tcp://shop.test%s",
                   strrchr(rpcrt_server_address(server, 0), ':'));
    CHANNEL(channel, address, NULL);
    CALL(call, channel);
    bed_echo(call, 10);
}

Test(balance, no_proxy_covers_the_addresses_of_its_names, .timeout = 60)
{
    struct probe probe = {.next = NULL};
    char name[64], proxy[64];

    (void)snprintf(proxy, sizeof proxy, "127.0.0.1:%u",
                   port_number(port_refusing()));
    cr_assert(setenv("https_proxy", proxy, 1) == 0 &&
              setenv("no_proxy", "here.test", 1) == 0);
    SERVER_OF(server, bed_serve(&probe, "tcp://127.0.0.1:0", NULL, NULL));
    (void)snprintf(name, sizeof name, "dns:///here.test%s",
                   strrchr(rpcrt_server_address(server, 0), ':'));
    CHANNEL(channel, name, &(struct rpcrt_channel_options){.proxy = "env"});
    CALL(call, channel);
    bed_echo(call, 10);
}

Test(balance, a_name_that_moves_is_followed, .timeout = 60)
{
    char name[64];

    atomic_store(&names_shop, 1u << 1);
    EVERYWHERE(all);
    (void)snprintf(name, sizeof name, "dns:///shop.test:%s", all.port);
    FLEET(fleet, 0, NULL);
    fleet_dial(&fleet, name, &in_turns);
    for (unsigned i = 0; i < 20; i++) {
        int64_t until_ms = now_ms() + BED_TIMEOUT_MS;

        atomic_store(&names_shop, 1u << (1 + i % 2));
        do {
            cr_assert_lt(now_ms(), until_ms);
            cr_assert_eq(fleet_count(&fleet, 1), 1u, "%s",
                         rpcrt_call_message(fleet.call));
        } while (strcmp(rpcrt_call_peer(fleet.call), all.addresses[i % 2]) !=
                 0);
    }
    /* A name that nobody knows any more changes nothing. */
    atomic_store(&names_shop, 0);
    (void)poll(NULL, 0, 50);
    cr_assert_eq(fleet_count(&fleet, 5), 5u);
}

/* A limit that whoever runs the servers does not know. */
Test(balance, of_a_name_with_too_many_addresses_the_first_are_used,
     .timeout = 60)
{
    struct rpcrt_channel_stats stats;
    char name[64];

    EVERYWHERE(all);
    (void)snprintf(name, sizeof name, "dns:///crowd.test:%s", all.port);
    FLEET(fleet, 0, NULL);
    fleet_dial(&fleet, name, NULL);
    cr_assert_eq(fleet_count(&fleet, 1), 1u, "%s",
                 rpcrt_call_message(fleet.call));
    (void)rpcrt_channel_get_stats(fleet.channel, &stats, NULL, 0);
    cr_assert_eq(stats.n_endpoints, RPCRT_ENDPOINTS_MAX);
}

/* Until it is known, too, the others do the work. */
Test(balance, a_name_that_nobody_knows_hides_no_other_server, .timeout = 60)
{
    struct rpcrt_channel_stats stats;
    char list[200];

    atomic_store(&names_shop, 1u << 1);
    EVERYWHERE(all);
    (void)snprintf(list, sizeof list,
                   "dns:///nobody.test:1,dns:///shop.test:%s", all.port);
    FLEET(fleet, 0, NULL);
    fleet_dial(&fleet, list, &in_turns);
    cr_assert_eq(fleet_count(&fleet, 1), 1u, "%s",
                 rpcrt_call_message(fleet.call));
    (void)rpcrt_channel_get_stats(fleet.channel, &stats, NULL, 0);
    cr_assert_not_null(strstr(stats.resolve_error, "nobody.test"));
}

Test(balance, a_look_up_that_hangs_holds_up_no_close, .timeout = 60)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__CountReply *reply;
    struct fleet fleet;

    fleet_open(&fleet, 0, NULL);
    fleet_dial(&fleet, "dns:///slow.test:1", NULL);
    rpcrt_call_set_timeout(fleet.call, 50);
    expect_code(fleet.call, RPCRT_DEADLINE_EXCEEDED,
                probe_count(fleet.call, &request, &reply));
    bed_await(&names_running, 1);
    fleet_close(&fleet);
    cr_assert_eq(atomic_load(&names_running), 1u);
    atomic_store(&names_answered, 1);
    bed_await(&names_running, 0);
}
