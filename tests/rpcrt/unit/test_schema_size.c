/*
 * The descriptions of large schemas: they grow with the schema, and tools of
 * an ordinary size lose nothing towards their end.
 */
#include "wire/schema/schema_parts.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

/* A descriptor, or a part of one. */
struct proto {
    uint8_t bytes[1 << 15];
    size_t size;
};

static void
add_bytes(struct proto *proto, unsigned number, const void *data, size_t size)
{
    uint8_t *at = proto->bytes + proto->size;

    cr_assert_lt(proto->size + size + 16, sizeof proto->bytes);
    at = rpcrt__put_bytes_header(at, number, size);
    memcpy(at, data, size);
    proto->size = (size_t)(at - proto->bytes) + size;
}

static void
add_text(struct proto *proto, unsigned number, const char *text)
{
    add_bytes(proto, number, text, strlen(text));
}

static void
add_part(struct proto *proto, unsigned number, const struct proto *part)
{
    add_bytes(proto, number, part->bytes, part->size);
}

static void
add_number(struct proto *proto, unsigned number, uint64_t value)
{
    uint8_t *end =
        rpcrt__put_varint_field(proto->bytes + proto->size, number, value);

    proto->size = (size_t)(end - proto->bytes);
}

/* Add `message Part { oneof kind { string f1 = 1; ... } }`, with `n` fields. */
static void
add_oneof_message(struct proto *file, unsigned n)
{
    struct proto message = {.size = 0}, oneof = {.size = 0};

    add_text(&message, ITEM_NAME, "Part");
    for (unsigned i = 1; i <= n; i++) {
        struct proto field = {.size = 0};
        char name[16];

        (void)snprintf(name, sizeof name, "f%u", i);
        add_text(&field, ITEM_NAME, name);
        add_text(&field, FIELD_JSON_NAME, name);
        add_number(&field, FIELD_NUMBER, i);
        add_number(&field, FIELD_TYPE, TYPE_STRING);
        add_number(&field, FIELD_ONEOF, 0);
        add_part(&message, MESSAGE_FIELD, &field);
    }
    add_text(&oneof, ITEM_NAME, "kind");
    add_part(&message, MESSAGE_ONEOF, &oneof);
    add_part(file, FILE_MESSAGE, &message);
}

/* Add `message Top { Part p0 = 1; ... }` with `n_parts` fields, and a service S
 * with `n` tools that take it. */
static void
add_tools(struct proto *file, unsigned n, unsigned n_parts)
{
    struct proto top = {.size = 0}, service = {.size = 0};

    add_text(&top, ITEM_NAME, "Top");
    for (unsigned i = 0; i < n_parts; i++) {
        struct proto field = {.size = 0};
        char name[16];

        (void)snprintf(name, sizeof name, "p%u", i);
        add_text(&field, ITEM_NAME, name);
        add_number(&field, FIELD_TYPE, TYPE_MESSAGE);
        add_text(&field, FIELD_TYPE_NAME, ".Part");
        add_part(&top, MESSAGE_FIELD, &field);
    }
    add_part(file, FILE_MESSAGE, &top);
    add_text(&service, ITEM_NAME, "S");
    for (unsigned i = 0; i < n; i++) {
        struct proto method = {.size = 0}, tool = {.size = 0};
        struct proto options = {.size = 0};
        char name[16];

        (void)snprintf(name, sizeof name, "Do%u", i);
        add_text(&tool, ITEM_NAME, name);
        add_part(&options, OPTION_TOOL, &tool);
        add_text(&method, ITEM_NAME, name);
        add_text(&method, METHOD_REQUEST, ".Top");
        add_text(&method, METHOD_REPLY, ".Top");
        add_part(&method, METHOD_OPTIONS, &options);
        add_part(&service, SERVICE_METHOD, &method);
    }
    add_part(file, FILE_SERVICE, &service);
}

static unsigned
count(const struct rpcrt__json_buffer *text, const char *part)
{
    size_t size = strlen(part);
    unsigned n = 0;

    for (size_t i = 0; i + size <= text->size; i++) {
        n += memcmp(text->data + i, part, size) == 0;
    }
    return n;
}

/* Return how often `part` is in the OpenAPI document of a oneof of `n`. */
static unsigned
count_in_openapi(unsigned n, const char *part)
{
    struct proto file = {.size = 0};
    struct rpcrt__json_buffer text;
    struct rpcrt__schema schema;
    const size_t first = 0;
    unsigned found;

    add_oneof_message(&file, n);
    rpcrt__schema_init(&schema, NULL);
    rpcrt__schema_add_file(&schema, file.bytes, file.size);
    cr_assert(rpcrt__schema_openapi(&schema, &first, NULL, 0, &text));
    found = count(&text, part);
    rpcrt__json_buffer_fini(&text);
    rpcrt__schema_fini(&schema);
    return found;
}

Test(schema, lists_the_fields_of_a_small_oneof_and_names_a_wide_one)
{
    cr_expect_eq(count_in_openapi(16, "`f15`, `f16`."), 16);
    cr_expect_eq(count_in_openapi(17, "`f15`"), 0);
    cr_expect_eq(count_in_openapi(17, "in the group `kind`."), 17);
}

/* Return how many Parts of 100 fields a list of `n` tools describes in full. */
static unsigned
count_in_tools(unsigned n, unsigned n_parts, size_t *ret_size)
{
    struct proto file = {.size = 0};
    struct rpcrt__schema_tools tools;
    struct rpcrt__schema schema;
    unsigned found;

    add_oneof_message(&file, 100);
    add_tools(&file, n, n_parts);
    rpcrt__schema_init(&schema, NULL);
    rpcrt__schema_add_file(&schema, file.bytes, file.size);
    rpcrt__schema_add_service(&schema, "S");
    cr_assert(rpcrt__schema_tools_make(&schema, false, &tools));
    *ret_size = tools.text.size;
    found = count(&tools.text, "\"f100\"");
    cr_expect_eq(tools.is_cut, found < n * n_parts);
    rpcrt__schema_tools_free(&tools);
    rpcrt__schema_fini(&schema);
    return found;
}

Test(schema, describes_the_last_tool_like_the_first)
{
    size_t size;

    cr_expect_eq(count_in_tools(100, 1, &size), 100);
    cr_expect_gt(size, 512 << 10);
}

Test(schema, shortens_huge_tools_only_in_a_long_list)
{
    size_t size;

    cr_expect_eq(count_in_tools(1, 20, &size), 20);
    cr_expect_geq(count_in_tools(30, 20, &size), 20 + 29);
    cr_expect_lt(size, 1 << 20);
}
