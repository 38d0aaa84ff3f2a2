/*
 * Prints the replies of a key-value server, as text, tables or JSON.
 */
#include "kv/v1/maintenance.pb-c.h"
#include "kvctl/kvctl.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* Print the fields that kvctl's JSON treats specially, and return true for
 * those. Header and staleness fields are merged into the reply, and `name`
 * becomes "namespace". Ids are strings, because some parsers can't read 64-bit
 * numbers, and are omitted if 0. */
static bool
member_print(const ProtobufCMessageDescriptor *type,
             const ProtobufCFieldDescriptor *field, const void *at)
{
    const ProtobufCMessage *const *message = at;
    const uint64_t *id = at;
    char text[24];

    if ((field->descriptor == &kv__v1__header__descriptor &&
         strcmp(field->name, "header") == 0) ||
        (type == &kv__v1__header__descriptor &&
         strcmp(field->name, "stale") == 0)) {
        output_json_members(*message, member_print);
        return true;
    }
    if ((type == &kv__v1__quota__descriptor ||
         type == &kv__v1__stored_value__descriptor) &&
        strcmp(field->name, "name") == 0) {
        output_json_text("namespace", *(const char *const *)at);
        return true;
    }
    if (field->type != PROTOBUF_C_TYPE_UINT64 ||
        (strcmp(field->name, "id") != 0 && strcmp(field->name, "lease") != 0)) {
        return false;
    }
    if (*id != 0) {
        (void)snprintf(text, sizeof(text), "%llu", (unsigned long long)*id);
        output_json_text(field->name, text);
    }
    return true;
}

void
kvctl_json_members(const void *message)
{
    output_json_members(message, member_print);
}

void
kvctl_json(const void *message)
{
    output_json_begin();
    kvctl_json_members(message);
    output_json_end_line();
}

int
kvctl_print(const struct cli *cli, const void *reply, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    if (cli->json) {
        kvctl_json(reply);
    } else {
        (void)vprintf(format, args);
        (void)putchar('\n');
    }
    va_end(args);
    return 0;
}

void
kvctl_table_begin(bool keys_only)
{
    output_table_begin(keys_only ? "KEY VERSION REVISION"
                                 : "KEY VALUE VERSION REVISION");
}

void
kvctl_table_add(bool keys_only, Kv__V1__KeyValue *const *entries,
                size_t n_entries)
{
    size_t i;

    for (i = 0; i < n_entries; i++) {
        const Kv__V1__KeyValue *entry = entries[i];

        output_table_bytes(entry->key.data, entry->key.len);
        if (!keys_only) {
            output_table_bytes(entry->value.data, entry->value.len);
        }
        output_table_number(entry->version);
        output_table_number(entry->mod_revision);
    }
}

int
kvctl_print_value(const struct cli *cli, const void *reply,
                  const ProtobufCBinaryData *value)
{
    if (cli->json) {
        kvctl_json(reply);
        return 0;
    }
    output_bytes(value->data, value->len);
    if (isatty(STDOUT_FILENO) == 1) {
        (void)putchar('\n');
    }
    return 0;
}
