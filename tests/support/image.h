/*
 * What a crash may leave of a folder, worked out from the journal of its disk
 * (support/preload/journal.h). Everything that was synced is there. Of what
 * was not, any part is: pages of 4096 bytes, torn between sectors of 512, and
 * names of files.
 */
#ifndef TESTS_SUPPORT_IMAGE_H
#define TESTS_SUPPORT_IMAGE_H

#include "support/preload/journal.h"
#include "support/scope.h"

#include <stdbool.h>
#include <stddef.h>

struct journal {
    uint8_t *bytes;
    size_t size;
    size_t *events; /* where they begin */
    size_t n_events;
    bool syncs_nothing; /* as if the disk had only said that it did */
};

void journal_read(struct journal *journal, const char *path);
void journal_free(struct journal *journal);
#define JOURNAL(...) OPEN_AS(journal, journal_read, journal_free, __VA_ARGS__)

struct disk_event journal_event(const struct journal *journal, size_t n);

/* A new folder where nothing waits for a disk: a journal tells what is synced.
 */
void image_folder_make(char ret_folder[64]);

/* Make an image in an empty folder. The first n events had ended when the power
 * went, the next one was under way; chance is random()'s. */
void image_write(const struct journal *journal, size_t n, const char *folder);

/* As if nothing was lost: what the files had after n events. */
void image_write_all(const struct journal *journal, size_t n,
                     const char *folder);

/* Whether two files have the same bytes. */
bool image_files_equal(const char *a, const char *b);

#endif
