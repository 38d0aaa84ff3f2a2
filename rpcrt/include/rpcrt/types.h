/*
 * Dynamic types: build message types at run time, from descriptors. A
 * descriptor is the serialized google.protobuf.FileDescriptorProto of a .proto,
 * as protoc writes it and server reflection returns it. The types have the same
 * form as those in generated code, so calls, JSON and protobuf-c accept them
 * unchanged.
 *
 *   struct rpcrt_types *types;
 *   const struct rpcrt_method *method;
 *   const struct rpcrt_file *file;
 *
 *   rpcrt_types_new(&types);
 *   rpcrt_types_add_set(types, bytes, size);   (protoc --descriptor_set_out)
 *   rpcrt_types_link(types);
 *   method = rpcrt_types_method(types, "kv.v1.Kv", "Put", &file);
 *   rpcrt_json_parse(text, size, method->request, file, nullptr, &request,
 *                    &error);
 *   rpcrt_call_unary(call, method, request, &reply);
 *
 * Make calls with the functions in dynamic.h. These methods have no retry
 * policy, whatever their .proto says.
 *
 * Descriptors may come from untrusted sources. proto2, proto3 and editions 2023,
 * 2024 and 2026 are supported.
 *
 * Type names may be relative. Extensions and groups (DELIMITED fields in
 * editions) are left out of their messages, so their data remains unknown
 * fields.
 */
#ifndef RPCRT_TYPES_H
#define RPCRT_TYPES_H

#include <protobuf-c/protobuf-c.h>
#include <rpcrt/limits.h>
#include <rpcrt/status.h>
#include <stddef.h>

RPCRT_BEGIN_DECLS

struct rpcrt_types;
struct rpcrt_file; /* these three are in dynamic.h */
struct rpcrt_service;
struct rpcrt_method;

/**
 * Create an empty set of types. Add files to it, link it, then look types up.
 *
 * Returns  OK, or RESOURCE_EXHAUSTED if out of memory.
 * Owner    the caller.
 * Threads  one at a time until it is linked; then any number.
 */
RPCRT_API enum rpcrt_code rpcrt_types_new(struct rpcrt_types **ret_types);

/** Free a set of types. This includes all descriptors, files, services and
 * names that came from it. NULL does nothing. */
RPCRT_API void rpcrt_types_free(struct rpcrt_types *types);

/** Receives the reason why a definition is skipped. It names the file and the
 * symbol, and is valid until the callback returns. */
typedef void rpcrt_types_skip_fn(void *arg, const char *reason);

/**
 * Skip invalid definitions instead of failing, so that the others can be used.
 * From now on, adding and linking leave out each file, type, field or method
 * that is invalid, is defined twice, or needs a missing type. They call fn for
 * it, and for each group. They still fail for a malformed set, and with
 * RESOURCE_EXHAUSTED.
 */
RPCRT_API void rpcrt_types_skip_invalid(struct rpcrt_types *types,
                                        rpcrt_types_skip_fn *fn, void *arg);

/**
 * Let strings hold U+0000 and invalid UTF-8, for tools that show whatever a
 * server sends. Call this before linking. String fields then have the type
 * PROTOBUF_C_TYPE_BYTES and the flag RPCRT_FIELD_STRING_BYTES, and stay strings
 * in JSON. The fields of Any and FieldMask remain C strings.
 */
RPCRT_API void rpcrt_types_use_string_bytes(struct rpcrt_types *types);

/**
 * Add one file. The descriptor is copied. You may add its imports later. Adding
 * the same file again does nothing.
 *
 * descriptor  a serialized google.protobuf.FileDescriptorProto
 * Returns     OK; INVALID_ARGUMENT if it is malformed; ALREADY_EXISTS if a
 *             different file has the same name; UNIMPLEMENTED for a later
 *             edition; RESOURCE_EXHAUSTED above RPCRT_TYPES_SIZE_MAX or if
 *             out of memory; FAILED_PRECONDITION once the set is linked.
 *             rpcrt_last_error() has the message, which names the file.
 */
RPCRT_API enum rpcrt_code rpcrt_types_add(struct rpcrt_types *types,
                                          const void *descriptor, size_t size);

/** Add all files of a serialized google.protobuf.FileDescriptorSet. See
 * rpcrt_types_add(). */
RPCRT_API enum rpcrt_code rpcrt_types_add_set(struct rpcrt_types *types,
                                              const void *set, size_t size);

/**
 * Return the name of the next imported file that has not been added. This is
 * for programs that fetch imports. Each import is returned once; NULL means
 * that there are no more. You don't need to add a file that is imported only
 * for its options.
 */
RPCRT_API const char *rpcrt_types_missing(struct rpcrt_types *types);

/**
 * Build the types of all added files.
 *
 * Returns  OK; INVALID_ARGUMENT for an invalid definition; NOT_FOUND for a type
 *          that no file defines; ALREADY_EXISTS for a name that is defined
 *          twice; RESOURCE_EXHAUSTED as for rpcrt_types_add().
 *          rpcrt_last_error() has the message, which names the file and the
 *          symbol. After a failure, you can only free the set.
 */
RPCRT_API enum rpcrt_code rpcrt_types_link(struct rpcrt_types *types);

/* -- lookups after linking; results live as long as the types -------------- */

/** Find a message, enum or service by its full name. An example is
 * "kv.v1.PutRequest". NULL if there is none. */
RPCRT_API const ProtobufCMessageDescriptor *
rpcrt_types_message(const struct rpcrt_types *types, const char *name);
RPCRT_API const ProtobufCEnumDescriptor *
rpcrt_types_enum(const struct rpcrt_types *types, const char *name);
RPCRT_API const struct rpcrt_service *
rpcrt_types_service(const struct rpcrt_types *types, const char *name);

/** Find a method of a service. ret_file receives the file that you need to
 * convert its messages to and from JSON. NULL if there is no such method. */
RPCRT_API const struct rpcrt_method *
rpcrt_types_method(const struct rpcrt_types *types, const char *service,
                   const char *method, const struct rpcrt_file **ret_file);

/** Find a file by its name, such as "kv/v1/kv.proto". With this file, the JSON
 * functions also find the types of all other files. NULL if there is none. */
RPCRT_API const struct rpcrt_file *
rpcrt_types_file(const struct rpcrt_types *types, const char *name);

/** Find the file that defines a message, enum or service. NULL if there is
 * none. */
RPCRT_API const struct rpcrt_file *
rpcrt_types_file_of(const struct rpcrt_types *types, const char *symbol);

/** Iterate over all services or all files. Services are sorted by name, and
 * files are in the order in which they were added. Past the last one, the
 * result is NULL. */
RPCRT_API const struct rpcrt_service *
rpcrt_types_service_at(const struct rpcrt_types *types, size_t i);
RPCRT_API const struct rpcrt_file *
rpcrt_types_file_at(const struct rpcrt_types *types, size_t i);

RPCRT_END_DECLS

#endif
