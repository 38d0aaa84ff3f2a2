/*
 * Print the collector's readings as they arrive. See rpcrt/docs/streams.md.
 */
#include "telemetry.client.h"
#include <rpcrt/rpcrt.h>
#include <stdio.h>

int
main(void)
{
    Telemetry__FollowRequest request = TELEMETRY__FOLLOW_REQUEST__INIT;
    const Telemetry__Reading *reading;
    struct rpcrt_channel *channel = nullptr;
    struct rpcrt_call *call = nullptr;

    if (rpcrt_channel_new("ipc://many_clients.socket", nullptr, &channel) !=
            RPCRT_OK ||
        rpcrt_call_new(channel, RPCRT_NO_DEADLINE, &call) != RPCRT_OK) {
        fprintf(stderr, "many_clients_dashboard: %s\n", rpcrt_last_error());
    } else {
        rpcrt_call_set_wait_for_ready(call, true);
        telemetry_follow_open(call, &request);
        while (telemetry_follow_next(call, &reading)) {
            printf("device %u: %.1f\n", (unsigned)reading->device,
                   reading->value);
            if (fflush(stdout) != 0) {
                rpcrt_call_cancel(call);
            }
        }
        if (telemetry_follow_finish(call) != RPCRT_CANCELLED) {
            fprintf(stderr, "many_clients_dashboard: %s\n",
                    rpcrt_call_message(call));
        }
    }
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
    return 1;
}
