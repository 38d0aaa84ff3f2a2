/*
 * Exports the inline functions of calls, contexts and servers, because other languages
 * need a symbol. C programs keep their inline copies. The symbols are weak, because a
 * binding's own C file may export the same names, and link the static library.
 */
#define RPCRT_NO_INLINE /* the wrappers' names belong to abi_compat.c */
#include <rpcrt/api.h>

#undef RPCRT_INLINE
#define RPCRT_INLINE RPCRT_API __attribute__((weak))
#pragma GCC diagnostic ignored "-Wmissing-prototypes"
#pragma GCC diagnostic ignored "-Wmissing-declarations"

#include <rpcrt/server.h>
#include <rpcrt/stream.h>
