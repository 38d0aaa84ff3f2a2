/*
 * Chooses the protocol and the transport for an address. client/protocol.h and
 * client/link.h define their interfaces, and rpcrt/protocols.c lists the schemes.
 */
#ifndef RPCRT_CLIENT_CONNECTIONS_TRANSPORT_H
#define RPCRT_CLIENT_CONNECTIONS_TRANSPORT_H

#include "client/link.h"
#include "client/protocol.h"

/* List the transports that may need certificates for a channel's address.
 * `ret_list` must be all NULL. Returns OK or RESOURCE_EXHAUSTED. */
enum rpcrt_code rpcrt__transports_secure(
    const char *address, struct rpcrt__error *ret_error,
    const struct rpcrt__client_transport *ret_list[RPCRT__TRANSPORTS]);

/* Return the protocol for a server's address. */
const struct rpcrt__client_protocol *
rpcrt__client_protocol_of(const char *address);

/* Find the transport for an address by its scheme. Returns INVALID_ARGUMENT if
 * that transport's library isn't installed, or RESOURCE_EXHAUSTED. */
enum rpcrt_code
rpcrt__transport_find(const char *address, struct rpcrt__error *ret_error,
                      const struct rpcrt__client_transport **ret_transport);

/* Return true if an address, or any address in a list, has a protocol with
 * `needs_shared_threads`. */
bool rpcrt__address_needs_shared_threads(const char *address);

/* Return true if a server's address has a TLS scheme. */
bool rpcrt__address_is_tls(const char *address);

#endif
