/*
 * A server's log blocks or is slow. The server goes on, and no line is lost in silence.
 */
#include "rpcrt/stalls/rig.h"

#include "server/server.h"
#include "support/faulty_alloc.h"
#include "support/port.h"
#include "support/threads.h"

#include <arpa/inet.h>
#include <rpcrt/http.h>

TestSuite(log, .timeout = 120);

static atomic_uint n_lines;
static atomic_uint n_dropped;

/* Count lines. Those that are numbers must be in order. */
static void
count_line(void *unused, enum rpcrt_log_level level, const char *line)
{
    static const char dropped[] = "log lines dropped: count=";

    (void)unused;
    (void)level;
    if (strncmp(line, dropped, strlen(dropped)) == 0) {
        n_dropped += (unsigned)strtoul(line + strlen(dropped), NULL, 10);
        return;
    }
    if (line[0] >= '0' && line[0] <= '9' && n_dropped == 0) {
        cr_expect_eq(strtoul(line, NULL, 10), n_lines);
    }
    n_lines++;
}

static void
block_and_count(void *unused, enum rpcrt_log_level level, const char *line)
{
    rig_block();
    count_line(unused, level, line);
}

static void
log_numbers(struct rpcrt_server *server, unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        rpcrt__server_log(server, RPCRT_LOG_WARNING, "%u", i);
    }
}

/* Connect, and send a wrong greeting. */
static void
send_garbage(const char *address)
{
    const struct sockaddr_in to = {.sin_family = AF_INET,
                                   .sin_port = htons(port_number(address)),
                                   .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    char rest[64];

    cr_assert_eq(connect(fd, (const struct sockaddr *)&to, sizeof to), 0);
    cr_assert_eq(write(fd, "not a greeting\r\n", 16), 16);
    while (read(fd, rest, sizeof rest) > 0) {
    }
    (void)close(fd);
}

static void
expect_service(const char *address)
{
    const Probe__V1__EchoReply *reply;

    CHANNEL(channel, address, NULL);
    CALL(call, channel);
    expect_ok(call, probe_echo(call, &rig_request, &reply));
    rig_expect_deadline();
}

/* The line about a greeting comes under the listener's lock. */
Test(log, that_blocks_keeps_no_client_out)
{
    RIG_SERVER(rig, &(struct rpcrt_server_options){.log = block_and_count});
    for (unsigned i = 0; i < 2 * N_POLLERS; i++) {
        send_garbage(rig.address);
    }
    bed_await(&rig_n_blocked, 1);
    expect_service(rig.address);
    cr_expect_eq(n_lines, 0u);
    rig_release();
    rig_server_close(&rig);
    cr_expect_gt(n_lines, 0u);
}

/* The timer finds that the pool is too small. Without a log, it says so on stderr. */
Test(log, on_a_full_stderr_stops_no_deadline)
{
    int fd = rig_fill_stderr();

    BED(bed, "tcp", &(struct rpcrt_server_options){.workers_max = 1}, NULL);
    CALL_ARRAY(calls, 3);
    for (unsigned i = 0; i < 3; i++) {
        calls[i] = bed_call(bed.channel, RPCRT_NO_DEADLINE);
        probe_hang_start(calls[i], &rig_request, NULL, NULL);
    }
    bed_await(&bed.server->n_full_pools, 1);
    expect_service(bed.address);
    rig_await_text(fd, "calls keep waiting for a worker");
}

/* The queue has 8 MiB, and these lines take a little over 500 bytes each. */
Test(log, that_has_stalled_drops_only_what_the_queue_cannot_hold)
{
    RIG_SERVER(rig, &(struct rpcrt_server_options){.log = block_and_count});
    for (unsigned i = 0; i < 20000; i++) {
        rpcrt__server_log(rig.server, RPCRT_LOG_WARNING, "%-500u", i);
    }
    rig_release();
    for (unsigned ms = 0; n_dropped == 0; ms++) {
        cr_assert_lt(ms, BED_TIMEOUT_MS, "no line counts the dropped ones");
        bed_sleep_ms(1);
    }
    cr_expect(n_lines > 15000 && n_lines < (8u << 20) / 500, "%u", n_lines);
    cr_expect_eq(n_lines + n_dropped, 20000u);
}

static uint32_t pause_ms = 2;

static void
count_slowly(void *unused, enum rpcrt_log_level level, const char *line)
{
    bed_sleep_ms(pause_ms);
    count_line(unused, level, line);
}

/* The program may exit without a free. A drain gives up after two seconds, though. */
Test(log, that_is_slow_has_its_lines_when_a_drain_returns)
{
    uint64_t start_ns;

    RIG_SERVER(rig, &(struct rpcrt_server_options){.log = count_slowly});
    log_numbers(rig.server, 100);
    start_ns = rpcrt__now_ns();
    cr_assert_eq(rpcrt_server_drain(rig.server, 0), RPCRT_OK);
    cr_expect(n_lines == 100 || rpcrt__now_ns() - start_ns >= 2000 * RPCRT__MS);
}

/* All lines would take 500 seconds. */
Test(log, that_is_slow_holds_up_a_free_only_briefly)
{
    pause_ms = 100;
    RIG_SERVER(rig, &(struct rpcrt_server_options){.log = count_slowly});
    log_numbers(rig.server, 5000);
    rig_server_close(&rig);
    cr_expect_gt(n_dropped, 0u);
    cr_expect_eq(n_lines + n_dropped, 5000u);
}

/* A line that takes 100 ms no longer counts as quick, so try again after one. */
Test(log, that_is_quick_has_a_line_before_the_server_goes_on)
{
    bool is_written = false;

    for (unsigned i = 0; i < 10 && !is_written; i++) {
        RIG_SERVER(rig, &(struct rpcrt_server_options){.log = count_slowly});
        n_lines = 0;
        log_numbers(rig.server, 3);
        is_written = n_lines == 3;
    }
    cr_expect(is_written);
}

Test(log, needs_neither_a_thread_nor_memory)
{
    faulty_alloc_install();
    RIG_SERVER(rig, &(struct rpcrt_server_options){.log = count_line});
    rig_has_no_threads = true;
    rpcrt__server_log(rig.server, RPCRT_LOG_WARNING, "0");
    rig_has_no_threads = false;
    faulty_alloc_fail_from(0);
    rpcrt__server_log(rig.server, RPCRT_LOG_WARNING, "1");
    faulty_alloc_fail_at(FAULTY_ALLOC_NEVER);
    cr_expect_eq(n_lines, 2u);
}

Test(log, that_blocks_counts_the_lines_that_had_no_memory)
{
    faulty_alloc_install();
    RIG_SERVER(rig, &(struct rpcrt_server_options){.log = block_and_count});
    log_numbers(rig.server, 1);
    faulty_alloc_fail_from(0);
    log_numbers(rig.server, 5);
    faulty_alloc_fail_at(FAULTY_ALLOC_NEVER);
    rig_release();
    rig_server_close(&rig);
    cr_expect_eq(n_lines, 1u);
    cr_expect_eq(n_dropped, 5u);
}

/* A thread would keep the program from calling daemon() afterwards. */
Test(log, starts_no_thread_for_a_line_about_the_setup)
{
    RIG_SERVER(rig, &(struct rpcrt_server_options){
                        .log = count_line, .message_size_max = 1u << 24});
    cr_expect_eq(n_lines, 1u);
    cr_expect_not(rig.server->log.has_thread);
}

/* The program may hold a recursive lock that its log takes, and then free the server. */
Test(log, gets_the_warnings_of_a_listen_on_its_thread)
{
    static const char *const origins[] = {"https://*.shop.example"};
    const struct rpcrt_http_options http = {.origins = origins, .n_origins = 1};

    SERVER(server, &(struct rpcrt_server_options){.log = count_line});
    cr_assert_eq(rpcrt_http_enable(server, &http), RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(server, "http://127.0.0.1:0", NULL),
                 RPCRT_OK, "%s", rpcrt_last_error());
    cr_expect_eq(n_lines, 1u);
    cr_expect_not(server->log.has_thread);
}

/* -- exit() ---------------------------------------------------------------- */

static _Thread_local unsigned n_exit_handlers;
static _Thread_local void (*exit_handler)(void);
static _Thread_local bool had_sigterm_blocked;

static bool
blocks_sigterm(void)
{
    sigset_t mask;

    (void)pthread_sigmask(SIG_BLOCK, NULL, &mask);
    return sigismember(&mask, SIGTERM) == 1;
}

int __real_atexit(void (*handler)(void));
int __wrap_atexit(void (*handler)(void));

int
__wrap_atexit(void (*handler)(void))
{
    n_exit_handlers++;
    exit_handler = handler;
    had_sigterm_blocked = blocks_sigterm();
    return __real_atexit(handler);
}

/* Lines 1, 2, 4, 8 and 16 register one each. If a signal handler called exit() meanwhile,
 * it would wait for its own thread's lock. */
Test(log, that_blocks_registers_few_exit_handlers_with_signals_blocked)
{
    RIG_SERVER(rig, &(struct rpcrt_server_options){.log = block_and_count});
    n_exit_handlers = 0;
    log_numbers(rig.server, 16);
    rig_release();
    cr_expect_eq(n_exit_handlers, 5u);
    cr_expect(had_sigterm_blocked);
    cr_expect_not(blocks_sigterm());
}

/* The program's own exit handlers may still use a server. */
Test(log, that_has_caught_up_goes_on_during_exit)
{
    RIG_SERVER(rig, &(struct rpcrt_server_options){.log = block_and_count});
    log_numbers(rig.server, 1);
    rig_release();
    rig_server_close(&rig);
    exit_handler();
    RIG_SERVER(next, &(struct rpcrt_server_options){.log = count_line});
    rpcrt__server_log(next.server, RPCRT_LOG_WARNING, "1");
    rig_server_close(&next);
    cr_expect_eq(n_lines, 2u);
}
