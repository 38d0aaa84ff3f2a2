/*
 * Describes services for clients that have no .proto: as an OpenAPI 3.1
 * document, and as MCP tools for AI clients. The plugin and the HTTP port share
 * this code, so they write the same text. Descriptors may be untrusted.
 */
#ifndef RPCRT_WIRE_SCHEMA_SCHEMA_H
#define RPCRT_WIRE_SCHEMA_SCHEMA_H

#include "wire/json/scan.h"

#include <rpcrt/api.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct rpcrt__schema {
    ProtobufCAllocator *allocator;
    struct rpcrt__json_buffer items;    /* array of struct rpcrt__schema_item */
    struct rpcrt__json_buffer comments; /* array of struct
                                           rpcrt__schema_comment */
    struct rpcrt__json_buffer text;     /* storage for the items' names and
                                           source paths */
    struct rpcrt__json_buffer services; /* names of the services to describe, as
                                           slices */
    size_t n_files;
    bool proto_names; /* OpenAPI has the .proto's names, and only routes */
    bool own_errors;  /* the errors of routes have the program's format */
    bool indexed;     /* `items` and `comments` are sorted */
};

/* Initialise an empty schema. If `allocator` is NULL, malloc() is used. A
 * failed allocation is reported later, when a description is written. */
void rpcrt__schema_init(struct rpcrt__schema *schema,
                        ProtobufCAllocator *allocator);
void rpcrt__schema_fini(struct rpcrt__schema *schema);

/* Add a serialized google.protobuf.FileDescriptorProto, which isn't copied and
 * must outlive the schema. Files are numbered from 0 in the order of these
 * calls. Add the files that it refers to as well. */
void rpcrt__schema_add_file(struct rpcrt__schema *schema,
                            const uint8_t *descriptor, size_t size);

/* Select a service to describe, by its full name. `name` isn't copied. */
void rpcrt__schema_add_service(struct rpcrt__schema *schema, const char *name);
/* Clear the selection of services, but keep the files. */
void rpcrt__schema_forget_services(struct rpcrt__schema *schema);

struct rpcrt__route;

/*
 * Write the OpenAPI document of the selected services, after all files have
 * been added. It covers all types in the services' files and the types that
 * those use, and ends with a newline. Returns false if out of memory.
 *
 *  file      the number of a file to describe even without a service, or NULL
 *  routes    checked and sorted; a method's routes replace its Connect path
 *  ret_text  the document; free it with rpcrt__json_buffer_fini()
 */
RPCRT_MUST_CHECK bool
rpcrt__schema_openapi(struct rpcrt__schema *schema, const size_t *file,
                      const struct rpcrt__route *routes, size_t n_routes,
                      struct rpcrt__json_buffer *ret_text);

/* A method that is offered to AI clients as an MCP tool. */
struct rpcrt__schema_tool {
    struct rpcrt__json_slice name;
    struct rpcrt__json_slice service; /* the name that was passed to
                                         rpcrt__schema_add_service() */
    struct rpcrt__json_slice method;
};

struct rpcrt__schema_tools {
    struct rpcrt__json_buffer text; /* the JSON array of tools, in MCP's
                                       format */
    /* The comments of the services that have tools, as one JSON string. */
    struct rpcrt__json_buffer about;
    struct rpcrt__json_buffer list; /* array of struct rpcrt__schema_tool, in
                                       the order of `text` */
    bool is_cut; /* to save space, some nested types aren't described */
};

/* Describe the selected services' tools for the Model Context Protocol. With
 * `read_only`, only methods without side effects are included. Returns false if
 * out of memory. Free `ret_tools` in either case. */
RPCRT_MUST_CHECK bool
rpcrt__schema_tools_make(struct rpcrt__schema *schema, bool read_only,
                         struct rpcrt__schema_tools *ret_tools);
void rpcrt__schema_tools_free(struct rpcrt__schema_tools *tools);

#endif
