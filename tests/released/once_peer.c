/*
 * A peer for peers.sh, with one `once` method. It obeys the lines of its input, and
 * repeats each when it has.
 *
 *   peer serve ADDRESS   prints its address, and "paid N" for each payment. It remembers
 *                        one key, and serves in a child of fork()
 *   peer ADDRESS N       pays at the line "pay", and prints the code and whether the
 *                        call may have run
 *
 *   pass      15 minutes pass on all clocks
 *   sleep     they pass on all but the monotonic clock
 *   refuse    the next call is refused
 *   hold      the next call waits before its key is looked up, and prints "held"
 *   go        it goes on
 *   restart   a new child serves, at a new address
 */
#include <google/protobuf/wrappers.pb-c.h>
#include <google/protobuf/wrappers.rpc.h>
#include <rpcrt/dynamic.h>
#include <rpcrt/http.h>
#include <rpcrt/rpcrt.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define TIMEOUT_MS 3600000u
#define JUMP_S 900
#define RESTART_CODE 3

static const struct rpcrt_retry_policy twice = {.attempts_max = 2,
                                                .backoff_ms_min = 1,
                                                .backoff_ms_max = 1,
                                                .backoff_factor = 1,
                                                .codes = 1u
                                                         << RPCRT_UNAVAILABLE};
static const struct rpcrt_method method = {
    .path = "/Bank/Pay",
    .request = &google__protobuf__uint32_value__descriptor,
    .reply = &google__protobuf__uint32_value__descriptor,
    .flags = RPCRT_METHOD_ONCE,
    .retry = &twice};

static atomic_int passed_s, slept_s;
static atomic_bool refuses, holds;
static sem_t go;

/* Replace the C library's function. Timers may then fire late, so the scenarios
 * need none. */
int
clock_gettime(clockid_t clock_id, struct timespec *tp)
{
    int rc = (int)syscall(SYS_clock_gettime, clock_id, tp);

    tp->tv_sec += passed_s + (clock_id != CLOCK_MONOTONIC ? slept_s : 0);
    return rc;
}

static void
must(enum rpcrt_code code)
{
    if (code != RPCRT_OK) {
        (void)fprintf(stderr, "peer: %s\n", rpcrt_last_error());
        _Exit(1);
    }
}

/* Obey the next line, and return it. Exit at the end of the input. */
static const char *
obey(void)
{
    static char line[16];

    if (fgets(line, sizeof line, stdin) == NULL) {
        _Exit(0);
    }
    line[strcspn(line, "\n")] = '\0';
    passed_s += strcmp(line, "pass") == 0 ? JUMP_S : 0;
    slept_s += strcmp(line, "sleep") == 0 ? JUMP_S : 0;
    if (strcmp(line, "refuse") == 0) {
        refuses = true;
    } else if (strcmp(line, "hold") == 0) {
        holds = true;
    }
    (void)puts(line); /* before anything that the held call prints */
    if (strcmp(line, "go") == 0) {
        (void)sem_post(&go);
    }
    return line;
}

/* -- the server ------------------------------------------------------------ */

static enum rpcrt_code
on_begin(void *arg, struct rpcrt_ctx *ctx)
{
    (void)arg, (void)ctx;
    if (atomic_exchange(&holds, false)) {
        (void)puts("held");
        (void)sem_wait(&go);
    }
    return atomic_exchange(&refuses, false) ? RPCRT_UNAVAILABLE : RPCRT_OK;
}

static void
on_end(void *arg, struct rpcrt_ctx *ctx, const struct rpcrt_call_record *record)
{
    (void)arg, (void)ctx, (void)record;
    (void)puts("ended");
}

static enum rpcrt_code
pay(const void *table, void *self, struct rpcrt_ctx *ctx,
    const ProtobufCMessage *request, ProtobufCMessage *reply)
{
    (void)table, (void)self, (void)ctx, (void)reply;
    (void)printf(
        "paid %u\n",
        ((const Google__Protobuf__UInt32Value *)(const void *)request)->value);
    return RPCRT_OK;
}

static int
serve(const char *address)
{
    static rpcrt_glue_fn *const glue[] = {pay};
    static const struct rpcrt_service service = {
        .name = "Bank",
        .methods = &method,
        .n_methods = 1,
        .file = &google_protobuf_wrappers_proto};
    const struct rpcrt_server_options options = {.once_count_max = 1,
                                                 .keepalive_ms = TIMEOUT_MS};
    const struct rpcrt_server_interceptor watch = {.end = on_end};
    const struct rpcrt_server_interceptor door = {.begin = on_begin};
    struct rpcrt_server *server;
    int status;

    must(rpcrt_server_new(&options, &server));
    must(rpcrt_server_add(server, &service, glue, &method, NULL));
    must(rpcrt_server_add_interceptor(server, &watch));
    must(rpcrt_server_add_interceptor(server, &door));
    must(rpcrt_http_enable(server, NULL));
    while (fork() > 0) {
        if (wait(&status) < 0 || !WIFEXITED(status) ||
            WEXITSTATUS(status) != RESTART_CODE) {
            _Exit(status != 0);
        }
    }
    must(rpcrt_server_listen(server, address, NULL));
    (void)puts(rpcrt_server_address(server, 0));
    while (strcmp(obey(), "restart") != 0) {
    }
    _Exit(RESTART_CODE);
}

/* -- the client ------------------------------------------------------------ */

static void
on_paid(struct rpcrt_call *call, void *arg)
{
    (void)arg;
    (void)printf("result %s %d\n", rpcrt_code_name(rpcrt_call_code(call)),
                 rpcrt_call_may_have_run(call));
}

static _Noreturn void
call_at(const char *address, const char *amount)
{
    /* Keep every timer beyond the clock's jump, which would look like a freeze. */
    const struct rpcrt_channel_options options = {
        .keepalive_ms = TIMEOUT_MS,
        .keepalive_timeout_ms = TIMEOUT_MS,
        .connect_timeout_ms = TIMEOUT_MS,
        .backoff_ms_min = 1};
    Google__Protobuf__UInt32Value request =
        GOOGLE__PROTOBUF__UINT32_VALUE__INIT;
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;

    request.value = (uint32_t)strtoul(amount, NULL, 10);
    must(rpcrt_http_enable_clients());
    must(rpcrt_channel_new(address, &options, &channel));
    for (;; request.value++) {
        while (strcmp(obey(), "pay") != 0) {
        }
        must(rpcrt_call_new(channel, TIMEOUT_MS, &call));
        rpcrt_call_set_wait_for_ready(call, true);
        rpcrt_call_start(call, &method, &request.base, on_paid, NULL);
    }
}

int
main(int argc, char **argv)
{
    /* Keep no input in a buffer, which the next child wouldn't see. */
    (void)setvbuf(stdin, NULL, _IONBF, 0);
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    (void)sem_init(&go, 0, 0);
    if (argc != 3) {
        return 2;
    }
    if (strcmp(argv[1], "serve") == 0) {
        return serve(argv[2]);
    }
    call_at(argv[1], argv[2]);
}
