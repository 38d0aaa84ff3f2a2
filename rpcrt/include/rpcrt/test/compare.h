/*
 * Private part of rpcrt/test.h: the comparison that the library does for it.
 */
#ifndef RPCRT_TEST_COMPARE_H
#define RPCRT_TEST_COMPARE_H

#include <protobuf-c/protobuf-c.h>
#include <rpcrt/api.h>
#include <stdbool.h>
#include <stddef.h>

RPCRT_BEGIN_DECLS

struct rpcrt_json_hooks;

/* Compiled tests pass this struct, so it never grows. */
struct rpcrt__test_comparison {
    const char *name;                     /* of the actual message */
    const ProtobufCMessage *expected;     /* NULL if there is JSON */
    const char *json;                     /* or NULL */
    const struct rpcrt_json_hooks *types; /* NULL if the test has no server */
    const char *ignored, *unordered;      /* names of fields, or NULL */
    bool only_listed;
};

/* Return whether a parsed message is as expected. Otherwise write a report. */
RPCRT_API bool rpcrt_test_compare(const ProtobufCMessage *actual,
                                  const struct rpcrt__test_comparison *how,
                                  char *report, size_t size);

RPCRT_END_DECLS

#endif
