/*
 * Detects that the files of a struct rpcrt_tls have changed. It reads them only after
 * stat() has shown a change, because a process may have dropped the right to read its key.
 */
#ifndef RPCRT_TLS_FILE_WATCH_H
#define RPCRT_TLS_FILE_WATCH_H

#include <rpcrt/tls.h>
#include <stdbool.h>
#include <stdint.h>

/* Only one thread may use a watch at a time. A version is a hash of the files'
 * contents, modes and owners, or 0 for the files that the watch began with. */
struct rpcrt__tls_watch {
    uint64_t stamp;    /* a hash of what stat() said at the last look */
    uint64_t read;     /* the version just before the files were last read */
    uint64_t seen;     /* the version at the last look */
    uint64_t look_ns;  /* the earliest time for the next look */
    uint64_t retry_ns; /* when to read unchanged files again; 0: never */
    bool is_retry;     /* they were last due for that reason */
};

/* Start watching. Call it before reading the files, so that no change is missed. */
void rpcrt__tls_watch_init(struct rpcrt__tls_watch *watch,
                           const struct rpcrt_tls *tls);

/* Return true if the caller should read the files again now: one has changed, and
 * none for a second. A copy with the same contents is no change. It looks only every few
 * seconds, and follows symbolic links. */
bool rpcrt__tls_watch_is_due(struct rpcrt__tls_watch *watch,
                             const struct rpcrt_tls *tls);

/* Record that the files have been read again, and are in use. `started` is a watch from
 * just before they were read. */
void rpcrt__tls_watch_reloaded(struct rpcrt__tls_watch *watch,
                               const struct rpcrt__tls_watch *started,
                               const struct rpcrt_tls *tls);

/* Record that the files couldn't be used. They are due again when they change, or
 * after a minute. Returns true at the first failure of this version. */
bool rpcrt__tls_watch_failed(struct rpcrt__tls_watch *watch,
                             const struct rpcrt_tls *tls);

#endif
