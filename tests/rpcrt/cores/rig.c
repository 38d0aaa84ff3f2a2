#include "rpcrt/cores/rig.h"

#include "support/port.h"
#include <rpcrt/http.h>

/* What bed_serve() has no argument for. */
static struct rig *opening;

void
work_do(struct work *work)
{
    unsigned n = atomic_fetch_add(&work->n_running, 1) + 1;
    unsigned peak = atomic_load(&work->peak);

    while (n > peak && !atomic_compare_exchange_weak(&work->peak, &peak, n)) {
    }
    bed_sleep_ms(2);
    atomic_fetch_sub(&work->n_running, 1);
}

static enum rpcrt_code
work_in_server(void *work, struct rpcrt_ctx *ctx)
{
    (void)ctx;
    work_do(work);
    return RPCRT_OK;
}

static void
work_in_client(void *work, struct rpcrt_call *call, const char *method)
{
    (void)call;
    (void)method;
    work_do(work);
}

static void
prepare(struct rpcrt_server *server)
{
    const struct rpcrt_http_options http = {.threads = opening->plan.threads};
    const struct rpcrt_server_interceptor worker = {.begin = work_in_server,
                                                    .arg = &opening->work};

    cr_assert_eq(rpcrt_http_enable(server, &http), RPCRT_OK);
    if (opening->plan.server_works) {
        cr_assert_eq(rpcrt_server_add_interceptor(server, &worker), RPCRT_OK);
    }
}

static void
connect_caller(struct rig *rig, struct caller *caller)
{
    const struct rpcrt_client_interceptor worker = {.end = work_in_client,
                                                    .arg = &rig->work};

    caller->rig = rig;
    caller->channel = bed_channel(rig->address, NULL);
    if (rig->plan.client_works) {
        cr_assert_eq(rpcrt_channel_add_interceptor(caller->channel, &worker),
                     RPCRT_OK);
    }
    caller->call = bed_call(caller->channel, BED_TIMEOUT_MS);
    bed_echo(caller->call, 1);
}

void
rig_open(struct rig *rig, struct rig_plan plan)
{
    bool native = strcmp(plan.scheme, "tcp") == 0;

    *rig = (struct rig){.plan = plan};
    opening = rig;
    bed_before_listening = prepare;
    rig->server = bed_serve(
        &rig->probe,
        port_keep(native ? "tcp://127.0.0.1:0" : "http://127.0.0.1:0"), NULL,
        NULL);
    (void)snprintf(rig->address, sizeof rig->address, "%s%s", plan.scheme,
                   strchr(rpcrt_server_address(rig->server, 0), ':'));
    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
    cr_assert_leq(plan.n_callers, RIG_CALLERS_MAX);
    for (unsigned i = 0; i < plan.n_callers; i++) {
        connect_caller(rig, &rig->callers[i]);
    }
}

void
rig_close(struct rig *rig)
{
    rig_stop(rig);
    for (unsigned i = 0; i < rig->plan.n_callers; i++) {
        rpcrt_call_free(rig->callers[i].call);
        rpcrt_channel_free(rig->callers[i].channel);
    }
    rpcrt_server_free(rig->server);
}

void
rig_start_one(struct rig *rig, unsigned i, void *(*fn)(void *caller))
{
    struct caller *caller = &rig->callers[i];

    cr_assert_eq(pthread_create(&caller->thread, NULL, fn, caller), 0);
    caller->runs = true;
}

void
rig_start(struct rig *rig, void *(*fn)(void *caller))
{
    for (unsigned i = 0; i < rig->plan.n_callers; i++) {
        rig_start_one(rig, i, fn);
    }
}

void
rig_stop(struct rig *rig)
{
    rig->stops = true;
    for (unsigned i = 0; i < rig->plan.n_callers; i++) {
        if (rig->callers[i].runs) {
            cr_assert_eq(pthread_join(rig->callers[i].thread, NULL), 0);
            rig->callers[i].runs = false;
        }
    }
    rig->stops = false;
    cr_assert_eq(rig->n_failed, 0);
}

void *
call_blocking(void *arg)
{
    static const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;
    struct caller *caller = arg;

    while (!caller->rig->stops) {
        caller->rig->n_failed +=
            probe_echo(caller->call, &request, &reply) != RPCRT_OK;
    }
    return NULL;
}
