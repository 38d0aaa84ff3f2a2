/*
 * The client with which handlers call actors. A call goes to this process's
 * actor server, which forwards it to the process that hosts the actor. Calls
 * are retried while an actor moves between processes, which is safe because an
 * actor recognises a repeated message.
 *
 * Handlers identify the caller, check the request and read the records they
 * need. But instead of committing, they send a message. For example, Pet.Change
 * carries the pet as it was read and as it should be. The turn that handles the
 * message also writes the records for lists and pages, under the same keys as
 * in the default model.
 */
#ifndef PETSTORE_ACTORS_CLIENT_H
#define PETSTORE_ACTORS_CLIENT_H

#include "common/peer.h"
#include "petstore/record.pb-c.h"
#include "petstore/service.h"

/* A handler's call to one actor. `ctx` is the call that the handler is
 * serving. */
struct shop_actor {
    const struct shop_service *service;
    struct rpcrt_ctx *ctx;
    struct rpcrt_call *call;
    uint32_t pause_ms;
};

/* Prepare a call to the actor with `key`. If this returns OK, the caller must
 * call shop_actor_end(). Otherwise the error is set on `ctx`. */
enum rpcrt_code shop_actor_begin(struct shop_actor *actor,
                                 const struct shop_service *service,
                                 struct rpcrt_ctx *ctx, const char *key);
void shop_actor_end(struct shop_actor *actor);

/* Return true, after a pause, if a call that ended with `code` should be
 * retried. Only UNAVAILABLE is retried, and only while the handler has time. */
bool shop_actor_retry(struct shop_actor *actor, enum rpcrt_code code);

/* Back off before the next call to the actor. Returns false if the handler's
 * call has expired or was cancelled, or the server is shutting down. */
bool shop_actor_pause(struct shop_actor *actor);

/* Pass the actor call's error, with its reason, on to the handler's client.
 * Returns the code that was set. */
enum rpcrt_code shop_actor_fail(const struct shop_actor *actor);

/*
 * Ask a pet's or a cart's actor to change from `before` to `after`. NULL means
 * that the pet or cart doesn't exist.
 *
 * Returns OK, or ABORTED if the actor's state is no longer `before` and must be
 * read again. Any other error is set on `ctx`.
 */
enum rpcrt_code shop_actor_change_pet(const struct shop_service *service,
                                      struct rpcrt_ctx *ctx,
                                      const Petstore__Record__Pet *before,
                                      const Petstore__Record__Pet *after);
enum rpcrt_code shop_actor_change_cart(const struct shop_service *service,
                                       struct rpcrt_ctx *ctx, const char *user,
                                       const Petstore__Record__Cart *before,
                                       const Petstore__Record__Cart *after);

#endif
