/*
 * The descriptor of a file from any server, as rpcctl describe prints it: a .proto
 * that declares the same, if protobuf itself takes the descriptor; else whatever
 * comes out does no harm.
 */
#include "fuzz/parse_proto.h"
#include "rpcctl/proto.h"

#include <rpcrt/gen.h>
#include <rpcrt/types.h>
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void
check(const struct rpcrt_file *file, bool is_whole)
{
    Google__Protobuf__FileDescriptorProto *descriptor =
        google__protobuf__file_descriptor_proto__unpack(
            NULL, file->descriptor_size, file->descriptor);
    struct rpcctl_proto proto;
    char *text = NULL;
    size_t size = 0;
    FILE *out;

    if (descriptor == NULL) {
        return; /* protobuf-c looks at more of it */
    }
    out = open_memstream(&text, &size);
    if (out == NULL) {
        abort();
    }
    rpcctl_proto_init(&proto, out, descriptor);
    rpcctl_proto_file(&proto);
    if (fclose(out) != 0 ||
        (is_whole &&
         parse_proto_takes(file->descriptor, file->descriptor_size) &&
         !parse_proto_same(file->descriptor, file->descriptor_size, text,
                           size))) {
        abort();
    }
    free(text);
    google__protobuf__file_descriptor_proto__free_unpacked(descriptor, NULL);
}

static void
skip(void *is_whole, const char *reason)
{
    (void)reason;
    *(bool *)is_whole = false;
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    bool is_whole = true;
    struct rpcrt_types *types = NULL;

    if (rpcrt_types_new(&types) != RPCRT_OK) {
        abort();
    }
    rpcrt_types_skip_invalid(types, skip, &is_whole);
    if (rpcrt_types_add(types, data, size) == RPCRT_OK) {
        /* Its imports are left out. */
        if (rpcrt_types_link(types) == RPCRT_OK &&
            rpcrt_types_file_at(types, 0) != NULL) {
            check(rpcrt_types_file_at(types, 0), is_whole);
        }
    }
    rpcrt_types_free(types);
    return 0;
}
