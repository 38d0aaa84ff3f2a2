/*
 * Rate limits for password checks, by user name and client address. No client
 * can take all the slots, or guess a password by trying many. Names and
 * addresses are kept as hashes, with a key of this process. No I/O and no lock.
 */
#ifndef PETSTORE_LOGIN_LIMITS_H
#define PETSTORE_LOGIN_LIMITS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Wrong passwords for a name from an address before there are pauses, which grow to
 * the longest. */
#define SHOP_WRONG_FREE 10u
#define SHOP_PAUSE_MS_MAX 5000

struct shop_asker {
    uint64_t name;
    uint64_t address; /* 0: customers share it */
    uint64_t both;
};

struct shop_askers;

/* For so many places; NULL without memory. Calls are for one thread at a time. */
struct shop_askers *shop_askers_new(size_t n_places);
void shop_askers_free(struct shop_askers *askers);

/**
 * Who that is.
 *
 * name     of the user whose password is tried; "" for nobody's
 * address  "10.0.0.7"; "" if customers share it: see common/client_address.h
 */
struct shop_asker shop_asker_of(const struct shop_askers *askers,
                                const char *name, const char *address);

/* Take a place, to be given back; false if this name or this address has a quarter of
 * them. */
bool shop_askers_enter(struct shop_askers *askers,
                       const struct shop_asker *asker);
void shop_askers_leave(struct shop_askers *askers,
                       const struct shop_asker *asker);

/* Wait in line for the next try; false if too many do. */
bool shop_askers_line_up(struct shop_askers *askers,
                         const struct shop_asker *asker, uint64_t *ret_ticket);

/* How long that takes, for a ticket; UINT64_MAX: for one who would come now. 0: it may
 * try. */
int64_t shop_askers_pause_ms(const struct shop_askers *askers,
                             const struct shop_asker *asker, uint64_t ticket,
                             int64_t now_ms);

/* Leave the line, to try or to give up. */
void shop_askers_step_out(struct shop_askers *askers,
                          const struct shop_asker *asker, uint64_t ticket,
                          bool tries, int64_t now_ms);

/* Whether the password was right. */
void shop_askers_note(struct shop_askers *askers,
                      const struct shop_asker *asker, bool right,
                      int64_t now_ms);

#endif
