#include "field_flags.h"

#include "edits.h"
#include "text.h"

#include <string.h>

/* Return the text to append to a field's flags, or NULL. */
static const char *
flag_of(const struct field *field)
{
    if (field->is_string_bytes) {
        return " | RPCRT_FIELD_STRING_BYTES";
    }
    return field->message_type != NULL && field->message_type->is_map_entry
               ? " | RPCRT_FIELD_MAP"
               : NULL;
}

/* Flag the fields of `message`. */
static void
add_flags(struct edits *edits, struct edits_index tables,
          const struct message *message)
{
    struct pool *pool = edits->pool;
    const char *table = edits_find(
        tables, pool_join(pool, message->c_lower, "__field_descriptors["));
    const char *at = NULL;
    long previous = 0;

    for (size_t i = 0; i < message->n_fields; i++) {
        const struct field *field = &message->fields[i];
        const char *flag = flag_of(field);
        long number = field->proto->number;

        if (flag == NULL) {
            continue;
        }
        /* The table is sorted by number. */
        at = edits_search(
            at != NULL && number > previous ? at : table,
            pool_format(pool, "\n    %ld,\n    PROTOBUF_C_LABEL_", number));
        at = edits_search(at, ",             /* flags */");
        previous = number;
        if (at != NULL) {
            edits_add(edits, at, 0, flag);
        } else {
            /* Fail the build, or a string would silently be base64 in JSON, and a map would keep
             * duplicate keys. */
            edits_add(edits, edits->source, 0,
                      pool_format(pool,
                                  "#error \"%s%s needs another version of "
                                  "protoc-gen-c, such as 1.4.1\"\n",
                                  field->is_string_bytes ? "bytes=" : "",
                                  field->element.name));
        }
    }
}

const char *
field_flags_add(struct pool *pool, const struct file *file, const char *content)
{
    struct edits edits = {.pool = pool, .source = content};
    struct edits_index tables =
        edits_index(&edits, "ProtobufCFieldDescriptor ");
    bool has_tables = strstr(content, "__field_descriptors[") != NULL;

    for (size_t i = 0; has_tables && i < file->n_messages; i++) {
        add_flags(&edits, tables, &file->messages[i]);
    }
    return edits_apply(&edits);
}
