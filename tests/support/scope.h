/*
 * What a test opens is closed at the end of its block, the last one first. Declare what a server
 * or a thread refers to before it. A test closes by hand only where that is part of its claim.
 */
#ifndef TESTS_SUPPORT_SCOPE_H
#define TESTS_SUPPORT_SCOPE_H

#include <rpcrt/call.h>

/* Before a variable: `close` gets its address. */
#define CLOSED_BY(close) __attribute__((cleanup(close), unused))

/* Declares `struct kind name`, and calls kind_open(&name, ...) now and kind_close(&name) at the
 * end. Each kind has a macro that says this: BED(bed, "tcp", NULL, NULL). */
#define OPEN(kind, ...) OPEN_AS(kind, kind##_open, kind##_close, __VA_ARGS__)

/* The same with any two functions. The arguments begin with the variable's name. */
#define OPEN_AS(kind, open, close, ...)                                        \
    CLOSED_BY(close) struct kind SCOPE_FIRST(__VA_ARGS__, -);                  \
    open(&__VA_ARGS__)
#define SCOPE_FIRST(first, ...) first

static inline void
scope_free_call(struct rpcrt_call **call)
{
    rpcrt_call_free(*call);
}

/* A call that `made` returns: CALL_OF(call, shop_call(&shop)). */
#define CALL_OF(name, made)                                                    \
    CLOSED_BY(scope_free_call) struct rpcrt_call *name = (made)

#endif
