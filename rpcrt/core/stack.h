/*
 * The unused part of a thread's stack. It is still readable, so a dangling pointer to
 * the locals of a function that has returned would go unnoticed. It also keeps its pages.
 */
#ifndef RPCRT_CORE_STACK_H
#define RPCRT_CORE_STACK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A range of stack memory that no valid pointer can point into. It is empty if
 * `size` is 0. */
struct rpcrt__dead_stack {
    uintptr_t start;
    size_t size;
};

/* The empty range, for data whose pointers are all still live. */
extern const struct rpcrt__dead_stack rpcrt__no_dead_stack;

/* Return the range of this thread's stack below `frame`, up to 64 MiB, which
 * holds the locals of callees that have returned. Pass
 * __builtin_frame_address(0). The range is empty if the stack's bounds are
 * unknown, or `frame` is outside them, as on a coroutine's stack. */
struct rpcrt__dead_stack rpcrt__stack_below(const void *frame);

/* Return the pages of that range, below the caller's frame, to the system. */
void rpcrt__stack_trim(void);

#define RPCRT__STACK_UNKNOWN SIZE_MAX

/* Return the number of bytes by which the caller's stack can still grow, or
 * RPCRT__STACK_UNKNOWN, as on a coroutine's stack. */
size_t rpcrt__stack_room(void);

static inline bool
rpcrt__in_dead_stack(const struct rpcrt__dead_stack *dead_stack,
                     const void *pointer)
{
    return (uintptr_t)pointer - dead_stack->start < dead_stack->size;
}

#endif
