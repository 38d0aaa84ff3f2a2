/*
 * What all parts of librpcrt-http need to work with librpcrt.
 */
#ifndef RPCRT_TRANSPORT_HTTP_LIBRARY_H
#define RPCRT_TRANSPORT_HTTP_LIBRARY_H

#include "transport/host.h"
#include <string.h>

/* librpcrt's functions for this library. Set before a server, a channel or an
 * exporter first uses it. */
extern const struct rpcrt__host *_Atomic http_host;

/* The status of a call that this library ends itself. The text stays the caller's. */
static inline struct rpcrt__status
http_own_status(enum rpcrt_code code, const char *text)
{
    return (struct rpcrt__status){.code = (uint8_t)code,
                                  .origin = RPCRT_ORIGIN_RUNTIME,
                                  .text = (const uint8_t *)text,
                                  .text_size = (uint32_t)strlen(text)};
}

#endif
