/*
 * Helps a call to wait for the kernel's random generator without blocking in
 * getrandom(), which no deadline could interrupt.
 */
#ifndef RPCRT_CORE_SEED_H
#define RPCRT_CORE_SEED_H

#include <stdint.h>

/* Urge the kernel to seed its generator, and return when to try it again. All
 * callers get the same times, so waiting calls share a wake-up and keep their
 * order. */
uint64_t rpcrt__seed_request(void);

#endif
