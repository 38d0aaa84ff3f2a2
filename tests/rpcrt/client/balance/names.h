/*
 * Host names that a test decides about, in place of the system's: those that
 * end in ".test". All others are looked up as ever.
 */
#ifndef TESTS_BALANCE_NAMES_H
#define TESTS_BALANCE_NAMES_H

#include <stdatomic.h>

/* What "shop.test" stands for: numbers of the addresses 127.0.0.N, as a bit
 * each. */
extern atomic_uint names_shop;

/* Look-ups of "shop.test" wait while this is set. */
extern atomic_bool names_shop_held;

/* Look-ups of "shop.test" so far. */
extern atomic_uint names_shop_lookups;

/* "slow.test" is looked up until this is not 0. */
extern atomic_uint names_answered;

/* "crowd.test" stands for 300 addresses, of which 127.0.0.1 comes first, and
 * "nobody.test" for none. */

/* "here.test" stands for 0.0.0.0, which reaches this machine but is no loopback
 * address. */

/* Look-ups of "slow.test" that run. */
extern atomic_uint names_running;

#endif
