/*
 * rpcrt's server in tests/interop/operation; peers.py says how a server behaves.
 *   worker NAME ADDRESS...
 */
#include "support/work.server.h"

#include <pthread.h>
#include <rpcrt/health.h>
#include <rpcrt/http.h>
#include <rpcrt/rpcrt.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

static struct rpcrt_server *server;
static struct rpcrt_health *health;
static sigset_t signals;

static uint32_t
setting(const char *name)
{
    const char *text = getenv(name);

    return text != NULL ? (uint32_t)strtoul(text, NULL, 10) : 0;
}

static void
say(void *line)
{
    (void)puts(line);
    (void)fflush(stdout);
}

static enum rpcrt_code
work(void *name, struct rpcrt_ctx *ctx, const Work__Job *job,
     Work__Result *result)
{
    const struct timespec step = {.tv_nsec = 1000000};

    if (job->retry_after_ms > 0) {
        /* Without rpcrt_ctx_fail(), the details don't know the code yet. */
        say((char[]){"pushed back"});
        rpcrt_ctx_retry_after(ctx, job->retry_after_ms);
        return RPCRT_UNAVAILABLE;
    }
    for (uint32_t ms = 0; ms < job->ms; ms++) {
        if (rpcrt_ctx_cancelled(ctx)) {
            say((char[]){"cancelled"});
            return RPCRT_CANCELLED;
        }
        (void)nanosleep(&step, NULL);
    }
    result->server = name;
    return RPCRT_OK;
}

static enum rpcrt_code
hold(void *name, struct rpcrt_ctx *ctx, const Work__Job *job,
     Work__Result *result)
{
    (void)ctx;
    (void)job;
    say((char[]){"holding"});
    while (getchar() != EOF) {
    }
    result->server = name;
    return RPCRT_OK;
}

static void *
take_signals(void *arg)
{
    int number;

    while (sigwait(&signals, &number) == 0) {
        if ((number == SIGHUP
                 ? rpcrt_server_reload_tls(server)
                 : rpcrt_health_set(health, "", RPCRT_HEALTH_NOT_SERVING)) !=
            RPCRT_OK) {
            abort();
        }
        say((char[]){"signalled"});
    }
    return arg;
}

static bool
set_up(char **argv)
{
    static const struct work_worker_service service = {.do_ = work,
                                                       .hold = hold};
    static char draining[] = "draining";
    const struct rpcrt_server_options options = {
        .drain_delay_ms = setting("DELAY_MS"),
        .drain_timeout_ms = 600000,
        .connection_age_ms = setting("AGE_MS"),
        .connection_age_grace_ms = 600000};
    const struct rpcrt_http_options http = {.idle_timeout_ms =
                                                setting("IDLE_MS")};
    const struct rpcrt_tls tls = {.cert_file = getenv("CERT"),
                                  .key_file = getenv("KEY")};
    bool ok = rpcrt_server_new(&options, &server) == RPCRT_OK &&
              work_worker_serve(server, &service, argv[1]) == RPCRT_OK &&
              rpcrt_health_new(&health) == RPCRT_OK &&
              rpcrt_health_serve(server, health) == RPCRT_OK &&
              rpcrt_server_on_goaway(server, say, draining) == RPCRT_OK &&
              rpcrt_http_enable(server, &http) == RPCRT_OK;

    for (char **address = argv + 2; ok && *address != NULL; address++) {
        ok = rpcrt_server_listen(server, *address,
                                 tls.cert_file != NULL ? &tls : NULL) ==
             RPCRT_OK;
    }
    return ok;
}

int
main(int argc, char **argv)
{
    pthread_t thread;

    (void)sigemptyset(&signals);
    (void)sigaddset(&signals, SIGHUP);
    (void)sigaddset(&signals, SIGUSR1);
    (void)pthread_sigmask(SIG_BLOCK, &signals, NULL);
    if (argc < 3 || !set_up(argv) ||
        pthread_create(&thread, NULL, take_signals, NULL) != 0) {
        (void)fprintf(stderr, "worker: %s\n", rpcrt_last_error());
        return 2;
    }
    say((char[]){"listening"});
    return rpcrt_server_run(server);
}
