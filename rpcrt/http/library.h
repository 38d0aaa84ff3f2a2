/*
 * The access to librpcrt that all parts of librpcrt-http share.
 */
#ifndef RPCRT_HTTP_LIBRARY_H
#define RPCRT_HTTP_LIBRARY_H

#include "client/link.h"
#include "http/runtime/server_link.h"
#include "server/host.h"
#include <string.h>

/* The table of librpcrt's functions for this library. It is set before a
 * server, channel or exporter first uses it. */
extern const struct rpcrt__host *_Atomic http_host;
/* The functions for servers. rpcrt_http_enable() sets it, after `http_host`. */
extern const struct rpcrt__server_host *_Atomic http_server_host;

/* Build the status for a call that this library ends itself. The status points
 * to `text`, without copying it. */
static inline struct rpcrt__status
http_own_status(enum rpcrt_code code, const char *text)
{
    return (struct rpcrt__status){.code = (uint8_t)code,
                                  .origin = RPCRT_ORIGIN_RUNTIME,
                                  .text = (const uint8_t *)text,
                                  .text_size = (uint32_t)strlen(text)};
}

#endif
