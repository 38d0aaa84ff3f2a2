/*
 * How most handlers run: identify the caller, work on the store, and start
 * again after a conflict.
 *
 * The caller is identified before the request is looked at. Sessions, carts and
 * pets come from a cache, and the commit checks that they are unchanged. That
 * saves round trips to the store:
 *
 *   call       cached                 not cached
 *   AddToCart  1: write the cart      3: first read the session, then cart
 *                                     and pet
 *   Checkout   2: write the order,    5: first read the session, then cart
 *              then PAID              and idempotency key, then the pets
 *
 * With nothing cached, AddToCart needs one more read if the cart already has
 * pets. If the payment service takes money in two steps, Checkout also writes
 * CAPTURING between its two writes. Up to ten times a second, a server reads
 * the newest order, so that a wrong clock can't reorder the lists.
 */
#ifndef PETSTORE_JOB_H
#define PETSTORE_JOB_H

#include "petstore/session.h"

struct shop_job {
    struct shop_service *service;
    struct rpcrt_ctx *ctx;
    struct common_work *work;
    struct shop_user user; /* the caller; `name` is NULL without a session */
    const void *request;
    void *reply;
    unsigned tries; /* the number of earlier attempts */
    void *kept;     /* state that the job's function keeps between attempts;
                       initially NULL */
};

enum shop_caller {
    SHOP_ANONYMOUS, /* Register and Login: any token is ignored */
    SHOP_VISITOR,   /* any client; a token is optional, but must be valid */
    SHOP_USER,
    SHOP_STAFF
};

/* One attempt at a job. It returns ABORTED to be run again, because a record
 * that it read has changed. */
typedef enum rpcrt_code shop_job_fn(struct shop_job *job);

/* Serve a call: check that the client has the access level `caller`, then run
 * `fn`, retrying after ABORTED. `self` is the struct shop_service. Returns the
 * last result of `fn`, the error from the access check, or RESOURCE_EXHAUSTED
 * if out of memory. */
enum rpcrt_code shop_job_run(void *self, struct rpcrt_ctx *ctx,
                             enum shop_caller caller, shop_job_fn *fn,
                             const void *request, void *reply);

#endif
