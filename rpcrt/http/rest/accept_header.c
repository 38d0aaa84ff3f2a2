#include "http/rest/accept_header.h"

#include "core/ascii.h"

#include <string.h>

/* Weights are in thousandths. A type that the header doesn't cover weighs 0, so
 * it ranks above one with q=0. */
enum { WEIGHT_REFUSED = -1, WEIGHT_FULL = 1000 };

enum match { MATCH_NONE, MATCH_ANY, MATCH_GROUP, MATCH_EXACT };

/* The most specific media range so far that covers a type. */
struct offer {
    const char *type;
    enum match match;
    int weight;
};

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

/* Move `*rest` past a media range's parameters, and return its weight. */
static int
take_parameters(const char **rest)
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

/* Return how closely a media range of `size` bytes names `type`. */
static enum match
match_of(const char *type, const char *range, size_t size)
{
    size_t group_size = strcspn(type, "/") + 1;

    if (size == strlen(type) && rpcrt__ascii_same_n(range, type, size)) {
        return MATCH_EXACT;
    }
    if (size == group_size + 1 && range[group_size] == '*' &&
        rpcrt__ascii_same_n(range, type, group_size)) {
        return MATCH_GROUP;
    }
    return size == 3 && memcmp(range, "*/*", 3) == 0 ? MATCH_ANY : MATCH_NONE;
}

static void
weigh(struct offer *offer, const char *range, size_t size, int weight)
{
    enum match match = match_of(offer->type, range, size);

    if (match > offer->match) {
        offer->match = match;
        offer->weight = weight;
    }
}

bool
http_accept_prefers(const struct http_fields *request, const char *type,
                    const char *rival, bool is_default)
{
    struct offer first = {.type = type}, second = {.type = rival};

    for (size_t i = 0; i < request->n; i++) {
        if (request->list[i].name_size != 6 ||
            memcmp(http_field_name(request, i), "accept", 6) != 0) {
            continue;
        }
        for (const char *at = http_field_value(request, i); *at != '\0';) {
            const char *range = at + strspn(at, ", \t");
            size_t size = strcspn(range, ",; \t");
            int weight;

            at = range + size;
            weight = take_parameters(&at);
            weigh(&first, range, size, weight);
            weigh(&second, range, size, weight);
        }
    }
    if (first.weight != second.weight) {
        return first.weight > second.weight;
    }
    if (second.weight > 0 &&
        (first.match == MATCH_EXACT || second.match == MATCH_EXACT)) {
        return first.match == MATCH_EXACT;
    }
    return is_default;
}
