/*
 * The secret keys for HMACs, which derive a card's key in the store and let
 * calls' parameters be compared. The file has one or more secrets, each with an
 * id. The first is used for new records, and the others for existing records.
 *
 *   # id, and at least 64 hexadecimal digits
 *   2026b 0f1e...
 *   2026a 77c2...
 */
#ifndef PAYMENT_SECRETS_H
#define PAYMENT_SECRETS_H

#include "common/store.h"

#include <sodium.h>
#include <stdbool.h>
#include <stdint.h>

#define PAY_SECRETS_MAX 16u
#define PAY_SECRET_ID_MAX 32u
#define PAY_SECRET_BYTES_MIN 32u
#define PAY_SECRET_BYTES_MAX 128u
#define PAY_MAC_SIZE 32u
#define PAY_MAC_DIGITS_SIZE 65u

struct pay_secrets;

/* Load the secrets file. Returns OK; INVALID_ARGUMENT if the file is malformed
 * or has no secret, with a message that never quotes a line;
 * FAILED_PRECONDITION if the file can't be read or --strict rejects its
 * permissions; INTERNAL if libsodium can't be initialised; or
 * RESOURCE_EXHAUSTED if out of memory. */
enum rpcrt_code pay_secrets_load(const char *path,
                                 struct common_error *ret_error,
                                 struct pay_secrets **ret_secrets);

/* Erase and free `secrets`, which may be NULL. */
void pay_secrets_free(struct pay_secrets *secrets);

size_t pay_secrets_count(const struct pay_secrets *secrets);

/* Return the id of secret `i`. Secret 0 is used for new records. */
const char *pay_secrets_id(const struct pay_secrets *secrets, size_t i);

/* Set `*ret_i` to the index of the secret named `id`. Returns false if the file
 * has no such secret. */
bool pay_secrets_find(const struct pay_secrets *secrets, const char *id,
                      size_t *ret_i);

/* The store has a record of the secrets in use. A process that lacks one of
 * them can't find the cards issued under it, and could issue a card twice.
 * Another process may register a secret at any time. So every card lookup also
 * reads this record, and every commit that depends on the lookup expects the
 * record to be unchanged. */

/*
 * Check the file against the store's secrets record, and add the file's first
 * secret to the record if it is new. Call this at startup.
 *
 * Returns OK; FAILED_PRECONDITION, naming the id, if a secret in the record is
 * missing from the file or differs; or the store's error.
 */
enum rpcrt_code pay_secrets_register(const struct pay_secrets *secrets,
                                     struct common_store *store,
                                     struct common_error *ret_error);

/* Queue a read of the store's secrets record for the next common_read_now(). */
void pay_secrets_read(struct common_work *work,
                      struct common_record *ret_record);

/* Check that `secrets` has every secret in the store's `record`. Returns OK, or
 * FAILED_PRECONDITION with a message that names the missing or different
 * secret. */
enum rpcrt_code pay_secrets_check(const struct pay_secrets *secrets,
                                  const struct common_record *record,
                                  struct common_error *ret_error);

/* -- incremental HMAC ------------------------------------------------------ */

struct pay_mac {
    crypto_auth_hmacsha256_state state;
};

/* Begin an HMAC with secret `i`. `purpose` is hashed first, so that equal input
 * gives different HMACs for different purposes. */
void pay_mac_begin(struct pay_mac *mac, const struct pay_secrets *secrets,
                   size_t i, const char *purpose);

/* Add a string or a number to the HMAC. A string is prefixed with its length,
 * so "ab", "c" differs from "a", "bc". NULL counts as "". */
void pay_mac_text(struct pay_mac *mac, const char *text);
void pay_mac_number(struct pay_mac *mac, int64_t number);

/* Write the finished HMAC to `ret_mac`, and erase the state. */
void pay_mac_end(struct pay_mac *mac, uint8_t ret_mac[PAY_MAC_SIZE]);

#endif
