/*
 * Calls that a thread starts in the middle of a queue's batch are held, and
 * everything that must send them does. No timer helps, unless a test says so.
 */
#include "client/calls/hold.h"
#include "contract/rpc/venue.h"

#include <rpcrt/actor.h>
#include <rpcrt/health.h>
#include <rpcrt/otlp.h>
#include <sys/wait.h>
#include <unistd.h>

#define HOUR_MS 3600000u
#define BATCH 3

TestSuite(queue_held, .timeout = 60);

static const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;

struct holder {
    struct bed bed; /* carries nothing but `call` */
    struct rpcrt_queue *queue;
    struct rpcrt_call *batch[BATCH];
    struct rpcrt_call *call;
    atomic_uint n_held;
};

static void
holder_open(struct holder *holder, const char *transport)
{
    const struct rpcrt_channel_options options = {
        .keepalive_ms = HOUR_MS, .connect_timeout_ms = HOUR_MS};

    rpcrt__hold_ns = HOUR_MS * RPCRT__MS;
    *holder = (struct holder){.queue = bed_queue()};
    bed_open(&holder->bed, transport, NULL, &options);
    holder->call = bed_call(holder->bed.channel, RPCRT_NO_DEADLINE);
    bed_echo(holder->call, 0);
    for (size_t i = 0; i < BATCH; i++) {
        holder->batch[i] = bed_call(holder->bed.channel, RPCRT_NO_DEADLINE);
    }
}

static void
holder_close(struct holder *holder)
{
    for (size_t i = 0; i < BATCH; i++) {
        rpcrt_call_free(holder->batch[i]);
    }
    rpcrt_call_free(holder->call);
    rpcrt_queue_free(holder->queue);
    bed_close(&holder->bed);
}

#define HOLDER(...) OPEN(holder, __VA_ARGS__)

static bool
is_sent(struct rpcrt_call *call)
{
    bool sent;

    pthread_mutex_lock(&call->channel->lock);
    sent = call->attempt.written;
    pthread_mutex_unlock(&call->channel->lock);
    return sent;
}

/* Fill the queue with finished calls, and take the first. */
static void
begin_batch(struct holder *holder)
{
    cr_assert_eq(rpcrt_queue_wait_all(holder->queue, -1), RPCRT_OK);
    while (rpcrt_queue_next(holder->queue) != NULL) {
    }
    for (size_t i = 0; i < BATCH; i++) {
        probe_echo_start(holder->batch[i], &request, rpcrt_queue_done,
                         holder->queue);
        cr_assert_eq(rpcrt_queue_wait_all(holder->queue, -1), RPCRT_OK);
    }
    cr_assert_eq(rpcrt_queue_next(holder->queue), holder->batch[0]);
}

/* Make this thread hold a call. Traffic that remains from the batch would take
 * it along, so pause for longer each time that happens. */
static void
hold(struct holder *holder)
{
    uint32_t pause_ms = 5;

    do {
        begin_batch(holder);
        bed_sleep_ms(pause_ms *= 2);
        probe_count_start(holder->call, &request, rpcrt_queue_done,
                          holder->queue);
    } while (is_sent(holder->call));
    atomic_store(&holder->n_held, 1);
}

/* Wait for the held call to leave, without using any of rpcrt's waits. */
static void
await_sent(struct holder *holder)
{
    bed_await(&holder->n_held, 1);
    while (!is_sent(holder->call)) {
        bed_sleep_ms(1);
    }
}

/* -- batches --------------------------------------------------------------- */

/* Freeing a finished call doesn't cut the batch short. */
EACH_TRANSPORT(queue_held, calls_leave_when_the_batch_is_over, 60)
{
    const Probe__V1__CountReply *reply;

    HOLDER(holder, transport);
    do {
        hold(&holder);
        for (size_t i = 1; i < BATCH; i++) {
            cr_assert_eq(rpcrt_queue_next(holder.queue), holder.batch[i]);
            rpcrt_call_free(holder.batch[i]);
            holder.batch[i] = bed_call(holder.bed.channel, RPCRT_NO_DEADLINE);
        }
    } while (is_sent(holder.call));
    (void)rpcrt_queue_next(holder.queue);
    await_sent(&holder);
    expect_ok(holder.call, rpcrt_call_wait(holder.call, -1));
    expect_ok(holder.call, probe_count_take(holder.call, &reply));
}

Test(queue_held, a_batch_ends_even_if_the_queue_never_runs_empty)
{
    HOLDER(holder, "inproc");
    CHANNEL(other, holder.bed.address, NULL);
    CALL(stream, other);
    probe_chat_open(stream);
    hold(&holder);
    expect_ok(stream, rpcrt_queue_add_stream(holder.queue, stream));
    while (rpcrt_queue_next(holder.queue) != stream) {
    }
    await_sent(&holder);
}

static void
start_count(struct rpcrt_call *call, void *arg)
{
    struct holder *holder = arg;

    (void)call;
    probe_count_start(holder->call, &request, rpcrt_queue_done, holder->queue);
    atomic_store(&holder->n_held, !is_sent(holder->call));
}

/* This repeats until the call is held, as hold() does. */
Test(queue_held, a_batch_ends_with_the_budget_of_a_dispatch)
{
    uint32_t pause_ms = 5;

    HOLDER(holder, "inproc");
    rpcrt_call_on_ready(holder.batch[1], start_count, &holder);
    while (atomic_load(&holder.n_held) == 0) {
        begin_batch(&holder);
        bed_sleep_ms(pause_ms *= 2);
        cr_assert_null(rpcrt_queue_dispatch_for(holder.queue, 0));
    }
    await_sent(&holder);
}

static void *
start_call(void *arg)
{
    struct holder *holder = arg;

    probe_count_start(holder->call, &request, rpcrt_queue_done, holder->queue);
    atomic_store(&holder->n_held, 1);
    return NULL;
}

static void
on_a_thread(void *(*run)(void *arg), struct holder *holder)
{
    pthread_t thread;

    cr_assert_eq(pthread_create(&thread, NULL, run, holder), 0);
    cr_assert_eq(pthread_join(thread, NULL), 0);
}

Test(queue_held, a_lone_call_is_not_held)
{
    struct rpcrt_call *call;

    HOLDER(holder, "inproc");
    for (unsigned i = 0; i < 20; i++) {
        (void)start_call(&holder);
        await_sent(&holder);
        cr_assert_eq(rpcrt_queue_wait_any(holder.queue, -1, &call), RPCRT_OK);
    }
}

Test(queue_held, a_call_of_another_thread_is_not_held)
{
    HOLDER(holder, "inproc");
    for (unsigned i = 0; i < 20; i++) {
        begin_batch(&holder);
        on_a_thread(start_call, &holder);
        await_sent(&holder);
    }
}

/* -- threads, processes and freeing ---------------------------------------- */

static void *
start_in_batch(void *holder)
{
    begin_batch(holder);
    return start_call(holder);
}

Test(queue_held, the_timer_sends_the_calls_of_a_thread_that_has_exited)
{
    uint64_t usual_ns = rpcrt__hold_ns;

    HOLDER(holder, "inproc");
    rpcrt__hold_ns = usual_ns;
    for (unsigned i = 0; i < 20; i++) {
        on_a_thread(start_in_batch, &holder);
        await_sent(&holder);
    }
}

static void *
hold_and_send(void *arg)
{
    struct holder *holder = arg;

    probe_echo_start(rpcrt_queue_next(holder->queue), &request,
                     rpcrt_queue_done, holder->queue);
    rpcrt_queue_send_held();
    return NULL;
}

Test(queue_held, either_of_two_threads_sends_on_a_shared_channel)
{
    HOLDER(holder, "inproc");
    hold(&holder);
    on_a_thread(hold_and_send, &holder);
    await_sent(&holder);
}

Test(queue_held, a_forked_child_leaves_the_calls_to_its_parent)
{
    pid_t child;
    int status;

    HOLDER(holder, "ipc");
    hold(&holder);
    child = fork();
    if (child == 0) {
        bool written = holder.call->attempt.written;

        rpcrt_queue_send_held();
        _exit(holder.call->attempt.written != written);
    }
    cr_assert_eq(waitpid(child, &status, 0), child);
    cr_assert_eq(status, 0);
    expect_ok(holder.call, rpcrt_call_wait(holder.call, -1));
    expect_ok(holder.call, rpcrt_call_code(holder.call));
}

EACH_TRANSPORT(queue_held, a_call_can_be_cancelled_or_freed, 60)
{
    HOLDER(holder, transport);
    do {
        hold(&holder);
        rpcrt_call_cancel(holder.call);
    } while (is_sent(holder.call));
    expect_code(holder.call, RPCRT_CANCELLED, rpcrt_call_code(holder.call));
    hold(&holder);
    rpcrt_call_free(holder.call);
    holder.call = NULL;
    cr_assert_eq(rpcrt_queue_size(holder.queue), BATCH - 1);
    bed_echo(holder.batch[0], 10);
}

static void *
free_channel(void *arg)
{
    struct holder *holder = arg;

    rpcrt_channel_free(holder->bed.channel);
    holder->bed.channel = NULL;
    return NULL;
}

Test(queue_held, another_thread_may_free_the_channel)
{
    HOLDER(holder, "inproc");
    hold(&holder);
    on_a_thread(free_channel, &holder);
    rpcrt_queue_send_held();
    cr_assert(is_sent(holder.call) ||
              rpcrt_call_code(holder.call) == RPCRT_CANCELLED);
}

/* -- waits that end by themselves ------------------------------------------ */

#define expect_sends(holder, statement)                                        \
    do {                                                                       \
        hold(holder);                                                          \
        statement;                                                             \
        await_sent(holder);                                                    \
    } while (0)

Test(queue_held, calls_leave_before_a_wait_for_them)
{
    HOLDER(holder, "inproc");
    expect_sends(&holder, cr_assert_eq(rpcrt_queue_wait_all(holder.queue, -1),
                                       RPCRT_OK));
    expect_sends(&holder,
                 cr_assert_eq(rpcrt_call_wait(holder.call, -1), RPCRT_OK));
}

Test(queue_held, calls_leave_before_a_server_listens_drains_or_is_freed)
{
    struct rpcrt_server *server = bed_server(NULL);

    HOLDER(holder, "inproc");
    expect_sends(&holder, cr_assert_eq(rpcrt_server_listen(
                                           server, "inproc://held", NULL),
                                       RPCRT_OK));
    expect_sends(&holder, (void)rpcrt_server_drain(server, 0));
    expect_sends(&holder, rpcrt_server_free(server));
}

Test(queue_held, calls_leave_before_anything_else_is_freed_that_waits)
{
    struct rpcrt_actors_options options = {.name = "held",
                                           .server = bed_server(NULL)};
    struct rpcrt_actors *actors;
    struct rpcrt_health *health;
    struct rpcrt_otlp *otlp;

    HOLDER(holder, "inproc");
    VENUE(collector, &(struct venue_plan){
                         .http = true, .service = &(struct probe_service){0}});
    cr_assert_eq(rpcrt_actors_new(&options, &actors), RPCRT_OK);
    cr_assert_eq(rpcrt_health_new(&health), RPCRT_OK);
    cr_assert_eq(
        rpcrt_otlp_new(rpcrt_server_address(collector.server, 0), NULL, &otlp),
        RPCRT_OK);
    rpcrt_server_free(options.server);
    expect_sends(&holder, rpcrt_actors_free(actors));
    expect_sends(&holder, rpcrt_health_free(health));
    expect_sends(&holder, rpcrt_otlp_free(otlp));
    expect_sends(&holder, rpcrt_queue_free(bed_queue()));
    expect_sends(&holder,
                 rpcrt_channel_free(bed_channel(holder.bed.address, NULL)));
}

/* -- waits that end only when the held call has left ----------------------- */

struct waiter {
    struct holder holder;
    struct bed other;
    struct rpcrt_call *call;     /* on `other` */
    struct rpcrt_server *server; /* a third one */
    atomic_uint n_callbacks;
};

static void *
end_wait(void *arg)
{
    struct waiter *waiter = arg;

    await_sent(&waiter->holder);
    atomic_store(&waiter->other.probe.go_on, true);
    rpcrt_server_stop(waiter->server);
    return NULL;
}

static void
run_waiter(void (*wait)(struct waiter *waiter))
{
    struct waiter waiter = {.server = bed_server(NULL)};
    pthread_t thread;

    holder_open(&waiter.holder, "inproc");
    bed_open(&waiter.other, "ipc", NULL, NULL);
    waiter.call = bed_call(waiter.other.channel, RPCRT_NO_DEADLINE);
    bed_echo(waiter.call, 0);
    cr_assert_eq(pthread_create(&thread, NULL, end_wait, &waiter), 0);
    wait(&waiter);
    cr_assert_eq(pthread_join(thread, NULL), 0);
    rpcrt_call_free(waiter.call);
    rpcrt_server_free(waiter.server);
    bed_close(&waiter.other);
    holder_close(&waiter.holder);
}

#define WAIT_TEST(name)                                                        \
    static void wait_in_##name(struct waiter *waiter);                         \
    Test(queue_held, calls_leave_before_##name)                                \
    {                                                                          \
        run_waiter(wait_in_##name);                                            \
    }                                                                          \
    static void wait_in_##name(struct waiter *waiter)

static const Probe__V1__WaitRequest for_ever = {
    .base = PROTOBUF_C_MESSAGE_INIT(&probe__v1__wait_request__descriptor),
    .ms = HOUR_MS};

WAIT_TEST(a_blocking_call)
{
    const Probe__V1__EchoReply *reply;

    hold(&waiter->holder);
    expect_ok(waiter->call, probe_wait(waiter->call, &for_ever, &reply));
}

WAIT_TEST(a_future)
{
    const Probe__V1__EchoReply *reply;

    probe_wait_start(waiter->call, &for_ever, NULL, NULL);
    hold(&waiter->holder);
    expect_ok(waiter->call, probe_wait_take(waiter->call, &reply));
}

WAIT_TEST(another_queue)
{
    struct rpcrt_call *call;

    QUEUE(queue);
    probe_wait_start(waiter->call, &for_ever, rpcrt_queue_done, queue);
    hold(&waiter->holder);
    cr_assert_eq(rpcrt_queue_wait_any(queue, -1, &call), RPCRT_OK);
}

/* Open a stream whose handler stands still and then ends it, and hold a call. */
static void
hold_beside_stream(struct waiter *waiter)
{
    Probe__V1__Step step = PROBE__V1__STEP__INIT;

    step.stand = true;
    step.stop = true;
    probe_chat_open(waiter->call);
    cr_assert(probe_chat_send(waiter->call, &step));
    hold(&waiter->holder);
}

WAIT_TEST(next)
{
    const Probe__V1__EchoReply *reply;

    hold_beside_stream(waiter);
    cr_assert_not(probe_chat_next(waiter->call, &reply));
}

WAIT_TEST(wait_next)
{
    hold_beside_stream(waiter);
    expect_ok(waiter->call, rpcrt_call_wait_next(waiter->call, -1));
}

WAIT_TEST(finish)
{
    hold_beside_stream(waiter);
    expect_ok(waiter->call, probe_chat_finish(waiter->call));
}

WAIT_TEST(a_full_window)
{
    Probe__V1__Step step = PROBE__V1__STEP__INIT;

    step.payload = (ProtobufCBinaryData){65536, probe_pattern(0)};
    hold_beside_stream(waiter);
    while (probe_chat_send(waiter->call, &step)) {
    }
}

static void
linger(struct rpcrt_call *call, void *arg)
{
    struct waiter *waiter = arg;

    (void)call;
    atomic_store(&waiter->n_callbacks, 1);
    await_sent(&waiter->holder);
}

WAIT_TEST(freeing_a_call_in_its_callback)
{
    hold(&waiter->holder);
    CALL(call, waiter->other.channel);
    probe_echo_start(call, &request, linger, waiter);
    bed_await(&waiter->n_callbacks, 1);
}

WAIT_TEST(removing_a_running_callback)
{
    hold(&waiter->holder);
    rpcrt_call_on_event(waiter->call, linger, waiter);
    probe_missing_chat_open(waiter->call);
    bed_await(&waiter->n_callbacks, 1);
    rpcrt_call_on_event(waiter->call, NULL, NULL);
}

WAIT_TEST(running_a_server)
{
    cr_assert_eq(rpcrt_server_listen(waiter->server, "inproc://held", NULL),
                 RPCRT_OK);
    hold(&waiter->holder);
    cr_assert_eq(rpcrt_server_run(waiter->server), 0);
}

WAIT_TEST(running_an_event_loop)
{
    int fd;

    cr_assert_eq(rpcrt_server_fd(waiter->server, &fd), RPCRT_OK);
    wait_in_running_a_server(waiter);
}

/* -- waits in handlers ----------------------------------------------------- */

static struct holder *handlers_holder;

static enum rpcrt_code
hold_and_receive(void *self, struct rpcrt_ctx *ctx)
{
    const Probe__V1__Step *step;

    (void)self;
    hold(handlers_holder);
    return probe_chat_receive(ctx, &step);
}

static enum rpcrt_code
hold_and_sleep(void *self, struct rpcrt_ctx *ctx)
{
    int left_ms = HOUR_MS;

    (void)self;
    hold(handlers_holder);
    return rpcrt_ctx_wait_ms(ctx, NULL, NULL, &left_ms);
}

static void
expect_handler_sends(enum venue_mode mode, const struct probe_service *service)
{
    HOLDER(holder, "inproc");
    handlers_holder = &holder;
    VENUE(venue, &(struct venue_plan){.mode = mode, .service = service});
    CALL(call, venue.channel);
    probe_chat_open(call);
    await_sent(&holder);
}

Test(queue_held, calls_leave_before_a_handler_waits)
{
    static const struct probe_service receives = {.chat = hold_and_receive};
    static const struct probe_service sleeps = {.chat = hold_and_sleep};

    expect_handler_sends(VENUE_WORKERS, &receives);
    expect_handler_sends(VENUE_LOOP, &receives);
    expect_handler_sends(VENUE_WORKERS, &sleeps);
}
