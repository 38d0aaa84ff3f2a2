/*
 * The stage, between its files. Schedules include stage.h.
 *
 *   stage.c        members, messages, and the verbs of a schedule
 *   stage_check.c  the safety rules, checked after each event
 *   stage_end.c    the calm end of each day, which checks liveness
 */
#ifndef TESTS_SUPPORT_CLUSTER_STAGE_INNER_H
#define TESTS_SUPPORT_CLUSTER_STAGE_INNER_H

#include "kv/raft/core/core.h"
#include "tests/support/cluster/stage.h"

#define ELECTION_MS 1000u
#define HEARTBEAT_MS 100u
#define LOG_MAX 64u
#define TERMS_MAX 64u
#define SENT_MAX 4096u

#define TYPE(name) KV__V1__CLUSTER_MESSAGE__TYPE__##name

/* The terms of entries, by index from 1 on. */
struct log {
    uint64_t last;
    uint64_t terms[LOG_MAX];
};

struct member {
    struct kvs_core *core; /* NULL: not running */
    uint64_t term;         /* as saved */
    uint64_t vote;
    struct log log; /* includes the entries that a snapshot has replaced */
    struct log disk;
    uint64_t snapshot; /* index of its last entry; 0: no snapshot */
    uint64_t leads;    /* the last term in which the member led */
};

struct sent {
    unsigned from;
    struct kvs_core_message message;
    struct kvs_log_entry *entries[LOG_MAX];
    bool arrived;
};

struct stage {
    const struct kvs_core_ops *ops;
    struct kvs_configuration configuration;
    struct member members[KVS_MEMBERS_MAX + 1];
    unsigned n;
    int64_t now_ms;
    size_t n_sent;
    struct sent sent[SENT_MAX];
    uint64_t leaders[TERMS_MAX];
    struct log committed;
    uint64_t committed_in[LOG_MAX]; /* the term of the member that committed */
    enum sim_step step;
    bool wrong;
    bool unsafe;
    bool stopped;
    FILE *story;
};

/* Whether a crash loses what is not on the disk. */
static inline bool
stage_forgets(const struct stage *stage)
{
    return stage->step >= SIM_STEP_RESTART;
}

/* -- stage.c --------------------------------------------------------------- */

/* Add to the story, unless the day has already gone wrong. */
void stage_say(struct stage *stage, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
#define WRONG(stage, ...) (stage_say(stage, __VA_ARGS__), (stage)->wrong = true)

/* Give a member an event, and start the member first if necessary. */
void stage_tell(struct stage *stage, unsigned who, struct kvs_core_event event);
struct kvs_core_state stage_state(struct stage *stage, unsigned who);

/* Deliver a message, without its entries after `last`. */
void stage_deliver(struct stage *stage, struct sent *sent, uint64_t last);
/* Drop the n oldest messages, delivered or not. */
void stage_drop(struct stage *stage, size_t n);
/* Finish writing a member's log. */
void stage_flush(struct stage *stage, unsigned who);

/* -- stage_check.c --------------------------------------------------------- */

/* Check a member after it has handled an event. */
void stage_check(struct stage *stage, unsigned who,
                 const struct kvs_core_actions *actions);

/* -- stage_end.c ----------------------------------------------------------- */

/* Repair everything, and expect the cluster to do what the step asks for. */
void stage_end(struct stage *stage);

#endif
