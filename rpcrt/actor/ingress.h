/*
 * Handles incoming calls. A call from an ordinary client names its actor in the
 * metadata "actor-key". It goes into that actor's mailbox, or is forwarded to
 * the process that hosts the actor. Messages from other processes arrive here
 * too.
 */
#ifndef RPCRT_ACTOR_INGRESS_H
#define RPCRT_ACTOR_INGRESS_H

#include "actor/system.h"

/* Register an actor type's methods with the server. */
enum rpcrt_code rpcrt__ingress_serve(struct rpcrt__actor_host *host);
/* Register the service through which other processes deliver messages. */
enum rpcrt_code rpcrt__ingress_serve_node(struct rpcrt_actors *actors);

/* [locked] Set a client's outcome, and queue the reply for
 * rpcrt__actors_unlock_and_reply() to send. `outcome` is copied; NULL reports a
 * lack of memory. */
void rpcrt__actor_call_reply(struct rpcrt_actors *actors,
                             struct rpcrt__actor_call *client,
                             const Rpcrt__Actor__V1__Outcome *outcome);
void rpcrt__actor_call_reject(struct rpcrt_actors *actors,
                              struct rpcrt__actor_call *client,
                              enum rpcrt_code code, const char *text);

/* Send a client's reply or error, which ends its call. Call this without the
 * system's lock. */
void rpcrt__actor_call_finish(struct rpcrt__actor_call *client);

#endif
