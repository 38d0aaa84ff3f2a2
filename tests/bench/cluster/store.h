/*
 * A store of several members, as the load sees it. Each client program has one
 * of the two: kvd's (store_kvd.c) or etcd's (store_etcd.cc).
 *
 * All calls are asynchronous, with one connection to each member that is
 * used. Trouble that no call can have by itself ends the program.
 */
#ifndef BENCH_CLUSTER_STORE_H
#define BENCH_CLUSTER_STORE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

struct store;

/**
 * Told of the end of a slot's call, on any thread; may start its next one.
 *
 * error       NULL: it was a good one; borrowed
 * value_size  of what was read; 0 if there is no such key, and after a put
 */
typedef void store_answered_fn(void *arg, unsigned slot, const char *error,
                               size_t value_size);

/** Connect to members at these ports of 127.0.0.1. Each of `depth` slots makes
 * one call at a time; they are spread evenly over the members. */
struct store *store_open(const unsigned *ports, unsigned n_ports,
                         unsigned depth, store_answered_fn *told, void *arg);

/** No call may be in flight. */
void store_close(struct store *store);

/** Start a call in slot `number`. The key has KEY_SIZE bytes. Key and value are
 * not needed after that. */
void store_put(struct store *store, unsigned number, const uint8_t *key,
               const char *value, size_t value_size);

/** stale: what the member has will do. */
void store_get(struct store *store, unsigned number, const uint8_t *key,
               bool stale);

/** Ask a member who it is and whom it takes for the leader; 0: nobody. False if
 * it does not answer. */
bool store_ask(unsigned port, uint64_t *ret_id, uint64_t *ret_leader);

#ifdef __cplusplus
}
#endif

#endif
