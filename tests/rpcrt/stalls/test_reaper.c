/*
 * The callbacks of lost connections free channels, or block. They hold up only their own
 * channel or server, and cost a bounded number of threads.
 */
#include "rpcrt/stalls/rig.h"

#include "rpcrt/native/protocol/spawn.h"
#include "support/faulty_alloc.h"
#include "support/threads.h"

#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

#define N_CLIENTS 500u
#define REAPER "nng:reap2"

TestSuite(reaper, .timeout = 240);

/* -- a gateway ------------------------------------------------------------- */

static struct {
    const char *backend;
    pthread_t main_thread;
    atomic_uint n_forwarded;
    atomic_uint n_freed;
    atomic_uint n_on_main_thread;
} gateway;

struct forwarded {
    struct rpcrt_ctx *ctx;
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;
};

static void
free_backend(void *arg)
{
    const struct forwarded *forwarded = arg;

    gateway.n_on_main_thread +=
        pthread_equal(pthread_self(), gateway.main_thread) != 0;
    rpcrt_channel_free(forwarded->channel);
    rpcrt_call_free(forwarded->call);
    rpcrt_ctx_finish(forwarded->ctx, RPCRT_CANCELLED);
    gateway.n_freed++;
}

/* Forward a call over a channel of its own. */
static enum rpcrt_code
forward(void *self, struct rpcrt_ctx *ctx,
        const Probe__V1__EchoRequest *request, Probe__V1__EchoReply *reply)
{
    struct forwarded *forwarded = rpcrt_ctx_alloc(ctx, sizeof *forwarded);

    (void)self;
    (void)reply;
    cr_assert_not_null(forwarded);
    forwarded->ctx = ctx;
    forwarded->channel = bed_channel(gateway.backend, NULL);
    forwarded->call = bed_call(forwarded->channel, RPCRT_NO_DEADLINE);
    probe_hang_start(forwarded->call, request, NULL, NULL);
    rpcrt_ctx_on_cancel(ctx, free_backend, forwarded);
    gateway.n_forwarded++;
    return RPCRT_LATER;
}

/* Open as many connections as the shared memory says, each with a call, until killed. */
CHILD(be_clients)
{
    const struct rpcrt_channel_options patient = {.connect_timeout_ms = 200000};

    for (unsigned i = 0; i < *(unsigned *)shared; i++) {
        struct rpcrt_channel *channel;
        struct rpcrt_call *call;

        if (rpcrt_channel_new(address, &patient, &channel) != RPCRT_OK ||
            rpcrt_call_new(channel, RPCRT_NO_DEADLINE, &call) != RPCRT_OK) {
            return 1;
        }
        probe_hang_start(call, &rig_request, NULL, NULL);
    }
    for (;;) {
        (void)pause();
    }
}

static pid_t
spawn_clients(struct nursery *nursery, const char *address, unsigned n)
{
    *(unsigned *)nursery->shared = n;
    return nursery_spawn(nursery, address);
}

static void
kill_child(pid_t pid)
{
    cr_assert_eq(kill(pid, SIGKILL), 0);
    cr_assert_eq(child_reap(pid), 128 + SIGKILL);
}

/* Kill `n` clients of a gateway at once, after `before_kill`. Returns the most reaper
 * threads that were seen. */
static unsigned
kill_clients(unsigned n, void (*before_kill)(void), void (*after_kill)(void))
{
    static const struct probe_service service = {.hang = forward};
    unsigned n_threads_max = 0;
    pid_t pid;

    NURSERY(nursery, "be_clients", sizeof n);
    RIG_SERVER(backend, NULL);
    SERVER(server, NULL);
    gateway.backend = backend.address;
    gateway.main_thread = pthread_self();
    cr_assert_eq(probe_serve(server, &service, NULL), RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(server, "tcp://127.0.0.1:0", NULL),
                 RPCRT_OK);
    pid = spawn_clients(&nursery, rpcrt_server_address(server, 0), n);
    for (unsigned i = 1; i <= n; i++) { /* Allow each step its own time. */
        for (unsigned ms = 0; backend.n_held < i || gateway.n_forwarded < i;
             ms++) {
            cr_assert_lt(ms, BED_TIMEOUT_MS, "only %u calls arrive", i - 1);
            bed_sleep_ms(1);
        }
    }
    before_kill();
    kill_child(pid);
    after_kill();
    for (unsigned i = 0; gateway.n_freed < n; i++) {
        unsigned n_threads = threads_named(REAPER);

        n_threads_max = n_threads > n_threads_max ? n_threads : n_threads_max;
        cr_assert_lt(i, BED_TIMEOUT_MS, "%u are freed", gateway.n_freed);
        bed_sleep_ms(5);
    }
    rig_await_sessions(server, 0);
    rig_await_sessions(backend.server, 0);
    cr_expect_eq(gateway.n_on_main_thread, 0u);
    return n_threads_max;
}

static void
do_nothing(void)
{
}

/* Three sockets are busy at a time: the gateway's, the backend's and a channel's. Threads
 * that are starting or ending come on top. */
Test(reaper, frees_the_backends_of_500_killed_clients)
{
    struct rlimit files;

    cr_assert_eq(getrlimit(RLIMIT_NOFILE, &files), 0);
    files.rlim_cur = 5 * N_CLIENTS + 500;
    if (setrlimit(RLIMIT_NOFILE, &files) != 0) {
        cr_skip_test("the process may open too few files");
    }
    cr_expect_leq(kill_clients(N_CLIENTS, do_nothing, do_nothing), 20u);
    rig_await_threads(REAPER, 1);
}

static void
forbid_memory(void)
{
    faulty_alloc_fail_from(0);
}

Test(reaper, frees_backends_without_memory)
{
    faulty_alloc_install();
    (void)kill_clients(10, forbid_memory, do_nothing);
}

static void
forbid_threads(void)
{
    rig_await_threads(REAPER, 1);
    rig_has_no_threads = true;
}

static void
allow_threads_later(void)
{
    for (unsigned ms = 0; rig_n_threads_refused < 10; ms++) {
        cr_assert_lt(ms, BED_TIMEOUT_MS, "nothing tries to start a thread");
        bed_sleep_ms(1);
    }
    rig_has_no_threads = false;
}

Test(reaper, frees_a_backend_once_a_thread_can_start)
{
    (void)kill_clients(1, forbid_threads, allow_threads_later);
}

/* -- callbacks that block -------------------------------------------------- */

Test(reaper, gives_a_blocked_server_one_thread)
{
    const Probe__V1__EchoReply *reply;
    pid_t pid;

    NURSERY(nursery, "be_clients", sizeof(unsigned));
    RIG_SERVER(blocked, NULL);
    RIG_SERVER(other, NULL);
    blocked.on_cancel = rig_block;
    pid = spawn_clients(&nursery, blocked.address, 40);
    bed_await(&blocked.n_held, 40);
    kill_child(pid);
    bed_await(&rig_n_blocked, 1);
    {
        CHANNEL(channel, other.address, NULL);
        CALL(call, channel);
        expect_ok(call, probe_echo(call, &rig_request, &reply));
    }
    rig_await_sessions(other.server, 0);
    rig_await_threads(REAPER, 2);
    cr_expect_eq(rig_n_blocked, 1u);
    rig_release();
    bed_await(&blocked.n_cancelled, 40);
}

static enum rpcrt_code
count_and_hold(void *self, struct rpcrt_ctx *ctx,
               const Probe__V1__EchoRequest *request,
               Probe__V1__EchoReply *reply)
{
    (void)ctx;
    (void)request;
    (void)reply;
    atomic_fetch_add((atomic_uint *)self, 1);
    return RPCRT_LATER;
}

/* Count calls in the shared memory, and never reply. */
CHILD(be_a_server)
{
    static const struct probe_service service = {.hang = count_and_hold};
    struct rpcrt_server *server;

    if (rpcrt_server_new(NULL, &server) != RPCRT_OK ||
        probe_serve(server, &service, shared) != RPCRT_OK ||
        rpcrt_server_listen(server, address, NULL) != RPCRT_OK) {
        return 1;
    }
    child_say(rpcrt_server_address(server, 0));
    return rpcrt_server_run(server);
}

/* Let 30 channels lose their server, and block in all their callbacks at once. */
static void
block_channels(void)
{
    struct rpcrt_channel *channels[30];
    struct rpcrt_call *calls[30];
    char address[RPCRT_ADDRESS_SIZE];
    pid_t pid;

    NURSERY(nursery, "be_a_server", sizeof(atomic_uint));
    pid = nursery_spawn(&nursery, "tcp://127.0.0.1:0");
    nursery_hear(&nursery, address, sizeof address);
    for (unsigned i = 0; i < 30; i++) {
        channels[i] = bed_channel(address, NULL);
        calls[i] = bed_call(channels[i], RPCRT_NO_DEADLINE);
        probe_hang_start(calls[i], &rig_request, rig_block_call, NULL);
    }
    bed_await(nursery.shared, 30);
    kill_child(pid);
    bed_await(&rig_n_blocked, 30);
    rig_release();
    for (unsigned i = 0; i < 30; i++) {
        rpcrt_channel_free(channels[i]);
        rpcrt_call_free(calls[i]);
    }
}

Test(reaper, gives_each_blocked_channel_a_thread_for_a_while)
{
    block_channels();
    rig_await_threads(REAPER, 1);
}

/* TSan can't start threads in the child of a process that had some. */
#ifndef __SANITIZE_THREAD__
static void
call_own_server(void)
{
    const Probe__V1__EchoReply *reply;

    RIG_SERVER(rig, NULL);
    CHANNEL(channel, rig.address, NULL);
    CALL(call, channel);
    expect_ok(call, probe_echo(call, &rig_request, &reply));
}

Test(reaper, ends_all_its_threads_for_a_fork)
{
    pid_t pid;

    block_channels();
    pid = fork();
    cr_assert_geq(pid, 0);
    if (pid == 0) {
        struct rpcrt_server *server;

        _exit(rpcrt_server_new(NULL, &server) != RPCRT_OK ||
              rpcrt_server_listen(server, "tcp://127.0.0.1:0", NULL) !=
                  RPCRT_OK);
    }
    rig_await_threads(REAPER, 0);
    cr_expect_eq(child_reap(pid), 0);
    call_own_server();
}
#endif

/* -- I/O threads that block ------------------------------------------------ */

static atomic_uint n_echoes;

static void
count_echo(void)
{
    n_echoes++;
}

/* The free then runs nng's tasks itself, and leaves a waiting request unread. */
Test(reaper, frees_a_server_while_all_io_threads_block)
{
    struct rpcrt_channel *channels[N_POLLERS];
    struct rpcrt_call *calls[N_POLLERS];
    const Probe__V1__EchoReply *reply;

    RIG_SERVER(blocked, NULL);
    RIG_SERVER(freed, NULL);
    CHANNEL(channel, freed.address, NULL);
    CALL(call, channel);
    freed.on_echo = count_echo;
    expect_ok(call, probe_echo(call, &rig_request, &reply));
    for (unsigned i = 0; i < N_POLLERS; i++) {
        channels[i] = bed_channel(blocked.address, NULL);
        calls[i] = bed_call(channels[i], RPCRT_NO_DEADLINE);
        expect_ok(calls[i], probe_echo(calls[i], &rig_request, &reply));
    }
    blocked.on_echo = rig_block;
    for (unsigned i = 0; i < N_POLLERS; i++) {
        probe_echo_start(calls[i], &rig_request, NULL, NULL);
        bed_await(&rig_n_blocked, i + 1);
    }
    probe_echo_start(call, &rig_request, NULL, NULL);
    rig_server_close(&freed);
    cr_expect_eq(n_echoes, 1u);
    rig_release();
    for (unsigned i = 0; i < N_POLLERS; i++) {
        expect_ok(calls[i], probe_echo_take(calls[i], &reply));
        rpcrt_call_free(calls[i]);
        rpcrt_channel_free(channels[i]);
    }
}
