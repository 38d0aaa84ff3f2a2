/*
 * The client of the payment service. Each call here is a single attempt, and
 * reports a struct shop_result. The saga decides which call to make, and
 * whether to retry it.
 */
#ifndef PETSTORE_PAYMENT_LINK_H
#define PETSTORE_PAYMENT_LINK_H

#include "common/error.h"
#include "payment/v1/charge.pb-c.h"
#include "payment/v1/payment.rpc.h"
#include "petstore/order_state.h"

#include <rpcrt/channel.h>
#include <rpcrt/ctx.h>
#include <rpcrt/tls.h>
#include <stdbool.h>
#include <stdint.h>

struct shop_payment;

struct shop_payment_options {
    const char *address;
    const struct rpcrt_tls *tls; /* TLS settings for a secure address */
    const char *token_file;      /* a file whose first line is the token; NULL:
                                    no token */
    bool plaintext_here;         /* allow plaintext only to this machine; see
                                    rpcrt/channel.h */
    uint32_t try_ms;             /* the timeout of one attempt; 0: 3000 */
    uint32_t patience_ms;        /* how long to retry for a call without a
                                    deadline; 0: 30000 */
};

/* Return the options for a channel to the payment service at `address`. It soon
 * leaves a silent server, unless there is no other. */
struct rpcrt_channel_options shop_payment_channel_options(const char *address,
                                                          bool plaintext_here);

/* Create the client, which any thread may use. It connects on first use.
 * Returns OK, RESOURCE_EXHAUSTED, or INVALID_ARGUMENT or FAILED_PRECONDITION
 * with a message that names the address or the file. */
enum rpcrt_code shop_payment_open(const struct shop_payment_options *options,
                                  struct common_error *ret_error,
                                  struct shop_payment **ret_payment);

/* Return the client's channel. Add any interceptors before the first call. */
struct rpcrt_channel *shop_payment_channel(const struct shop_payment *payment);

/* Free the client, which may be NULL. No call may still be running. */
void shop_payment_close(struct shop_payment *payment);

/* Cancel all running calls and waits, and make future ones fail at once. Any
 * thread may call this at shutdown. */
void shop_payment_stop(struct shop_payment *payment);

/* Return how many milliseconds the call `ctx` may wait for the payment service.
 * This is the time to its deadline, less a margin for sending the client an
 * error, or `patience_ms` if it has no deadline. */
uint32_t shop_payment_time_ms(const struct shop_payment *payment,
                              const struct rpcrt_ctx *ctx);

/* The limit on handlers that wait for the payment service at once. Further
 * calls are rejected, so that threads remain for calls that need no payment. */
#define SHOP_PAYMENT_SLOTS 64u

/* Acquire a slot to wait for the payment service, which shop_payment_leave()
 * releases. Returns false if none is free. Any thread may call this. */
bool shop_payment_enter(struct shop_payment *payment);
void shop_payment_leave(struct shop_payment *payment);

/* Fail `ctx` with RESOURCE_EXHAUSTED because no payment slot is free, and
 * return that code. */
enum rpcrt_code shop_payment_reject_busy(struct rpcrt_ctx *ctx);

/* The caller on whose behalf a payment call is made. */
struct shop_payer {
    struct rpcrt_ctx *ctx; /* the parent call, whose deadline, cancellation and
                              call id apply; NULL in the background */
    const char *call_id;   /* the call id for logs, used if `ctx` is NULL */
    int64_t until_ms; /* deadline for attempts, in common_monotonic_ms(); 0:
                         none */
};

/* -- payment calls --------------------------------------------------------- */

/* The method of the Payment service with the given name, such as
 * SHOP_PAYMENT_METHOD(VOID). */
#define SHOP_PAYMENT_METHOD(name) (&payment_rpc.methods[PAYMENT_METHOD_##name])
/* Make one attempt at Capture, Void, Refund or another method that replies with
 * a payment. Always fills `ret_result`. */
void shop_payment_call(struct shop_payment *payment,
                       const struct shop_payer *payer,
                       const struct rpcrt_method *method,
                       const ProtobufCMessage *request,
                       struct shop_result *ret_result);

/* Make one attempt to collect an amount with Charge. If the service has no
 * Charge, hold the amount with Authorize, using the same idempotency key.
 * Always fills `ret_result`, whose `captured` distinguishes the two. */
void shop_payment_charge(struct shop_payment *payment,
                         const struct shop_payer *payer,
                         const Payment__V1__ChargeRequest *request,
                         struct shop_result *ret_result);

/* Sleep for `wait_ms` before a retry. Returns false if the caller must give up,
 * because `ctx` has expired or was cancelled, or the client was stopped. `ctx`
 * may be NULL. */
bool shop_payment_wait(struct shop_payment *payment, struct rpcrt_ctx *ctx,
                       uint32_t wait_ms);
/* Fetch a payment's current state into `ret_result`. The timeout is short,
 * because an order can be shown without this information. */
void shop_payment_get(struct shop_payment *payment,
                      const struct shop_payer *payer, const char *payment_id,
                      struct shop_result *ret_result);

/* Connect a channel to the payment service now. It would otherwise connect during the first
 * purchase, which may have no time for a slow handshake. */
void shop_payment_preconnect(struct rpcrt_channel *channel);

#endif
