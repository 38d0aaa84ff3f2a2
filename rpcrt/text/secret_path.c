#include "text/secret_path.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* Random text changes between digits, small letters and capitals at about every
 * second character. A name that a person chose has fewer changes than this. */
#define CHANGES_MIN 7u

static int
class_of(char c)
{
    return c >= '0' && c <= '9'   ? 1
           : c >= 'a' && c <= 'z' ? 2
           : c >= 'A' && c <= 'Z' ? 3
                                  : 0;
}

static bool
looks_random(const char *text)
{
    unsigned n_changes = 0;

    for (; text[0] != '\0'; text++) {
        n_changes += class_of(text[0]) != 0 && class_of(text[1]) != 0 &&
                     class_of(text[0]) != class_of(text[1]);
    }
    return n_changes >= CHANGES_MIN;
}

static bool
first_part_exists(const char *path)
{
    size_t size = strspn(path, "/");
    char first[NAME_MAX + 2];

    size += strcspn(path + size, "/");
    (void)snprintf(first, sizeof first, "%.*s", (int)size, path);
    return access(first, F_OK) == 0;
}

/* Return true if a text ends like "x.pem" or "x.token". */
static bool
has_extension(const char *text)
{
    const char *dot = strrchr(text, '.');
    size_t size =
        dot != NULL ? strspn(dot + 1, "abcdefghijklmnopqrstuvwxyz") : 0;

    return size >= 3 && size <= 8 && dot[1 + size] == '\0';
}

bool
rpcrt__path_is_secret(const char *path)
{
    return (strstr(path, "-----BEGIN") != NULL ||
            (looks_random(path) && !has_extension(path))) &&
           !first_part_exists(path);
}
