/* Call any unary method with a request in JSON. The method and its file come
 * from rpcrt_types_method(), or from generated code. */
#include <rpcrt/dynamic.h>
#include <rpcrt/json.h>
#include <string.h>

enum rpcrt_code
call_with_json(struct rpcrt_call *call, const struct rpcrt_method *method,
               const struct rpcrt_file *file, const char *json,
               const ProtobufCMessage **ret_reply)
{
    ProtobufCMessage *request;
    enum rpcrt_code code;

    code = rpcrt_json_parse(json, strlen(json), method->request, file, nullptr,
                            &request, nullptr);
    if (code == RPCRT_OK) {
        code = rpcrt_call_unary(call, method, request, ret_reply);
        protobuf_c_message_free_unpacked(request, nullptr);
    }
    return code;
}
