/*
 * Closes a channel's connections when it has had no call for `idle_timeout_ms`, or
 * the machine has been suspended. The next call connects again. Hold the channel's
 * lock for all of these functions.
 */
#ifndef RPCRT_CLIENT_BALANCING_IDLE_H
#define RPCRT_CLIENT_BALANCING_IDLE_H

#include "client/channel.h"

/* Start the idle timeout of a new channel. */
void rpcrt__idle_begin(struct rpcrt_channel *channel);

/* Prepare for a new call: leave the idle state, and give up connections that have
 * been through a suspension or a freeze. */
void rpcrt__idle_on_call(struct rpcrt_channel *channel, uint64_t now_ns);

/* Give up the connections if the process has been frozen. The timer must call this
 * before it resets channel->wake_ns. */
void rpcrt__idle_check_freeze(struct rpcrt_channel *channel, uint64_t now_ns);

/* Close the connections if the channel is idle or was suspended. Returns when to
 * check again. */
uint64_t rpcrt__idle_tick(struct rpcrt_channel *channel, uint64_t now_ns);

#endif
