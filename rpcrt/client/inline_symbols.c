/*
 * Exports the inline functions of calls, contexts and servers, because other languages
 * need a symbol. C programs keep their inline copies.
 */
#define RPCRT_NO_INLINE /* the wrappers' names belong to abi_compat.c */
#include <rpcrt/api.h>

#undef RPCRT_INLINE
#define RPCRT_INLINE RPCRT_API
#pragma GCC diagnostic ignored "-Wmissing-prototypes"
#pragma GCC diagnostic ignored "-Wmissing-declarations"

#include <rpcrt/server.h>
#include <rpcrt/stream.h>
