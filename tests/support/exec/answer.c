/*
 * An answer becomes state and actions. It is checked first: whatever a program says, it must not
 * damage the log of its member, or send others what no log has.
 */
#include "tests/support/exec/exec.h"
#include "tests/support/exec/inner.h"

#include <inttypes.h>
#include <string.h>

/* False, with the reason for which the member stops. */
#define WRONG(self, ...)                                                       \
    (common_error_set((self)->error, RPCRT_INTERNAL,                           \
                      "your program " __VA_ARGS__) == RPCRT_OK)
#define UNSAFE "is unsafe: it "

bool
exec_is_unsafe(const char *message)
{
    return strstr(message, "your program " UNSAFE) != NULL;
}

/* The entries that it may write now, with their data: a message's, a client's, or the empty one
 * that begins a leader's term. */
static size_t
entries_offered(struct exec *self, const struct kvs_core_event *event,
                struct kvs_log_entry *const **ret_entries)
{
    if (event->type == KVS_CORE_SUBMIT) {
        event->entries[0]->index = self->terms.last + 1;
        event->entries[0]->term = self->answer.term;
        *ret_entries = event->entries;
        return 1;
    }
    if (self->answer.role == KVS_CORE_LEADER) {
        self->noop = kvs_log_entry_new(KVS_LOG_EMPTY, self->answer.term,
                                       self->terms.last + 1,
                                       (struct kvs_slice){NULL, 0});
        *ret_entries = &self->noop;
        return self->noop != NULL;
    }
    *ret_entries = event->message == NULL ? NULL : event->message->entries;
    return event->message == NULL ? 0 : event->message->n_entries;
}

static bool
entries_take(struct exec *self, const struct kvs_core_event *event)
{
    const struct exec_entry *wanted = self->answer.entries;
    struct kvs_log_entry *const *offered;
    size_t n = entries_offered(self, event, &offered);
    uint64_t first = n == 0 ? 0 : wanted[0].index - offered[0]->index;
    size_t i;

    if (exec_has_entry(self, wanted[0].index, wanted[0].term)) {
        return WRONG(self,
                     UNSAFE
                     "writes entry %" PRIu64 " again, and so drops all that "
                     "follows: only conflicting entries are replaced (5.3)",
                     wanted[0].index);
    }
    if (wanted[0].index <= self->state.commit) {
        return WRONG(self,
                     UNSAFE "replaces entry %" PRIu64
                            ", which is committed (State Machine Safety)",
                     wanted[0].index);
    }
    if (wanted[0].index > self->terms.last + 1) {
        return WRONG(self,
                     UNSAFE "writes entry %" PRIu64
                            ", but its log ends with %" PRIu64,
                     wanted[0].index, self->terms.last);
    }
    exec_log_truncate(self, wanted[0].index - 1);
    for (i = 0; i < self->answer.n_entries; i++) {
        if (first >= n || i >= n - first ||
            offered[first + i]->index != wanted[i].index ||
            offered[first + i]->term != wanted[i].term) {
            return WRONG(self,
                         "writes entry %" PRIu64 " of term %" PRIu64
                         ", which is neither in the message nor a leader's one "
                         "next entry",
                         wanted[i].index, wanted[i].term);
        }
        if (!exec_log_push(self, offered[first + i])) {
            return common_error_no_memory(self->error) == RPCRT_OK;
        }
    }
    self->actions.entries = offered + first;
    self->actions.n_entries = i;
    return true;
}

static bool
message_check(struct exec *self, const struct kvs_core_message *message)
{
    if (message->peer == self->options.id) {
        return WRONG(self, "sends a message to itself");
    }
    if (message->type != EXEC_TYPE(APPEND)) {
        return true;
    }
    if (message->index < self->terms.first) {
        return WRONG(self,
                     "sends the entries after %" PRIu64 ", but its log begins "
                     "with %" PRIu64 ": send InstallSnapshot instead (7)",
                     message->index, self->terms.first);
    }
    if (!exec_has_entry(self, message->index, message->index_term) ||
        message->n_entries > self->terms.last - message->index) {
        return WRONG(self,
                     "sends %zu entries after entry %" PRIu64
                     " of term %" PRIu64
                     ", but has written no such log: is an entry missing from "
                     "\"write\"?",
                     message->n_entries, message->index, message->index_term);
    }
    return true;
}

/* Add what figure 2 does not have. */
static void
message_complete(const struct exec *self, struct kvs_core_message *message)
{
    if (message->type == EXEC_TYPE(VOTE)) {
        /* Members that still hear their leader vote only if that wants it. */
        message->granted = self->now_ms < self->wanted_until_ms;
    } else if (message->index == EXEC_NO_HINT) {
        message->index = self->terms.last < message->rejected
                             ? self->terms.last
                             : self->state.commit;
    }
}

bool
exec_answer_take(struct exec *self, const struct kvs_core_event *event)
{
    const struct exec_answer *answer = &self->answer;
    struct kvs_core_state *state = &self->state;
    size_t i;

    if (answer->term < state->term) {
        return WRONG(self, UNSAFE "goes back from term %" PRIu64 " to %" PRIu64,
                     state->term, answer->term);
    }
    if (event->type == KVS_CORE_SUBMIT && answer->n_entries == 0) {
        return WRONG(self, "leads, but writes no entry for \"submit\" (5.3)");
    }
    if (answer->n_entries > 0 && !entries_take(self, event)) {
        return false;
    }
    if (answer->commit > self->terms.last) {
        return WRONG(self,
                     UNSAFE "commits entry %" PRIu64
                            ", but its log ends with %" PRIu64,
                     answer->commit, self->terms.last);
    }
    for (i = 0; i < answer->n_messages; i++) {
        if (!message_check(self, &answer->messages[i])) {
            return false;
        }
        message_complete(self, &self->answer.messages[i]);
    }
    for (i = 0; i < KVS_MEMBERS_MAX && answer->term != state->term; i++) {
        self->matches[i].index = 0;
    }
    state->role = answer->role;
    state->term = answer->term;
    state->vote = answer->vote;
    state->leader =
        answer->role == KVS_CORE_LEADER ? self->options.id : answer->leader;
    state->commit =
        answer->commit > state->commit ? answer->commit : state->commit;
    state->due_ms = (int64_t)answer->due_ms - self->ahead_ms;
    self->actions.save_vote = answer->save;
    self->actions.n_messages = answer->n_messages;
    return true;
}
