/*
 * Passwords as argon2id hashes. Hashing takes much memory and time on purpose,
 * so a bounded number runs at once, and a bounded number waits: the other
 * calls of the server go on.
 */
#ifndef PETSTORE_PASSWORDS_H
#define PETSTORE_PASSWORDS_H

#include "petstore/service.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* -- who asks -------------------------------------------------------------- */

/* Wrong passwords for a name from an address before there are pauses, which grow to
 * the longest. */
#define SHOP_WRONG_FREE 10u
#define SHOP_PAUSE_MS_MAX 5000

struct shop_asker {
    uint64_t name;
    uint64_t address; /* 0: customers share it */
    uint64_t both;
};

struct shop_askers;

/* For so many places; NULL without memory. Calls are for one thread at a time. */
struct shop_askers *shop_askers_new(size_t n_places);
void shop_askers_free(struct shop_askers *askers);

/**
 * Who that is.
 *
 * name     of the user whose password is tried; "" for nobody's
 * address  "10.0.0.7"; "" if customers share it: see common/client_address.h
 */
struct shop_asker shop_asker_of(const struct shop_askers *askers,
                                const char *name, const char *address);

/* Take a place, to be given back; false if this name or this address has a quarter of
 * them. */
bool shop_askers_enter(struct shop_askers *askers,
                       const struct shop_asker *asker);
void shop_askers_leave(struct shop_askers *askers,
                       const struct shop_asker *asker);

/* Wait in line for the next try; false if too many do. */
bool shop_askers_line_up(struct shop_askers *askers,
                         const struct shop_asker *asker, uint64_t *ret_ticket);

/* How long that takes, for a ticket; UINT64_MAX: for one who would come now. 0: it may
 * try. */
int64_t shop_askers_pause_ms(const struct shop_askers *askers,
                             const struct shop_asker *asker, uint64_t ticket,
                             int64_t now_ms);

/* Leave the line, to try or to give up. */
void shop_askers_step_out(struct shop_askers *askers,
                          const struct shop_asker *asker, uint64_t ticket,
                          bool tries, int64_t now_ms);

/* Whether the password was right. */
void shop_askers_note(struct shop_askers *askers,
                      const struct shop_asker *asker, bool right,
                      int64_t now_ms);

struct shop_passwords;

/* A hash with its parameters, and an end. */
#define SHOP_PASSWORD_HASH_SIZE 128u

/* Returns OK; INVALID_ARGUMENT for options that libsodium refuses;
 * RESOURCE_EXHAUSTED. Any thread may use it. */
RPCRT_MUST_CHECK enum rpcrt_code
shop_passwords_open(const struct shop_options *options,
                    struct common_error *ret_error,
                    struct shop_passwords **ret_passwords);
void shop_passwords_close(struct shop_passwords *passwords);

/* For whom a password is hashed. */
struct shop_hasher {
    struct rpcrt_ctx *ctx; /* whose deadline and cancellation end the wait for
                              others; NULL: none */
    const char *name;      /* of the user; NULL: nobody's */
};

/**
 * Hash a new password: one argon2id.
 *
 * Returns  OK; RESOURCE_EXHAUSTED if too many wait, altogether or for this name or
 *          from this address, or there is no memory; DEADLINE_EXCEEDED, CANCELLED.
 */
RPCRT_MUST_CHECK enum rpcrt_code
shop_password_hash(struct shop_passwords *passwords,
                   const struct shop_hasher *whose, const char *password,
                   struct common_error *ret_error,
                   char ret_hash[SHOP_PASSWORD_HASH_SIZE]);

/**
 * Check a password: one argon2id, whatever comes out.
 *
 * hash       of the user's password; NULL: there is no such user
 * ret_right  whether it is this password
 * ret_stale  whether it should be hashed anew, for other parameters
 * Returns    as above.
 */
RPCRT_MUST_CHECK enum rpcrt_code
shop_password_check(struct shop_passwords *passwords,
                    const struct shop_hasher *whose, const char *hash,
                    const char *password, struct common_error *ret_error,
                    bool *ret_right, bool *ret_stale);

/* After many wrong passwords for this name from the same address: wait until it is this
 * try's turn. Returns 0, or after how many ms to come again, if too many wait or the call's
 * deadline is too near. Then say whether the password was right. */
int64_t shop_password_await_turn(struct shop_passwords *passwords,
                                 const struct shop_hasher *whose);
void shop_password_note(struct shop_passwords *passwords,
                        const struct shop_hasher *whose, bool right);

struct shop_passwords_stats {
    uint64_t runs;  /* of argon2id */
    uint64_t spent; /* on wrong passwords: KiB that argon2id went through */
};
struct shop_passwords_stats
shop_passwords_stats(struct shop_passwords *passwords);

#endif
