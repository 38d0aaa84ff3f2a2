/*
 * Accounts as actors: see account.proto.
 */
#ifndef TESTS_ACTORS_ACCOUNT_H
#define TESTS_ACTORS_ACCOUNT_H

#include "actors/account.actor.h"

#include <stdatomic.h>

/* A payment of so much always fails. */
#define ACCOUNT_POISON 666
/* And one of so much ends the process. */
#define ACCOUNT_DEADLY 667

/* Whether a turn of Hold runs; and what ends one that takes 0 ms. */
extern atomic_bool account_held;
extern atomic_bool account_release;
/* How many attempts of turns have begun to be busy. */
extern atomic_int account_n_holds;

/* A system that the next turn of Hold frees, or NULL. */
extern _Atomic(struct rpcrt_actors *) account_frees;

/* The payment that this counts down to 0 fails. */
extern atomic_int account_fails_in;

/* A function that each turn of Pay calls first, or NULL. */
extern void (*_Atomic account_on_pay)(struct rpcrt_actor *actor);

extern const struct account_actor accounts;

#endif
