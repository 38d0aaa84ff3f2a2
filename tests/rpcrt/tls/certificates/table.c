/*
 * Read cases.txt into rows.
 */
#include "rpcrt/tls/certificates/table.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ROWS_MAX 400

static void
require(bool condition, unsigned line, const char *complaint)
{
    if (!condition) {
        (void)fprintf(stderr, TABLE_PATH ":%u: %s\n", line, complaint);
        exit(2);
    }
}

void
read_text(const char *path, char *text, size_t size)
{
    FILE *file = fopen(path, "r");
    size_t n = file != NULL ? fread(text, 1, size, file) : size;

    if (n == size) {
        (void)fprintf(stderr, "%s: missing, or too large\n", path);
        exit(2);
    }
    text[n] = '\0';
    (void)fclose(file);
}

/* Cut the next word off a line, and remove its quotes. Returns NULL at the end
 * of the line or at a comment. */
static char *
next_word(char **line)
{
    char *word = *line + strspn(*line, " ");
    char *from = word;
    char *to = word;
    bool quoted = false;

    if (*word == '\0' || *word == '#') {
        return NULL;
    }
    for (; *from != '\0' && (quoted || *from != ' '); from++) {
        if (*from == '"') {
            quoted = !quoted;
        } else {
            *to++ = *from;
        }
    }
    *line = *from != '\0' ? from + 1 : from;
    *to = '\0';
    return word;
}

static void
add_settings(struct row *row, char *line, unsigned number)
{
    for (char *word; (word = next_word(&line)) != NULL;) {
        char *value = word;
        char *key = strsep(&value, "=");
        const char *owner = strchr(key, '.') != NULL ? strsep(&key, ".") : "";

        require(value != NULL, number, "expected KEY=VALUE");
        require(row->n_settings < SETTINGS_MAX, number, "too many settings");
        row->settings[row->n_settings++] = (struct setting){owner, key, value};
    }
}

const struct row *
table_read(size_t *ret_n_rows)
{
    static char text[1 << 17];
    static struct row rows[ROWS_MAX];
    struct row defaults = {.name = NULL};
    struct row section = {.name = NULL};
    struct row *row = &defaults;
    char *rest = text;
    size_t n_rows = 0;

    read_text(TABLE_PATH, text, sizeof text);
    for (unsigned number = 1; rest != NULL; number++) {
        char *line = strsep(&rest, "\n");
        char *name = line[0] != ' ' ? next_word(&line) : NULL;

        if (name != NULL && name[0] == '[') {
            name[strlen(name) - 1] = '\0';
            row = &section;
            *row = defaults;
            row->section = name + 1;
        } else if (name != NULL) {
            require(section.section != NULL, number, "expected [SECTION]");
            require(n_rows < ROWS_MAX, number, "too many rows");
            row = &rows[n_rows++];
            *row = section;
            row->name = name;
            row->line = number;
            row->verdict = next_word(&line);
            require(row->verdict != NULL, number, "expected a verdict");
        }
        add_settings(row, line, number);
    }
    *ret_n_rows = n_rows;
    return rows;
}

const char *
row_get(const struct row *row, const char *owner, const char *key)
{
    for (size_t i = row->n_settings; i-- > 0;) {
        const struct setting *setting = &row->settings[i];

        if (strcmp(setting->owner, owner) == 0 &&
            strcmp(setting->key, key) == 0) {
            return setting->value;
        }
    }
    return NULL;
}

bool
row_is(const struct row *row, const char *key, const char *value)
{
    const char *found = row_get(row, "", key);

    return found != NULL && strcmp(found, value) == 0;
}
