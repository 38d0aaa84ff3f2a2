/*
 * The attempts of one use of a call: whether to make another after a failure,
 * when, and with which extra metadata. Attempts run in sequence (retry.c) or in
 * parallel (hedge.c), as the policy says (retry_policy.c). No policy applies to
 * streams.
 *
 * The rules are those of gRFC A6, with one addition. Once a call that only its
 * idempotency key makes repeatable may have run, its retries go only to the
 * same server instance, because no other has seen the key. They carry the stamp
 * of its first attempt: see server/calls/idempotency.h. HTTP names no instance and has
 * no stamps, so there they carry RPCRT_REPLAY_ONLY.
 */
#ifndef RPCRT_CLIENT_RETRIES_RETRY_H
#define RPCRT_CLIENT_RETRIES_RETRY_H

#include "client/config/service_config.h"
#include "core/list.h"

#include <rpcrt/retry.h>
#include <stdbool.h>
#include <stdint.h>

/* The flags of methods that may be retried. */
#define RPCRT__REPEATABLE                                                      \
    (RPCRT_METHOD_NO_SIDE_EFFECTS | RPCRT_METHOD_IDEMPOTENT | RPCRT_METHOD_ONCE)

/* Return true if it is harmless to execute a method twice, even on different
 * servers. */
static inline bool
rpcrt__method_repeats(const struct rpcrt_method *method)
{
    return (method->flags &
            (RPCRT_METHOD_NO_SIDE_EFFECTS | RPCRT_METHOD_IDEMPOTENT)) != 0;
}

/* Return true if only its idempotency key keeps a method from running twice. */
static inline bool
rpcrt__method_needs_key(const struct rpcrt_method *method)
{
    return (method->flags & RPCRT__REPEATABLE) == RPCRT_METHOD_ONCE;
}

struct rpcrt__connection;
struct rpcrt__delivery;
struct rpcrt_call;
struct rpcrt_channel;

/* The buffer size for the encoded metadata that the runtime adds to an
 * attempt. */
#define RPCRT__EXTRA_SIZE 128u
/* The encoded size of RPCRT_REPLAY_ONLY, which an HTTP attempt may have too. */
#define RPCRT__REPLAY_ONLY_SIZE (4 + sizeof(RPCRT_REPLAY_ONLY "1") - 1)

/* The next step for a call in channel->attempts_due. */
enum rpcrt__next {
    RPCRT__NEXT_NONE,
    RPCRT__NEXT_KEY,   /* try again to generate the idempotency key */
    RPCRT__NEXT_RETRY, /* start a new attempt after a backoff */
    RPCRT__NEXT_AGAIN, /* resend an attempt that the server refused */
    RPCRT__NEXT_HEDGE  /* start an attempt alongside the running ones */
};

/* Where a call may be retried, because only there is its idempotency key known. */
enum rpcrt__binding : uint8_t {
    RPCRT__UNBOUND,
    RPCRT__BOUND_TO_INSTANCE,
    RPCRT__BOUND_TO_CONNECTION /* `instance` names a single connection */
};

/* A call's retry and hedging state. The fields that every use needs come last,
 * next to the hot fields of struct rpcrt_call. */
struct rpcrt__attempts {
    /* Encoded metadata that the runtime adds to the program's. */
    uint8_t extra[RPCRT__EXTRA_SIZE + RPCRT__REPLAY_ONLY_SIZE];

    /* The fields from here to `primary` are for retries and hedging. */
    struct rpcrt__list due; /* in channel->attempts_due */
    enum rpcrt__next next;
    uint32_t key_size; /* size of the idempotency key's entry at the start of
                          `extra` */
    uint64_t due_ns;
    uint64_t earliest_ns; /* a server wants no hedge before this */
    uint64_t key_ns;      /* when a `once` call began, by rpcrt__boot_ns() */
    uint64_t stamp;       /* the server's, from before any attempt could run */
    uint64_t instance;    /* the server instance to retry on, if `bound` */
    enum rpcrt_code code; /* result of the last failed attempt */
    enum rpcrt_origin origin;
    struct rpcrt__list hedges; /* the hedged attempts, each a call of its own */
    struct rpcrt__list hedge;  /* in the `hedges` list of `primary` */
    struct rpcrt_call *primary; /* the call that this one is a hedge for; NULL
                                   if none, or if that has ended */

    const struct rpcrt_retry_policy *policy; /* NULL for a single attempt */
    const char *text; /* message of the last failed attempt, in the arena;
                               or NULL */
    uint32_t n; /* attempts started so far, excluding transparent retries */
    uint32_t n_backoffs;    /* backoffs since the last exact pushback */
    uint32_t n_transparent; /* transparent retries, after a server refused the
                               call */
    uint32_t extra_size;    /* bytes used in `extra` */
    uint16_t n_extra;
    bool may_have_run; /* an earlier attempt may have been executed */
    enum rpcrt__binding bound;
    bool hedged;  /* a hedge was started in this use */
    bool idle;    /* the call's own attempt has failed; hedges may remain */
    bool stopped; /* the server's pushback forbids more hedges */
    bool settled; /* the next use of this method can skip
                          rpcrt__attempts_begin() */
};

/* Retry throttling (gRFC A6): a token bucket that stops retries while too many
 * calls fail. */
struct rpcrt__throttle {
    uint32_t tokens_max; /* in thousandths of a token; 0 disables throttling */
    uint32_t token_ratio;
    uint32_t tokens;
};

void rpcrt__attempts_init(struct rpcrt__attempts *attempts);

/* Reset the attempt state for a new use. */
void rpcrt__attempts_reset(struct rpcrt__attempts *attempts);

/* Prepare a use whose request is packed and whose deadline is set: apply the
 * service config, choose the retry policy, and generate an idempotency key if
 * needed. An error is stored as the call's result. */
void rpcrt__attempts_begin(struct rpcrt_call *call);

/* Hold back a launched call with `lacks_key` until it has its key. [locked] */
void rpcrt__attempts_await_key(struct rpcrt_call *call);

/* Schedule the first hedge, if the policy has hedging. Called when the first
 * attempt is launched. [locked] */
void rpcrt__attempts_launched(struct rpcrt_call *call);

/* Decide whether a call continues after an attempt has ended, with its message
 * in the call's result. Returns true if the call will be retried or will wait
 * for its hedges; the attempt's state has then been cleared. [locked] */
bool rpcrt__attempts_continue(struct rpcrt_call *call, enum rpcrt_code code,
                              enum rpcrt_origin origin);

/* Return true if the call succeeded on its only attempt and has no policy, so
 * that the retry logic can be skipped. This is the common case. */
static inline bool
rpcrt__attempts_are_over(const struct rpcrt__attempts *attempts,
                         enum rpcrt_code code)
{
    return code == RPCRT_OK && attempts->policy == NULL && attempts->n == 1 &&
           attempts->n_transparent == 0;
}

/* Finish the result of a call that may have had several attempts: merge
 * `may_have_run`, and add the attempt count to an error's message. [locked] */
void rpcrt__attempts_describe(struct rpcrt_call *call);

/* Return true if the call may use `connection`. A call that is bound by its
 * idempotency key may only use its original server instance. [locked] */
bool rpcrt__attempts_fit(const struct rpcrt_call *call,
                         const struct rpcrt__connection *connection);

/* Return true if a bound call that fits no current connection may fit a later
 * one. `may_connect` says that some endpoint is about to connect. [locked] */
bool rpcrt__attempts_may_fit_later(const struct rpcrt_call *call,
                                   bool may_connect);

/* Fail a call because the server instance that it is bound to is gone.
 * [locked] */
void rpcrt__attempts_fail_bound(struct rpcrt_call *call,
                                struct rpcrt__delivery *delivery);

/* Start the retries and hedges that are due. Returns when to check again.
 * [locked] */
uint64_t rpcrt__attempts_tick(struct rpcrt_channel *channel, uint64_t now_ns,
                              struct rpcrt__delivery *delivery);

/* -- shared by retry.c and hedge.c [locked] -------------------------------- */

/* Schedule the call's next attempt for `due_ns`. */
void rpcrt__attempts_schedule(struct rpcrt_call *call, enum rpcrt__next next,
                              uint64_t due_ns);

/* Save the failure of an attempt, detach the call from its connection, and
 * reset it for another attempt. */
void rpcrt__attempts_forget(struct rpcrt_call *call, enum rpcrt_code code,
                            enum rpcrt_origin origin);

/* -- policies (retry_policy.c) --------------------------------------------- */

/* Return a call's retry policy, or NULL for a single attempt. Streams, and
 * methods without an RPCRT__REPEATABLE flag, never have one, whatever is
 * configured. */
const struct rpcrt_retry_policy *
rpcrt__retry_policy_of(const struct rpcrt_call *call);

/* Return the number of attempts that a policy allows, including the first. */
uint32_t rpcrt__attempts_max(const struct rpcrt_retry_policy *policy);

/* Return true if the policy allows another attempt after `code`. */
bool rpcrt__policy_retries(const struct rpcrt_retry_policy *policy,
                           enum rpcrt_code code);

/* Return true if throttling allows another attempt. */
bool rpcrt__throttle_open(const struct rpcrt__throttle *throttle);
void rpcrt__throttle_failed(struct rpcrt__throttle *throttle);
void rpcrt__throttle_succeeded(struct rpcrt__throttle *throttle);

/* The server's pushback: its instruction about a retry. */
enum rpcrt__pushback {
    RPCRT__PUSHBACK_NONE,
    RPCRT__PUSHBACK_NEVER,
    RPCRT__PUSHBACK_AT_LEAST, /* back off, but no less than `*ret_ms` */
    RPCRT__PUSHBACK_AFTER     /* retry after exactly `*ret_ms` */
};
enum rpcrt__pushback rpcrt__pushback_get(const struct rpcrt_call *call,
                                         uint32_t *ret_ms);

/* Return the delay before the next attempt: `pushback_ms` for
 * RPCRT__PUSHBACK_AFTER, otherwise the policy's next backoff, but no less than
 * `pushback_ms`. */
uint64_t rpcrt__attempts_pause_ns(struct rpcrt__attempts *attempts,
                                  enum rpcrt__pushback pushback,
                                  uint32_t pushback_ms);

/* -- per-attempt metadata -------------------------------------------------- */

/* Rebuild `attempts.extra` for a repeated attempt that is about to be sent.
 * Returns its size. */
uint32_t rpcrt__extra_renew(struct rpcrt_call *call);

/* Set `attempts.stamp` for an attempt that is about to be sent to a server with
 * stamps, whose `latest` is given. Returns its enum rpcrt__stamp_flags. */
uint8_t rpcrt__attempts_stamp(struct rpcrt_call *call, uint64_t latest);

#endif
