/*
 * The internal interface between librpcrt and its transport libraries, such as
 * librpcrt-http. It is only for rpcrt's own libraries: don't use it in
 * programs.
 */
#ifndef RPCRT_TRANSPORT_H
#define RPCRT_TRANSPORT_H

#include <rpcrt/api.h>
#include <stdbool.h>

RPCRT_BEGIN_DECLS

/** Return librpcrt's interface for transport libraries. NULL if the versions
 * differ. */
RPCRT_API const void *rpcrt_transport_host(unsigned version);

/** Return the part of that interface that only servers need. NULL if the
 * versions differ. */
RPCRT_API const void *rpcrt_transport_server_host(unsigned version);

/** Register a transport for channels, permanently. False if the versions
 * differ. */
RPCRT_API bool rpcrt_transport_add_client(const void *transport,
                                          unsigned version);

/** The entry point that librpcrt calls after loading librpcrt-http. It returns
 * the HTTP transport, or NULL if the versions differ. */
typedef const void *rpcrt_http_attach_fn(const void *host, unsigned version);
RPCRT_API rpcrt_http_attach_fn rpcrt_http_attach;

/** Return OpenSSL as an engine for tls+tcp://. NULL if `host` is from another
 * version or copy of librpcrt. A build with HTTPS=no lacks this function. */
RPCRT_API const void *rpcrt_http_tls_engine(const void *host);

RPCRT_END_DECLS

#endif
