/*
 * A channel's list of endpoints, and the resolver thread that keeps it up to
 * date for DNS names and files. A channel with a fixed list has no such thread.
 */
#ifndef RPCRT_CLIENT_BALANCING_RESOLVE_H
#define RPCRT_CLIENT_BALANCING_RESOLVE_H

#include "client/channel.h"
#include "core/error.h"

#include <stdbool.h>

/* -- targets --------------------------------------------------------------- */

/* A target is a channel's address string, which resolves to a list of servers.
 * These functions take no locks: each list belongs to one thread. */

/* One server that a target resolves to. */
struct rpcrt__server {
    char address[RPCRT_ADDRESS_SIZE]; /* the address to dial, with its scheme */
    char server_name[RPCRT_ADDRESS_SIZE]; /* for TLS; empty to use the address's
                                             host */
};

struct rpcrt__servers {
    struct rpcrt__server *list;
    size_t n;
    size_t capacity;
    const struct rpcrt__servers *previous; /* the last result, or NULL */
    /* Names that a proxy or the program resolves stay as they are. May be NULL. */
    const struct rpcrt__dial_options *dial;
};

/* Return false for the address of a Unix socket, or of inproc://. */
bool rpcrt__address_has_host(const char *address);

/* The source of a target's server list, which decides whether the list can
 * change. */
enum rpcrt__target_kind {
    RPCRT__TARGET_FIXED,
    RPCRT__TARGET_NAMES, /* has DNS names to resolve */
    RPCRT__TARGET_FILE
};

void rpcrt__servers_init(struct rpcrt__servers *servers);
void rpcrt__servers_fini(struct rpcrt__servers *servers);

/* Check a target's syntax, without reading its file or resolving names, and get
 * its kind. May load the HTTP library. `tls` means that certificates were
 * given. Returns INVALID_ARGUMENT, with a message that names the fault, on
 * failure. */
enum rpcrt_code rpcrt__target_check(const char *target, bool tls,
                                    struct rpcrt__error *ret_error,
                                    enum rpcrt__target_kind *ret_kind);

/* Add a target's current servers to `servers`, without duplicates. Resolves
 * names and reads files, so it may block for long. Returns UNAVAILABLE if a
 * name or file is unusable or yields no server, INVALID_ARGUMENT for too many
 * servers in a list, or RESOURCE_EXHAUSTED. Any error in a file gives
 * UNAVAILABLE. A name that can't be resolved keeps its servers from
 * `servers->previous`. After a failure, the list is either usable or empty, and
 * must be freed too. */
enum rpcrt_code rpcrt__target_resolve(const char *target, bool tls,
                                      struct rpcrt__error *ret_error,
                                      struct rpcrt__servers *servers);

/* -- the channel's endpoints ----------------------------------------------- */

/* Create a new channel's endpoints at once if `kind` is fixed, or else start
 * the resolver thread. The channel's address must have been checked. */
enum rpcrt_code rpcrt__channel_resolve(struct rpcrt_channel *channel,
                                       enum rpcrt__target_kind kind,
                                       struct rpcrt__error *ret_error);

/* Draw a new order for a shuffled list if this process has inherited the old one
 * through fork(). Otherwise all children would choose the same server. [locked] */
void rpcrt__channel_shuffle_after_fork(struct rpcrt_channel *channel);

/* Join the threads of a closing channel. A resolver that is blocked in a lookup
 * is detached instead, and keeps its reference to the channel. */
void rpcrt__channel_join(struct rpcrt_channel *channel);

/* Free the endpoints, whose threads have been joined, and the resolver. */
void rpcrt__channel_free_endpoints(struct rpcrt_channel *channel);

#endif
