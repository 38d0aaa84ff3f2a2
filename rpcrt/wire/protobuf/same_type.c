/*
 * Recognises two copies of one descriptor. Each shared library has its own of the
 * well-known types, for example.
 */
#include "core/alloc.h"
#include "core/error.h"
#include <rpcrt/message.h>
#include <rpcrt/pack.h>

#include <string.h>

enum { PAIRS_ON_STACK = 16 };

struct pair {
    const ProtobufCMessageDescriptor *a, *b;
};

/* The types to compare. Each pair is listed once, because types may be recursive. */
struct pairs {
    struct pair *at;
    size_t n, capacity;
};

static void
pairs_free(struct pairs *pairs)
{
    if (pairs->capacity > PAIRS_ON_STACK) {
        rpcrt__free(pairs->at);
    }
}

static bool
pairs_add(struct pairs *pairs, struct pair pair)
{
    for (size_t i = 0; i < pairs->n; i++) {
        if (pairs->at[i].a == pair.a && pairs->at[i].b == pair.b) {
            return true;
        }
    }
    if (pairs->n == pairs->capacity) {
        struct pair *more = rpcrt__calloc(2 * pairs->n, sizeof *more);

        if (more == NULL) {
            (void)rpcrt__fail(RPCRT_RESOURCE_EXHAUSTED,
                              "no memory to compare two types");
            return false;
        }
        memcpy(more, pairs->at, pairs->n * sizeof *more);
        pairs_free(pairs);
        pairs->at = more;
        pairs->capacity *= 2;
    }
    pairs->at[pairs->n++] = pair;
    return true;
}

static bool
is_same_field(const ProtobufCFieldDescriptor *a,
              const ProtobufCFieldDescriptor *b)
{
    /* The other flags don't change what a member means. */
    const uint32_t compared =
        PROTOBUF_C_FIELD_FLAG_ONEOF | RPCRT_FIELD_SET_BY_VALUE |
        RPCRT_FIELD_BESIDE_REQUIRED | RPCRT_FIELD_STRING_BYTES |
        RPCRT_FIELD_OPTIONAL_POINTER;

    return a->id == b->id && a->type == b->type && a->label == b->label &&
           (a->flags & compared) == (b->flags & compared) &&
           a->offset == b->offset &&
           a->quantifier_offset == b->quantifier_offset;
}

/* Compare two types, and list those of their fields. */
static bool
compare(struct pairs *pairs, const ProtobufCMessageDescriptor *a,
        const ProtobufCMessageDescriptor *b)
{
    bool same = a != NULL && b != NULL && a->name != NULL && b->name != NULL &&
                a->sizeof_message == b->sizeof_message &&
                a->n_fields == b->n_fields && strcmp(a->name, b->name) == 0;

    for (unsigned i = 0; same && i < a->n_fields; i++) {
        const ProtobufCFieldDescriptor *x = &a->fields[i], *y = &b->fields[i];

        same = is_same_field(x, y) &&
               (x->type != PROTOBUF_C_TYPE_MESSAGE ||
                x->descriptor == y->descriptor ||
                pairs_add(pairs, (struct pair){x->descriptor, y->descriptor}));
    }
    return same;
}

bool
rpcrt_is_same_type(const ProtobufCMessageDescriptor *a,
                   const ProtobufCMessageDescriptor *b)
{
    struct pair first[PAIRS_ON_STACK];
    struct pairs pairs = {first, 1, PAIRS_ON_STACK};
    bool same = true;

    if (a == b) {
        return true;
    }
    first[0] = (struct pair){a, b};
    for (size_t i = 0; same && i < pairs.n; i++) {
        same = compare(&pairs, pairs.at[i].a, pairs.at[i].b);
    }
    pairs_free(&pairs);
    return same;
}
