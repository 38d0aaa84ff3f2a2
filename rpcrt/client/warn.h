/*
 * Warnings about channel settings that have no effect.
 */
#ifndef RPCRT_CLIENT_WARN_H
#define RPCRT_CLIENT_WARN_H

#include <rpcrt/api.h>

/* Print a warning on stderr, unless this process has already printed the same
 * one, or 32 others. Any thread may call this, under any lock. */
void rpcrt__warn_once(const char *format, ...) RPCRT_PRINTF(1, 2);

#endif
