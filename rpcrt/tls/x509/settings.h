/*
 * The copy of a struct rpcrt_tls that a listener, a channel or an actor system
 * keeps for reloads.
 */
#ifndef RPCRT_TLS_X509_SETTINGS_H
#define RPCRT_TLS_X509_SETTINGS_H

#include "core/error.h"
#include <rpcrt/tls.h>
#include <sys/stat.h>

#define RPCRT__TLS_FILES 4u /* ca_file, cert_file, key_file and crl_file */

/* The error for new settings that would trust more peers by an oversight. */
#define RPCRT__TLS_CA_DROPPED                                                  \
    "the new TLS settings lack ca_file or ca_pem. Pass all settings, also "    \
    "those that stay"

/* The warning if changed files can't be used, after a listener's or a channel's address. */
#define RPCRT__TLS_FILES_KEPT                                                  \
    "keeps its old TLS files, because the changed ones can't be used: %s"

/* Check and copy settings, with all their strings. Returns OK, INVALID_ARGUMENT
 * if a file and its text are both given, FAILED_PRECONDITION if a file's name is a
 * secret, or RESOURCE_EXHAUSTED. On failure, `ret_copy` is zero. */
enum rpcrt_code rpcrt__tls_settings_copy(const struct rpcrt_tls *tls,
                                         struct rpcrt__error *ret_error,
                                         struct rpcrt_tls *ret_copy);

/* Give each text of a copy a file name for messages, such as "(key_pem)". The TLS
 * engines tell by the names what is given. */
void rpcrt__tls_settings_label(struct rpcrt_tls *copy);

/* Return the path of file number `i`, or NULL if there is none, or a text instead. */
const char *rpcrt__tls_path(const struct rpcrt_tls *tls, unsigned i);

/* Return true for a path such as /dev/fd/3. It isn't watched, because the program may
 * close the descriptor, and get its number again for another key. */
bool rpcrt__path_is_descriptor(const char *path);

/* Return true if two results of stat() describe the same version of a file. */
bool rpcrt__file_is_unchanged(const struct stat *before,
                              const struct stat *now);

/* Check that labelled settings have the files that a server or a client needs. Each engine
 * calls this before it reads any. Returns OK or INVALID_ARGUMENT. */
enum rpcrt_code rpcrt__tls_settings_check(const struct rpcrt_tls *tls,
                                          bool server,
                                          struct rpcrt__error *ret_error);

/* Wipe and free the strings of a copy, and zero it. */
void rpcrt__tls_settings_fini(struct rpcrt_tls *copy);

#endif
