#include "petstore/staff_file.h"

#include "common/strict.h"
#include "petstore/user_record.h"
#include "text/lines.h"

#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

const struct shop_staff_line *
shop_staff_find(const struct shop_staff *staff, const char *name)
{
    for (size_t i = 0; i < staff->n_users; i++) {
        if (strcmp(staff->users[i].name, name) == 0) {
            return &staff->users[i];
        }
    }
    return NULL;
}

/* Split a line into name and password, in place. Spaces around the password are
 * dropped, and spaces inside it are kept. Returns an error message, or NULL if
 * the line is valid. */
static const char *
staff_parse(struct shop_staff_line *staff)
{
    char *rest = staff->line;

    staff->name = rpcrt__word_next(&rest);
    staff->password = rpcrt__text_trim(rest);
    if (staff->password[0] == '\0') {
        return "expected NAME PASSWORD";
    }
    if (!shop_user_name_ok(staff->name)) {
        return "the name has not 3 to 32 lower-case letters, digits, '-', "
               "'_', '.', beginning with a letter";
    }
    return shop_user_password_ok(staff->password)
               ? NULL
               : "the password has not 8 to 256 bytes";
}

/* Return true if `line` is blank or a comment. */
static bool
line_is_empty(const char *line)
{
    size_t blank;

    while ((blank = rpcrt__blank_size(line)) > 0) {
        line += blank;
    }
    return line[0] == '\0' || line[0] == '#';
}

/* Read all lines into `staff`, stopping at the first error. Returns that
 * error's message, or NULL on success. */
static const char *
staff_lines_read(struct rpcrt__lines *lines, struct shop_staff *staff)
{
    struct shop_staff_line *user = staff->users;
    const char *why = NULL;

    while (why == NULL &&
           rpcrt__lines_next(lines, user->line, sizeof(user->line))) {
        if (line_is_empty(user->line)) {
            continue;
        }
        user->number = lines->number;
        why = staff_parse(user);
        if (why == NULL && shop_staff_find(staff, user->name) != NULL) {
            why = "an earlier line has the same name; keep only the newest";
        }
        user++;
        staff->n_users++;
        if (staff->n_users == SHOP_STAFF_MAX) {
            return why != NULL ? why : "more than 63 staff users";
        }
    }
    return why != NULL ? why : lines->problem;
}

static enum rpcrt_code
staff_read(const char *path, struct shop_staff *staff,
           struct common_error *ret_error)
{
    struct rpcrt__lines lines = {.file = fopen(path, "re")};
    const char *why;

    if (lines.file == NULL) {
        return common_error_errno(ret_error, RPCRT_FAILED_PRECONDITION, errno,
                                  "%s", path);
    }
    /* The stream is unbuffered, so that no copy of a password remains in freed
     * memory. */
    (void)setvbuf(lines.file, NULL, _IONBF, 0);
    if (common_file_check(fileno(lines.file), path, COMMON_FILE_SECRET,
                          ret_error) != RPCRT_OK) {
        (void)fclose(lines.file);
        return ret_error->code;
    }
    why = staff_lines_read(&lines, staff);
    (void)fclose(lines.file);
    if (why != NULL) {
        return common_error_set(ret_error, RPCRT_INVALID_ARGUMENT, "%s:%u: %s",
                                path, lines.number, why);
    }
    return RPCRT_OK;
}

enum rpcrt_code
shop_staff_open(const char *path, struct common_error *ret_error,
                struct shop_staff **ret_staff)
{
    struct shop_staff *staff = calloc(1, sizeof(*staff));
    enum rpcrt_code code = staff == NULL ? common_error_no_memory(ret_error)
                                         : staff_read(path, staff, ret_error);

    if (code != RPCRT_OK) {
        shop_staff_close(staff);
        return code;
    }
    staff->path = path;
    *ret_staff = staff;
    return RPCRT_OK;
}

static bool
has_comment(const char *password)
{
    for (const char *at = password; *at != '\0'; at++) {
        size_t blank = rpcrt__blank_size(at);

        if (blank > 0 ? at[blank] == '#'
                      : *at == '#' && rpcrt__blank_size(at + 1) > 0) {
            return true;
        }
    }
    return false;
}

void
shop_staff_warn(const struct shop_staff *staff, const struct common_log *log)
{
    for (size_t i = 0; i < staff->n_users; i++) {
        const struct shop_staff_line *user = &staff->users[i];

        if (has_comment(user->password)) {
            common_log_format(log, RPCRT_LOG_WARNING,
                              "%s:%u: what looks like a comment is part of the "
                              "password of '%s'; put a comment on a line of "
                              "its own, and reload",
                              staff->path, user->number, user->name);
        }
    }
}

void
shop_staff_close(struct shop_staff *staff)
{
    if (staff != NULL) {
        sodium_memzero(staff, sizeof(*staff));
        free(staff);
    }
}
