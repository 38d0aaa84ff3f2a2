/*
 * Notices that a file has changed, with stat(). Channels and the exporter of spans follow the
 * system's CAs this way.
 */
#ifndef RPCRT_TRANSPORT_FILE_WATCH_H
#define RPCRT_TRANSPORT_FILE_WATCH_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>

/* For one thread at a time. */
struct rpcrt__file_watch {
    const char *path;  /* borrowed; NULL: nothing is watched */
    struct stat seen;  /* before the file was last read */
    uint64_t retry_ns; /* when to read an unchanged file again; 0: never */
};

/* Start watching. Call it before reading the file, so that no change is missed. */
void rpcrt__file_watch_init(struct rpcrt__file_watch *watch, const char *path);

/* Check whether the caller should read the file again now. */
bool rpcrt__file_watch_is_due(struct rpcrt__file_watch *watch);

/* Report that the file could not be used. It is due again when it changes, or after a minute. */
void rpcrt__file_watch_failed(struct rpcrt__file_watch *watch);

/* Check whether two results of stat() describe one version of a file. */
bool rpcrt__file_is_unchanged(const struct stat *before,
                              const struct stat *now);

#endif
