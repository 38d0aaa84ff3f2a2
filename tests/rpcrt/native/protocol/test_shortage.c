/*
 * A call for which the server has no memory or room still ends with a true status.
 */
#include "rpcrt/native/protocol/peer.h"
#include "support/faulty_alloc.h"

#include <string.h>

static uint8_t zeros[30000];

/* The request grows until it leaves no room for even an empty reply. */
Test(shortage, of_a_calls_memory_for_its_reply_refuses_the_call, .timeout = 60)
{
    const struct rpcrt_server_options options = {.arena_size_max = 16384};
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__CountReply *reply;
    unsigned n_refused = 0;

    BED(bed, "inproc", &options, NULL);
    CALL(call, bed.channel);
    for (size_t size = 4096; size <= options.arena_size_max; size += 8) {
        const uint64_t n_counted = bed.probe.n_counted;

        request.payload = (ProtobufCBinaryData){size, zeros};
        if (probe_count(call, &request, &reply) != RPCRT_OK &&
            strstr(rpcrt_call_message(call), "reply does not fit") != NULL) {
            n_refused++;
            cr_assert_eq(rpcrt_call_code(call), RPCRT_RESOURCE_EXHAUSTED);
            cr_assert_not(rpcrt_call_may_have_run(call));
            cr_assert_eq(bed.probe.n_counted, n_counted);
        }
    }
    cr_expect_gt(n_refused, 0);
}

#define N_PER_MESSAGE 7000u
#define N_REFUSED (6 * N_PER_MESSAGE)

/* Each call is too large by another amount, so that no two have the same text.
 * All these texts would exceed what the server queues for a connection. */
Test(shortage, of_room_for_reasons_does_not_end_the_connection, .timeout = 60)
{
    unsigned n_ended = 0;

    BED(bed, "tcp", NULL, NULL);
    PEER(peer, bed.address, 16);
    for (uint32_t call = 1; call <= N_REFUSED;) {
        struct bytes calls = peer_message(&peer, 1);

        for (unsigned i = 0; i < N_PER_MESSAGE; i++, call++) {
            put_call_part(&calls, call, ECHO, (1u << 30) + call, NULL, 0);
        }
        cr_assert(peer_send(&peer, &calls));
    }
    while (n_ended < N_REFUSED) {
        struct bytes credit = peer_message(&peer, 1);
        BYTES(message);
        struct frame frame;
        size_t at = HEADER_SIZE;

        cr_assert(peer_send(&peer, &credit));
        cr_assert(peer_receive(&peer, PEER_PATIENCE_MS, &message));
        while (next_frame(&message, &at, &frame)) {
            cr_assert_neq(frame.type, GOAWAY);
            n_ended += frame.type == STATUS ? frame.aux + 1u : 0;
        }
    }
    cr_expect_eq(n_ended, N_REFUSED);
}

/* Sending the details takes memory that a call doesn't have from the start. */
static enum rpcrt_code
fail_at_length(const void *, void *, struct rpcrt_ctx *ctx,
               const ProtobufCMessage *, ProtobufCMessage *)
{
    const enum rpcrt_code code = rpcrt_ctx_fail(ctx, RPCRT_NOT_FOUND, "gone");

    (void)rpcrt_ctx_set_details(ctx, zeros, RPCRT_DETAILS_SIZE_MAX);
    return code;
}

static const struct rpcrt_method once = {
    .path = "/test.Shortage/Once",
    .request = &probe__v1__echo_request__descriptor,
    .reply = &probe__v1__echo_reply__descriptor,
    .flags = RPCRT_METHOD_ONCE};

static enum rpcrt_code
serve_once(struct rpcrt_server *server, void *)
{
    static const struct rpcrt_service service = {
        .name = "test.Shortage", .methods = &once, .n_methods = 1};
    static rpcrt_glue_fn *const glue[] = {fail_at_length};

    return rpcrt_server_add(server, &service, glue, NULL, NULL);
}

/* Call while allocation `n` fails. A repeat comes after a call without faults. */
static void
fail_without_memory(uint64_t n, bool is_repeat)
{
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const ProtobufCMessage *reply;
    enum rpcrt_code code;

    BED_WITH(bed, "inproc", serve_once, NULL);
    CALL(call, bed.channel);
    bed_echo(call, 0);
    cr_assert_eq(rpcrt_call_set_metadata_text(call, RPCRT_IDEMPOTENCY_KEY, "a"),
                 RPCRT_OK);
    if (is_repeat) {
        expect_code(call, RPCRT_NOT_FOUND,
                    rpcrt_call_unary(call, &once, &request.base, &reply));
    }
    faulty_alloc_fail_at(n);
    code = rpcrt_call_unary(call, &once, &request.base, &reply);
    faulty_alloc_fail_at(FAULTY_ALLOC_NEVER);
    cr_expect(code == RPCRT_NOT_FOUND || code == RPCRT_RESOURCE_EXHAUSTED ||
                  code == RPCRT_UNAVAILABLE,
              "%s: %s", rpcrt_code_name(code), rpcrt_call_message(call));
    if (is_repeat && code == RPCRT_NOT_FOUND) {
        cr_expect(strstr(rpcrt_call_message(call), "gone") != NULL, "%s",
                  rpcrt_call_message(call));
    }
}

Test(shortage, of_memory_for_a_status_keeps_its_code, .timeout = 100)
{
    faulty_alloc_install();
    for (uint64_t n = 0; n < 16; n++) {
        fail_without_memory(n, false);
        fail_without_memory(n, true);
    }
    cr_expect_eq(faulty_alloc_live(), 0);
    faulty_alloc_remove();
}
