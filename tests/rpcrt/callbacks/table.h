/*
 * The table crosses each place where rpcrt runs the program's code with each
 * action that the headers allow there, in each situation and on each route. A
 * case passes if the action works or is refused with a message, and the process
 * can then free everything.
 *
 *   places.c   the places, and what the headers allow there
 *   actions.c  the actions, and what they need
 *   cases.c    the situations, the routes, and the cases that the gate runs
 *   client.c   reaches a channel's place in a situation; so do server.c, direct.c
 *              and pool.c for theirs
 *   hooks.c    the server with all its callbacks; turns.c has its actors
 *   trial.c    runs one case, in a process of its own
 *   peers.c    plain servers and channels
 *   runner.c   starts the processes, and reports; main.c has the command line
 *
 * For a new kind of callback, add a hook below, and set a callback that passes it
 * to at(). Then add a row to places.c, and a line to kinds.txt.
 */
#ifndef TESTS_CALLBACKS_TABLE_H
#define TESTS_CALLBACKS_TABLE_H

#include <stdbool.h>
#include <stddef.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))
#define BIT(n) (1u << (n))

/* -- situations and routes ------------------------------------------------- */

/* "Meanwhile" means that the callback runs for a healthy call, and the trouble
 * begins while it runs. */
enum situation {
    HEALTHY,
    KILLED, /* the peer dies; over inproc:// it is freed */
    KILLED_MEANWHILE,
    SHUTDOWN, /* the program frees or drains the callback's own object */
    SHUTDOWN_MEANWHILE,
    TIMEOUT,
    CANCELLED,
    REFUSED,
    N_SITUATIONS
};
#define EARLY (BIT(HEALTHY) | BIT(KILLED_MEANWHILE) | BIT(SHUTDOWN_MEANWHILE))
#define LOST (BIT(KILLED) | BIT(SHUTDOWN) | BIT(TIMEOUT) | BIT(CANCELLED))

enum transport { TCP, INPROC, TLS, GRPC, CONNECT, N_TRANSPORTS };
#define NATIVE (BIT(TCP) | BIT(INPROC) | BIT(TLS))
#define HTTP (BIT(GRPC) | BIT(CONNECT))

struct route {
    const char *name;
    enum transport own;   /* of the callback's channel or server */
    enum transport other; /* of the object that the action uses */
};

/* -- places ---------------------------------------------------------------- */

/* The test's callbacks. Several places share one, on different threads or at
 * different ends. */
enum hook {
    ON_ALLOC,
    ON_BEGIN,
    ON_BUFFER,
    ON_CANCEL,
    ON_CERTIFICATE,
    ON_CHILD_DONE,
    ON_CONNECT,
    ON_CTX_DRAIN,
    ON_DONE,
    ON_DRAIN,
    ON_END,
    ON_EVENT,
    ON_EXPORTER_LOG,
    ON_FIND_TYPE,
    ON_FREE,
    ON_GRPC_METRICS,
    ON_HANDLER,
    ON_HEADER,
    ON_JSON_ALLOC,
    ON_JSON_WARNING,
    ON_LOG,
    ON_LOG_LINE,
    ON_LOGGER,
    ON_MESSAGE,
    ON_METADATA,
    ON_METRICS,
    ON_NOT_SERVING,
    ON_OWN_METRICS,
    ON_PAGE,
    ON_PAGE_REPLY,
    ON_PREFETCH,
    ON_PREPARE,
    ON_READY,
    ON_ROUTE_ERROR,
    ON_SHUTDOWN,
    ON_SKIPPED_TYPE,
    ON_SPAN,
    ON_STATUS,
    ON_TIMER,
    ON_TOKEN,
    ON_TURN,
    ON_TURN_END,
    ON_TURN_LOG,
    ON_TURN_REPLY,
    ON_TURN_TIMER,
    ON_UNPACK_ALLOC,
    ON_WRITABLE
};

/* What the headers let a callback do. An action lists the rights that it needs. */
enum {
    LIBRARY = 1 << 0,     /* call the library at all */
    WAITS = 1 << 1,       /* block, or call.h says what waiting does there */
    FREES_CALLS = 1 << 2, /* free other calls */
    OWN_CHANNEL = 1 << 3, /* use and free its channel */
    OWN_CALL = 1 << 4,    /* free its call */
    RESTARTS = 1 << 5,    /* restart its call */
    TWIN = 1 << 6,        /* use a second channel to its channel's server */
    OWN_SERVER = 1 << 7,  /* call its server's functions */
    FOR_A_CALL = 1 << 8,  /* rely on rpcrt_server_free() to refuse */
    IN_A_TURN = 1 << 9,   /* rely on rpcrt_actors_free() to refuse */
    /* cases.c adds these. */
    NO_TURN = 1 << 10,     /* the opposite of IN_A_TURN */
    ALIVE = 1 << 11,       /* its channel or server isn't being freed */
    NATIVE_OTHER = 1 << 12 /* the action's object isn't on HTTP */
};

/* How a place's channel or server differs from the usual one. */
enum {
    STREAM = 1 << 0,
    NONBLOCKING = 1 << 1,
    POLLED = 1 << 2, /* the server uses rpcrt_server_fd() */
    ACTORS = 1 << 3,
    DURABLE = 1 << 4 /* the actors have a store */
};

struct place {
    const char *name;
    void (*reach)(void); /* returns once the action has run */
    enum hook hook;
    unsigned situations;
    unsigned rights;
    unsigned setup;
    unsigned transports; /* 0: all */
};

extern const struct place places[];
extern const size_t n_places;

void client_reach(void);
void server_reach(void);
void direct_reach(void);

/* -- actions --------------------------------------------------------------- */

/* What an action uses. */
enum {
    OTHER = 1 << 0, /* an object on the route's second transport */
    STORE = 1 << 1,
    OWN_TLS = 1 << 2 /* a TLS listener on the callback's server */
};

struct action {
    const char *name;
    void (*prepare)(void); /* runs on the main thread; may be NULL */
    void (*run)(void);     /* runs in the callback; may be NULL */
    unsigned needs;
    unsigned uses;
};

extern const struct action actions[];
extern const size_t n_actions;

/* The place "pool" runs many callbacks at once, and has its own actions. */
extern const struct place pool_place;
extern const struct action pool_actions[];
extern const size_t n_pool_actions;

/* -- cases ----------------------------------------------------------------- */

struct trial {
    char name[96]; /* PLACE/SITUATION/ACTION/ROUTE */
    const struct place *place;
    enum situation situation;
    const struct action *action;
    const struct route *route;
    bool is_chosen;
};

struct cases {
    struct trial *each;
    size_t n;
};

/* Return all cases, none of them chosen. The deadlocks that the headers warn of
 * are included only on request. */
struct cases cases_list(bool with_cycles);

/* Choose the cases that match a shell pattern, or drop them if it begins with
 * "!". Returns false if none matches. */
bool cases_choose(struct cases *cases, const char *pattern);

/* Choose the gate's fixed cases, and draw n_drawn more. Returns false if a fixed
 * pattern matches nothing. */
bool cases_choose_sample(struct cases *cases, size_t n_drawn, unsigned seed);

/* Run a case in this process, which must not have used rpcrt. Exits with 0 if it
 * passes, and otherwise says why on stderr. */
_Noreturn void trial_run(const struct trial *chosen);

struct runner_options {
    const char *program; /* argv[0]; kvd is beside it */
    unsigned n_jobs;
    unsigned watchdog_s;
    bool keeps_going;
};

/* Run the chosen cases, and return whether all have passed. */
bool runner_run(const struct cases *cases, const struct runner_options *given);

#endif
