/*
 * What metrics, logs and spans say of calls that a handler doesn't decide.
 */
#include "rpcrt/server/incident/ward.h"

#include "server/sessions/session.h"

#include <rpcrt/metrics.h>
#include <string.h>

#define TRACE "4bf92f3577b34da6a3ce929d0e0e4736"
#define PARENT "00f067aa0ba902b7"

EACH_PROTOCOL(reports, show_a_timeout_while_the_handler_hangs)
{
    ward_open(&plan);
    cr_assert_eq(RUN(.method = HANG, .timeout_ms = 2000),
                 RPCRT_DEADLINE_EXCEEDED);
    AWAIT(ward_lines("call:", "Hang", "DEADLINE_EXCEEDED") == 1);
    cr_expect_eq(ward_lines("span:", "Hang", "DEADLINE_EXCEEDED"), 1);
    cr_expect_eq(ward_counted(HANG, RPCRT_DEADLINE_EXCEEDED), 1);
    cr_expect_eq(ward_metric("rpcrt_server_calls_running", "Hang"), 1);
    cr_expect_eq(ward_lines("own:", "Hang", ""), 0);
    ward_release();
    AWAIT(ward_lines("own:", "Hang", "code=OK") == 1);
    cr_expect_eq(ward_metric("rpcrt_server_calls_total", "Hang"), 1);
    cr_expect_eq(ward_lines("call:", "Hang", ""), 1);
    cr_expect_eq(ward_lines("log:", "handler failed", ""), 0);
    ward_close();
}

EACH_PROTOCOL(reports, keep_the_error_of_a_handler_that_fails_too_late)
{
    struct rpcrt_call *call;

    ward_open(&plan);
    call = START(.method = BREAK, .reply_size = 1);
    AWAIT(ward.n_blocked == 1);
    rpcrt_call_cancel(call);
    AWAIT(ward_counted(BREAK, RPCRT_CANCELLED) == 1);
    ward_release();
    AWAIT(ward_lines("log:", "Break INTERNAL", WARD_SECRET) == 1);
    ward_close();
}

EACH_PROTOCOL(reports, keep_a_timeout_along_a_chain)
{
    ward_open(&plan);
    cr_assert_eq(RUN(.method = FORWARD, .timeout_ms = 2000),
                 RPCRT_DEADLINE_EXCEEDED);
    AWAIT(ward_metric("rpcrt_server_calls_total", "DEADLINE_EXCEEDED") == 2);
    AWAIT(ward_metric("rpcrt_client_calls_total", "DEADLINE_EXCEEDED") == 2);
    ward_close();
}

/* The request is late, so the client's timer fires long before the server's. */
Test(reports, believe_a_native_client_that_has_timed_out, .timeout = 120)
{
    struct rpcrt_call *call;

    ward_open(&(struct ward_plan){.scheme = "tcp"});
    ward.relay.allowed[RELAY_UP] = 0;
    bed_sleep_ms(20); /* the relay may be polling */
    call = START(.method = HANG, .channel = ward.relayed, .timeout_ms = 1000);
    cr_assert_eq(ward_finish(call), RPCRT_DEADLINE_EXCEEDED);
    ward.relay.allowed[RELAY_UP] = 1 << 20;
    AWAIT(ward_metric("rpcrt_server_calls_total", "Hang") == 1);
    cr_expect_eq(ward_counted(HANG, RPCRT_DEADLINE_EXCEEDED), 1);
    ward_close();
}

static void
expect_refusals(const char *scheme)
{
    struct ward_plan plan = {.scheme = scheme};

    /* A native client knows message_size_max, and sends nothing larger. */
    if (strcmp(scheme, "tcp") == 0) {
        plan.options.session_bytes_max = 1000;
    } else {
        plan.options.message_size_max = 1000;
    }
    ward_open(&plan);
    cr_assert_eq(RUN(.method = QUICK, .size = 2000,
                     .header = {"traceparent", "00-" TRACE "-" PARENT "-01"}),
                 RPCRT_RESOURCE_EXHAUSTED);
    cr_assert_eq(RUN(.method = MISSING, .header = {"call-id", "order-7"}),
                 RPCRT_UNIMPLEMENTED);
    cr_expect_eq(ward_get("/favicon.ico"), 404);
    cr_expect_eq(ward_counted(QUICK, RPCRT_RESOURCE_EXHAUSTED), 1);
    cr_expect_eq(ward_counted(MISSING, RPCRT_UNIMPLEMENTED), 1);
    cr_expect_eq(ward_stats().calls_refused, 2);
    /* Several threads log refusals, so the lines come in any order. */
    AWAIT(ward_lines("call:", "Missing", "call_id=order-7") == 1);
    AWAIT(ward_lines("call:", "Quick", "_max)") == 1);
    AWAIT(ward_lines("span:", TRACE, "parent=" PARENT) == 1);
    AWAIT(ward_lines("span:", "other", "UNIMPLEMENTED") == 1);
    cr_expect_eq(ward_lines("own:", "", ""), 1); /* the ward's first call */
    ward_close();
}

EACH_PROTOCOL(reports, show_oversized_and_unknown_calls)
{
    expect_refusals(plan.scheme);
}

Test(reports, show_oversized_and_unknown_calls_connect, .timeout = 120)
{
    expect_refusals("connect+proto");
}

EACH_PROTOCOL(reports, count_all_refusals_and_log_a_few)
{
    ward_open(&plan);
    for (unsigned i = 0; i < 200; i++) {
        (void)START(.method = MISSING);
    }
    AWAIT(ward_lines("span:", "UNIMPLEMENTED", "") == 200);
    cr_expect_eq(ward_counted(MISSING, RPCRT_UNIMPLEMENTED), 200);
    cr_expect_lt(ward_lines("call:", "UNIMPLEMENTED", ""), 100);
    bed_sleep_ms(1000);
    (void)RUN(.method = MISSING);
    AWAIT(ward_lines("call:", "UNIMPLEMENTED", "that were not logged") > 0);
    ward_close();
}

EACH_PROTOCOL(reports, count_a_full_queue_as_shedding)
{
    plan.options.running_calls_max = 1;
    plan.options.queue_calls_max = 1;
    ward_open(&plan);
    (void)START(.method = HANG);
    AWAIT(ward.n_blocked == 1);
    (void)START(.method = HANG);
    AWAIT(ward_stats().calls_queued == 1);
    cr_assert_eq(RUN(.method = QUICK), RPCRT_RESOURCE_EXHAUSTED);
    cr_expect_eq(ward_counted(QUICK, RPCRT_RESOURCE_EXHAUSTED), 1);
    cr_expect_eq(ward_stats().calls_shed, 1);
    ward_close();
}

EACH_PROTOCOL(reports, count_the_messages_of_a_running_stream)
{
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    struct rpcrt_call *call;

    ward_open(&plan);
    call = ward.calls[ward.n_calls++] = bed_call(ward.direct, 0);
    rpcrt_call_open(call, &ward_methods[TICK], &request.base);
    AWAIT(ward.n_blocked == 1);
    cr_expect_eq(ward_metric("grpc_server_msg_sent_total", "Tick"), 3);
    ward_release();
    expect_ok(call, rpcrt_call_finish(call, NULL));
    cr_expect_eq(ward_metric("grpc_server_msg_sent_total", "Tick"), 3);
    cr_expect_eq(ward_metric("grpc_server_msg_received_total", "Tick"), 1);
    ward_close();
}

EACH_PROTOCOL(reports, count_an_unreadable_reply_as_the_clients_error)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    struct rpcrt_method stale = ward_methods[QUICK];
    const ProtobufCMessage *reply;
    struct rpcrt_call *call;

    ward_open(&plan);
    call = ward.calls[ward.n_calls++] = bed_call(ward.direct, BED_TIMEOUT_MS);
    stale.reply = &probe__v1__script__descriptor; /* zeros are no message */
    request.reply_size = 4;
    expect_code(call, RPCRT_INTERNAL,
                rpcrt_call_unary(call, &stale, &request.base, &reply));
    cr_expect_eq(
        ward_metric("rpcrt_client_calls_total", "Quick\",code=\"INTERNAL"), 1);
    ward_close();
}

/* -- changing the status --------------------------------------------------- */

static enum rpcrt_code
hide(void *arg, struct rpcrt_ctx *ctx, enum rpcrt_code code,
     const char *message)
{
    (void)arg;
    cr_expect_eq(rpcrt_ctx_set_trailer(ctx, "cost", "7", 1), RPCRT_OK);
    if (rpcrt_ctx_metadata(ctx, "verdict", NULL) != NULL) {
        return code == RPCRT_OK ? RPCRT_ABORTED : RPCRT_OK;
    }
    if (rpcrt_ctx_metadata(ctx, "mute", NULL) != NULL) {
        return RPCRT_UNKNOWN;
    }
    return strcmp(message, WARD_SECRET) == 0
               ? rpcrt_ctx_fail(ctx, RPCRT_INTERNAL, "try later")
               : code;
}

static void
add_hook(struct rpcrt_server *server)
{
    cr_assert_eq(rpcrt_server_on_status(server, hide, NULL), RPCRT_OK);
}

static void
expect_status(struct rpcrt_call *call, enum rpcrt_code code,
              const char *message)
{
    cr_expect_eq(ward_finish(call), code);
    cr_expect_str_eq(rpcrt_call_message(call),
                     message != NULL ? message : rpcrt_code_text(code));
    cr_expect_str_eq(rpcrt_call_trailer(call, "cost", NULL), "7");
}

EACH_PROTOCOL(status_hook, adds_a_trailer_and_hides_an_error)
{
    plan.before_listening = add_hook;
    ward_open(&plan);
    expect_status(START(.method = QUICK), RPCRT_OK, NULL);
    expect_status(START(.method = BREAK), RPCRT_INTERNAL, "try later");
    cr_expect_eq(ward_lines("call:", "Break", WARD_SECRET), 1);
    expect_status(START(.method = BREAK, .header = {"mute", "1"}),
                  RPCRT_UNKNOWN, NULL);
    expect_status(
        START(.method = QUICK, .reply_size = 9, .header = {"verdict", "1"}),
        RPCRT_ABORTED, NULL);
    cr_expect_eq(ward_counted(QUICK, RPCRT_ABORTED), 1);
    expect_status(START(.method = BREAK, .header = {"verdict", "1"}),
                  RPCRT_INTERNAL, WARD_SECRET);
    cr_expect_eq(ward_lines("log:", "too late", ""), 0);
    ward_close();
}

static void
end_too_late(void *arg, struct rpcrt_ctx *ctx,
             const struct rpcrt_call_record *record)
{
    (void)hide(arg, ctx, record->code, record->message);
}

static void
add_late_end(struct rpcrt_server *server)
{
    const struct rpcrt_server_interceptor late = {.end = end_too_late};

    cr_assert_eq(rpcrt_server_add_interceptor(server, &late), RPCRT_OK);
}

EACH_PROTOCOL(status_hook, is_named_once_if_an_end_tries_the_same)
{
    plan.before_listening = add_late_end;
    ward_open(&plan);
    cr_expect_eq(RUN(.method = BREAK), RPCRT_INTERNAL);
    cr_expect_eq(RUN(.method = BREAK), RPCRT_INTERNAL);
    cr_expect_eq(ward_lines("log:", "a trailer", "rpcrt_server_on_status"), 1);
    cr_expect_eq(ward_lines("log:", "rpcrt_ctx_fail", "rpcrt_server_on_status"),
                 1);
    ward_close();
}

static atomic_uint n_own_ends, n_own_lines;

static void
count_end(void *, struct rpcrt_ctx *, const struct rpcrt_call_record *)
{
    n_own_ends++;
}

static enum rpcrt_code
admit(void *, struct rpcrt_ctx *)
{
    return RPCRT_OK;
}

static void
count_line(void *, enum rpcrt_log_level, const char *)
{
    n_own_lines++;
}

static void
add_changed_copies(struct rpcrt_server *server)
{
    static struct rpcrt_tracer tracer;
    static struct rpcrt_logger logger = {.fn = count_line,
                                         .level = RPCRT_LOG_DEBUG};
    struct rpcrt_server_interceptor chain[] = {rpcrt_tracer_server(&tracer),
                                               rpcrt_logger_server(&logger)};

    chain[0].end = count_end;
    chain[1].begin = admit;
    for (unsigned i = 0; i < 2; i++) {
        cr_assert_eq(rpcrt_server_add_interceptor(server, &chain[i]), RPCRT_OK);
    }
}

/* So they see the ward's first call, but no refusal. */
Test(reports, treat_changed_copies_as_the_programs_own, .timeout = 120)
{
    ward_open(&(struct ward_plan){.scheme = "tcp",
                                  .before_listening = add_changed_copies});
    cr_assert_eq(RUN(.method = MISSING), RPCRT_UNIMPLEMENTED);
    AWAIT(ward_lines("call:", "Missing", "") == 1);
    ward_close();
    cr_expect_eq(n_own_ends, 1);
    cr_expect_eq(n_own_lines, 1);
}

/* -- what is left out ------------------------------------------------------ */

static enum rpcrt_code
reject_quick(void *, struct rpcrt_ctx *ctx)
{
    return strcmp(rpcrt_ctx_method(ctx), ward_methods[QUICK].path) == 0
               ? RPCRT_PERMISSION_DENIED
               : RPCRT_OK;
}

static void
add_warnings_behind_a_gate(struct rpcrt_server *server)
{
    static struct rpcrt_logger logger = {.fn = count_line,
                                         .level = RPCRT_LOG_WARNING};
    const struct rpcrt_server_interceptor chain[] = {
        {.begin = reject_quick}, rpcrt_logger_server(&logger)};

    for (unsigned i = 0; i < 2; i++) {
        cr_assert_eq(rpcrt_server_add_interceptor(server, &chain[i]), RPCRT_OK);
    }
}

Test(reports, leave_out_calls_below_the_loggers_level, .timeout = 120)
{
    ward_open(&(struct ward_plan){
        .scheme = "tcp", .before_listening = add_warnings_behind_a_gate});
    cr_assert_eq(RUN(.method = INLINE), RPCRT_OK);
    cr_assert_eq(RUN(.method = BREAK), RPCRT_INTERNAL);
    ward_close();
    cr_expect_eq(n_own_lines, 1);
}

/* The ward's own logger is in front of the gate. */
Test(reports, leave_out_what_an_earlier_interceptor_rejects, .timeout = 120)
{
    ward_open(&(struct ward_plan){
        .scheme = "tcp", .before_listening = add_warnings_behind_a_gate});
    n_own_lines = 0;
    cr_assert_eq(RUN(.method = QUICK), RPCRT_PERMISSION_DENIED);
    ward_close();
    cr_expect_eq(ward_lines("call:", "Quick", "PERMISSION_DENIED"), 1);
    cr_expect_eq(n_own_lines, 0);
}

/* -- a late timer ---------------------------------------------------------- */

/* Let the deadline pass without the server's timer noticing it. */
static enum rpcrt_code
expire(void *, struct rpcrt_ctx *ctx, enum rpcrt_code code, const char *)
{
    if (strcmp(rpcrt_ctx_method(ctx), ward_methods[QUICK].path) == 0) {
        pthread_mutex_lock(&ctx->session->lock);
        ctx->parent.deadline_ns = ctx->input.started_ns;
        pthread_mutex_unlock(&ctx->session->lock);
    }
    return code;
}

static void
add_expiry(struct rpcrt_server *server)
{
    cr_assert_eq(rpcrt_server_on_status(server, expire, NULL), RPCRT_OK);
}

/* A client doesn't wait for a reply that is ready only after the deadline. */
Test(reports, show_a_timeout_even_if_the_timer_is_late, .timeout = 120)
{
    ward_open(
        &(struct ward_plan){.scheme = "tcp", .before_listening = add_expiry});
    (void)RUN(.method = QUICK);
    AWAIT(ward_metric("rpcrt_server_calls_total", "Quick") == 1);
    cr_expect_eq(ward_counted(QUICK, RPCRT_DEADLINE_EXCEEDED), 1);
    ward_close();
}
