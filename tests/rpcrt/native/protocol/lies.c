/*
 * The server of protocol/lies.h.
 */
#include "rpcrt/native/protocol/lies.h"

/* The first call of a message; 0: there is none. */
static uint64_t
call_in(const struct bytes *message)
{
    struct frame frame;
    size_t at = HEADER_SIZE;

    while (next_frame(message, &at, &frame)) {
        if (frame.type == CALL) {
            return frame.call;
        }
    }
    return 0;
}

bool
lie_answer(int fd, uint32_t request, const struct bytes *message,
           struct exchange *exchange, const struct draft *draft)
{
    static const struct draft truth = ONE(DATA, START | END, 0, 0, REPLY);
    uint64_t call = call_in(message);
    struct bytes reply = {0};

    if (call == 0) {
        return true; /* a credit, to be held */
    }
    put_header(&reply, 0, exchange->session, exchange->seq++);
    if (draft == NULL || draft->frames[0].type == 0) {
        put_draft(&reply, &truth, call);
    }
    if (draft != NULL) {
        put_draft(&reply, draft, call);
    }
    return host_reply(fd, request, &reply);
}

void
lie_next(struct host *host, int fd)
{
    _Atomic(const struct draft *) *next = host->arg;
    struct exchange exchange = {.seq = 1};
    struct bytes message;
    uint32_t request;
    bool alive = host_hello(host, fd, &exchange.session);

    while (alive && host_receive(host, fd, &request, &message)) {
        const struct draft *draft =
            call_in(&message) == 0 ? NULL : atomic_exchange(next, NULL);

        alive = lie_answer(fd, request, &message, &exchange, draft);
        bytes_free(&message);
    }
}

void
expect_tofu(struct rpcrt_call *call, const char *what)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;
    enum rpcrt_code code;

    rpcrt_call_set_wait_for_ready(call, true);
    code = probe_echo(call, &request, &reply);
    cr_assert_eq(code, RPCRT_OK, "after %s: %s: %s", what,
                 rpcrt_code_name(code), rpcrt_call_message(call));
    cr_assert_eq(reply->payload.len, 4);
    cr_assert_arr_eq(reply->payload.data, "tofu", 4);
    rpcrt_call_set_wait_for_ready(call, false);
}
