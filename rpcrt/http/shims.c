/*
 * Forwarders to the librpcrt functions that have global state, such as the
 * allocator and the thread count, and so can't be duplicated in this library.
 * Programs that link librpcrt's objects directly leave this file out.
 */
#include "core/alloc.h"
#include "core/stack.h"
#include "core/thread.h"
#include "http/library.h"

void *
rpcrt__alloc(size_t size)
{
    return http_host->alloc(size);
}

void *
rpcrt__calloc(size_t n, size_t size)
{
    return http_host->calloc(n, size);
}

char *
rpcrt__strdup(const char *text)
{
    size_t size = strlen(text) + 1;
    char *copy = rpcrt__alloc(size);

    if (copy != NULL) {
        memcpy(copy, text, size);
    }
    return copy;
}

void
rpcrt__free(void *block)
{
    http_host->free(block);
}

void *
rpcrt__alloc_large(size_t size)
{
    return http_host->alloc_large(size);
}

void
rpcrt__free_large(void *block, size_t size)
{
    http_host->free_large(block, size);
}

bool
rpcrt__thread_start(pthread_t *ret_thread, void *(*run)(void *arg), void *arg,
                    enum rpcrt__thread_kind kind)
{
    return http_host->thread_start(ret_thread, run, arg, kind);
}

enum rpcrt_code
rpcrt__last_error_set(const struct rpcrt__error *error)
{
    return http_host->last_error_set(error);
}

/* core/stack.c has thread-local variables, which this library can't have. So its decoder
 * keeps to RPCRT_MESSAGE_DEPTH_MAX, as the messages of calls do anyway. */
size_t
rpcrt__stack_room(void)
{
    return RPCRT__STACK_UNKNOWN;
}
