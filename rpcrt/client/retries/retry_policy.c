/*
 * Retry policies: which one a call has, which failures it retries and how often, the backoff,
 * the server's pushback, and throttling. This file decides; retry.c and hedge.c make the attempts.
 */
#include "client/calls/call.h"
#include "client/retries/retry.h"
#include "core/busy.h"
#include "core/clock.h"
#include "core/random.h"
#include "wire/protobuf/details.h"
#include <rpcrt/retry.h>
#include <stdlib.h>

const struct rpcrt_retry_policy *
rpcrt__retry_policy_of(const struct rpcrt_call *call)
{
    if ((call->method->flags & RPCRT__REPEATABLE) == 0 ||
        rpcrt__is_stream(call)) {
        return NULL;
    }
    return call->config != NULL && call->config->policy.attempts_max > 0
               ? &call->config->policy
               : call->method->retry;
}

uint32_t
rpcrt__attempts_max(const struct rpcrt_retry_policy *policy)
{
    uint32_t n_max =
        policy->attempts_max == 0 ? RPCRT_RETRY_ATTEMPTS : policy->attempts_max;

    return n_max < RPCRT_ATTEMPTS_MAX ? n_max : RPCRT_ATTEMPTS_MAX;
}

bool
rpcrt__policy_retries(const struct rpcrt_retry_policy *policy,
                      enum rpcrt_code code)
{
    uint32_t codes = policy->codes == 0 && policy->hedging_ms == 0
                         ? UINT32_C(1) << RPCRT_UNAVAILABLE
                         : policy->codes;

    return (codes >> code & 1) != 0;
}

/* -- backoff --------------------------------------------------------------- */

/* Return the delay for backoff number `n`, as in gRFC A6: initial *
 * multiplier^(n - 1), capped at the maximum, with a jitter of 20% either way. An
 * exact pushback makes `n` start again from 1. */
static uint64_t
backoff_ns(const struct rpcrt_retry_policy *policy, uint32_t n)
{
    double factor = policy->backoff_factor > 0 ? policy->backoff_factor
                                               : RPCRT_RETRY_BACKOFF_FACTOR;
    double ms = policy->backoff_ms_min > 0 ? policy->backoff_ms_min
                                           : RPCRT_RETRY_BACKOFF_MIN_MS;
    double max_ms = policy->backoff_ms_max > 0 ? policy->backoff_ms_max
                                               : RPCRT_RETRY_BACKOFF_MAX_MS;
    uint64_t ns;

    for (uint32_t i = 1; i < n && ms < max_ms; i++) {
        ms *= factor;
    }
    ns = (uint64_t)((ms < max_ms ? ms : max_ms) * (double)RPCRT__MS);
    return ns - ns / 5 + (ns > 0 ? rpcrt__random() % (ns / 5 * 2 + 1) : 0);
}

uint64_t
rpcrt__attempts_pause_ns(struct rpcrt__attempts *attempts,
                         enum rpcrt__pushback pushback, uint32_t pushback_ms)
{
    if (pushback == RPCRT__PUSHBACK_AFTER) {
        attempts->n_backoffs = 0;
        return pushback_ms * RPCRT__MS;
    }
    return rpcrt__later(backoff_ns(attempts->policy, ++attempts->n_backoffs),
                        pushback_ms * RPCRT__MS);
}

/* -- server pushback ------------------------------------------------------- */

/* The longest pushback, about 24 days. A longer one means "don't retry". */
#define PUSHBACK_MS_MAX (UINT32_MAX / 2)

/* Return the least delay that a failure's RetryInfo and Retry-After ask for, or 0. */
static uint64_t
least_delay_ms(const struct rpcrt_call *call)
{
    uint64_t header_ms = call->attempt.retry_after_ms;
    uint64_t info_ms;

    if (call->details == NULL ||
        !rpcrt__retry_info_decode(call->details, call->details_size,
                                  &info_ms) ||
        info_ms == RPCRT__BUSY_MS) {
        info_ms = 0;
    }
    /* Don't let a Retry-After rule out every retry: it may come from a
     * proxy's error page, while the proxy's other servers work. */
    if (call->use.started_ns + header_ms * RPCRT__MS >= call->use.deadline_ns) {
        header_ms = 0;
    }
    return info_ms > header_ms ? info_ms : header_ms;
}

enum rpcrt__pushback
rpcrt__pushback_get(const struct rpcrt_call *call, uint32_t *ret_ms)
{
    const char *text =
        rpcrt__metadata_get(&call->reply_metadata, RPCRT_RETRY_PUSHBACK, NULL);
    uint64_t ms;
    char *end;

    if (text == NULL) {
        ms = least_delay_ms(call);
        if (ms == 0) {
            return RPCRT__PUSHBACK_NONE;
        }
    } else {
        ms = strtoul(text, &end, 10);
        if (text[0] < '0' || text[0] > '9' || *end != '\0') {
            return RPCRT__PUSHBACK_NEVER;
        }
    }
    if (ms > PUSHBACK_MS_MAX) {
        return RPCRT__PUSHBACK_NEVER;
    }
    *ret_ms = (uint32_t)ms;
    return text != NULL ? RPCRT__PUSHBACK_AFTER : RPCRT__PUSHBACK_AT_LEAST;
}

/* -- throttling ------------------------------------------------------------ */

bool
rpcrt__throttle_open(const struct rpcrt__throttle *throttle)
{
    return throttle->tokens_max == 0 ||
           throttle->tokens > throttle->tokens_max / 2;
}

void
rpcrt__throttle_failed(struct rpcrt__throttle *throttle)
{
    throttle->tokens -= throttle->tokens < 1000 ? throttle->tokens : 1000;
}

void
rpcrt__throttle_succeeded(struct rpcrt__throttle *throttle)
{
    uint32_t missing = throttle->tokens_max - throttle->tokens;

    throttle->tokens +=
        throttle->token_ratio < missing ? throttle->token_ratio : missing;
}
