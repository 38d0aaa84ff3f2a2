/*
 * Marks that tell which fields a JSON object has listed, even with their default. For a
 * test's partial comparison, the parser adds them to each message as unknown fields.
 */
#ifndef RPCRT_WIRE_JSON_LISTED_H
#define RPCRT_WIRE_JSON_LISTED_H

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>
#include <string.h>

/* A mark is a fixed32 in this field, whose number protobuf reserves. Its four bytes are a
 * listed field's number in the machine's byte order, or RPCRT__JSON_MARK_OBJECT. */
#define RPCRT__JSON_MARK_FIELD 19000u

/* The message was an object of fields, and not a special form such as a Timestamp's. */
#define RPCRT__JSON_MARK_OBJECT 0u

static inline bool
rpcrt__json_has_mark(const ProtobufCMessage *message, uint32_t mark)
{
    for (unsigned i = 0; i < message->n_unknown_fields; i++) {
        const ProtobufCMessageUnknownField *field = &message->unknown_fields[i];

        if (field->tag == RPCRT__JSON_MARK_FIELD && field->len == sizeof mark &&
            memcmp(field->data, &mark, sizeof mark) == 0) {
            return true;
        }
    }
    return false;
}

#endif
