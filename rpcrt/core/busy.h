/*
 * The RetryInfo of a refusal that will pass: see rpcrt__error_busy().
 */
#ifndef RPCRT_CORE_BUSY_H
#define RPCRT_CORE_BUSY_H

/* About a second. This delay is no estimate, and is odd so that a channel can tell it
 * from one, and keep its own backoff. */
#define RPCRT__BUSY_MS 997u

/* A google.rpc.Status with RESOURCE_EXHAUSTED and that RetryInfo. */
#define RPCRT__BUSY_DETAILS                                                    \
    "\x08\x08\x1a\x34\x0a\x28type.googleapis.com/google.rpc.RetryInfo"         \
    "\x12\x08\x0a\x06\x10\xc0\x86\xb4\xdb\x03"
#define RPCRT__BUSY_DETAILS_SIZE (sizeof RPCRT__BUSY_DETAILS - 1)

#endif
