/*
 * Streams in a completion queue.
 */
#include "support/faulty_alloc.h"
#include "support/probe.h"

#include <poll.h>
#include <pthread.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

TestSuite(queue_stream, .timeout = 60);

/* Open a stream of `n` messages, which stays open if `n` is 0, in a queue. */
static void
pour(struct rpcrt_queue *queue, struct rpcrt_call *call, uint32_t n,
     uint32_t size)
{
    Probe__V1__Script script = PROBE__V1__SCRIPT__INIT;
    Probe__V1__Step step = PROBE__V1__STEP__INIT;
    Probe__V1__Step *steps[] = {&step};

    step.n_replies = n;
    step.reply_size = size;
    step.stand = n == 0;
    script.n_steps = 1;
    script.steps = steps;
    probe_pour_open(call, &script);
    expect_ok(call, rpcrt_queue_add_stream(queue, call));
}

static bool
is_readable(struct rpcrt_call *call)
{
    return rpcrt_call_wait_next(call, RPCRT_NO_WAIT) == RPCRT_OK;
}

/* Read and count one message of Pour, or finish it, as a program would. */
static void
read_one(struct rpcrt_call *call, unsigned *n_read)
{
    const Probe__V1__EchoReply *reply;

    if (!is_readable(call)) {
        return;
    }
    if (probe_pour_next(call, &reply)) {
        cr_assert(probe_is_pattern(reply->payload, *n_read));
        ++*n_read;
    } else {
        enum rpcrt_code code = probe_pour_finish(call);

        cr_assert_eq(code, rpcrt_call_code(call));
    }
}

/* Read until the queue is empty. Returns the number of messages. */
static unsigned
read_all(struct rpcrt_queue *queue)
{
    struct rpcrt_call *call;
    unsigned n_read = 0;

    while (rpcrt_queue_wait_any(queue, -1, &call) == RPCRT_OK) {
        read_one(call, &n_read);
    }
    cr_assert_eq(rpcrt_queue_size(queue), 0);
    return n_read;
}

static void
await_event(struct rpcrt_queue *queue, const struct rpcrt_call *expected)
{
    struct rpcrt_call *call;

    cr_assert_eq(rpcrt_queue_wait_any(queue, -1, &call), RPCRT_OK);
    cr_assert_eq(call, expected);
}

static void
await_readable(struct rpcrt_queue *queue, struct rpcrt_call *call)
{
    do {
        await_event(queue, call);
    } while (!is_readable(call));
}

static void
expect_empty(struct rpcrt_queue *queue)
{
    struct pollfd ready = {.events = POLLIN};
    struct rpcrt_call *call;

    cr_assert_eq(rpcrt_queue_fd(queue, &ready.fd), RPCRT_OK);
    cr_assert_eq(poll(&ready, 1, 0), 0);
    cr_assert_eq(rpcrt_queue_size(queue), 0);
    cr_assert_eq(rpcrt_queue_wait_any(queue, 0, &call), RPCRT_NOT_FOUND);
}

/* -- reading and writing --------------------------------------------------- */

/* Each stream carries several windows. */
EACH_TRANSPORT(queue_stream, loses_no_event_if_polling_is_edge_triggered, 60)
{
    const struct rpcrt_channel_options options = {.stream_window = 4096};
    struct epoll_event event = {.events = EPOLLIN | EPOLLET};
    int epoll = epoll_create1(EPOLL_CLOEXEC);
    unsigned n_read[4] = {0};
    struct rpcrt_call *call;
    int fd;

    BED(bed, transport, NULL, &options);
    QUEUE(queue);
    CALL_ARRAY(calls, 4);
    cr_assert_eq(rpcrt_queue_fd(queue, &fd), RPCRT_OK);
    cr_assert_eq(epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &event), 0);
    for (size_t i = 0; i < 4; i++) {
        calls[i] = bed_call(bed.channel, BED_TIMEOUT_MS);
        rpcrt_call_set_tag(calls[i], &n_read[i]);
        pour(queue, calls[i], 100, 500);
    }
    while (rpcrt_queue_size(queue) > 0) {
        (void)epoll_wait(epoll, &event, 1, -1);
        while ((call = rpcrt_queue_next(queue)) != NULL) {
            read_one(call, rpcrt_call_tag(call));
        }
    }
    for (size_t i = 0; i < 4; i++) {
        expect_ok(calls[i], rpcrt_call_code(calls[i]));
        cr_assert_eq(n_read[i], 100);
    }
    expect_empty(queue);
    (void)close(epoll);
}

EACH_TRANSPORT(queue_stream, comes_out_when_a_full_window_opens, 60)
{
    Probe__V1__Step step = PROBE__V1__STEP__INIT;
    const Probe__V1__SumReply *sum;
    uint64_t n_sent = 0;

    BED(bed, transport, NULL, NULL);
    QUEUE(queue);
    CALL(call, bed.channel);
    probe_sum_open(call);
    expect_ok(call, rpcrt_queue_add_stream(queue, call));
    await_event(queue, call);
    step.stand = true;
    while (rpcrt_call_writable(call) > 0) {
        step.payload = (ProtobufCBinaryData){16384, probe_pattern(n_sent++)};
        cr_assert(probe_sum_send(call, &step));
    }
    atomic_store(&bed.probe.go_on, true);
    do {
        await_event(queue, call);
        cr_assert_not(is_readable(call));
    } while (rpcrt_call_writable(call) == 0);
    probe_sum_close_send(call);
    await_readable(queue, call);
    expect_ok(call, probe_sum_finish(call, &sum));
    cr_assert_eq(sum->count, n_sent);
    expect_empty(queue);
}

EACH_TRANSPORT(queue_stream, converses_in_both_directions, 60)
{
    Probe__V1__Step step = PROBE__V1__STEP__INIT;
    const Probe__V1__EchoReply *reply;

    BED(bed, transport, NULL, NULL);
    QUEUE(queue);
    CALL(call, bed.channel);
    probe_chat_open(call);
    expect_ok(call, rpcrt_queue_add_stream(queue, call));
    for (unsigned i = 0; i < 10; i++) {
        step.payload = (ProtobufCBinaryData){10, probe_pattern(i)};
        cr_assert(probe_chat_send(call, &step));
        await_readable(queue, call);
        cr_assert(probe_chat_next(call, &reply));
        cr_assert(probe_is_pattern(reply->payload, i));
    }
    probe_chat_close_send(call);
    await_readable(queue, call);
    expect_ok(call, probe_chat_finish(call));
    expect_empty(queue);
}

/* A stream that isn't read stays out of the turns until it is. */
Test(queue_stream, takes_turns_with_streams_and_calls)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    unsigned n_read[2] = {0};

    BED(bed, "inproc", NULL, NULL);
    QUEUE(queue);
    CALL(unary, bed.channel);
    CALL_ARRAY(calls, 2);
    for (size_t i = 0; i < 2; i++) {
        calls[i] = bed_call(bed.channel, BED_TIMEOUT_MS);
        pour(queue, calls[i], 10, 1);
        expect_ok(calls[i], rpcrt_call_wait(calls[i], -1));
    }
    probe_echo_start(unary, &request, rpcrt_queue_done, queue);
    cr_assert_eq(rpcrt_queue_wait_all(queue, -1), RPCRT_OK);
    cr_assert_eq(rpcrt_queue_size(queue), 3);
    for (size_t i = 0; i < 10; i++) {
        cr_assert(i != 2 || rpcrt_queue_next(queue) == unary);
        cr_assert_eq(rpcrt_queue_next(queue), calls[i % 2]);
        read_one(calls[i % 2], &n_read[i % 2]);
    }
    cr_assert_eq(rpcrt_queue_next(queue), calls[0]);
    cr_assert_eq(rpcrt_queue_next(queue), calls[1]);
    cr_assert_null(rpcrt_queue_next(queue));
    read_one(calls[1], &n_read[1]);
    cr_assert_eq(rpcrt_queue_next(queue), calls[1]);
}

/* -- ending ---------------------------------------------------------------- */

/* Add a stream that stays open, and take its first event. */
static void
add_quiet(struct rpcrt_queue *queue, struct rpcrt_call *call)
{
    pour(queue, call, 0, 0);
    await_event(queue, call);
}

static void
expect_end(struct rpcrt_queue *queue, struct rpcrt_call *call,
           enum rpcrt_code code)
{
    cr_assert_eq(read_all(queue), 0);
    expect_code(call, code, rpcrt_call_code(call));
}

static void *
cancel_queue(void *queue)
{
    rpcrt_queue_cancel(queue);
    return NULL;
}

EACH_TRANSPORT(queue_stream, comes_out_however_it_ends, 60)
{
    pthread_t thread;

    BED(bed, transport, NULL, NULL);
    QUEUE(queue);
    CALL(call, bed.channel);
    CALL_OF(brief, bed_call(bed.channel, 20));
    add_quiet(queue, call);
    rpcrt_call_cancel(call);
    expect_end(queue, call, RPCRT_CANCELLED);

    add_quiet(queue, call);
    cr_assert_eq(pthread_create(&thread, NULL, cancel_queue, queue), 0);
    expect_end(queue, call, RPCRT_CANCELLED);
    cr_assert_eq(pthread_join(thread, NULL), 0);

    pour(queue, brief, 0, 0);
    expect_end(queue, brief, RPCRT_DEADLINE_EXCEEDED);

    add_quiet(queue, call);
    rpcrt_channel_free(bed.channel);
    bed.channel = NULL;
    expect_end(queue, call, RPCRT_CANCELLED);

    pour(queue, call, 1, 1); /* has failed before it is added */
    expect_end(queue, call, RPCRT_CANCELLED);
}

EACH_TRANSPORT(queue_stream, leaves_when_its_call_is_reused_or_freed, 60)
{
    BED(bed, transport, NULL, NULL);
    QUEUE(queue);
    for (unsigned i = 0; i < 8; i++) {
        struct rpcrt_call *call = bed_call(bed.channel, BED_TIMEOUT_MS);

        pour(queue, call, i & 1 ? 20 : 0, 10);
        if (i & 2) {
            await_event(queue, call);
        }
        if (i & 4) {
            bed_echo(call, 10);
            expect_empty(queue);
            pour(queue, call, 3, 10);
            cr_assert_eq(read_all(queue), 3);
        }
        rpcrt_call_free(call);
        expect_empty(queue);
    }
}

Test(queue_stream, is_cancelled_when_its_queue_is_freed)
{
    struct rpcrt_queue *queue = bed_queue();
    struct rpcrt_call *none;

    BED(bed, "inproc", NULL, NULL);
    CALL(call, bed.channel);
    QUEUE(other);
    add_quiet(queue, call);
    cr_assert_eq(rpcrt_queue_wait_any(queue, 0, &none),
                 RPCRT_DEADLINE_EXCEEDED);
    rpcrt_queue_free(queue);
    expect_ok(call, rpcrt_queue_add_stream(other, call));
    expect_end(other, call, RPCRT_CANCELLED);
}

static void
expect_rejected(struct rpcrt_queue *queue, struct rpcrt_call *call,
                const char *why)
{
    expect_code(call, RPCRT_FAILED_PRECONDITION,
                rpcrt_queue_add_stream(queue, call));
    cr_assert_not_null(strstr(rpcrt_call_message(call), why));
}

Test(queue_stream, is_unharmed_by_misuse)
{
    BED(bed, "inproc", NULL, NULL);
    QUEUE(queue);
    QUEUE(other);
    CALL(call, bed.channel);
    expect_rejected(queue, call, "call x_open() before");
    pour(queue, call, 3, 1);
    expect_rejected(queue, call, "already in a queue");
    expect_rejected(other, call, "already in a queue");
    expect_rejected(NULL, call, "no completion queue");
    rpcrt_queue_done(call, queue);
    cr_assert_eq(read_all(queue), 3);
    expect_ok(call, rpcrt_call_code(call));
    expect_empty(other);
}

/* Read a stream while allocation `n` fails. Returns false if there are fewer. */
static bool
read_without_memory(uint64_t n)
{
    unsigned n_read;
    bool failed;

    BED(bed, "inproc", NULL, NULL);
    QUEUE(queue);
    CALL(call, bed.channel);
    bed_echo(call, 0);
    faulty_alloc_fail_at(n);
    pour(queue, call, 3, 5000);
    n_read = read_all(queue);
    failed = faulty_alloc_failed();
    faulty_alloc_fail_at(FAULTY_ALLOC_NEVER);
    cr_assert(rpcrt_call_code(call) == RPCRT_OK ? n_read == 3 : failed);
    return failed;
}

Test(queue_stream, ends_whichever_allocation_fails)
{
    uint64_t n = 0;

    faulty_alloc_install();
    while (read_without_memory(n)) {
        cr_assert_eq(faulty_alloc_live(), 0, "allocation %u", (unsigned)n);
        n++;
    }
    cr_assert_gt(n, 0);
    faulty_alloc_remove();
}
