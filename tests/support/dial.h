/*
 * A call on a channel of its own, for a test that has only an address.
 */
#ifndef TESTS_SUPPORT_DIAL_H
#define TESTS_SUPPORT_DIAL_H

#include "support/scope.h"

#include <criterion/criterion.h>
#include <rpcrt/rpcrt.h>

struct dial {
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;
};

static inline void
dial_open(struct dial *dial, const char *address,
          const struct rpcrt_channel_options *options, uint32_t timeout_ms)
{
    cr_assert_eq(rpcrt_channel_new(address, options, &dial->channel), RPCRT_OK,
                 "%s", rpcrt_last_error());
    cr_assert_eq(rpcrt_call_new(dial->channel, timeout_ms, &dial->call),
                 RPCRT_OK);
}

static inline void
dial_close(struct dial *dial)
{
    rpcrt_call_free(dial->call);
    rpcrt_channel_free(dial->channel);
}

/* Both are freed at the end of the block: DIAL(call, address, NULL, 5000). */
#define DIAL(name, ...)                                                        \
    OPEN(dial, name##_dial, __VA_ARGS__);                                      \
    struct rpcrt_call *name = name##_dial.call

#endif
