/*
 * Random numbers from the kernel. Its generator may stay unseeded for minutes
 * after a boot, so choose by what the number is for:
 *
 *   it need only differ from others     rpcrt__random()
 *   it must be secret, or unique        rpcrt__random_fill()
 *   among all devices
 *
 * Only rpcrt__random_wait() blocks. To wait for the seed with a deadline, see
 * seed.h.
 */
#ifndef RPCRT_CORE_RANDOM_H
#define RPCRT_CORE_RANDOM_H

#include "core/error.h"

#include <stddef.h>
#include <stdint.h>

#define RPCRT__UNSEEDED "the kernel's random generator isn't seeded yet"

/* Return 64 random bits. While the kernel has none, they come from the process
 * id and the clocks, and can be guessed. */
uint64_t rpcrt__random(void);

/* Fill up to 256 bytes unpredictably. Returns 0, EAGAIN before the seed, or
 * another errno if getrandom() is missing or forbidden. */
RPCRT_MUST_CHECK int rpcrt__random_fill(void *ret_bytes, size_t size);

/* Report that `what`, such as "TLS", lacks random numbers because of the errno
 * `number`. Returns UNAVAILABLE for EAGAIN, and otherwise FAILED_PRECONDITION. */
enum rpcrt_code rpcrt__random_error(struct rpcrt__error *ret_error, int number,
                                    const char *what);

/* Return OK if the generator is seeded, which it then stays. Otherwise fail like
 * rpcrt__random_error(). */
enum rpcrt_code rpcrt__random_check(const char *what,
                                    struct rpcrt__error *ret_error);

/* Do the same, but wait for the seed however long that takes. This is for a
 * program's own thread while it sets something up. */
enum rpcrt_code rpcrt__random_wait(const char *what,
                                   struct rpcrt__error *ret_error);

#endif
