/*
 * kvctl cluster add: check a server, add it, and follow it until it votes.
 */
#ifndef CLIENTS_KVCTL_JOIN_H
#define CLIENTS_KVCTL_JOIN_H

#include "kv/v1/cluster.pb-c.h"
#include "lib/cli.h"

/* Add the server with the client address `address`, and print its progress to
 * standard error. With `replace`, its own data may be lost. Returns 0 and the
 * cluster's state, which belongs to `cli->call`; or the exit code, after
 * printing the error. */
int kvctl_join(struct cli *cli, const char *address, bool replace,
               const Kv__V1__ClusterState **ret_state);

#endif
