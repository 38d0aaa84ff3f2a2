/*
 * Turns a JSON merge patch (RFC 7396) into the JSON of a message. A null removes
 * a field or a key, so the message lacks it, and only the update mask names it.
 *
 * Members are overwritten with spaces, so that an error still has its line.
 */
#include "http/rest/reader.h"

static void
blank(uint8_t *text, size_t from, size_t to)
{
    for (size_t i = from; i < to; i++) {
        text[i] = text[i] == '\n' ? '\n' : ' ';
    }
}

static size_t
offset_of(const struct rpcrt__json_scan *scan)
{
    return (size_t)(scan->at - scan->start);
}

/* Blank the null members of the next value in `copy`, with their commas. A list
 * replaces its field as a whole, so it keeps its nulls. */
static void
blank_nulls(struct rpcrt__json_scan *scan, uint8_t *copy)
{
    struct rpcrt__json_slice name, raw;
    bool first = true, has_kept = false;

    if (rpcrt__json_peek(scan) != '{') {
        (void)rpcrt__json_skip(scan);
        return;
    }
    rpcrt__json_open(scan);
    for (size_t start = offset_of(scan); rpcrt__json_next(scan, '}', &first);
         start = offset_of(scan)) {
        size_t after_comma = offset_of(scan);
        bool is_null = rpcrt__json_name(scan, NULL, &name, &raw) &&
                       rpcrt__json_peek(scan) == 'n';

        blank_nulls(scan, copy);
        if (is_null) {
            blank(copy, start, offset_of(scan));
        } else if (!has_kept) {
            blank(copy, start, after_comma);
            has_kept = true;
        }
    }
}

bool
http_rest_drop_nulls(struct rpcrt__json_parse *parse)
{
    struct rpcrt__json_scan scan = parse->scan;
    size_t size = (size_t)(scan.end - scan.start);
    ProtobufCAllocator *arena = parse->out.allocator;
    uint8_t *copy;

    /* Check the text first, which also limits the depth of the recursion. */
    if (!rpcrt__json_skip(&parse->scan)) {
        return false;
    }
    copy = arena->alloc(arena->allocator_data, size);
    if (copy == NULL) {
        parse->out.failed = true;
        return false;
    }
    memcpy(copy, scan.start, size);
    blank_nulls(&scan, copy);
    parse->scan = (struct rpcrt__json_scan){
        .start = copy, .at = copy, .end = copy + size};
    return true;
}
