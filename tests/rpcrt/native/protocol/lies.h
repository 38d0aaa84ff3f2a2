/*
 * A server that answers calls of Echo with "tofu", or by what a test tells it.
 */
#ifndef TESTS_PROTOCOL_LIES_H
#define TESTS_PROTOCOL_LIES_H

#include "rpcrt/native/protocol/peer.h"

/* The reply, its size before it. */
#define REPLY "\6\0\0\0\x0a\4tofu"

/* A session, and the sequence number of the next answer. */
struct exchange {
    uint64_t session;
    uint64_t seq;
};

/* A script for a host. Its argument points to the answer to the next call, an
 * _Atomic(const struct draft *), which it sets to NULL: the truth. */
void lie_next(struct host *host, int fd);

/* Answer one message's first call, if there is one; false if the client has
 * left. A draft without frames has those of the truth. */
bool lie_answer(int fd, uint32_t request, const struct bytes *message,
                struct exchange *exchange, const struct draft *draft);

/* A call hears the truth; fails the test if not. `what` names the case. */
void expect_tofu(struct rpcrt_call *call, const char *what);

#endif
