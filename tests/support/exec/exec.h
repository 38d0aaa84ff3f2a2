/*
 * Cores that are programs, in any language: "exec:./raft.py" as the name of a core. Only raftsim
 * and the students' kvd are linked with this; kvs_core_find() finds them there.
 *
 *   process.c  starts a program, and exchanges lines with it
 *   lines.c    what the lines say
 *   answer.c   whether an answer makes sense, and the actions that follow from it
 *   log.c      the log that a program has written
 *   exec.c     events, and the table of core.h
 */
#ifndef TESTS_SUPPORT_EXEC_EXEC_H
#define TESTS_SUPPORT_EXEC_EXEC_H

#include <stdbool.h>
#include <stdint.h>

struct json_t;
struct kvs_core_ops;

/* The id of a member that programs know as "m2", or as "m2-1" if it has replaced that one. */
#define EXEC_ID(number, replaced)                                              \
    (UINT64_C(0x6d000000) + (uint64_t)(replaced) * 16 + (number))

bool exec_is_program(const struct kvs_core_ops *core);

/* Return whether a core's error message says that its program has violated safety. A member that
 * stops keeps only that message. */
bool exec_is_unsafe(const char *message);

/* Is shown each line that a member hears, then what it says. */
struct exec_observer {
    void (*hears)(void *arg, const char *name, const char *line);
    void (*says)(void *arg, const char *name, struct json_t *answer);
    void *arg;
};

/* NULL: nobody looks on. */
void exec_observe(const struct exec_observer *observer);

/* A process serves one member after another, as starting it takes longer than a simulated day.
 * End those that are idle. */
void exec_end_idle(void);

#endif
