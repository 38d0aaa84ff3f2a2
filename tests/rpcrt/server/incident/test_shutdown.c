/*
 * The log level of a call that a draining server refuses or ends.
 */
#include "rpcrt/server/incident/ward.h"

#include <limits.h>
#include <rpcrt/logging.h>
#include <string.h>

static _Atomic(struct rpcrt_ctx *) last_call;
static atomic_uint n_refusals;

static enum rpcrt_code
note_call(void *, struct rpcrt_ctx *ctx)
{
    last_call = ctx;
    return RPCRT_OK;
}

static void
expect_information(void *, enum rpcrt_log_level level, const char *line)
{
    if (strstr(line, "UNAVAILABLE") != NULL) {
        cr_expect_eq(level, RPCRT_LOG_INFO, "%s", line);
        n_refusals++;
    }
}

static void
call_logger(void *, struct rpcrt_ctx *ctx,
            const struct rpcrt_call_record *record)
{
    struct rpcrt_logger logger = {.fn = expect_information,
                                  .level = RPCRT_LOG_INFO};

    rpcrt_logger_server(&logger).end(&logger, ctx, record);
}

static void
add_interceptors(struct rpcrt_server *server)
{
    static struct rpcrt_logger logger = {.fn = expect_information,
                                         .level = RPCRT_LOG_INFO};
    const struct rpcrt_server_interceptor chain[] = {
        {.begin = note_call}, rpcrt_logger_server(&logger)};

    for (unsigned i = 0; i < 2; i++) {
        cr_assert_eq(rpcrt_server_add_interceptor(server, &chain[i]), RPCRT_OK);
    }
    cr_assert_eq(rpcrt_server_add_logger(server, call_logger, NULL), RPCRT_OK);
}

static void *
drain(void *)
{
    (void)rpcrt_server_drain(ward.server, 3 * BED_TIMEOUT_MS);
    return NULL;
}

/* The relay holds back the GOAWAY, so the client still sends its call. */
EACH_PROTOCOL(shutdown, logs_its_refusals_as_information)
{
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    struct rpcrt_call *call;
    pthread_t drainer;

    plan.before_listening = add_interceptors;
    ward_open(&plan);
    ward.relay.allowed[RELAY_DOWN] = 0;
    (void)START(.method = HANG, .channel = ward.relayed);
    AWAIT(ward.n_blocked == 1);
    cr_assert_eq(pthread_create(&drainer, NULL, drain, NULL), 0);
    AWAIT(rpcrt_ctx_draining(last_call));
    call = ward.calls[ward.n_calls++] = bed_call(ward.relayed, BED_TIMEOUT_MS);
    rpcrt_call_open(call, &ward_methods[TICK], &request.base);
    AWAIT(n_refusals == 2); /* a line from each logger */
    cr_expect_eq(ward_stats().calls_refused, 1);
    ward.relay.allowed[RELAY_DOWN] = LLONG_MAX;
    ward_release();
    (void)pthread_join(drainer, NULL);
    ward_close();
}

static atomic_bool is_open; /* ward_open() makes calls of its own */

static enum rpcrt_code
leave_at_drain(void *, struct rpcrt_ctx *ctx)
{
    if (!is_open) {
        return RPCRT_OK;
    }
    last_call = ctx;
    AWAIT(rpcrt_ctx_draining(ctx));
    return rpcrt_ctx_fail(ctx, RPCRT_UNAVAILABLE, "closing time");
}

static void
add_wrapped_logger(struct rpcrt_server *server)
{
    const struct rpcrt_server_interceptor chain[] = {{.end = call_logger},
                                                     {.begin = leave_at_drain}};

    for (unsigned i = 0; i < 2; i++) {
        cr_assert_eq(rpcrt_server_add_interceptor(server, &chain[i]), RPCRT_OK);
    }
}

EACH_PROTOCOL(shutdown, is_information_for_a_wrapped_logger_too)
{
    plan.before_listening = add_wrapped_logger;
    ward_open(&plan);
    is_open = true;
    (void)START(.method = HANG);
    AWAIT(last_call != NULL);
    (void)drain(NULL);
    cr_expect_eq(n_refusals, 1);
    ward_close();
}
