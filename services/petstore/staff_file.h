/*
 * Reads the file of --staff: the names and passwords of staff users.
 */
#ifndef PETSTORE_STAFF_FILE_H
#define PETSTORE_STAFF_FILE_H

#include "common/error.h"
#include "common/log.h"

#include <stddef.h>

#define SHOP_STAFF_MAX 64u
/* The buffer size for one line: a name, a password and any spaces, or a
 * comment. */
#define SHOP_STAFF_LINE_SIZE 512u

struct shop_staff_line {
    char line[SHOP_STAFF_LINE_SIZE];
    const char *name; /* points into `line`, as does `password` */
    const char *password;
    unsigned number; /* of the line, from 1 */
};

struct shop_staff {
    const char *path;
    struct shop_staff_line users[SHOP_STAFF_MAX];
    size_t n_users;
};

/* Read a staff file, which has one "NAME PASSWORD" per line, and comment lines
 * that begin with #. Returns OK, INVALID_ARGUMENT for invalid contents or a
 * read error, FAILED_PRECONDITION if the file can't be opened,
 * RESOURCE_EXHAUSTED, or the error of common_file_check() in strict mode. */
enum rpcrt_code shop_staff_open(const char *path,
                                struct common_error *ret_error,
                                struct shop_staff **ret_staff);
/* Return the line of `name`, or NULL if there is none. */
const struct shop_staff_line *shop_staff_find(const struct shop_staff *staff,
                                              const char *name);
/* Warn about each password that seems to include a comment: it has a # with a
 * blank before or after it. The password stays as it is, because it may be in
 * use, and isn't logged. */
void shop_staff_warn(const struct shop_staff *staff,
                     const struct common_log *log);
/* Wipe and free `staff`, which may be NULL. */
void shop_staff_close(struct shop_staff *staff);

#endif
