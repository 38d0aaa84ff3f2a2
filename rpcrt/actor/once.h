/*
 * Idempotency keys of client calls: identifies the caller, and chooses the
 * store key that holds the call's outcome for repeats.
 *
 * The first caller's outcome goes to a shared store key. If another caller or
 * method uses the same idempotency key, it finds that store key taken, and uses
 * a private one instead, unless rpcrt__once_match() rejects the call.
 */
#ifndef RPCRT_ACTOR_ONCE_H
#define RPCRT_ACTOR_ONCE_H

#include "actor/system.h"

/* The metadata key that marks a forwarded call, which is never forwarded again.
 * Its value identifies the original caller, as written by rpcrt__once_caller(). */
#define RPCRT__FORWARDED "actor-passed"
#define RPCRT__CALLER_SIZE 33u

/* Write the hashes of the caller's name and token, in hex. They are keyed with
 * the system's secret, so a client can't compute them. */
void rpcrt__once_caller(const struct rpcrt_actors *actors,
                        const struct rpcrt_ctx *ctx,
                        char ret_caller[RPCRT__CALLER_SIZE]);

/* Set a client call's identity and the store keys for its outcome. `key` is the
 * actor's key. Does nothing without an idempotency key or a store. Returns OK,
 * or the code with which the call must be rejected. */
enum rpcrt_code rpcrt__once_begin(const struct rpcrt__actor_host *host,
                                  struct rpcrt__actor_call *client,
                                  const char *key);

/* Match a call against an outcome that was `found` under one of its store keys.
 * Returns `found` if the call is a repeat, `rejection` (filled in) if the call
 * must be rejected, or NULL if the outcome belongs to another caller or
 * method. */
const Rpcrt__Actor__V1__Outcome *
rpcrt__once_match(const struct rpcrt__actor_call *client,
                  const Rpcrt__Actor__V1__Outcome *found,
                  Rpcrt__Actor__V1__Outcome *rejection);

#endif
