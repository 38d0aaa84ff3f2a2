/*
 * Declarations shared by the files that implement a member's log:
 *
 *    log.c           the function table, and the thread that writes entries
 *    journal.c       writing and reading the files
 *    journal_open.c  opening the files, and crash recovery
 *    margins.h       the space that the log and the store leave free
 *    record.h        the on-disk format
 *    tail.h          the latest entries, in memory
 *    format1.c       data.mdb, and logs of format 1
 */
#ifndef KV_RAFT_LOG_LOG_INNER_H
#define KV_RAFT_LOG_LOG_INNER_H

#include "kv/lmdb/lmdb.h"
#include "kv/raft/log/record.h"

/* -- journal --------------------------------------------------------------- */

/*
 * The journal is the set of files that hold a log; record.h has their format.
 * One thread at a time changes the files, and blocks on the disk. Any thread
 * may read entries and get the size. [lock] means journal->lock.
 *
 * Functions that change the files return 0 or an errno. After an error for
 * which lmdb_is_full_error() or lmdb_is_shortage() is true, the call can be
 * retried: it has added nothing, though it may have dropped entries that it was
 * to replace. After any other error the disk can't be trusted: close the log.
 */

/* A segment: one preallocated file of log entries. */
struct log_segment {
    uint64_t name; /* number of the segment's first write, which is also its
                      file name */
    int fd;
    uint64_t size;
    uint64_t end; /* offset after the last complete write */
    bool clean;   /* no torn write follows `end`, so the segment can be appended
                     to */
    uint64_t first; /* index of the entry at offsets[0] */
    uint64_t last; /* index of the segment's last valid entry; later offsets are
                      stale */
    uint32_t *offsets; /* file offset of each entry from `first` on, in units of
                          8 bytes */
    size_t offsets_capacity;
};

struct log_journal {
    char *directory;
    int fd;                   /* the file "member" */
    struct log_member member; /* the member record as it is on disk */
    uint64_t size_max;
    uint64_t segment_size; /* usual bytes in a new segment; more if one write
                              needs it, fewer near `size_max` */
    uint64_t writes;       /* number of the last complete write */
    bool failed;
    bool sync_due; /* the directory must be synced before the next write */
    struct lmdb_syncs syncs;

    pthread_mutex_t
        lock; /* held to change the fields below, except while opening,
                 and to read them on other threads */
    uint64_t seed;
    struct kvs_log_saved saved;
    struct log_segment *segments; /* oldest first; writes go to the last
                                     segment */
    size_t n_segments;
    size_t segments_capacity;
};

/* Create the files of an empty log, replacing any existing files. `saved` has
 * the member's id, term, vote and first index. */
enum rpcrt_code log_journal_create(const char *directory,
                                   const struct kvs_log_saved *saved,
                                   struct common_error *ret_error);

/* Open the journal in `directory`, and find its end. Returns DATA_LOSS if a
 * file or an entry is missing or damaged, but a damaged last write that the
 * member record doesn't require counts as torn, and is dropped. I/O and
 * allocation errors are returned too. */
enum rpcrt_code log_journal_open(const char *directory, uint64_t size_max,
                                 struct common_error *ret_error,
                                 struct log_journal **ret_journal);
/* Save the member record, unless the journal has failed, and free the journal.
 * Accepts NULL. */
void log_journal_close(struct log_journal *journal);

/* Append entries with one write, which also records the commit index. Each
 * entry must follow the log's last entry, or replace an entry and all after it;
 * otherwise returns EINVAL. Returns EBADMSG if an entry's data doesn't match
 * its checksum. */
int log_journal_write(struct log_journal *journal,
                      struct kvs_log_entry *const *entries, size_t n_entries,
                      uint64_t commit);
/* Return how many bytes fit in the next write, given that its first entry takes
 * `size` bytes. */
uint64_t log_journal_write_limit(const struct log_journal *journal,
                                 uint64_t size);
int log_journal_vote(struct log_journal *journal, uint64_t term, uint64_t vote);
/* Discard the entries before `first`, which may be one past the last entry. */
int log_journal_compact(struct log_journal *journal, uint64_t first);
/* Discard all entries, so that the next entry has index `first`. */
int log_journal_reset(struct log_journal *journal, uint64_t first);

/* Read an entry from disk, with the results of kvs_raft_log_ops.read. */
enum rpcrt_code log_journal_read(struct log_journal *journal, uint64_t index,
                                 struct common_error *ret_error,
                                 struct kvs_log_entry **ret_entry);
/* Return the total size of the segments, in bytes. */
uint64_t log_journal_size(struct log_journal *journal);

/* -- shared by journal.c and journal_open.c -------------------------------- */

void log_segment_path(const char *directory, uint64_t name,
                      char ret_path[4096]);
/* Add an open segment to the end of the journal's list. Returns 0 or ENOMEM. */
int log_segment_add(struct log_journal *journal,
                    const struct log_segment *segment);
/* Delete `n` segments from position `from`, at the start or the end of the
 * list. They must hold nothing that the member record still requires, so it
 * does no harm if a crash brings them back. */
void log_segments_remove(struct log_journal *journal, size_t from, size_t n);
/* Delete the leading segments whose entries have all been compacted away.
 * Returns 0 or an errno. */
int log_segments_compact(struct log_journal *journal);
/* Make room for the offsets of `n` more entries in the last segment. Returns 0
 * or ENOMEM. */
int log_offsets_reserve(struct log_journal *journal, size_t n);
/* Record that entry `index` is at byte offset `at` in the last segment, and is
 * now the log's last entry. */
void log_offset_set(struct log_journal *journal, uint64_t index, uint64_t at);
/* Raise the saved commit index to `commit`, if that is higher. */
void log_commit_raise(struct log_journal *journal, uint64_t commit);
/* Raise the log's first index to `first`, but to at most one past the last
 * entry. */
void log_first_raise(struct log_journal *journal, uint64_t first);
/* Write both copies of the member record from the journal's current state.
 * Returns 0 or an errno. */
int log_member_write(struct log_journal *journal);

/* -- format1.c ------------------------------------------------------------- */

/* The file data.mdb records the log's format. In format 1 it also holds the log.
 * Other formats keep the file, so that a reader of format 1 finds an unknown
 * format and rejects the directory. */

/* Get the format of the log in `directory`, or 0 if stat() fails on data.mdb. A
 * log of format 1 is also copied to journal files, but data.mdb stays
 * authoritative until log_format_write(). */
enum rpcrt_code log_format_read(const char *directory,
                                struct common_error *ret_error,
                                uint32_t *ret_format);

/* Replace data.mdb with a file that has only the current format number. This
 * makes the journal files authoritative. */
enum rpcrt_code log_format_write(const char *directory,
                                 struct common_error *ret_error);

#endif
