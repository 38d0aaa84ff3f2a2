/*
 * Hosts this process's actors (pets, carts and orders), and their channel to
 * the payment service.
 */
#ifndef PETSTORE_ACTORS_HOST_H
#define PETSTORE_ACTORS_HOST_H

#include "common/actors.h"
#include "common/daemon.h"
#include "common/peer.h"
#include "petstore/service.h"

struct shop_actors;

struct shop_actors_options {
    struct shop_service *service; /* must outlive the actors; its `actors` field
                                     is set */
    const struct common_link *kv;
    const struct common_link *payment;
    bool plaintext_here; /* false with --payment-insecure-plaintext */
    const char *listen;  /* the address at which other processes connect */
    const struct rpcrt_tls *tls; /* TLS settings for connections between the
                                    processes */
    struct common_daemon
        *daemon; /* adds metrics and tracing to the actors' calls; may be
                    NULL */
};

/* Start hosting actors. Call this after shop_start(). On failure, returns a
 * code such as FAILED_PRECONDITION or INVALID_ARGUMENT, or the store's error,
 * with a message in `ret_error`. */
enum rpcrt_code shop_actors_start(const struct shop_actors_options *options,
                                  struct common_error *ret_error);

/* Add to the list of all orders those that are only in their users' lists. This
 * is a ticker's task, and `arg` is the service; shop_actors_start() also runs
 * it. Once it has succeeded, it does nothing. Always returns false. */
bool shop_actors_lists_tick(void *arg);

/* Stop hosting actors, and hand them over to the other processes. Call this
 * after freeing the server whose handlers call them. Does nothing in a shop
 * without actors. */
void shop_actors_stop(struct shop_service *service);

/* Return the handle through which handlers call actors. */
const struct common_actors *
shop_actors_client(const struct shop_actors *actors);

#endif
