/*
 * Which adopted sockets may wait for a call without a time limit.
 */
#ifndef RPCRT_NET_PATIENCE_H
#define RPCRT_NET_PATIENCE_H

#include <stdatomic.h>

struct rpcrt__patience {
    bool with_unix;
    bool with_all;
    unsigned max; /* of a native listener's, before their greeting */
    const atomic_bool *is_over; /* the server drains */
};

#endif
