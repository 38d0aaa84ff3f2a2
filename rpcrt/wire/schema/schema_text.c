/*
 * Helpers that write the JSON members of a description.
 */
#include "wire/schema/schema_parts.h"

#include <string.h>

void
rpcrt__schema_text_init(struct rpcrt__schema_text *text,
                        const struct rpcrt__schema *schema, bool for_model)
{
    memset(text, 0, sizeof *text);
    text->schema = schema;
    text->for_model = for_model;
    text->writer.pretty = !for_model;
    rpcrt__json_buffer_init(&text->writer.out, schema->allocator);
    rpcrt__json_buffer_init(&text->pending, schema->allocator);
    rpcrt__json_buffer_init(&text->clean, schema->allocator);
    rpcrt__json_buffer_init(&text->name, schema->allocator);
}

bool
rpcrt__schema_text_end(struct rpcrt__schema_text *text,
                       struct rpcrt__json_buffer *out)
{
    bool ok = !text->writer.out.failed && !text->pending.failed &&
              !text->clean.failed && !text->name.failed;

    rpcrt__json_buffer_fini(&text->pending);
    rpcrt__json_buffer_fini(&text->clean);
    rpcrt__json_buffer_fini(&text->name);
    if (ok) {
        *out = text->writer.out;
    } else {
        rpcrt__json_buffer_fini(&text->writer.out);
    }
    return ok;
}

void
rpcrt__schema_put_string(struct rpcrt__schema_text *text,
                         struct rpcrt__json_slice string)
{
    struct rpcrt__json_buffer *clean = &text->clean;

    clean->size = 0;
    rpcrt__json_buffer_add_repaired(clean, string.data, string.size, false);
    (void)rpcrt__json_put_string(&text->writer, (const char *)clean->data,
                                 clean->size);
}

void
rpcrt__schema_put_member(struct rpcrt__schema_text *text, const char *name)
{
    rpcrt__json_put_next(&text->writer);
    (void)rpcrt__json_put_string(&text->writer, name, strlen(name));
    rpcrt__json_put_colon(&text->writer);
}

void
rpcrt__schema_put_object(struct rpcrt__schema_text *text, const char *name)
{
    rpcrt__schema_put_member(text, name);
    rpcrt__json_put_open(&text->writer, "{");
}

void
rpcrt__schema_put_array(struct rpcrt__schema_text *text, const char *name)
{
    rpcrt__schema_put_member(text, name);
    rpcrt__json_put_open(&text->writer, "[");
}

void
rpcrt__schema_put_text(struct rpcrt__schema_text *text, const char *name,
                       const char *value)
{
    rpcrt__schema_put_member(text, name);
    (void)rpcrt__json_put_string(&text->writer, value, strlen(value));
}

void
rpcrt__schema_put_close(struct rpcrt__schema_text *text, const char *bracket)
{
    rpcrt__json_put_close(&text->writer, bracket);
}

void
rpcrt__schema_put_description(struct rpcrt__schema_text *text)
{
    const struct rpcrt__json_slice pending = {(const char *)text->pending.data,
                                              text->pending.size};

    if (pending.size > 0) {
        rpcrt__schema_put_member(text, "description");
        rpcrt__schema_put_string(text, pending);
    }
    text->pending.size = 0;
}
