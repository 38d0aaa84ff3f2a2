/*
 * Lists the cases, and chooses among them.
 */
#include "table.h"

#include <fnmatch.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

static const char *const situations[N_SITUATIONS] = {
    [HEALTHY] = "healthy",
    [KILLED] = "killed",
    [KILLED_MEANWHILE] = "killed-meanwhile",
    [SHUTDOWN] = "shutdown",
    [SHUTDOWN_MEANWHILE] = "shutdown-meanwhile",
    [TIMEOUT] = "timeout",
    [CANCELLED] = "cancelled",
    [REFUSED] = "refused"};

/* The mixed routes have each transport once on either side. */
static const struct route routes[] = {
    {"tcp", TCP, TCP},
    {"inproc", INPROC, INPROC},
    {"tls", TLS, TLS},
    {"grpc", GRPC, GRPC},
    {"connect", CONNECT, CONNECT},
    {"tcp+grpc", TCP, GRPC},
    {"inproc+connect", INPROC, CONNECT},
    {"tls+inproc", TLS, INPROC},
    {"grpc+tcp", GRPC, TCP},
    {"connect+tls", CONNECT, TLS},
};

/* The deadlocks that rpcrt can't prevent, and that the headers forbid. */
static const char *const cycles[] = {
    /* A thread frees an HTTP channel under a lock that an HTTP channel's callback
     * waits for. The free needs the thread that all those callbacks share. */
    "pool/*/main-evicts-*/grpc",
    "pool/*/main-evicts-*/connect",
    /* A completion callback frees a server, which waits for the call that this
     * callback has yet to finish. */
    "gateway-done/*/free-own-server/*",
};

/* The gate always runs these, on the routes in gate_routes. */
static const char *const gate[] = {
    /* A callback frees or waits when its own peer has gone. */
    "cancel/killed/free-other",
    "done/killed/free-other",
    "done/killed/free-other-server",
    "done/killed/wait-new",
    "done/killed/wait-twin",
    "done/healthy/free-both",
    "fast-handler/*-meanwhile/free-other",
    "server-end/killed/free-other",
    /* All I/O threads are in callbacks that free, or that wait for a free. */
    "pool/*/*",
    /* A free waits for its own channel's callbacks. */
    "*/healthy/free-running-other",
    "*/healthy/free-busy-other",
};
static const char *const gate_routes[] = {"tcp", "inproc", "grpc"};

static bool
applies(const struct trial *trial)
{
    const struct place *place = trial->place;
    const struct route *route = trial->route;
    unsigned rights = place->rights;

    rights |= (rights & IN_A_TURN) == 0 ? NO_TURN : 0;
    rights |= (BIT(route->other) & NATIVE) != 0 ? NATIVE_OTHER : 0;
    if (trial->situation != SHUTDOWN &&
        trial->situation != SHUTDOWN_MEANWHILE) {
        rights |= ALIVE;
    }
    return (place->situations & BIT(trial->situation)) != 0 &&
           (place->transports == 0 ||
            (place->transports & BIT(route->own)) != 0) &&
           (route->own == route->other || (trial->action->uses & OTHER) != 0) &&
           (trial->action->needs & ~rights) == 0;
}

static bool
is_cycle(const struct trial *trial)
{
    for (size_t i = 0; i < COUNT(cycles); i++) {
        if (fnmatch(cycles[i], trial->name, 0) == 0) {
            return true;
        }
    }
    return false;
}

/* Add a place and an action, in each situation and on each route. */
static void
add_pair(struct cases *cases, const struct place *place,
         const struct action *action, bool with_cycles)
{
    for (enum situation s = HEALTHY; s < N_SITUATIONS; s++) {
        for (size_t r = 0; r < COUNT(routes); r++) {
            struct trial trial = {.place = place,
                                  .situation = s,
                                  .action = action,
                                  .route = &routes[r]};

            if (!applies(&trial)) {
                continue;
            }
            (void)snprintf(trial.name, sizeof trial.name, "%s/%s/%s/%s",
                           place->name, situations[s], action->name,
                           routes[r].name);
            if (!with_cycles && is_cycle(&trial)) {
                continue;
            }
            if (cases->each != NULL) {
                cases->each[cases->n] = trial;
            }
            cases->n++;
        }
    }
}

/* Only count the cases if there is no array yet. */
static void
add_all(struct cases *cases, bool with_cycles)
{
    cases->n = 0;
    for (size_t a = 0; a < n_pool_actions; a++) {
        add_pair(cases, &pool_place, &pool_actions[a], with_cycles);
    }
    for (size_t p = 0; p < n_places; p++) {
        for (size_t a = 0; a < n_actions; a++) {
            add_pair(cases, &places[p], &actions[a], with_cycles);
        }
    }
}

struct cases
cases_list(bool with_cycles)
{
    struct cases cases = {.each = NULL};

    add_all(&cases, with_cycles);
    cases.each = calloc(cases.n, sizeof *cases.each);
    if (cases.each == NULL) {
        abort();
    }
    add_all(&cases, with_cycles);
    return cases;
}

bool
cases_choose(struct cases *cases, const char *pattern)
{
    const bool drops = pattern[0] == '!';
    bool found = false;

    for (size_t i = 0; i < cases->n; i++) {
        if (fnmatch(pattern + drops, cases->each[i].name, 0) == 0) {
            cases->each[i].is_chosen = !drops;
            found = true;
        }
    }
    return found;
}

/* Return the next number of SplitMix64, which is the same on every machine. */
static uint64_t
draw(uint64_t *state)
{
    uint64_t n = *state += UINT64_C(0x9e3779b97f4a7c15);

    n = (n ^ n >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    n = (n ^ n >> 27) * UINT64_C(0x94d049bb133111eb);
    return n ^ n >> 31;
}

bool
cases_choose_sample(struct cases *cases, size_t n_drawn, unsigned seed)
{
    uint64_t state = seed;

    for (size_t i = 0; i < COUNT(gate); i++) {
        bool found = false;

        for (size_t r = 0; r < COUNT(gate_routes); r++) {
            char pattern[sizeof cases->each->name];

            (void)snprintf(pattern, sizeof pattern, "%s/%s", gate[i],
                           gate_routes[r]);
            found |= cases_choose(cases, pattern);
        }
        if (!found) {
            return false;
        }
    }
    for (size_t i = 0; i < n_drawn; i++) {
        cases->each[draw(&state) % cases->n].is_chosen = true;
    }
    return true;
}
