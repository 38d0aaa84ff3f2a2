/*
 * The parts of the JSON printer:
 *
 *   print.c        the entry point, ordinary messages, arrays and scalars
 *   print_map.c    maps, with each key once
 *   print_known.c  well-known types that have a special JSON form
 *   print_warn.c   fallbacks for values that JSON can't represent
 *
 * A function that fails returns false and sets the printer's error. But running
 * out of memory is mostly recorded only in the buffers, and is checked at the
 * end.
 */
#ifndef RPCRT_WIRE_JSON_PRINT_H
#define RPCRT_WIRE_JSON_PRINT_H

#include "core/error.h"
#include "core/member.h"
#include "wire/json/buffer.h"
#include "wire/json/resolver.h"
#include "wire/json/write.h"
#include "wire/protobuf/packable.h"

#include <rpcrt/json.h>
#include <string.h>

struct rpcrt__json_printer {
    struct rpcrt__json_writer writer;
    struct rpcrt_json_options options;
    struct rpcrt__json_buffer scratch;
    struct rpcrt__json_resolver resolver;
    struct rpcrt__error error;
};

/* Get the text of a string field, which may be bytes in C. NULL counts as "". */
static inline struct rpcrt__json_slice
rpcrt__json_string_of(const ProtobufCFieldDescriptor *field, const void *member)
{
    const ProtobufCBinaryData *bytes = member;
    const char *string;

    if (field->type == PROTOBUF_C_TYPE_BYTES) {
        return bytes->data != NULL
                   ? (struct rpcrt__json_slice){(const char *)bytes->data,
                                                bytes->len}
                   : (struct rpcrt__json_slice){"", 0};
    }
    string = *(const char *const *)member;
    string = string != NULL ? string : "";
    return (struct rpcrt__json_slice){string, strlen(string)};
}

/* Return true if a field is set, or if its oneof says so. Printing the value of a
 * half-set field fails, whereas skipping it would hide the mistake. */
static inline bool
rpcrt__is_set_or_half_set(const ProtobufCFieldDescriptor *field,
                          const ProtobufCMessage *message)
{
    return rpcrt__member_count(field, message) > 0 ||
           rpcrt__is_half_set(field, message);
}

/* -- print.c ---------------------------------------------------------- */

/* Set the printer's error to "TYPE: PROBLEM" for `message`. Always returns
 * false. */
bool rpcrt__json_print_fail(struct rpcrt__json_printer *printer,
                            enum rpcrt_code code,
                            const ProtobufCMessage *message,
                            const char *problem);

/* Write the name and colon of an object member that isn't a field, such as
 * "@type". */
void rpcrt__json_print_key(struct rpcrt__json_printer *printer,
                           const char *name);

bool rpcrt__json_print_message(struct rpcrt__json_printer *printer,
                               const ProtobufCMessage *message, unsigned depth);

/* Print a message's fields into an object that is already open. */
bool rpcrt__json_print_fields(struct rpcrt__json_printer *printer,
                              const struct rpcrt__json_type *type,
                              const ProtobufCMessage *message, unsigned depth);

/* Print a repeated field as an array. `is_null` is true if its type is the enum
 * NullValue. */
bool rpcrt__json_print_array(struct rpcrt__json_printer *printer,
                             const ProtobufCMessage *message,
                             const ProtobufCFieldDescriptor *field,
                             bool is_null, unsigned depth);
/* Print one value of a field. `member` points to the value in the generated
 * struct. `is_null` is true if its type is the enum NullValue. */
bool rpcrt__json_print_value(struct rpcrt__json_printer *printer,
                             const ProtobufCMessage *message,
                             const ProtobufCFieldDescriptor *field,
                             bool is_null, const void *member, unsigned depth);

/* -- print_map.c ------------------------------------------------------ */

/* Print a map. `entry_type` is NULL for a Struct, whose entries need no
 * table. */
bool rpcrt__json_print_map(struct rpcrt__json_printer *printer,
                           const ProtobufCMessage *message,
                           const ProtobufCFieldDescriptor *field,
                           const struct rpcrt__json_type *entry_type,
                           unsigned depth);

/* -- print_known.c ---------------------------------------------------- */

/* Return true if a type is printed as something other than an object of its
 * fields. */
static inline bool
rpcrt__json_has_own_form(const struct rpcrt__json_type *type)
{
    return type->kind > RPCRT__JSON_MAP_ENTRY &&
           type->kind != RPCRT__JSON_EMPTY;
}

bool rpcrt__json_print_known(struct rpcrt__json_printer *printer,
                             const struct rpcrt__json_type *type,
                             const ProtobufCMessage *message, unsigned depth);

/* -- print_warn.c (requires the `warn` hook) ------------------------------- */

/* Pass the printer's error to the `warn` hook, and write it as the member
 * "@error". */
void rpcrt__json_warn_member(struct rpcrt__json_printer *printer);

/* Pass the printer's error to the `warn` hook, and write `string` with U+FFFD
 * for each invalid byte. */
void rpcrt__json_warn_string(struct rpcrt__json_printer *printer,
                             struct rpcrt__json_slice string);

/* Write an Any whose content can't be printed: either the JSON text that the
 * parser stored, or its URL and bytes with the printer's error. */
void rpcrt__json_warn_any(struct rpcrt__json_printer *printer, const char *url,
                          const ProtobufCBinaryData *bytes);

/* Report one unknown field of `message`, which must have some, to the `warn`
 * hook. If the .proto declares that field, also write "@error", and all unknown
 * fields as "@value". */
void rpcrt__json_warn_unknown(struct rpcrt__json_printer *printer,
                              const struct rpcrt__json_type *type,
                              const ProtobufCMessage *message);

#endif
