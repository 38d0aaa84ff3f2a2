/*
 * Addresses that come and go: a file that changes, and names.
 */
#include "rpcrt/client/balance/fleet.h"
#include "rpcrt/client/balance/names.h"
#include "core/executor.h"
#include "support/port.h"
#include "support/threads.h"

#include <dirent.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const struct rpcrt_channel_options watching = {.balancing =
                                                          RPCRT_ROUND_ROBIN,
                                                      .resolve_ms = 10,
                                                      .backoff_ms_min = 10,
                                                      .backoff_ms_max = 50};

/* -- a file ---------------------------------------------------------------- */

struct list {
    char folder[64];
    char path[128];
    char address[160];
};

static void
list_open(struct list *list)
{
    (void)snprintf(list->folder, sizeof list->folder, "/tmp/rpcrt-XXXXXX");
    cr_assert_not_null(mkdtemp(list->folder));
    (void)snprintf(list->path, sizeof list->path, "%s/servers", list->folder);
    (void)snprintf(list->address, sizeof list->address, "file://%s",
                   list->path);
}

static void
list_close(struct list *list)
{
    (void)unlink(list->path);
    (void)rmdir(list->folder);
}

#define LIST(...) OPEN(list, __VA_ARGS__)

/* Replace the file as its readers expect it. */
static void list_write(struct list *list, const char *format, ...)
    RPCRT_PRINTF(2, 3);

static void
list_write(struct list *list, const char *format, ...)
{
    char path[160];
    va_list args;
    FILE *file;

    (void)snprintf(path, sizeof path, "%s.new", list->path);
    file = fopen(path, "w");
    cr_assert_not_null(file);
    va_start(args, format);
    (void)vfprintf(file, format, args);
    va_end(args);
    cr_assert_eq(fclose(file), 0);
    cr_assert_eq(rename(path, list->path), 0);
}

static struct rpcrt_channel_stats
stats_of(struct fleet *fleet)
{
    struct rpcrt_channel_stats stats;

    (void)rpcrt_channel_get_stats(fleet->channel, &stats, NULL, 0);
    return stats;
}

static void
await_endpoints(struct fleet *fleet, size_t n)
{
    int64_t until_ms = now_ms() + BED_TIMEOUT_MS;

    while (stats_of(fleet).n_endpoints != n) {
        cr_assert_lt(now_ms(), until_ms, "%zu endpoints instead of %zu",
                     stats_of(fleet).n_endpoints, n);
        (void)poll(NULL, 0, 1);
    }
}

Test(balance, a_file_is_followed, .timeout = 60)
{
    LIST(list);
    FLEET(fleet, 3, NULL);
    list_write(&list, "# all servers\n\n  %s # the first\n",
               fleet.ships[0].address);
    fleet_dial(&fleet, list.address, &watching);
    cr_assert_eq(fleet_count(&fleet, 10), 10u, "%s",
                 rpcrt_call_message(fleet.call));
    cr_assert_eq(fleet_calls(&fleet, 0), 10u);
    list_write(&list, "%s\n%s , %s", fleet.ships[0].address,
               fleet.ships[1].address, fleet.ships[2].address);
    await_endpoints(&fleet, 3);
    fleet_await(&fleet, 3, RPCRT_ENDPOINT_READY, true);
    (void)fleet_calls(&fleet, 1);
    cr_assert_eq(fleet_count(&fleet, 30), 30u);
    cr_assert_eq(fleet_calls(&fleet, 1), 10u);
}

Test(balance, a_removed_address_drains, .timeout = 60)
{
    Probe__V1__WaitRequest request = PROBE__V1__WAIT_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;
    struct rpcrt_server_stats stats = {.sessions = 1};
    struct rpcrt_call *calls[2];
    atomic_uint n_done = 0;

    LIST(list);
    FLEET(fleet, 2, NULL);
    list_write(&list, "%s", fleet.list);
    fleet_dial(&fleet, list.address, &watching);
    (void)fleet_count(&fleet, 1);
    fleet_await(&fleet, 2, RPCRT_ENDPOINT_READY, false);
    for (unsigned i = 0; i < 2; i++) {
        calls[i] = bed_call(fleet.channel, BED_TIMEOUT_MS);
        probe_wait_start(calls[i], &request, bed_done, &n_done);
    }
    bed_await(&fleet.ships[0].n_hanging, 1);
    bed_await(&fleet.ships[1].n_hanging, 1);
    list_write(&list, "%s", fleet.ships[0].address);
    await_endpoints(&fleet, 1);
    (void)fleet_calls(&fleet, 1);
    cr_assert_eq(fleet_count(&fleet, 20), 20u);
    cr_assert_eq(fleet_calls(&fleet, 1), 0u);
    cr_assert_eq(atomic_load(&fleet.ships[1].n_hanging), 1u);
    atomic_store(&fleet.ships[0].released, true);
    atomic_store(&fleet.ships[1].released, true);
    bed_await(&n_done, 2);
    for (unsigned i = 0; i < 2; i++) {
        expect_ok(calls[i], probe_wait_take(calls[i], &reply));
        rpcrt_call_free(calls[i]);
    }
    while (stats.sessions > 0) {
        rpcrt_server_get_stats(fleet.ships[1].server, &stats);
        (void)poll(NULL, 0, 1);
    }
}

Test(balance, a_broken_file_changes_nothing_and_is_told, .timeout = 60)
{
    static const struct {
        const char *content;
        const char *words;
    } broken[] = {{"nonsense\n", "servers:1: nonsense: begins with none"},
                  {"# nobody\n", "names no server"},
                  {"file:///etc/hosts", "can't be named in a file"},
                  {NULL, "No such file"}};

    LIST(list);
    FLEET(fleet, 2, NULL);
    list_write(&list, "%s", fleet.list);
    fleet_dial(&fleet, list.address, &watching);
    cr_assert_eq(fleet_count(&fleet, 1), 1u);
    for (size_t i = 0; i < sizeof broken / sizeof broken[0]; i++) {
        int64_t until_ms = now_ms() + BED_TIMEOUT_MS;

        if (broken[i].content == NULL) {
            cr_assert_eq(unlink(list.path), 0);
        } else {
            list_write(&list, "%s", broken[i].content);
        }
        while (strstr(stats_of(&fleet).resolve_error, broken[i].words) ==
               NULL) {
            cr_assert_lt(now_ms(), until_ms, "%s",
                         stats_of(&fleet).resolve_error);
            (void)poll(NULL, 0, 1);
        }
        cr_assert_eq(stats_of(&fleet).n_endpoints, 2u);
        cr_assert_eq(fleet_count(&fleet, 4), 4u);
    }
    list_write(&list, "%s", fleet.ships[1].address);
    await_endpoints(&fleet, 1);
    auto stats = stats_of(&fleet);
    cr_assert_str_empty(stats.resolve_error);
}

Test(balance, a_file_that_is_not_there_yet_is_waited_for, .timeout = 60)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__CountReply *reply;
    atomic_uint n_done = 0;

    LIST(list);
    FLEET(fleet, 1, NULL);
    fleet_dial(&fleet, list.address, &watching);
    expect_code(fleet.call, RPCRT_UNAVAILABLE,
                probe_count(fleet.call, &request, &reply));
    cr_assert_not_null(strstr(rpcrt_call_message(fleet.call), "No such file"),
                       "%s", rpcrt_call_message(fleet.call));
    CALL(patient, fleet.channel);
    rpcrt_call_set_wait_for_ready(patient, true);
    probe_count_start(patient, &request, bed_done, &n_done);
    list_write(&list, "%s", fleet.ships[0].address);
    bed_await(&n_done, 1);
    expect_ok(patient, probe_count_take(patient, &reply));
}

/* Long before its time, that is. */
Test(balance, a_failure_has_the_list_looked_at_again, .timeout = 60)
{
    static const struct rpcrt_channel_options options = {
        .resolve_ms = 3600000, .backoff_ms_min = 10, .backoff_ms_max = 50};
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__CountReply *reply;
    atomic_uint n_done = 0;
    const char *dead = port_refusing();

    LIST(list);
    FLEET(fleet, 1, NULL);
    list_write(&list, "%s", dead);
    fleet_dial(&fleet, list.address, &options);
    rpcrt_call_set_wait_for_ready(fleet.call, true);
    probe_count_start(fleet.call, &request, bed_done, &n_done);
    await_endpoints(&fleet, 1);
    while (fleet_stats(&fleet, dead).connects_failed == 0) {
        (void)poll(NULL, 0, 1);
    }
    list_write(&list, "%s", fleet.ships[0].address);
    bed_await(&n_done, 1);
    expect_ok(fleet.call, probe_count_take(fleet.call, &reply));
}

/* A list that changes all the time under load: no call may suffer. */
Test(balance, changes_disturb_no_call, .timeout = 60)
{
    struct rpcrt_channel_options options = watching;

    LIST(list);
    options.resolve_ms = 1;
    FLEET(fleet, 4, NULL);
    list_write(&list, "%s", fleet.list);
    fleet_dial(&fleet, list.address, &options);
    for (unsigned i = 0; i < 150; i++) {
        list_write(&list, "%s\n%s\n", fleet.ships[i % 4].address,
                   fleet.ships[(i + i / 4) % 4].address);
        cr_assert_eq(fleet_count(&fleet, 10), 10u, "%s",
                     rpcrt_call_message(fleet.call));
    }
}

/* Certificates are there for one line, and do not keep the other away. */
Test(balance, servers_of_a_file_are_reached_as_their_lines_say, .timeout = 60)
{
    struct rpcrt_channel_options options = watching;
    struct rpcrt_tls server_tls;
    struct rpcrt_tls client_tls;

    BED(bed, "tls", NULL, NULL);
    bed_tls(&server_tls, &client_tls);
    options.tls = &client_tls;
    LIST(list);
    FLEET(fleet, 1, NULL);
    list_write(&list, "%s\n%s\n", bed.address, fleet.ships[0].address);
    fleet_dial(&fleet, list.address, &options);
    cr_assert_eq(fleet_count(&fleet, 1), 1u, "%s",
                 rpcrt_call_message(fleet.call));
    fleet_await(&fleet, 2, RPCRT_ENDPOINT_READY, false);
    (void)fleet_calls(&fleet, 0);
    cr_assert_eq(fleet_count(&fleet, 10), 10u);
    cr_assert_eq(fleet_calls(&fleet, 0), 5u);
}

/* -- names ----------------------------------------------------------------- */

static const char *
port_of(const struct ship *ship)
{
    return strrchr(ship->address, ':') + 1;
}

Test(balance, a_name_stands_for_all_its_addresses, .timeout = 60)
{
    char address[RPCRT_ADDRESS_SIZE];

    FLEET(fleet, 1, NULL);
    (void)snprintf(address, sizeof address, "dns:///localhost:%s",
                   port_of(&fleet.ships[0]));
    fleet_dial(&fleet, address, &watching);
    cr_assert_eq(fleet_count(&fleet, 20), 20u, "%s",
                 rpcrt_call_message(fleet.call));
    cr_assert_str_eq(rpcrt_call_peer(fleet.call), fleet.ships[0].address);
    cr_assert_geq(stats_of(&fleet).n_endpoints, 1u);
}

Test(balance, names_can_be_listed, .timeout = 60)
{
    char address[RPCRT_ADDRESS_SIZE];

    FLEET(fleet, 2, NULL);
    (void)snprintf(address, sizeof address, "dns:///127.0.0.1:%s,127.0.0.1:%s",
                   port_of(&fleet.ships[0]), port_of(&fleet.ships[1]));
    fleet_dial(&fleet, address, &watching);
    (void)fleet_count(&fleet, 1);
    fleet_await(&fleet, 2, RPCRT_ENDPOINT_READY, false);
    (void)fleet_calls(&fleet, 0);
    cr_assert_eq(fleet_count(&fleet, 10), 10u);
    cr_assert_eq(fleet_calls(&fleet, 0), 5u);
}

Test(balance, a_name_that_nobody_knows_is_told, .timeout = 60)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__CountReply *reply;

    FLEET(fleet, 0, NULL);
    fleet_dial(&fleet, "dns:///nobody.invalid:1", NULL);
    expect_code(fleet.call, RPCRT_UNAVAILABLE,
                probe_count(fleet.call, &request, &reply));
    cr_assert_not_null(
        strstr(rpcrt_call_message(fleet.call), "nobody.invalid"));
}

Test(balance, certificates_are_checked_by_the_name_that_was_looked_up,
     .timeout = 60)
{
    struct rpcrt_channel_options options = {.balancing = RPCRT_PICK_FIRST};
    char address[RPCRT_ADDRESS_SIZE];
    struct rpcrt_tls server_tls;
    struct rpcrt_tls client_tls;

    BED(bed, "tls", NULL, NULL);
    bed_tls(&server_tls, &client_tls);
    client_tls.server_name = NULL;
    options.tls = &client_tls;
    FLEET(fleet, 0, NULL);
    (void)snprintf(address, sizeof address, "dns:///localhost:%s",
                   strrchr(bed.address, ':') + 1);
    fleet_dial(&fleet, address, &options);
    cr_assert_eq(fleet_count(&fleet, 5), 5u, "%s",
                 rpcrt_call_message(fleet.call));
}

/* -- what it costs --------------------------------------------------------- */

/* Without nng's and those that run handlers, which come and go with the work. */
static unsigned
count_threads(void)
{
    DIR *tasks = opendir("/proc/self/task");
    struct dirent *entry;
    unsigned n = 0;

    while ((entry = readdir(tasks)) != NULL) {
        n += !thread_is_named(entry->d_name, "nng:") &&
             !thread_is_named(entry->d_name, RPCRT__WORKER_NAME);
    }
    (void)closedir(tasks);
    return n;
}

/* A new thread has its parent's name at first, and a dialing thread ends after an
 * idle second. So each count is an upper bound. */
Test(balance, addresses_that_nobody_needs_cost_no_thread, .timeout = 60)
{
    struct rpcrt_channel *unused;
    unsigned before;

    FLEET(fleet, 4, NULL);
    fleet_dial(&fleet, fleet.ships[0].address, NULL);
    cr_assert_eq(fleet_count(&fleet, 1), 1u);
    AWAIT(threads_named("rpcrt:connect") == 0);
    before = count_threads();

    unused = bed_channel(fleet.list, NULL);
    fleet_dial_first(&fleet);
    cr_assert_leq(threads_named("rpcrt:connect"), 1u);
    AWAIT(count_threads() <= before);
    rpcrt_channel_free(unused);
}

/* -- names in lists and files ---------------------------------------------- */

Test(balance, an_unknown_name_freezes_no_other, .timeout = 60)
{
    LIST(list);
    list_write(&list, "dns:///nobody.test:1\ndns:///shop.test:1\n");
    for (unsigned in_file = 0; in_file < 2; in_file++) {
        FLEET(fleet, 0, NULL);
        atomic_store(&names_shop, 1u << 1);
        fleet_dial(&fleet,
                   in_file ? list.address : "dns:///nobody.test:1,shop.test:1",
                   &watching);
        await_endpoints(&fleet, 1);
        atomic_store(&names_shop, 1u << 2 | 1u << 3);
        await_endpoints(&fleet, 2);
        cr_assert_not_null(
            strstr(stats_of(&fleet).resolve_error, "nobody.test"));
    }
}

Test(balance, a_failing_name_keeps_its_servers_while_it_is_listed,
     .timeout = 60)
{
    struct rpcrt_endpoint_stats first;
    struct rpcrt_channel_stats stats;

    LIST(list);
    FLEET(fleet, 0, NULL);
    atomic_store(&names_shop, 1u << 1 | 1u << 2);
    list_write(&list, "dns:///shop.test:1\ndns:///shop.test:2\n");
    fleet_dial(&fleet, list.address, &watching);
    await_endpoints(&fleet, 4);
    atomic_store(&names_shop, 0);
    list_write(&list, "dns:///shop.test:2\ninproc://other\n");
    await_endpoints(&fleet, 3);
    (void)rpcrt_channel_get_stats(fleet.channel, &stats, &first, 1);
    cr_assert_str_eq(first.address, "tcp://127.0.0.1:2");
}

/* DNS may give another subset of its servers each time. */
Test(balance, a_removed_address_causes_no_early_lookup, .timeout = 60)
{
    static const struct rpcrt_channel_options options = {.resolve_ms = 1300};
    int64_t began_ms = now_ms();
    char name[64];

    FLEET(fleet, 1, NULL);
    (void)snprintf(name, sizeof name, "dns:///shop.test%s",
                   strrchr(fleet.list, ':'));
    atomic_store(&names_shop, 1u << 1);
    fleet_dial(&fleet, name, &options);
    cr_assert_eq(fleet_count(&fleet, 1), 1u);
    atomic_store(&names_shop, 1u << 2);
    AWAIT(atomic_load(&names_shop_lookups) >= 3);
    cr_assert_geq(now_ms() - began_ms, 2 * options.resolve_ms);
}
