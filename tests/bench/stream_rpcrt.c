/*
 * Subjects "rpcrt-pour", a stream of the server, and "rpcrt-sink", one of the
 * client: one stream through the stubs that wait, or 32 if the name ends with "-32".
 */
#include "bench/meter.h"
#include "bench/service.h"

#include <string.h>

static void
take_all(struct rpcrt_call *call, struct meter *meter, unsigned size)
{
    Bench__PourRequest request = BENCH__POUR_REQUEST__INIT;
    const Bench__EchoReply *message;

    request.size = size;
    echo_pour_open(call, &request);
    do {
        if (!echo_pour_next(call, &message) || message->payload.len != size) {
            subject_fail("rpcrt: %s", rpcrt_call_message(call));
        }
    } while (meter_count(meter));
    rpcrt_call_cancel(call);
    if (echo_pour_finish(call) != RPCRT_CANCELLED) {
        subject_fail("rpcrt: %s", rpcrt_call_message(call));
    }
}

static void
send_all(struct rpcrt_call *call, struct meter *meter, unsigned size)
{
    Bench__EchoRequest message = BENCH__ECHO_REQUEST__INIT;
    const Bench__SinkReply *reply;
    uint64_t n_sent = 0;

    message.payload.data = service_payload;
    message.payload.len = size;
    echo_sink_open(call);
    do {
        if (!echo_sink_send(call, &message)) {
            subject_fail("rpcrt: %s", rpcrt_call_message(call));
        }
        n_sent++;
    } while (meter_count(meter));
    if (echo_sink_finish(call, &reply) != RPCRT_OK ||
        reply->messages != n_sent) {
        subject_fail("rpcrt: messages are missing: %s",
                     rpcrt_call_message(call));
    }
}

struct run {
    const struct subject_args *args;
    struct rpcrt_channel *channel;
    struct meter meter;
};

static void *
run_stream(void *arg)
{
    struct run *run = arg;
    struct rpcrt_call *call;

    service_must(rpcrt_call_new(run->channel, 0, &call));
    if (strstr(run->args->name, "pour") != NULL) {
        take_all(call, &run->meter, run->args->depth);
    } else {
        send_all(call, &run->meter, run->args->depth);
    }
    rpcrt_call_free(call);
    return NULL;
}

static void
measure(const struct subject_args *args)
{
    struct run run = {.args = args, .channel = service_channel(args)};

    meter_start(&run.meter, args->seconds);
    if (strstr(args->name, "-32") != NULL) {
        meter_share(&run.meter, 32, run_stream, &run);
    } else {
        (void)run_stream(&run);
    }
    meter_print(&run.meter);
    rpcrt_channel_free(run.channel);
}

int
main(int argc, char **argv)
{
    return subject_main(argc, argv, service_serve, measure);
}
