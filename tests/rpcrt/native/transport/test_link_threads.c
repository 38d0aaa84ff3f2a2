/*
 * Who runs the callbacks of links: one that blocks, or a peer that never rests,
 * holds up nobody else.
 */
#include "rpcrt/native/transport/links.h"
#include "rpcrt/native/transport/raw.h"

static atomic_int n_looked;
static atomic_int n_overtaken;

/* The first of two requests waits until the second has been answered. */
static bool
await_the_next(struct link_server *server, uint64_t peer)
{
    (void)peer;
    if (atomic_fetch_add(&n_looked, 1) % 2 == 0 &&
        raw_await(&server->sent, 1)) {
        atomic_fetch_add(&n_overtaken, 1);
    }
    return true;
}

Test(link_threads, a_callback_that_blocks_holds_up_no_other, .timeout = 120)
{
    for (int i = 0; i < LINK_TRANSPORTS; i++) {
        LINK_SERVER(server, link_transports[i], NULL);
        server.look = await_the_next;
        LINK_CLIENT(client, &server);
        link_client_send(&client, 0, 10, 'a');
        cr_assert(raw_await(&n_looked, 2 * i + 1));
        link_client_send(&client, 1, 10, 'b');
        cr_assert(raw_await(&client.replies, 2));
        cr_assert_eq(atomic_load(&n_overtaken), i + 1, "over %s",
                     link_transports[i]);
    }
}

#define N_STALLS 10
#define REQUESTS_PER_STALL 200

static atomic_int n_stalls;
static atomic_int n_releases;

/* Block now and then, until the test has had a round trip elsewhere. */
static bool
stall_sometimes(struct link_server *server, uint64_t peer)
{
    (void)server;
    (void)peer;
    if ((atomic_fetch_add(&n_looked, 1) + 1) % REQUESTS_PER_STALL == 0 &&
        atomic_load(&n_stalls) < N_STALLS) {
        (void)raw_await(&n_releases, atomic_fetch_add(&n_stalls, 1) + 1);
    }
    return true;
}

/* Under load the spare threads sleep outside epoll, and must come back. */
Test(link_threads, spare_threads_take_over_under_load, .timeout = 120)
{
    LINK_SERVER(loaded, "ipc", NULL);
    LINK_SERVER(quiet, "ipc", NULL);
    loaded.look = stall_sometimes;
    LINK_CLIENT(load, &loaded);
    LINK_CLIENT(probe, &quiet);
    atomic_store(&load.load, true);
    link_client_send(&load, 0, 10, 'a');
    for (int i = 1; i <= N_STALLS; i++) {
        cr_assert(raw_await(&n_stalls, i));
        link_client_echo(&probe, 0, 10);
        cr_assert_eq(atomic_load(&n_stalls), i, "the callback gave up");
        atomic_store(&n_releases, i);
    }
}

/* More than the transport has threads, and many turns for each. */
#define THREADS_MAX 8
#define N_FLOODS 16
#define N_REQUESTS 2000

static atomic_int all_written;
static atomic_int n_of_peer[N_FLOODS];
static atomic_int n_dropped;
static atomic_int n_begun;
static atomic_int n_begun_at_first_end;

static bool
count_and_drop(struct link_server *server, uint64_t peer)
{
    int none = 0;
    int n;

    (void)server;
    (void)raw_await(&all_written, 1);
    (void)nanosleep(&(struct timespec){.tv_nsec = 1000}, NULL);
    /* nng numbers its pipes in a row. */
    n = atomic_fetch_add(&n_of_peer[peer % N_FLOODS], 1) + 1;
    if (n == 1) {
        atomic_fetch_add(&n_begun, 1);
    } else if (n == N_REQUESTS) {
        (void)atomic_compare_exchange_strong(&n_begun_at_first_end, &none,
                                             atomic_load(&n_begun));
    }
    atomic_fetch_add(&n_dropped, 1);
    return false;
}

/* Each flood lies in its socket, so its reader never has to wait. */
Test(link_threads, connections_take_turns, .timeout = 120)
{
    static const uint8_t request[] = {1, 0, 0, 0, 0, 0, 0, 0, 4, 0x80, 0, 0, 1};
    static uint8_t flood[N_REQUESTS][sizeof request];
    struct link_server server;
    int fds[N_FLOODS];

    for (int i = 0; i < N_REQUESTS; i++) {
        memcpy(flood[i], request, sizeof request);
    }
    link_server_start(&server, "ipc", NULL);
    server.look = count_and_drop;
    for (int i = 0; i < N_FLOODS; i++) {
        fds[i] = raw_connect(server.address);
        cr_assert(raw_handshake(fds[i], RAW_REQ));
    }
    cr_assert(raw_await(&server.came, N_FLOODS));
    for (int i = 0; i < N_FLOODS; i++) {
        raw_write(fds[i], flood, sizeof flood);
    }
    atomic_store(&all_written, 1);
    /* The turns are fair, so nearly all requests come before the first end. Wait
     * for progress, because that can take long under TSan. */
    for (int n = 1; atomic_load(&n_begun_at_first_end) == 0; n++) {
        cr_assert(raw_await(&n_dropped, n), "only %d requests came", n - 1);
    }
    /* Not all: a thread that is held up keeps its connection waiting. */
    cr_assert_gt(atomic_load(&n_begun_at_first_end), THREADS_MAX);
    link_server_stop(&server);
    for (int i = 0; i < N_FLOODS; i++) {
        (void)close(fds[i]);
    }
}
