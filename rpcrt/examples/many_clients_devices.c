/*
 * Simulate 300 devices. Each has its own connection, sends a reading every second, and opens
 * its stream again if the collector restarts. See rpcrt/docs/streams.md.
 */
#include "telemetry.client.h"
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <unistd.h>

enum { DEVICES = 300 };

int
main(void)
{
    static struct rpcrt_channel *channels[DEVICES];
    static struct rpcrt_call *calls[DEVICES];
    Telemetry__Reading reading = TELEMETRY__READING__INIT;

    for (unsigned i = 0; i < DEVICES; i++) {
        if (rpcrt_channel_new("ipc://many_clients.socket", nullptr,
                              &channels[i]) != RPCRT_OK ||
            rpcrt_call_new(channels[i], RPCRT_NO_DEADLINE, &calls[i]) !=
                RPCRT_OK) {
            fprintf(stderr, "many_clients_devices: %s\n", rpcrt_last_error());
            return 1;
        }
        rpcrt_call_set_wait_for_ready(calls[i], true);
        telemetry_report_open(calls[i]);
    }
    for (;; sleep(1)) {
        for (unsigned i = 0; i < DEVICES; i++) {
            reading.device = i;
            reading.value = i / 10.0;
            if (!telemetry_report_send(calls[i], &reading)) {
                telemetry_report_open(calls[i]); /* the stream has ended */
            }
        }
    }
}
