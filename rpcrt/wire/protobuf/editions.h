/*
 * Resolves the features of editions 2023 to 2026 that affect messages: presence,
 * packing and DELIMITED. Each can be set only on a file or on a field, so nothing
 * else is inherited. proto2 and proto3 are treated as editions with other defaults.
 * Also reads the JSON names of enum values.
 */
#ifndef RPCRT_WIRE_PROTOBUF_EDITIONS_H
#define RPCRT_WIRE_PROTOBUF_EDITIONS_H

#include "wire/protobuf/fields.h"

/* Values of google.protobuf.Edition. */
enum { EDITION_PROTO2 = 998, EDITION_PROTO3 = 999 };
enum { EDITION_2023 = 1000, EDITION_2024 = 1001, EDITION_2026 = 1002 };

/* Field numbers in descriptor.proto. */
enum { FILE_EDITION = 14, FILE_OPTION_IMPORT = 15 };
enum { FILE_OPTIONS_FEATURES = 50, FIELD_OPTIONS_FEATURES = 21 };
/* The extension (pb.enumvalue.json) of EnumValueOptions, and its field `string`. */
enum { VALUE_OPTIONS_JSON = 998, JSON_STRING = 1 };

/* Values of google.protobuf.FeatureSet.FieldPresence. */
enum rpcrt__presence {
    RPCRT__PRESENCE_EXPLICIT = 1,
    RPCRT__PRESENCE_IMPLICIT = 2,
    RPCRT__PRESENCE_REQUIRED = 3
};

struct rpcrt__features {
    enum rpcrt__presence presence; /* applies to singular fields outside a
                                      oneof */
    bool packed;                   /* applies to repeated numeric fields */
    bool delimited; /* applies to message fields other than maps */
};

/* Return the edition of a FileDescriptorProto; 0 if it is not supported. */
unsigned rpcrt__file_edition(struct rpcrt__fields file);

/* The buffer size for rpcrt__edition_error(), which writes the reason why
 * rpcrt__file_edition() returned 0. */
#define RPCRT__EDITION_ERROR_SIZE 160
void rpcrt__edition_error(struct rpcrt__fields file,
                          char text[RPCRT__EDITION_ERROR_SIZE]);

/* Return the features that the fields of a FileDescriptorProto inherit. */
struct rpcrt__features rpcrt__file_features(struct rpcrt__fields file);

/* Return the features of a field, given its FieldOptions. */
struct rpcrt__features rpcrt__field_features(struct rpcrt__features inherited,
                                             struct rpcrt__fields options);

/* Store the JSON name of an EnumValueDescriptorProto, which is not checked. Returns true if
 * it comes from (pb.enumvalue.json).string, and false if it is the value's own name. */
bool rpcrt__value_json_name(struct rpcrt__fields value,
                            struct rpcrt__fields *ret_name);

#endif
