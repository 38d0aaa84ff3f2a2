/*
 * The list of what SIGHUP reloads besides the daemon's own certificates, client
 * tokens and log level: further ports and channels with certificates, and
 * tokens for other servers.
 */
#ifndef SERVICES_COMMON_RELOADABLES_H
#define SERVICES_COMMON_RELOADABLES_H

#include "common/error.h"

#include <stdbool.h>

enum common_reloadable_kind {
    COMMON_RELOADABLE_NONE,     /* has no files to reload */
    COMMON_RELOADABLE_LISTENER, /* a listener's certificates */
    COMMON_RELOADABLE_CLIENT    /* credentials for other servers */
};

/* An entry in the list. The code that uses the files owns the entry, which must
 * stay valid until it is removed. */
struct common_reloadable {
    enum common_reloadable_kind kind;
    /* Read and validate the files, but don't use them yet, because another
     * entry's check may still fail. */
    enum rpcrt_code (*check)(void *arg, struct common_error *ret_error);
    /* Do the same for the certificates alone. NULL if it has none. */
    enum rpcrt_code (*check_tls)(void *arg, struct common_error *ret_error);
    /* Use the files for new calls and connections. This can fail if they have
     * changed since `check`. NULL if the files are only checked. */
    enum rpcrt_code (*use)(void *arg, struct common_error *ret_error);
    void *arg;
    struct common_reloadable *next;
    struct common_reloadable **link;
};

/* Return true if the certificate files of all entries can be used. */
bool common_reloadables_check_tls(void);

void common_reloadable_add(struct common_reloadable *reloadable);
/* Remove an entry, which is harmless if it was never added. On return, neither
 * of its callbacks is running. */
void common_reloadable_remove(struct common_reloadable *reloadable);

/* -- operations on the whole list ------------------------------------------ */

bool common_reloadables_have(enum common_reloadable_kind kind);

/* Run each entry's `check` callback. Stops at the first failure, and returns
 * its error. */
enum rpcrt_code common_reloadables_check(struct common_error *ret_error);

/* Run every entry's `use` callback, even after a failure. Returns OK or the
 * last error. */
enum rpcrt_code common_reloadables_apply(struct common_error *ret_error);

#endif
