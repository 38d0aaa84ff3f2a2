/*
 * Runs the program's connect_socket and prepare_socket, but never after
 * rpcrt_channel_free() has returned. The channel's threads may outlive that, if a
 * callback frees it.
 */
#ifndef RPCRT_CLIENT_CONNECTIONS_SUPPLIED_H
#define RPCRT_CLIENT_CONNECTIONS_SUPPLIED_H

#include "client/connections/connection.h"

/* Put wrappers in place of the program's functions in a connection's dial options. */
void rpcrt__supplied_wrap(struct rpcrt__connection *connection);

/* Wait until those functions have returned. The channel must be closing, which has
 * told them to stop. */
void rpcrt__supplied_wait(struct rpcrt_channel *channel);

#endif
