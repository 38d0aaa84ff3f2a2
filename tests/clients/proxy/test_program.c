/*
 * rpcproxy as a process: its flags, its controls over RPC, TLS through it, and
 * that a seed says what happens.
 */
#include "clients/proxy/passage.h"

#include "support/daemon.h"
#include "support/dial.h"
#include "support/program.h"
#include "proxy/v1/proxy.client.h"
#include "rpcrt/native/transport/raw.h"
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

/* -- the program ----------------------------------------------------------- */

struct program {
    struct daemon daemon;
    char folder[64];
    char control[128]; /* its address */
    struct rpcrt_channel *channel;
    struct rpcrt_call *call; /* to the controls */
};

static void
program_open(struct program *program, const char *target, const char *seed,
             const char *both)
{
    const char *arguments[] = {"--listen",  "tcp://127.0.0.1:0",
                               "--target",  target,
                               "--control", program->control,
                               "--seed",    seed,
                               "--both",    both,
                               NULL};

    daemon_folder_make(program->folder);
    (void)snprintf(program->control, sizeof(program->control),
                   "ipc://%s/control", program->folder);
    cr_assert(daemon_start(&program->daemon, "RPCPROXY", arguments, NULL));
    cr_assert_eq(rpcrt_channel_new(program->control, NULL, &program->channel),
                 RPCRT_OK);
    program->call = bed_call(program->channel, BED_TIMEOUT_MS);
    rpcrt_call_set_wait_for_ready(program->call, true);
}

static void
program_close(struct program *program)
{
    rpcrt_call_free(program->call);
    rpcrt_channel_free(program->channel);
    cr_assert_eq(daemon_end(&program->daemon, SIGTERM), 0);
    daemon_folder_remove(program->folder);
}

#define PROGRAM(...) OPEN(program, __VA_ARGS__)

static const Proxy__V1__GetStatsReply *
program_stats(struct program *program)
{
    Proxy__V1__GetStatsRequest request = PROXY__V1__GET_STATS_REQUEST__INIT;
    const Proxy__V1__GetStatsReply *reply;

    expect_ok(program->call,
              proxy_control_get_stats(program->call, &request, &reply));
    return reply;
}

Test(proxy_program, refuses_what_it_can_not_do, .timeout = 60)
{
    static const char *const lines[][8] = {
        {"--listen", "tcp://127.0.0.1:0", NULL},
        {"--listen", "tcp://127.0.0.1:0", "--target", "inproc://x", NULL},
        {"--listen", "tcp://127.0.0.1:0", "--target", "tcp://127.0.0.1:1",
         "--up", "dorp=1", NULL},
        {"--listen", "tcp://127.0.0.1:0", "--target", "tcp://127.0.0.1:1",
         "--both", "drop=900,corrupt=900", NULL},
    };
    static const char *const words[] = {"--target", "inproc://x", "dorp=1",
                                        "corrupt"};
    struct daemon_result result;

    for (unsigned i = 0; i < 4; i++) {
        daemon_run("RPCPROXY", lines[i], NULL, &result);
        cr_assert_eq(result.exit_code, 2, "%s", result.err);
        cr_assert_not_null(strstr(result.err, words[i]), "%s", result.err);
    }
}

Test(proxy_program, help_names_every_fault, .timeout = 60)
{
    static const char *const help[] = {"--help", NULL};
    const struct proxy_fault_name *name;
    struct daemon_result result;

    daemon_run("RPCPROXY", help, NULL, &result);
    cr_assert_eq(result.exit_code, 0);
    for (name = proxy_fault_names; name->name != NULL; name++) {
        cr_assert_not_null(strstr(result.out, name->name), "%s", name->name);
    }
}

Test(proxy_program, takes_flags_from_the_environment_too, .timeout = 60)
{
    static const char *const ends[] = {"--listen", "tcp://127.0.0.1:0",
                                       "--target", "tcp://127.0.0.1:1", NULL};
    static const char *const all[] = {"--listen", "tcp://127.0.0.1:0",
                                      "--target", "inproc://x",
                                      "--both",   "drop=1",
                                      NULL};
    struct daemon_result result;

    cr_assert_eq(setenv("RPCPROXY_BOTH", "drop=1 dorp=1", 1), 0);
    daemon_run("RPCPROXY", ends, NULL, &result);
    cr_assert_not_null(strstr(result.err, "dorp=1"), "%s", result.err);
    /* The flag takes its place. */
    daemon_run("RPCPROXY", all, NULL, &result);
    cr_assert_not_null(strstr(result.err, "inproc://x"), "%s", result.err);
    cr_assert_eq(setenv("RPCPROXY_HALF_OPEN", "perhaps", 1), 0);
    daemon_run("RPCPROXY", ends, NULL, &result);
    cr_assert_eq(result.exit_code, 2, "%s", result.err);
}

/* A killed one leaves the file of its socket, and one that ends does not. */
Test(proxy_program, listens_where_another_one_has_ended, .timeout = 60)
{
    char address[128];
    const char *const flags[] = {"--listen", address, "--target",
                                 "tcp://127.0.0.1:1", NULL};
    const struct proxy_options options = {.listen = address,
                                          .target = "tcp://127.0.0.1:1"};
    struct proxy_error error = {.text = ""};
    struct proxy *proxy = NULL;
    struct daemon daemon;

    DAEMON_FOLDER(folder);
    (void)snprintf(address, sizeof(address), "ipc://%s/far", folder);
    cr_assert(daemon_start(&daemon, "RPCPROXY", flags, NULL));
    (void)daemon_end(&daemon, SIGKILL);
    cr_assert_eq(access(address + 6, F_OK), 0);
    cr_assert_eq(proxy_start(&options, &error, &proxy), RPCRT_OK, "%s",
                 error.text);
    proxy_stop(proxy);
    cr_assert_neq(access(address + 6, F_OK), 0);
}

/* A listener on one interface is in the way of one on all, so that this test opens none. */
Test(proxy_program, a_star_is_every_interface)
{
    char taken[64];
    char address[64];
    const struct proxy_options options = {.listen = address,
                                          .target = "tcp://127.0.0.1:1"};
    struct proxy_error error = {.text = ""};
    struct proxy *proxy = NULL;
    int listener = raw_listen(taken);

    (void)snprintf(address, sizeof(address), "tcp://*%s", strrchr(taken, ':'));
    cr_assert_eq(proxy_start(&options, &error, &proxy), RPCRT_UNAVAILABLE);
    cr_assert_not_null(strstr(error.text, strerror(EADDRINUSE)), "%s",
                       error.text);
    (void)close(listener);
}

/* Make a pipe whose writer waits until somebody reads. */
static void
pipe_fill(int ret_fds[2])
{
    char page[4096] = "";

    cr_assert_eq(pipe(ret_fds), 0);
    cr_assert_eq(fcntl(ret_fds[1], F_SETFL, O_NONBLOCK), 0);
    while (write(ret_fds[1], page, sizeof(page)) > 0) {
    }
    cr_assert_eq(fcntl(ret_fds[1], F_SETFL, 0), 0);
}

/* The signal comes before the program could say where it listens. */
Test(proxy_program, cleans_up_however_early_it_is_ended, .timeout = 60)
{
    char listen[128];
    char control[128];
    char page[4096];
    const char *const flags[] = {"--listen",  listen,  "--target", "ipc://x",
                                 "--control", control, NULL};
    int fds[2];
    pid_t pid;

    DAEMON_FOLDER(folder);
    (void)snprintf(listen, sizeof(listen), "ipc://%s/far", folder);
    (void)snprintf(control, sizeof(control), "ipc://%s/control", folder);
    pipe_fill(fds);
    pid = program_start("RPCPROXY", flags,
                        &(struct program_options){.out = fds[1]});
    (void)close(fds[1]);
    while (access(control + 6, F_OK) != 0) {
        (void)usleep(1000);
    }
    cr_assert_eq(kill(pid, SIGTERM), 0);
    while (read(fds[0], page, sizeof(page)) > 0) {
    }
    cr_assert_eq(program_wait(pid), 0);
    cr_assert_neq(access(listen + 6, F_OK), 0);
    (void)close(fds[0]);
}

/* -- controls -------------------------------------------------------------- */

/* A number for each field of both directions, all different; a switch is 1. */
static void
faults_fill(Proxy__V1__WayFaults *faults, uint64_t base)
{
    proxy__v1__way_faults__init(faults);
    faults->latency_ms = base + 1;
    faults->jitter_ms = base + 2;
    faults->bytes_per_s = base + 3;
    faults->blackhole = 1;
    faults->slice_bytes = base + 4;
    faults->drop = base + 5;
    faults->duplicate = base + 6;
    faults->reorder = base + 7;
    faults->corrupt = base + 8;
    faults->corrupt_within = base + 9;
    faults->spare_messages = base + 10;
    faults->harm_max = base + 11;
    faults->close_after_bytes = base + 12;
    faults->close_after_messages = base + 13;
    faults->close_by_reset = 1;
}

Test(proxy_program, its_controls_keep_every_field, .timeout = 60)
{
    Proxy__V1__SetFaultsRequest set = PROXY__V1__SET_FAULTS_REQUEST__INIT;
    Proxy__V1__GetFaultsRequest get = PROXY__V1__GET_FAULTS_REQUEST__INIT;
    Proxy__V1__Faults faults = PROXY__V1__FAULTS__INIT;
    Proxy__V1__WayFaults up;
    Proxy__V1__WayFaults down;
    const Proxy__V1__SetFaultsReply *done;
    const Proxy__V1__GetFaultsReply *reply;
    uint8_t sent[512];
    uint8_t got[512];
    size_t size;

    PROGRAM(program, "tcp://127.0.0.1:1", "0", "latency-ms=4");
    expect_ok(program.call,
              proxy_control_get_faults(program.call, &get, &reply));
    cr_assert_eq(reply->faults->up->latency_ms, 4);
    cr_assert_eq(reply->faults->down->latency_ms, 4);

    faults_fill(&up, 20);
    faults_fill(&down, 100);
    faults.up = &up;
    faults.down = &down;
    faults.half_open = 1;
    set.faults = &faults;
    expect_ok(program.call,
              proxy_control_set_faults(program.call, &set, &done));
    expect_ok(program.call,
              proxy_control_get_faults(program.call, &get, &reply));
    size = proxy__v1__faults__pack(&faults, sent);
    cr_assert_eq(proxy__v1__faults__get_packed_size(reply->faults), size);
    (void)proxy__v1__faults__pack(reply->faults, got);
    cr_assert_eq(memcmp(sent, got, size), 0);

    down.drop = 1001;
    expect_code(program.call, RPCRT_INVALID_ARGUMENT,
                proxy_control_set_faults(program.call, &set, &done));
    cr_assert_not_null(strstr(rpcrt_call_message(program.call), "drop"));
}

Test(proxy_program, its_controls_describe_themselves, .timeout = 60)
{
    struct daemon_result result;

    PROGRAM(program, "tcp://127.0.0.1:1", "0", "latency-ms=4");
    daemon_run("RPCCTL",
               (const char *const[]){program.control, "call", "SetFaults",
                                     "faults.up.blackhole:=true", NULL},
               NULL, &result);
    cr_assert_eq(result.exit_code, 0, "%s", result.err);
    daemon_run(
        "RPCCTL",
        (const char *const[]){program.control, "call", "GetFaults", NULL}, NULL,
        &result);
    cr_assert_not_null(strstr(result.out, "\"blackhole\": true"), "%s",
                       result.out);
}

Test(proxy_program, passes_tls_as_bytes, .timeout = 60)
{
    Proxy__V1__ResetRequest request = PROXY__V1__RESET_REQUEST__INIT;
    const Proxy__V1__ResetReply *reply;
    struct rpcrt_tls server_tls;
    struct rpcrt_tls client_tls;
    struct rpcrt_channel_options options = {.tls = &client_tls};
    char address[DAEMON_ADDRESS_SIZE + 8];

    BED(bed, "tls", NULL, NULL);
    bed_tls(&server_tls, &client_tls);
    PROGRAM(program, bed.address + strlen("tls+"), "0",
            "drop=1000,latency-ms=5,slice-bytes=100");
    (void)snprintf(address, sizeof(address), "tls+%s", program.daemon.address);
    DIAL(call, address, &options, BED_TIMEOUT_MS);
    bed_echo(call, 50000);
    cr_assert_eq(program_stats(&program)->up->plain, 1);
    cr_assert_eq(program_stats(&program)->down->plain, 1);
    cr_assert_eq(program_stats(&program)->up->messages, 0);
    cr_assert_gt(program_stats(&program)->up->bytes_written, 50000);
    expect_ok(program.call,
              proxy_control_reset(program.call, &request, &reply));
    cr_assert_eq(reply->connections, 1);
}

/* -- the seed -------------------------------------------------------------- */

#define ROUNDS 500u

/* Send numbered messages through the proxy to a listener of our own, and keep
 * what comes out. */
static size_t
pour(const char *address, int listener, uint8_t *ret_bytes, size_t room)
{
    static const uint8_t hello[8] = {0, 'S', 'P', 0, 0, 0x30, 0, 0};
    int in = raw_connect(address);
    int out = accept(listener, NULL, NULL);
    size_t n = 0;
    ssize_t got;

    cr_assert(in >= 0 && out >= 0);
    cr_assert_eq(send(in, hello, sizeof(hello), MSG_NOSIGNAL), 8);
    for (unsigned i = 0; i < ROUNDS; i++) {
        uint8_t message[16] = {0, 0, 0, 0, 0, 0, 0, 8, (uint8_t)i};

        message[9] = (uint8_t)(i >> 8);
        cr_assert_eq(send(in, message, sizeof(message), MSG_NOSIGNAL), 16);
    }
    cr_assert_eq(shutdown(in, SHUT_WR), 0);
    while (n < room && (got = recv(out, ret_bytes + n, room - n, 0)) > 0) {
        n += (size_t)got;
    }
    (void)close(in);
    (void)close(out);
    return n;
}

struct poured {
    uint8_t bytes[ROUNDS * 64];
    size_t size;
    uint8_t stats[256]; /* of the way up, packed */
    size_t stats_size;
};

static void
pour_through(const char *seed, int listener, const char *target,
             struct poured *ret_poured)
{
    const Proxy__V1__WayStats *up;
    char address[64];

    memset(ret_poured, 0, sizeof(*ret_poured));
    PROGRAM(program, target, seed,
            "drop=50,duplicate=50,reorder=50,corrupt=50,jitter-ms=1");
    (void)snprintf(address, sizeof(address), "%.63s", program.daemon.address);
    ret_poured->size =
        pour(address, listener, ret_poured->bytes, sizeof(ret_poured->bytes));
    up = program_stats(&program)->up;
    cr_assert_eq(up->messages, ROUNDS);
    cr_assert(up->dropped > 0 && up->duplicated > 0 && up->reordered > 0 &&
              up->corrupted > 0);
    ret_poured->stats_size = proxy__v1__way_stats__pack(up, ret_poured->stats);
}

Test(proxy_program, the_same_seed_does_the_same, .timeout = 60)
{
    static struct poured poured[3];
    static const char *const seeds[] = {"11", "11", "12"};
    char target[64];
    int listener = raw_listen(target);

    for (unsigned i = 0; i < 3; i++) {
        pour_through(seeds[i], listener, target, &poured[i]);
    }
    (void)close(listener);
    cr_assert_eq(memcmp(&poured[0], &poured[1], sizeof(poured[0])), 0);
    cr_assert_neq(memcmp(&poured[0], &poured[2], sizeof(poured[0])), 0);
}
