/*
 * The system gives no more threads, as in a container with a limit: streams and
 * handlers that would wait on the last one are refused, and other calls go on.
 */
#include "rpcrt/native/protocol/peer.h"

#include <linux/sched.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define N_STREAMS 4u
/* The limit counts all threads of a user: so one that nothing else runs as. */
#define NOBODY (60000u + (unsigned)getpid() % 4000u)

static struct rlimit usual;

/* LeakSanitizer needs a thread at exit. */
static void
allow_threads(void)
{
    (void)setrlimit(RLIMIT_NPROC, &usual);
}

/* The limit holds for no one who may do all. */
static void
forbid_threads(void)
{
    cr_assert_eq(getrlimit(RLIMIT_NPROC, &usual), 0);
    cr_assert_eq(atexit(allow_threads), 0);
    if (geteuid() == 0) {
        cr_assert_eq(setuid(NOBODY), 0);
    }
    cr_assert_eq(setrlimit(RLIMIT_NPROC, (&(struct rlimit){1, usual.rlim_max})),
                 0);
}

/* Sum is a handler that waits for the client's next message. */
static unsigned
end_all(struct rpcrt_call **streams, unsigned n_streams, const char *address)
{
    unsigned n_refused = 0;

    for (unsigned i = 0; i < n_streams; i++) {
        const Probe__V1__SumReply *reply;
        enum rpcrt_code code = probe_sum_finish(streams[i], &reply);

        if (code != RPCRT_OK) {
            const char *text = rpcrt_call_message(streams[i]);

            cr_assert_eq(code, RPCRT_RESOURCE_EXHAUSTED, "%s", text);
            cr_assert_not_null(strstr(text, address), "%s", text);
            cr_assert_not_null(strstr(text, "thread"), "%s", text);
            cr_assert(!rpcrt_call_may_have_run(streams[i]));
            n_refused++;
        }
        rpcrt_call_free(streams[i]);
    }
    return n_refused;
}

Test(few_threads, calls_do_not_wait_behind_quiet_streams, .timeout = 60)
{
    Probe__V1__WaitRequest request = PROBE__V1__WAIT_REQUEST__INIT;
    Probe__V1__Step step = PROBE__V1__STEP__INIT;
    struct rpcrt_call *streams[N_STREAMS];
    const Probe__V1__EchoReply *reply;
    unsigned n_streams = 0;
    bool refused = false;

    BED(bed, "tcp", NULL, NULL);
    CALL(call, bed.channel);
    expect_ok(call, probe_wait(call, &request, &reply));
    forbid_threads();
    while (n_streams < N_STREAMS && !refused) {
        struct rpcrt_call *stream = bed_call(bed.channel, 0);

        streams[n_streams++] = stream;
        probe_sum_open(stream);
        refused = !probe_sum_send(stream, &step);
    }
    expect_ok(call, probe_wait(call, &request, &reply));
    cr_assert_gt(end_all(streams, n_streams, bed.address), 0);
}

/* -- handlers that wait ------------------------------------------------------ */

static struct rpcrt_method park = {.path = "/test.Few/Park"};
static struct rpcrt_service lot = {
    .name = "test.Few", .methods = &park, .n_methods = 1};

/* Until the call is cancelled. */
static enum rpcrt_code
wait_for_nothing(const void *table, void *self, struct rpcrt_ctx *ctx,
                 const ProtobufCMessage *request, ProtobufCMessage *reply)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static pthread_cond_t never = PTHREAD_COND_INITIALIZER;
    enum rpcrt_code code = RPCRT_OK;

    (void)table;
    (void)self;
    (void)request;
    (void)reply;
    pthread_mutex_lock(&lock);
    while (code == RPCRT_OK) {
        code = rpcrt_ctx_wait(ctx, &never, &lock);
    }
    pthread_mutex_unlock(&lock);
    return code;
}

static void
add(struct rpcrt_server *server)
{
    static rpcrt_glue_fn *const glue[] = {wait_for_nothing};

    park.request = &probe__v1__echo_request__descriptor;
    park.reply = &probe__v1__echo_reply__descriptor;
    cr_assert_eq(rpcrt_server_add(server, &lot, glue, NULL, NULL), RPCRT_OK);
}

Test(few_threads, calls_do_not_wait_behind_handlers_that_wait, .timeout = 60)
{
    Probe__V1__WaitRequest wait = PROBE__V1__WAIT_REQUEST__INIT;
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;
    struct rpcrt_call *calls[N_STREAMS];
    atomic_uint n_done = 0;

    bed_before_listening = add;
    BED(bed, "tcp", NULL, NULL);
    CALL(call, bed.channel);
    expect_ok(call, probe_wait(call, &wait, &reply));
    forbid_threads();
    for (unsigned i = 0; i < N_STREAMS; i++) {
        calls[i] = bed_call(bed.channel, 0);
        rpcrt_call_start(calls[i], &park, &request.base, bed_done, &n_done);
    }
    while (atomic_load(&n_done) == 0) {
        (void)sched_yield();
    }
    expect_ok(call, probe_wait(call, &wait, &reply));
    for (unsigned i = 0; i < N_STREAMS; i++) {
        rpcrt_call_cancel(calls[i]);
    }
    bed_await(&n_done, N_STREAMS);
    for (unsigned i = 0; i < N_STREAMS; i++) {
        const char *text = rpcrt_call_message(calls[i]);

        if (rpcrt_call_code(calls[i]) == RPCRT_RESOURCE_EXHAUSTED) {
            cr_assert_not_null(strstr(text, bed.address), "%s", text);
            cr_assert_not_null(strstr(text, "no thread"), "%s", text);
        }
        rpcrt_call_free(calls[i]);
    }
}

/* -- a process ------------------------------------------------------------- */

enum { EXIT_ENOUGH, EXIT_TOLD, EXIT_NOT_ALONE, EXIT_WRONG };

/* Keep the user's other processes from counting towards the limit on threads. */
static bool
count_threads_alone(void)
{
    return (geteuid() == 0 ? setuid(NOBODY)
                           : syscall(SYS_unshare, CLONE_NEWUSER)) == 0;
}

/* Serve and call where the system gives so many threads, or descriptors; whatever
 * can't be had, the text says it. Ends the process. */
static void
live_with(int resource, unsigned n, const char *reason)
{
    const struct rlimit limit = {n, n};
    const char *address = "tcp://127.0.0.1:0";
    struct rpcrt_channel *channel = NULL;
    struct rpcrt_server *server = NULL;
    enum rpcrt_code code;

    if (!count_threads_alone() && resource == RLIMIT_NPROC) {
        _exit(EXIT_NOT_ALONE);
    }
    if (setrlimit(resource, &limit) != 0) {
        _exit(EXIT_WRONG);
    }
    code = rpcrt_server_new(NULL, &server);
    if (code == RPCRT_OK) {
        code = rpcrt_server_listen(server, address, NULL);
    }
    if (code == RPCRT_OK) {
        address = rpcrt_server_address(server, 0);
        code = rpcrt_channel_new(address, NULL, &channel);
    }
    if (code != RPCRT_OK && (code != RPCRT_RESOURCE_EXHAUSTED ||
                             strstr(rpcrt_last_error(), reason) == NULL)) {
        (void)fprintf(stderr, "%s\n", rpcrt_last_error());
        _exit(EXIT_WRONG);
    }
    _exit(code == RPCRT_OK ? EXIT_ENOUGH : EXIT_TOLD);
}

static void
is_told(int resource, const char *reason)
{
    int status = 1;

    for (unsigned n = 1; n < 30 && status != 0; n++) {
        pid_t child = fork();

        if (child == 0) {
            live_with(resource, n, reason);
        }
        cr_assert_eq(waitpid(child, &status, 0), child);
        cr_assert(WIFEXITED(status), "%u: signal %d", n, WTERMSIG(status));
        if (WEXITSTATUS(status) == EXIT_NOT_ALONE) {
            cr_skip_test("this needs root or a user namespace");
        }
        cr_assert_leq(WEXITSTATUS(status), EXIT_TOLD, "%u: another reason", n);
    }
    cr_assert_eq(status, 0);
}

Test(few_threads, a_process_that_gets_none_is_told, .timeout = 60)
{
    is_told(RLIMIT_NPROC, "no thread beside");
}

Test(few_threads, a_process_without_descriptors_is_told_that, .timeout = 60)
{
    is_told(RLIMIT_NOFILE, "too many open files");
}
