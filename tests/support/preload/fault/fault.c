/*
 * Decides which call fails. FAULT_CONTROL names a file that holds a `struct
 * control`. tests/torture/faults.py maps the same file, so it can start and end
 * a fault while the program runs.
 *
 * A site is a hash of the six innermost stack frames outside the system's
 * libraries. Unlike a global count, "the second malloc() at this site" doesn't
 * depend on what other threads do meanwhile.
 */
#define _GNU_SOURCE
#include "support/preload/fault/fault.h"

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <link.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>
#include <unwind.h>

enum mode { OFF, RECORD, FAIL };

#define SHORT 0 /* in place of an errno: transfer half of the bytes */
#define N_SITES 8192
#define SITE_DEPTH 6
#define FRAME_SIZE 34
#define TRACE_SIZE 1024

struct control {
    _Atomic uint32_t mode;
    uint32_t kind, error;
    uint32_t lasting_ms; /* how long all later calls of the kind fail too */
    uint64_t site, nth;
    _Atomic uint64_t seen, struck, until_ms;
    char fault_trace[TRACE_SIZE], crash_trace[TRACE_SIZE];
    struct site {
        _Atomic uint64_t hash;
        uint32_t kind;
        _Atomic uint32_t count;
        char trace[240];
    } sites[N_SITES];
};

struct walk {
    uint64_t hash;
    int frames_left;
    bool with_system;
    char *text;
    size_t room;
};

static struct control *control;
/* Use the TLS model that never allocates. */
#define PER_THREAD _Thread_local __attribute__((tls_model("initial-exec")))
static PER_THREAD bool inside; /* our own calls never fail */
static PER_THREAD bool has_closed;

const char *
fault_module(void *code, uintptr_t *ret_offset)
{
    struct dl_find_object found;

    if (_dl_find_object(code, &found) != 0) {
        *ret_offset = 0;
        return "/lib/unknown";
    }
    *ret_offset = (uintptr_t)code - found.dlfo_link_map->l_addr;
    return found.dlfo_link_map->l_name;
}

static _Unwind_Reason_Code
on_frame(struct _Unwind_Context *frame, void *arg)
{
    struct walk *walk = arg;
    uintptr_t offset;
    const char *path = fault_module((char *)_Unwind_GetIP(frame) - 1, &offset);
    const char *name =
        strrchr(path, '/') != NULL ? strrchr(path, '/') + 1 : "main";
    bool system = strstr(name, "rpcrt") == NULL && *path != '\0';

    if (strcmp(name, "fault.so") == 0 || (system && !walk->with_system)) {
        return _URC_NO_REASON;
    }
    walk->hash = (walk->hash ^ offset) * 0x100000001b3u;
    if (walk->room > FRAME_SIZE) {
        int n = snprintf(walk->text, walk->room, "%.24s+%x ", name,
                         (unsigned)offset);

        walk->text += n;
        walk->room -= (size_t)n;
    }
    return --walk->frames_left > 0 ? _URC_NO_REASON : _URC_END_OF_STACK;
}

static uint64_t
site_of(enum kind kind, char *text, size_t room)
{
    struct walk walk = {kind + 1u, SITE_DEPTH, false, NULL, room};

    walk.text = text;
    _Unwind_Backtrace(on_frame, &walk);
    return walk.hash;
}

static void
trace_to(char *text)
{
    struct walk walk = {0, 40, true, NULL, TRACE_SIZE};

    walk.text = text;
    _Unwind_Backtrace(on_frame, &walk);
}

static void
record(enum kind kind)
{
    uint64_t hash = site_of(kind, NULL, 0);

    for (size_t i = 0; i < N_SITES; i++) {
        struct site *site = &control->sites[(hash + i) % N_SITES];
        uint64_t old = 0;

        if (atomic_compare_exchange_strong(&site->hash, &old, hash)) {
            site->kind = kind;
            site_of(kind, site->trace, sizeof(site->trace));
        } else if (old != hash) {
            continue;
        }
        site->count++;
        return;
    }
}

static uint64_t
now_ms(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

bool
fault_watches(enum kind kind)
{
    return control != NULL && !inside &&
           (control->mode == RECORD ||
            (control->mode == FAIL && control->kind == kind));
}

bool
fault_strikes(enum kind kind)
{
    int saved = errno;
    bool hit = false;

    if (!fault_watches(kind)) {
        return false;
    }
    inside = true;
    if (control->mode == RECORD) {
        record(kind);
    } else if (control->struck > 0) {
        hit = now_ms() < control->until_ms && !(kind == ACCEPT && has_closed);
    } else if (site_of(kind, NULL, 0) == control->site &&
               ++control->seen == control->nth) {
        trace_to(control->fault_trace);
        control->until_ms =
            control->lasting_ms > 0 ? now_ms() + control->lasting_ms : 0;
        hit = true;
    }
    control->struck += hit;
    has_closed = false;
    inside = false;
    errno = hit && control->error != SHORT ? (int)control->error : saved;
    return hit;
}

bool
fault_has_struck(void)
{
    return control != NULL && control->struck > 0;
}

bool
fault_is_short(void)
{
    return control->error == SHORT;
}

void
fault_note_close(void)
{
    has_closed = true;
}

void *
fault_next(const char *name)
{
    bool was_inside = inside;
    void *function;

    /* Look up free() first: after a failed dlsym(), the next one calls it.
     * start() is too late, because libstdc++'s constructor allocates. */
    if (strcmp(name, "free") != 0) {
        free(NULL);
    }
    inside = true;
    function = dlsym(RTLD_NEXT, name);
    inside = was_inside;
    return function;
}

/* Spare this function's allocations: LeakSanitizer calls it in each new thread,
 * and aborts if it fails. */
EXPORTED int
pthread_getattr_np(pthread_t thread, pthread_attr_t *ret_attributes)
{
    int error;

    NEXT(pthread_getattr_np)
    inside = true;
    error = next(thread, ret_attributes);
    inside = false;
    return error;
}

static void
on_crash(int number)
{
    inside = true;
    trace_to(control->crash_trace);
    raise(number);
}

__attribute__((constructor)) static void
start(void)
{
    static const int fatal[] = {SIGSEGV, SIGBUS, SIGABRT, SIGFPE, SIGILL};
    struct sigaction action = {.sa_handler = on_crash,
                               .sa_flags = (int)SA_RESETHAND};
    const char *path = getenv("FAULT_CONTROL");
    int fd;

    /* Make a preloaded LeakSanitizer initialise itself. */
    free(malloc(1));
    fd = path != NULL ? open(path, O_RDWR) : -1;
    if (fd >= 0) {
        void *map = mmap(NULL, sizeof(*control), PROT_READ | PROT_WRITE,
                         MAP_SHARED, fd, 0);

        close(fd);
        /* Spare the children, such as protoc-gen-c. */
        unsetenv("FAULT_CONTROL");
        unsetenv("LD_PRELOAD");
        for (size_t i = 0; i < sizeof(fatal) / sizeof(*fatal); i++) {
            sigaction(fatal[i], &action, NULL);
        }
        control = map != MAP_FAILED ? map : NULL;
    }
}
