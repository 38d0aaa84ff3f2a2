/*
 * Pauses the core while the log saves its term and vote. The core gets no event
 * meanwhile, and its messages wait, as core.h requires. The node's lock stays
 * free, so a member whose disk hangs can still answer clients and probes.
 *
 * The core's clock pauses too, or slow disks would use up each election timeout.
 */
#include "kv/raft/node_inner.h"

/* The maximum number of messages that wait for the core. Further ones are
 * dropped, as the network might drop them. */
#define INCOMING_MAX 64u
/* The most time that a candidate allows the voters for saving their votes. */
#define VOTERS_MS_MAX 5000

/* Remove the oldest message, and return it. Returns NULL if there is none. */
static struct kvs_raft_message *
queue_take(struct kvs_message_queue *queue)
{
    struct kvs_raft_message *message = queue->first;

    if (message != NULL) {
        queue->first = message->next;
        queue->n--;
        message->next = NULL;
    }
    return message;
}

bool
kvs_node_vote_holds(struct kvs_node *node, struct kvs_message_queue *queue,
                    struct kvs_raft_message *message)
{
    if (!node->vote.saving ||
        message->core.type > KV__V1__CLUSTER_MESSAGE__TYPE__TIMEOUT_NOW) {
        return false;
    }
    if (queue == &node->vote.incoming && queue->n == INCOMING_MAX) {
        kvs_raft_message_free(message);
        return true;
    }
    message->next = NULL;
    *(queue->n++ == 0 ? &queue->first : &queue->last->next) = message;
    queue->last = message;
    return true;
}

void
kvs_node_vote_start(struct kvs_node *node)
{
    node->log->ops->vote_start(node->log, node->state.term, node->state.vote);
    node->vote.saving = node->log->ops->vote_pending(node->log);
    node->vote.started_ms = kvs_node_now(node);
}

/* Finish the core's actions, now that its vote is on disk. */
static void
vote_end(struct kvs_node *node)
{
    struct kvs_vote_wait *vote = &node->vote;
    int64_t now_ms = kvs_node_now(node);
    /* The voters' disks probably take as long as the candidate's. */
    int64_t voters_ms =
        node->state.role == KVS_CORE_CANDIDATE ? now_ms - vote->started_ms : 0;

    kvs_node_pause_clock(
        node, vote->started_ms,
        now_ms + (voters_ms < VOTERS_MS_MAX ? voters_ms : VOTERS_MS_MAX));
    vote->saving = false;
    while (vote->outgoing.n > 0) {
        kvs_node_send(node, queue_take(&vote->outgoing));
    }
    if (vote->install) {
        vote->install = false;
        kvs_node_snapshot_fetch(node);
    }
    node->world.wake(node->world.arg); /* The core's timer may have expired. */
}

void
kvs_node_vote_poll(struct kvs_node *node)
{
    struct kvs_vote_wait *vote = &node->vote;

    if (vote->saving && kvs_node_runs(node) &&
        !node->log->ops->vote_pending(node->log)) {
        vote_end(node);
    }
    while (!vote->saving && vote->incoming.n > 0) {
        struct kvs_raft_message *message = queue_take(&vote->incoming);

        if (kvs_node_runs(node)) {
            kvs_node_dispatch(node, message);
        }
        kvs_raft_message_free(message);
    }
}

void
kvs_node_vote_wait(struct kvs_node *node)
{
    struct common_error error;

    if (!node->vote.saving) {
        return;
    }
    if (node->log->ops->vote(node->log, node->state.term, node->state.vote,
                             &error) == RPCRT_OK) {
        vote_end(node);
    } else {
        kvs_node_stop(node, "keep the vote", &error);
    }
}

void
kvs_node_vote_fini(struct kvs_node *node)
{
    while (node->vote.outgoing.n > 0) {
        kvs_raft_message_free(queue_take(&node->vote.outgoing));
    }
    while (node->vote.incoming.n > 0) {
        kvs_raft_message_free(queue_take(&node->vote.incoming));
    }
}
