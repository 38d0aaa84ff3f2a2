/* Report each call that takes a server longer than a second. */
#include <rpcrt/interceptor.h>
#include <stdio.h>

static void
report_slow(void *file, struct rpcrt_ctx *,
            const struct rpcrt_call_record *record)
{
    if (record->duration_us > 1000000) {
        fprintf(file, "slow: %s from %s\n", record->method, record->peer);
    }
}

enum rpcrt_code
watch_slow_calls(struct rpcrt_server *server)
{
    struct rpcrt_server_interceptor slow = {.end = report_slow, .arg = stderr};

    return rpcrt_server_add_interceptor(server, &slow);
}
