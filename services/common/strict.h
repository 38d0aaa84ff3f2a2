/*
 * Refuses insecure settings, such as world-readable secrets or ports that anyone
 * can reach, at the start and when SIGHUP reloads files. With --strict=false they
 * are only warnings, except for plain text on a network.
 */
#ifndef SERVICES_COMMON_STRICT_H
#define SERVICES_COMMON_STRICT_H

#include "common/error.h"
#include "common/log.h"

#include <stdbool.h>

/* Enable the checks for the whole process, with the values of --strict and
 * --insecure-plaintext. `log` must stay valid. Before this call, nothing is logged
 * or rejected. */
void common_strict_begin(const struct common_log *log, bool strict,
                         bool insecure_plaintext);

/* Return true if nothing may leave this machine in plain text. */
bool common_plaintext_is_refused(void);

/* Return FAILED_PRECONDITION for an insecure setting, with the message in
 * `ret_error`. With --strict=false, log a warning and return OK instead. The
 * message should name the remedy. */
enum rpcrt_code common_refuse_insecure(struct common_error *ret_error,
                                       const char *format, ...)
    RPCRT_PRINTF(2, 3);

/* Like common_refuse_insecure(), for plain text on a network. Returns OK only with
 * --insecure-plaintext: --strict has no effect. */
enum rpcrt_code common_refuse_plaintext(struct common_error *ret_error,
                                        const char *format, ...)
    RPCRT_PRINTF(2, 3);

enum common_file_use {
    COMMON_FILE_SECRET, /* anyone who can read it has the secret */
    COMMON_FILE_RULES   /* anyone who can write it can grant access */
};

/* Check the permissions of the open file `fd`, if it is a regular file. Calls
 * common_refuse_insecure() and returns its result if all users have access to a
 * secret, or can write a file of rules. Otherwise returns OK. */
enum rpcrt_code common_file_check(int fd, const char *path,
                                  enum common_file_use use,
                                  struct common_error *ret_error);

#endif
