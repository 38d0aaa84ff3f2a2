/*
 * Collect readings from thousands of devices, and stream them to dashboards,
 * without a thread for each. See rpcrt/docs/streams.md.
 */
#include "telemetry.server.h"
#include <pthread.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>

enum { KEPT = 16384 }; /* a dashboard that is further behind skips readings */

struct dashboard {
    struct rpcrt_ctx *ctx;
    struct dashboard *next;
    uint64_t n_seen;
    bool idle; /* it has seen all readings */
};

/* Callbacks of different calls run at the same time. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct dashboard *dashboards;
static Telemetry__Reading kept[KEPT];
static uint64_t n_readings;

static void
add(const Telemetry__Reading *reading)
{
    Telemetry__Reading copy = TELEMETRY__READING__INIT;

    copy.device = reading->device;
    copy.value = reading->value;
    pthread_mutex_lock(&lock);
    kept[n_readings++ % KEPT] = copy;
    for (struct dashboard *each = dashboards; each != nullptr;
         each = each->next) {
        if (each->idle) {
            each->idle = false;
            rpcrt_ctx_wake(each->ctx);
        }
    }
    pthread_mutex_unlock(&lock);
}

static void
on_report(struct rpcrt_ctx *ctx, void *arg)
{
    Telemetry__Summary *summary = arg;
    const Telemetry__Reading *reading;
    enum rpcrt_code code;

    while ((code = telemetry_report_take(ctx, &reading)) == RPCRT_OK &&
           reading != nullptr) {
        add(reading);
        summary->readings++;
    }
    if (code != RPCRT_LATER) { /* the device has finished, or is gone */
        rpcrt_ctx_finish(ctx, code);
    }
}

static enum rpcrt_code
report(void *, struct rpcrt_ctx *ctx, Telemetry__Summary *summary)
{
    rpcrt_ctx_end_at_drain(ctx);
    return rpcrt_ctx_on_event(ctx, on_report, summary);
}

static bool
next_reading(struct dashboard *dashboard, Telemetry__Reading *reading)
{
    bool found;

    pthread_mutex_lock(&lock);
    if (n_readings - dashboard->n_seen > KEPT) {
        dashboard->n_seen = n_readings - KEPT;
    }
    found = dashboard->n_seen < n_readings;
    if (found) {
        *reading = kept[dashboard->n_seen++ % KEPT];
    }
    dashboard->idle = !found;
    pthread_mutex_unlock(&lock);
    return found;
}

static void
leave(struct dashboard *dashboard)
{
    struct dashboard **link = &dashboards;

    pthread_mutex_lock(&lock);
    while (*link != dashboard) {
        link = &(*link)->next;
    }
    *link = dashboard->next;
    pthread_mutex_unlock(&lock);
}

static void
on_follow(struct rpcrt_ctx *ctx, void *arg)
{
    enum rpcrt_code code = rpcrt_ctx_check(ctx);
    Telemetry__Reading reading;

    while (code == RPCRT_OK && rpcrt_ctx_writable(ctx) > 0 &&
           next_reading(arg, &reading)) {
        code = telemetry_follow_reply(ctx, &reading);
    }
    if (code != RPCRT_OK) {
        leave(arg); /* first, so that add() can't wake a finished call */
        rpcrt_ctx_finish(ctx, code);
    }
}

static enum rpcrt_code
follow(void *, struct rpcrt_ctx *ctx, const Telemetry__FollowRequest *)
{
    struct dashboard *dashboard = rpcrt_ctx_alloc(ctx, sizeof *dashboard);

    if (dashboard == nullptr) {
        return rpcrt_ctx_no_memory(ctx);
    }
    rpcrt_ctx_end_at_drain(ctx);
    pthread_mutex_lock(&lock);
    *dashboard = (struct dashboard){
        .ctx = ctx, .next = dashboards, .n_seen = n_readings};
    dashboards = dashboard;
    pthread_mutex_unlock(&lock);
    return rpcrt_ctx_on_event(ctx, on_follow, dashboard);
}

int
main(void)
{
    static const struct telemetry_service service = {.report = report,
                                                     .follow = follow};
    struct rpcrt_server_options options = {.clients_max = 10000};
    struct rpcrt_server *server = nullptr;
    int failed = 1;

    if (rpcrt_server_new(&options, &server) != RPCRT_OK ||
        telemetry_serve(server, &service, nullptr) != RPCRT_OK ||
        rpcrt_server_listen(server, "ipc://many_clients.socket", nullptr) !=
            RPCRT_OK) {
        fprintf(stderr, "many_clients: %s\n", rpcrt_last_error());
    } else {
        failed = rpcrt_server_run(server); /* until SIGTERM or SIGINT */
    }
    rpcrt_server_free(server);
    return failed;
}
