/*
 * Exports the inline functions of http.h, as client/inline_symbols.c does for librpcrt.
 */
#define RPCRT_NO_INLINE
#include <rpcrt/server.h> /* first, because librpcrt has its functions */

#undef RPCRT_INLINE
#define RPCRT_INLINE RPCRT_API __attribute__((weak))
#pragma GCC diagnostic ignored "-Wmissing-prototypes"
#pragma GCC diagnostic ignored "-Wmissing-declarations"

#include <rpcrt/http.h>
