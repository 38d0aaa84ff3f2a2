#include "http/client/http_link.h"

#include "core/clock.h"
#include "core/thread.h"
#include "http/address.h"
#include <errno.h>
#include <sys/timerfd.h>
#include <unistd.h>

/* How long the error of a dial stands for further ones. */
#define PAUSE_NS (100 * RPCRT__MS)

static void *
run(void *arg)
{
    struct http_link *link = arg;
    const struct rpcrt__channel_end *end = link->arg;
    struct http_h1_dialer *dialer = &link->h1_calls.dialer;
    struct http_address parts;

    rpcrt__thread_name("rpcrt:connect");
    (void)http_address_split(link->address, &parts);
    (void)end->dial(parts.host, parts.port, dialer->stop, &end->dial_options,
                    &dialer->why, &dialer->fd);
    atomic_store(&dialer->is_done, true);
    http_loop_wake(link->loops, link->peer, RPCRT__WAKE_NO_FLAG);
    return NULL;
}

static void
stop_after(const struct http_h1_dialer *dialer, uint32_t ms)
{
    const struct itimerspec when = {
        .it_value = {(time_t)(ms / 1000), (long)(ms % 1000) * 1000000 + 1}};

    (void)timerfd_settime(dialer->stop, 0, &when, NULL);
}

static void
start(struct http_link *link)
{
    const struct rpcrt__channel_end *end = link->arg;
    struct http_h1_dialer *dialer = &link->h1_calls.dialer;

    dialer->fd = -1;
    dialer->stop = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
    (void)rpcrt__error_set(&dialer->why, RPCRT_RESOURCE_EXHAUSTED,
                           "no descriptor or thread for a further connection");
    if (dialer->stop < 0) {
        return;
    }
    pthread_mutex_lock(&link->lock);
    stop_after(dialer, dialer->is_aborted ? 0 : end->connect_timeout_ms);
    dialer->is_running =
        rpcrt__thread_start(&dialer->thread, run, link, RPCRT__THREAD_MANAGED);
    pthread_mutex_unlock(&link->lock);
    if (!dialer->is_running) {
        (void)close(dialer->stop);
    }
}

static void
join(struct http_link *link)
{
    struct http_h1_dialer *dialer = &link->h1_calls.dialer;

    (void)pthread_join(dialer->thread, NULL);
    pthread_mutex_lock(&link->lock);
    dialer->is_running = false;
    pthread_mutex_unlock(&link->lock);
    (void)close(dialer->stop);
    atomic_store(&dialer->is_done, false);
}

int
http_h1_dialer_take(struct http_link *link, struct rpcrt__error *ret_why)
{
    struct http_h1_dialer *dialer = &link->h1_calls.dialer;

    if (atomic_load(&dialer->is_done)) {
        join(link);
        dialer->failed_ns = dialer->fd < 0 ? rpcrt__now_ns() : 0;
        if (dialer->fd >= 0) {
            return dialer->fd;
        }
    } else if (!dialer->is_running &&
               (dialer->failed_ns == 0 ||
                rpcrt__now_ns() - dialer->failed_ns >= PAUSE_NS)) {
        start(link);
    }
    if (!dialer->is_running) {
        *ret_why = dialer->why;
    }
    errno = dialer->is_running ? EINPROGRESS : ECONNREFUSED;
    return -1;
}

void
http_h1_dialer_abort(struct http_h1_dialer *dialer)
{
    dialer->is_aborted = true;
    if (dialer->is_running) {
        stop_after(dialer, 0);
    }
}

void
http_h1_dialer_fini(struct http_link *link)
{
    const struct http_h1_dialer *dialer = &link->h1_calls.dialer;

    if (dialer->is_running) {
        join(link);
        if (dialer->fd >= 0) {
            (void)close(dialer->fd);
        }
    }
}
