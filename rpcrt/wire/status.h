/*
 * A call's status as one block of bytes: a fixed part, and then the error
 * message, the metadata and the details. A server keeps a status in this form
 * for every protocol, and so does its idempotency cache.
 */
#ifndef RPCRT_WIRE_STATUS_H
#define RPCRT_WIRE_STATUS_H

#include "wire/call.h"

/* The size of the fixed part. */
#define RPCRT__STATUS_SIZE 16u

/* Write the fixed part, and return its end. */
uint8_t *rpcrt__put_status(uint8_t *at, const struct rpcrt__status *status);

/* Parse a status whose sizes can be trusted. Doesn't set `call` or `refused`. */
void rpcrt__read_status(const uint8_t *at, struct rpcrt__status *ret_status);

#endif
