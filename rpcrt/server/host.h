/*
 * What librpcrt offers to a transport library's servers, beside core/host.h.
 */
#ifndef RPCRT_SERVER_HOST_H
#define RPCRT_SERVER_HOST_H

#include "core/host.h"
#include "server/link.h"
#include "tls/handshakes.h"

struct rpcrt__json_steps;
struct rpcrt_server;

/* The result of rpcrt_transport_server_host(): the functions that only servers
 * need. */
struct rpcrt__server_host {
    /* Add a transport to a server, and find its context; see server/listening/port.c.
     * It must suit rpcrt__server_protocols.added, which may extend the table. */
    enum rpcrt_code (*port_add)(struct rpcrt_server *server,
                                const struct rpcrt__server_transport *transport,
                                void *context, struct rpcrt__error *ret_error);
    void *(*port_context)(const struct rpcrt_server *server,
                          const struct rpcrt__server_transport *transport);
    /* The server's TLS handshake queue; see tls/handshakes.h. */
    void (*handshakes_add)(struct rpcrt__handshakes *queue,
                           struct rpcrt__handshaker *handshaker, int fd);
    enum rpcrt__shed (*handshakes_shed)(struct rpcrt__handshakes *queue);
    /* Read the delay in error details; see wire/protobuf/details.h. */
    bool (*retry_info_decode)(const uint8_t *status, size_t status_size,
                              uint64_t *ret_delay_ms);
    /* The JSON conversion functions; see wire/schema/transcoder.h. */
    const struct rpcrt__json_steps *json;
};

#endif
