/*
 * Files are collected as strings, and converted to the response message at the
 * end.
 */
#include "output.h"

#include "fixes.h"

#include <google/protobuf/compiler/plugin.pb-c.h>
#include <string.h>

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
    output->files[output->n_files++] = (struct output_file){name, content};
}

bool
output_add_messages(struct output *output, struct bytes response)
{
    Google__Protobuf__Compiler__CodeGeneratorResponse *decoded =
        (void *)wire_unpack(
            output->pool,
            &google__protobuf__compiler__code_generator_response__descriptor,
            response);
    size_t i;

    if (decoded == NULL) {
        return false;
    }
    if (decoded->error != NULL && decoded->error[0] != '\0') {
        output->error = pool_format(output->pool, "%s: %s",
                                    output->protoc_gen_c, decoded->error);
    }
    for (i = 0; i < decoded->n_file; i++) {
        const char *name = decoded->file[i]->name;
        const char *content = decoded->file[i]->content;

        if (name == NULL || content == NULL) {
            return false;
        }
        if (output->model != NULL) {
            content = fixes_apply(output->model, name, content);
        }
        output_add(output, name, content);
    }
    return true;
}

/* Parts of CodeGeneratorResponse that Debian's plugin.proto lacks. */
enum {
    FEATURE_EDITIONS = 2,
    RESPONSE_EDITION_MIN = 3,
    RESPONSE_EDITION_MAX = 4
};

/* Append the range of supported editions. protoc rejects files outside it. */
static struct bytes
add_editions(struct pool *pool, struct bytes response)
{
    uint8_t *bytes = pool_alloc(pool, response.size + 8), *at;

    memcpy(bytes, response.data, response.size);
    at = rpcrt__put_varint_field(bytes + response.size, RESPONSE_EDITION_MIN,
                                 EDITION_PROTO2);
    at = rpcrt__put_varint_field(at, RESPONSE_EDITION_MAX, EDITION_2026);
    return (struct bytes){bytes, (size_t)(at - bytes)};
}

struct bytes
output_serialize(const struct output *output)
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
        file->name = pool_copy(pool, from->name, strlen(from->name));
        file->content = pool_copy(pool, from->content, strlen(from->content));
        response.file[i] = file;
    }
    return add_editions(pool, wire_pack(pool, &response.base));
}
