/*
 * Converts a call's messages from and to bytes: binary protobuf, or JSON if the
 * client uses JSON.
 */
#ifndef RPCRT_SERVER_CALLS_CODEC_H
#define RPCRT_SERVER_CALLS_CODEC_H

#include "core/stack.h"
#include "server/calls/ctx.h"
#include "wire/protobuf/unpack.h"

/* Decode a request message into `arena`. On failure, sets `ret_error` and
 * returns its code, such as INVALID_ARGUMENT, or RESOURCE_EXHAUSTED if the
 * arena is full. If the error message might quote a secret, sets ctx->failure.log_text
 * to a safe version for logs. For `consumes`, see rpcrt__decode_in_arena(). */
enum rpcrt_code rpcrt__codec_read(struct rpcrt_ctx *ctx, const uint8_t *bytes,
                                  size_t size, bool consumes,
                                  struct rpcrt__arena *arena,
                                  ProtobufCMessage **ret_message,
                                  struct rpcrt__error *ret_error);

/* Validate a reply that the fast packer hasn't handled, before other code
 * follows its pointers. Returns OK, or INTERNAL with the reason in
 * `ret_error`. */
enum rpcrt_code rpcrt__codec_check(struct rpcrt_ctx *ctx,
                                   const ProtobufCMessage *reply,
                                   const struct rpcrt__dead_stack *dead_stack,
                                   struct rpcrt__error *ret_error);

/* Print a reply as JSON, or as the bytes that a REST route asks for
 * (RPCRT__JSON_BINARY, RPCRT__JSON_RAW), into memory from `allocator`. The
 * output is not NUL-terminated. Returns OK, INTERNAL or RESOURCE_EXHAUSTED. */
enum rpcrt_code rpcrt__codec_write_json(const struct rpcrt_ctx *ctx,
                                        const ProtobufCMessage *message,
                                        ProtobufCAllocator *allocator,
                                        uint8_t **ret_bytes, size_t *ret_size,
                                        struct rpcrt__error *ret_error);

#endif
