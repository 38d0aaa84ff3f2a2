/*
 * A service that is told of calls which came together: of each once, before any
 * of them is handled, and only of those that will be.
 */
#include "rpcrt/native/protocol/peer.h"

/* More than are handled at a time. */
#define N_CALLS 40u
#define N_AT_A_TIME 32u
#define BROKEN 5u
#define UNWANTED 9u

struct stage {
    struct rpcrt_server *server;
    unsigned n_begun;
    unsigned n_told;
    unsigned n_handled;
    unsigned n_surprised; /* handled before they were told of */
    size_t most;          /* told of at once */
};

static enum rpcrt_code
echo(void *self, struct rpcrt_ctx *ctx, const Probe__V1__EchoRequest *request,
     Probe__V1__EchoReply *reply)
{
    struct stage *stage = self;

    (void)ctx;
    reply->payload = request->payload;
    stage->n_surprised += stage->n_handled == stage->n_told;
    stage->n_handled++;
    return RPCRT_OK;
}

static void
look_ahead(void *arg, struct rpcrt_ctx *const *calls,
           const ProtobufCMessage *const *requests, size_t n)
{
    struct stage *stage = arg;

    for (size_t i = 0; i < n; i++) {
        const Probe__V1__EchoRequest *request = (const void *)requests[i];

        cr_assert_str_eq(rpcrt_ctx_method(calls[i]), "/probe.v1.Probe/Echo");
        cr_assert_eq(request->reply_size, 7);
    }
    stage->n_told += (unsigned)n;
    stage->most = n > stage->most ? n : stage->most;
}

static enum rpcrt_code
begin(void *arg, struct rpcrt_ctx *ctx)
{
    struct stage *stage = arg;

    return ++stage->n_begun == UNWANTED
               ? rpcrt_ctx_fail(ctx, RPCRT_PERMISSION_DENIED, "not this one")
               : RPCRT_OK;
}

static void
stage_open(struct stage *stage, struct peer *client)
{
    static const struct probe_service service = {.echo = echo};
    const struct rpcrt_server_interceptor counts = {.begin = begin,
                                                    .arg = stage};

    memset(stage, 0, sizeof *stage);
    cr_assert_eq(rpcrt_server_new(NULL, &stage->server), RPCRT_OK);
    cr_assert_eq(probe_serve(stage->server, &service, stage), RPCRT_OK);
    cr_assert_eq(rpcrt_server_add_interceptor(stage->server, &counts),
                 RPCRT_OK);
    cr_assert_eq(rpcrt_server_set_prefetch(
                     stage->server, "/probe.v1.Probe/Echo", look_ahead, stage),
                 RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(stage->server, "tcp://127.0.0.1:0", NULL),
                 RPCRT_OK);
    peer_open(client, rpcrt_server_address(stage->server, 0), 8);
}

/* Take answers until so many calls have ended. Returns the code of one. */
static enum rpcrt_code
take_answers(struct peer *client, unsigned n, uint64_t asked)
{
    enum rpcrt_code code = RPCRT_OK;

    while (n > 0) {
        BYTES(message);
        struct frame frame;
        size_t at = HEADER_SIZE;

        cr_assert(peer_receive(client, PEER_PATIENCE_MS, &message));
        while (next_frame(&message, &at, &frame)) {
            n -= frame.type == STATUS ||
                 (frame.type == DATA && (frame.flags & END) != 0);
            if (frame.type == STATUS && frame.call == asked) {
                code = (enum rpcrt_code)frame.payload[0];
            }
        }
    }
    return code;
}

Test(ahead, is_told_once_of_calls_that_came_together, .timeout = 30)
{
    static const uint8_t request[] = {0x10, 7}; /* reply_size = 7 */
    static const uint8_t garbage[] = {0xff};
    struct bytes message;
    struct stage stage;
    struct peer client;

    stage_open(&stage, &client);
    message = peer_message(&client, 1);
    for (uint64_t call = 1; call <= N_CALLS; call++) {
        if (call == BROKEN) {
            put_call(&message, call, ECHO, 0, garbage, sizeof garbage);
        } else {
            put_call(&message, call, ECHO, 0, request, sizeof request);
        }
    }
    cr_assert(peer_send(&client, &message));
    cr_assert_eq(take_answers(&client, N_CALLS, BROKEN),
                 RPCRT_INVALID_ARGUMENT);
    cr_assert_eq(stage.n_begun, N_CALLS);
    cr_assert_eq(stage.n_told, N_CALLS - 2);
    cr_assert_eq(stage.n_handled, N_CALLS - 2);
    cr_assert_eq(stage.n_surprised, 0);
    cr_assert_eq(stage.most, N_AT_A_TIME - 2);

    /* Nothing is gained by looking ahead to a single one. */
    message = peer_message(&client, 1);
    put_call(&message, N_CALLS + 1, ECHO, 0, request, sizeof request);
    cr_assert(peer_send(&client, &message));
    (void)take_answers(&client, 1, 0);
    cr_assert_eq(stage.n_told, N_CALLS - 2);
    cr_assert_eq(stage.n_handled, N_CALLS - 1);
    peer_close(&client);
    rpcrt_server_free(stage.server);
}
