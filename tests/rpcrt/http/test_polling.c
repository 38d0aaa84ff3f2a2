/*
 * Callers that wait for the only call of a connection, and do its work
 * meanwhile. Workers do the same for their replies.
 */
#include "client/calls/call.h"
#include "rpcrt/http/host.h"
#include "support/threads.h"

#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>

/* This thread waits for a call. */
static _Thread_local bool waits;
static atomic_uint n_told;
static atomic_uint n_wrong;

static void
look_where(struct rpcrt_call *call, void *arg)
{
    (void)call;
    (void)arg;
    atomic_fetch_add(&n_wrong, waits);
    atomic_fetch_add(&n_told, 1);
}

static void *
wait_for_one(void *arg)
{
    struct rpcrt_call *call = arg;
    Probe__V1__WaitRequest request = PROBE__V1__WAIT_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;

    request.ms = 2;
    waits = true;
    expect_ok(call, probe_wait(call, &request, &reply));
    waits = false;
    return NULL;
}

/* He may hold a lock that they want, too. */
Test(http_polling, a_waiting_caller_runs_no_completions_of_others,
     .timeout = 30)
{
    static const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    enum { ROUNDS = 100 };

    GROUND(ground, NULL);
    GROUND_CHANNEL(channel, &ground, "grpc", NULL);
    CALL(waiting, channel);
    CALL_ARRAY(others, ROUNDS);
    for (unsigned i = 0; i < ROUNDS; i++) {
        pthread_t thread;

        others[i] = bed_call(channel, BED_TIMEOUT_MS);
        cr_assert_eq(pthread_create(&thread, NULL, wait_for_one, waiting), 0);
        probe_echo_start(others[i], &request, look_where, NULL);
        cr_assert_eq(pthread_join(thread, NULL), 0);
    }
    bed_await(&n_told, ROUNDS);
    cr_assert_eq(atomic_load(&n_wrong), 0);
}

/* How many of ten calls are slow, each after a caller who waits for his. */
static unsigned
count_slow(struct rpcrt_call *call)
{
    static const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;
    unsigned n_slow = 0;

    for (unsigned i = 0; i < 10; i++) {
        expect_ok(call, probe_echo(call, &request, &reply));
        probe_echo_start(call, &request, NULL, NULL);
        cr_assert_eq(rpcrt_call_wait(call, -1), RPCRT_OK);
        n_slow += rpcrt_call_duration_us(call) >= 50000;
        expect_ok(call, probe_echo_take(call, &reply));
    }
    return n_slow;
}

/* The connection's own thread reads again as soon as somebody needs it. If it
 * did not, most calls would take 100 ms. Now and then a caller does not poll,
 * and the next one is quick anyway; a busy machine may need another try. */
Test(http_polling, calls_after_a_waiting_caller_do_not_wait, .timeout = 30)
{
    unsigned n_slow = 10;

    GROUND(ground, NULL);
    GROUND_CHANNEL(channel, &ground, "grpc", NULL);
    CALL(call, channel);
    bed_echo(call,
             10); /* so that it stands: a caller that dials does not poll */
    for (unsigned i = 0; i < 5 && n_slow >= 5; i++) {
        n_slow = count_slow(call);
    }
    cr_assert_lt(n_slow, 5, "%u of 10", n_slow);
}

/* -- workers that send their own replies ----------------------------------- */

/* Return how often the I/O threads have gone to sleep. */
static unsigned
count_sleeps(void)
{
    static const char key[] = "voluntary_ctxt_switches:";
    DIR *tasks = opendir("/proc/self/task");
    const struct dirent *entry;
    unsigned n = 0;

    cr_assert_not_null(tasks);
    while ((entry = readdir(tasks)) != NULL) {
        char line[300];
        FILE *file;

        (void)snprintf(line, sizeof line, "/proc/self/task/%s/status",
                       entry->d_name);
        file = thread_is_named(entry->d_name, "rpcrt:http") ? fopen(line, "r")
                                                            : NULL;
        while (file != NULL && fgets(line, sizeof line, file) != NULL) {
            if (strncmp(line, key, strlen(key)) == 0) {
                n += (unsigned)strtoul(line + strlen(key), NULL, 10);
            }
        }
        cr_assert(file == NULL || fclose(file) == 0);
    }
    (void)closedir(tasks);
    return n;
}

Test(http_polling, a_workers_reply_wakes_no_io_thread, .timeout = 60)
{
    const struct ground_options options = {.http.threads = 1};
    Probe__V1__WaitRequest request = PROBE__V1__WAIT_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;
    enum { CALLS = 50 };
    unsigned n_sleeps = UINT_MAX;

    GROUND(ground, &options);
    GROUND_CHANNEL(channel, &ground, "grpc", NULL);
    CALL(call, channel);
    request.ms = 2;
    /* One sleep follows each request. A busy machine may need another try. */
    for (unsigned i = 0; i < 10 && n_sleeps >= CALLS * 3 / 2; i++) {
        n_sleeps = count_sleeps();
        for (unsigned j = 0; j < CALLS; j++) {
            expect_ok(call, probe_wait(call, &request, &reply));
        }
        n_sleeps = count_sleeps() - n_sleeps;
    }
    cr_assert_lt(n_sleeps, CALLS * 3 / 2);
}

static void
name_thread(void *arg, struct rpcrt_http_request *request, enum rpcrt_code code,
            const ProtobufCMessage *reply)
{
    char name[16] = "";

    (void)arg, (void)code, (void)reply;
    (void)prctl(PR_GET_NAME, name);
    rpcrt_http_answer(request, 200, "text/plain", name, sizeof name);
}

static void
call_wait(void *arg, struct rpcrt_http_request *request)
{
    Probe__V1__WaitRequest message = PROBE__V1__WAIT_REQUEST__INIT;

    message.ms = 2;
    rpcrt_http_call(request, &probe_rpc.methods[PROBE_METHOD_WAIT],
                    &message.base, name_thread, arg);
}

static void
add_page(struct rpcrt_server *server)
{
    cr_assert_eq(rpcrt_http_add_page(server, "/wait", RPCRT_HTTP_PUBLIC,
                                     call_wait, NULL),
                 RPCRT_OK);
}

Test(http_polling, a_pages_reply_callback_runs_on_an_io_thread, .timeout = 60)
{
    static const char *const fields[] = {":method",    "GET",   ":scheme",
                                         "http",       ":path", "/wait",
                                         ":authority", "test",  NULL};
    const struct ground_options options = {.before = add_page};
    struct answer answer;
    uint8_t head[256];

    GROUND(ground, &options);
    H2_VISITOR(visitor, &ground);
    for (uint32_t stream = 1; stream < 20; stream += 2) {
        cr_assert(h2_send(&visitor, H2_HEADERS, H2_END_HEADERS | H2_END_STREAM,
                          stream, head, h2_fields(head, fields)));
        h2_expect(&visitor, stream, 200, &answer);
        cr_assert_str_eq(answer.body, "rpcrt:http");
    }
}

/* -- a server that others wrote -------------------------------------------- */

struct asking {
    const struct host *host;
    size_t size;
    pthread_t thread;
};

static void *
ask(void *arg)
{
    static uint8_t payload[250000];
    const struct asking *asking = arg;
    CALL(call, asking->host->channel);
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;

    request.payload = (ProtobufCBinaryData){asking->size, payload};
    expect_ok(call, probe_echo(call, &request, &reply));
    return NULL;
}

/* Wait for an answer on a thread; the test gives it. */
static void
begin(struct asking *asking, const struct host *host, size_t size)
{
    *asking = (struct asking){.host = host, .size = size};
    cr_assert_eq(pthread_create(&asking->thread, NULL, ask, asking), 0);
}

static void
answer(struct asking *asking, struct visitor *client)
{
    host_answer(client, host_request(client), "0");
    cr_assert_eq(pthread_join(asking->thread, NULL), 0);
}

/* More than is written in one go, and the server has no reason to say anything
 * before it has all. */
Test(http_polling, a_request_leaves_as_a_whole, .timeout = 30)
{
    static const uint8_t megabyte[] = {0, 4, 0, 16, 0, 0};
    struct asking asking;
    struct frame frame;

    HOST(host, NULL);
    begin(&asking, &host, 0);
    GREETED_CLIENT(client, &host);
    answer(&asking, &client);
    cr_assert(h2_send(&client, H2_SETTINGS, 0, 0, megabyte, sizeof megabyte));
    cr_assert(h2_send(&client, H2_WINDOW_UPDATE, 0, 0, megabyte + 2, 4));
    do {
        cr_assert(h2_next(&client, &frame));
    } while (frame.type != H2_SETTINGS);
    for (unsigned i = 0; i < 3; i++) {
        begin(&asking, &host, 250000);
        answer(&asking, &client);
    }
}

/* Wait until the channel has noticed that its connection ended. */
static void
await_end(const struct host *host)
{
    struct rpcrt_channel_stats all;
    struct rpcrt_endpoint_stats one;

    do {
        bed_sleep_ms(1);
        cr_assert_eq(rpcrt_channel_get_stats(host->channel, &all, &one, 1), 1);
    } while (one.state == RPCRT_ENDPOINT_READY);
}

/* Who asks next does not meet a connection that has ended. */
Test(http_polling, a_connection_that_ended_gets_no_more_calls, .timeout = 30)
{
    struct asking asking;

    HOST(host, NULL);
    for (unsigned i = 0; i < 3; i++) {
        struct visitor client;

        begin(&asking, &host, 0);
        host_greet(&host, &client);
        answer(&asking, &client);
        begin(&asking, &host, 0); /* now it polls */
        answer(&asking, &client);
        visitor_leave(&client);
        await_end(&host);
    }
}

/* -- callbacks that take long ---------------------------------------------- */

static atomic_bool stands;

static void
stand(struct rpcrt_call *call, void *arg)
{
    (void)call;
    (void)arg;
    atomic_store(&stands, true);
    while (atomic_load(&stands)) {
        bed_sleep_ms(1);
    }
    atomic_fetch_add(&n_told, 1);
}

/* A completion may wait for a lock that the caller holds until his time is
 * over. */
Test(http_polling, a_deadline_holds_beside_a_slow_completion, .timeout = 30)
{
    static const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;

    GROUND(ground, NULL);
    GROUND_CHANNEL(channel, &ground, "grpc", NULL);
    GROUND(other, NULL);
    GROUND_CHANNEL(to_other, &other, "grpc", NULL);
    CALL(slow, to_other);
    CALL(call, channel);
    expect_ok(call, probe_echo(call, &request, &reply));
    expect_ok(call, probe_echo(call, &request, &reply));
    rpcrt_call_set_timeout(call, 300);
    probe_echo_start(slow, &request, stand, NULL);
    while (!atomic_load(&stands)) {
        bed_sleep_ms(1);
    }
    expect_code(call, RPCRT_DEADLINE_EXCEEDED,
                probe_echo(call, &request, &reply));
    atomic_store(&stands, false);
    bed_await(&n_told, 1);
}

/* -- mistakes -------------------------------------------------------------- */

static void *
hang(void *arg)
{
    static const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;

    expect_code(arg, RPCRT_CANCELLED, probe_hang(arg, &request, &reply));
    return NULL;
}

Test(http_polling, a_second_thread_is_told_that_one_waits, .timeout = 30)
{
    pthread_t thread;
    int blocked;

    GROUND(ground, NULL);
    GROUND_CHANNEL(channel, &ground, "grpc", NULL);
    CALL(call, channel);
    bed_echo(call, 1);
    cr_assert_eq(pthread_create(&thread, NULL, hang, call), 0);
    bed_await(&ground.probe.n_hanging, 1);
    do {
        bed_sleep_ms(1);
        blocked = atomic_load(&call->blocked);
    } while (blocked != RPCRT__ASLEEP && blocked != RPCRT__POLLS);
    cr_assert_eq(rpcrt_call_wait(call, -1), RPCRT_FAILED_PRECONDITION);
    cr_assert_not_null(strstr(rpcrt_call_message(call), "another thread"));
    rpcrt_call_cancel(call);
    cr_assert_eq(pthread_join(thread, NULL), 0);
}
