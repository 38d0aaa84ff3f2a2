/*
 * The memory of an idle stream with a connection of its own. The server is a
 * process of its own, which measures itself.
 */
#include "core/asan.h"
#include "core/clock.h"
#include "support/probe.h"
#include "wire/rtt.h"

#include <malloc.h>
#include <rpcrt/http.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

/* Sanitizers bring a heap of their own. */
#if defined __GLIBC__ && !defined RPCRT__ASAN && !defined __SANITIZE_THREAD__

#define KIB 1024L
/* The first clients pay for what all share: threads, pools and buffers. */
#define N_FIRST 20
#define N_COUNTED 200
/* Each client sends one message with a reply, then the others without. */
#define N_MESSAGES 6u
#define REPLY_SIZE 12000u
/* Each of the server's four threads may still hold a message when it measures. */
#define UNDER_WAY (4 * (long)REPLY_SIZE / N_COUNTED)

struct usage {
    long heap;     /* bytes that malloc() has handed out */
    long resident; /* bytes of anonymous pages */
};

/* -- the server ------------------------------------------------------------ */

static atomic_uint n_taken;

static enum rpcrt_code
reply_to(struct rpcrt_ctx *ctx, const Probe__V1__Step *step)
{
    Probe__V1__EchoReply *reply = rpcrt_ctx_reply_alloc(ctx, sizeof *reply);

    if (reply == NULL) {
        return rpcrt_ctx_no_memory(ctx);
    }
    probe__v1__echo_reply__init(reply);
    reply->payload = step->payload;
    return probe_chat_reply(ctx, reply);
}

static void
chat_event(struct rpcrt_ctx *ctx, void *arg)
{
    const Probe__V1__Step *step;
    enum rpcrt_code code;

    (void)arg;
    while ((code = probe_chat_take(ctx, &step)) == RPCRT_OK && step != NULL &&
           (step->n_replies == 0 || (code = reply_to(ctx, step)) == RPCRT_OK)) {
        atomic_fetch_add(&n_taken, 1);
    }
    if (code != RPCRT_LATER) {
        rpcrt_ctx_finish(ctx, code);
    }
}

static enum rpcrt_code
chat(void *self, struct rpcrt_ctx *ctx)
{
    return rpcrt_ctx_on_event(ctx, chat_event, self);
}

static enum rpcrt_code
pour_nothing(void *self, struct rpcrt_ctx *ctx, const Probe__V1__Script *script)
{
    (void)self, (void)ctx, (void)script;
    atomic_fetch_add(&n_taken, N_MESSAGES);
    return RPCRT_LATER;
}

static struct usage
measure(void)
{
    struct usage usage = {.heap = (long)mallinfo2().uordblks};
    FILE *file = fopen("/proc/self/smaps_rollup", "r");
    char line[128];

    while (file != NULL && fgets(line, sizeof line, file) != NULL) {
        if (strncmp(line, "Anonymous:", 10) == 0) {
            usage.resident = strtol(line + 10, NULL, 10) * KIB;
        }
    }
    if (file != NULL) {
        (void)fclose(file);
    }
    return usage;
}

/* Send the address; then measure for each number that arrives, once the handlers
 * have taken that many messages. */
static _Noreturn void
serve(const char *address, int fd)
{
    static const struct probe_service service = {.chat = chat,
                                                 .pour = pour_nothing};
    const struct rpcrt_server_options options = {.workers_max = 2};
    struct rpcrt_server *server;
    unsigned n;

    (void)prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0);
    if (rpcrt_server_new(&options, &server) != RPCRT_OK ||
        probe_serve(server, &service, NULL) != RPCRT_OK ||
        /* Loops that start later would be charged to the streams. */
        rpcrt_http_enable(server, &(struct rpcrt_http_options){.threads = 2}) !=
            RPCRT_OK ||
        rpcrt_server_listen(server, address, NULL) != RPCRT_OK) {
        _exit(1);
    }
    address = strstr(rpcrt_server_address(server, 0), "://");
    (void)send(fd, address, strlen(address) + 1, 0);
    while (recv(fd, &n, sizeof n, 0) == sizeof n) {
        struct usage usage;

        for (unsigned i = 0; atomic_load(&n_taken) < n; i++) {
            if (i == BED_TIMEOUT_MS) {
                _exit(1);
            }
            bed_sleep_ms(1);
        }
        usage = measure();
        (void)send(fd, &usage, sizeof usage, 0);
    }
    _exit(0);
}

/* -- the clients ----------------------------------------------------------- */

static struct client {
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;
} clients[N_FIRST + N_COUNTED];

/* If this is set, each client sends it, and opens a stream in which only the server sends. */
static const char *user_agent;

/* Clients whose first reply was so late that they may think the server far away. */
static long n_far;

static void
open_stream(struct client *client, const char *address)
{
    const Probe__V1__Script script = PROBE__V1__SCRIPT__INIT;
    Probe__V1__Step step = PROBE__V1__STEP__INIT;
    const Probe__V1__EchoReply *reply;
    uint64_t start_ns = rpcrt__now_ns();

    cr_assert_eq(rpcrt_channel_new(address, NULL, &client->channel), RPCRT_OK);
    cr_assert_eq(rpcrt_call_new(client->channel, 0, &client->call), RPCRT_OK);
    if (user_agent != NULL) {
        cr_assert_eq(rpcrt_call_set_metadata_text(client->call, "user-agent",
                                                  user_agent),
                     RPCRT_OK);
        probe_pour_open(client->call, &script);
        return;
    }
    probe_chat_open(client->call);
    step.n_replies = 1;
    step.payload = (ProtobufCBinaryData){REPLY_SIZE, probe_pattern(0)};
    cr_assert(probe_chat_send(client->call, &step) &&
                  probe_chat_next(client->call, &reply),
              "%s", rpcrt_call_message(client->call));
    n_far += rpcrt__now_ns() - start_ns >= RPCRT__HIGH_RTT_NS;
    cr_assert(reply->payload.len == REPLY_SIZE &&
              probe_is_pattern(reply->payload, 0));
    /* Natively, messages without a reply leave credits at the server. */
    step.n_replies = 0;
    step.payload.len = 1;
    for (unsigned i = 1; i < N_MESSAGES; i++) {
        cr_assert(probe_chat_send(client->call, &step));
    }
}

static struct usage
open_streams(unsigned from, unsigned to, const char *address, int fd)
{
    unsigned n = to * N_MESSAGES;
    struct usage usage;

    for (unsigned i = from; i < to; i++) {
        open_stream(&clients[i], address);
    }
    cr_assert_eq(send(fd, &n, sizeof n, 0), sizeof n);
    cr_assert_eq(recv(fd, &usage, sizeof usage, 0), sizeof usage);
    return usage;
}

static struct usage
usage_of_a_stream(const char *listens, const char *scheme)
{
    char address[RPCRT_ADDRESS_SIZE];
    size_t at = (size_t)snprintf(address, sizeof address, "%s", scheme);
    struct rlimit files;
    struct usage before;
    struct usage after;
    int fds[2];
    pid_t pid;

    cr_assert_eq(getrlimit(RLIMIT_NOFILE, &files), 0);
    files.rlim_cur = files.rlim_max;
    cr_assert_eq(setrlimit(RLIMIT_NOFILE, &files), 0);
    cr_assert_eq(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, fds), 0);
    pid = fork();
    cr_assert_geq(pid, 0);
    (void)close(fds[pid == 0 ? 0 : 1]);
    if (pid == 0) {
        serve(listens, fds[1]);
    }
    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
    cr_assert_gt(recv(fds[0], address + at, sizeof address - at, 0), 0);
    before = open_streams(0, N_FIRST, address, fds[0]);
    n_far = 0;
    after = open_streams(N_FIRST, N_FIRST + N_COUNTED, address, fds[0]);
    for (unsigned i = 0; i < N_FIRST + N_COUNTED; i++) {
        rpcrt_call_free(clients[i].call);
        rpcrt_channel_free(clients[i].channel);
    }
    (void)close(fds[0]);
    cr_assert_eq(waitpid(pid, NULL, 0), pid);
    after.heap = (after.heap - before.heap) / N_COUNTED;
    after.resident = (after.resident - before.resident) / N_COUNTED;
    cr_log_info("%s: %ld bytes of heap, %ld resident", scheme, after.heap,
                after.resident);
    return after;
}

Test(idle, a_native_stream_takes_less_than_8_kib, .timeout = 120)
{
    struct usage usage = usage_of_a_stream("tcp://127.0.0.1:0", "tcp");

    /* A far client leaves three more credits at the server, which take 1 KiB. */
    cr_expect_lt(usage.heap, 8 * KIB + n_far * KIB / N_COUNTED + UNDER_WAY,
                 "%ld bytes, %ld far clients", usage.heap, n_far);
}

/* nghttp2 allocates 16 KiB for a frame, of which 12 are never touched. Resident
 * memory also depends on how many threads have started, hence its margin. */
Test(idle, a_grpc_stream_takes_about_20_kib, .timeout = 120)
{
    struct usage usage = usage_of_a_stream("http://127.0.0.1:0", "grpc");

    cr_expect_lt(usage.heap, (20 + 12) * KIB + KIB / 4 + UNDER_WAY, "%ld bytes",
                 usage.heap);
    if (sysconf(_SC_PAGESIZE) == 4096) { /* larger pages are shared */
        cr_expect_gt(usage.resident, 0);
        cr_expect_lt(usage.resident, 26 * KIB, "%ld bytes", usage.resident);
    }
}

/* Such a call opens only when its request ends. The handler doesn't get this agent,
 * which is too long. */
Test(idle, a_grpc_server_stream_keeps_no_request_headers, .timeout = 120)
{
    static char agent[7 * KIB];
    struct usage usage;

    user_agent = memset(agent, 'a', sizeof agent - 1);
    usage = usage_of_a_stream("http://127.0.0.1:0", "grpc");
    cr_expect_lt(usage.heap, (20 + 12 + 3) * KIB, "%ld bytes", usage.heap);
}

#endif
