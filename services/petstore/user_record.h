/*
 * Users in the store, and the rules for their names and passwords.
 */
#ifndef PETSTORE_USER_RECORD_H
#define PETSTORE_USER_RECORD_H

#include "petstore/record.pb-c.h"
#include "petstore/service.h"

#include <stdbool.h>

/* Return true if `name` is a valid user name, and therefore safe to use in a
 * key: 3 to 32 lower-case letters, digits, '-', '_' or '.', beginning with a
 * letter. */
bool shop_user_name_ok(const char *name);
/* Return true if `password` has 8 to 256 bytes. */
bool shop_user_password_ok(const char *password);

/* Queue a read of a user for the next common_read_now() on `work`. `name` must
 * pass shop_user_name_ok(). */
void shop_user_read(struct common_work *work, const char *name,
                    struct common_record *ret_record);

/* Read a user at once. An invalid name gives an empty record. Returns OK, or
 * the work's error. */
enum rpcrt_code shop_user_find(struct common_work *work, const char *name,
                               struct common_record *ret_record);

/* Return the user in a record that has been read, or NULL if it doesn't
 * exist. */
const Petstore__Record__User *shop_user_of(const struct common_record *record);

/* Return true if `user`, which may be NULL, has registered as a customer. Any other
 * record belongs to present or former staff. */
bool shop_user_is_customer(const Petstore__Record__User *user);

/* Write `user` in the next commit of `work`, which expects `record` to be
 * unchanged. */
void shop_user_put(struct common_work *work, const struct common_record *record,
                   const Petstore__Record__User *user);

#endif
