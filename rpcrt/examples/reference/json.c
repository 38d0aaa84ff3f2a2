/* Parse a message from JSON, and print it with indentation. */
#include "notes.rpc.h"
#include <rpcrt/json.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void
reformat(const char *json)
{
    const struct rpcrt_json_options options = {.pretty = true};
    struct rpcrt_json_error error = {0};
    ProtobufCMessage *note = nullptr;
    char *text = nullptr;

    if (rpcrt_json_parse(json, strlen(json), &note__descriptor, &notes_proto,
                         nullptr, &note, &error) != RPCRT_OK ||
        rpcrt_json_print(note, &notes_proto, &options, &text, nullptr,
                         &error) != RPCRT_OK) {
        fprintf(stderr, "%s\n", error.text);
    } else {
        puts(text);
    }
    free(text);
    protobuf_c_message_free_unpacked(note, nullptr);
}
