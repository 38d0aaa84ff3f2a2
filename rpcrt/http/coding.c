#include "http/coding.h"

#include "core/ascii.h"
#include "http/weight.h"

#include <string.h>

enum { N_CODINGS = HTTP_ZSTD + 1 };

static const char *const names[N_CODINGS] = {
    [HTTP_IDENTITY] = "identity", [HTTP_GZIP] = "gzip", [HTTP_ZSTD] = "zstd"};

const char *
http_coding_name(enum http_coding coding)
{
    return names[coding];
}

/* Store the weight of each name that one line of the header lists. */
static void
read_weights(const char *at, int weights[N_CODINGS])
{
    while (*at != '\0') {
        const char *name = at + strspn(at, ", \t");
        size_t size = strcspn(name, ",; \t");
        int weight;

        at = name + size;
        weight = http_weight_take(&at);
        for (size_t i = 0; i < N_CODINGS; i++) {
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
    int weights[N_CODINGS] = {};
    enum http_coding best = HTTP_IDENTITY;

    for (size_t i = 0; i < request->n; i++) {
        if (request->list[i].name_size == header_size &&
            memcmp(http_field_name(request, i), header, header_size) == 0) {
            read_weights(http_field_value(request, i), weights);
        }
    }
    for (enum http_coding each = HTTP_GZIP; each <= HTTP_ZSTD; each++) {
        if (weights[each] > 0 && weights[each] >= weights[best]) {
            best = each;
        }
    }
    return best;
}
