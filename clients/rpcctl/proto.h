/*
 * Prints .proto text from a file's descriptor, including the comments if the
 * descriptor has them.
 */
#ifndef CLIENTS_RPCCTL_PROTO_H
#define CLIENTS_RPCCTL_PROTO_H

#include "google/protobuf/descriptor.pb-c.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

#define RPCCTL_PATH_MAX 512u

/* The printer's state. `path` locates the current element in the file, as in
 * google.protobuf.SourceCodeInfo: {4, 0, 2, 1} is field 1 of message 0. */
struct rpcctl_proto {
    FILE *out;
    const Google__Protobuf__FileDescriptorProto *file;
    const char *edition; /* such as "2023"; NULL for proto2 and proto3 */
    int32_t path[RPCCTL_PATH_MAX];
    size_t n_path;
    unsigned indent;
};

struct rpcrt_file;

/* Unpack a file's descriptor, which the caller frees. Returns NULL if it is
 * malformed, or if out of memory. */
Google__Protobuf__FileDescriptorProto *
rpcctl_proto_unpack(const struct rpcrt_file *file);

void rpcctl_proto_init(struct rpcctl_proto *proto, FILE *out,
                       const Google__Protobuf__FileDescriptorProto *file);

/* Print the file's header, services, messages and enums. Extension fields and
 * most options are left out. */
void rpcctl_proto_file(struct rpcctl_proto *proto);

/* Print the message, enum, service or method with a name relative to the
 * package, such as "Outer.Inner" or "Service.Method". Returns false if there is
 * none. */
bool rpcctl_proto_symbol(struct rpcctl_proto *proto, const char *name);

/* Return a type's name, without the package if that is the file's own. */
const char *rpcctl_proto_type(const struct rpcctl_proto *proto,
                              const char *name);

#endif
