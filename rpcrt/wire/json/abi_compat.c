/*
 * The JSON entry points that take no struct sizes. Each passes the sizes that its
 * callers were built with: see core/abi_compat.h.
 */
#define RPCRT_NO_INLINE
#include <rpcrt/json.h>

#include "core/abi_compat.h"

#define OPTIONS_SIZE RPCRT__SIZE_UP_TO(struct rpcrt_json_options, allocator)
#define OPTIONS_SIZE_V2 RPCRT__SIZE_UP_TO(struct rpcrt_json_options, hooks)
#define ERROR_SIZE RPCRT__SIZE_UP_TO(struct rpcrt_json_error, text)

enum rpcrt_code
rpcrt_json_print(const ProtobufCMessage *message, const struct rpcrt_file *file,
                 const struct rpcrt_json_options *options, char **ret_text,
                 size_t *ret_size, struct rpcrt_json_error *ret_error)
{
    return rpcrt_json_print_sized(message, file, options, OPTIONS_SIZE,
                                  ret_text, ret_size, ret_error, ERROR_SIZE);
}

RPCRT__DECLARE_LIKE(rpcrt_json_print, rpcrt_json_print_v2);

enum rpcrt_code
rpcrt_json_print_v2(const ProtobufCMessage *message,
                    const struct rpcrt_file *file,
                    const struct rpcrt_json_options *options, char **ret_text,
                    size_t *ret_size, struct rpcrt_json_error *ret_error)
{
    return rpcrt_json_print_sized(message, file, options, OPTIONS_SIZE_V2,
                                  ret_text, ret_size, ret_error, ERROR_SIZE);
}

enum rpcrt_code
rpcrt_json_parse(const char *text, size_t size,
                 const ProtobufCMessageDescriptor *descriptor,
                 const struct rpcrt_file *file,
                 const struct rpcrt_json_options *options,
                 ProtobufCMessage **ret_message,
                 struct rpcrt_json_error *ret_error)
{
    return rpcrt_json_parse_sized(text, size, descriptor, file, options,
                                  OPTIONS_SIZE, ret_message, ret_error,
                                  ERROR_SIZE);
}

RPCRT__DECLARE_LIKE(rpcrt_json_parse, rpcrt_json_parse_v2);

enum rpcrt_code
rpcrt_json_parse_v2(const char *text, size_t size,
                    const ProtobufCMessageDescriptor *descriptor,
                    const struct rpcrt_file *file,
                    const struct rpcrt_json_options *options,
                    ProtobufCMessage **ret_message,
                    struct rpcrt_json_error *ret_error)
{
    return rpcrt_json_parse_sized(text, size, descriptor, file, options,
                                  OPTIONS_SIZE_V2, ret_message, ret_error,
                                  ERROR_SIZE);
}
