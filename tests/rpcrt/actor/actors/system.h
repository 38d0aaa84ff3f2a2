/*
 * Systems of actors on one store, all in the process of the test: what tests of the
 * runtime begin with. Each has a server of its own, as a process would.
 */
#ifndef TESTS_ACTORS_SYSTEM_H
#define TESTS_ACTORS_SYSTEM_H

#include "tests/rpcrt/actor/actors/account.h"

#include "actors/account.client.h"
#include "support/probe.h"
#include "support/stack.h"

#include <criterion/criterion.h>
#include <rpcrt/rpcrt.h>

/* A store in memory, over "inproc" or "ipc", that stops at the end of the block. */
struct stack *memory_store_start(const char *transport);
void memory_store_stop(struct stack **stack);
#define MEMORY_STORE(name, transport)                                          \
    CLOSED_BY(memory_store_stop)                                               \
    struct stack *name = memory_store_start(transport)

struct node {
    struct rpcrt_server *server;
    struct rpcrt_actors *actors;
    struct rpcrt_channel *store;
    struct rpcrt_channel *channel; /* to its server */
};

/* Start one process. stack NULL: without a store. Times are short: lease_ms 0 is a
 * second. */
void node_start(struct node *node, struct stack *stack,
                const struct rpcrt_actor_options *options, uint32_t lease_ms);

void node_start_at(struct node *node, const char *store,
                   const struct rpcrt_actor_options *options,
                   uint32_t lease_ms);

/* The same with an address for others as well, the second of its server, that needs these
 * certificates. */
void node_start_secure(struct node *node, struct stack *stack,
                       const struct rpcrt_tls *tls, uint32_t lease_ms);

/* For the next ones: unsent_max. */
extern uint32_t node_limit;

/* End it in order. */
void node_stop(struct node *node);
#define NODE_ON(...) OPEN_AS(node, node_start, node_stop, __VA_ARGS__)
#define NODE_AT(...) OPEN_AS(node, node_start_at, node_stop, __VA_ARGS__)

/* A call to the actor with that key. */
struct rpcrt_call *actor_call(struct rpcrt_channel *channel, const char *key,
                              uint32_t timeout_ms);
#define ACTOR_CALL(name, ...) CALL_OF(name, actor_call(__VA_ARGS__))

/* A call to the store with its owner's token. */
struct rpcrt_call *owner_call(struct rpcrt_channel *store, uint32_t timeout_ms);
#define OWNER_CALL(name, ...) CALL_OF(name, owner_call(__VA_ARGS__))

/* Count the store's keys from `first` up to, but not including, `end`. */
size_t node_keys(const struct node *node, const char *first, const char *end);

/* What a process has: the name of its system, its types, and the times. */
struct plan {
    const char *name;
    enum rpcrt_code (*host)(struct rpcrt_actors *actors,
                            const struct plan *plan);
    const struct rpcrt_actor_options *options; /* of accounts */
    const char *elsewhere; /* addresses of another system, for host() */
    uint32_t lease_ms;
    struct rpcrt_server_interceptor interceptor;
    rpcrt_log_fn *log; /* NULL: one that prints each line */
    bool has_no_log;
    const struct rpcrt_tls *tls; /* for calls to other processes */
};

/* Start a node as `plan` says. `store` is an address, or NULL. */
void node_start_with(struct node *node, const char *store,
                     const struct plan *plan);
#define NODE_WITH(...) OPEN_AS(node, node_start_with, node_stop, __VA_ARGS__)

/* A process of its own, which can be killed: fork before anything else is started. It
 * waits for the address of the store. */
struct child {
    pid_t pid;
    int to;
    int from;
    char address[64];
    struct rpcrt_channel *channel;
};
void child_fork(struct child *child, const struct plan *plan);
void child_start(struct child *child, const char *store);
void child_kill(struct child *child);

/* The same for one that may die while it starts. */
void child_tell(const struct child *child, const char *store);

/* Return true if child_wait() would return at once. */
bool child_has_died(const struct child *child);

/* Wait until it has died; returns by which signal. */
int child_wait(struct child *child);

/* Has accounts. */
enum rpcrt_code host_accounts(struct rpcrt_actors *actors,
                              const struct plan *plan);

/* Pay, or move money to another account, once, however often it has to be said. False:
 * it was refused, or nobody has answered for long. */
bool account_surely(struct rpcrt_channel *const *channels, size_t n_channels,
                    const char *key, const char *to, int64_t amount);

/* Call an account; returns the code. Balance: of the reply. */
enum rpcrt_code account_do_pay(struct rpcrt_channel *channel, const char *key,
                               int64_t amount, int64_t *ret_balance);
/* Pay 5 for a receipt that others may have, too. */
enum rpcrt_code account_do_pay_for(struct rpcrt_channel *channel,
                                   const char *key, const char *receipt);
enum rpcrt_code account_do_move(struct rpcrt_channel *channel, const char *from,
                                const char *to, int64_t amount);
enum rpcrt_code account_do_send(struct rpcrt_channel *channel, const char *from,
                                const Test__Actors__SendRequest *request);
enum rpcrt_code account_do_hold(struct rpcrt_channel *channel, const char *key,
                                uint32_t ms);
/* The notes of an account, with commas between, once there are so many; 0: now. In
 * static memory. */
const char *account_notes(struct rpcrt_channel *channel, const char *key,
                          size_t n);
int64_t account_balance(struct rpcrt_channel *channel, const char *key);

#endif
