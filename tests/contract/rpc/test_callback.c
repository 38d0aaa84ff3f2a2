/*
 * Functions that wait, called where waiting is dangerous: in callbacks and in signal
 * handlers. They work or say what is wrong; none waits for ever.
 */
#include "support/probe.h"
#include "support/threads.h"

#include <criterion/redirect.h>
#include <netinet/in.h>
#include <rpcrt/http.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

static const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;

/* What a callback works on, and what came of it. */
struct scene {
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;
    struct rpcrt_queue *queue;
    enum rpcrt_code code;
    atomic_uint n_over;
};

static void
open_http(struct bed *bed)
{
    cr_assert_eq(setenv("BED_HTTP", "grpc", 1), 0);
    bed_open(bed, "tcp", NULL, NULL);
}

/* On a channel without a server: nothing but its own end stops it. */
static struct rpcrt_call *
patient_call(struct rpcrt_channel *channel, uint32_t timeout_ms)
{
    struct rpcrt_call *call = bed_call(channel, timeout_ms);

    rpcrt_call_set_wait_for_ready(call, true);
    return call;
}

/* The timers' thread ends with the last channel. */
static void
expect_all_freed(void)
{
    for (unsigned i = 0;
         threads_named("rpcrt:timer") > 0 || threads_named("rpcrt:close") > 0;
         i++) {
        cr_assert_lt(i, BED_TIMEOUT_MS, "a channel is still there");
        bed_sleep_ms(1);
    }
}

/* -- freeing a channel ----------------------------------------------------- */

static void
free_all(struct rpcrt_call *call, void *arg)
{
    struct scene *scene = arg;

    scene->code = rpcrt_call_code(call);
    rpcrt_call_free(call);
    rpcrt_channel_free(scene->channel);
    atomic_fetch_add(&scene->n_over, 1);
}

/* The completion runs on the transport's thread, on the timer's, and on this one. */
static void
free_on_each_thread(const char *address)
{
    struct scene scene = {.channel = bed_channel(address, NULL)};
    struct rpcrt_call *call = bed_call(scene.channel, BED_TIMEOUT_MS);

    probe_echo_start(call, &request, free_all, &scene);
    bed_await(&scene.n_over, 1);
    cr_assert_eq(scene.code, RPCRT_OK);

    scene.channel = bed_channel(address, NULL);
    probe_hang_start(bed_call(scene.channel, 20), &request, free_all, &scene);
    bed_await(&scene.n_over, 2);
    cr_assert_eq(scene.code, RPCRT_DEADLINE_EXCEEDED);

    scene.channel = bed_channel(address, NULL);
    call = bed_call(scene.channel, RPCRT_NO_DEADLINE);
    probe_hang_start(call, &request, free_all, &scene);
    rpcrt_call_cancel(call);
    bed_await(&scene.n_over, 3);
    cr_assert_eq(scene.code, RPCRT_CANCELLED);
}

Test(callback, may_free_its_channel, .timeout = 60)
{
    struct bed bed;

    bed_open(&bed, "ipc", NULL, NULL);
    free_on_each_thread(bed.address);
    bed_close(&bed);
    expect_all_freed();
}

Test(callback, may_free_its_channel_over_http, .timeout = 60)
{
    struct bed bed;

    open_http(&bed);
    free_on_each_thread(bed.address);
    bed_close(&bed);
    expect_all_freed();
}

Test(callback, may_free_another_channel_over_http, .timeout = 60)
{
    struct scene scene = {.channel = NULL};
    struct bed bed;

    open_http(&bed);
    scene.channel = bed_channel(bed.address, NULL);
    scene.call = bed_call(scene.channel, BED_TIMEOUT_MS);
    bed_echo(scene.call, 1);
    rpcrt_call_free(scene.call);
    probe_echo_start(bed_call(bed.channel, BED_TIMEOUT_MS), &request, free_all,
                     &scene);
    bed_await(&scene.n_over, 1);
    bed_close(&bed);
    expect_all_freed();
}

/* -- waiting for another channel ------------------------------------------- */

static void
call_other(struct rpcrt_call *call, void *arg)
{
    const Probe__V1__EchoReply *reply;
    struct scene *scene = arg;

    rpcrt_call_free(call);
    scene->code = probe_echo(scene->call, &request, &reply);
    cr_expect(scene->code != RPCRT_FAILED_PRECONDITION ||
              strstr(rpcrt_call_message(scene->call), "over HTTP") != NULL);
    atomic_fetch_add(&scene->n_over, 1);
}

Test(callback, is_told_not_to_wait_for_a_call_over_http, .timeout = 60)
{
    struct scene scene = {.channel = NULL};
    struct bed bed;

    open_http(&bed);
    scene.channel = bed_channel(bed.address, NULL);
    scene.call = bed_call(scene.channel, RPCRT_NO_DEADLINE);
    probe_echo_start(bed_call(bed.channel, BED_TIMEOUT_MS), &request,
                     call_other, &scene);
    bed_await(&scene.n_over, 1);
    cr_assert_eq(scene.code, RPCRT_FAILED_PRECONDITION);
    bed_echo(scene.call, 1);
    rpcrt_call_free(scene.call);
    rpcrt_channel_free(scene.channel);
    bed_close(&bed);
}

/* The thread that reports the first deadline is the one that watches all. */
Test(callback, that_waits_does_not_stop_deadlines, .timeout = 60)
{
    struct rpcrt_channel *first = bed_channel("inproc://nobody", NULL);
    struct scene scene = {.channel = bed_channel("inproc://nobody", NULL)};

    scene.call = patient_call(scene.channel, 10);
    for (unsigned i = 1; i <= 3; i++) {
        probe_echo_start(patient_call(first, 10), &request, call_other, &scene);
        bed_await(&scene.n_over, i);
        cr_assert_eq(scene.code, RPCRT_DEADLINE_EXCEEDED);
    }
    rpcrt_call_free(scene.call);
    rpcrt_channel_free(scene.channel);
    rpcrt_channel_free(first);
    expect_all_freed();
}

/* -- calls that end together ----------------------------------------------- */

static void
free_other(struct rpcrt_call *call, void *arg)
{
    struct scene *scene = arg;

    (void)call;
    rpcrt_call_free(scene->call);
    rpcrt_queue_free(scene->queue);
    atomic_fetch_add(&scene->n_over, 1);
}

Test(callback, may_free_a_call_that_ended_with_its_own, .timeout = 60)
{
    struct rpcrt_channel *channel = bed_channel("inproc://nobody", NULL);
    CALL_OF(call, patient_call(channel, RPCRT_NO_DEADLINE));
    struct scene scene = {.call = patient_call(channel, RPCRT_NO_DEADLINE)};

    probe_echo_start(call, &request, free_other, &scene);
    probe_echo_start(scene.call, &request, NULL, NULL);
    rpcrt_channel_free(channel);
    cr_assert_eq(atomic_load(&scene.n_over), 1);
}

Test(callback, is_told_not_to_free_a_queue_that_it_holds_up, .timeout = 60,
     .init = cr_redirect_stderr)
{
    struct rpcrt_channel *channel = bed_channel("inproc://nobody", NULL);
    struct rpcrt_call *call = patient_call(channel, RPCRT_NO_DEADLINE);
    struct rpcrt_call *queued = patient_call(channel, RPCRT_NO_DEADLINE);
    struct scene scene = {.call = NULL};

    cr_assert_eq(rpcrt_queue_new(&scene.queue), RPCRT_OK);
    probe_echo_start(call, &request, free_other, &scene);
    probe_echo_start(queued, &request, rpcrt_queue_done, scene.queue);
    rpcrt_channel_free(channel);
    cr_assert_eq(rpcrt_queue_next(scene.queue), queued);
    rpcrt_queue_free(scene.queue);
    rpcrt_call_free(queued);
    rpcrt_call_free(call);
    cr_assert_stderr_eq_str("rpcrt: rpcrt_queue_free() can't wait in a "
                            "completion: the queue stays\n");
}

Test(callback, of_a_stream_may_free_its_call, .timeout = 60)
{
    struct scene scene = {.call = NULL};

    CHANNEL(channel, "inproc://nobody", NULL);
    scene.call = patient_call(channel, 10);
    rpcrt_call_on_event(scene.call, free_other, &scene);
    probe_chat_open(scene.call);
    bed_await(&scene.n_over, 1);
}

/* -- freeing a server ------------------------------------------------------ */

struct host {
    struct rpcrt_server *server;
    struct rpcrt_ctx *ctx;
    atomic_uint n_begun;
    atomic_uint n_told;
};

static void
count_advice(void *arg, enum rpcrt_log_level level, const char *line)
{
    struct host *host = arg;

    if (level == RPCRT_LOG_ERROR && strstr(line, "rpcrt_server_stop()")) {
        atomic_fetch_add(&host->n_told, 1);
    }
}

static enum rpcrt_code
free_in_handler(void *self, struct rpcrt_ctx *ctx,
                const Probe__V1__EchoRequest *asked,
                Probe__V1__EchoReply *reply)
{
    (void)ctx, (void)asked, (void)reply;
    rpcrt_server_free(((struct host *)self)->server);
    return RPCRT_OK;
}

static void
free_on_cancel(void *arg)
{
    struct host *host = arg;

    rpcrt_server_free(host->server);
    rpcrt_ctx_finish(host->ctx, RPCRT_CANCELLED);
}

static enum rpcrt_code
await_cancel(void *self, struct rpcrt_ctx *ctx,
             const Probe__V1__EchoRequest *asked, Probe__V1__EchoReply *reply)
{
    struct host *host = self;

    (void)asked, (void)reply;
    host->ctx = ctx;
    rpcrt_ctx_on_cancel(ctx, free_on_cancel, host);
    atomic_fetch_add(&host->n_begun, 1);
    return RPCRT_LATER;
}

static void
free_in_page(void *arg, struct rpcrt_http_request *page)
{
    (void)page;
    rpcrt_server_free(((struct host *)arg)->server);
}

static void
host_make(struct host *host)
{
    static const struct probe_service service = {.echo = free_in_handler,
                                                 .hang = await_cancel};
    const struct rpcrt_server_options options = {.log = count_advice,
                                                 .log_arg = host};

    cr_assert_eq(rpcrt_server_new(&options, &host->server), RPCRT_OK);
    cr_assert_eq(probe_serve(host->server, &service, host), RPCRT_OK);
}

/* Echo does not block, so it runs on the transport's thread. */
Test(callback, of_a_call_is_told_not_to_free_its_server, .timeout = 60)
{
    struct host host = {.server = NULL};
    struct rpcrt_channel *channel = bed_channel("inproc://host", NULL);
    struct rpcrt_call *call = bed_call(channel, BED_TIMEOUT_MS);
    const Probe__V1__EchoReply *reply;

    host_make(&host);
    cr_assert_eq(rpcrt_server_listen(host.server, "inproc://host", NULL),
                 RPCRT_OK);
    expect_ok(call, probe_echo(call, &request, &reply));
    cr_assert_eq(atomic_load(&host.n_told), 1);
    probe_hang_start(call, &request, NULL, NULL);
    bed_await(&host.n_begun, 1);
    rpcrt_call_free(call);
    bed_await(&host.n_told, 2);
    rpcrt_channel_free(channel);
    rpcrt_server_free(host.server);
}

Test(callback, of_a_page_is_told_not_to_free_its_server, .timeout = 60)
{
    static const char get[] = "GET /end HTTP/1.1\r\nHost: localhost\r\n\r\n";
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct host host = {.server = NULL};
    int fd = socket(AF_INET, SOCK_STREAM, 0);

    host_make(&host);
    cr_assert_eq(rpcrt_http_enable(host.server, NULL), RPCRT_OK);
    cr_assert_eq(rpcrt_http_add_page(host.server, "/end", RPCRT_HTTP_PUBLIC,
                                     free_in_page, &host),
                 RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(host.server, "http://127.0.0.1:0", NULL),
                 RPCRT_OK);
    address.sin_port = htons((uint16_t)strtoul(
        strrchr(rpcrt_server_address(host.server, 0), ':') + 1, NULL, 10));
    cr_assert_eq(connect(fd, (struct sockaddr *)&address, sizeof address), 0);
    cr_assert_eq(write(fd, get, sizeof get - 1), (ssize_t)sizeof get - 1);
    bed_await(&host.n_told, 1);
    (void)close(fd);
    rpcrt_server_free(host.server);
}

/* -- signals --------------------------------------------------------------- */

static _Atomic(struct rpcrt_call *) interrupted;

static void
on_alarm(int number)
{
    (void)number;
    rpcrt_call_cancel_from_signal(atomic_load(&interrupted));
}

/* The signals hit the thread anywhere, also while it holds the channel's lock. The
 * call stays to the end: a last one may still be under way. */
Test(callback, of_a_signal_may_cancel_a_call, .timeout = 60)
{
    const struct sigaction action = {.sa_handler = on_alarm,
                                     .sa_flags = SA_RESTART};
    const struct itimerval often = {{.tv_usec = 500}, {.tv_usec = 500}};
    const struct itimerval never = {{0}, {0}};
    const Probe__V1__EchoReply *reply;
    struct rpcrt_call *call;

    BED(bed, "ipc", NULL, NULL);
    call = bed_call(bed.channel, BED_TIMEOUT_MS);
    bed_echo(call, 1);
    atomic_store(&interrupted, call);
    cr_assert_eq(sigaction(SIGALRM, &action, NULL), 0);
    cr_assert_eq(setitimer(ITIMER_REAL, &often, NULL), 0);
    for (unsigned i = 0; i < 100; i++) {
        enum rpcrt_code code = probe_hang(call, &request, &reply);

        if (code != RPCRT_CANCELLED) {
            cr_assert_fail("%s", rpcrt_call_message(call));
        }
    }
    cr_assert_eq(setitimer(ITIMER_REAL, &never, NULL), 0);
}

Test(callback, of_a_signal_does_not_cancel_the_next_call, .timeout = 60)
{
    BED(bed, "ipc", NULL, NULL);
    CALL(call, bed.channel);
    rpcrt_call_cancel_from_signal(call);
    bed_echo(call, 1);
}
