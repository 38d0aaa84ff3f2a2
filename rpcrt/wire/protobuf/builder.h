/*
 * The state of a message builder (<rpcrt/build.h>).
 */
#ifndef RPCRT_WIRE_PROTOBUF_BUILDER_H
#define RPCRT_WIRE_PROTOBUF_BUILDER_H

#include "core/arena.h"
#include <rpcrt/build.h>

struct rpcrt_builder {
    struct rpcrt__arena *arena;
    struct rpcrt__capacity
        *capacities;      /* capacities of long lists (see builder_fields.c) */
    enum rpcrt_code code; /* status of the first error, or OK */
    struct rpcrt__error *error; /* receives the first error's message */
    /* `ctx` and `on_failure` are NULL unless the builder uses a call's
     * arena. */
    struct rpcrt_ctx *ctx;
    void (*on_failure)(struct rpcrt_builder *builder);
};

static inline bool
rpcrt__builder_ok(const struct rpcrt_builder *builder)
{
    return builder != NULL && builder->code == RPCRT_OK;
}

/* Fail the builder because `function` got an unusable message. */
static inline enum rpcrt_code
rpcrt__builder_misuse(struct rpcrt_builder *builder, const char *function)
{
    rpcrt_builder_fail(builder, RPCRT_INTERNAL,
                       "%s: a message is NULL, not initialized, of another "
                       "type, or has CODE_SIZE",
                       function);
    return rpcrt_builder_check(builder);
}

/* Return true if the builder works, and the message has its fields' names. */
static inline bool
rpcrt__builder_can_use(const struct rpcrt_builder *builder,
                       const ProtobufCMessage *message)
{
    return rpcrt__builder_ok(builder) && message != NULL &&
           message->descriptor != NULL && message->descriptor->name != NULL;
}

/* Allocate memory in the builder's arena. Returns NULL if the builder has
 * already failed, or if out of memory, which fails the builder. */
void *rpcrt__builder_alloc(struct rpcrt_builder *builder, size_t size);
/* Deep-copy a message into the builder's arena. Returns NULL if the builder has
 * already failed, or if the copy fails, which fails the builder. */
void *rpcrt__builder_copy(struct rpcrt_builder *builder,
                          const ProtobufCMessage *message);

/* Return the message in a singular field, creating it if the field is unset.
 * Returns NULL if it can't be created. */
void *rpcrt__builder_nested(struct rpcrt_builder *builder,
                            ProtobufCMessage *message,
                            const ProtobufCFieldDescriptor *field);

#endif
