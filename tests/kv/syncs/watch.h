/*
 * Watches what programs do to the files below a folder, through the journal of
 * support/preload/disk.c, and checks that a power cut would lose none of it.
 */
#ifndef TESTS_SYNCS_WATCH_H
#define TESTS_SYNCS_WATCH_H

#include "support/scope.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct watch {
    char folder[64];
    char journal[96];
};

/* Watch a new, empty folder. */
void watch_open(struct watch *watch);
void watch_close(struct watch *watch);
#define WATCH(...) OPEN(watch, __VA_ARGS__)

/* Return the path of `name` in the folder. The eight latest paths are valid. */
const char *watch_path(const struct watch *watch, const char *name);

/* Start a new journal, for the programs that start before watch_exclude().
 * `fail` is NULL, or a DISK_FAIL of journal.h. */
void watch_include(const struct watch *watch, const char *fail);
void watch_exclude(void);

/* Return the present moment of the journal. */
size_t watch_now(const struct watch *watch);

/* The moment after the programs have ended in good order. */
#define WATCH_END SIZE_MAX

/* The functions below read the journal, so its programs must have ended. */

/*
 * Check that at `moment`:
 *  - each file had been synced before it was renamed;
 *  - each file's data was synced, as was its name and those of its folders.
 * Before WATCH_END, data.mdb may have had a checkpoint under way.
 */
void watch_expect_synced(const struct watch *watch, size_t moment);

/* Check the same for one file, including the data that it had before they started. */
void watch_expect_file_synced(const struct watch *watch, const char *path,
                              size_t moment);

/* Return the moment before the first write of `text` to a file. The test fails if
 * there is none. */
size_t watch_first_write(const struct watch *watch, const char *text);

/* Return true if an operation has failed. */
bool watch_has_failed(const struct watch *watch);

#endif
