/*
 * The daemon of motd.h in a libuv loop.
 */
#include "motd.h"

#include <stdio.h>
#include <stdlib.h>
#include <uv.h>

static void
close_handle(uv_handle_t *handle, void *)
{
    uv_close(handle, nullptr);
}

static void
on_server(uv_poll_t *handle, int, int)
{
    struct motd *motd = handle->loop->data;

    rpcrt_server_dispatch_for(motd->server, DISPATCH_MS);
    if (rpcrt_server_drain_result(motd->server) != RPCRT_LATER) {
        /* uv_run() then returns. */
        uv_walk(handle->loop, close_handle, nullptr);
    }
}

static void
on_queue(uv_poll_t *handle, int, int)
{
    struct motd *motd = handle->loop->data;

    rpcrt_queue_dispatch_for(motd->queue, DISPATCH_MS);
}

static void
on_timer(uv_timer_t *handle)
{
    motd_tick(handle->loop->data);
}

static void
on_signal(uv_signal_t *handle, int)
{
    struct motd *motd = handle->loop->data;

    (void)rpcrt_server_drain_start(motd->server, DRAIN_MS);
}

static void
check(int error)
{
    if (error < 0) {
        fprintf(stderr, "motd: libuv: %s\n", uv_strerror(error));
        exit(1);
    }
}

static bool
run(struct motd *motd)
{
    uv_loop_t loop;
    uv_poll_t server, queue;
    uv_timer_t timer;
    uv_signal_t sigterm, sigint;

    check(uv_loop_init(&loop));
    loop.data = motd;
    check(uv_poll_init(&loop, &server, motd->server_fd));
    check(uv_poll_start(&server, UV_READABLE, on_server));
    check(uv_poll_init(&loop, &queue, motd->queue_fd));
    check(uv_poll_start(&queue, UV_READABLE, on_queue));
    check(uv_timer_init(&loop, &timer));
    check(uv_timer_start(&timer, on_timer, 1000, 1000));
    check(uv_signal_init(&loop, &sigterm));
    check(uv_signal_start(&sigterm, on_signal, SIGTERM));
    check(uv_signal_init(&loop, &sigint));
    check(uv_signal_start(&sigint, on_signal, SIGINT));
    uv_run(&loop, UV_RUN_DEFAULT);
    check(uv_loop_close(&loop));
    return rpcrt_server_drain_result(motd->server) == RPCRT_OK;
}

int
main(int argc, char **argv)
{
    struct motd motd;
    bool ok;

    if (!motd_open(&motd, argc, argv)) {
        return 1;
    }
    ok = run(&motd);
    motd_close(&motd);
    return ok ? 0 : 1;
}
