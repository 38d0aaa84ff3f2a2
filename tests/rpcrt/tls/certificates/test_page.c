/*
 * Keep the differences in cases.txt and those on the manual page, tls.h, in step.
 */
#include "rpcrt/tls/certificates/table.h"

#include <criterion/criterion.h>
#include <string.h>

#define PAGE_PATH "rpcrt/include/rpcrt/tls.h"
#define DIFFERENCES "-- differences between mbedTLS and OpenSSL"

static char page[1 << 15];

/* Read the header, with each paragraph or list item of a comment on one line. */
static void
read_page(void)
{
    char *to = page;

    read_text(PAGE_PATH, page, sizeof page);
    for (const char *from = page; *from != '\0';) {
        if (strncmp(from, "\n * ", 4) == 0) {
            from += 4 + strspn(from + 4, " ");
            *to++ = *from == '-' ? '\n' : ' ';
        } else {
            *to++ = *from++;
        }
    }
    *to = '\0';
}

static bool
has_a_difference(const struct row *row)
{
    for (size_t i = 0; i < row->n_settings; i++) {
        const struct setting *setting = &row->settings[i];

        if (setting->owner[0] == '\0' &&
            (strncmp(setting->key, "mbedtls", 7) == 0 ||
             strncmp(setting->key, "openssl", 7) == 0 ||
             strcmp(setting->key, "https") == 0 ||
             strncmp(setting->key, "oracle", 6) == 0)) {
            return true;
        }
    }
    return false;
}

Test(page, states_each_difference_of_the_table)
{
    size_t n_rows;
    const struct row *rows = table_read(&n_rows);

    read_page();
    for (const struct row *row = rows; row < rows + n_rows; row++) {
        const char *words = row_get(row, "", "page");

        cr_expect(!has_a_difference(row) ||
                      (words != NULL && strstr(page, words) != NULL),
                  TABLE_PATH ":%u: page= must quote " PAGE_PATH, row->line);
    }
}

Test(page, states_no_difference_without_a_row)
{
    size_t n_rows;
    const struct row *rows = table_read(&n_rows);
    unsigned n_lines = 0;
    char *rest;

    read_page();
    rest = strstr(page, DIFFERENCES);
    cr_assert(rest != NULL);
    for (char *line; (line = strsep(&rest, "\n")) != NULL;) {
        bool is_tried = false;

        if (line[0] != '-' || line[1] != ' ') {
            continue;
        }
        n_lines++;
        for (const struct row *row = rows; row < rows + n_rows; row++) {
            const char *words = row_get(row, "", "page");

            is_tried |= has_a_difference(row) && words != NULL &&
                        strstr(line, words) != NULL;
        }
        cr_expect(is_tried, "no row of " TABLE_PATH " quotes: %s", line);
    }
    cr_expect_gt(n_lines, 0);
}
