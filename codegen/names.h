/*
 * Converts .proto names to C names. Function names follow rpcrt's own rules.
 * The names of messages and fields must match those of protoc-gen-c exactly.
 * This module works on strings, not descriptors.
 */
#ifndef CODEGEN_NAMES_H
#define CODEGEN_NAMES_H

#include "memory.h"

#include <stdbool.h>

/* Return the full name of `name` in `scope`. NULL counts as "". */
char *name_join(struct pool *pool, const char *scope, const char *name);

/* Return true if the full name `name` is `scope`, or lies inside it. */
bool name_is_within(const char *name, const char *scope);

/* Convert a name to snake_case with single underscores: "kv.v1" gives kv_v1,
 * and "GetHTTPInfo" gives get_http_info. The result may be empty. */
char *name_snake(struct pool *pool, const char *name);

char *name_upper(struct pool *pool, const char *name);

/* Convert a path to an identifier: "kv/v1/kv" gives kv_v1_kv. */
char *name_of_path(struct pool *pool, const char *path);

/* Return an include guard that is unique to `path` and `kind`: "kv/v1/kv" and
 * "rpc" give RPCRT_GEN_kv_2fv1_2fkv_RPC_H. */
char *name_of_guard(struct pool *pool, const char *path, const char *kind);

/* Convert a full name to protoc-gen-c's spelling for types, functions or
 * macros: "kv.v1.PutReply" gives Kv__V1__PutReply, kv__v1__put_reply and
 * KV__V1__PUT_REPLY. */
char *name_c_type(struct pool *pool, const char *full_name);
char *name_c_lower(struct pool *pool, const char *full_name);
char *name_c_upper(struct pool *pool, const char *full_name);

/* Return protoc-gen-c's member name for a field: lower case, with "_" appended
 * if it is on protoc-gen-c's list of C and C++ keywords. */
char *name_c_field(struct pool *pool, const char *name);

/* Return true if `name` is in `words`, a list in which every word has a space
 * on both sides. */
bool name_is_among(const char *name, const char *words);

/* Return true if `name` is a listed keyword, common type or macro of C11 or
 * C++17, or starts with "ProtobufC". */
bool name_is_taken(const char *name);

/* Return true if `name` is assert or offsetof, which are function-like macros
 * in headers that generated code includes. */
bool name_is_macro(const char *name);

/* Return true if `name` is a valid identifier in a .proto. */
bool name_is_identifier(const char *name);

/* Return true if `name` is empty, or consists of identifiers separated by
 * dots. */
bool name_is_full(const char *name);

#endif
