/*
 * --check-files: reads the files that SIGHUP would reload, and exits. A signal has
 * no result, so the systemd units run this first. It calls no other server, and
 * opens neither the store nor the daemon's addresses.
 *
 * The running server keeps the text of a TLS file that is a named pipe, whose writer is
 * gone by now. So the check leaves out that file, and the TLS files that go with it.
 */
#ifndef SERVICES_COMMON_CHECK_FILES_H
#define SERVICES_COMMON_CHECK_FILES_H

#include "common/daemon.h"
#include "common/link.h"

#define COMMON_CHECK_FILES_FLAG(daemon)                                        \
    {"check-files", NULL,                                                      \
     "Only check the files that SIGHUP reloads. Exit with 0 if\n"              \
     "they can be used.",                                                      \
     RPCRT__FLAG_SWITCH, .target = &(daemon)->check_files}

/* These return false, with `ret_error` set, if a file can't be used. */

/* Check the certificates of --listen and --admin-listen. */
bool common_check_daemon(const struct common_daemon *daemon,
                         struct common_error *ret_error);

/* Check the certificates for listening at `address`, which may be NULL. */
bool common_check_listener(const char *address, const struct rpcrt_tls *tls,
                           struct common_error *ret_error);

/* Check a link's token, and its certificates for `address`, which may be NULL. */
bool common_check_link(const struct common_link *link, const char *address,
                       struct common_error *ret_error);

#endif
