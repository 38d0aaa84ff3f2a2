/*
 * Make random calls under random configurations, with cancels, deadlines, retries, hedges,
 * restarts and the disturbances of upsets.h. Under every configuration:
 *
 *   1. Each call ends, once. Nothing hangs.
 *   2. Only a method with an idempotency_level runs twice, and rpcrt_call_may_have_run() is true if
 *      a handler ran.
 *   3. OK means that the handler returned OK, and that every byte arrived in order.
 *   4. No code appears that stands for a bug, such as INTERNAL.
 *   5. No more handlers run than the limits allow.
 *   6. After the load, a small call of each kind succeeds, and every gauge returns to 0.
 *   7. A drain ends without its timeout. No memory, descriptor or thread leaks.
 *   8. In a gentle round, each failed call has a cause.
 *   9. In a gentle round, no message waits for room unless the load can fill session_bytes_max.
 *  10. Each start gets one callback, which has returned by the time its channel is freed.
 *
 * Each seed is one round, and every third is harsh: see setup.h. A seed fixes the configuration
 * and each call's plan, but not the timing.
 *
 *   SEEDS=N       run N rounds at each kind of address; TEST_SEED chooses which
 *   SEED=N        run only that round
 *   SET=a=1,b=0   fix these draws, and leave the others; 0 is an option's default
 *   KEEP=a,b      leave all other options at their defaults
 */
#include "rpcrt/random-calls/clients.h"
#include "rpcrt/random-calls/servers.h"
#include "rpcrt/random-calls/upsets.h"
#include "support/daemon.h"
#include "support/descriptors.h"
#include "support/faulty_alloc.h"
#include "support/probe.h"
#include "support/threads.h"
#include "support/tunnel.h"

#include <stdlib.h>

/* The gate runs one harsh round and two others at each kind of address. */
#define N_ROUNDS_GATE 3u
#if defined(__SANITIZE_THREAD__)
#define N_ROUNDS 3u
#elif defined(__SANITIZE_ADDRESS__)
#define N_ROUNDS 6u
#else
#define N_ROUNDS 12u
#endif

/* Allow for the descriptors and threads that the native transport keeps after its first use. */
#define LASTING_FILES 3u
#define LASTING_THREADS 11u

static unsigned threads_max;

static unsigned
setting(const char *name, unsigned fallback)
{
    const char *text = getenv(name);

    return text != NULL && *text != '\0' ? (unsigned)strtoul(text, NULL, 10)
                                         : fallback;
}

/* Wait until the round's memory is freed, its threads have ended, and no more files are open than
 * after the first round. */
static void
await_cleanup(void)
{
    static unsigned files_max;

    if (files_max == 0) {
        files_max = count_descriptors() + LASTING_FILES;
    }
    for (unsigned ms = 0;
         faulty_alloc_live() > 0 || count_descriptors() > files_max ||
         threads_named("") > threads_max;
         ms++) {
        if (ms == BED_TIMEOUT_MS) {
            history_fail(0,
                         "a leak: %zu blocks, %u of %u files, %u of %u threads",
                         faulty_alloc_live(), count_descriptors(), files_max,
                         threads_named(""), threads_max);
        }
        bed_sleep_ms(1);
    }
}

/* Run a round, and return how many of its calls had their planned result. */
static unsigned
run_round(const struct transport *transport, unsigned seed)
{
    struct rpcrt_channel *channel;
    struct tunnel proxy;

    DAEMON_FOLDER(folder);
    setup_draw(transport, seed, folder);
    history_open();
    upsets_begin();
    if (setup.counts_memory) {
        faulty_alloc_install();
    }
    if (setup.has_proxy) {
        tunnel_open(&proxy, NULL);
        setup.channel.proxy = proxy.url;
    }
    servers_start();
    channel = clients_run(upsets_target());
    if (setup.clients_leave) {
        rpcrt_channel_free(channel);
        channel = NULL;
    }
    servers_stop();
    rpcrt_channel_free(channel);
    if (setup.has_proxy) {
        tunnel_close(&proxy);
    }
    await_cleanup();
    if (setup.counts_memory) {
        faulty_alloc_remove();
    }
    return history_close();
}

static void
run_rounds(const struct transport *transport)
{
    unsigned usual = setting("GATE_HALF", 0) ? N_ROUNDS_GATE : N_ROUNDS;
    unsigned n = setting("SEEDS", setting("WIDE", 0) ? 10 * N_ROUNDS : usual);
    unsigned first = (setting("TEST_SEED", 1) - 1) * n + 1;
    unsigned n_as_planned = 0;

    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
    plan_init();
    /* The watchdog runs beside them. */
    threads_max = threads_named("") + LASTING_THREADS + 1;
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

TEST_AT(tcp, "tcp://", "fd://", .tls = false)
TEST_AT(tls, "tls+tcp://", "tls+fd://", .tls = true)
TEST_AT(ipc, "ipc://", "ipc://", .by_path = true)
TEST_AT(grpc, "grpc://", "http+fd://", .tls = false)
TEST_AT(grpcs, "grpcs://", "https+fd://", .tls = true)
TEST_AT(grpc_unix, "unix:", "unix:", .by_path = true)
TEST_AT(connect_json, "connect://", "http+fd://", .http1 = true)
TEST_AT(connect_proto, "connect+proto://", "http+fd://", .http1 = true)
TEST_AT(connect_h2, "connect+proto+h2://", "http+fd://", .http1 = false)
TEST_AT(connect_unix, "connect+unix:", "unix:", .by_path = true, .http1 = true)
