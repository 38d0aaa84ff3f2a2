/*
 * How long a call waits for its next attempt: by the policy, and by what the
 * server says.
 */
#include "client/calls/call.h"
#include "wire/protobuf/details.h"

#include <criterion/criterion.h>
#include <rpcrt/retry.h>
#include <string.h>

Test(retry, heeds_what_the_server_says)
{
    static const struct {
        const char *trailer;    /* NULL: none */
        uint64_t retry_info_ms; /* UINT64_MAX: none */
        enum rpcrt__pushback pushback;
        uint32_t ms;
        uint32_t retry_after_ms;
    } cases[] = {
        {NULL, UINT64_MAX, RPCRT__PUSHBACK_NONE, 7, 0},
        {NULL, 0, RPCRT__PUSHBACK_NONE, 7, 0},
        {NULL, 1500, RPCRT__PUSHBACK_AT_LEAST, 1500, 0},
        {"20", 1500, RPCRT__PUSHBACK_AFTER, 20, 0},
        {"-1", 1500, RPCRT__PUSHBACK_NEVER, 7, 0},
        {"soon", 1500, RPCRT__PUSHBACK_NEVER, 7, 0},
        /* With Retry-After, the longer minimum holds. */
        {NULL, UINT64_MAX, RPCRT__PUSHBACK_AT_LEAST, 2000, 2000},
        {NULL, 1500, RPCRT__PUSHBACK_AT_LEAST, 2000, 2000},
        {NULL, 1500, RPCRT__PUSHBACK_AT_LEAST, 1500, 1000},
        {"20", 1500, RPCRT__PUSHBACK_AFTER, 20, 2000},
        /* 24 days, 30 days, and 10,000 years */
        {NULL, UINT64_C(2073600000), RPCRT__PUSHBACK_AT_LEAST, 2073600000, 0},
        {NULL, UINT64_C(2592000000), RPCRT__PUSHBACK_NEVER, 7, 0},
        {NULL, UINT64_C(315576000000000), RPCRT__PUSHBACK_NEVER, 7, 0},
        {"2592000000", UINT64_MAX, RPCRT__PUSHBACK_NEVER, 7, 0},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        static struct rpcrt_call call;
        uint8_t info[RPCRT__RETRY_INFO_MAX];
        uint8_t details[128];
        struct rpcrt__error error;
        uint32_t ms = 7;

        rpcrt__metadata_init(&call.reply_metadata, NULL);
        if (cases[i].trailer != NULL) {
            cr_assert_eq(
                rpcrt__metadata_set(&call.reply_metadata, RPCRT_RETRY_PUSHBACK,
                                    cases[i].trailer, strlen(cases[i].trailer),
                                    RPCRT_METADATA_BYTES_MAX, &error),
                RPCRT_OK);
        }
        call.use.deadline_ns = RPCRT__NEVER;
        call.attempt.retry_after_ms = cases[i].retry_after_ms;
        call.details = NULL;
        if (cases[i].retry_info_ms != UINT64_MAX) {
            call.details = details;
            call.details_size = rpcrt__details_put(
                details, 0, RPCRT__RETRY_INFO, info,
                rpcrt__retry_info_encode(cases[i].retry_info_ms, info), details,
                sizeof details);
        }
        cr_expect_eq(rpcrt__pushback_get(&call, &ms), cases[i].pushback, "%zu",
                     i);
        cr_expect_eq(ms, cases[i].ms, "%zu: %u", i, ms);
        rpcrt__metadata_fini(&call.reply_metadata);
    }
}

Test(retry, begins_with_the_shortest_backoff_after_a_time_of_the_server)
{
    static const struct rpcrt_retry_policy policy = {
        .backoff_ms_min = 100, .backoff_ms_max = 2000, .backoff_factor = 5};
    static const struct {
        enum rpcrt__pushback pushback;
        uint32_t ms;
        uint64_t expected_ms; /* a fifth more or less, unless it is the
                                 server's */
    } steps[] = {
        {RPCRT__PUSHBACK_NONE, 0, 100},
        {RPCRT__PUSHBACK_NONE, 0, 500},
        {RPCRT__PUSHBACK_NONE, 0, 2000},
        {RPCRT__PUSHBACK_AFTER, 30, 30},
        {RPCRT__PUSHBACK_NONE, 0, 100},
        {RPCRT__PUSHBACK_NONE, 0, 500},
        {RPCRT__PUSHBACK_AFTER, 0, 0},
        {RPCRT__PUSHBACK_AFTER, 9000, 9000},
        {RPCRT__PUSHBACK_NONE, 0, 100},
        /* A minimum neither shortens the backoff nor starts it again. */
        {RPCRT__PUSHBACK_AT_LEAST, 30, 500},
        {RPCRT__PUSHBACK_AT_LEAST, 9000, 9000},
        {RPCRT__PUSHBACK_NONE, 0, 2000},
    };
    struct rpcrt__attempts attempts = {.n_backoffs = 7};

    rpcrt__attempts_reset(&attempts);
    attempts.policy = &policy;
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        uint64_t expected_ns = steps[i].expected_ms * RPCRT__MS;
        uint64_t spread_ns =
            steps[i].ms == steps[i].expected_ms ? 0 : expected_ns / 5;
        uint64_t ns =
            rpcrt__attempts_pause_ns(&attempts, steps[i].pushback, steps[i].ms);

        cr_expect_geq(ns, expected_ns - spread_ns, "%zu", i);
        cr_expect_leq(ns, expected_ns + spread_ns, "%zu", i);
    }
}
