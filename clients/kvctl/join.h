/*
 * kvctl cluster add: check a server, add it, and follow it until it votes.
 */
#ifndef CLIENTS_KVCTL_JOIN_H
#define CLIENTS_KVCTL_JOIN_H

#include "kv/v1/cluster.pb-c.h"
#include "lib/cli.h"

/* Print a cluster's state. Returns the exit code. */
typedef int kvctl_show_fn(const struct cli *cli,
                          const Kv__V1__ClusterState *state);

/* Add the server with the client address `address`, print its progress to
 * standard error, and `show` the cluster once it votes. With `replace`, its own
 * data may be lost. Returns the exit code, after printing any error. */
int kvctl_join(struct cli *cli, const char *address, bool replace,
               kvctl_show_fn *show);

#endif
