#include "http/rest/accept_header.h"

#include "core/ascii.h"
#include "http/weight.h"

#include <string.h>

enum match { MATCH_NONE, MATCH_ANY, MATCH_APPLICATION, MATCH_EXACT };

/* The most specific media range so far that covers a type. */
struct offer {
    const char *type;
    enum match match;
    int weight;
};

static void
weigh(struct offer *offer, const char *range, size_t size, int weight)
{
    const char *const names[] = {[MATCH_ANY] = "*/*",
                                 [MATCH_APPLICATION] = "application/*",
                                 [MATCH_EXACT] = offer->type};

    for (enum match match = MATCH_EXACT; match > offer->match; match--) {
        if (size == strlen(names[match]) &&
            rpcrt__ascii_same_n(range, names[match], size)) {
            offer->match = match;
            offer->weight = weight;
        }
    }
}

bool
http_accept_prefers(const struct http_fields *request, const char *type,
                    bool is_default)
{
    struct offer json = {.type = "application/json"}, other = {.type = type};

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
            weigh(&json, range, size, weight);
            weigh(&other, range, size, weight);
        }
    }
    if (other.weight != json.weight) {
        return other.weight > json.weight;
    }
    if (json.weight > 0 &&
        (other.match == MATCH_EXACT || json.match == MATCH_EXACT)) {
        return other.match == MATCH_EXACT;
    }
    return is_default;
}
