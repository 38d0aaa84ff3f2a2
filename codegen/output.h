/*
 * The response to protoc: either the generated files, or the errors in the
 * user's files.
 */
#ifndef CODEGEN_OUTPUT_H
#define CODEGEN_OUTPUT_H

#include "memory.h"
#include "model.h"
#include "wire.h"

#include <stdbool.h>

struct output_file {
    char *name;
    char *content;
};

struct output {
    struct pool *pool;
    const char *error;    /* errors to report to protoc; NULL: none */
    const char *warnings; /* for stderr; NULL: none */
    struct output_file *files;
    size_t n_files;
    size_t capacity;
    const struct model *model;     /* used to correct protoc-gen-c's files; may
                                      be NULL */
    const char *protoc_gen_c;      /* the program that generates the messages */
    struct bytes messages_request; /* its input; if empty, it isn't run */
};

void output_init(struct output *output, struct pool *pool);

/* Add a file. This copies both strings. */
void output_add(struct output *output, const char *name, const char *content);

/* Add the corrected files from protoc-gen-c's `response`, and take over any
 * error that it reports. Returns false if the response is malformed. */
bool output_add_messages(struct output *output, struct bytes response);

/* Append the serialised CodeGeneratorResponse to `buffer`. */
void output_serialize(const struct output *output, ProtobufCBuffer *buffer);

#endif
