/*
 * Finds a handler's own mistakes.
 */
#ifndef RPCRT_SERVER_CALLS_MISTAKES_H
#define RPCRT_SERVER_CALLS_MISTAKES_H

#include "core/stack.h"
#include "server/server.h"

/* Return INTERNAL, with the field in ctx->result, if the reply points into a leftover
 * that was released (core/leftover.h), or into a message that x_receive() has
 * discarded. It finds only messages that fit into the arena's first block, and that
 * no later one has overwritten. */
enum rpcrt_code
rpcrt__check_borrowed(struct rpcrt_ctx *ctx,
                      const struct rpcrt__dead_stack *dead_stack);

/* Report a second reply, and let the server's contexts rest from now on. `served` may be
 * NULL. */
void rpcrt__warn_of_second_reply(struct rpcrt_server *server,
                                 struct rpcrt__served *served);

#endif
