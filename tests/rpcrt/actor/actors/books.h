/*
 * The books of the shop once all is quiet: each paid order has its money and its
 * pets, no other has any, and each customer was told the truth. They are read by
 * asking the actors.
 */
#ifndef TESTS_ACTOR_BOOKS_H
#define TESTS_ACTOR_BOOKS_H

#include "tests/rpcrt/actor/actors/shop.h"

/* What a customer was told of a purchase. */
enum told { TOLD_NOTHING, TOLD_PAID, TOLD_CANCELLED, TOLD_REFUSED };

struct purchase {
    const char *customer;
    const char *order; /* its key */
    enum told told;
};

struct books {
    /* Call a method with an empty request. The reply lasts as long as the books
     * are read. */
    const void *(*ask)(void *arg, const struct rpcrt_service *service,
                       uint32_t method, const char *key);
    void *arg;
    const char *const *pets;
    size_t n_pets;
    const struct purchase *purchases;
    size_t n_purchases;
};

/** What is wrong; NULL: nothing. */
const char *books_check(const struct books *books);

#endif
