/*
 * Finds the IP address of the client that makes a call, even behind trusted
 * proxies. Logs and per-address limits use this address.
 */
#ifndef SERVICES_COMMON_CLIENT_ADDRESS_H
#define SERVICES_COMMON_CLIENT_ADDRESS_H

#include "common/error.h"
#include "common/flags.h"
#include "common/log.h"

#include <netinet/in.h>
#include <rpcrt/ctx.h>
#include <rpcrt/server.h>

#define COMMON_CLIENT_SIZE INET6_ADDRSTRLEN

/* Set the trusted proxies for the whole process. Each is an address,
 * "127.0.0.1", or a network, "10.0.0.0/8". Returns INVALID_ARGUMENT, naming the
 * entry, if one is malformed or there are too many. */
enum rpcrt_code common_proxies_set(const struct rpcrt__flag_list *list,
                                   struct common_error *ret_error);

/*
 * Write the address of the call's client, such as "10.0.0.7". For IPv6 this is
 * the /64 network, because each customer has a whole network. The result is ""
 * if the peer is on the loopback interface or has no IP address, since that
 * doesn't distinguish clients.
 *
 * For a client behind a trusted HTTP proxy, use the address that the proxy
 * added to X-Forwarded-For or Forwarded. Entries that the client could have
 * written are ignored.
 */
void common_client_address(const struct rpcrt_ctx *ctx,
                           char ret_address[COMMON_CLIENT_SIZE]);

/* Write the result of common_client_address() if there are trusted proxies and
 * the call has a forwarding header. Otherwise write "", since the log line
 * already shows the peer. */
void common_client_forwarded(const struct rpcrt_ctx *ctx,
                             char ret_address[COMMON_CLIENT_SIZE]);

/* Add an interceptor that warns once if a proxy forwards calls but isn't
 * trusted, because all its clients then share one address. Returns the result
 * of rpcrt_server_add_interceptor(). */
enum rpcrt_code common_proxies_watch(struct common_log *log,
                                     struct rpcrt_server *server);

/* -- the steps of common_client_address() ---------------------------------- */

struct common_forwarded {
    unsigned n_headers;
    /* The last forwarded address that isn't a trusted proxy; "" if there is
     * none, or if that entry is malformed. */
    char last[COMMON_CLIENT_SIZE];
};

/* Parse one header's `value` into `forwarded`. Call this for each header in
 * order. `named` selects the syntax of Forwarded instead of X-Forwarded-For. */
void common_forwarded_read(struct common_forwarded *forwarded, bool named,
                           const char *value);

/* Choose the client's address from the call's `peer`, such as
 * "http://127.0.0.1:40312", and the parsed X-Forwarded-For (`plain`) and
 * Forwarded (`named`) headers. */
void common_client_find(const char *peer, const struct common_forwarded *plain,
                        const struct common_forwarded *named,
                        char ret_address[COMMON_CLIENT_SIZE]);

#endif
