#include "petstore/login_limits.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

/* After so long a wrong password does not count any more. */
#define FORGET_MS 900000
#define N_GUESSERS 1024u

struct guesser {
    uint64_t who;
    unsigned n_wrong;
    int64_t last_ms;
};

/* So many tries wait in lines, and so many in each. */
#define LINED_MAX 12u
#define IN_LINE_MAX 4u

struct lined {
    uint64_t who;
    uint64_t ticket; /* the smallest of a line is first */
};

struct shop_askers {
    uint8_t key[crypto_shorthash_KEYBYTES];
    struct guesser guessers[N_GUESSERS]; /* by their last bits */
    struct lined lined[LINED_MAX];
    size_t n_lined;
    uint64_t n_tickets;
    size_t n_places;
    size_t n_inside;
    struct shop_asker inside[];
};

struct shop_askers *
shop_askers_new(size_t n_places)
{
    struct shop_askers *askers =
        calloc(1, sizeof(*askers) + n_places * sizeof(askers->inside[0]));

    if (askers != NULL) {
        crypto_shorthash_keygen(askers->key);
        askers->n_places = n_places;
    }
    return askers;
}

void
shop_askers_free(struct shop_askers *askers)
{
    free(askers);
}

/* -- who that is ----------------------------------------------------------- */

static uint64_t
hash(const struct shop_askers *askers, const void *data, size_t size)
{
    uint64_t number;

    (void)crypto_shorthash((uint8_t *)&number, data, size, askers->key);
    return number | 1;
}

struct shop_asker
shop_asker_of(const struct shop_askers *askers, const char *name,
              const char *address)
{
    struct shop_asker asker = {
        .name = name[0] == '\0' ? 0 : hash(askers, name, strlen(name)),
        .address =
            address[0] == '\0' ? 0 : hash(askers, address, strlen(address))};

    asker.both = asker.name;
    asker.both = hash(askers, &asker, sizeof(asker));
    return asker;
}

/* -- places ---------------------------------------------------------------- */

bool
shop_askers_enter(struct shop_askers *askers, const struct shop_asker *asker)
{
    size_t share = askers->n_places / 4 + 1;
    size_t n_name = 0;
    size_t n_address = 0;
    size_t i;

    for (i = 0; i < askers->n_inside; i++) {
        n_name += askers->inside[i].name == asker->name;
        n_address += askers->inside[i].address == asker->address;
    }
    if (askers->n_inside == askers->n_places ||
        (asker->name != 0 && n_name >= share) ||
        (asker->address != 0 && n_address >= share)) {
        return false;
    }
    askers->inside[askers->n_inside++] = *asker;
    return true;
}

void
shop_askers_leave(struct shop_askers *askers, const struct shop_asker *asker)
{
    size_t i = 0;

    while (askers->inside[i].both != asker->both) {
        i++;
    }
    askers->inside[i] = askers->inside[--askers->n_inside];
}

/* -- pauses ---------------------------------------------------------------- */

/* Between two tries of an asker. */
static int64_t
pause_between_ms(const struct shop_askers *askers,
                 const struct shop_asker *asker)
{
    const struct guesser *guesser = &askers->guessers[asker->both % N_GUESSERS];
    unsigned n = guesser->n_wrong;

    if (guesser->who != asker->both || n < SHOP_WRONG_FREE) {
        return 0;
    }
    n -= SHOP_WRONG_FREE;
    return n > 3 ? SHOP_PAUSE_MS_MAX : INT64_C(500) << n;
}

/* How many tries of an asker have come before this ticket. */
static unsigned
n_before(const struct shop_askers *askers, const struct shop_asker *asker,
         uint64_t ticket)
{
    unsigned n = 0;

    for (size_t i = 0; i < askers->n_lined; i++) {
        n += askers->lined[i].who == asker->both &&
             askers->lined[i].ticket < ticket;
    }
    return n;
}

int64_t
shop_askers_pause_ms(const struct shop_askers *askers,
                     const struct shop_asker *asker, uint64_t ticket,
                     int64_t now_ms)
{
    const struct guesser *guesser = &askers->guessers[asker->both % N_GUESSERS];
    int64_t pause_ms = pause_between_ms(askers, asker);
    int64_t left_ms = pause_ms - (now_ms - guesser->last_ms);

    return pause_ms == 0 ? 0
                         : (left_ms > 0 ? left_ms : 0) +
                               n_before(askers, asker, ticket) * pause_ms;
}

bool
shop_askers_line_up(struct shop_askers *askers, const struct shop_asker *asker,
                    uint64_t *ret_ticket)
{
    if (askers->n_lined == LINED_MAX ||
        n_before(askers, asker, UINT64_MAX) == IN_LINE_MAX) {
        return false;
    }
    *ret_ticket = askers->n_tickets++;
    askers->lined[askers->n_lined++] =
        (struct lined){.who = asker->both, .ticket = *ret_ticket};
    return true;
}

void
shop_askers_step_out(struct shop_askers *askers, const struct shop_asker *asker,
                     uint64_t ticket, bool tries, int64_t now_ms)
{
    struct guesser *guesser = &askers->guessers[asker->both % N_GUESSERS];
    size_t i = 0;

    while (askers->lined[i].ticket != ticket) {
        i++;
    }
    askers->lined[i] = askers->lined[--askers->n_lined];
    /* The next one's pause begins before this one is checked. */
    if (tries && guesser->who == asker->both) {
        guesser->last_ms = now_ms;
    }
}

void
shop_askers_note(struct shop_askers *askers, const struct shop_asker *asker,
                 bool right, int64_t now_ms)
{
    struct guesser *guesser = &askers->guessers[asker->both % N_GUESSERS];

    if (guesser->who != asker->both || right ||
        now_ms - guesser->last_ms > FORGET_MS) {
        *guesser = (struct guesser){.who = asker->both};
    }
    guesser->n_wrong += right ? 0 : 1;
    guesser->last_ms = now_ms;
}
