/*
 * Rate limits for password checks, by user name and client address. They limit
 * the share of slots that one name or one address can take, and slow down the
 * guessing of passwords. Names and addresses are kept only as hashes, with a
 * random key. There is no I/O and no lock: the caller must serialise access to
 * a limiter.
 *
 * The server computes up to --hash-jobs hashes at a time. Another 48 calls may
 * wait, and any more are rejected at once. No user name or client address may
 * occupy more than a quarter of these slots. The limit per address doesn't
 * apply to local callers, since they may be proxies.
 *
 * After ten wrong passwords for one name from one address, further attempts are
 * queued, up to 5 s apart. Four may wait, and any more are rejected.
 */
#ifndef PETSTORE_LOGIN_LIMITS_H
#define PETSTORE_LOGIN_LIMITS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The number of wrong passwords for one name from one address after which
 * attempts are delayed. The delay then grows to SHOP_PAUSE_MS_MAX. */
#define SHOP_WRONG_FREE 10u
#define SHOP_PAUSE_MS_MAX 5000

struct shop_login_key {
    uint64_t name;
    uint64_t address; /* hash of the client's address; 0 if many customers may
                         share the address */
    uint64_t both;
};

struct shop_limiter;

/* Create a limiter with `n_slots` slots for password checks. Returns NULL if
 * out of memory. Only one thread at a time may use it. */
struct shop_limiter *shop_limiter_new(size_t n_slots);
void shop_limiter_free(struct shop_limiter *limiter);

/*
 * Return the hashes that identify a login attempt to the limiter.
 *
 * `name` is the user whose password is tried, or "" for none. `address` is the
 * client's address, such as "10.0.0.7", or "" if many customers may share it:
 * see common/client_address.h.
 */
struct shop_login_key shop_login_key_make(const struct shop_limiter *limiter,
                                          const char *name,
                                          const char *address);

/* Acquire a slot, which shop_limiter_leave() releases. Returns false if all
 * slots are in use, or if this name or this address, unless it is "", already
 * holds more than a quarter of them. */
bool shop_limiter_enter(struct shop_limiter *limiter,
                        const struct shop_login_key *login);
void shop_limiter_leave(struct shop_limiter *limiter,
                        const struct shop_login_key *login);

/* Queue an attempt that must be delayed, and return its ticket in `ret_ticket`.
 * Returns false if too many attempts are queued. */
bool shop_limiter_enqueue(struct shop_limiter *limiter,
                          const struct shop_login_key *login,
                          uint64_t *ret_ticket);

/* Return how many milliseconds the attempt with `ticket` must still wait, or 0
 * if it may proceed. Pass UINT64_MAX for an attempt that isn't queued yet. */
int64_t shop_limiter_pause_ms(const struct shop_limiter *limiter,
                              const struct shop_login_key *login,
                              uint64_t ticket, int64_t now_ms);

void shop_limiter_dequeue(struct shop_limiter *limiter, uint64_t ticket);

/* Record that an attempt starts to check its password, whether it has waited or
 * not. The next attempt's delay starts now, so that attempts which arrive
 * together don't share one. */
void shop_limiter_begin(struct shop_limiter *limiter,
                        const struct shop_login_key *login, int64_t now_ms);

/* Record the result of a password check. A right password resets the count of
 * wrong ones. */
void shop_limiter_note(struct shop_limiter *limiter,
                       const struct shop_login_key *login, bool right,
                       int64_t now_ms);

#endif
