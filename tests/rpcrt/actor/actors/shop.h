/*
 * The shop of shop.proto: what its actors do.
 */
#ifndef TESTS_ACTOR_SHOP_H
#define TESTS_ACTOR_SHOP_H

#include "actor/payment.actor.h"
#include "actor/shop.actor.h"

/* One table a type; a test may take a copy and put a mistake into it. */
struct shop {
    struct customer_actor customers;
    struct order_actor orders;
    struct pet_actor pets;
    struct bank_payment_actor payments;
};

extern const struct shop shop_functions;

/** Have customers, orders and pets in this process; functions are kept. */
enum rpcrt_code shop_host_shop(struct rpcrt_actors *actors,
                               const struct shop *functions);

/** The same of payments, which are another system. */
enum rpcrt_code shop_host_payments(struct rpcrt_actors *actors,
                                   const struct shop *functions);

#endif
