/*
 * Writes and reads the files of a member's log. Nothing is ever written over: an acknowledged
 * entry stays on the disk until its whole file goes.
 */
#include "kv/raft/log/log_inner.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define PAGE 4096u

/* -- places of entries ----------------------------------------------------- */

int
log_places_reserve(struct log_journal *journal, size_t n)
{
    struct log_part *part = &journal->parts[journal->n_parts - 1];
    uint64_t n_used =
        part->last >= part->first ? part->last + 1 - part->first : 0;
    uint32_t *places;

    if (n_used + n <= part->places_room) {
        return 0;
    }
    (void)pthread_mutex_lock(&journal->lock);
    places = realloc(part->places, 2 * (n_used + n) * sizeof(*places));
    if (places != NULL) {
        part->places = places;
        part->places_room = 2 * (n_used + n);
    }
    (void)pthread_mutex_unlock(&journal->lock);
    return places != NULL ? 0 : ENOMEM;
}

void
log_place_set(struct log_journal *journal, uint64_t index, uint64_t at)
{
    struct log_part *part = &journal->parts[journal->n_parts - 1];
    size_t i;

    if (index < part->first || index > part->last + 1) {
        part->first = index;
    }
    for (i = journal->n_parts; i > 0 && journal->parts[i - 1].last >= index;
         i--) {
        journal->parts[i - 1].last = index - 1;
    }
    part->places[index - part->first] = (uint32_t)(at / 8);
    part->last = index;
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

/* -- the member ------------------------------------------------------------ */

/* An error that leaves nobody knowing what the disk has, whatever its name. */
static int
fail(struct log_journal *journal, int rc)
{
    journal->failed = true;
    return lmdb_is_full_error(rc) || rc == ENOMEM ? EIO : rc;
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
                                      .wanted = saved->last >= saved->first};
    uint8_t bytes[LOG_MEMBER_SIZE];
    int rc;

    log_member_encode(&member, bytes);
    rc = lmdb_place_write(journal->fd, bytes, sizeof(bytes), 0);
    if (rc == 0) {
        rc = lmdb_place_write(journal->fd, bytes, sizeof(bytes),
                              LOG_MEMBER_PLACE);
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
    journal->saved.term = term;
    journal->saved.vote = vote;
    return log_member_write(journal);
}

/* -- files ----------------------------------------------------------------- */

void
log_part_path(const char *directory, uint64_t name, char ret_path[4096])
{
    (void)snprintf(ret_path, 4096, "%s/%016llx.log", directory,
                   (unsigned long long)name);
}

int
log_part_add(struct log_journal *journal, const struct log_part *part)
{
    struct log_part *parts;
    size_t room;

    (void)pthread_mutex_lock(&journal->lock);
    parts = journal->parts;
    room = journal->parts_room;
    if (journal->n_parts == room) {
        room = 2 * room + 16;
        parts = realloc(parts, room * sizeof(*parts));
    }
    if (parts != NULL) {
        journal->parts = parts;
        journal->parts_room = room;
        parts[journal->n_parts] = *part;
        parts[journal->n_parts].first = journal->saved.last + 1;
        parts[journal->n_parts++].last = journal->saved.last;
    }
    (void)pthread_mutex_unlock(&journal->lock);
    return parts != NULL ? 0 : ENOMEM;
}

void
log_parts_remove(struct log_journal *journal, size_t from, size_t n)
{
    char path[4096];
    size_t i;

    (void)pthread_mutex_lock(&journal->lock);
    for (i = from; i < from + n; i++) {
        log_part_path(journal->directory, journal->parts[i].name, path);
        (void)close(journal->parts[i].fd);
        (void)unlink(path);
        free(journal->parts[i].places);
    }
    journal->n_parts -= n;
    if (from == 0 && n > 0) {
        memmove(journal->parts, journal->parts + n,
                journal->n_parts * sizeof(journal->parts[0]));
    }
    (void)pthread_mutex_unlock(&journal->lock);
}

int
log_parts_forget(struct log_journal *journal)
{
    size_t n = 0;
    int rc;

    while (n < journal->n_parts &&
           journal->parts[n].last < journal->saved.first &&
           (n + 1 < journal->n_parts || journal->parts[n].end > 0)) {
        n++;
    }
    if (n == 0) {
        return 0;
    }
    rc = log_member_write(journal);
    if (rc == 0) {
        log_parts_remove(journal, 0, n);
    }
    return rc;
}

static int
part_create(struct log_journal *journal, uint64_t size)
{
    struct log_part part = {
        .name = journal->writes + 1, .size = size, .clean = true};
    char path[4096];
    int rc;

    log_part_path(journal->directory, part.name, path);
    rc = lmdb_place_make(journal->directory, path, size, &part.fd);
    if (rc == 0 && (rc = log_part_add(journal, &part)) != 0) {
        (void)close(part.fd);
        (void)unlink(path);
    }
    return rc;
}

/* -- room ------------------------------------------------------------------ */

static uint64_t
rest(const struct log_journal *journal)
{
    const struct log_part *last;

    if (journal->n_parts == 0) {
        return 0;
    }
    last = &journal->parts[journal->n_parts - 1];
    return last->clean ? last->size - last->end : 0;
}

uint64_t
log_journal_fits(const struct log_journal *journal, uint64_t size)
{
    uint64_t left = rest(journal);

    if (size <= left) {
        return left;
    }
    return size > journal->part_size ? size : journal->part_size;
}

uint64_t
log_journal_size(struct log_journal *journal)
{
    uint64_t size = 0;
    size_t i;

    (void)pthread_mutex_lock(&journal->lock);
    for (i = 0; i < journal->n_parts; i++) {
        size += journal->parts[i].size;
    }
    (void)pthread_mutex_unlock(&journal->lock);
    return size;
}

/* Have room for a write, which may be in a new file. */
static int
room_make(struct log_journal *journal, uint64_t size)
{
    uint64_t taken = log_journal_size(journal);
    uint64_t left = journal->size_max > taken ? journal->size_max - taken : 0;

    if (size <= rest(journal)) {
        return 0;
    }
    size = (size + PAGE - 1) / PAGE * PAGE;
    if (size > left) {
        return ENOSPC;
    }
    /* One that was made for another write, which failed, would get the same name. */
    if (journal->n_parts > 0 && journal->parts[journal->n_parts - 1].end == 0) {
        log_parts_remove(journal, journal->n_parts - 1, 1);
    }
    if (size < journal->part_size) {
        size = journal->part_size < left ? journal->part_size : left;
    }
    return part_create(journal, size);
}

/* A tail is to be replaced, and there is no room beside it: remove the files at the
 * end that have nothing else. What they had replaced themselves may come back, until
 * the new entries are there; it was in the log before, and never committed. */
static int
tail_drop(struct log_journal *journal, uint64_t index)
{
    struct common_error error;
    uint64_t last = journal->saved.first - 1;
    size_t n = journal->n_parts;
    int rc;

    while (n > 0 && journal->parts[n - 1].first >= index) {
        n--;
    }
    if (n == journal->n_parts) {
        return ENOSPC;
    }
    if (n > 0 && journal->parts[n - 1].last > last) {
        last = journal->parts[n - 1].last;
    }
    (void)pthread_mutex_lock(&journal->lock);
    journal->saved.last = last;
    (void)pthread_mutex_unlock(&journal->lock);
    journal->writes = journal->parts[n].name - 1;
    rc = log_member_write(journal);
    if (rc != 0) {
        return rc;
    }
    log_parts_remove(journal, n, journal->n_parts - n);
    return lmdb_directory_sync(journal->directory, &error) == RPCRT_OK
               ? 0
               : fail(journal, EIO);
}

/* -- writing --------------------------------------------------------------- */

/* Whether entries can be written, and how many bytes they take. */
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

/* Put the entries together, write them, and know where they are. */
static int
entries_write(struct log_journal *journal, struct kvs_log_entry *const *entries,
              size_t n_entries, uint64_t size, uint64_t commit)
{
    struct log_part *part = &journal->parts[journal->n_parts - 1];
    uint64_t seed = log_seed(journal->seed, part->name);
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
    rc = lmdb_place_write(part->fd, bytes, size, part->end);
    lmdb_sync_end(&journal->syncs, started_us);
    free(bytes);
    if (rc != 0) {
        return fail(journal, rc);
    }
    journal->writes++;
    (void)pthread_mutex_lock(&journal->lock);
    log_commit_raise(journal, commit);
    for (i = 0; i < n_entries; i++) {
        log_place_set(journal, entries[i]->index, part->end);
        part->end += log_entry_size(entries[i]->size);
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

    if (rc == 0) {
        rc = room_make(journal, size);
    }
    if (lmdb_is_full_error(rc) && replaces &&
        tail_drop(journal, entries[0]->index) == 0) {
        rc = room_make(journal, size);
    }
    if (rc == 0) {
        rc = log_places_reserve(journal, n_entries);
    }
    if (rc == 0) {
        rc = entries_write(journal, entries, n_entries, size, commit);
    }
    return journal->failed && rc != 0 ? fail(journal, rc) : rc;
}

/* -- removing -------------------------------------------------------------- */

int
log_journal_cut(struct log_journal *journal, uint64_t first)
{
    (void)pthread_mutex_lock(&journal->lock);
    log_first_raise(journal, first);
    (void)pthread_mutex_unlock(&journal->lock);
    return log_parts_forget(journal);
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
        log_parts_remove(journal, 0, journal->n_parts);
    }
    return rc;
}

/* -- reading --------------------------------------------------------------- */

/* Where an entry stands; NULL: it is not in the log. [lock] */
static const struct log_part *
part_find(const struct log_journal *journal, uint64_t index)
{
    size_t i = journal->n_parts;

    if (index < journal->saved.first || index > journal->saved.last) {
        return NULL;
    }
    while (i > 0 && journal->parts[i - 1].first > index) {
        i--;
    }
    return i == 0 ? NULL : &journal->parts[i - 1];
}

/* Read an entry, whose size stands in its head; of a damaged one maybe less. Most are
 * read by one call. The bytes are the caller's to free. */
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
    const struct log_part *part;
    enum rpcrt_code code;
    uint8_t *bytes = NULL;
    uint64_t seed = 0;
    size_t size = 0;
    int rc = ENOENT;

    (void)pthread_mutex_lock(&journal->lock);
    part = part_find(journal, index);
    if (part != NULL) {
        uint64_t at = part->places[index - part->first];

        seed = log_seed(journal->seed, part->name);
        rc = bytes_read(part->fd, 8 * at, &bytes, &size);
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
