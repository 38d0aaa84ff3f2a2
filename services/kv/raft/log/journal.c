/*
 * Writes and reads the files of a member's log. Entries are never overwritten
 * in place: an acknowledged entry stays on disk until its whole segment is
 * deleted.
 */
#include "kv/raft/log/log_inner.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define PAGE 4096u

/* -- entry offsets --------------------------------------------------------- */

int
log_offsets_reserve(struct log_journal *journal, size_t n)
{
    struct log_segment *segment = &journal->segments[journal->n_segments - 1];
    uint64_t n_used = segment->last >= segment->first
                          ? segment->last + 1 - segment->first
                          : 0;
    uint32_t *offsets;

    if (n_used + n <= segment->offsets_capacity) {
        return 0;
    }
    (void)pthread_mutex_lock(&journal->lock);
    offsets = realloc(segment->offsets, 2 * (n_used + n) * sizeof(*offsets));
    if (offsets != NULL) {
        segment->offsets = offsets;
        segment->offsets_capacity = 2 * (n_used + n);
    }
    (void)pthread_mutex_unlock(&journal->lock);
    return offsets != NULL ? 0 : ENOMEM;
}

void
log_offset_set(struct log_journal *journal, uint64_t index, uint64_t at)
{
    struct log_segment *segment = &journal->segments[journal->n_segments - 1];
    size_t i;

    if (index < segment->first || index > segment->last + 1) {
        segment->first = index;
    }
    for (i = journal->n_segments;
         i > 0 && journal->segments[i - 1].last >= index; i--) {
        journal->segments[i - 1].last = index - 1;
    }
    segment->offsets[index - segment->first] = (uint32_t)(at / 8);
    segment->last = index;
    journal->saved.last = index;
}

void
log_commit_raise(struct log_journal *journal, uint64_t commit)
{
    if (commit > journal->saved.commit) {
        journal->saved.commit = commit;
    }
}

void
log_first_raise(struct log_journal *journal, uint64_t first)
{
    struct kvs_log_saved *saved = &journal->saved;

    if (first > saved->first) {
        saved->first = first <= saved->last ? first : saved->last + 1;
    }
}

/* -- member record --------------------------------------------------------- */

/* Mark the journal as failed, after an error that leaves the disk's contents
 * unknown. Returns `rc`, or EIO if `rc` would suggest that a retry is safe. */
static int
fail(struct log_journal *journal, int rc)
{
    journal->failed = true;
    return lmdb_is_full_error(rc) || lmdb_is_shortage(rc) ? EIO : rc;
}

int
log_member_write(struct log_journal *journal)
{
    const struct kvs_log_saved *saved = &journal->saved;
    const struct log_member member = {.count = journal->member.count + 1,
                                      .id = saved->member,
                                      .term = saved->term,
                                      .vote = saved->vote,
                                      .first = saved->first,
                                      .writes = journal->writes,
                                      .seed = journal->seed,
                                      .has_entries =
                                          saved->last >= saved->first};
    uint8_t bytes[LOG_MEMBER_SIZE];
    int rc;

    log_member_encode(&member, bytes);
    rc = lmdb_in_place_write(journal->fd, bytes, sizeof(bytes), 0);
    if (rc == 0) {
        rc = lmdb_in_place_write(journal->fd, bytes, sizeof(bytes),
                                 LOG_MEMBER_COPY_OFFSET);
    }
    if (rc != 0) {
        return fail(journal, rc);
    }
    journal->member = member;
    return 0;
}

int
log_journal_vote(struct log_journal *journal, uint64_t term, uint64_t vote)
{
    (void)pthread_mutex_lock(&journal->lock);
    journal->saved.term = term;
    journal->saved.vote = vote;
    (void)pthread_mutex_unlock(&journal->lock);
    return log_member_write(journal);
}

/* -- segments -------------------------------------------------------------- */

void
log_segment_path(const char *directory, uint64_t name, char ret_path[4096])
{
    (void)snprintf(ret_path, 4096, "%s/%016llx.log", directory,
                   (unsigned long long)name);
}

int
log_segment_add(struct log_journal *journal, const struct log_segment *segment)
{
    struct log_segment *segments;
    size_t capacity;

    (void)pthread_mutex_lock(&journal->lock);
    segments = journal->segments;
    capacity = journal->segments_capacity;
    if (journal->n_segments == capacity) {
        capacity = 2 * capacity + 16;
        segments = realloc(segments, capacity * sizeof(*segments));
    }
    if (segments != NULL) {
        journal->segments = segments;
        journal->segments_capacity = capacity;
        segments[journal->n_segments] = *segment;
        segments[journal->n_segments].first = journal->saved.last + 1;
        segments[journal->n_segments++].last = journal->saved.last;
    }
    (void)pthread_mutex_unlock(&journal->lock);
    return segments != NULL ? 0 : ENOMEM;
}

/* Delete the files without the lock, because that can take long on a busy disk,
 * and the member can't answer its leader while it waits to read an entry. */
void
log_segments_remove(struct log_journal *journal, size_t from, size_t n)
{
    char path[4096];

    for (; n > 0; n--) {
        struct log_segment segment = journal->segments[from];

        (void)pthread_mutex_lock(&journal->lock);
        journal->n_segments--;
        memmove(journal->segments + from, journal->segments + from + 1,
                (journal->n_segments - from) * sizeof(segment));
        (void)pthread_mutex_unlock(&journal->lock);
        log_segment_path(journal->directory, segment.name, path);
        (void)close(segment.fd);
        (void)unlink(path);
        free(segment.offsets);
    }
}

int
log_segments_compact(struct log_journal *journal)
{
    size_t n = 0;
    int rc;

    while (n < journal->n_segments &&
           journal->segments[n].last < journal->saved.first &&
           (n + 1 < journal->n_segments || journal->segments[n].end > 0)) {
        n++;
    }
    if (n == 0) {
        return 0;
    }
    rc = log_member_write(journal);
    if (rc == 0) {
        log_segments_remove(journal, 0, n);
    }
    return rc;
}

static int
segment_create(struct log_journal *journal, uint64_t size)
{
    struct log_segment segment = {
        .name = journal->writes + 1, .size = size, .clean = true};
    char path[4096];
    int rc;

    log_segment_path(journal->directory, segment.name, path);
    rc = lmdb_in_place_allocate(journal->directory, path, size, &segment.fd);
    if (rc == 0 && (rc = log_segment_add(journal, &segment)) != 0) {
        (void)close(segment.fd);
        (void)unlink(path);
    }
    return rc;
}

/* -- disk space ------------------------------------------------------------ */

static uint64_t
segment_space_left(const struct log_journal *journal)
{
    const struct log_segment *last;

    if (journal->n_segments == 0) {
        return 0;
    }
    last = &journal->segments[journal->n_segments - 1];
    return last->clean ? last->size - last->end : 0;
}

uint64_t
log_journal_write_limit(const struct log_journal *journal, uint64_t size)
{
    uint64_t left = segment_space_left(journal);

    if (size <= left) {
        return left;
    }
    return size > journal->segment_size ? size : journal->segment_size;
}

uint64_t
log_journal_size(struct log_journal *journal)
{
    uint64_t size = 0;
    size_t i;

    (void)pthread_mutex_lock(&journal->lock);
    for (i = 0; i < journal->n_segments; i++) {
        size += journal->segments[i].size;
    }
    (void)pthread_mutex_unlock(&journal->lock);
    return size;
}

/* Make sure that the last segment has space for a write of `size` bytes,
 * creating a segment if necessary. Returns 0 or an errno, such as ENOSPC at the
 * log's size limit. */
static int
space_reserve(struct log_journal *journal, uint64_t size)
{
    uint64_t taken = log_journal_size(journal);
    uint64_t left = journal->size_max > taken ? journal->size_max - taken : 0;

    if (size <= segment_space_left(journal)) {
        return 0;
    }
    size = (size + PAGE - 1) / PAGE * PAGE;
    if (size > left) {
        return ENOSPC;
    }
    /* An empty last segment, left by a failed write, would have the same name
     * as the new segment. */
    if (journal->n_segments > 0 &&
        journal->segments[journal->n_segments - 1].end == 0) {
        log_segments_remove(journal, journal->n_segments - 1, 1);
    }
    if (size < journal->segment_size) {
        size = journal->segment_size < left ? journal->segment_size : left;
    }
    return segment_create(journal, size);
}

/* Make the deletion of segments durable. Returns 0 or an errno. */
static int
deletions_sync(struct log_journal *journal)
{
    int rc = lmdb_directory_try_sync(journal->directory);

    journal->sync_due = rc != 0;
    return rc == 0 || lmdb_is_shortage(rc) ? rc : fail(journal, rc);
}

/* Free space for replacing the entries from `index` on, by deleting the last
 * segments that hold only such entries. Returns 0, ENOSPC if there is no such
 * segment, or an I/O error. Entries that those segments had replaced may
 * reappear until the new entries are written. That is safe: they were in the
 * log before, and were never committed. */
static int
tail_drop(struct log_journal *journal, uint64_t index)
{
    uint64_t last = journal->saved.first - 1;
    size_t n = journal->n_segments;
    int rc;

    while (n > 0 && journal->segments[n - 1].first >= index) {
        n--;
    }
    if (n == journal->n_segments) {
        return ENOSPC;
    }
    if (n > 0 && journal->segments[n - 1].last > last) {
        last = journal->segments[n - 1].last;
    }
    (void)pthread_mutex_lock(&journal->lock);
    journal->saved.last = last;
    (void)pthread_mutex_unlock(&journal->lock);
    journal->writes = journal->segments[n].name - 1;
    rc = log_member_write(journal);
    if (rc != 0) {
        return rc;
    }
    log_segments_remove(journal, n, journal->n_segments - n);
    return deletions_sync(journal);
}

/* -- writing --------------------------------------------------------------- */

/* Validate entries for a write, and compute their encoded size. Returns 0;
 * EINVAL for a bad index or size; EBADMSG for a checksum mismatch. */
static int
entries_check(const struct log_journal *journal,
              struct kvs_log_entry *const *entries, size_t n_entries,
              uint64_t *ret_size)
{
    uint64_t last = journal->saved.last;
    uint64_t size = 0;
    size_t i;

    for (i = 0; i < n_entries; i++) {
        if (entries[i]->size > LOG_DATA_SIZE_MAX ||
            entries[i]->index < journal->saved.first ||
            entries[i]->index > last + 1) {
            return EINVAL;
        }
        if (!kvs_log_entry_is_whole(entries[i])) {
            return EBADMSG;
        }
        last = entries[i]->index;
        size += log_entry_size(entries[i]->size);
    }
    *ret_size = size;
    return size == 0 || size / 8 > UINT32_MAX ? EINVAL : 0;
}

/* Encode the entries, append them to the last segment with one write, and
 * record their offsets. Returns 0 or an errno. */
static int
entries_write(struct log_journal *journal, struct kvs_log_entry *const *entries,
              size_t n_entries, uint64_t size, uint64_t commit)
{
    struct log_segment *segment = &journal->segments[journal->n_segments - 1];
    uint64_t seed = log_seed(journal->seed, segment->name);
    int64_t started_us = kvs_now_us(CLOCK_MONOTONIC);
    uint8_t *bytes = malloc(size);
    uint8_t *at = bytes;
    size_t i;
    int rc;

    if (bytes == NULL) {
        return ENOMEM;
    }
    for (i = 0; i < n_entries; i++) {
        const struct log_head head = {.write = journal->writes + 1,
                                      .commit = commit,
                                      .last = i + 1 == n_entries};

        log_entry_encode(entries[i], seed, &head, at);
        at += log_entry_size(entries[i]->size);
    }
    rc = lmdb_in_place_write(segment->fd, bytes, size, segment->end);
    lmdb_sync_end(&journal->syncs, started_us);
    free(bytes);
    if (rc != 0) {
        return fail(journal, rc);
    }
    journal->writes++;
    (void)pthread_mutex_lock(&journal->lock);
    log_commit_raise(journal, commit);
    for (i = 0; i < n_entries; i++) {
        log_offset_set(journal, entries[i]->index, segment->end);
        segment->end += log_entry_size(entries[i]->size);
    }
    (void)pthread_mutex_unlock(&journal->lock);
    return 0;
}

int
log_journal_write(struct log_journal *journal,
                  struct kvs_log_entry *const *entries, size_t n_entries,
                  uint64_t commit)
{
    uint64_t size = 0;
    int rc = entries_check(journal, entries, n_entries, &size);
    bool replaces = rc == 0 && entries[0]->index <= journal->saved.last;

    if (rc == 0 && journal->sync_due) {
        rc = deletions_sync(journal);
    }
    if (rc == 0) {
        rc = space_reserve(journal, size);
    }
    if (lmdb_is_full_error(rc) && replaces &&
        tail_drop(journal, entries[0]->index) == 0) {
        rc = space_reserve(journal, size);
    }
    if (rc == 0) {
        rc = log_offsets_reserve(journal, n_entries);
    }
    if (rc == 0) {
        rc = entries_write(journal, entries, n_entries, size, commit);
    }
    return journal->failed && rc != 0 ? fail(journal, rc) : rc;
}

/* -- compaction and reset -------------------------------------------------- */

int
log_journal_compact(struct log_journal *journal, uint64_t first)
{
    (void)pthread_mutex_lock(&journal->lock);
    log_first_raise(journal, first);
    (void)pthread_mutex_unlock(&journal->lock);
    return log_segments_compact(journal);
}

int
log_journal_reset(struct log_journal *journal, uint64_t first)
{
    int rc;

    (void)pthread_mutex_lock(&journal->lock);
    randombytes_buf(&journal->seed, sizeof(journal->seed));
    journal->saved.first = first;
    journal->saved.last = first - 1;
    journal->saved.commit = 0;
    (void)pthread_mutex_unlock(&journal->lock);
    rc = log_member_write(journal);
    if (rc == 0) {
        log_segments_remove(journal, 0, journal->n_segments);
    }
    return rc;
}

/* -- reading --------------------------------------------------------------- */

/* Return the segment that holds entry `index`, or NULL if the entry isn't in
 * the log. [lock] */
static const struct log_segment *
segment_find(const struct log_journal *journal, uint64_t index)
{
    size_t i = journal->n_segments;

    if (index < journal->saved.first || index > journal->saved.last) {
        return NULL;
    }
    while (i > 0 && journal->segments[i - 1].first > index) {
        i--;
    }
    return i == 0 ? NULL : &journal->segments[i - 1];
}

/* Read the encoded entry at offset `at` into a buffer that the caller frees.
 * Most entries take a single pread(). A damaged entry may be read only in part.
 * Returns 0 or an errno. */
static int
bytes_read(int fd, uint64_t at, uint8_t **ret_bytes, size_t *ret_size)
{
    uint8_t *bytes = calloc(1, PAGE);
    size_t size = PAGE;
    ssize_t n = bytes == NULL ? 0 : pread(fd, bytes, size, (off_t)at);
    int rc;

    if (bytes != NULL && log_entry_size(log_data_size(bytes)) > size) {
        size = log_entry_size(log_data_size(bytes));
        free(bytes);
        bytes = malloc(size);
        n = bytes == NULL ? 0 : pread(fd, bytes, size, (off_t)at);
    }
    if (bytes == NULL || n < 0) {
        rc = n < 0 ? errno : ENOMEM;
        free(bytes);
        return rc;
    }
    *ret_bytes = bytes;
    *ret_size = (size_t)n;
    return 0;
}

static enum rpcrt_code
entry_make(const uint8_t *bytes, size_t size, uint64_t seed, uint64_t index,
           struct common_error *ret_error, struct kvs_log_entry **ret_entry)
{
    struct log_head head;
    struct kvs_log_entry *entry;

    if (!log_entry_decode((struct kvs_slice){bytes, size}, seed, &head) ||
        head.index != index) {
        return common_error_set(ret_error, RPCRT_DATA_LOSS,
                                "entry %llu of the log is damaged",
                                (unsigned long long)index);
    }
    entry =
        kvs_log_entry_new((enum kvs_log_entry_kind)head.kind, head.term, index,
                          (struct kvs_slice){bytes + LOG_HEAD_SIZE, head.size});
    if (entry == NULL) {
        return common_error_no_memory(ret_error);
    }
    entry->checksum = head.checksum;
    *ret_entry = entry;
    return RPCRT_OK;
}

enum rpcrt_code
log_journal_read(struct log_journal *journal, uint64_t index,
                 struct common_error *ret_error,
                 struct kvs_log_entry **ret_entry)
{
    const struct log_segment *segment;
    enum rpcrt_code code;
    uint8_t *bytes = NULL;
    uint64_t seed = 0;
    size_t size = 0;
    int rc = ENOENT;

    (void)pthread_mutex_lock(&journal->lock);
    segment = segment_find(journal, index);
    if (segment != NULL) {
        uint64_t at = segment->offsets[index - segment->first];

        seed = log_seed(journal->seed, segment->name);
        rc = bytes_read(segment->fd, 8 * at, &bytes, &size);
    }
    (void)pthread_mutex_unlock(&journal->lock);
    if (rc == ENOENT) {
        return common_error_set(ret_error, RPCRT_INTERNAL,
                                "entry %llu is not in the log",
                                (unsigned long long)index);
    }
    if (rc != 0) {
        return lmdb_error(ret_error, rc, "read the log");
    }
    code = entry_make(bytes, size, seed, index, ret_error, ret_entry);
    free(bytes);
    return code;
}
