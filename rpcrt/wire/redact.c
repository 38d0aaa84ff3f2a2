/*
 * Few fields have options at all, so each search looks at the options first.
 */
#include "wire/redact.h"

#include "core/member.h"

#include <string.h>

/* Advance to the next field that has the option. */
static bool
next_redacted(struct rpcrt__fields *message, struct rpcrt__fields *ret_field)
{
    /* The option's tag begins with this byte, which most messages lack. */
    if (message->at == message->end ||
        memchr(message->at, 0x80, (size_t)(message->end - message->at)) ==
            NULL) {
        return false;
    }
    while (rpcrt__fields_find(message, MESSAGE_FIELD, ret_field)) {
        if (rpcrt__fields_number(rpcrt__fields_last(*ret_field, FIELD_OPTIONS),
                                 OPTION_DEBUG_REDACT) != 0) {
            return true;
        }
    }
    return false;
}

bool
rpcrt__has_debug_redact(struct rpcrt__fields message, uint32_t number)
{
    struct rpcrt__fields field;

    while (next_redacted(&message, &field)) {
        if (rpcrt__fields_number(field, FIELD_NUMBER) == number) {
            return true;
        }
    }
    return false;
}

struct search {
    const char *name;
    struct rpcrt__fields message;
};

static bool
declares(void *arg, const struct rpcrt_file *file)
{
    struct search *search = arg;

    return file->descriptor != NULL &&
           rpcrt__file_find(file, search->name, true, &search->message);
}

bool
rpcrt__find_debug_redact(const struct rpcrt_file *file,
                         const ProtobufCMessageDescriptor *type,
                         struct rpcrt__fields *ret_message)
{
    struct search search = {type->name, {NULL, NULL}};
    struct rpcrt__fields rest, ignored;

    /* Types have no names if optimize_for is CODE_SIZE. */
    if (type->name == NULL || !rpcrt__any_file(file, declares, &search)) {
        return false;
    }
    rest = search.message;
    if (!next_redacted(&rest, &ignored)) {
        return false;
    }
    *ret_message = search.message;
    return true;
}
