/*
 * A client that can ask any member of a group, and goes to the next one when
 * one does not answer. For one thread at a time.
 */
#ifndef TESTS_SUPPORT_ROAMER_H
#define TESTS_SUPPORT_ROAMER_H

#include "support/group.h"

#include <rpcrt/rpcrt.h>

struct roamer {
    unsigned n_members;
    unsigned member; /* that it asks */
    struct rpcrt_channel *channels[GROUP_MEMBERS_MAX];
    struct rpcrt_call *calls[GROUP_MEMBERS_MAX];
};

/* Its calls take two seconds at the most. */
void roamer_open(struct roamer *roamer, const struct group *group,
                 unsigned member);
void roamer_close(struct roamer *roamer);
#define ROAMER(...) OPEN(roamer, __VA_ARGS__)

/* To the member that it asks now. */
struct rpcrt_call *roamer_call(const struct roamer *roamer);

/* Ask the next one, after a moment. */
void roamer_move(struct roamer *roamer);

#endif
