/*
 * A fault-injecting proxy between clients and a server. For each accepted
 * connection, it opens a connection to the target, and applies the faults of
 * its plan to the traffic. One thread of its own does all the work.
 *
 * nng messages of up to PROXY_MESSAGE_MAX bytes on TCP are buffered until they
 * are complete, and may be dropped, duplicated, reordered or corrupted. Other
 * traffic, such as TLS or ipc://, gets only the faults that apply to bytes.
 */
#ifndef CLIENTS_RPCPROXY_PROXY_H
#define CLIENTS_RPCPROXY_PROXY_H

#include "rpcproxy/pair.h"

/* The most simultaneous connections. Further clients wait until a connection
 * ends. */
#define PROXY_PAIRS_MAX 256u

struct proxy_stats {
    uint64_t connections; /* all connections accepted so far */
    uint64_t unreachable; /* connections for which the server couldn't be
                             reached */
    uint64_t reset;       /* connections ended by proxy_reset() */
    uint64_t open;        /* connections that are currently open */
    Proxy__V1__WayStats ways[PROXY_DIRECTIONS];
};

struct proxy_options {
    const char *listen; /* tcp://HOST:PORT or ipc://PATH */
    const char *target;
    uint64_t seed; /* the same seed, plan and traffic give each message the same
                      fate */
    struct proxy_plan plan;
};

struct proxy;

/*
 * Start listening, and start the proxy's thread. Any thread may then use the
 * proxy; except for proxy_stop(), the functions wait only for a lock.
 *
 * Returns OK, INVALID_ARGUMENT for an invalid address or plan, UNAVAILABLE if a
 * name can't be resolved or listening fails, or RESOURCE_EXHAUSTED.
 */
enum rpcrt_code proxy_start(const struct proxy_options *options,
                            struct proxy_error *ret_error,
                            struct proxy **ret_proxy);

/* Stop the thread, reset all connections and free the proxy. NULL is
 * ignored. */
void proxy_stop(struct proxy *proxy);

/* Return the address that clients connect to. It is valid as long as the
 * proxy. */
const char *proxy_address(const struct proxy *proxy);

/* Replace the plan, also for open connections. If the plan is invalid, returns
 * INVALID_ARGUMENT and changes nothing. */
enum rpcrt_code proxy_set_plan(struct proxy *proxy,
                               const struct proxy_plan *plan,
                               struct proxy_error *ret_error);
void proxy_get_plan(struct proxy *proxy, struct proxy_plan *ret_plan);
void proxy_get_stats(struct proxy *proxy, struct proxy_stats *ret_stats);

/* Close all connections with RST, or normally if `gently` is set. Data that
 * hasn't been forwarded is lost. Returns the number of connections. */
unsigned proxy_reset(struct proxy *proxy, bool gently);

#endif
