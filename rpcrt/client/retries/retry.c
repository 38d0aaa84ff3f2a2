/*
 * Sequential retries. A call that waits for its next attempt is on no
 * connection and in no send queue, but in channel->attempts_due. The channel's
 * timer starts the attempt, so that never happens on the stack where the last
 * one ended.
 */
#include "client/retries/retry.h"

#include "client/balancing/balance.h"
#include "client/calls/call.h"
#include "client/connections/connection.h"
#include "client/retries/hedge.h"
#include "client/retries/replay.h"
#include "client/warn.h"
#include "core/clock.h"
#include "core/lock.h"
#include "core/random.h"
#include "core/seed.h"
#include <errno.h>
#include <inttypes.h>
#include <rpcrt/retry.h>
#include <stdio.h>
#include <string.h>

/* The most transparent retries in one use of a call. */
#define TRANSPARENT_MAX 2u

/* -- per-attempt metadata -------------------------------------------------- */

/* Return true if the call's connection doesn't tell which process serves it. */
static bool
lacks_instance(const struct rpcrt_call *call)
{
    return call->connection != NULL &&
           !call->connection->protocol->names_instance;
}

/* Return true if another metadata entry of `size` encoded bytes fits both
 * `extra` and the protocol's limits. */
static bool
entry_fits(const struct rpcrt_call *call, size_t size)
{
    const struct rpcrt__attempts *attempts = &call->attempts;
    size_t size_max = call->connection != NULL
                          ? call->connection->metadata_size_max
                          : call->channel->options.metadata_size_max;

    return attempts->extra_size + size <= sizeof attempts->extra &&
           call->use.out_metadata_size + attempts->extra_size + size <=
               size_max &&
           call->use.n_out_metadata + attempts->n_extra <
               RPCRT_METADATA_ENTRIES_MAX;
}

/* Append a metadata entry to `attempts.extra`. Returns false if it doesn't fit,
 * or if the program has set that key. */
static bool
add(struct rpcrt_call *call, const char *key, const char *value)
{
    struct rpcrt__attempts *attempts = &call->attempts;
    const struct rpcrt_call *owner =
        attempts->primary != NULL ? attempts->primary : call;
    size_t key_size = strlen(key);
    size_t value_size = strlen(value);
    size_t size = 4 + key_size + value_size;
    uint8_t *at = attempts->extra + attempts->extra_size;

    if (rpcrt__metadata_get(&owner->settings.metadata, key, NULL) != NULL ||
        !entry_fits(call, size)) {
        return false;
    }
    memcpy(rpcrt__entry_put_key(at, key, key_size, value_size), value,
           value_size);
    attempts->extra_size += (uint32_t)size;
    attempts->n_extra++;
    return true;
}

/* Generate the idempotency key, or set `lacks_key` if that must wait. Two devices
 * that boot alike could otherwise send the same key, and one would get the
 * other's reply. An error is stored as the call's result. */
static void
generate_key(struct rpcrt_call *call)
{
    uint64_t words[2];
    int number = rpcrt__random_fill(words, sizeof words);
    struct rpcrt__error why;
    char key[33];

    call->use.lacks_key = number == EAGAIN;
    if (call->use.lacks_key) {
        return;
    }
    if (number != 0) {
        (void)rpcrt__random_error(&why, number, "its idempotency key");
        (void)rpcrt__error_set(&call->result, why.code, "%s: %s",
                               call->method->path, why.text);
        return;
    }
    (void)snprintf(key, sizeof key, "%016" PRIx64 "%016" PRIx64, words[0],
                   words[1]);
    if (!add(call, RPCRT_IDEMPOTENCY_KEY, key)) {
        (void)rpcrt__error_set(&call->result, RPCRT_RESOURCE_EXHAUSTED,
                               "%s: no room for an idempotency key beside the "
                               "metadata of the call",
                               call->method->path);
    }
    call->attempts.key_size = call->attempts.extra_size;
}

/* Reset `attempts.extra`, and generate an idempotency key if the method needs
 * one and the program gave none. */
static void
begin_extra(struct rpcrt_call *call)
{
    call->attempts.extra_size = 0;
    call->attempts.key_size = 0;
    call->attempts.n_extra = 0;
    if ((call->method->flags & RPCRT_METHOD_ONCE) == 0) {
        return;
    }
    call->attempts.key_ns = rpcrt__boot_ns();
    if (rpcrt__metadata_get(&call->settings.metadata, RPCRT_IDEMPOTENCY_KEY,
                            NULL) == NULL) {
        generate_key(call);
    }
}

uint32_t
rpcrt__extra_renew(struct rpcrt_call *call)
{
    struct rpcrt__attempts *attempts = &call->attempts;
    char text[24];

    attempts->extra_size = attempts->key_size;
    attempts->n_extra = attempts->key_size > 0;
    if (attempts->bound != RPCRT__UNBOUND && lacks_instance(call)) {
        /* is_harmless() has checked that this fits. */
        (void)add(call, RPCRT_REPLAY_ONLY, "1");
    }
    if ((call->method->flags & RPCRT_METHOD_ONCE) != 0 &&
        (attempts->may_have_run || attempts->primary != NULL)) {
        /* Send the key's age, by which a server without stamps detects that it
         * may have forgotten the key. After mere refusals, it never had it. */
        uint64_t age_ns = rpcrt__boot_ns() - attempts->key_ns;

        (void)snprintf(text, sizeof text, "%" PRIu64,
                       (age_ns + RPCRT__MS - 1) / RPCRT__MS);
        (void)add(call, RPCRT_FIRST_ATTEMPT, text);
    }
    (void)snprintf(text, sizeof text, "%" PRIu32, attempts->n - 1);
    (void)add(call, RPCRT_PREVIOUS_ATTEMPTS, text);
    return attempts->extra_size;
}

uint8_t
rpcrt__attempts_stamp(struct rpcrt_call *call, uint64_t latest)
{
    if (!call->attempts.may_have_run) {
        call->attempts.stamp = latest;
        return RPCRT__STAMPED;
    }
    /* An age that the program has set is that of an earlier call, which the stamp
     * doesn't cover. It marks the attempt as a retry, and the server checks both. */
    return rpcrt__metadata_get(&call->settings.metadata, RPCRT_FIRST_ATTEMPT,
                               NULL) != NULL
               ? RPCRT__STAMPED
               : RPCRT__STAMPED | RPCRT__RETRY;
}

/* The most digits of a key's age in milliseconds; enough for 300 years. */
#define AGE_DIGITS 13u

/* Return true if a retry can't execute the call twice in a harmful way. A
 * server without the idempotency key would run the call again, so the retry
 * needs space in its metadata for the key's age and, over HTTP, for
 * RPCRT_REPLAY_ONLY. */
static bool
is_harmless(const struct rpcrt_call *call, enum rpcrt_origin origin)
{
    const struct rpcrt__attempts *attempts = &call->attempts;
    size_t size = (size_t)call->use.out_metadata_size + attempts->key_size;
    size_t n = (size_t)call->use.n_out_metadata + (attempts->key_size > 0);

    if (rpcrt__method_repeats(call->method) ||
        !(attempts->may_have_run || rpcrt__call_may_run(call, origin))) {
        return true;
    }
    if (rpcrt__metadata_get(&call->settings.metadata, RPCRT_FIRST_ATTEMPT,
                            NULL) == NULL) {
        size += 4 + strlen(RPCRT_FIRST_ATTEMPT) + AGE_DIGITS;
        n++;
    }
    if (lacks_instance(call)) {
        size += RPCRT__REPLAY_ONLY_SIZE;
        n++;
    }
    return size <= call->channel->options.metadata_size_max &&
           n <= RPCRT_METADATA_ENTRIES_MAX;
}

/* -- starting a use -------------------------------------------------------- */

void
rpcrt__attempts_init(struct rpcrt__attempts *attempts)
{
    rpcrt__list_init(&attempts->due);
    rpcrt__list_init(&attempts->hedges);
    rpcrt__list_init(&attempts->hedge);
}

void
rpcrt__attempts_reset(struct rpcrt__attempts *attempts)
{
    attempts->policy = NULL;
    attempts->n = 1;
    attempts->n_backoffs = 0;
    attempts->n_transparent = 0;
    attempts->may_have_run = false;
    attempts->bound = RPCRT__UNBOUND;
    attempts->text = NULL;
    attempts->hedged = false;
    attempts->idle = false;
    attempts->stopped = false;
}

/* Return true if the service config gives the call a policy that can't apply. */
static bool
has_idle_policy(const struct rpcrt_call *call)
{
    return call->config != NULL && call->config->policy.attempts_max > 0 &&
           rpcrt__retry_policy_of(call) == NULL;
}

static void
warn_of_idle_policy(const struct rpcrt_call *call)
{
    const char *path = call->method->path, *slash = strrchr(path, '/');

    if (rpcrt__is_stream(call)) {
        rpcrt__warn_once(
            "service config: %s is not retried, because it streams: "
            "open it again yourself",
            path);
    } else if (slash != NULL && slash != path) {
        rpcrt__warn_once("service config: %s is not retried, because it isn't "
                         "marked as safe "
                         "to repeat: if it is, give it an idempotency_level, "
                         "or generate its "
                         "code with --rpcrt_opt=idempotent=%.*s.%s",
                         path, (int)(slash - path - 1), path + 1, slash + 1);
    }
}

/* Apply the service config's timeout and size limits to this use.
 * Fails the call if its request is too large. */
static void
apply_config(struct rpcrt_call *call)
{
    const struct rpcrt__config *config = call->channel->config;
    const struct rpcrt__config_method *method;
    uint32_t size = call->use.out_size - call->use.out_metadata_size;

    if (config != NULL && !call->configured) {
        call->config = rpcrt__config_find(config, call->method->path);
        call->configured = true;
        if (has_idle_policy(call) &&
            rpcrt__config_names(config, call->method->path)) {
            warn_of_idle_policy(call);
        }
    }
    method = call->config;
    call->request_size_max = UINT32_MAX;
    call->reply_size_max = call->channel->options.message_size_max;
    if (method == NULL) {
        return;
    }
    if (method->timeout_ms != 0) {
        uint64_t end_ns =
            rpcrt__deadline_ns(rpcrt__now_ns(), method->timeout_ms);

        call->use.deadline_ns =
            end_ns < call->use.deadline_ns ? end_ns : call->use.deadline_ns;
    }
    if (method->has_reply_max &&
        method->reply_size_max < call->reply_size_max) {
        call->reply_size_max = method->reply_size_max;
    }
    if (method->has_request_max) {
        call->request_size_max = method->request_size_max;
    }
    if (size > call->request_size_max) {
        (void)rpcrt__error_set(&call->result, RPCRT_RESOURCE_EXHAUSTED,
                               "%s: request of %" PRIu32 " bytes, the service "
                               "config allows %" PRIu32,
                               call->method->path, size,
                               call->request_size_max);
    }
}

void
rpcrt__attempts_begin(struct rpcrt_call *call)
{
    apply_config(call);
    call->attempts.policy = rpcrt__retry_policy_of(call);
    begin_extra(call);
    call->attempts.settled = call->channel->config == NULL &&
                             (call->method->flags & RPCRT__REPEATABLE) == 0;
}

/* Warn if the channel has several servers, but dials only one. [locked] */
static void
check_hedging(struct rpcrt_channel *channel)
{
    RPCRT__HOLDS(&channel->lock);
    if (channel->options.balancing == RPCRT_PICK_FIRST &&
        channel->n_endpoints > 1 && !channel->warned_of_hedging) {
        channel->warned_of_hedging = true;
        rpcrt__warn_once(
            "hedging reaches only one of several servers under pick-first: "
            "set the channel's balancing to round robin");
    }
}

void
rpcrt__attempts_launched(struct rpcrt_call *call)
{
    RPCRT__HOLDS(&call->channel->lock);
    if (rpcrt__hedge_is_on(call) && call->state != RPCRT__CALL_IDLE) {
        check_hedging(call->channel);
        call->attempts.earliest_ns = 0;
        rpcrt__attempts_schedule(call, RPCRT__NEXT_HEDGE,
                                 call->use.started_ns +
                                     call->attempts.policy->hedging_ms *
                                         RPCRT__MS);
    }
}

void
rpcrt__attempts_await_key(struct rpcrt_call *call)
{
    /* Keep a child of fork() from sending the call too, with another key. */
    rpcrt__channel_expect_threads(call->channel);
    rpcrt__attempts_schedule(call, RPCRT__NEXT_KEY, rpcrt__seed_request());
}

/* Start a call's first attempt if it can have its key by now. [locked] */
static void
retry_key(struct rpcrt_call *call, struct rpcrt__delivery *delivery)
{
    generate_key(call);
    if (call->use.lacks_key) {
        rpcrt__attempts_await_key(call);
    } else if (call->result.code != RPCRT_OK) {
        rpcrt__call_end(call, call->result.code, RPCRT_ORIGIN_LOCAL, delivery);
    } else {
        rpcrt__attempts_launched(call);
        rpcrt__channel_assign(call, delivery);
    }
}

/* -- after a failure ------------------------------------------------------- */

void
rpcrt__attempts_schedule(struct rpcrt_call *call, enum rpcrt__next next,
                         uint64_t due_ns)
{
    RPCRT__HOLDS(&call->channel->lock);
    call->attempts.next = next;
    call->attempts.due_ns = due_ns;
    rpcrt__list_remove(&call->attempts.due);
    rpcrt__list_append(&call->channel->attempts_due, &call->attempts.due);
    rpcrt__channel_wake(call->channel, due_ns);
}

void
rpcrt__attempts_forget(struct rpcrt_call *call, enum rpcrt_code code,
                       enum rpcrt_origin origin)
{
    struct rpcrt__attempts *attempts = &call->attempts;

    attempts->code = code;
    attempts->origin = origin;
    attempts->text = rpcrt__arena_copy(&call->arena, call->result.text,
                                       strlen(call->result.text));
    call->result.text[0] = '\0';
    if (rpcrt__call_may_run(call, origin)) {
        attempts->may_have_run = true;
        if (rpcrt__method_needs_key(call->method) &&
            attempts->bound == RPCRT__UNBOUND && call->connection != NULL) {
            attempts->bound = lacks_instance(call) ? RPCRT__BOUND_TO_CONNECTION
                                                   : RPCRT__BOUND_TO_INSTANCE;
            attempts->instance = call->connection->instance;
        }
    }
    if (call->connection != NULL) {
        call->result.code = code;
        call->use.origin = origin;
        rpcrt__connection_remove(call->connection, call, false);
    }
    rpcrt__list_remove(&call->queue);
    call->use.avoid = call->use.endpoint;
    call->state = RPCRT__CALL_WAITING;
    rpcrt__attempt_clear(&call->attempt);
    call->details = NULL;
    call->details_size = 0;
    rpcrt__metadata_init(&call->reply_headers, &call->arena);
    rpcrt__metadata_init(&call->reply_metadata, &call->arena);
}

/* Return true if a transparent retry may succeed: it can go to another
 * connection, within TRANSPARENT_MAX, or it is the first retry after a refusal
 * by the server's runtime, such as REFUSED_STREAM. An interceptor would only
 * reject the call again. A call that the health check has crowded out may meet
 * one at each server. */
static bool
is_worth_resending(const struct rpcrt_call *call, enum rpcrt_code code,
                   enum rpcrt_origin origin)
{
    if (code != RPCRT_UNAVAILABLE) {
        return code == RPCRT_RESOURCE_EXHAUSTED &&
               rpcrt__health_make_room(call) &&
               call->attempts.n_transparent <
                   call->channel->n_endpoints + TRANSPARENT_MAX;
    }
    if (call->channel->n_endpoints == 1 &&
        call->connection->state == RPCRT__CONNECTION_UP) {
        return origin == RPCRT_ORIGIN_RUNTIME &&
               call->attempts.n_transparent == 0;
    }
    return call->attempts.n_transparent < TRANSPARENT_MAX;
}

/* Schedule a resend, whatever the method, if the server refused the call
 * without executing it, and a resend may succeed. An unproven refusal
 * is enough if the method may run twice. A call that only waited in a connection
 * that has ended was never tried, so its resend doesn't count (gRFC A6). Returns
 * true if a resend was scheduled. A stream can't start over once the program may
 * have read part of the response. */
static bool
retry_transparently(struct rpcrt_call *call, enum rpcrt_code code,
                    enum rpcrt_origin origin)
{
    bool safe = call->attempt.refused || (call->attempt.maybe_refused &&
                                          rpcrt__method_repeats(call->method));
    bool only_waited;

    if (!safe || call->connection == NULL) {
        return false;
    }
    only_waited =
        call->attempt.unsent && call->connection->state != RPCRT__CONNECTION_UP;
    if (!only_waited && !is_worth_resending(call, code, origin)) {
        return false;
    }
    if (call->streaming &&
        (call->attempt.headers_received || call->attempt.reply_open ||
         (rpcrt__sends_stream(call) && !rpcrt__replay_rewind(call)))) {
        return false;
    }
    call->attempts.n_transparent += !only_waited;
    rpcrt__attempts_forget(call, code, origin);
    rpcrt__attempts_schedule(call, RPCRT__NEXT_AGAIN, rpcrt__now_ns());
    return true;
}

/* Schedule a retry after a code that the policy retries. Returns false if the
 * attempt limit, pushback, throttling, the deadline or the risk of running
 * twice forbids it. */
static bool
retry_with_backoff(struct rpcrt_call *call, enum rpcrt_code code,
                   enum rpcrt_origin origin)
{
    struct rpcrt__attempts *attempts = &call->attempts;
    struct rpcrt__throttle *throttle = &call->channel->throttle;
    uint32_t ms = 0;
    enum rpcrt__pushback pushback = rpcrt__pushback_get(call, &ms);
    uint64_t due_ns = rpcrt__now_ns();

    rpcrt__throttle_failed(throttle);
    due_ns += rpcrt__attempts_pause_ns(attempts, pushback, ms);
    if (attempts->n >= rpcrt__attempts_max(attempts->policy) ||
        pushback == RPCRT__PUSHBACK_NEVER || !rpcrt__throttle_open(throttle) ||
        due_ns >= call->use.deadline_ns || !is_harmless(call, origin)) {
        return false;
    }
    rpcrt__attempts_forget(call, code, origin);
    rpcrt__attempts_schedule(call, RPCRT__NEXT_RETRY, due_ns);
    return true;
}

bool
rpcrt__attempts_continue(struct rpcrt_call *call, enum rpcrt_code code,
                         enum rpcrt_origin origin)
{
    const struct rpcrt_retry_policy *policy = call->attempts.policy;

    RPCRT__HOLDS(&call->channel->lock);
    rpcrt__list_remove(&call->attempts.due);
    if (code == RPCRT_OK || origin == RPCRT_ORIGIN_LOCAL ||
        call->attempt.mismatched || call->channel->closing) {
        return false;
    }
    if (retry_transparently(call, code, origin)) {
        return true;
    }
    if (policy == NULL || !rpcrt__policy_retries(policy, code)) {
        /* A policy for a whole service may be meant for its marked methods only,
         * so that is worth a warning only now that it makes a difference. */
        if (has_idle_policy(call) && !rpcrt__is_stream(call) &&
            rpcrt__policy_retries(&call->config->policy, code)) {
            warn_of_idle_policy(call);
        }
        return false;
    }
    return rpcrt__hedge_is_on(call) ? rpcrt__hedge_continue(call, code, origin)
                                    : retry_with_backoff(call, code, origin);
}

/* -- the next attempt ------------------------------------------------------ */

bool
rpcrt__attempts_fit(const struct rpcrt_call *call,
                    const struct rpcrt__connection *connection)
{
    RPCRT__HOLDS(&call->channel->lock);
    return call->attempts.bound == RPCRT__UNBOUND ||
           call->attempts.instance == connection->instance;
}

bool
rpcrt__attempts_may_fit_later(const struct rpcrt_call *call, bool may_connect)
{
    const struct rpcrt_channel *channel = call->channel;

    RPCRT__HOLDS(&channel->lock);
    if (call->attempts.bound == RPCRT__BOUND_TO_CONNECTION) {
        return false;
    }
    for (size_t i = 0; i < channel->n_endpoints; i++) {
        const struct rpcrt__endpoint *endpoint = channel->endpoints[i];

        if (endpoint->number == call->use.endpoint &&
            endpoint->current == NULL) {
            return true;
        }
    }
    return may_connect; /* the process may have a second address */
}

void
rpcrt__attempts_fail_bound(struct rpcrt_call *call,
                           struct rpcrt__delivery *delivery)
{
    const char *why = call->attempts.text == NULL ? "" : call->attempts.text;

    RPCRT__HOLDS(&call->channel->lock);
    call->attempts.policy = NULL;
    (void)rpcrt__error_set(
        &call->result, call->attempts.code,
        "%s; the server process that may have executed the call is gone, or at "
        "least its HTTP connection, and no other process knows the result",
        why);
    rpcrt__call_end(call, call->attempts.code, call->attempts.origin, delivery);
}

static void
begin_next(struct rpcrt_call *call, uint64_t now_ns,
           struct rpcrt__delivery *delivery)
{
    enum rpcrt__next next = call->attempts.next;

    rpcrt__list_remove(&call->attempts.due);
    call->attempts.next = RPCRT__NEXT_NONE;
    if (next == RPCRT__NEXT_HEDGE) {
        rpcrt__hedge_start(call, now_ns, delivery);
    } else if (next == RPCRT__NEXT_KEY) {
        retry_key(call, delivery);
    } else {
        call->attempts.n += next == RPCRT__NEXT_RETRY;
        call->attempts.idle = false;
        rpcrt__channel_assign(call, delivery);
    }
}

uint64_t
rpcrt__attempts_tick(struct rpcrt_channel *channel, uint64_t now_ns,
                     struct rpcrt__delivery *delivery)
{
    uint64_t next_ns = RPCRT__NEVER;
    struct rpcrt__list due;
    struct rpcrt_call *next;

    RPCRT__HOLDS(&channel->lock);
    /* Collect the due calls first, because an attempt may fail as it starts and
     * become due again. */
    rpcrt__list_init(&due);
    RPCRT__EACH(struct rpcrt_call, call, attempts.due, &channel->attempts_due)
    {
        if (call->attempts.due_ns <= now_ns) {
            rpcrt__list_remove(&call->attempts.due);
            rpcrt__list_append(&due, &call->attempts.due);
        }
    }
    while ((next = RPCRT__TAKE(struct rpcrt_call, attempts.due, &due)) !=
           NULL) {
        begin_next(next, now_ns, delivery);
    }
    RPCRT__EACH(struct rpcrt_call, call, attempts.due, &channel->attempts_due)
    {
        next_ns =
            call->attempts.due_ns < next_ns ? call->attempts.due_ns : next_ns;
    }
    return next_ns;
}

/* -- the result ------------------------------------------------------------ */

/* Return true if the previous attempt's error explains the result: the call
 * ended locally, or the server had no result to replay. */
static bool
needs_previous_error(const struct rpcrt_call *call)
{
    return call->attempts.text != NULL &&
           (call->use.origin == RPCRT_ORIGIN_LOCAL ||
            (call->attempts.bound != RPCRT__UNBOUND &&
             call->use.origin == RPCRT_ORIGIN_RUNTIME &&
             call->result.code == RPCRT_FAILED_PRECONDITION));
}

void
rpcrt__attempts_describe(struct rpcrt_call *call)
{
    const struct rpcrt__attempts *attempts = &call->attempts;
    char text[RPCRT_TEXT_SIZE];

    RPCRT__HOLDS(&call->channel->lock);
    call->use.may_have_run = call->use.may_have_run || attempts->may_have_run;
    if (attempts->n == 1 || attempts->primary != NULL ||
        call->result.code == RPCRT_OK) {
        return;
    }
    memcpy(text, call->result.text, sizeof text);
    (void)rpcrt__error_set(
        &call->result, call->result.code, "%s; attempt %" PRIu32 "%s%s", text,
        attempts->n, needs_previous_error(call) ? "; the one before: " : "",
        needs_previous_error(call) ? attempts->text : "");
}
