/*
 * Follows each file through the journal, by its inode: see watch.h.
 */
#define _GNU_SOURCE /* memmem() */
#include "tests/kv/syncs/watch.h"

#include "support/daemon.h"
#include "support/image.h"
#include "support/service_fixture.h"

#include <criterion/criterion.h>
#include <dirent.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* -- watching -------------------------------------------------------------- */

void
watch_open(struct watch *watch)
{
    image_folder_make(watch->folder);
    (void)snprintf(watch->journal, sizeof(watch->journal), "%s.journal",
                   watch->folder);
}

void
watch_close(struct watch *watch)
{
    (void)unlink(watch->journal);
    daemon_folder_remove(watch->folder);
}

const char *
watch_path(const struct watch *watch, const char *name)
{
    return fixture_path(watch->folder, name);
}

void
watch_include(const struct watch *watch, const char *fail)
{
    const char *library = getenv("DISK_LIBRARY");
    char path[PATH_MAX];

    cr_assert(library != NULL && realpath(library, path) != NULL,
              "DISK_LIBRARY names no library");
    daemon_file_write(watch->journal, "");
    cr_assert_eq(setenv("LD_PRELOAD", path, 1), 0);
    cr_assert_eq(setenv("ASAN_OPTIONS", "verify_asan_link_order=0", 1), 0);
    cr_assert_eq(setenv(DISK_FOLDER, watch->folder, 1), 0);
    cr_assert_eq(setenv(DISK_JOURNAL, watch->journal, 1), 0);
    cr_assert(fail == NULL || setenv(DISK_FAIL, fail, 1) == 0);
}

void
watch_exclude(void)
{
    (void)unsetenv("LD_PRELOAD");
    (void)unsetenv(DISK_FAIL);
}

size_t
watch_now(const struct watch *watch)
{
    struct stat status;

    cr_assert_eq(stat(watch->journal, &status), 0);
    return (size_t)status.st_size;
}

/* -- one file -------------------------------------------------------------- */

/* What the journal says of a file or folder, up to some moment. */
struct past {
    bool is_new;          /* the journal has its creation */
    bool is_allocated;    /* it has got space, which may still be unused */
    bool is_written;      /* the journal has a write; it lacks those of stdio */
    bool is_dirty;        /* a write awaits a sync */
    bool is_synced;       /* it had a sync, or a write that includes one */
    bool is_synced_whole; /* it had a sync, which covers older data too */
    uint64_t synced_size;
    uint64_t folder; /* that has got its name; 0: the name is older */
    bool is_name_dirty;
};

static void
past_add(struct past *past, struct disk_event event)
{
    if (event.kind == DISK_MKDIR || event.kind == DISK_CREATE) {
        *past = (struct past){.is_new = true};
    }
    if (event.kind <= DISK_RENAME) {
        past->folder = event.at;
        past->is_name_dirty = true;
    }
    if (event.kind == DISK_SYNC) {
        past->is_dirty = false;
        past->is_synced_whole = true;
        past->synced_size = event.at;
    }
    past->is_allocated |= event.kind == DISK_ALLOCATE;
    past->is_written |=
        event.kind == DISK_WRITE || event.kind == DISK_WRITE_SYNC;
    past->is_dirty |= event.kind == DISK_WRITE;
    past->is_synced |= event.kind == DISK_SYNC || event.kind == DISK_WRITE_SYNC;
}

static struct past
past_of(const struct journal *journal, uint64_t inode, size_t moment)
{
    struct past past = {.is_new = false};

    for (size_t i = 0; i < journal->n_events && journal->events[i] < moment;
         i++) {
        struct disk_event event = journal_event(journal, i);

        if (event.file == inode) {
            past_add(&past, event);
        } else if (event.kind == DISK_SYNC && event.file == past.folder) {
            past.is_name_dirty = false;
        }
    }
    return past;
}

static void
names_check(const struct journal *journal, const char *path, struct past past,
            size_t moment)
{
    for (unsigned level = 0; past.folder != 0; level++) {
        cr_expect_not(past.is_name_dirty,
                      "%s: the folder %u above it lacks a sync", path,
                      level + 1);
        past = past_of(journal, past.folder, moment);
    }
}

static void
data_check(const char *path, struct past past, const struct stat *status)
{
    cr_expect(past.is_synced && !past.is_dirty, "%s lacks a sync", path);
    cr_expect(past.is_written || !past.is_synced ||
                  past.synced_size == (uint64_t)status->st_size,
              "%s has grown since its sync", path);
}

void
watch_expect_file_synced(const struct watch *watch, const char *path,
                         size_t moment)
{
    struct stat status;
    struct past past;

    JOURNAL(journal, watch->journal);
    cr_assert_eq(stat(path, &status), 0, "%s is missing", path);
    past = past_of(&journal, status.st_ino, moment);
    cr_expect(past.is_new || past.is_synced_whole,
              "%s lacks a sync of its older data", path);
    data_check(path, past, &status);
    names_check(&journal, path, past, moment);
}

/* -- all files ------------------------------------------------------------- */

/* Check the files below `folder` that the programs have put data in. Returns
 * their number. */
static unsigned
folder_check(const struct journal *journal, const char *folder, size_t moment)
{
    DIR *dir = opendir(folder);
    const struct dirent *entry;
    unsigned n_files = 0;

    cr_assert_not_null(dir);
    while ((entry = readdir(dir)) != NULL) {
        char path[PATH_MAX];
        struct stat status;
        struct past past;

        (void)snprintf(path, sizeof(path), "%s/%s", folder, entry->d_name);
        cr_assert_eq(lstat(path, &status), 0);
        past = past_of(journal, status.st_ino, moment);
        if (entry->d_name[0] == '.' || strcmp(entry->d_name, "kvd.lock") == 0) {
            continue;
        }
        if (S_ISDIR(status.st_mode)) {
            n_files += folder_check(journal, path, moment);
        } else if (past.is_written ||
                   (past.is_new && !past.is_allocated && status.st_size > 0 &&
                    moment == WATCH_END)) {
            past.is_dirty &=
                moment == WATCH_END || strcmp(entry->d_name, "data.mdb") != 0;
            data_check(path, past, &status);
            names_check(journal, path, past, moment);
            n_files++;
        }
    }
    (void)closedir(dir);
    return n_files;
}

static const uint8_t *
bytes_of(const struct journal *journal, size_t i)
{
    return journal->bytes + journal->events[i] + sizeof(struct disk_event);
}

void
watch_expect_synced(const struct watch *watch, size_t moment)
{
    JOURNAL(journal, watch->journal);
    for (size_t i = 0; i < journal.n_events && journal.events[i] < moment;
         i++) {
        struct disk_event event = journal_event(&journal, i);

        if (event.kind == DISK_RENAME) {
            struct past past = past_of(&journal, event.file, journal.events[i]);

            cr_expect(!past.is_new || (past.is_synced && !past.is_dirty),
                      "%.*s gets its name before its sync", (int)event.size,
                      (const char *)bytes_of(&journal, i));
        }
    }
    cr_expect_gt(folder_check(&journal, watch->folder, moment), 0,
                 "no file was written");
}

size_t
watch_first_write(const struct watch *watch, const char *text)
{
    JOURNAL(journal, watch->journal);
    for (size_t i = 0; i < journal.n_events; i++) {
        struct disk_event event = journal_event(&journal, i);

        if (event.kind > DISK_RENAME &&
            memmem(bytes_of(&journal, i), event.size, text, strlen(text)) !=
                NULL) {
            return journal.events[i];
        }
    }
    cr_assert_fail("'%s' was never written", text);
    return 0;
}

bool
watch_has_failed(const struct watch *watch)
{
    JOURNAL(journal, watch->journal);
    for (size_t i = 0; i < journal.n_events; i++) {
        if (journal_event(&journal, i).kind >= DISK_FAILED) {
            return true;
        }
    }
    return false;
}
