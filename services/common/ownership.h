/*
 * Claims a namespace of the key-value store for one service, because the keys
 * of two services would collide. The first to start writes its name under the
 * key "service".
 */
#ifndef SERVICES_COMMON_OWNERSHIP_H
#define SERVICES_COMMON_OWNERSHIP_H

#include "common/log.h"
#include "common/store.h"

/* Probe the store, and log that the program is waiting for it if it doesn't
 * reply within a second. Call this before common_store_claim(), which waits
 * longer. */
void common_store_probe(struct common_store *store, const char *address,
                        const struct common_log *log);

/*
 * Claim the store's namespace for a service, before storing anything else
 * there. Several processes of one service may do this concurrently.
 *
 *  service    the service's name, such as "payment"
 *  by_actors  the service changes its data through actors, not directly in its
 *             handlers. The two models can't be mixed. Unclaimed data counts
 *             as written by handlers.
 *
 * Returns OK, FAILED_PRECONDITION if the namespace belongs to another service
 * (the message names both) or to the other model (the message names the flag),
 * or the store's error.
 */
enum rpcrt_code common_store_claim(struct common_store *store,
                                   const char *service, bool by_actors,
                                   struct common_error *ret_error);

#endif
