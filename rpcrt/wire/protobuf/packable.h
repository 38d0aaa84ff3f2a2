/*
 * Checks a message that the program has built, before it is packed. Packing a
 * message that wasn't initialised with its __INIT macro, or that contains such
 * a message, would crash the process.
 */
#ifndef RPCRT_WIRE_PROTOBUF_PACKABLE_H
#define RPCRT_WIRE_PROTOBUF_PACKABLE_H

#include "core/asan.h"
#include "core/error.h"
#include "core/member.h"
#include "core/stack.h"

#include <protobuf-c/protobuf-c.h>
#include <rpcrt/pack.h>
#include <stdbool.h>

#define RPCRT__HALF_SET "is NULL, though its oneof says that it is set"

/* Return true if a oneof's case selects a string or message field that is
 * NULL. An `optional` field that is NULL is unset, whatever its case. */
static inline bool
rpcrt__is_half_set(const ProtobufCFieldDescriptor *field, const void *message)
{
    const void *which = (const char *)message + field->quantifier_offset;
    const void *value = (const char *)message + field->offset;

    return rpcrt__member_needs_case(field) &&
           (field->type == PROTOBUF_C_TYPE_STRING ||
            field->type == PROTOBUF_C_TYPE_MESSAGE) &&
           *(const uint32_t *)which == field->id &&
           *(const void *const *)value == NULL;
}

/*
 * Check that a message can be packed. `type` is the expected type, or NULL for
 * any. `name` is the message's name in the error, such as "request".
 *
 * Returns OK; RESOURCE_EXHAUSTED if the message is nested deeper than
 * RPCRT_MESSAGE_DEPTH_MAX or contains itself; or INVALID_ARGUMENT, with an
 * error that names the field and the fault:
 *
 *  "request.items[2].price was not begun with SHOP__V1__PRICE__INIT"
 */
enum rpcrt_code rpcrt__packable_check(const ProtobufCMessageDescriptor *type,
                                      const ProtobufCMessage *message,
                                      const char *name,
                                      struct rpcrt__error *ret_error);

/* A callback for a field that can be packed, but that the peer will reject:
 * a string with invalid UTF-8. `text` is a warning that
 * names the field. */
typedef void rpcrt__field_warning_fn(void *arg,
                                     const ProtobufCFieldDescriptor *field,
                                     const char *text);

/* Check a message like rpcrt__packable_check(), and report suspicious fields to
 * `warn`, which may be NULL. Also rejects pointers into `dead_stack`, the stack
 * range of a handler that has returned. */
enum rpcrt_code rpcrt__plain_check(const ProtobufCMessageDescriptor *type,
                                   const ProtobufCMessage *message,
                                   const char *name,
                                   const struct rpcrt__dead_stack *dead_stack,
                                   rpcrt__field_warning_fn *warn, void *arg,
                                   struct rpcrt__error *ret_error);

/* Return what is wrong with a pointer, as the end of a sentence that begins with its
 * field. Returns NULL if it may be followed. */
typedef const char *rpcrt__stale_fn(void *arg, const void *pointer);

/* Check a message like rpcrt__plain_check(), and ask `why_stale` before following
 * each of its pointers. */
enum rpcrt_code rpcrt__stale_check(const ProtobufCMessageDescriptor *type,
                                   const ProtobufCMessage *message,
                                   const char *name,
                                   const struct rpcrt__dead_stack *dead_stack,
                                   rpcrt__stale_fn *why_stale, void *arg,
                                   struct rpcrt__error *ret_error);

/* Check a message that an actor stores or sends. This rejects what would crash the
 * packer, a pointer into `dead_stack` and, except in a state, a oneof whose set member
 * is NULL. It accepts any depth, NULL in a list, and a message of another type. */
enum rpcrt_code rpcrt__lenient_check(const ProtobufCMessageDescriptor *type,
                                     const ProtobufCMessage *message,
                                     const char *name, bool is_state,
                                     const struct rpcrt__dead_stack *dead_stack,
                                     struct rpcrt__error *ret_error);

/* Return true if `at` points to a message descriptor. An uninitialised message
 * holds stack garbage there, so values that can't be addresses are ruled out
 * before the pointer is followed. */
static inline bool
rpcrt__is_descriptor(const ProtobufCMessageDescriptor *at)
{
    uint64_t address = (uintptr_t)at;

    return address >= 0x10000 && address >> 48 == 0 &&
           address % sizeof(void *) == 0 &&
           at->magic == PROTOBUF_C__MESSAGE_DESCRIPTOR_MAGIC;
}

/* Return true if a message fails rpcrt__packable_check(). */
bool rpcrt__is_unpackable(const ProtobufCMessage *message);

/* Return true if that is so, and the program runs with AddressSanitizer. Ask before
 * the one-pass packer, whose short copies of freed memory it can't see. */
static inline bool
rpcrt__asan_rejects(const ProtobufCMessage *message)
{
    return rpcrt__asan_is_active() && rpcrt__is_unpackable(message);
}

#endif
