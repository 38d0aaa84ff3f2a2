/*
 * A member's persistent Raft state: its log, current term and vote. The
 * interface is a table of functions, so that tests can substitute a failing
 * disk. log.c implements it with files.
 *
 * Only one thread at a time may call the functions, unless their comments say
 * otherwise.
 */
#ifndef KV_RAFT_LOG_LOG_H
#define KV_RAFT_LOG_LOG_H

#include "kv/store/engine.h"
#include "kv/raft/core/entry.h"

struct kvs_log_saved {
    uint64_t member; /* the member's id, generated when the log is created */
    uint64_t term;
    uint64_t vote;
    uint64_t first;  /* index of the first entry, or of the next entry if the
                        log is empty; 1 in a new log */
    uint64_t last;   /* index of the last entry; `first` - 1 if the log is
                        empty */
    uint64_t commit; /* highest index known to be committed; 0: none */
};

struct kvs_log_status {
    struct kvs_sync sync;
    uint64_t size;
    uint64_t size_max; /* bytes that the log can grow to, given its limit and
                          the free disk space */
    uint64_t disk_free;
    bool full;       /* little or no space is left */
    bool can_drain;  /* it is full, and discarding entries would cure that */
    bool compacting; /* it is deleting files */
};

struct kvs_raft_log {
    const struct kvs_raft_log_ops *ops;
    /* The callback that the log calls when a background write has ended, so
     * that its user can query `written` and `vote_pending` again. The user sets
     * it. It may run on any thread. Only `close` waits for the callback to
     * return. So it may call any other function, but must not wait for a thread
     * that closes the log. Background writes pause while it runs. */
    void (*notify)(void *arg);
    void *arg;
};

struct kvs_raft_log_ops {
    /* Write the pending entries and free the log. If there is no space for
     * them, `notify` is called before the log is freed, and `written` then
     * returns an error. */
    void (*close)(struct kvs_raft_log *log);
    void (*load)(struct kvs_raft_log *log, struct kvs_log_saved *ret_saved);
    /* Save the term and vote, and return once they are on disk. After an error,
     * the log writes nothing more. */
    enum rpcrt_code (*vote)(struct kvs_raft_log *log, uint64_t term,
                            uint64_t vote, struct common_error *ret_error);
    /* Start saving the term and vote, without blocking. They reach the disk
     * before any entry that is appended later. `written` reports a failure. */
    void (*vote_start)(struct kvs_raft_log *log, uint64_t term, uint64_t vote);
    /* Return true until the term and vote of `vote_start` are on disk. */
    bool (*vote_pending)(struct kvs_raft_log *log);
    /* Replace the log from entries[0]->index on with `entries`, and record that
     * it is committed up to `commit`. The first index must not leave a gap. The
     * call doesn't block, and takes references to the entries. Entries that
     * don't fit are written once compaction has freed space. */
    void (*append)(struct kvs_raft_log *log,
                   struct kvs_log_entry *const *entries, size_t n_entries,
                   uint64_t commit);
    /* Return the index up to which the appended entries are on disk. Sets
     * `ret_error` only if the log has failed and will write nothing more.
     * Thread-safe. */
    uint64_t (*written)(struct kvs_raft_log *log,
                        struct common_error *ret_error);
    /* Get an appended entry, with a reference for the caller. Returns DATA_LOSS
     * if it is damaged, RESOURCE_EXHAUSTED if out of memory, or INTERNAL if it
     * is missing or unreadable. Thread-safe. */
    enum rpcrt_code (*read)(struct kvs_raft_log *log, uint64_t index,
                            struct common_error *ret_error,
                            struct kvs_log_entry **ret_entry);
    /* Compact the log: discard the entries before `first`, now or later.
     * Doesn't block. */
    void (*compact)(struct kvs_raft_log *log, uint64_t first);
    /* Discard all entries, so that the next entry has index `first`. Returns
     * once the change is on disk. */
    enum rpcrt_code (*reset)(struct kvs_raft_log *log, uint64_t first,
                             struct common_error *ret_error);
    void (*status)(struct kvs_raft_log *log, struct kvs_log_status *ret_status);
    /* Allocate what `append` needs for `n_entries`, because it can only stop
     * the log if memory runs out. Returns false if out of memory. May be
     * NULL. */
    bool (*reserve)(struct kvs_raft_log *log, size_t n_entries);
};

/*
 * Open the log in `directory`, creating the directory if necessary.
 *
 *  size_max  bytes, 16 MiB or more; 0: 1 GiB
 *  Returns   OK; INVALID_ARGUMENT if `size_max` is too small;
 *            FAILED_PRECONDITION if another process has the log open, or its
 *            format is unknown; DATA_LOSS if it is damaged; PERMISSION_DENIED,
 *            RESOURCE_EXHAUSTED or INTERNAL if the files can't be used. Errors
 *            about the files name the directory.
 */
enum rpcrt_code kvs_log_open(const char *directory, uint64_t size_max,
                             struct common_error *ret_error,
                             struct kvs_raft_log **ret_log);

#endif
