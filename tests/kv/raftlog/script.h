/*
 * What a member does to its log, step by step and always the same; a process of
 * its own does it on a watched disk (support/preload/), and notes which steps
 * were told to be on the disk. Afterwards anybody can say what a log must have.
 */
#ifndef TESTS_RAFTLOG_SCRIPT_H
#define TESTS_RAFTLOG_SCRIPT_H

#include "support/trial.h"
#include "tests/kv/raftlog/owner.h"

#define SCRIPT_STEPS 300u
#define SCRIPT_ENTRIES_MAX 4096u

/* Shared with the process by a file. */
struct script_notes {
    uint64_t member;
    uint32_t n_begun;
    /* The size of the journal when a step was known to be on the disk; 0: it
     * never was. Steps are kept in order. */
    uint64_t kept[SCRIPT_STEPS + 1];
};

struct script {
    char folder[64];
    char disk[80]; /* the watched folder; the log is in "log" below it */
    char journal[96];
    struct script_notes *notes;
};

void script_init(struct script *script);
void script_fini(struct script *script);
#define SCRIPT(...) OPEN_AS(script, script_init, script_fini, __VA_ARGS__)

/* Run the steps in a new process; `fail` is for journal.h, or NULL. */
void script_run(struct script *script, const char *fail);

/* How many steps were kept when the journal had a size. */
unsigned script_kept(const struct script *script, uint64_t journal_size);

/* Judge a folder like `disk`: its log has at least so many steps, those in
 * order, and can be used. The folder is removed. */
enum trial_end script_judge(const struct script *script, const char *disk,
                            unsigned n_kept, char ret_text[TRIAL_TEXT_SIZE]);

#endif
