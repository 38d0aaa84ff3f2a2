/*
 * Errors: a status code with a message, which is built where the failure
 * happens and passed up to the caller.
 */
#ifndef RPCRT_CORE_ERROR_H
#define RPCRT_CORE_ERROR_H

#include <rpcrt/limits.h>
#include <rpcrt/status.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>

/* Why something failed, for code that acts on it. A message is only for people, so
 * anyone may reword it, apart from the words in text/phrases.h. */
enum rpcrt__error_cause {
    RPCRT__CAUSE_OTHER,
    RPCRT__CAUSE_HANDSHAKE, /* a peer's TLS handshake or greeting is bad */
    RPCRT__CAUSE_PEER_LEFT, /* a peer merely disconnected in its handshake */
    RPCRT__CAUSE_DIAL_AGAIN, /* a client's handshake failed for what it offered, such as
                                an old session, and the next will offer less */
    RPCRT__CAUSE_NO_HANDSHAKE, /* a TLS dial was aborted after TCP had connected */
    RPCRT__CAUSE_ADDRESS_IN_USE,
    RPCRT__CAUSE_BUSY,     /* see rpcrt__error_busy() */
    RPCRT__CAUSE_SHUTDOWN, /* this server's graceful shutdown ended the call */
    RPCRT__CAUSE_ZERO      /* a message has U+0000 in a string */
};

struct rpcrt__error {
    enum rpcrt_code code;
    char text[RPCRT_TEXT_SIZE];
    enum rpcrt__error_cause cause; /* setting a message resets this to OTHER */
};

/* Set an error's code and message, and return the code. A message that is too
 * long is truncated at a character boundary, and ends in "...". */
enum rpcrt_code rpcrt__error_set(struct rpcrt__error *error,
                                 enum rpcrt_code code, const char *format, ...)
    RPCRT_PRINTF(3, 4);

/* Set RESOURCE_EXHAUSTED for a call that hasn't run, and would fit into an idle server.
 * Its status gets a RetryInfo, without which some clients drop the request. */
enum rpcrt_code rpcrt__error_busy(struct rpcrt__error *error,
                                  const char *format, ...) RPCRT_PRINTF(2, 3);

/* Return BUSY if `is_busy`, and OTHER if not. */
static inline enum rpcrt__error_cause
rpcrt__busy_if(bool is_busy)
{
    return is_busy ? RPCRT__CAUSE_BUSY : RPCRT__CAUSE_OTHER;
}

/* Set an error's message like rpcrt__error_set(), from the program's arguments.
 * They may point to the old message. */
void rpcrt__error_format(struct rpcrt__error *error, const char *format,
                         va_list args) RPCRT_PRINTF(2, 0);

/* Make `error` this thread's last error, for rpcrt_last_error(). Returns its
 * code. */
enum rpcrt_code rpcrt__last_error_set(const struct rpcrt__error *error);

/* Format a message as this thread's last error, and return `code`. */
enum rpcrt_code rpcrt__fail(enum rpcrt_code code, const char *format, ...)
    RPCRT_PRINTF(2, 3);

/* Return the system's text for an errno, which may be in `scratch`. */
#define RPCRT__ERRNO_SIZE 128u
const char *rpcrt__errno_text(int number, char scratch[RPCRT__ERRNO_SIZE]);

/* Print a message to stderr. Use this for the program's mistakes, and other
 * failures, in functions that can't return an error. */
void rpcrt__report_misuse(const char *text);

/* Format into a buffer of `size` bytes, truncating like rpcrt__error_set().
 * Returns the length written. */
size_t rpcrt__text_format(char *text, size_t size, const char *format,
                          va_list args) RPCRT_PRINTF(3, 0);

#endif
