/*
 * Read a request from JSON, and write it as JSON again.
 * See rpcrt/docs/messages.md.
 */
#include "hello.pb-c.h"
#include "hello.rpc.h"
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

int
main(int argc, char **argv)
{
    const char *given = argc > 1 ? argv[1] : "{}";
    struct rpcrt_json_error error;
    ProtobufCMessage *message;
    char *text;

    if (rpcrt_json_parse(given, strlen(given),
                         &hello__greet_request__descriptor, &hello_proto,
                         nullptr, &message, &error) != RPCRT_OK) {
        fprintf(stderr, "json: %s\n", error.text);
        return 1;
    }
    if (rpcrt_json_print(message, &hello_proto, nullptr, &text, nullptr,
                         &error) == RPCRT_OK) {
        puts(text);
        free(text);
    }
    protobuf_c_message_free_unpacked(message, nullptr);
    return 0;
}
