/*
 * A library for LD_PRELOAD that makes calls of the C library fail, for
 * tests/torture. fault.c decides which call fails; memory.c and system.c wrap
 * the functions. They pass each call on to the next library, so disk.so or
 * LeakSanitizer can be loaded behind this one.
 */
#ifndef TESTS_SUPPORT_PRELOAD_FAULT_H
#define TESTS_SUPPORT_PRELOAD_FAULT_H

#include <stdbool.h>
#include <stdint.h>

#define EXPORTED __attribute__((visibility("default")))

/* Declare `next`, the function that the wrapper `name` hides. */
#define NEXT(name)                                                             \
    static __typeof__(name) *_Atomic next;                                     \
    if (next == NULL) {                                                        \
        next = __extension__(__typeof__(name) *) fault_next(#name);            \
    }

/* Keep the order of KINDS in tests/torture/faults.py. */
enum kind {
    MALLOC,
    TLS_MALLOC,
    MMAP,
    THREAD,
    SOCKET,
    ACCEPT,
    CONNECT,
    LISTEN,
    EPOLL_ADD,
    NEW_FD,
    OPEN,
    FILE_READ,
    FILE_WRITE,
    SYNC,
    RENAME,
    RESERVE,
    NAME,
    SEND,
    RECV,
    WAIT
};

/* Return whether calls of this kind are being recorded or may fail. */
bool fault_watches(enum kind kind);

/* Count a call. Return true, with errno set, if it has to fail. */
bool fault_strikes(enum kind kind);

bool fault_has_struck(void);

/* Return whether the fault is a short transfer rather than an error. */
bool fault_is_short(void);

/* Note that this thread has closed a descriptor, which its next accept() can
 * use even while there are no others. */
void fault_note_close(void);

/* Return the path of the library that contains `code`, or "" for the program. */
const char *fault_module(void *code, uintptr_t *ret_offset);

void *fault_next(const char *name);

#endif
