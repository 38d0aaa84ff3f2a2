#include "loop.h"

#include <errno.h>
#include <rpcrt/http.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <unistd.h>

enum source { FROM_SERVER, FROM_QUEUE };

static void
watch(struct loop *loop, int fd, enum source source)
{
    struct epoll_event event = {.events = EPOLLIN | EPOLLET,
                                .data.u32 = source};

    cr_assert_eq(epoll_ctl(loop->epoll_fd, EPOLL_CTL_ADD, fd, &event), 0);
}

void
loop_open(struct loop *loop, const struct loop_plan *plan)
{
    char address[RPCRT_ADDRESS_SIZE];
    int fd;

    *loop = (struct loop){.server = bed_server(&plan->options),
                          .queue = bed_queue(),
                          .epoll_fd = epoll_create1(EPOLL_CLOEXEC)};
    cr_assert_eq(probe_serve(loop->server, plan->service, loop), RPCRT_OK);
    cr_assert_eq(rpcrt_server_fd(loop->server, &fd), RPCRT_OK);
    watch(loop, fd, FROM_SERVER);
    cr_assert_eq(rpcrt_queue_fd(loop->queue, &fd), RPCRT_OK);
    watch(loop, fd, FROM_QUEUE);
    if (plan->http) {
        cr_assert_eq(rpcrt_http_enable(loop->server, NULL), RPCRT_OK);
        cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
    }
    if (plan->before_listening != NULL) {
        plan->before_listening(loop->server);
    }
    cr_assert_eq(rpcrt_server_listen(loop->server,
                                     plan->http ? "http://127.0.0.1:0"
                                                : "tcp://127.0.0.1:0",
                                     NULL),
                 RPCRT_OK, "%s", rpcrt_last_error());
    (void)snprintf(address, sizeof address, "%s%s", plan->http ? "grpc" : "tcp",
                   strstr(rpcrt_server_address(loop->server, 0), "://"));
    loop->channel = bed_channel(address, NULL);
}

void
loop_close(struct loop *loop)
{
    rpcrt_queue_free(loop->queue);
    rpcrt_channel_free(loop->channel);
    rpcrt_server_free(loop->server);
    (void)close(loop->epoll_fd);
}

static void
take_calls(struct loop *loop)
{
    struct rpcrt_call *call;

    while ((call = rpcrt_queue_next(loop->queue)) != NULL) {
        if (loop->on_call != NULL) {
            loop->on_call(call);
        }
    }
}

void
loop_turn(struct loop *loop)
{
    struct epoll_event events[2];
    int n = epoll_wait(loop->epoll_fd, events, 2, BED_TIMEOUT_MS);

    if (n == 0 || (n < 0 && errno != EINTR)) {
        cr_assert_fail("nothing wakes the loop");
    }
    for (int i = 0; i < n; i++) {
        if (events[i].data.u32 == FROM_QUEUE) {
            take_calls(loop);
        } else if (loop->budget_ms < 0) {
            rpcrt_server_dispatch(loop->server);
        } else {
            rpcrt_server_dispatch_for(loop->server, (uint32_t)loop->budget_ms);
        }
    }
}

void
loop_await(struct loop *loop, struct rpcrt_call *call)
{
    LOOP_UNTIL(loop, rpcrt_call_wait_next(call, RPCRT_NO_WAIT) == RPCRT_OK);
}

enum rpcrt_code
loop_await_drain(struct loop *loop)
{
    LOOP_UNTIL(loop, rpcrt_server_drain_result(loop->server) != RPCRT_LATER);
    return rpcrt_server_drain_result(loop->server);
}

void
loop_await_arrivals(struct loop *loop, unsigned n)
{
    struct rpcrt_server_stats stats = {0};

    while (stats.calls_started < n) {
        bed_sleep_ms(1);
        rpcrt_server_get_stats(loop->server, &stats);
    }
}
