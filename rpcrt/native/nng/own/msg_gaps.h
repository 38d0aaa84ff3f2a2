/*
 * The framer's access to the gaps of a message; see rpcrt__msg_new_gapped().
 */
#ifndef RPCRT_NATIVE_NNG_OWN_MSG_GAPS_H
#define RPCRT_NATIVE_NNG_OWN_MSG_GAPS_H

#include "native/nng/link_nng.h"

/* Lock and return the gaps of a message. Returns NULL for an ordinary message. */
struct rpcrt__gaps *rpcrt__msg_gaps_lock(nng_msg *msg);
void rpcrt__msg_gaps_unlock(struct rpcrt__gaps *gaps);

#endif
