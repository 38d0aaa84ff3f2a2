/*
 * Messages between protobuf's format, in which a channel has them, and JSON.
 */
#ifndef RPCRT_TRANSPORT_HTTP_CLIENT_JSON_H
#define RPCRT_TRANSPORT_HTTP_CLIENT_JSON_H

#include "core/error.h"
#include "transport/http/buffer.h"
#include <rpcrt/gen.h>

/* Memory of one message, which takes more of it than its bytes. */
struct http_budget {
    ProtobufCAllocator allocator;
    size_t left;
};

/* The tables of the .proto that has a method; NULL for one that an older plugin
 * made: then fields have the names that they get by themselves. */
const struct rpcrt_file *http_json_file(const struct rpcrt_method *method);

/* Add a message as JSON. A code with a text that names the field. */
RPCRT_MUST_CHECK enum rpcrt_code http_json_add(
    const ProtobufCMessageDescriptor *type, const struct rpcrt_file *file,
    const struct rpcrt_json_hooks *hooks, const struct http_buffer *message,
    struct http_buffer *out, struct rpcrt__error *ret_error);

/* Read one, by the tables of its .proto or without. Free it by the budget's
 * allocator. NULL with a text. */
ProtobufCMessage *http_json_read(struct http_budget *budget,
                                 const ProtobufCMessageDescriptor *type,
                                 const struct rpcrt_file *file,
                                 const uint8_t *text, size_t size,
                                 struct rpcrt__error *ret_error);

/* Read one into protobuf's format, for rpcrt__free(). */
RPCRT_MUST_CHECK enum rpcrt_code
http_json_pack(const ProtobufCMessageDescriptor *type,
               const struct rpcrt_file *file,
               const struct rpcrt_json_hooks *hooks, const uint8_t *text,
               size_t size, size_t size_max, struct rpcrt__error *ret_error,
               uint8_t **ret_bytes, uint32_t *ret_size);

#endif
