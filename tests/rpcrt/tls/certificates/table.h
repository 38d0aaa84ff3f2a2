/*
 * The rows of cases.txt. That file explains its own format.
 */
#ifndef TESTS_CERTIFICATES_TABLE_H
#define TESTS_CERTIFICATES_TABLE_H

#include <stdbool.h>
#include <stddef.h>

#define TABLE_PATH "tests/rpcrt/tls/certificates/cases.txt"
#define SETTINGS_MAX 80

/* OWNER.KEY=VALUE, or KEY=VALUE with the owner "". */
struct setting {
    const char *owner;
    const char *key;
    const char *value;
};

struct row {
    const char *section;
    const char *name;
    const char *verdict;
    unsigned line;
    /* The defaults of the table and of the section come first. */
    struct setting settings[SETTINGS_MAX];
    size_t n_settings;
};

/* Read the table, or exit with the line that is wrong. The rows are static. */
const struct row *table_read(size_t *ret_n_rows);

/* Return the last value that a row gives for a key, or NULL. */
const char *row_get(const struct row *row, const char *owner, const char *key);

/* Return whether a row has this value for a key without an owner. */
bool row_is(const struct row *row, const char *key, const char *value);

/* Read a whole file, and end it with a NUL. Exits if it doesn't fit. */
void read_text(const char *path, char *text, size_t size);

#endif
