/*
 * Detects with stat() that a file has changed. Channels and the span exporter
 * use this to reload the system's CAs.
 */
#ifndef RPCRT_TLS_FILE_WATCH_H
#define RPCRT_TLS_FILE_WATCH_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>

/* A watched file. Only one thread may use it at a time. */
struct rpcrt__file_watch {
    const char *path;  /* borrowed; NULL if no file is watched */
    struct stat seen;  /* the file's status just before it was last read */
    uint64_t retry_ns; /* when to read an unchanged file again; 0: never */
};

/* Start watching. Call it before reading the file, so that no change is missed. */
void rpcrt__file_watch_init(struct rpcrt__file_watch *watch, const char *path);

/* Return true if the caller should read the file again now. */
bool rpcrt__file_watch_is_due(struct rpcrt__file_watch *watch);

/* Record that the file couldn't be used. It is due again when it changes, or
 * after a minute. */
void rpcrt__file_watch_failed(struct rpcrt__file_watch *watch);

/* Return true if two results of stat() describe the same version of a file. */
bool rpcrt__file_is_unchanged(const struct stat *before,
                              const struct stat *now);

#endif
