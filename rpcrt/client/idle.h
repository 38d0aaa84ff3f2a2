/*
 * Closes a channel's connections when it has had no call for `idle_timeout_ms`, or
 * the machine has been suspended. The next call connects again. Hold the channel's
 * lock for all of these functions.
 */
#ifndef RPCRT_CLIENT_IDLE_H
#define RPCRT_CLIENT_IDLE_H

#include "client/channel.h"

/* Start the idle timeout of a new channel. */
void rpcrt__idle_begin(struct rpcrt_channel *channel);

/* Prepare for a new call: leave the idle state, and give up connections that have
 * been through a suspension. */
void rpcrt__idle_on_call(struct rpcrt_channel *channel);

/* Close the connections if the channel is idle or was suspended. Returns when to
 * check again. */
uint64_t rpcrt__idle_tick(struct rpcrt_channel *channel, uint64_t now_ns);

#endif
