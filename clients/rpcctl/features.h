/*
 * Reads what editions added to descriptors. Debian's descriptor.proto lacks these
 * fields, so they are unknown fields unless rpcctl was built with a newer one.
 */
#ifndef CLIENTS_RPCCTL_FEATURES_H
#define CLIENTS_RPCCTL_FEATURES_H

#include "google/protobuf/descriptor.pb-c.h"

#include <stddef.h>

#define RPCCTL_FEATURES_MAX 9

/* The features that a declaration sets, as a .proto spells them. */
struct rpcctl_features {
    struct {
        const char *name;  /* such as "features.field_presence" */
        const char *value; /* such as "IMPLICIT" */
    } items[RPCCTL_FEATURES_MAX];
    size_t n_items;
};

/* Return protobuf's own features in the options of a file, message, field or enum.
 * `options` may be NULL. */
struct rpcctl_features rpcctl_features_of(const void *options);

/* Return "2023", "2024" or "2026"; NULL for a proto2 or proto3 file. */
const char *
rpcctl_edition_of(const Google__Protobuf__FileDescriptorProto *file);

/* Return a copy of a value's (pb.enumvalue.json).string, which the caller frees. Returns NULL
 * if it has none, or if out of memory. */
char *
rpcctl_json_name_of(const Google__Protobuf__EnumValueDescriptorProto *value);

/* Return "export ", "local " or "" for a message or an enum. */
const char *rpcctl_visibility_of(const ProtobufCMessage *declaration);

#endif
