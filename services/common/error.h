/*
 * An error code with a message, set where an operation fails and passed up to
 * the caller. Service modules that have no call context use it.
 */
#ifndef SERVICES_COMMON_ERROR_H
#define SERVICES_COMMON_ERROR_H

#include <rpcrt/status.h>
#include <stdbool.h>
#include <stddef.h>

#define COMMON_ERROR_SIZE 256u

struct common_error {
    enum rpcrt_code code;
    char text[COMMON_ERROR_SIZE];
    bool is_unchanged; /* the operation is known to have had no effect */
};

/* Set the error's code and format its message, truncating a long message.
 * Returns `code`. */
enum rpcrt_code common_error_set(struct common_error *error,
                                 enum rpcrt_code code, const char *format, ...)
    RPCRT_PRINTF(3, 4);

/* Set the error from the `code` that an rpcrt function returned, with
 * rpcrt_last_error() as the message. Returns `code`, which may be OK. */
enum rpcrt_code common_error_last(struct common_error *error,
                                  enum rpcrt_code code);

/* Set the error to "out of memory". Returns RESOURCE_EXHAUSTED. */
enum rpcrt_code common_error_no_memory(struct common_error *error);

/* Set the error like common_error_set(), and append ": " and the description of
 * the errno value `number`. Returns `code`. */
enum rpcrt_code common_error_errno(struct common_error *error,
                                   enum rpcrt_code code, int number,
                                   const char *format, ...) RPCRT_PRINTF(4, 5);

#endif
