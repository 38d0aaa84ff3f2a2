/*
 * The daemon of motd.h in a poll() loop.
 */
#include "motd.h"

#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/signalfd.h>
#include <sys/timerfd.h>
#include <unistd.h>

enum { SERVER, QUEUE, TIMER, SIGNALS, N_FDS };

static int
open_timer(void)
{
    const struct itimerspec each_second = {{.tv_sec = 1}, {.tv_sec = 1}};
    int fd = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);

    return fd >= 0 && timerfd_settime(fd, 0, &each_second, nullptr) == 0 ? fd
                                                                         : -1;
}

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

/* Consume the event of a timer or a signal, if there is one. */
static bool
has_fired(const struct pollfd *fd)
{
    struct signalfd_siginfo event; /* large enough for the timer too */

    return fd->revents != 0 && read(fd->fd, &event, sizeof event) > 0;
}

static bool
run(struct motd *motd)
{
    struct pollfd fds[N_FDS] = {[SERVER] = {motd->server_fd, POLLIN, 0},
                                [QUEUE] = {motd->queue_fd, POLLIN, 0},
                                [TIMER] = {open_timer(), POLLIN, 0},
                                [SIGNALS] = {open_signals(), POLLIN, 0}};

    if (fds[TIMER].fd < 0 || fds[SIGNALS].fd < 0) {
        perror("motd");
        return false;
    }
    while (rpcrt_server_drain_result(motd->server) == RPCRT_LATER) {
        if (poll(fds, N_FDS, -1) < 0) {
            continue;
        }
        if (fds[SERVER].revents != 0) {
            rpcrt_server_dispatch_for(motd->server, DISPATCH_MS);
        }
        if (fds[QUEUE].revents != 0) {
            rpcrt_queue_dispatch_for(motd->queue, DISPATCH_MS);
        }
        if (has_fired(&fds[TIMER])) {
            motd_tick(motd);
        }
        if (has_fired(&fds[SIGNALS])) {
            (void)rpcrt_server_drain_start(motd->server, DRAIN_MS);
        }
    }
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
