/*
 * Members of a cluster as processes: a group (support/group.h) that kvctl makes
 * one, and what its members say of it.
 *
 * All know member N as "ipc://mN.socket", which is for each a link of its own.
 * What a member says to another one goes up its link to him; so a link that
 * loses what goes up makes one deaf to the other, not the other way round.
 */
#ifndef TESTS_CLUSTER_MEMBERS_H
#define TESTS_CLUSTER_MEMBERS_H

#include "support/group.h"

/* Start all, and make a cluster of the first. Flags as below. */
void members_found(struct group *group, unsigned n_members,
                   const char *const *flags);
#define FOUNDED_CLUSTER(...)                                                   \
    OPEN_AS(group, members_found, group_close, __VA_ARGS__)

/* Start all, and make them one cluster. With flags for each: see group.h; they
 * end with NULL. */
void members_open(struct group *group, unsigned n_members,
                  const char *const *flags);
#define CLUSTER(...) OPEN_AS(group, members_open, group_close, __VA_ARGS__)

/* Run `kvctl cluster VERB [ARGUMENT]` at a member, with a time for it. */
void members_run(const struct group *group, unsigned member, const char *verb,
                 const char *argument, struct daemon_result *ret_result);

/* The same for what must work. */
void members_do(const struct group *group, unsigned member, const char *verb,
                const char *argument);

/* What a member says, without asking others. */
struct member_state {
    uint64_t id;
    bool leads;
    uint64_t term;
    uint64_t leader; /* id */
    uint64_t last;   /* entry of its log */
    uint64_t committed;
    uint64_t applied;
    unsigned n_members;
    char address[DAEMON_ADDRESS_SIZE]; /* for other members */
};
bool member_state(const struct group *group, unsigned member,
                  struct member_state *ret_state);

/* Wait until the members that live have one leader, and all that it has. The
 * test fails after a minute. */
void members_await(const struct group *group);

/* Wait until one that lives leads, in a term behind `after`. */
unsigned members_leader(const struct group *group, uint64_t after);

#endif
