#include "net/warn.h"

#include "core/alloc.h"
#include "core/thread.h"
#include <poll.h>
#include <stdio.h>

/* Print a message, unless that would block. Returns true if it was printed. */
static bool
try_print(const char *text)
{
    struct pollfd out = {.events = POLLOUT};
    bool has_room;

    if (ftrylockfile(stderr) != 0) {
        return false;
    }
    out.fd = fileno(stderr);
    has_room = out.fd < 0 || poll(&out, 1, 0) != 0;
    if (has_room) {
        rpcrt__report_misuse(text);
    }
    funlockfile(stderr);
    return has_room;
}

static void *
print_and_free(void *text)
{
    rpcrt__thread_name("rpcrt:log");
    rpcrt__report_misuse(text);
    rpcrt__free(text);
    return NULL;
}

void
rpcrt__warn(const char *text)
{
    pthread_t thread;
    char *copy;

    if (try_print(text)) {
        return;
    }
    copy = rpcrt__strdup(text);
    if (copy != NULL && rpcrt__thread_start(&thread, print_and_free, copy,
                                            RPCRT__THREAD_MANAGED)) {
        (void)pthread_detach(thread);
    } else {
        rpcrt__free(copy);
        rpcrt__report_misuse(text);
    }
}
