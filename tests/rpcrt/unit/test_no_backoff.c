/*
 * Service configs that say "0s": gRPC wants more than that, but rpcrt accepts it.
 */
#include "client/config/service_config.h"

#include <criterion/criterion.h>

Test(config, no_backoff_is_the_shortest)
{
    static const char json[] =
        "{\"methodConfig\": [{\"name\": [{}], \"retryPolicy\": {"
        "\"maxAttempts\": 2, \"initialBackoff\": \"0s\", "
        "\"maxBackoff\": \"0s\", \"backoffMultiplier\": 1, "
        "\"retryableStatusCodes\": [\"UNAVAILABLE\"]}}]}";
    struct rpcrt__config *config = NULL;
    struct rpcrt__error error;
    const struct rpcrt_retry_policy *policy;

    cr_assert_eq(rpcrt__config_new(json, &error, &config), RPCRT_OK, "%s",
                 error.text);
    policy = &rpcrt__config_find(config, "/a.B/C")->policy;
    cr_expect_eq(policy->backoff_ms_min, 1u); /* 0 would be the default */
    cr_expect_eq(policy->backoff_ms_max, 1u);
    rpcrt__config_free(config);
}
