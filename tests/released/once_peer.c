/*
 * A peer for ../released/peers.sh, with one `once` method.
 *   peer          prints its address, and a line for each payment, until its input ends
 *   peer ADDRESS  pays, and prints the code and whether the call may have run
 */
#include <google/protobuf/empty.pb-c.h>
#include <google/protobuf/empty.rpc.h>
#include <rpcrt/dynamic.h>
#include <rpcrt/http.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <stdlib.h>

#define TIMEOUT_MS 120000u

static const struct rpcrt_retry_policy twice = {.attempts_max = 2,
                                                .backoff_ms_min = 1,
                                                .backoff_ms_max = 1,
                                                .backoff_factor = 1,
                                                .codes = 1u
                                                         << RPCRT_UNAVAILABLE};
static const struct rpcrt_method method = {
    .path = "/Bank/Pay",
    .request = &google__protobuf__empty__descriptor,
    .reply = &google__protobuf__empty__descriptor,
    .flags = RPCRT_METHOD_ONCE,
    .retry = &twice};

static void
must(enum rpcrt_code code)
{
    if (code != RPCRT_OK) {
        (void)fprintf(stderr, "peer: %s\n", rpcrt_last_error());
        _Exit(1);
    }
}

static enum rpcrt_code
pay(const void *table, void *self, struct rpcrt_ctx *ctx,
    const ProtobufCMessage *request, ProtobufCMessage *reply)
{
    (void)table;
    (void)self;
    (void)ctx;
    (void)request;
    (void)reply;
    (void)puts("paid");
    return RPCRT_OK;
}

static int
serve(void)
{
    static rpcrt_glue_fn *const glue[] = {pay};
    static const struct rpcrt_service service = {
        .name = "Bank",
        .methods = &method,
        .n_methods = 1,
        .file = &google_protobuf_empty_proto};
    struct rpcrt_server *server;

    must(rpcrt_server_new(NULL, &server));
    must(rpcrt_server_add(server, &service, glue, &method, NULL));
    must(rpcrt_http_enable(server, NULL));
    must(rpcrt_server_listen(server, "http://127.0.0.1:0", NULL));
    (void)puts(rpcrt_server_address(server, 0));
    (void)fflush(stdout);
    (void)getchar();
    rpcrt_server_free(server);
    return 0;
}

static int
call_at(const char *address)
{
    const Google__Protobuf__Empty request = GOOGLE__PROTOBUF__EMPTY__INIT;
    const ProtobufCMessage *reply;
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;
    enum rpcrt_code code;

    must(rpcrt_http_enable_clients());
    must(rpcrt_channel_new(address, NULL, &channel));
    must(rpcrt_call_new(channel, TIMEOUT_MS, &call));
    code = rpcrt_call_unary(call, &method, &request.base, &reply);
    (void)printf("%s %d\n", rpcrt_code_name(code),
                 rpcrt_call_may_have_run(call));
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
    return 0;
}

int
main(int argc, char **argv)
{
    return argc < 2 ? serve() : call_at(argv[1]);
}
