/*
 * Files are collected as strings, and converted to the response message at the
 * end.
 */
#include "output.h"

#include "fixes.h"

#include <google/protobuf/compiler/plugin.pb-c.h>
#include <string.h>

/* Numbers from plugin.proto. Debian's copy lacks those of editions. */
enum {
    RESPONSE_ERROR = 1,
    RESPONSE_EDITION_MIN = 3,
    RESPONSE_EDITION_MAX = 4,
    RESPONSE_FILE = 15,
    RESPONSE_FILE_NAME = 1,
    RESPONSE_FILE_CONTENT = 15,
    FEATURE_EDITIONS = 2
};

void
output_init(struct output *output, struct pool *pool)
{
    memset(output, 0, sizeof *output);
    output->pool = pool;
    output->protoc_gen_c = "protoc-gen-c";
}

void
output_add(struct output *output, const char *name, const char *content)
{
    output->files = pool_grow(output->pool, output->files, output->n_files,
                              &output->capacity, sizeof *output->files);
    output->files[output->n_files++] =
        (struct output_file){pool_copy(output->pool, name, strlen(name)),
                             pool_copy(output->pool, content, strlen(content))};
}

/* Add one of protoc-gen-c's files, corrected. Returns false if it is malformed. */
static bool
add_message_file(struct output *output, struct pool *scratch,
                 struct rpcrt__fields file)
{
    const char *name = wire_text(scratch, file, RESPONSE_FILE_NAME);
    const char *content = wire_text(scratch, file, RESPONSE_FILE_CONTENT);

    if (!rpcrt__fields_check(file) || name == NULL || content == NULL) {
        return false;
    }
    if (output->model != NULL) {
        struct model model = *output->model;

        model.pool = scratch;
        content = fixes_apply(&model, name, content);
    }
    output_add(output, name, content);
    return true;
}

/* Read one file at a time, because unpacking the response would copy them all. */
bool
output_add_messages(struct output *output, struct bytes response)
{
    struct rpcrt__fields rest = {
        response.data,
        response.size > 0 ? response.data + response.size : response.data};
    struct rpcrt__fields file;
    bool is_valid = rpcrt__fields_check(rest);
    const char *error = wire_text(output->pool, rest, RESPONSE_ERROR);

    if (is_valid && error != NULL && error[0] != '\0') {
        output->error =
            pool_format(output->pool, "%s: %s", output->protoc_gen_c, error);
    }
    while (is_valid && rpcrt__fields_find(&rest, RESPONSE_FILE, &file)) {
        struct pool *scratch = pool_new();

        is_valid = add_message_file(output, scratch, file);
        pool_free(scratch);
    }
    return is_valid;
}

/* Append the range of supported editions. protoc rejects files outside it. */
static void
add_editions(ProtobufCBuffer *buffer)
{
    uint8_t bytes[8], *at;

    at = rpcrt__put_varint_field(bytes, RESPONSE_EDITION_MIN, EDITION_PROTO2);
    at = rpcrt__put_varint_field(at, RESPONSE_EDITION_MAX, EDITION_2026);
    buffer->append(buffer, (size_t)(at - bytes), bytes);
}

void
output_serialize(const struct output *output, ProtobufCBuffer *buffer)
{
    Google__Protobuf__Compiler__CodeGeneratorResponse response =
        GOOGLE__PROTOBUF__COMPILER__CODE_GENERATOR_RESPONSE__INIT;
    struct pool *pool = output->pool;
    size_t i;

    response.has_supported_features = true;
    response.supported_features =
        FEATURE_EDITIONS |
        GOOGLE__PROTOBUF__COMPILER__CODE_GENERATOR_RESPONSE__FEATURE__FEATURE_PROTO3_OPTIONAL;
    if (output->error != NULL) {
        response.error = pool_copy(pool, output->error, strlen(output->error));
    } else {
        response.n_file = output->n_files;
        response.file =
            pool_array(pool, output->n_files, sizeof(struct output_file *));
    }
    for (i = 0; i < response.n_file; i++) {
        const struct output_file *from = &output->files[i];
        Google__Protobuf__Compiler__CodeGeneratorResponse__File *file =
            pool_alloc(pool, sizeof *file);

        google__protobuf__compiler__code_generator_response__file__init(file);
        file->name = from->name;
        file->content = from->content;
        response.file[i] = file;
    }
    protobuf_c_message_pack_to_buffer(&response.base, buffer);
    add_editions(buffer);
}
