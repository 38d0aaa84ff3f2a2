/*
 * A group of kvd processes that replicate, and what befalls such groups: kills,
 * pauses, links that break or get slow, and operators who promote. Or the
 * members of a cluster, who choose their leader themselves: see
 * tests/kv/cluster/members.h.
 *
 * Each member and each operator has a folder of its own to run in. There
 * "ipc://m1.socket" is its own link to member 1, with a proxy on the way: all
 * know members by the same addresses, and still each link can be cut alone.
 * Clients reach a member through no proxy.
 */
#ifndef TESTS_SUPPORT_GROUP_H
#define TESTS_SUPPORT_GROUP_H

#include "support/daemon.h"

#include <signal.h>

#define GROUP_MEMBERS_MAX 5u
#define GROUP_OPERATORS 2u
#define GROUP_PLACES (GROUP_MEMBERS_MAX + GROUP_OPERATORS)
#define GROUP_FLAGS_MAX 6u

struct proxy;

/* One kvd. */
struct group_member {
    struct daemon daemon;
    bool alive;
    char client_address[DAEMON_ADDRESS_SIZE]; /* absolute: for any folder */
    char peer_address[DAEMON_ADDRESS_SIZE];   /* where links lead to */
    /* For its next starts: more flags, and as in daemon_options. */
    const char *flags[GROUP_FLAGS_MAX];
    uint64_t file_size_max;
};

struct group {
    char folder[64];
    unsigned n_members;
    const char *acknowledge; /* NULL: they are to be a cluster */
    struct group_member members[GROUP_MEMBERS_MAX];
    struct proxy *links[GROUP_PLACES][GROUP_MEMBERS_MAX]; /* from, to */
};

/* Make the folders and links; nobody runs yet. Members of a cluster
 * (acknowledge NULL) have no operators that come through links. */
void group_init(struct group *group, unsigned n_members,
                const char *acknowledge);
#define IDLE_GROUP(...) OPEN_AS(group, group_init, group_close, __VA_ARGS__)

/* The same, start all, and wait until member 0 serves and the others follow. */
void group_open(struct group *group, unsigned n_members,
                const char *acknowledge);
#define GROUP(...) OPEN(group, __VA_ARGS__)

/* End all that run by SIGTERM, each must end well; remove everything. */
void group_close(struct group *group);

/* Check a time limit that a busy machine can miss. A late test fails, but goes on. It gets a second
 * try if nothing else fails, and if each member answers a read in group_close(). */
void group_expect_in_time(const char *what, int64_t took_ms, int64_t limit_ms);

/* -- members --------------------------------------------------------------- */

/* Start a member, with the role that it had at first, if any; and end it. Only
 * on the thread of the test. */
void group_start(struct group *group, unsigned member);
void group_end(struct group *group, unsigned member, int signal_number);

/* SIGSTOP and SIGCONT. The first waits until all threads have stopped. */
void group_pause(const struct group *group, unsigned member);
void group_resume(const struct group *group, unsigned member);

/* What a member says of itself. */
struct group_state {
    bool primary;
    uint64_t promised_epoch;
    uint64_t epoch;
    uint64_t revision;
    unsigned n_followers; /* of a primary, connected */
    unsigned n_orphans;
    uint32_t age_ms; /* of a replica */
    char trouble[256];
};

/* Ask it. False: it does not answer. */
bool group_state(const struct group *group, unsigned member,
                 struct group_state *ret_state);

/* Let it promise itself to an epoch, as the first steps of a promotion do.
 * False: it refuses. */
bool group_seal(const struct group *group, unsigned member, uint64_t epoch);

/* Wait until a member is the primary and all others that live have the same
 * log; the test fails after a minute. */
void group_await(const struct group *group, unsigned primary);

/* Write the path of a file in the data of a member. */
void group_path(const struct group *group, unsigned member, const char *file,
                char *ret_path, size_t size);

/* Return how many lines of a member's log contain `text`. */
unsigned group_times_logged(const struct group *group, unsigned member,
                            const char *text);

/* Wait until a member has logged `text`, or until the test's time is over. */
void group_log_await(const struct group *group, unsigned member,
                     const char *text);

/* -- links ----------------------------------------------------------------- */

#define GROUP_OPERATOR(n) (GROUP_MEMBERS_MAX + (n))

/* Replace the faults of a link: words as of rpcproxy, such as "blackhole=1",
 * towards the member and back; NULL: none. */
void group_link(struct group *group, unsigned from, unsigned to, const char *up,
                const char *down);

/* Cut a member from all others, operators too; and undo that. What was on its
 * way comes late. Clients still reach it. */
void group_isolate(struct group *group, unsigned member);
void group_rejoin(struct group *group, unsigned member);

/* -- disks and clocks ------------------------------------------------------ */

/* Before members are started that may get a slow disk or a wrong clock. */
void faults_prepare(void);

/* Begin or end one of the faults in support/preload/trouble.h. */
void faults_trouble(const struct group *group, unsigned member,
                    const char *name, bool begins);

/* -- operators ------------------------------------------------------------- */

struct group_promotion {
    unsigned operator_number;
    unsigned member;         /* that is asked to take over */
    const char *acknowledge; /* NULL: as before */
    bool accept_loss;
    /* Out: whether it was done; then what is told of it, or why not. */
    bool done;
    unsigned winner;
    uint64_t epoch;
    uint64_t revision;
    char why[512];
};

/* Run `kvctl promote`; any thread. Returns `done`. */
bool group_promote(const struct group *group,
                   struct group_promotion *promotion);

/* Promote a member, for whom it must work, and wait as group_await(). */
void group_switch(const struct group *group, unsigned member);

#endif
