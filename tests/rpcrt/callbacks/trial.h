/*
 * What the places and the actions share inside one case's process.
 */
#ifndef TESTS_CALLBACKS_TRIAL_H
#define TESTS_CALLBACKS_TRIAL_H

#include "actors/callbacks.client.h"
#include "actors/callbacks.server.h"
#include "table.h"

#include <rpcrt/actor.h>
#include <rpcrt/http.h>
#include <rpcrt/rpcrt.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <sys/types.h>

/* A timeout that outlasts the watchdog, so that no timer can end a hang. */
#define NEVER_MS 3600000u

extern struct trial trial;

/* The objects that the place belongs to. An action that frees one sets it to
 * NULL, and trial_run() frees the rest. */
extern struct own {
    char address[RPCRT_ADDRESS_SIZE]; /* of the server that the call goes to */
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;
    struct rpcrt_queue *queue;
    struct rpcrt_server *server;
    struct rpcrt_actors *actors;
    struct rpcrt_channel *store;
    struct rpcrt_channel *upstream; /* a gateway's */
    struct rpcrt_metrics *metrics;
} own;

/* -- trial.c --------------------------------------------------------------- */

#define FREE(kind, object) (rpcrt_##kind##_free(object), (object) = NULL)
#define MUST(call)                                                             \
    ((call) == RPCRT_OK ? (void)0 : fail(#call, rpcrt_last_error()))

_Noreturn void fail(const char *what, const char *why);
void take(sem_t *semaphore);
void sleep_ms(unsigned ms);

/* Record how far the case has come. The runner shows this after a failure. */
void stage(const char *name);

bool is_in(unsigned situations);

/* Let the place's next callback run the action. */
void arm(void);
bool is_armed(void);

/* Every callback calls this. The case's own place runs the action, once. In a
 * "meanwhile" it first waits for trouble_has_begun(). */
void at(enum hook hook);

/* In a "meanwhile", wait until the callback is running. */
void await_callback(void);
void trouble_has_begun(void);
void await_action(void);

/* Callbacks that channels and servers both take. */
void on_span(void *arg, const struct rpcrt_span *span);
void on_log_line(void *arg, enum rpcrt_log_level level, const char *line);
void on_metadata(void *arg, const char *key, const char *value, size_t size);
void on_metrics(void *arg, const char *piece, size_t size);

/* -- actions.c ------------------------------------------------------------- */

void actions_init(void);
void actions_prepare(void);

/* Wait for the action's consequences, and check them. */
void actions_check(void);

/* Free the actions' objects. */
void actions_end(void);

/* Pass every server's log lines to this, so that the actions see refusals. */
void actions_log(void *arg, enum rpcrt_log_level level, const char *line);

/* -- turns.c --------------------------------------------------------------- */

/* Create an actor system for a server that doesn't listen yet. It is durable if
 * it has a store. */
struct rpcrt_actors *turns_host(struct rpcrt_server *server,
                                struct rpcrt_channel *store, bool is_own);

/* Start a call to an actor. */
void turns_poke(struct rpcrt_call *call);

/* -- peers.c --------------------------------------------------------------- */

/* What the runner provides to all cases. */
extern struct shared {
    char backends[N_TRANSPORTS][RPCRT_ADDRESS_SIZE]; /* none for inproc:// */
    char store[RPCRT_ADDRESS_SIZE];
    struct rpcrt_tls server_tls, client_tls;
} shared;

/* Return a request, which lasts until the thread's next one. A plain server
 * replies at once, except to these:
 *   "hold"  ends when it is cancelled
 *   "park"  goes to await_parked()
 *   "any"   gets an Any of a type that the client doesn't know */
const Test__Callbacks__Text *text(const char *words);
struct rpcrt_ctx *await_parked(void);

bool is_http(enum transport transport);
struct rpcrt_server *plain_server(enum transport transport);

/* Listen at a new address, and write the one to dial. */
void listen_at(struct rpcrt_server *server, enum transport transport,
               char ret_address[RPCRT_ADDRESS_SIZE]);

/* Return the address of a plain server that outlives the action. Call it on the
 * main thread first. */
const char *healthy(enum transport transport);

/* Write an address of our own, where nothing listens yet. */
void new_address(enum transport transport,
                 char ret_address[RPCRT_ADDRESS_SIZE]);

/* Set own.address to a plain server that suits the situation. Call this before
 * any other use of rpcrt, since it may fork. */
void choose_server(void);

/* Fork a process that ends with this one. */
pid_t fork_child(void);
pid_t fork_server(enum transport transport,
                  char ret_address[RPCRT_ADDRESS_SIZE]);

/* Like fork_child(), for the process that kill_peer() ends. */
pid_t fork_peer(void);

/* Kill the peer's process, if there is one. */
void kill_peer(void);

/* Return the server that stands in for a killed process over inproc://, or NULL.
 * The caller frees it. */
struct rpcrt_server *take_doomed_server(void);

struct rpcrt_channel_options channel_options(const char *address);
struct rpcrt_channel *new_channel(const char *address);
struct rpcrt_channel *connected(const char *address);
struct rpcrt_call *new_call(struct rpcrt_channel *channel);

/* Make a blocking call. It must work, or fail with a message and one of the codes
 * whose bits are set. */
void round_trip(struct rpcrt_channel *channel, unsigned codes);

/* Return a socket that is connected to a port of 127.0.0.1. */
int dial(const char *port);

void peers_init(void);
void peers_end(void);

#endif
