/*
 * The steps before a shop serves: record its currency, create the staff users,
 * and check the clock.
 */
#ifndef PETSTORE_START_H
#define PETSTORE_START_H

#include "petstore/service.h"

/*
 * Record the currency on the first start, apply the staff file, and check the
 * clock. `staff_file` is a path, or NULL for none: see staff_file.h. A file
 * sets the service's `roster`, which the caller frees, also after a failure.
 *
 * Returns OK, INVALID_ARGUMENT for an invalid currency, or FAILED_PRECONDITION
 * if the shop has another currency. Also passes on the errors of
 * shop_staff_open(), the store and password hashing.
 */
enum rpcrt_code shop_start(struct shop_service *service, const char *staff_file,
                           struct common_error *ret_error);

#endif
