#include "http/weight.h"

#include "core/ascii.h"

#include <string.h>

/* Parse a q value. Java's ".2" lacks the zero. A malformed value counts as 1. */
static int
parse_weight(const char *at)
{
    int weight = 0;

    if (*at != '0' && *at != '.') {
        return WEIGHT_FULL;
    }
    at += *at == '0';
    at += *at == '.';
    for (int unit = 100; unit > 0 && *at >= '0' && *at <= '9'; unit /= 10) {
        weight += unit * (*at++ - '0');
    }
    return weight > 0 ? weight : WEIGHT_REFUSED;
}

int
http_weight_take(const char **rest)
{
    int weight = WEIGHT_FULL;
    const char *at = *rest;

    for (bool quoted = false; *at != '\0' && (quoted || *at != ','); at++) {
        if (*at == '"') {
            quoted = !quoted;
        } else if (quoted) {
            at += at[0] == '\\' && at[1] != '\0';
        } else if (*at == ';') {
            const char *name = at + 1 + strspn(at + 1, " \t");

            if (rpcrt__ascii_same_n(name, "q=", 2)) {
                weight = parse_weight(name + 2);
            }
        }
    }
    *rest = at;
    return weight;
}
