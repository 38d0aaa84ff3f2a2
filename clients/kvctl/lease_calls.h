/*
 * Calls of the Lease service that wait through a change of leader or primary.
 *
 * No server times leases during such a change, so calls fail with UNAVAILABLE.
 * These functions then retry until --timeout, at each of the servers in turn.
 * That replaces `cli->channel` and `cli->call`, so no other call may be using the
 * channel. They don't wait if no server can be reached in the first place.
 *
 * Each returns 0, or the exit code after printing the error. A reply is valid
 * until the next call. `*ret_sent_ms` is when the last attempt began: the lease
 * lasts at least its TTL from then on.
 */
#ifndef CLIENTS_KVCTL_LEASE_CALLS_H
#define CLIENTS_KVCTL_LEASE_CALLS_H

#include "kv/v1/lease.client.h"
#include "kvctl/kvctl.h"

/* Create a lease. A failed attempt may leave another, which has no keys and
 * expires. */
int kvctl_lease_grant(struct cli *cli, uint32_t ttl_ms, uint64_t *ret_sent_ms,
                      const Kv__V1__LeaseGrantReply **ret_reply);

int kvctl_lease_get(struct cli *cli, uint64_t id,
                    const Kv__V1__LeaseGetReply **ret_reply);

/* Renew a lease once. `*ret_ttl_ms` is 0 if it has ended. */
int kvctl_lease_renew(struct cli *cli, uint64_t id, uint64_t *ret_sent_ms,
                      uint32_t *ret_ttl_ms);

/* End a lease. If a retry finds none, an earlier attempt may have ended it. That
 * counts as success, with `*ret_reply` set to NULL. */
int kvctl_lease_revoke(struct cli *cli, uint64_t id,
                       const Kv__V1__LeaseRevokeReply **ret_reply);

#endif
