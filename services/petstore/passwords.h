/*
 * Hashes and checks passwords with argon2id. Hashing deliberately takes much
 * memory and time, so the numbers of running and of waiting hashes are both
 * limited, and the server's other calls can proceed. The monitor in struct
 * shop_passwords is the lock that "[locked]" refers to.
 */
#ifndef PETSTORE_PASSWORDS_H
#define PETSTORE_PASSWORDS_H

#include "petstore/service.h"

#include <stdbool.h>
#include <stdint.h>

struct shop_passwords;

/* The buffer size for a hash with its parameters and the terminating NUL. */
#define SHOP_PASSWORD_HASH_SIZE 128u

/* Create a password hasher, which any thread may use. Returns OK,
 * INVALID_ARGUMENT for options that libsodium rejects, INTERNAL if libsodium
 * can't be initialised, or RESOURCE_EXHAUSTED. */
enum rpcrt_code shop_passwords_open(const struct shop_options *options,
                                    struct common_error *ret_error,
                                    struct shop_passwords **ret_passwords);
void shop_passwords_close(struct shop_passwords *passwords);

/* The call and the user for which a password is hashed. */
struct shop_hasher {
    /* the call whose deadline or cancellation ends any wait; may be NULL,
     * except for shop_password_await_turn() */
    struct rpcrt_ctx *ctx;
    const char *name; /* the user's name; NULL: no limit per name applies */
};

/*
 * Hash a new password, with one run of argon2id.
 *
 * Returns OK, or RESOURCE_EXHAUSTED if out of memory or if too many calls are
 * waiting: in total, for this name or from this address. Returns
 * DEADLINE_EXCEEDED or CANCELLED if the call ends while it waits.
 */
enum rpcrt_code shop_password_hash(struct shop_passwords *passwords,
                                   const struct shop_hasher *hasher,
                                   const char *password,
                                   struct common_error *ret_error,
                                   char ret_hash[SHOP_PASSWORD_HASH_SIZE]);

/*
 * Check `password` against `hash`. Pass NULL as `hash` for an unknown user,
 * which takes as long as a wrong password.
 *
 * Sets `ret_right` if the password matches, and `ret_stale` if it should also
 * be rehashed with the current parameters. Returns the same codes as
 * shop_password_hash(), or DATA_LOSS if `hash` is too long.
 */
enum rpcrt_code shop_password_check(struct shop_passwords *passwords,
                                    const struct shop_hasher *hasher,
                                    const char *hash, const char *password,
                                    struct common_error *ret_error,
                                    bool *ret_right, bool *ret_stale);

/* Delay a login attempt if many passwords for this name from this address were
 * wrong. Returns 0 when the attempt may proceed. If too many attempts are
 * waiting, or the call's deadline is too near, or the call is cancelled,
 * returns the milliseconds after which the client should retry. */
int64_t shop_password_await_turn(struct shop_passwords *passwords,
                                 const struct shop_hasher *hasher);
/* Record whether a password was right, for shop_password_await_turn(). */
void shop_password_note(struct shop_passwords *passwords,
                        const struct shop_hasher *hasher, bool right);

struct shop_passwords_stats {
    uint64_t runs;  /* hashes and checks that were started */
    uint64_t spent; /* the cost of failed checks, in KiB times passes */
};
struct shop_passwords_stats
shop_passwords_stats(struct shop_passwords *passwords);

#endif
