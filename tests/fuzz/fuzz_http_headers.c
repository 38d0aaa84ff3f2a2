/*
 * Headers of requests, one a line: what they ask for and the metadata in them.
 * Metadata comes back as it was, and small forms are read as they are written.
 * The first byte chooses the method.
 */
#include "http/content_type.h"
#include "http/server/parsed_request.h"
#include "http/text.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* -- forms ----------------------------------------------------------------- */

static void
check_forms(const uint8_t *data, size_t size)
{
    struct http_buffer text = {.bytes = NULL};
    struct http_buffer back = {.bytes = NULL};

    for (unsigned padded = 0; padded < 2; padded++) {
        if (!http_add_base64(&text, data, size, padded != 0) ||
            !http_add_unbase64(&back, (const char *)http_buffer_at(&text),
                               http_buffer_size(&text)) ||
            http_buffer_size(&back) != size ||
            (size > 0 && memcmp(http_buffer_at(&back), data, size) != 0)) {
            abort();
        }
        http_buffer_clear(&text);
        http_buffer_clear(&back);
    }
    if (!http_add_percent(&text, data, size)) {
        abort();
    }
    for (size_t i = 0; i < http_buffer_size(&text); i++) {
        if (http_buffer_at(&text)[i] < ' ' || http_buffer_at(&text)[i] > '~') {
            abort();
        }
    }
    http_buffer_clear(&text);
    if (!http_add_json_string(&text, data, size)) {
        abort();
    }
    if (http_add_unquoted(&back, (const char *)data, size) &&
        http_buffer_size(&back) > size) {
        abort();
    }
    http_buffer_clear(&back);
    if (http_add_unbase64(&back, (const char *)data, size) &&
        http_buffer_size(&back) > size / 4 * 3 + 2) {
        abort();
    }
    http_buffer_free(&text);
    http_buffer_free(&back);
}

/* Parse the input as a content type. Check that it names no charset once it is
 * quoted, and can't hide one that precedes it. */
static void
check_content_type(const uint8_t *data, size_t size)
{
    static const char quoted[] = "a/b; c=\"";
    static const char latin[] = "a/b; charset=latin1;";
    char *text = calloc(1, size + 1);
    char *value = malloc(sizeof latin + 2 * size);
    char *at;

    if (text == NULL || value == NULL) {
        abort();
    }
    memcpy(text, data, size);
    (void)http_content_type_is(text, "application/json");
    (void)http_content_type_is_utf8(text);
    at = stpcpy(value, quoted);
    for (const char *c = text; *c != '\0'; c++) {
        if (*c == '"' || *c == '\\') {
            *at++ = '\\';
        }
        *at++ = *c;
    }
    (void)stpcpy(at, "\"");
    if (!http_content_type_is(value, "a/b") ||
        !http_content_type_is_utf8(value)) {
        abort();
    }
    (void)stpcpy(stpcpy(value, latin), text);
    if (http_content_type_is_utf8(value)) {
        abort();
    }
    free(text);
    free(value);
}

/* -- headers --------------------------------------------------------------- */

/* One line, "name: value". */
static bool
add_line(struct http_fields *fields, const char *line, size_t size)
{
    const char *colon = memchr(line + 1, ':', size - 1);
    size_t name = colon == NULL ? size : (size_t)(colon - line);
    size_t value = name + 2 < size ? name + 2 : size;

    /* No version of HTTP lets a zero byte through. */
    return memchr(line, '\0', size) != NULL ||
           http_fields_add(fields, line, name, line + value, size - value);
}

/* Convert headers to metadata. Returns the number of entries, or -1. */
static int
read_metadata(const struct http_fields *fields, struct http_buffer *out)
{
    struct http_parts parts = {.failed = false};
    const char *name = NULL;
    int n = http_metadata_read(fields, out, &parts, &name);

    n = http_metadata_read_unasked(fields, out, &parts, n, SIZE_MAX);
    return http_metadata_finish(out, &parts, n);
}

/* Check that `again` has each entry of `metadata`, with the same values, and that
 * only the runtime's keys lose their ends. */
static void
compare_metadata(const struct http_buffer *metadata,
                 const struct http_buffer *again)
{
    struct rpcrt__entries a = {http_buffer_at(metadata),
                               http_buffer_size(metadata)};
    struct rpcrt__entries b = {http_buffer_at(again), http_buffer_size(again)};
    const struct rpcrt__entries a_parts = rpcrt__entries_parts(a);
    const struct rpcrt__entries b_parts = rpcrt__entries_parts(b);
    struct rpcrt__metadata_entry x, y;
    size_t size;

    while (rpcrt__entries_next(&a, &x) && !rpcrt__entry_is_parts(&x)) {
        bool several =
            rpcrt__entries_find(a_parts, x.key, x.key_size, &size) != NULL &&
            !rpcrt__metadata_is_single(x.key, x.key_size);

        if (!rpcrt__entries_next(&b, &y) ||
            !rpcrt__entry_has_key(&y, x.key, x.key_size) ||
            x.value_size != y.value_size ||
            memcmp(x.value, y.value, x.value_size) != 0 ||
            rpcrt__entry_split(&x, a_parts) != several ||
            rpcrt__entry_split(&y, b_parts) != several ||
            x.n_ends != y.n_ends ||
            (several && memcmp(x.ends, y.ends, size) != 0)) {
            abort();
        }
    }
}

static void
check_metadata(const struct http_fields *request)
{
    struct http_buffer metadata = {.bytes = NULL};
    struct http_buffer again = {.bytes = NULL};
    struct http_fields answer = {.n = 0};

    if (read_metadata(request, &metadata) >= 0 &&
        http_buffer_size(&metadata) <= RPCRT_METADATA_BYTES_LARGE &&
        http_metadata_write(http_buffer_at(&metadata),
                            http_buffer_size(&metadata), "", NULL, NULL,
                            &answer)) {
        if (read_metadata(&answer, &again) < 0) {
            abort();
        }
        compare_metadata(&metadata, &again);
    }
    http_buffer_free(&metadata);
    http_buffer_free(&again);
    http_fields_free(&answer);
}

/* Check that a response's reserved headers stay within the limit, and never fail. */
static void
check_reserved(const struct http_fields *fields)
{
    struct http_buffer out = {.bytes = NULL};
    struct http_parts parts = {.failed = false};
    int n = http_metadata_read_reserved(fields, &out, &parts, 0, 100);

    if (http_buffer_size(&out) > 100 ||
        http_metadata_finish(&out, &parts, n) < 0) {
        abort();
    }
    http_buffer_free(&out);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct http_fields request = {.n = 0};
    struct rpcrt_method method = {.path = "/a.B/C"};
    struct http_rejection why;
    struct http_parsed_request parsed;
    const char *at = (const char *)data + 1;
    const char *end = (const char *)data + size;
    bool well = true;

    if (size == 0) {
        return 0;
    }
    check_forms(data, size);
    check_content_type(data, size);
    method.flags = data[0] % 8u;
    while (well && at < end) {
        const char *line_end = memchr(at, '\n', (size_t)(end - at));

        line_end = line_end == NULL ? end : line_end;
        well =
            line_end == at || add_line(&request, at, (size_t)(line_end - at));
        at = line_end + 1;
    }
    /* Both versions see to it that these are there. */
    if (http_fields_get(&request, ":method") == NULL) {
        well = well && http_fields_set(&request, ":method", "POST");
    }
    if (http_fields_get(&request, ":path") == NULL) {
        well = well && http_fields_set(&request, ":path", "/a.B/C");
    }
    if (well) {
        if (!http_parse_request(&request, data[0] & 8 ? NULL : &method,
                                1 + data[0] / 16 % 2, &parsed, &why) &&
            (why.status < 400 || why.error.code == RPCRT_OK)) {
            abort();
        }
        check_metadata(&request);
        check_reserved(&request);
    }
    http_fields_free(&request);
    return 0;
}
