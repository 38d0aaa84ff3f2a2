/*
 * Run handlers in a poll() loop, and finish their calls at SIGTERM. etcd_daemon/ also makes calls
 * from its loop. See rpcrt/docs/event-loop.md.
 */
#include "hello.server.h"
#include <poll.h>
#include <rpcrt/reflection.h>
#include <rpcrt/rpcrt.h>
#include <signal.h>
#include <stdio.h>
#include <sys/signalfd.h>

static enum rpcrt_code
greet(void *, struct rpcrt_ctx *ctx, const Hello__GreetRequest *request,
      Hello__GreetReply *reply)
{
    static unsigned count; /* needs no lock, as all handlers share one thread */

    reply->text =
        rpcrt_ctx_format(ctx, "%s is number %u", request->name, ++count);
    return reply->text != nullptr ? RPCRT_OK : rpcrt_ctx_no_memory(ctx);
}

/* Return a descriptor that becomes readable at SIGTERM or SIGINT, or -1. */
static int
open_signals(void)
{
    sigset_t signals;

    sigemptyset(&signals);
    sigaddset(&signals, SIGTERM);
    sigaddset(&signals, SIGINT);
    sigprocmask(SIG_BLOCK, &signals, nullptr);
    return signalfd(-1, &signals, SFD_CLOEXEC);
}

static void
run(struct rpcrt_server *server, int server_fd, int signal_fd)
{
    struct pollfd fds[] = {{server_fd, POLLIN, 0}, {signal_fd, POLLIN, 0}};

    while (rpcrt_server_drain_result(server) == RPCRT_LATER) {
        if (poll(fds, 2, -1) < 0) {
            continue;
        }
        if (fds[0].revents != 0) {
            rpcrt_server_dispatch_for(server, 5);
        }
        if (fds[1].revents != 0) {
            fds[1].fd = -1; /* one signal is enough */
            (void)rpcrt_server_drain_start(server, 10000);
        }
    }
}

int
main(void)
{
    static const struct hello_service service = {.greet = greet};
    struct rpcrt_server *server = nullptr;
    int signal_fd = open_signals();
    int failed = 1;
    int server_fd;

    if (signal_fd < 0) {
        perror("event_loop: signalfd");
        return 1;
    }
    if (rpcrt_server_new(nullptr, &server) != RPCRT_OK ||
        hello_serve(server, &service, nullptr) != RPCRT_OK ||
        rpcrt_reflection_serve(server) != RPCRT_OK ||
        rpcrt_server_fd(server, &server_fd) != RPCRT_OK ||
        rpcrt_server_listen(server, "tcp://127.0.0.1:0", nullptr) != RPCRT_OK) {
        fprintf(stderr, "event_loop: %s\n", rpcrt_last_error());
    } else {
        puts(rpcrt_server_address(server, 0));
        fflush(stdout);
        run(server, server_fd, signal_fd);
        failed = rpcrt_server_drain_result(server) != RPCRT_OK;
    }
    rpcrt_server_free(server);
    return failed;
}
