/*
 * Opens a listener's sockets: one, or two for "localhost".
 */
#ifndef RPCRT_SERVER_LISTENING_LOCALHOST_H
#define RPCRT_SERVER_LISTENING_LOCALHOST_H

#include "server/server.h"

/* Listen on options->address, and fill in listener->address. For "localhost",
 * also listen on the other loopback address, and log a warning if that fails. */
enum rpcrt_code rpcrt__listener_open(struct rpcrt__listener *listener,
                                     struct rpcrt__listen_options *options,
                                     struct rpcrt__error *ret_error);

/* Stop other servers from touching this server's listeners. Call this before
 * the server's links are freed. */
void rpcrt__localhost_forget(struct rpcrt_server *server);

#endif
