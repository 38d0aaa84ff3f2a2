/*
 * Access control: each token belongs to an operator or a merchant. The lines of
 * the token file are "operator NAME HASH" and "merchant NAME HASH";
 * common/tokens.h has the rest of the format.
 */
#ifndef PAYMENT_ACCESS_H
#define PAYMENT_ACCESS_H

#include "common/tokens.h"

#define PAY_NAME_MAX 63u

/* The roles are bits, so that a method can allow several. */
enum pay_role { PAY_OPERATOR = 1, PAY_MERCHANT = 2 };

struct pay_access {
    enum pay_role role;
    char name[PAY_NAME_MAX + 1];
};

/* Load the token file, with the results of common_tokens_load(). Free
 * `*ret_access` with common_tokens_free(). */
enum rpcrt_code pay_access_load(const char *path,
                                struct common_error *ret_error,
                                struct common_tokens **ret_access);

/* Return true if `name` has 1 to 63 letters, digits, '-', '_' or '.'. */
bool pay_name_ok(const char *name);

/* Get the identity of a caller that rpcrt_auth has authenticated. Returns OK,
 * or fails `ctx` with PERMISSION_DENIED if the caller's role is not in the mask
 * `roles`. */
enum rpcrt_code pay_access_find(struct rpcrt_ctx *ctx, unsigned roles,
                                const struct pay_access **ret_access);

#endif
