/*
 * Tells u8"x" from a buffer, for the macros of <rpcrt/build.h> and <rpcrt/test.h>. Don't use
 * this name in a program.
 */
#ifndef RPCRT__IS_LITERAL

/* In __builtin_constant_p(), clang takes no format for a literal, and warns of it. */
#ifdef __clang__
#define RPCRT__IS_LITERAL(x)                                                   \
    _Pragma("clang diagnostic push")                                           \
    _Pragma("clang diagnostic ignored \"-Wformat-nonliteral\"")                \
    _Pragma("clang diagnostic ignored \"-Wformat-security\"")                  \
    __builtin_constant_p(x) _Pragma("clang diagnostic pop")
#else
#define RPCRT__IS_LITERAL(x) __builtin_constant_p(x)
#endif

#endif
