/*
 * Discovers and queries the servers of a primary-replica group.
 */
#ifndef CLIENTS_KVCTL_MEMBERS_H
#define CLIENTS_KVCTL_MEMBERS_H

#include "lib/cli.h"
#include "kv/v1/replication.client.h"

/* The largest group: a primary and its maximum number of replicas. */
#define MEMBERS_MAX 17u
#define MEMBER_ADDRESS_SIZE 256u

struct member {
    struct cli cli; /* a copy of the command's settings, with this member's
                       address and connection */
    char dial_address[MEMBER_ADDRESS_SIZE]; /* the address at which kvctl
                                               connects to the member */
    char address[MEMBER_ADDRESS_SIZE];      /* the address that the member
                                               reports as its own */
    const Kv__V1__Member *state;            /* the member's last reply; NULL if
                                               it gave no usable reply */
    /* During a promotion: `state` as it was before sealing, and the call that
     * owns it. It doesn't show that the member is sealed or has stood still. */
    const Kv__V1__Member *discovered;
    struct rpcrt_call *discovery;
    bool sealed;
    bool loses; /* its log forked from the one that the operator chose */
    char trouble[CLI_FAILURE_SIZE]; /* why `state` is NULL */
};

struct members {
    size_t n_members;
    struct member members[MEMBERS_MAX];
};

/* Query the servers in --address and, transitively, the servers that they name,
 * up to MEMBERS_MAX in all. Returns the group, or NULL after printing the
 * error, for example if no server replied. */
struct members *members_find(struct cli *cli, int *ret_exit);

/* Check the result `code` of a call that wrote `member->state`. If the call
 * failed or the reply has no position, clear the state, store the error in
 * `trouble` and return false. */
bool member_accept_reply(struct member *member, enum rpcrt_code code);

/* Close the members' connections and free the group. */
void members_free(struct members *members);

/* Print the members as a table or as JSON. Returns the exit code. */
int members_print(const struct cli *cli, const struct members *members);

#endif
