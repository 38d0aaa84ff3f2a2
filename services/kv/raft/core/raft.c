/*
 * Raft, as Ongaro and Ousterhout describe it in "In Search of an Understandable
 * Consensus Algorithm" (2014). Numbers like 5.2 are sections of that paper, and
 * the names follow its figure 2. Topics that the paper leaves out are in
 * Ongaro's thesis, "Consensus: Bridging Theory and Practice" (2014).
 *
 * It is a core: it takes events and returns actions. See core.h.
 */
#include "kv/raft/core/core.h"
#include "kv/raft/core/terms.h"
#include "text/service_phrases.h"

#include <inttypes.h>
#include <stdlib.h>

/* This core's function table, which core.c lists. */
extern const struct kvs_core_ops kvs_core_raft;

#define VOTE KV__V1__CLUSTER_MESSAGE__TYPE__VOTE
#define VOTED KV__V1__CLUSTER_MESSAGE__TYPE__VOTED
#define APPEND KV__V1__CLUSTER_MESSAGE__TYPE__APPEND
#define APPENDED KV__V1__CLUSTER_MESSAGE__TYPE__APPENDED
#define INSTALL KV__V1__CLUSTER_MESSAGE__TYPE__INSTALL
#define TIMEOUT_NOW KV__V1__CLUSTER_MESSAGE__TYPE__TIMEOUT_NOW

/* The size of `messages`. An event sends at most MESSAGES_MAX - 1 messages; the
 * last slot takes those that are dropped. */
#define MESSAGES_MAX (4 * KVS_MEMBERS_MAX)
/* The maximum number of unacknowledged entries in flight to one member. */
#define INFLIGHT_MAX 1024u

/* The state that a candidate or leader keeps for another member. */
struct progress {
    uint64_t id;    /* 0: the slot is free, or is this member's own */
    bool granted;   /* the peer granted its vote in this election */
    uint64_t next;  /* nextIndex: the next entry to send */
    uint64_t match; /* matchIndex: the last entry known to be replicated on the
                       peer's disk */
    uint64_t
        regain; /* index up to which the peer must recover lost entries before
                   it votes; 0: none */
    /* True if entries are sent without waiting for replies. False while the
     * leader probes for the point where the logs diverge, by asking if the peer
     * has entry `next` - 1. */
    bool pipelined;
    uint64_t commit;    /* commit index that the last AppendEntries gave the
                           peer */
    int64_t contact_ms; /* time of the peer's last reply to this leader */
};

struct raft {
    struct kvs_core core;
    struct kvs_core_options options;
    struct kvs_core_state state;
    int64_t now_ms;

    /* The terms of the log's entries. The log ends at state.last, and starts at
     * or before `base`, an index up to which the store has applied all
     * entries. */
    struct kvs_terms terms;
    uint64_t base;
    uint64_t written; /* last log index that is on this member's disk */
    uint64_t agreed;  /* last index known to match the log of this term's
                         leader */
    bool installing;  /* a snapshot is being fetched to replace the store and
                         the log */

    /* The latest configuration in the log, and the previous configuration,
     * which is committed. */
    struct kvs_configuration configuration;
    struct kvs_configuration previous_configuration;

    /* Election state. */
    int64_t contact_ms;     /* time of the last message from the leader;
                               on_lost() backdates it */
    int64_t timer_start_ms; /* time at which the election timer was last
                               reset */
    uint32_t round_ms;      /* lower bound of the election timeout; the upper
                               bound is twice as long */
    uint32_t timeout_ms;    /* the election timeout, chosen at random from
                               `round_ms` */
    bool pre_votes;         /* all voters support pre-votes */
    bool pre_voting;        /* this candidate is in the pre-vote phase */
    bool was_paused;        /* the last timeout was ignored, because this
                               process had been paused */

    /* A candidate's or leader's state for each member, in the order of
     * configuration.members. */
    struct progress peers[KVS_MEMBERS_MAX];

    /* Leader state. */
    uint64_t noop;       /* index of the EMPTY entry that started this leader's
                            term */
    int64_t majority_ms; /* time of the last check that found recent replies
                            from a majority, plus later pauses */
    uint64_t transferee; /* target of a leadership transfer, until
                            `transferee_until_ms`; 0: none */
    int64_t transferee_until_ms;

    struct common_error *error; /* result of the event being processed */
    struct kvs_log_entry *own_entry;
    struct kvs_core_actions actions;
    struct kvs_core_message messages[MESSAGES_MAX];
};

static uint64_t
term_at(const struct raft *self, uint64_t index)
{
    return kvs_terms_at(&self->terms, index);
}

/* -- membership ------------------------------------------------------------ */

static bool
is_voter(const struct raft *self, uint64_t id)
{
    const struct kvs_peer *peer =
        kvs_configuration_find(&self->configuration, id);

    return peer != NULL && peer->voter;
}

/* Return the progress of member `id`, or NULL if `id` is unknown or is this
 * member. */
static struct progress *
progress_of(struct raft *self, uint64_t id)
{
    size_t i;

    for (i = 0; i < KVS_MEMBERS_MAX; i++) {
        if (id != 0 && self->peers[i].id == id) {
            return &self->peers[i];
        }
    }
    return NULL;
}

/* Switch to a configuration. Members that remain keep their progress, and new
 * members start at the end of the log. */
static void
configuration_set(struct raft *self,
                  const struct kvs_configuration *configuration)
{
    struct progress peers[KVS_MEMBERS_MAX] = {{.id = 0}};
    size_t i;

    for (i = 0; i < configuration->n; i++) {
        uint64_t id = configuration->members[i].id;
        const struct progress *known = progress_of(self, id);

        if (known != NULL) {
            peers[i] = *known;
        } else if (id != self->options.id) {
            peers[i] =
                (struct progress){.id = id, .next = self->state.last + 1};
        }
    }
    memcpy(self->peers, peers, sizeof(peers));
    self->configuration = *configuration;
}

/* Adopt the configuration in `entry`, if it holds a newer one: a member uses
 * the latest configuration in its log, committed or not (6). Returns false if
 * the entry can't be decoded. */
static bool
configuration_adopt(struct raft *self, const struct kvs_log_entry *entry)
{
    struct kvs_configuration configuration;

    if (entry->kind != KVS_LOG_CONFIGURATION ||
        entry->index <= self->configuration.index) {
        return true;
    }
    if (!kvs_configuration_decode((struct kvs_slice){entry->data, entry->size},
                                  entry->index, &configuration)) {
        return false;
    }
    self->previous_configuration = self->configuration;
    configuration_set(self, &configuration);
    return true;
}

static uint64_t
vote_of(const struct progress *peer)
{
    return peer->granted;
}

static uint64_t
match_of(const struct progress *peer)
{
    return peer->match;
}

static uint64_t
contact_of(const struct progress *peer)
{
    return (uint64_t)peer->contact_ms;
}

/* Return the highest value that a majority of the voters has reached.
 * `value_of` gives each peer's value, and `own` is this member's. */
static uint64_t
majority_of(const struct raft *self, uint64_t own,
            uint64_t (*value_of)(const struct progress *peer))
{
    uint64_t values[KVS_MEMBERS_MAX] = {0}; /* sorted in descending order */
    size_t n = 0;
    size_t i;

    for (i = 0; i < self->configuration.n; i++) {
        if (self->configuration.members[i].voter) {
            uint64_t value =
                self->peers[i].id == 0 ? own : value_of(&self->peers[i]);
            size_t at = n++;

            for (; at > 0 && values[at - 1] < value; at--) {
                values[at] = values[at - 1];
            }
            values[at] = value;
        }
    }
    return values[n / 2];
}

/* -- log ------------------------------------------------------------------- */

static bool
log_push(struct raft *self, const struct kvs_log_entry *entry)
{
    bool good = kvs_terms_push(&self->terms, entry->term);

    self->state.last = self->terms.last;
    return good && configuration_adopt(self, entry);
}

/* Remove the entries after `last`. If they include the latest configuration,
 * revert to the previous one. */
static void
log_truncate(struct raft *self, uint64_t last)
{
    kvs_terms_cut_after(&self->terms, last);
    self->state.last = last;
    if (self->written > last) {
        self->written = last;
    }
    if (self->configuration.index > last) {
        configuration_set(self, &self->previous_configuration);
    }
}

/* Return true if the log has an entry with this index and term, or if the index
 * was compacted away, which means that the store has applied it. */
static bool
has_entry(const struct raft *self, uint64_t index, uint64_t term)
{
    return index < self->terms.first ||
           (index <= self->state.last && term_at(self, index) == term);
}

/* -- messages -------------------------------------------------------------- */

static struct kvs_core_message *
message_add(struct raft *self, Kv__V1__ClusterMessage__Type type, uint64_t to)
{
    struct kvs_core_message *message =
        &self->messages[self->actions.n_messages];

    if (self->actions.n_messages < MESSAGES_MAX - 1) {
        self->actions.n_messages++; /* A message beyond the capacity is dropped,
                                       as if the network had lost it. */
    }
    *message = (struct kvs_core_message){
        .type = type, .peer = to, .term = self->state.term};
    return message;
}

/* Send AppendEntries to a peer: with the entries that it lacks, or with none as
 * a heartbeat. If those entries were compacted away, send InstallSnapshot
 * instead (7). A snapshot is expensive, so a heartbeat never triggers one: it
 * only probes what the peer lacks. */
static void
append_send(struct raft *self, struct progress *peer, bool with_entries)
{
    struct kvs_core_message *message;
    uint64_t end;

    if (peer->next <= self->terms.first) {
        peer->pipelined = false;
        peer->next = self->base + 1;
        if (with_entries) {
            (void)message_add(self, INSTALL, peer->id);
            return;
        }
    }
    message = message_add(self, APPEND, peer->id);
    message->index = peer->next - 1;
    message->index_term = term_at(self, message->index);
    message->commit = self->state.commit;
    message->regain = peer->regain;
    if (with_entries) {
        uint64_t first = peer->pipelined ? peer->match : message->index;

        end = first + INFLIGHT_MAX < self->state.last ? first + INFLIGHT_MAX
                                                      : self->state.last;
        message->n_entries = (size_t)(end - message->index);
    }
    end = message->index + message->n_entries;
    if (peer->pipelined) {
        peer->next = end + 1; /* The peer rejects a later message if these
                                 entries are lost. */
    }
    peer->commit = message->commit < end ? message->commit : end;
}

/* Send new entries to a pipelined peer, unless INFLIGHT_MAX entries are already
 * in flight. */
static void
pipeline_fill(struct raft *self, struct progress *peer)
{
    if (peer->pipelined && peer->next <= self->state.last &&
        peer->next <= peer->match + INFLIGHT_MAX) {
        append_send(self, peer, true);
    }
}

/* Once the whole log is committed, send the commit index to the peers that have
 * all entries, because their clients may be waiting for it. Other peers get it
 * with their next entries. */
static void
commit_announce(struct raft *self)
{
    size_t i;

    for (i = 0; i < KVS_MEMBERS_MAX && self->state.commit == self->state.last;
         i++) {
        struct progress *peer = &self->peers[i];

        if (peer->id != 0 && peer->match == self->state.last &&
            peer->commit < self->state.commit) {
            append_send(self, peer, false);
            self->messages[self->actions.n_messages - 1].quiet = true;
        }
    }
}

/* Return the last index that both matches the leader's log and is on this
 * member's disk. */
static uint64_t
confirmed(const struct raft *self)
{
    return self->written < self->agreed ? self->written : self->agreed;
}

/* Send a successful reply to AppendEntries. */
static void
appended_send(struct raft *self, uint64_t to)
{
    struct kvs_core_message *message = message_add(self, APPENDED, to);

    message->index = confirmed(self);
    message->regain = self->state.regain;
}

/* -- leader election, 5.2 -------------------------------------------------- */

/* Set the election timer to a random timeout of one to two times `round_ms`.
 * Random timeouts keep the members from all becoming candidates at once. */
static void
timer_set(struct raft *self, uint32_t round_ms)
{
    uint32_t *seed = &self->options.seed;

    *seed = *seed * 1664525u + 1013904223u;
    self->round_ms = round_ms;
    self->timeout_ms = round_ms + (*seed >> 8) % round_ms;
    self->state.due_ms = self->timer_start_ms + self->timeout_ms;
}

static uint32_t
round_short(const struct raft *self)
{
    return self->options.heartbeat_ms < self->options.election_ms
               ? self->options.heartbeat_ms
               : self->options.election_ms;
}

/* Become a follower, and advance to `term` if it is higher. `leader` is 0 if
 * unknown. A follower that only learns of a new term doesn't reset its election
 * timer, because it may be the only member whose log can win an election. */
static void
become_follower(struct raft *self, uint64_t term, uint64_t leader)
{
    if (term > self->state.term) {
        self->state.term = term;
        self->state.vote = self->state.regain == 0 ? 0 : KVS_CORE_NO_VOTE;
        self->actions.save_vote = true;
        self->agreed = 0;
        self->state.fits = false;
    }
    if (self->state.role != KVS_CORE_FOLLOWER || leader != 0) {
        self->timer_start_ms = self->now_ms;
    }
    self->state.role = KVS_CORE_FOLLOWER;
    self->state.leader = leader;
    self->transferee = 0;
    timer_set(self, leader != 0 ? self->options.election_ms : self->round_ms);
}

/* Become the leader, and append an EMPTY entry. Entries from earlier terms are
 * committed only together with an entry of the current term (5.4.2). */
static void
become_leader(struct raft *self)
{
    size_t i;

    self->own_entry =
        kvs_log_entry_new(KVS_LOG_EMPTY, self->state.term, self->state.last + 1,
                          (struct kvs_slice){NULL, 0});
    if (self->own_entry == NULL || !log_push(self, self->own_entry)) {
        return; /* Without memory, stay a candidate, as if votes were lost. */
    }
    self->actions.entries = &self->own_entry;
    self->actions.n_entries = 1;
    self->noop = self->state.last;
    self->state.role = KVS_CORE_LEADER;
    self->state.leader = self->options.id;
    self->state.fits = true;
    self->majority_ms = self->now_ms;
    self->round_ms = self->options.election_ms;
    self->state.due_ms = self->now_ms + self->options.heartbeat_ms;
    for (i = 0; i < KVS_MEMBERS_MAX; i++) {
        if (self->peers[i].id != 0) {
            self->peers[i] =
                (struct progress){.id = self->peers[i].id, .next = self->noop};
            append_send(self, &self->peers[i], true);
            /* The peer replies to this heartbeat at once, without waiting for
             * its disk. So pipelining of client entries can start sooner. */
            append_send(self, &self->peers[i], false);
        }
    }
}

static void votes_count(struct raft *self);

/* Become a candidate, and send RequestVote to all voters. With `pre_voting`,
 * only ask if they would vote for this member (thesis, 9.6). Without pre-votes,
 * a member that was partitioned would return with a higher term and depose a
 * healthy leader. `is_transfer` means that the current leader requested this
 * election. */
static void
election_begin(struct raft *self, bool pre_voting, bool is_transfer)
{
    size_t i;

    if (!pre_voting) {
        become_follower(self, self->state.term + 1, 0);
        self->state.vote = self->options.id;
    }
    self->state.role = KVS_CORE_CANDIDATE;
    self->state.leader = 0;
    self->pre_voting = pre_voting;
    for (i = 0; i < KVS_MEMBERS_MAX; i++) {
        self->peers[i].granted = false;
        if (is_voter(self, self->peers[i].id)) {
            struct kvs_core_message *message =
                message_add(self, VOTE, self->peers[i].id);

            message->term += pre_voting;
            message->index = self->state.last;
            message->index_term = term_at(self, self->state.last);
            message->granted = is_transfer;
            message->pre_vote = pre_voting;
        }
    }
    votes_count(self); /* This member may be the only voter. */
}

static void
votes_count(struct raft *self)
{
    if (majority_of(self, 1, vote_of) == 0) {
        return;
    }
    if (self->pre_voting) {
        election_begin(self, false, false);
    } else {
        become_leader(self);
    }
}

/* Return true if this member is the leader, or has heard from the leader within
 * the minimum election timeout. */
static bool
has_live_leader(const struct raft *self)
{
    return self->state.role == KVS_CORE_LEADER ||
           (self->state.leader != 0 && self->now_ms - self->contact_ms <
                                           (int64_t)self->options.election_ms);
}

/* Handle RequestVote. Learners vote too, because the entry that promotes them
 * may not have reached them yet. */
static void
on_vote(struct raft *self, const struct kvs_core_message *message)
{
    uint64_t last_term = term_at(self, self->state.last);
    /* The candidate's log must be at least as up-to-date as this member's
     * (5.4.1). */
    bool has_all =
        message->index_term > last_term || (message->index_term == last_term &&
                                            message->index >= self->state.last);
    bool grants = message->term >= self->state.term && has_all &&
                  (message->pre_vote || self->state.vote == 0 ||
                   self->state.vote == message->peer) &&
                  (message->granted || !has_live_leader(self)) &&
                  !self->installing && self->state.regain == 0;
    struct kvs_core_message *reply;

    if (grants && !message->pre_vote) {
        self->timer_start_ms = self->now_ms;
        become_follower(self, self->state.term, 0);
        self->state.vote = message->peer;
        self->actions.save_vote = true;
    }
    reply = message_add(self, VOTED, message->peer);
    reply->granted = grants;
    reply->pre_vote = message->pre_vote;
    /* A reply to a pre-vote echoes the requested term, unless this member's
     * term is higher. */
    if (message->pre_vote && message->term > reply->term) {
        reply->term = message->term;
    }
}

static void
on_voted(struct raft *self, const struct kvs_core_message *message)
{
    struct progress *peer = progress_of(self, message->peer);
    uint64_t term = self->state.term + self->pre_voting;

    if (self->state.role != KVS_CORE_CANDIDATE || peer == NULL ||
        message->pre_vote != self->pre_voting || message->term < term) {
        return;
    }
    if (message->term > term) {
        become_follower(self, message->term, 0);
        return;
    }
    peer->granted |= message->granted;
    votes_count(self);
}

/* -- log replication, 5.3 -------------------------------------------------- */

/* Append the entries of an AppendEntries message. Entries that the log already
 * has are skipped. The first new or conflicting entry replaces the rest of the
 * log from its index on. */
static void
entries_take(struct raft *self, const struct kvs_core_message *message)
{
    struct kvs_log_entry *const *entries = message->entries;
    size_t i = 0;

    while (i < message->n_entries &&
           has_entry(self, entries[i]->index, entries[i]->term)) {
        i++;
    }
    if (i == message->n_entries) {
        return;
    }
    if (entries[i]->index <= self->state.commit) {
        (void)common_error_set(self->error, RPCRT_INTERNAL,
                               "a leader replaces entry %" PRIu64
                               ", which " KVS_SAYS_COMMITTED_HERE,
                               entries[i]->index);
        return;
    }
    log_truncate(self, entries[i]->index - 1);
    self->actions.entries = entries + i;
    self->actions.n_entries = message->n_entries - i;
    for (; i < message->n_entries; i++) {
        if (!log_push(self, entries[i])) {
            (void)common_error_no_memory(self->error);
            return;
        }
    }
}

/* Stop voting, even across a restart, until the log is recovered up to
 * `regain`. A member restored from an old copy may have lost its votes as well
 * as entries. Its vote could elect a leader that lacks entries which were
 * committed with this member's help. */
static void
votes_suspend(struct raft *self, uint64_t regain)
{
    if (self->state.regain == regain) {
        return;
    }
    if (self->state.role == KVS_CORE_CANDIDATE) {
        become_follower(self, self->state.term, 0);
    }
    self->state.regain = regain;
    self->state.vote = KVS_CORE_NO_VOTE;
    self->actions.save_vote = true;
}

static void
votes_resume(struct raft *self)
{
    uint64_t has = confirmed(self);
    /* If no leader has named an index to recover, wait for a committed entry of
     * the current term. That entry follows all entries committed earlier. */
    bool all = has >= self->state.commit &&
               term_at(self, self->state.commit) == self->state.term;

    if (self->state.regain == UINT64_MAX ? all : has >= self->state.regain) {
        self->state.regain = 0;
        self->state.vote = self->options.id; /* This blocks any other vote in
                                                the current term. */
        self->actions.save_vote = true;
    }
}

/* Return true if a leader's message shows that the leader lacks entries that
 * this member has committed. That happens if too many members were restored
 * from old copies; with lost votes, a term may even have had two leaders. The
 * checks rely on two facts: terms never decrease along a log, and no member's
 * commit index within a term exceeds its leader's. */
static bool
leader_lacks_committed(const struct raft *self,
                       const struct kvs_core_message *message)
{
    uint64_t base_term = term_at(self, self->base);

    return (message->type == APPEND && message->term == base_term &&
            message->commit < self->base) ||
           (message->index <= self->base && message->index_term > base_term) ||
           (message->index <= self->state.commit &&
            !has_entry(self, message->index, message->index_term));
}

/* Handle AppendEntries from the leader of the current term. */
static void
on_append(struct raft *self, const struct kvs_core_message *message)
{
    uint64_t end = message->index + message->n_entries;

    if (message->regain > confirmed(self)) {
        votes_suspend(self, message->regain);
    }
    if (!has_entry(self, message->index, message->index_term)) {
        struct kvs_core_message *reply =
            message_add(self, APPENDED, message->peer);

        /* The reply's `index` hints where the leader should retry: the end of
         * this log if it is too short, and otherwise the commit index, where
         * the logs must match. */
        reply->rejected = message->index;
        reply->index = self->state.last < message->index ? self->state.last
                                                         : self->state.commit;
        return;
    }
    entries_take(self, message);
    self->agreed = end > self->agreed ? end : self->agreed;
    self->state.fits |= end >= self->base;
    if (message->commit > self->state.commit && end > self->state.commit) {
        self->state.commit = message->commit < end ? message->commit : end;
    }
    if (self->actions.n_entries == 0 && !message->quiet) {
        appended_send(self, message->peer); /* With new entries, on_written()
                                               replies once they are on disk. */
    }
}

/* Advance the commit index to the last entry that a majority has on disk, if
 * that entry is from the current term (5.4.2). */
static void
commit_advance(struct raft *self)
{
    uint64_t index = majority_of(self, self->written, match_of);

    if (index > self->state.commit &&
        term_at(self, index) == self->state.term) {
        self->state.commit = index;
    }
}

static void
timeout_now_send(struct raft *self, const struct progress *peer)
{
    if (peer->id == self->transferee && peer->match == self->state.last) {
        struct kvs_core_message *message =
            message_add(self, TIMEOUT_NOW, peer->id);

        message->index = self->state.last;
        message->index_term = term_at(self, self->state.last);
    }
}

/* Return an upper bound on the index of any committed entry. A new leader
 * doesn't know the commit index yet, but its EMPTY entry follows all entries
 * committed earlier. */
static uint64_t
commit_bound(const struct raft *self)
{
    return self->state.commit > self->noop ? self->state.commit : self->noop;
}

static void
on_rejected(struct raft *self, const struct kvs_core_message *message,
            struct progress *peer)
{
    uint64_t hint = message->index < message->rejected ? message->index
                                                       : message->rejected - 1;

    /* The peer has rejected an entry that it had acknowledged, so it has lost
     * data. */
    if (message->rejected <= peer->match && message->index < peer->match) {
        peer->regain = commit_bound(self);
        peer->match = hint;
        peer->pipelined = false;
        peer->next = hint + 1;
        append_send(self, peer, true);
        return;
    }
    /* Stale rejections are ignored. A rejection counts only if it is beyond
     * `match` and, while probing, replies to the latest probe. */
    if (message->rejected > peer->match &&
        message->rejected <= self->state.last &&
        (peer->pipelined || message->rejected == peer->next - 1)) {
        peer->pipelined = false;
        peer->next = (hint > peer->match ? hint : peer->match) + 1;
        append_send(self, peer, true);
    }
}

static void
on_appended(struct raft *self, const struct kvs_core_message *message)
{
    struct progress *peer = progress_of(self, message->peer);
    uint64_t index =
        message->index < self->state.last ? message->index : self->state.last;

    if (peer == NULL || self->state.role != KVS_CORE_LEADER) {
        return;
    }
    peer->contact_ms = self->now_ms;
    if (message->rejected > 0) {
        on_rejected(self, message, peer);
        return;
    }
    if (index > peer->match) {
        peer->match = index;
        commit_advance(self);
    }
    if (message->regain != 0 && peer->regain == 0) {
        peer->regain = commit_bound(self);
    } else if (message->regain == 0 && peer->match >= peer->regain) {
        peer->regain = 0;
    }
    if (!peer->pipelined && index >= peer->next - 1) {
        peer->pipelined = true;
        peer->next = index + 1;
    }
    pipeline_fill(self, peer);
    timeout_now_send(self, peer);
}

/* -- snapshots, 7 ---------------------------------------------------------- */

static void
on_install(struct raft *self, const struct kvs_core_message *message)
{
    if (has_entry(self, message->index, message->index_term)) {
        self->agreed =
            message->index > self->agreed ? message->index : self->agreed;
    } else if (self->written == self->state.last) {
        self->installing = true;
        self->agreed = 0;
        self->actions.install = true;
    }
    /* No installation starts while entries are still being written. The leader
     * then has to send INSTALL again. */
    appended_send(self, message->peer);
}

static void
on_installed(struct raft *self, const struct kvs_core_event *event)
{
    if (!kvs_terms_reset(&self->terms, event->index, event->index_term)) {
        (void)common_error_no_memory(self->error);
        return;
    }
    self->installing = false;
    self->base = event->index;
    self->written = event->index;
    self->agreed = event->index;
    self->state.last = event->index;
    self->state.commit = event->index;
    self->previous_configuration = *event->configuration;
    configuration_set(self, event->configuration);
    if (self->state.leader != 0) {
        self->state.fits = true;
        appended_send(self, self->state.leader);
    }
}

static void
on_compacted(struct raft *self, const struct kvs_core_event *event)
{
    uint64_t first = event->first < event->index ? event->first : event->index;

    if (self->installing) {
        return;
    }
    if (event->index > self->base && event->index <= self->state.last) {
        self->base = event->index;
    }
    if (first > self->terms.first && first <= self->base) {
        kvs_terms_cut_before(&self->terms, first);
    }
}

/* -- client and operator requests ------------------------------------------ */

static bool
is_changing(const struct raft *self)
{
    return self->configuration.index > self->state.commit;
}

/* Return true if `entry` may be appended now. Otherwise set FAILED_PRECONDITION
 * in self->error. */
static bool
submit_check(const struct raft *self, const struct kvs_log_entry *entry)
{
    struct kvs_configuration configuration;

    if (self->state.role != KVS_CORE_LEADER || self->transferee != 0) {
        (void)common_error_set(
            self->error, RPCRT_FAILED_PRECONDITION,
            self->transferee == 0
                ? KVS_SAYS_NO_LEADER
                : "this member is handing over its leadership");
        return false;
    }
    if (entry->kind == KVS_LOG_CONFIGURATION &&
        (is_changing(self) || self->state.commit < self->noop ||
         !kvs_configuration_decode((struct kvs_slice){entry->data, entry->size},
                                   entry->index, &configuration) ||
         !kvs_configuration_may_follow(&self->configuration, &configuration))) {
        (void)common_error_set(self->error, RPCRT_FAILED_PRECONDITION,
                               "members change one at a time");
        return false;
    }
    return true;
}

static void
on_submit(struct raft *self, const struct kvs_core_event *event)
{
    struct kvs_log_entry *entry = event->entries[0];
    size_t i;

    if (!submit_check(self, entry)) {
        return;
    }
    entry->term = self->state.term;
    entry->index = self->state.last + 1;
    if (!log_push(self, entry)) {
        (void)common_error_no_memory(self->error);
        return;
    }
    self->actions.entries = event->entries;
    self->actions.n_entries = 1;
    for (i = 0; i < KVS_MEMBERS_MAX; i++) {
        pipeline_fill(self, &self->peers[i]);
    }
}

/* Start a leadership transfer. The target is sent TimeoutNow as soon as it has
 * all entries (thesis, 3.10). */
static void
on_transfer(struct raft *self, const struct kvs_core_event *event)
{
    const struct progress *peer = progress_of(self, event->peer);

    if (self->state.role != KVS_CORE_LEADER || self->transferee != 0 ||
        peer == NULL || !is_voter(self, event->peer)) {
        (void)common_error_set(self->error, RPCRT_FAILED_PRECONDITION,
                               "this member can't hand over to that one");
        return;
    }
    self->transferee = event->peer;
    self->transferee_until_ms = self->now_ms + self->options.election_ms;
    timeout_now_send(self, peer);
}

/* -- events ---------------------------------------------------------------- */

/* Return how late the timer fired, or 0 if it is late by less than a heartbeat
 * interval. A long delay means that this process was paused, as on a busy or
 * migrated machine. Messages may then be waiting unread, so the delay doesn't
 * count as silence of the other members. */
static int64_t
pause_ms(const struct raft *self)
{
    int64_t late_ms = self->now_ms - self->state.due_ms;

    return late_ms >= (int64_t)self->options.heartbeat_ms ? late_ms : 0;
}

/* Send heartbeats to all peers, or step down if no majority has replied for an
 * election timeout. */
static void
heartbeat(struct raft *self)
{
    size_t i;

    self->majority_ms += pause_ms(self);
    if (majority_of(self, (uint64_t)self->now_ms, contact_of) >=
        (uint64_t)self->majority_ms) {
        self->majority_ms = self->now_ms;
    } else if (self->now_ms - self->majority_ms >=
               (int64_t)self->options.election_ms) {
        become_follower(self, self->state.term,
                        0); /* Another member may be the leader by now. */
        return;
    }
    for (i = 0; i < KVS_MEMBERS_MAX; i++) {
        if (self->peers[i].id != 0) {
            append_send(self, &self->peers[i], false);
        }
    }
    self->state.due_ms = self->now_ms + self->options.heartbeat_ms;
}

static void
on_time(struct raft *self, const struct kvs_core_event *event)
{
    uint32_t election_ms = self->options.election_ms;
    uint32_t round_ms = 2 * self->round_ms;

    (void)event;
    if (self->now_ms < self->state.due_ms) {
        return;
    }
    if (self->state.role == KVS_CORE_LEADER) {
        heartbeat(self);
        return;
    }
    self->timer_start_ms = self->now_ms;
    self->was_paused = !self->was_paused && pause_ms(self) > 0;
    if (self->was_paused) {
        /* Only one timeout in a row is ignored, because the timer may always be
         * late. */
        timer_set(self, self->round_ms);
        return;
    }
    if (!is_voter(self, self->options.id) || self->installing ||
        self->state.regain != 0) {
        if (!self->installing) {
            self->state.leader = 0; /* The leader's next message sets the field
                                       again. */
        }
        timer_set(self, election_ms);
        return;
    }
    /* Pre-votes don't disrupt a leader, so the first rounds are short:
     * candidates often collide, or a voter is still waiting for the old leader.
     * Later rounds double, up to `election_ms`, to allow for slow replies. */
    if (self->state.role == KVS_CORE_FOLLOWER &&
        self->round_ms == election_ms) {
        round_ms = round_short(self);
    }
    timer_set(self, self->pre_votes && round_ms < election_ms ? round_ms
                                                              : election_ms);
    election_begin(self, self->pre_votes, false);
}

/* Handle a closed connection. If it came from the leader, whose process has
 * probably exited, and all voters support pre-votes, shorten the election
 * timeout and allow votes for other candidates at once. */
static void
on_lost(struct raft *self, const struct kvs_core_event *event)
{
    if (self->pre_votes && self->state.role == KVS_CORE_FOLLOWER &&
        self->state.leader == event->peer) {
        timer_set(self, round_short(self));
        self->contact_ms = self->now_ms - (int64_t)self->options.election_ms;
    }
}

static void
on_doubt(struct raft *self, const struct kvs_core_event *event)
{
    (void)event;
    if (self->state.role != KVS_CORE_LEADER) {
        votes_suspend(self, UINT64_MAX);
    }
}

static void
on_written(struct raft *self, const struct kvs_core_event *event)
{
    if (self->installing || event->index <= self->written) {
        return;
    }
    self->written = event->index;
    if (self->state.role == KVS_CORE_LEADER) {
        commit_advance(self);
    } else if (self->state.leader != 0) {
        appended_send(self, self->state.leader);
    }
}

/* Handle AppendEntries or InstallSnapshot, after checking the sender's term. */
static void
on_leader_message(struct raft *self, const struct kvs_core_message *message)
{
    if (message->term < self->state.term) {
        /* The rejection carries the current term, which makes the stale leader
         * step down. */
        message_add(self, APPENDED, message->peer)->rejected = message->index;
        return;
    }
    if (self->state.role == KVS_CORE_LEADER) {
        (void)common_error_set(self->error, RPCRT_INTERNAL,
                               "%016" PRIx64 " leads in term %" PRIu64
                               " as this member does",
                               message->peer, message->term);
        return;
    }
    if (self->state.leader != message->peer ||
        self->round_ms != self->options.election_ms) {
        become_follower(self, self->state.term, message->peer);
    }
    self->contact_ms = self->now_ms;
    self->timer_start_ms = self->now_ms;
    self->state.due_ms = self->now_ms + self->timeout_ms;
    if (self->installing) {
        appended_send(self, message->peer);
    } else if (leader_lacks_committed(self, message)) {
        (void)common_error_set(
            self->error, RPCRT_INTERNAL,
            "the others have forgotten what " KVS_SAYS_COMMITTED_HERE
            ": data came back from an old copy");
    } else if (message->type == INSTALL) {
        on_install(self, message);
    } else {
        on_append(self, message);
    }
}

static void
on_receive(struct raft *self, const struct kvs_core_event *event)
{
    const struct kvs_core_message *message = event->message;
    /* While there is a live leader, a RequestVote doesn't raise the term,
     * unless it is part of a leadership transfer. So a removed member can't
     * disrupt the cluster (6). */
    bool disruptive =
        message->type == VOTE && !message->granted && has_live_leader(self);

    if (!kvs_terms_reserve(&self->terms, message->n_entries)) {
        return; /* Without memory, drop the message as the network might. */
    }
    if (message->term > self->state.term && !message->pre_vote && !disruptive) {
        become_follower(self, message->term, 0);
    }
    if (message->type == APPEND || message->type == INSTALL) {
        on_leader_message(self, message);
    } else if (message->type == VOTE) {
        on_vote(self, message);
    } else if (message->type == VOTED) {
        on_voted(self, message);
    } else if (message->term != self->state.term) {
        return;
    } else if (message->type == APPENDED) {
        on_appended(self, message);
    } else if (message->type == TIMEOUT_NOW &&
               message->peer == self->state.leader &&
               is_voter(self, self->options.id) && !self->installing &&
               self->state.regain == 0) {
        election_begin(self, false, true);
    }
}

/* -- kvs_core_ops ---------------------------------------------------------- */

static void
event_begin(struct raft *self, int64_t now_ms, struct common_error *error)
{
    error->code = RPCRT_OK;
    self->error = error;
    self->now_ms = now_ms > self->now_ms ? now_ms : self->now_ms;
    if (self->transferee != 0 && self->now_ms >= self->transferee_until_ms) {
        self->transferee = 0;
    }
    kvs_log_entry_free(self->own_entry);
    self->own_entry = NULL;
    self->actions = (struct kvs_core_actions){.messages = self->messages};
}

static void (*const handlers[])(struct raft *self,
                                const struct kvs_core_event *event) = {
    [KVS_CORE_TIME] = on_time,           [KVS_CORE_RECEIVE] = on_receive,
    [KVS_CORE_SUBMIT] = on_submit,       [KVS_CORE_WRITTEN] = on_written,
    [KVS_CORE_COMPACTED] = on_compacted, [KVS_CORE_INSTALLED] = on_installed,
    [KVS_CORE_TRANSFER] = on_transfer,   [KVS_CORE_LOST] = on_lost,
    [KVS_CORE_DOUBT] = on_doubt,
};

static enum rpcrt_code
raft_step(struct kvs_core *core, const struct kvs_core_event *event,
          struct common_error *ret_error, struct kvs_core_actions *ret_actions)
{
    struct raft *self = (struct raft *)core; /* `core` is the struct's first
                                                field */

    event_begin(self, event->now_ms, ret_error);
    self->pre_votes = event->pre_votes;
    handlers[event->type](self, event);
    if (self->state.role == KVS_CORE_LEADER) {
        commit_announce(self);
        /* A leader that is no longer a voter steps down once that configuration
         * is committed (6). */
        if (!is_voter(self, self->options.id) &&
            self->configuration.index <= self->state.commit) {
            become_follower(self, self->state.term, 0);
        }
    } else if (self->state.regain != 0) {
        votes_resume(self);
    }
    *ret_actions = self->actions;
    return ret_error->code;
}

static void
raft_get_state(const struct kvs_core *core, struct kvs_core_state *ret_state)
{
    const struct raft *self = (const struct raft *)core;

    *ret_state = self->state;
    ret_state->configuration = &self->configuration;
    ret_state->changing = is_changing(self);
    if (ret_state->due_ms <= self->now_ms) {
        ret_state->due_ms = self->now_ms + 1;
    }
}

static uint64_t
raft_match(const struct kvs_core *core, uint64_t peer)
{
    const struct raft *self = (const struct raft *)core;
    size_t i;

    for (i = 0; i < KVS_MEMBERS_MAX; i++) {
        if (self->peers[i].id == peer && self->state.role == KVS_CORE_LEADER) {
            return self->peers[i].match;
        }
    }
    return 0;
}

static uint64_t
raft_regain(const struct kvs_core *core, uint64_t peer)
{
    const struct raft *self = (const struct raft *)core;
    size_t i;

    for (i = 0; i < KVS_MEMBERS_MAX; i++) {
        if (self->peers[i].id == peer && self->state.role == KVS_CORE_LEADER) {
            return self->peers[i].regain;
        }
    }
    return 0;
}

static void
raft_close(struct kvs_core *core)
{
    struct raft *self = (struct raft *)core;

    kvs_log_entry_free(self->own_entry);
    kvs_terms_fini(&self->terms);
    free(self);
}

/* Initialise the core from the persistent state. Returns false if out of
 * memory, or if a configuration entry can't be decoded. */
static bool
saved_read(struct raft *self, const struct kvs_core_saved *saved)
{
    struct kvs_log_entry *const *entries = saved->entries;
    size_t n = saved->n_entries;
    bool good = kvs_terms_reset(&self->terms, saved->index, saved->index_term);
    size_t i = 0;

    self->state.term = saved->term;
    self->state.vote = saved->vote;
    self->state.regain = saved->vote == KVS_CORE_NO_VOTE ? UINT64_MAX : 0;
    self->state.commit =
        saved->commit > saved->index ? saved->commit : saved->index;
    self->base = saved->index;
    if (saved->index > 0) {
        self->previous_configuration = *saved->configuration;
        configuration_set(self, saved->configuration);
    }
    if (n > 0 && entries[0]->index <= saved->index &&
        entries[n - 1]->index >= saved->index) {
        good =
            kvs_terms_reset(&self->terms, entries[0]->index, entries[0]->term);
        i = 1;
    }
    self->state.last = self->terms.last;
    for (; i < n && good; i++) {
        /* Entries that the snapshot in the store already covers are skipped. */
        good =
            entries[i]->index <= self->state.last || log_push(self, entries[i]);
    }
    self->written = self->state.last;
    return good;
}

static enum rpcrt_code
raft_open(const struct kvs_core_options *options,
          const struct kvs_core_saved *saved, int64_t now_ms,
          struct common_error *ret_error, struct kvs_core_actions *ret_actions,
          struct kvs_core **ret_core)
{
    struct raft *self = calloc(1, sizeof(*self));

    if (self == NULL) {
        return common_error_no_memory(ret_error);
    }
    self->core.ops = &kvs_core_raft;
    self->options = *options;
    event_begin(self, now_ms, ret_error);
    self->timer_start_ms = self->now_ms;
    timer_set(self, options->election_ms);
    if (!saved_read(self, saved)) {
        (void)common_error_no_memory(ret_error);
    } else if (is_voter(self, options->id) &&
               kvs_configuration_voters(&self->configuration) == 1) {
        self->state.regain = 0;             /* A sole voter has no leader to
                                               recover entries from. */
        election_begin(self, false, false); /* A sole voter wins at once. */
    }
    if (ret_error->code != RPCRT_OK) {
        raft_close(&self->core);
        return ret_error->code;
    }
    *ret_actions = self->actions;
    *ret_core = &self->core;
    return RPCRT_OK;
}

const struct kvs_core_ops kvs_core_raft = {
    .name = "raft",
    .pre_votes = true,
    .takes_heartbeats = true,
    .open = raft_open,
    .close = raft_close,
    .step = raft_step,
    .get_state = raft_get_state,
    .match = raft_match,
    .regain = raft_regain,
};
