/*
 * Staff users in the store: creates the users in the staff file, and warns
 * about staff users who aren't in it. staff.c also has the handler of
 * RemoveStaff.
 */
#ifndef PETSTORE_STAFF_H
#define PETSTORE_STAFF_H

#include "petstore/service.h"
#include "petstore/staff_file.h"

#include <stdbool.h>

/*
 * Create or update the users in the staff file. A password that isn't among the
 * last 100 that the file has had for a user takes effect, and ends the user's
 * sessions; any other password changes nothing. If a user's record lists none
 * of the file's passwords, the first is only recorded. A name that belongs to a
 * customer is skipped with a warning.
 *
 * Returns OK, or the error from the store or from hashing.
 */
RPCRT_MUST_CHECK enum rpcrt_code
shop_staff_apply(const struct shop_service *service,
                 const struct shop_staff *staff,
                 struct common_error *ret_error);

/* The progress of the scan for staff users who aren't in the staff file. Set
 * `service` and `path`, and zero `after`. */
struct shop_staff_audit {
    const struct shop_service *service;
    const char *path;
    char after[48]; /* the key to resume after; "": start over */
};

/* Scan the next page of users, and log a warning for each staff user who isn't
 * in the file. This is a ticker's task, and `arg` is a struct shop_staff_audit.
 * Returns true if more users remain, and false on failure. */
bool shop_staff_audit(void *arg);

#endif
