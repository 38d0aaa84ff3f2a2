/*
 * Members that are nothing but cores, with a network and disks that a test
 * makes of a seed, on a clock of its own. All that every core has to keep to is
 * checked after each event: see actions.h.
 */
#ifndef TESTS_CORE_CREW_H
#define TESTS_CORE_CREW_H

#include "kv/raft/core/core.h"
#include "support/scope.h"

#include <criterion/criterion.h>

#define CREW_MAX 9u
#define CREW_LOG_MAX 20000u
#define CREW_TERMS_MAX 4000u

#define CREW_ELECTION_MS 1000u
#define CREW_HEARTBEAT_MS 100u

/* Entries by their index; those before `first` are gone. */
struct crew_log {
    uint64_t first;
    uint64_t last;
    struct kvs_log_entry *entries[CREW_LOG_MAX + 1];
};

struct crew_state {
    uint64_t index;
    uint64_t index_term;
    struct kvs_configuration configuration;
};

struct crew_write {
    int64_t due_ms;
    uint64_t index;
    size_t n_entries;
    struct kvs_log_entry **entries;
    struct crew_write *next;
};

struct crew_member {
    struct crew *crew;
    uint64_t id;
    struct kvs_core *core; /* NULL: it does not run */
    struct kvs_core_state told;
    struct crew_log log;
    struct crew_state applied;
    int64_t install_ms; /* 0: no state is being fetched */
    struct crew_state install;

    /* What stays when it crashes. */
    uint64_t term;
    uint64_t vote;
    struct crew_state saved;
    struct crew_log disk;
    struct crew_write *writes; /* not on the disk yet, the oldest first */
};

struct crew_packet {
    int64_t due_ms;
    uint64_t to;
    struct kvs_core_message message;
    struct kvs_log_entry **entries;
    struct kvs_configuration configuration;
    struct crew_packet *next;
};

struct crew {
    int64_t now_ms;
    uint64_t chance;
    unsigned loss; /* messages of a thousand that are lost */
    unsigned net_ms;
    unsigned disk_ms;
    unsigned compact_every; /* entries; 0: never */
    uint64_t compacts;      /* nobody else does; 0: all */
    bool pre_votes;         /* all know them, and notice a crash */
    size_t n;
    struct crew_member members[CREW_MAX + 1]; /* by id, from 1 on */
    bool cut[CREW_MAX + 1][CREW_MAX + 1];     /* from, to */
    bool still[CREW_MAX + 1];                 /* see crew_stand_still() */
    struct crew_packet *packets;              /* in the order of sending */
    int64_t link_ms[CREW_MAX + 1][CREW_MAX + 1];
    unsigned n_installs;

    struct kvs_log_entry **all; /* all entries there ever were */
    size_t n_all;
    uint64_t leaders[CREW_TERMS_MAX];
    struct kvs_log_entry *committed[CREW_LOG_MAX + 1];
    uint64_t n_committed;
};

/* Members 1 to n, of which the first n_voters have a log with a configuration
 * that has them; the others have nothing. None runs. */
struct crew *crew_new(unsigned seed, size_t n, size_t n_voters);
void crew_free(struct crew *crew);

static inline void
scope_free_crew(struct crew **crew)
{
    crew_free(*crew);
}

#define CREW_OF(name, made)                                                    \
    CLOSED_BY(scope_free_crew) struct crew *name = (made)

/* Whether the core that is tried does. */
bool crew_knows_pre_votes(void);

/* Below `limit`, by chance. */
unsigned crew_chance(struct crew *crew, unsigned limit);

void crew_start(struct crew *crew, uint64_t id);
void crew_start_all(struct crew *crew);
void crew_crash(struct crew *crew, uint64_t id);
/* Nobody hears of it, and it hears of nobody; or all is well again. */
void crew_cut(struct crew *crew, uint64_t id, bool cut);
/* It does nothing, and what is sent to it waits; or it goes on, and sees the time before
 * it reads that. */
void crew_stand_still(struct crew *crew, uint64_t id, bool still);
void crew_run(struct crew *crew, unsigned ms);

/* Who leads in the latest term; 0: nobody. */
uint64_t crew_leader(const struct crew *crew);
/* Run until somebody leads whom a majority follows. */
uint64_t crew_await_leader(struct crew *crew);
/* Run until all of the leader's configuration that run have its log,
 * committed. */
void crew_await_peace(struct crew *crew);

enum rpcrt_code crew_tell(struct crew *crew, uint64_t id,
                          struct kvs_core_event event);
/* Writes; they are not awaited. */
enum rpcrt_code crew_submit(struct crew *crew, uint64_t id, size_t n);
struct kvs_log_entry *
crew_configuration(const struct kvs_configuration *configuration, uint64_t term,
                   uint64_t index);
/* Submit a configuration with another role for `who`: learner, voter, or
 * none. */
enum crew_role { CREW_GONE, CREW_LEARNER, CREW_VOTER };
enum rpcrt_code crew_change(struct crew *crew, uint64_t id, uint64_t who,
                            enum crew_role role);

#endif
