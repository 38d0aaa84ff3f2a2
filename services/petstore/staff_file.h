/*
 * Reads the file of --staff: the names and passwords of staff users.
 */
#ifndef PETSTORE_STAFF_FILE_H
#define PETSTORE_STAFF_FILE_H

#include "common/error.h"

#include <stddef.h>

#define SHOP_STAFF_MAX 64u
/* Name, password, and room for blanks and comments. */
#define SHOP_STAFF_LINE_SIZE 512u

struct shop_staff_line {
    char line[SHOP_STAFF_LINE_SIZE];
    const char *name; /* in line, like the password */
    const char *password;
};

struct shop_staff {
    const char *path;
    struct shop_staff_line users[SHOP_STAFF_MAX];
    size_t n_users;
};

/* Read a file, "NAME PASSWORD" a line, # comments. OK; INVALID_ARGUMENT for what can't be
 * a user; FAILED_PRECONDITION if it can't be read. */
RPCRT_MUST_CHECK enum rpcrt_code shop_staff_open(const char *path,
                                                 struct common_error *ret_error,
                                                 struct shop_staff **ret_staff);
void shop_staff_close(struct shop_staff *staff); /* NULL does nothing */

#endif
