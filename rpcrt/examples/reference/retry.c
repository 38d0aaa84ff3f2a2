/* Give up to four attempts to the methods of Notes that are safe to repeat. */
#include <rpcrt/rpcrt.h>

static const char config[] =
    "{\"methodConfig\": [{"
    "  \"name\": [{\"service\": \"Notes\"}],"
    "  \"retryPolicy\": {"
    "    \"maxAttempts\": 4, \"backoffMultiplier\": 2,"
    "    \"initialBackoff\": \"0.05s\", \"maxBackoff\": \"1s\","
    "    \"retryableStatusCodes\": [\"UNAVAILABLE\"]}}]}";

enum rpcrt_code
open_with_retries(const char *address, struct rpcrt_channel **ret_channel)
{
    const struct rpcrt_channel_options options = {.service_config = config};

    return rpcrt_channel_new(address, &options, ret_channel);
}
