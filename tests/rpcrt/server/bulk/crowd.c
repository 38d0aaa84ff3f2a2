/*
 * The peers of depot.h.
 */
#include "rpcrt/server/bulk/depot.h"

#include "support/stream.h"

static enum rpcrt_code
make_call(struct crowd *crowd, struct rpcrt_call *call)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;
    enum rpcrt_code code;

    if (crowd->job == STORE || crowd->job == STORE_TOGETHER) {
        request.payload = (ProtobufCBinaryData){crowd->size, probe_pattern(0)};
    } else {
        request.reply_size = crowd->size;
    }
    code = crowd->job == FETCH_TOGETHER || crowd->job == STORE_TOGETHER
               ? probe_hang(call, &request, &reply)
               : probe_meet(call, &request, &reply);
    if (code == RPCRT_OK) {
        cr_assert_eq(reply->payload.len, request.reply_size);
        cr_assert(crowd->size == DEPOT_HUGE_SIZE ||
                  probe_is_pattern(reply->payload, 0));
        crowd->n_read++;
    }
    return code;
}

/* Read a stream to its end, which must come after `n` messages if it is OK. */
static enum rpcrt_code
read_all(struct crowd *crowd, struct rpcrt_call *call, next_fn *next,
         uint32_t n)
{
    const Probe__V1__EchoReply *reply;
    enum rpcrt_code code;
    uint32_t i = 0;

    while (next(call, &reply)) {
        cr_assert_eq(reply->payload.len, crowd->size);
        cr_assert(probe_is_pattern(reply->payload, i++));
        crowd->n_read++;
        if (crowd->is_leaving) {
            return RPCRT_OK;
        }
        bed_sleep_ms(crowd->pause_ms);
    }
    code = rpcrt_call_finish(call, NULL);
    cr_assert(code != RPCRT_OK || i == n, "%u of %u messages", i, n);
    return code;
}

static enum rpcrt_code
download(struct crowd *crowd, struct rpcrt_call *call)
{
    struct script script;

    script_init(&script, crowd->n_messages, crowd->size, 0);
    if (crowd->job == DOWNLOAD) {
        probe_pour_open(call, &script.message);
        return read_all(crowd, call, probe_pour_next, crowd->n_messages);
    }
    probe_trickle_open(call, &script.message);
    return read_all(crowd, call, probe_trickle_next, crowd->n_messages);
}

struct sender {
    const struct crowd *crowd;
    struct rpcrt_call *call;
};

static void *
send_all(void *arg)
{
    const struct sender *sender = arg;
    const struct crowd *crowd = sender->crowd;
    send_fn *send = crowd->job == UPLOAD_BY_EVENTS ? probe_chat_later_send
                                                   : probe_chat_send;
    bool is_open = true;

    for (uint32_t i = 0; i < crowd->n_messages && is_open; i++) {
        Probe__V1__Step step = step_of(i, crowd->size);

        if (crowd->job == WRITE_FIRST && i == 0) {
            step.n_replies = crowd->n_messages;
            step.reply_size = crowd->size;
        }
        is_open = send(sender->call, &step);
    }
    rpcrt_call_close_send(sender->call);
    return NULL;
}

static enum rpcrt_code
upload(struct crowd *crowd, struct rpcrt_call *call)
{
    bool has_events = crowd->job == UPLOAD_BY_EVENTS;
    struct sender sender = {crowd, call};
    pthread_t thread;

    (has_events ? probe_chat_later_open : probe_chat_open)(call);
    cr_assert_eq(pthread_create(&thread, NULL, send_all, &sender), 0);
    if (crowd->job != WRITE_FIRST) {
        cr_assert_eq(pthread_join(thread, NULL), 0);
        return read_all(crowd, call,
                        has_events ? probe_chat_later_next : probe_chat_next,
                        0);
    }
    for (uint32_t i = 0; i < crowd->n_messages; i++) {
        const Probe__V1__EchoReply *reply;

        cr_assert(probe_chat_next(call, &reply), "reply %u is missing", i);
    }
    cr_assert_eq(pthread_join(thread, NULL), 0);
    return read_all(crowd, call, probe_chat_next, 0);
}

static void *
run_peer(void *arg)
{
    struct crowd *crowd = arg;
    CALL_OF(call, bed_call(crowd->channel, 5 * BED_TIMEOUT_MS));
    enum rpcrt_code code =
        crowd->job <= STORE_TOGETHER ? make_call(crowd, call)
        : crowd->job == DOWNLOAD || crowd->job == DOWNLOAD_BY_EVENTS
            ? download(crowd, call)
            : upload(crowd, call);

    if (code == RPCRT_RESOURCE_EXHAUSTED) {
        cr_assert_not_null(strstr(rpcrt_call_message(call), "bytes_max"), "%s",
                           rpcrt_call_message(call));
        crowd->n_exhausted++;
    } else if (code != RPCRT_UNAVAILABLE || !crowd->is_leaving) {
        expect_ok(call, code);
    }
    return NULL;
}

void
crowd_start(struct crowd *crowd)
{
    for (unsigned i = 0; i < crowd->n_peers; i++) {
        cr_assert_eq(pthread_create(&crowd->threads[i], NULL, run_peer, crowd),
                     0);
    }
}

unsigned
crowd_finish(struct crowd *crowd)
{
    for (unsigned i = 0; i < crowd->n_peers; i++) {
        cr_assert_eq(pthread_join(crowd->threads[i], NULL), 0);
    }
    return crowd->n_exhausted;
}

unsigned
crowd_run(struct crowd *crowd)
{
    crowd_start(crowd);
    return crowd_finish(crowd);
}
