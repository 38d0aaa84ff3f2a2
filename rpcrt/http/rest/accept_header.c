#include "http/rest/accept_header.h"

#include "core/ascii.h"
#include "http/weight.h"

#include <string.h>

enum match { MATCH_NONE, MATCH_ANY, MATCH_GROUP, MATCH_EXACT };

/* The most specific media range so far that covers a type. */
struct offer {
    const char *type;
    enum match match;
    int weight;
};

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
            weight = http_weight_take(&at);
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
