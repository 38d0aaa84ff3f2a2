/* Cores whose messages and disks are moved by hand: see stage.h. */
#include "tests/support/cluster/stage_inner.h"
#include "tests/support/exec/exec.h"

#include <jansson.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TRIES 8

/* -- telling --------------------------------------------------------------- */

void
stage_say(struct stage *stage, const char *format, ...)
{
    va_list args;

    if (stage->wrong) {
        return; /* what comes after that is no news */
    }
    va_start(args, format);
    (void)vfprintf(stage->story, format, args);
    va_end(args);
}

/* "2, 3, 5" for "235". It lasts until the next one. */
static const char *
listed(const char *members)
{
    static char text[3 * KVS_MEMBERS_MAX];
    size_t size = 0;

    for (; *members != '\0'; members++) {
        size += (size_t)snprintf(text + size, sizeof(text) - size, "%s%c",
                                 size == 0 ? "" : ", ", *members);
    }
    return text;
}

static void
say_heard(void *arg, const char *name, const char *line)
{
    stage_say(arg, "    %s hears %s\n", name, line);
}

static void
say_said(void *arg, const char *name, json_t *answer)
{
    char *text = json_dumps(answer, JSON_COMPACT);

    stage_say(arg, "    %s says  %s\n", name, text == NULL ? "?" : text);
    free(text);
}

/* -- events ---------------------------------------------------------------- */

static void
send(struct stage *stage, unsigned from, const struct kvs_core_message *message)
{
    const struct log *log = &stage->members[from].log;
    struct sent *sent = &stage->sent[stage->n_sent];
    size_t i;

    if (stage->n_sent == SENT_MAX ||
        (message->n_entries > 0 && message->index > log->last)) {
        return; /* it is lost */
    }
    *sent = (struct sent){.from = from, .message = *message};
    if (message->type == TYPE(INSTALL)) {
        uint64_t snapshot = stage->members[from].snapshot;

        sent->message.index = snapshot == 0 ? 1 : snapshot;
        sent->message.index_term = log->terms[sent->message.index];
        sent->message.configuration = &stage->configuration;
        sent->message.n_entries = 0;
    }
    if (sent->message.n_entries > log->last - message->index) {
        sent->message.n_entries = (size_t)(log->last - message->index);
    }
    for (i = 0; i < sent->message.n_entries; i++) {
        uint64_t index = message->index + 1 + i;

        sent->entries[i] =
            kvs_log_entry_new(KVS_LOG_EMPTY, log->terms[index], index,
                              (struct kvs_slice){NULL, 0});
    }
    stage->n_sent++;
}

static void
carry_out(struct stage *stage, unsigned who,
          const struct kvs_core_actions *actions)
{
    struct member *member = &stage->members[who];
    struct kvs_core_state state;
    size_t i;

    stage->ops->get_state(member->core, &state);
    if (actions->save_vote || !stage_forgets(stage)) {
        member->term = state.term;
        member->vote = state.vote;
    }
    for (i = 0; i < actions->n_entries; i++) {
        const struct kvs_log_entry *entry = actions->entries[i];

        if (entry->index < LOG_MAX) {
            member->log.last = entry->index;
            member->log.terms[entry->index] = entry->term;
        }
    }
    for (i = 0; i < actions->n_messages; i++) {
        send(stage, who, &actions->messages[i]);
    }
    stage_check(stage, who, actions);
}

/* Replace a member's log with the snapshot that a message offers. */
static void
install(struct stage *stage, unsigned who, const struct kvs_core_message *offer)
{
    struct member *member = &stage->members[who];

    stage_say(stage, "  %u installs a snapshot up to entry %llu\n", who,
              (unsigned long long)offer->index);
    member->snapshot = offer->index;
    member->log = stage->committed;
    member->log.last = offer->index;
    member->disk = member->log;
    stage_tell(stage, who,
               (struct kvs_core_event){.type = KVS_CORE_INSTALLED,
                                       .index = offer->index,
                                       .index_term = offer->index_term,
                                       .configuration = &stage->configuration});
}

static void
start(struct stage *stage, unsigned who)
{
    struct member *member = &stage->members[who];
    const struct kvs_core_options options = {.id = who,
                                             .election_ms = ELECTION_MS,
                                             .heartbeat_ms = HEARTBEAT_MS,
                                             .seed = who,
                                             .name = stage->ops->name};
    struct kvs_log_entry *entries[LOG_MAX];
    struct kvs_core_saved saved = {.term = member->term,
                                   .vote = member->vote,
                                   .index = 1,
                                   .index_term = 1,
                                   .configuration = &stage->configuration,
                                   .n_entries = (size_t)member->disk.last - 1,
                                   .entries = entries};
    struct kvs_core_actions actions = {.save_vote = false};
    struct common_error error;
    size_t i;

    member->log = member->disk;
    for (i = 0; i < saved.n_entries; i++) {
        entries[i] = kvs_log_entry_new(KVS_LOG_EMPTY, member->log.terms[i + 2],
                                       i + 2, (struct kvs_slice){NULL, 0});
    }
    if (stage->ops->open(&options, &saved, stage->now_ms, &error, &actions,
                         &member->core) != RPCRT_OK) {
        WRONG(stage, "  %u can't start: %s\n", who, error.text);
        stage->unsafe |= exec_is_unsafe(error.text);
        stage->stopped = true;
        member->core = NULL;
    } else {
        carry_out(stage, who, &actions);
    }
    for (i = 0; i < saved.n_entries; i++) {
        kvs_log_entry_free(entries[i]);
    }
}

void
stage_tell(struct stage *stage, unsigned who, struct kvs_core_event event)
{
    struct member *member = &stage->members[who];
    struct kvs_core_actions actions = {.save_vote = false};
    struct common_error error;
    enum rpcrt_code code;

    if (member->core == NULL && !stage->wrong) {
        start(stage, who);
    }
    if (stage->wrong) {
        return;
    }
    event.now_ms = stage->now_ms;
    code = stage->ops->step(member->core, &event, &error, &actions);
    if (code == RPCRT_OK) {
        carry_out(stage, who, &actions);
        if (actions.install && event.message != NULL) {
            install(stage, who, event.message);
        }
    } else if (code != RPCRT_FAILED_PRECONDITION) {
        WRONG(stage, "  %u stops: %s\n", who, error.text);
        stage->unsafe |= exec_is_unsafe(error.text);
        stage->stopped = true;
    }
}

struct kvs_core_state
stage_state(struct stage *stage, unsigned who)
{
    struct kvs_core_state state = {.role = KVS_CORE_FOLLOWER};

    if (stage->members[who].core != NULL) {
        stage->ops->get_state(stage->members[who].core, &state);
    }
    return state;
}

/* -- messages -------------------------------------------------------------- */

void
stage_deliver(struct stage *stage, struct sent *sent, uint64_t last)
{
    struct kvs_core_message message = sent->message;
    unsigned to = (unsigned)message.peer;

    sent->arrived = true;
    message.peer = sent->from;
    message.entries = sent->entries;
    if (message.index > last) {
        message.n_entries = 0;
    } else if (message.n_entries > last - message.index) {
        message.n_entries = (size_t)(last - message.index);
    }
    stage_tell(
        stage, to,
        (struct kvs_core_event){.type = KVS_CORE_RECEIVE, .message = &message});
}

enum wanted { ALL, VOTES };

/* What waits on the way from one to another. */
static void
bring(struct stage *stage, unsigned from, unsigned to, enum wanted wanted,
      uint64_t last)
{
    size_t n = stage->n_sent;
    size_t i;

    for (i = 0; i < n && !stage->wrong; i++) {
        struct sent *sent = &stage->sent[i];

        if (sent->from == from && sent->message.peer == to && !sent->arrived &&
            (wanted == ALL || sent->message.type == TYPE(VOTE) ||
             sent->message.type == TYPE(VOTED))) {
            stage_deliver(stage, sent, last);
        }
    }
}

/* It is lost. */
static void
forget(struct stage *stage, unsigned from)
{
    size_t i;

    for (i = 0; i < stage->n_sent; i++) {
        stage->sent[i].arrived |= stage->sent[i].from == from;
    }
}

void
stage_drop(struct stage *stage, size_t n)
{
    size_t i;
    size_t k;

    for (i = 0; i < n; i++) {
        for (k = 0; stage->sent[i].entries[k] != NULL; k++) {
            kvs_log_entry_free(stage->sent[i].entries[k]);
        }
    }
    stage->n_sent -= n;
    memmove(stage->sent, stage->sent + n,
            stage->n_sent * sizeof(stage->sent[0]));
}

/* -- verbs ----------------------------------------------------------------- */

#define EACH(who, text)                                                        \
    for (const char *at = (text);                                              \
         *at != '\0' && (who = (unsigned)(*at - '0')); at++)

void
stage_log(struct stage *stage, unsigned who, const char *terms)
{
    struct member *member = &stage->members[who];
    unsigned i;

    for (member->disk.last = 0; *terms != '\0'; terms++) {
        member->disk.terms[++member->disk.last] = (uint64_t)(*terms - '0');
    }
    member->log = member->disk; /* it may be written before the member runs */
    /* All have heard of the latest term. */
    for (i = 1; i <= stage->n; i++) {
        uint64_t *term = &stage->members[i].term;

        *term = *term > member->disk.terms[member->disk.last]
                    ? *term
                    : member->disk.terms[member->disk.last];
    }
}

void
stage_ask(struct stage *stage, unsigned who, const char *whom)
{
    uint64_t term = stage->members[who].core == NULL
                        ? stage->members[who].term
                        : stage_state(stage, who).term;
    unsigned voter;
    int i;

    if (*whom == '\0') {
        stage_say(stage, "%u starts an election; its requests are slow\n", who);
    } else {
        stage_say(stage, "%u asks %s for their votes\n", who, listed(whom));
    }
    /* A leader gives up first. */
    for (i = 0; i < TRIES && stage_state(stage, who).term <= term; i++) {
        stage->now_ms += 5 * ELECTION_MS;
        stage_tell(stage, who, (struct kvs_core_event){.type = KVS_CORE_TIME});
    }
    EACH(voter, whom)
    {
        bring(stage, who, voter, VOTES, 0);
        bring(stage, voter, who, VOTES, 0);
    }
    if (stage_state(stage, who).role == KVS_CORE_LEADER) {
        stage_say(stage, "  %u leads in term %llu, with %llu entries\n", who,
                  (unsigned long long)stage_state(stage, who).term,
                  (unsigned long long)stage->members[who].log.last);
    }
}

void
stage_elect(struct stage *stage, unsigned who, const char *by)
{
    int i;

    for (i = 0; i < 4 && !stage->wrong; i++) {
        stage_ask(stage, who, by);
        if (stage_state(stage, who).role == KVS_CORE_LEADER) {
            return;
        }
    }
}

void
stage_submit(struct stage *stage, unsigned who)
{
    struct kvs_log_entry *entry =
        kvs_log_entry_new(KVS_LOG_COMMAND, 0, 0, (struct kvs_slice){NULL, 0});

    stage_say(stage, "a client has %u append an entry\n", who);
    stage_tell(stage, who,
               (struct kvs_core_event){
                   .type = KVS_CORE_SUBMIT, .n_entries = 1, .entries = &entry});
    kvs_log_entry_free(entry);
}

void
stage_send(struct stage *stage, unsigned from, const char *to)
{
    unsigned who;

    stage_say(stage, "messages of %u arrive at %s\n", from, listed(to));
    EACH(who, to)
    {
        bring(stage, from, who, ALL, UINT64_MAX);
    }
}

void
stage_flush(struct stage *stage, unsigned who)
{
    struct member *member = &stage->members[who];

    member->disk = member->log;
    stage_tell(stage, who,
               (struct kvs_core_event){.type = KVS_CORE_WRITTEN,
                                       .index = member->log.last});
}

static void
heartbeat_await(struct stage *stage, unsigned who)
{
    stage->now_ms += HEARTBEAT_MS;
    stage_tell(stage, who, (struct kvs_core_event){.type = KVS_CORE_TIME});
}

void
stage_wait(struct stage *stage, unsigned who)
{
    stage_say(stage, "the next heartbeat of %u is due\n", who);
    heartbeat_await(stage, who);
}

void
stage_exchange(struct stage *stage, unsigned from, unsigned to)
{
    int i;

    stage_say(stage,
              "%u and %u exchange messages, while their disks are busy\n", from,
              to);
    for (i = 0; i < TRIES; i++) {
        bring(stage, from, to, ALL, UINT64_MAX);
        bring(stage, to, from, ALL, UINT64_MAX);
        heartbeat_await(stage, from);
    }
}

void
stage_copy(struct stage *stage, unsigned from, const char *to, unsigned last)
{
    uint64_t end = last == 0 ? UINT64_MAX : last;
    unsigned who;
    int i;

    stage_say(stage, "%u copies its log to %s", from, listed(to));
    stage_say(stage, last == 0 ? "\n" : " up to entry %u\n", last);
    stage_flush(stage, from);
    for (i = 0; i < TRIES; i++) {
        EACH(who, to)
        {
            bring(stage, from, who, ALL, end);
            stage_flush(stage, who);
            bring(stage, who, from, ALL, UINT64_MAX);
        }
        heartbeat_await(stage, from);
    }
}

void
stage_repeat(struct stage *stage, unsigned from, unsigned to, unsigned entry)
{
    size_t n = stage->n_sent;
    size_t i;

    stage_say(stage,
              "the message from %u to %u with entry %u comes a second time\n",
              from, to, entry);
    for (i = 0; i < n; i++) {
        struct sent *sent = &stage->sent[i];

        if (sent->from == from && sent->message.peer == to &&
            sent->message.n_entries > 0 && sent->message.index + 1 == entry) {
            stage_deliver(stage, sent, UINT64_MAX);
            stage_flush(stage, to);
            return;
        }
    }
}

void
stage_repeat_vote(struct stage *stage, unsigned from, unsigned to)
{
    size_t i = stage->n_sent;

    stage_say(stage, "the vote of %u comes to %u a second time\n", from, to);
    while (i-- > 0) {
        struct sent *sent = &stage->sent[i];

        if (sent->from == from && sent->message.peer == to &&
            sent->message.type == TYPE(VOTED)) {
            stage_deliver(stage, sent, 0);
            return;
        }
    }
}

void
stage_write(struct stage *stage, const char *whose)
{
    unsigned who;

    stage_say(stage, "%s: all is on the disk\n", listed(whose));
    EACH(who, whose)
    {
        stage_flush(stage, who);
    }
}

void
stage_crash(struct stage *stage, const char *who)
{
    unsigned one;

    stage_say(stage,
              stage_forgets(stage)
                  ? "%s: a crash\n"
                  : "%s: a restart, with term, vote and log as they were\n",
              listed(who));
    EACH(one, who)
    {
        struct member *member = &stage->members[one];

        if (member->core != NULL) {
            member->disk = stage_forgets(stage) ? member->disk : member->log;
            stage->ops->close(member->core);
            member->core = NULL;
        }
        forget(stage, one);
    }
}

/* -- playing --------------------------------------------------------------- */

enum stage_outcome
stage_play(const struct stage_schedule *schedule,
           const struct kvs_core_ops *core, const struct sim_options *options,
           FILE *story)
{
    struct stage *stage = calloc(1, sizeof(*stage));
    const struct exec_observer tracer = {say_heard, say_said, stage};
    enum stage_outcome outcome;
    size_t i;

    if (stage == NULL) {
        abort();
    }
    stage->ops = core;
    stage->n = schedule->n_members;
    stage->now_ms = 1;
    stage->step = options->step;
    stage->story = story;
    stage->configuration.index = 1;
    stage->configuration.n = stage->n;
    for (i = 1; i <= stage->n; i++) {
        stage->configuration.members[i - 1] =
            (struct kvs_peer){.id = i, .voter = true, .address = "x"};
        stage_log(stage, (unsigned)i, "1");
    }
    stage->committed = stage->members[1].disk;
    exec_observe(options->trace ? &tracer : NULL);
    schedule->play(stage);
    stage_end(stage);
    exec_observe(NULL);
    outcome = stage->unsafe    ? STAGE_UNSAFE
              : stage->stopped ? STAGE_STOPPED
              : stage->wrong   ? STAGE_WRONG
                               : STAGE_RIGHT;
    for (i = 1; i <= stage->n; i++) {
        if (stage->members[i].core != NULL) {
            core->close(stage->members[i].core);
        }
    }
    stage_drop(stage, stage->n_sent);
    free(stage);
    return outcome;
}
