/*
 * Limits the calls and streams of one client address (client_address.h), so
 * that one client can't shut out the others. Clients without such an address
 * have no limit.
 */
#ifndef SERVICES_COMMON_CLIENT_LIMITS_H
#define SERVICES_COMMON_CLIENT_LIMITS_H

#include <rpcrt/server.h>
#include <stdint.h>

/* Once this many streams without a token (health, reflection) are open in the
 * process, an address that holds half of them can't open more. */
#define COMMON_ANONYMOUS_STREAMS_THRESHOLD 512u

/* Add an interceptor that enforces COMMON_ANONYMOUS_STREAMS_THRESHOLD. Call
 * this after adding rpcrt_auth_server(). Returns the result of
 * rpcrt_server_add_interceptor(). */
enum rpcrt_code common_limit_anonymous_streams(struct rpcrt_server *server);

/* Add an interceptor that limits each address to `max` concurrent calls, with
 * or without a token, counted over all servers of the process. Returns the
 * result of rpcrt_server_add_interceptor(). */
enum rpcrt_code common_limit_client_calls(struct rpcrt_server *server,
                                          uint64_t max);

#endif
