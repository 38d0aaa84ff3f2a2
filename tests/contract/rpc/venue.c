#include "venue.h"

#include <poll.h>
#include <rpcrt/http.h>
#include <stdio.h>
#include <stdlib.h>

static void *
loop_main(void *arg)
{
    struct venue *venue = arg;
    struct pollfd some = {.events = POLLIN};

    cr_assert_eq(rpcrt_server_fd(venue->server, &some.fd), RPCRT_OK);
    while (!atomic_load(&venue->closing)) {
        if (poll(&some, 1, 10) > 0) {
            rpcrt_server_dispatch(venue->server);
        }
    }
    return NULL;
}

void
venue_loop_start(struct venue *venue)
{
    pthread_attr_t attr;

    cr_assert_eq(pthread_attr_init(&attr), 0);
    if (venue->plan.stack_size > 0) {
        /* Its own, or it may get the larger one of a thread that has ended. */
        venue->stack = aligned_alloc(65536, venue->plan.stack_size);
        cr_assert_not_null(venue->stack);
        cr_assert_eq(
            pthread_attr_setstack(&attr, venue->stack, venue->plan.stack_size),
            0);
    }
    cr_assert_eq(pthread_create(&venue->loop, &attr, loop_main, venue), 0);
    (void)pthread_attr_destroy(&attr);
}

void
venue_open(struct venue *venue, const struct venue_plan *plan)
{
    static const char *const streams[] = {
        "/probe.v1.Probe/Pour", "/probe.v1.Probe/Sum", "/probe.v1.Probe/Chat"};
    int fd;

    *venue = (struct venue){.plan = *plan};
    cr_assert_eq(rpcrt_server_new(&plan->options, &venue->server), RPCRT_OK);
    cr_assert_eq(probe_serve(venue->server, plan->service, NULL), RPCRT_OK);
    for (size_t i = 0; plan->mode == VENUE_NONBLOCKING && i < 3; i++) {
        cr_assert_eq(
            rpcrt_server_set_blocking(venue->server, streams[i], false),
            RPCRT_OK);
    }
    if (plan->mode == VENUE_LOOP) {
        cr_assert_eq(rpcrt_server_fd(venue->server, &fd), RPCRT_OK);
    }
    if (plan->before_listening != NULL) {
        plan->before_listening(venue->server);
    }
    if (plan->http) {
        cr_assert_eq(rpcrt_http_enable(venue->server, NULL), RPCRT_OK);
        cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
    }
    cr_assert_eq(rpcrt_server_listen(venue->server,
                                     plan->http ? "http://127.0.0.1:0"
                                                : "tcp://127.0.0.1:0",
                                     NULL),
                 RPCRT_OK, "%s", rpcrt_last_error());
    (void)snprintf(venue->address, sizeof venue->address, "%s%s",
                   plan->http ? "grpc" : "tcp",
                   strstr(rpcrt_server_address(venue->server, 0), "://"));
    venue->channel = bed_channel(venue->address, NULL);
    if (plan->mode == VENUE_LOOP && !plan->loop_waits) {
        venue_loop_start(venue);
    }
}

void
venue_close(struct venue *venue)
{
    rpcrt_channel_free(venue->channel);
    if (venue->plan.mode == VENUE_LOOP) {
        atomic_store(&venue->closing, true);
        cr_assert_eq(pthread_join(venue->loop, NULL), 0);
    }
    rpcrt_server_free(venue->server);
    free(venue->stack);
}
