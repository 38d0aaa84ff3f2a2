/*
 * Reads features from serialized descriptors. Debian's descriptor.proto has no
 * editions, so the field numbers are listed here.
 */
#include "wire/protobuf/editions.h"

#include "wire/protobuf/descriptor.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { FILE_OPTIONS_NUMBER = 8, VALUE_OPTIONS = 3 };

/* Fields of google.protobuf.FeatureSet, and their values. */
enum { FEATURE_PRESENCE = 1, FEATURE_REPEATED = 3, FEATURE_ENCODING = 5 };
enum { REPEATED_PACKED = 1, REPEATED_EXPANDED = 2 };
enum { ENCODING_LENGTH_PREFIXED = 1, ENCODING_DELIMITED = 2 };

static bool
has_syntax(struct rpcrt__fields file, const char *name)
{
    struct rpcrt__fields syntax = rpcrt__fields_last(file, FILE_SYNTAX);
    size_t size = (size_t)(syntax.end - syntax.at);

    return size == strlen(name) &&
           (size == 0 || memcmp(syntax.at, name, size) == 0);
}

unsigned
rpcrt__file_edition(struct rpcrt__fields file)
{
    uint64_t edition;

    if (has_syntax(file, "proto3")) {
        return EDITION_PROTO3;
    }
    if (!has_syntax(file, "editions")) {
        return has_syntax(file, "proto2") || has_syntax(file, "")
                   ? EDITION_PROTO2
                   : 0;
    }
    edition = rpcrt__fields_number(file, FILE_EDITION);
    return edition >= EDITION_2023 && edition <= EDITION_2026
               ? (unsigned)edition
               : 0;
}

void
rpcrt__edition_error(struct rpcrt__fields file,
                     char text[RPCRT__EDITION_ERROR_SIZE])
{
    static const char remedy[] =
        "use proto2, proto3, or edition 2023, 2024 or 2026";
    uint64_t edition = rpcrt__fields_number(file, FILE_EDITION);

    if (!has_syntax(file, "editions")) {
        (void)snprintf(text, RPCRT__EDITION_ERROR_SIZE,
                       "the syntax is not supported: %s", remedy);
    } else {
        (void)snprintf(
            text, RPCRT__EDITION_ERROR_SIZE,
            "the edition (number %" PRIu64 "%s) is not supported: %s", edition,
            edition > EDITION_2026 ? ", later than 2026" : "", remedy);
    }
}

/* Apply every FeatureSet in some options, in order. protoc may write one for each
 * `features.x = y`. Unknown values are ignored. */
static void
apply(struct rpcrt__features *features, struct rpcrt__fields options,
      unsigned number)
{
    struct rpcrt__fields set;

    while (rpcrt__fields_find(&options, number, &set)) {
        uint64_t presence = rpcrt__fields_number(set, FEATURE_PRESENCE);
        uint64_t repeated = rpcrt__fields_number(set, FEATURE_REPEATED);
        uint64_t encoding = rpcrt__fields_number(set, FEATURE_ENCODING);

        if (presence >= RPCRT__PRESENCE_EXPLICIT &&
            presence <= RPCRT__PRESENCE_REQUIRED) {
            features->presence = (enum rpcrt__presence)presence;
        }
        if (repeated == REPEATED_PACKED || repeated == REPEATED_EXPANDED) {
            features->packed = repeated == REPEATED_PACKED;
        }
        if (encoding == ENCODING_LENGTH_PREFIXED ||
            encoding == ENCODING_DELIMITED) {
            features->delimited = encoding == ENCODING_DELIMITED;
        }
    }
}

struct rpcrt__features
rpcrt__file_features(struct rpcrt__fields file)
{
    unsigned edition = rpcrt__file_edition(file);
    struct rpcrt__features features = {
        .presence = edition == EDITION_PROTO3 ? RPCRT__PRESENCE_IMPLICIT
                                              : RPCRT__PRESENCE_EXPLICIT,
        .packed = edition != EDITION_PROTO2};
    struct rpcrt__fields options;

    while (edition >= EDITION_2023 &&
           rpcrt__fields_find(&file, FILE_OPTIONS_NUMBER, &options)) {
        apply(&features, options, FILE_OPTIONS_FEATURES);
    }
    return features;
}

struct rpcrt__features
rpcrt__field_features(struct rpcrt__features inherited,
                      struct rpcrt__fields options)
{
    inherited.packed =
        rpcrt__fields_number_or(options, OPTION_PACKED, inherited.packed) != 0;
    apply(&inherited, options, FIELD_OPTIONS_FEATURES);
    return inherited;
}

bool
rpcrt__value_json_name(struct rpcrt__fields value,
                       struct rpcrt__fields *ret_name)
{
    struct rpcrt__fields options, json, name;
    bool found = false;

    *ret_name = rpcrt__fields_last(value, ITEM_NAME);
    while (rpcrt__fields_find(&value, VALUE_OPTIONS, &options)) {
        while (rpcrt__fields_find(&options, VALUE_OPTIONS_JSON, &json)) {
            while (rpcrt__fields_find(&json, JSON_STRING, &name)) {
                *ret_name = name;
                found = true;
            }
        }
    }
    return found;
}
