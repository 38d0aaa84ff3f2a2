#include "http/coding.h"

#include "core/ascii.h"
#include "http/weight.h"

#include <string.h>

enum { ANY = HTTP_ZSTD + 1, N_NAMES };

static const char *const names[N_NAMES] = {[HTTP_IDENTITY] = "identity",
                                           [HTTP_GZIP] = "gzip",
                                           [HTTP_ZSTD] = "zstd",
                                           [ANY] = "*"};

const char *
http_coding_name(enum http_coding coding)
{
    return names[coding];
}

/* Store the weight of each name that one line of the header lists. */
static void
read_weights(const char *at, int weights[N_NAMES])
{
    while (*at != '\0') {
        const char *name = at + strspn(at, ", \t");
        size_t size = strcspn(name, ",; \t");
        int weight;

        at = name + size;
        weight = http_weight_take(&at);
        for (size_t i = 0; i < N_NAMES; i++) {
            if (size == strlen(names[i]) &&
                rpcrt__ascii_same_n(name, names[i], size)) {
                weights[i] = weight;
            }
        }
    }
}

enum http_coding
http_coding_choose(const struct http_fields *request, const char *header)
{
    size_t header_size = strlen(header);
    int weights[N_NAMES] = {};
    enum http_coding best = HTTP_IDENTITY;
    int best_rank = 0;

    for (size_t i = 0; i < request->n; i++) {
        if (request->list[i].name_size == header_size &&
            memcmp(http_field_name(request, i), header, header_size) == 0) {
            read_weights(http_field_value(request, i), weights);
        }
    }
    for (enum http_coding each = HTTP_IDENTITY; each <= HTTP_ZSTD; each++) {
        int rank =
            weights[each] != 0 ? 2 * weights[each] + 1 : 2 * weights[ANY];

        if (rank > 0 && rank >= best_rank) {
            best = each;
            best_rank = rank;
        }
    }
    return best;
}
