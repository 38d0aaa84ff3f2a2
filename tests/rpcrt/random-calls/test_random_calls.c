/*
 * Make random calls with cancels, deadlines, retries, hedges and server restarts. Each call must
 * end once, with the right bytes or with an error that has a cause. Only an idempotent handler may
 * run twice, rpcrt_call_may_have_run() is true if one ran, and nothing hangs or leaks.
 *
 * Each seed is one round. It fixes the settings and each call's plan, but not the timing.
 *
 *   SEEDS=N   run N rounds at each kind of address; TEST_SEED chooses which
 *   SEED=N    run only that round
 */
#include "rpcrt/random-calls/clients.h"
#include "rpcrt/random-calls/servers.h"
#include "support/descriptors.h"
#include "support/faulty_alloc.h"
#include "support/probe.h"

#include <rpcrt/http.h>
#include <stdlib.h>

#if defined(__SANITIZE_THREAD__)
#define N_ROUNDS 2u
#elif defined(__SANITIZE_ADDRESS__)
#define N_ROUNDS 4u
#else
#define N_ROUNDS 8u
#endif

/* Allow for the descriptors that the library's threads open at their first use. */
#define LASTING_FILES 3u

static unsigned
setting(const char *name, unsigned fallback)
{
    const char *text = getenv(name);

    return text != NULL && *text != '\0' ? (unsigned)strtoul(text, NULL, 10)
                                         : fallback;
}

/* Wait until the round's memory is freed, and no more files are open than after the first round. */
static void
await_cleanup(void)
{
    static unsigned files_max;

    if (files_max == 0) {
        files_max = count_descriptors() + LASTING_FILES;
    }
    for (unsigned ms = 0;
         faulty_alloc_live() > 0 || count_descriptors() > files_max; ms++) {
        if (ms == BED_TIMEOUT_MS) {
            history_fail(0, "a leak: %zu blocks, and %u files of at most %u",
                         faulty_alloc_live(), count_descriptors(), files_max);
        }
        bed_sleep_ms(1);
    }
}

/* Run a round, and return how many of its calls had their planned result. */
static unsigned
run_round(const struct transport *transport, unsigned seed)
{
    struct rpcrt_tls server_tls, client_tls;
    const char *addresses;

    plan_round(transport, seed);
    if (transport->tls) {
        bed_tls(&server_tls, &client_tls);
    }
    history_open();
    if (setup.counts_memory) {
        faulty_alloc_install();
    }
    addresses = servers_start(transport->tls ? &server_tls : NULL);
    clients_run(addresses, transport->tls ? &client_tls : NULL);
    servers_stop();
    await_cleanup();
    if (setup.counts_memory) {
        faulty_alloc_remove();
    }
    return history_close();
}

static void
run_rounds(const struct transport *transport)
{
    unsigned n = setting("SEEDS", setting("ALL", 0) ? 10 * N_ROUNDS : N_ROUNDS);
    unsigned first = (setting("TEST_SEED", 1) - 1) * n + 1;
    unsigned n_as_planned = 0;

    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
    if (getenv("SEED") != NULL) {
        first = setting("SEED", first);
        n = 1;
    }
    for (unsigned i = 0; i < n; i++) {
        n_as_planned += run_round(transport, first + i);
    }
    cr_assert_gt(n_as_planned, 0, "no call had its planned result");
}

/* Define the test for a kind of address. It needs no timeout, because history.c detects a hang. */
#define TEST_AT(name, client, server, ...)                                     \
    Test(random_calls, name)                                                   \
    {                                                                          \
        run_rounds(&(struct transport){client, server, __VA_ARGS__});          \
    }

TEST_AT(tcp, "tcp", "fd", .tls = false)
TEST_AT(tls, "tls+tcp", "tls+fd", .tls = true)
TEST_AT(grpc, "grpc", "http+fd", .tls = false)
TEST_AT(grpcs, "grpcs", "https+fd", .tls = true)
TEST_AT(connect_json, "connect", "http+fd", .http1 = true)
TEST_AT(connect_proto, "connect+proto", "http+fd", .http1 = true)
TEST_AT(connect_h2, "connect+proto+h2", "http+fd", .http1 = false)
