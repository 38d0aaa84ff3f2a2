/*
 * The journal of a disk: what a process did to the files of one folder, in
 * order, as disk.c writes it down. Each event is a struct disk_event with its
 * bytes behind it. Files and folders are told by their inodes.
 */
#ifndef TESTS_SUPPORT_PRELOAD_JOURNAL_H
#define TESTS_SUPPORT_PRELOAD_JOURNAL_H

#include <stdint.h>

/* The environment of a process that is watched. */
#define DISK_FOLDER "DISK_FOLDER"   /* absolute; only what is below it counts */
#define DISK_JOURNAL "DISK_JOURNAL" /* the file for the journal, grown */
#define DISK_FAIL "DISK_FAIL"       /* "N ERRNO": let the Nth operation fail */

enum disk_event_kind {
    DISK_MKDIR,      /* a new folder; bytes: its path below the watched one */
    DISK_CREATE,     /* the same for a file */
    DISK_RENAME,     /* bytes: its new path, which may have been another's */
    DISK_WRITE,      /* bytes: the data */
    DISK_WRITE_SYNC, /* as above, and it was on the disk when it returned */
    DISK_TRUNCATE,   /* the file has the size `at` */
    DISK_ALLOCATE,   /* the file has the size `at` or more */
    DISK_SYNC, /* all that was done to the file, whose size is `at`, or the folder's names */
    DISK_FAILED,     /* an operation failed, as it was told to */
    DISK_SYNC_FAILED /* ... and what was not synced yet never will be */
};

struct disk_event {
    uint32_t kind;
    uint32_t size; /* of the bytes that follow */
    uint64_t file;
    uint64_t at; /* offset or size; of a new name: the folder that has it */
};

#endif
