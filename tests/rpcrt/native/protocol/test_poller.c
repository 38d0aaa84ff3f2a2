/*
 * A thread that waits for a lone call reads the connection itself. It may hold
 * the program's locks, so it must run no other call's callback.
 */
#include "support/probe.h"

#include <pthread.h>

#define ROUNDS 20u

struct meeting {
    struct bed *bed;
    pthread_t waiter;
    unsigned round;
    atomic_uint n_done;
    atomic_uint n_on_waiter;
};

static void
on_done(struct rpcrt_call *call, void *arg)
{
    struct meeting *meeting = arg;

    (void)call;
    meeting->n_on_waiter += pthread_equal(pthread_self(), meeting->waiter) != 0;
    meeting->n_done++;
}

/* Make a call with a callback while the other thread waits, and then end its wait. */
static void *
other_run(void *arg)
{
    static const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    struct meeting *meeting = arg;

    CALL(call, meeting->bed->channel);
    bed_await(&meeting->bed->probe.n_waiting, meeting->round);
    probe_echo_start(call, &request, on_done, meeting);
    bed_await(&meeting->n_done, meeting->round);
    meeting->bed->probe.go_on = true;
    return NULL;
}

Test(poller, runs_no_callback_of_another_call, .timeout = 60)
{
    Probe__V1__WaitRequest request = PROBE__V1__WAIT_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;

    BED(bed, "tcp", NULL, NULL);
    CALL(call, bed.channel);
    struct meeting meeting = {.bed = &bed, .waiter = pthread_self()};

    request.ms = 60000;
    for (meeting.round = 1; meeting.round <= ROUNDS; meeting.round++) {
        pthread_t other;

        bed_echo(call, 1);
        bed.probe.go_on = false;
        cr_assert_eq(pthread_create(&other, NULL, other_run, &meeting), 0);
        expect_ok(call, probe_wait(call, &request, &reply));
        cr_assert_eq(pthread_join(other, NULL), 0);
    }
    cr_assert_eq(meeting.n_on_waiter, 0);
}
