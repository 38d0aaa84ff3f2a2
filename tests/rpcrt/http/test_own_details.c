/*
 * Error details of a program's own types, from a handler to a channel.
 */
#include "rpcrt/http/ground.h"
#include "support/faulty_alloc.h"

#include <rpcrt/build.h>
#include <stdio.h>
#include <string.h>

TestSuite(own_details, .timeout = 60);

/* What the next handler adds to its failure, and the results. */
static const ProtobufCMessage *_Atomic to_add[4];
static _Atomic enum rpcrt_code added[4];

static enum rpcrt_code
fail(struct rpcrt_ctx *ctx)
{
    enum rpcrt_code code =
        rpcrt_ctx_refuse(ctx, RPCRT_ABORTED, "test", "OWN", "with details");

    for (size_t i = 0; i < 4; i++) {
        added[i] = rpcrt_ctx_add_detail(ctx, to_add[i]);
    }
    rpcrt_ctx_add_retry_info(ctx, 1500);
    return code;
}

static enum rpcrt_code
echo(void *self, struct rpcrt_ctx *ctx, const Probe__V1__EchoRequest *request,
     Probe__V1__EchoReply *reply)
{
    (void)self;
    (void)reply;
    return request->reply_size > 0 ? RPCRT_OK : fail(ctx);
}

static enum rpcrt_code
pour(void *self, struct rpcrt_ctx *ctx, const Probe__V1__Script *request)
{
    const Probe__V1__EchoReply reply = PROBE__V1__ECHO_REPLY__INIT;
    enum rpcrt_code code = probe_pour_reply(ctx, &reply);

    (void)self;
    (void)request;
    return code == RPCRT_OK ? fail(ctx) : code;
}

struct pair {
    struct rpcrt_server *server;
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;
};

static void
pair_open(struct pair *pair, const char *scheme)
{
    static const struct probe_service service = {.echo = echo, .pour = pour};
    char address[RPCRT_ADDRESS_SIZE];

    pair->server = bed_server(NULL);
    cr_assert_eq(probe_serve(pair->server, &service, NULL), RPCRT_OK);
    cr_assert_eq(rpcrt_http_enable(pair->server, NULL), RPCRT_OK);
    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(pair->server,
                                     strcmp(scheme, "tcp") == 0
                                         ? "tcp://127.0.0.1:0"
                                         : "http://127.0.0.1:0",
                                     NULL),
                 RPCRT_OK);
    (void)snprintf(address, sizeof address, "%s%s", scheme,
                   strchr(rpcrt_server_address(pair->server, 0), ':'));
    pair->channel = bed_channel(address, NULL);
    pair->call = bed_call(pair->channel, BED_TIMEOUT_MS);
}

static void
pair_close(struct pair *pair)
{
    rpcrt_call_free(pair->call);
    rpcrt_channel_free(pair->channel);
    rpcrt_server_free(pair->server);
}

#define PAIR(...) OPEN(pair, __VA_ARGS__)

/* Expect the failure of fail(), with its standard details. */
static void
expect_failure(struct rpcrt_call *call, enum rpcrt_code code)
{
    struct rpcrt_error_info info;
    uint64_t delay_ms;

    expect_code(call, RPCRT_ABORTED, code);
    cr_assert(rpcrt_call_error_info(call, &info));
    cr_assert_str_eq(info.reason, "OWN");
    cr_assert(rpcrt_call_retry_info(call, &delay_ms));
    cr_assert_eq(delay_ms, 1500);
}

static void
call_and_fail(struct rpcrt_call *call)
{
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;

    expect_failure(call, probe_echo(call, &request, &reply));
}

static void
expect_details(struct rpcrt_call *call)
{
    Probe__V1__Script first = PROBE__V1__SCRIPT__INIT;
    Probe__V1__Script second = PROBE__V1__SCRIPT__INIT;
    Probe__V1__CountReply empty = PROBE__V1__COUNT_REPLY__INIT;
    Probe__V1__SumReply absent = PROBE__V1__SUM_REPLY__INIT;

    empty.count = absent.count = 7;
    cr_assert(rpcrt_call_detail(call, &first.base));
    cr_assert(rpcrt_call_detail(call, &second.base));
    cr_assert(rpcrt_call_detail(call, &empty.base));
    cr_assert_not(rpcrt_call_detail(call, &absent.base));
    cr_assert(first.n_steps == 1 && second.n_steps == 1);
    cr_assert_str_eq(first.steps[0]->text, "pear");
    cr_assert_str_eq(second.steps[0]->text, "pear");
    cr_assert(empty.count == 0 && absent.count == 7);
}

static void
check_calls_and_streams(const char *scheme)
{
    const Probe__V1__Script replaced = PROBE__V1__SCRIPT__INIT;
    const Probe__V1__CountReply empty = PROBE__V1__COUNT_REPLY__INIT;
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    Probe__V1__Script script = PROBE__V1__SCRIPT__INIT;
    Probe__V1__Step step = PROBE__V1__STEP__INIT;
    Probe__V1__Step *steps[] = {&step};
    const Probe__V1__EchoReply *reply;

    step.text = "pear";
    script.n_steps = 1;
    script.steps = steps;
    to_add[0] = &replaced.base;
    to_add[1] = &empty.base;
    to_add[2] = &script.base;
    PAIR(pair, scheme);
    cr_assert_not(rpcrt_call_detail(pair.call, &script.base));
    call_and_fail(pair.call);
    expect_details(pair.call);
    cr_assert_eq(added[2], RPCRT_OK);

    probe_pour_open(pair.call, &replaced);
    cr_assert(probe_pour_next(pair.call, &reply));
    cr_assert_not(probe_pour_next(pair.call, &reply));
    expect_failure(pair.call, probe_pour_finish(pair.call));
    expect_details(pair.call);

    request.reply_size = 1;
    expect_ok(pair.call, probe_echo(pair.call, &request, &reply));
    cr_assert_not(rpcrt_call_detail(pair.call, &script.base));
}

Test(own_details, arrive_from_calls_and_streams_in_each_protocol)
{
    check_calls_and_streams("tcp");
    check_calls_and_streams("grpc");
    check_calls_and_streams("connect");
    check_calls_and_streams("connect+proto+h2");
}

/* The second fits alone, but not beside the first. The third never fits. */
EACH_SCHEME(own_details, that_do_not_fit_leave_the_others)
{
    Probe__V1__EchoRequest large = PROBE__V1__ECHO_REQUEST__INIT;
    Probe__V1__EchoReply more = PROBE__V1__ECHO_REPLY__INIT;
    Probe__V1__Step huge = PROBE__V1__STEP__INIT;

    large.payload = rpcrt_bytes(probe_pattern(0), RPCRT_DETAILS_SIZE_MAX - 300);
    more.payload = rpcrt_bytes(probe_pattern(0), 300);
    huge.payload = rpcrt_bytes(probe_pattern(0), RPCRT_DETAILS_SIZE_MAX);
    to_add[0] = &large.base;
    to_add[1] = &more.base;
    to_add[2] = &huge.base;
    PAIR(pair, scheme);
    call_and_fail(pair.call);
    cr_assert_eq(added[1], RPCRT_RESOURCE_EXHAUSTED);
    cr_assert_eq(added[2], RPCRT_RESOURCE_EXHAUSTED);
    cr_assert_not(rpcrt_call_detail(pair.call, &more.base));
    large.payload.len = 0;
    cr_assert(rpcrt_call_detail(pair.call, &large.base));
    cr_assert_eq(large.payload.len, RPCRT_DETAILS_SIZE_MAX - 300);
    cr_assert(probe_is_pattern(large.payload, 0));
}

Test(own_details, that_are_unusable_are_rejected)
{
    /* protobuf-c leaves the name out for optimize_for = CODE_SIZE. */
    ProtobufCMessageDescriptor type = probe__v1__count_reply__descriptor;
    Probe__V1__CountReply nameless = PROBE__V1__COUNT_REPLY__INIT;
    Probe__V1__CountReply zeroed = {.count = 1};
    Probe__V1__EchoReply latin1 = PROBE__V1__ECHO_REPLY__INIT;

    type.name = NULL;
    nameless.base.descriptor = &type;
    latin1.nick = "caf\xe9";
    to_add[0] = &nameless.base;
    to_add[1] = &zeroed.base;
    to_add[3] = &latin1.base;
    PAIR(pair, "tcp");
    call_and_fail(pair.call);
    for (size_t i = 0; i < 3; i++) {
        cr_assert_eq(added[i], RPCRT_INVALID_ARGUMENT, "detail %zu", i);
    }
    cr_assert_not(rpcrt_call_detail(pair.call, &nameless.base));
    cr_assert_not(rpcrt_call_detail(pair.call, &zeroed.base));
    cr_assert_not(rpcrt_call_detail(pair.call, NULL));
    cr_assert_not(rpcrt_call_detail(pair.call, &latin1.base));
    cr_assert_str_eq(latin1.nick, "caf\xe9");
}

Test(own_details, can_be_read_again_after_a_lack_of_memory)
{
    Probe__V1__EchoRequest large = PROBE__V1__ECHO_REQUEST__INIT;

    faulty_alloc_install();
    large.payload = rpcrt_bytes(probe_pattern(0), 7000);
    to_add[0] = &large.base;
    PAIR(pair, "tcp");
    call_and_fail(pair.call);
    faulty_alloc_fail_from(0);
    /* Use up the memory that the call already has. */
    while (rpcrt_call_detail(pair.call, &large.base)) {
    }
    cr_assert(faulty_alloc_failed());
    faulty_alloc_fail_at(FAULTY_ALLOC_NEVER);
    cr_assert(rpcrt_call_detail(pair.call, &large.base));
}
