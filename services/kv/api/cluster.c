/*
 * The handlers of the Cluster service, for operators. Requests that need the
 * leader are relayed to it.
 */
#include "common/ids.h"
#include "kv/api/kv.h"
#include "kv/convert/replies.h"
#include "kv/v1/cluster.client.h"
#include "kv/v1/cluster.server.h"

#include <inttypes.h>
#include <poll.h>
#include <rpcrt/dynamic.h>
#include <stdlib.h>

#define STEP_MS 20
#define RELAY_MS 5000u
#define ADD_MS 60000u
#define SLOWDOWN_MAX 1000u
/* The minimum interval between WatchMember messages, short enough for a live
 * display. */
#define WATCH_PAUSE_MS 33
/* The interval between WatchMember messages that include the cluster's state.
 * These are sent even if there are no events. */
#define WATCH_CLUSTER_MS 250

/* -- cluster state --------------------------------------------------------- */

/* Storage for everything that a ClusterState message points to. */
struct message_parts {
    struct kvs_node_state state;
    struct kvs_roster roster;
    Kv__V1__ClusterMemberState states[KVS_MEMBERS_MAX];
    Kv__V1__ClusterMemberState *pointers[KVS_MEMBERS_MAX];
    char twins[KVS_MEMBERS_MAX][KVS_ADDRESS_SIZE];
    char refused[RPCRT_TEXT_SIZE];
    struct kvs_copy_state copy;
};

static void
member_fill(const struct kvs_node_peer_state *state, int64_t now_ms,
            Kv__V1__ClusterMemberState *message)
{
    message->match = state->match;
    message->applied = state->stats.applied;
    message->still_ms = (uint32_t)state->still_ms;
    message->full = state->full;
    message->sync_p50_us = state->stats.sync_p50_us;
    message->sync_p99_us = state->stats.sync_p99_us;
    message->certificate_due = state->stats.certificate_ends_s != 0;
    if (message->certificate_due) {
        message->certificate_left_s =
            (int64_t)state->stats.certificate_ends_s - common_now_ms() / 1000;
    }
    if (state->forgot_ms != 0) {
        message->forgot_s = 1 + (uint32_t)((now_ms - state->forgot_ms) / 1000);
    }
    message->regain = state->regain;
    message->heard_ms = state->heard_ms == 0
                            ? UINT32_MAX
                            : (uint32_t)(now_ms - state->heard_ms);
}

/* Describe the cluster as this member sees it, without asking other members.
 * `ret_message` points into `parts`. */
static void
state_fill(struct kvs_cluster *cluster, struct message_parts *parts,
           Kv__V1__ClusterState *ret_message)
{
    struct kvs_node_state *state = &parts->state;
    size_t i;

    kvs_node_get_state(cluster->node, state);
    kv__v1__cluster_state__init(ret_message);
    ret_message->id = state->id;
    ret_message->role = state->role;
    ret_message->term = state->core.term;
    ret_message->leader = state->core.leader;
    ret_message->first = state->first;
    ret_message->last = state->core.last;
    ret_message->committed = state->core.commit;
    /* A non-voter that is still catching up also counts as a change. */
    ret_message->changing = state->core.changing ||
                            kvs_configuration_voters(&state->configuration) <
                                state->configuration.n;
    ret_message->full = state->full;
    ret_message->address = cluster->address;
    ret_message->stopped = state->stopped;
    kvs_copy_get_state(cluster, &parts->copy);
    ret_message->copied_bytes = parts->copy.bytes;
    ret_message->failed_copies = parts->copy.n_failures;
    ret_message->copy_error = parts->copy.error;
    if (state->core.leader == 0) { /* with a leader, an earlier rejection is
                                      obsolete */
        kvs_duplicate_get_rejection(cluster, parts->refused,
                                    sizeof(parts->refused));
        ret_message->refused = parts->refused;
    }
    kvs_configuration_to_proto(&state->configuration, &parts->roster);
    for (i = 0; i < state->configuration.n; i++) {
        kv__v1__cluster_member_state__init(&parts->states[i]);
        parts->states[i].member = &parts->roster.members[i];
        member_fill(&state->peers[i], state->now_ms, &parts->states[i]);
        if (kvs_duplicate_find(cluster, state->configuration.members[i].id,
                               parts->twins[i])) {
            parts->states[i].twin = parts->twins[i];
        }
        parts->pointers[i] = &parts->states[i];
    }
    ret_message->members = parts->pointers;
    ret_message->n_members = state->configuration.n;
}

static enum rpcrt_code
reply_with_state(struct kvs_cluster *cluster, struct rpcrt_ctx *ctx,
                 Kv__V1__ClusterState *reply)
{
    struct message_parts *parts = rpcrt_ctx_alloc(ctx, sizeof(*parts));

    if (parts == NULL) {
        return rpcrt_ctx_no_memory(ctx);
    }
    state_fill(cluster, parts, reply);
    return RPCRT_OK;
}

/* -- relaying -------------------------------------------------------------- */

/* A request to relay to the leader. */
struct request {
    const ProtobufCMessage *message;
    enum kv_cluster_method method;
    uint32_t timeout_ms;
    bool optional; /* if the relay fails, this member replies itself */
};

/* Relay a request to the leader, and set `*ret_code` to the result. A failure
 * also fails `ctx`, unless the request is optional. Returns false if nothing
 * was sent, for example because no other member is known to lead. */
static bool
leader_relay(struct kvs_cluster *cluster, struct rpcrt_ctx *ctx,
             const struct request *request, Kv__V1__ClusterState *reply,
             enum rpcrt_code *ret_code)
{
    struct rpcrt_call *call = NULL;
    struct common_error error;

    if (kvs_cluster_leader_call(cluster, request->timeout_ms, &call) !=
        RPCRT_OK) {
        return false;
    }
    *ret_code = kvs_relay(ctx, call, &kv_cluster_rpc.methods[request->method],
                          request->message, &reply->base);
    if (*ret_code != RPCRT_OK && !request->optional) {
        /* This call only formats the error message. */
        (void)kvs_remote_fail(call, true, &error);
        (void)rpcrt_ctx_fail(ctx, *ret_code, "the leader, %s", error.text);
    }
    rpcrt_call_free(call);
    return true;
}

/* Relay a request with leader_relay(), unless it came from another member.
 * Returns false if this member must handle the request. */
static bool
relay(const struct kvs_cluster_api *operators, struct rpcrt_ctx *ctx,
      const struct request *request, Kv__V1__ClusterState *reply,
      enum rpcrt_code *ret_code)
{
    return !operators->for_members &&
           leader_relay(operators->cluster, ctx, request, reply, ret_code);
}

/* -- handlers -------------------------------------------------------------- */

static enum rpcrt_code
get_cluster(void *self, struct rpcrt_ctx *ctx,
            const Kv__V1__GetClusterRequest *request,
            Kv__V1__ClusterState *reply)
{
    const struct kvs_cluster_api *operators = self;
    const struct request relayed = {&request->base,
                                    KV_CLUSTER_METHOD_GET_CLUSTER, 1000, true};
    enum rpcrt_code code;

    return !request->alone && relay(operators, ctx, &relayed, reply, &code) &&
                   code == RPCRT_OK
               ? RPCRT_OK
               : reply_with_state(operators->cluster, ctx, reply);
}

/* Sleep for STEP_MS between two polls. Returns false if the call has been
 * cancelled or has passed its deadline. */
static bool
step_wait(struct rpcrt_ctx *ctx)
{
    (void)poll(NULL, 0, STEP_MS);
    return !rpcrt_ctx_cancelled(ctx);
}

static enum rpcrt_code
found(void *self, struct rpcrt_ctx *ctx, const Kv__V1__FoundRequest *request,
      Kv__V1__ClusterState *reply)
{
    const struct kvs_cluster_api *operators = self;
    struct common_error error;

    (void)request;
    if (kvs_node_bootstrap(operators->cluster->node, &error) != RPCRT_OK) {
        return kvs_message_error(ctx, &error);
    }
    /* Members can't be added until this member has become the leader. */
    while (kvs_node_leads(operators->cluster->node) == 0 && step_wait(ctx)) {
        struct kvs_status status;

        if (kvs_engine_status(kvs_node_engine(operators->cluster->node), &error,
                              &status) == RPCRT_OK &&
            status.stopped[0] != '\0') {
            return rpcrt_ctx_fail(ctx, RPCRT_UNAVAILABLE,
                                  "this member has stopped: %s",
                                  status.stopped);
        }
    }
    return reply_with_state(operators->cluster, ctx, reply);
}

/* Return the id of the member that has `id`, or that has `address` if `id` is
 * 0. Returns 0 if there is no such member. */
static uint64_t
id_find(struct kvs_cluster *cluster, uint64_t id, const char *address)
{
    struct kvs_node_state state;
    size_t i;

    kvs_node_get_state(cluster->node, &state);
    for (i = 0; i < state.configuration.n; i++) {
        const struct kvs_peer *peer = &state.configuration.members[i];

        if (id != 0 ? peer->id == id : strcmp(peer->address, address) == 0) {
            return peer->id;
        }
    }
    return 0;
}

static enum rpcrt_code
fail_unknown(struct rpcrt_ctx *ctx)
{
    return rpcrt_ctx_fail(ctx, RPCRT_NOT_FOUND,
                          "there is no such member: 'cluster status' shows ids "
                          "and addresses");
}

/* Fetch the id and the revision of the server at `address`, which is to be
 * added. Fails `ctx` if that server is unreachable, votes in another cluster,
 * duplicates a member, or is this server under another address. */
static enum rpcrt_code
id_fetch(struct kvs_cluster *cluster, struct rpcrt_ctx *ctx,
         const char *address, uint64_t *ret_id, uint64_t *ret_revision)
{
    const Kv__V1__GetPeerRequest request = KV__V1__GET_PEER_REQUEST__INIT;
    const Kv__V1__ClusterMember *member = NULL;
    struct common_error error;
    struct common_peer peer;
    struct rpcrt_call *call = NULL;
    enum rpcrt_code code = kvs_cluster_peer(cluster, address, &error, &peer);

    if (code != RPCRT_OK) {
        return kvs_message_error(ctx, &error);
    }
    code = common_peer_call(&peer, kvs_wait_ms(ctx, RELAY_MS), &call);
    if (code == RPCRT_OK) {
        rpcrt_call_set_parent(call, ctx);
        code = kv_peers_get_peer(call, &request, &member);
    }
    if (code == RPCRT_OK && member->voter &&
        id_find(cluster, member->id, address) == 0) {
        code = rpcrt_ctx_fail(ctx, RPCRT_FAILED_PRECONDITION,
                              "%s votes in another cluster: start it with a "
                              "new directory",
                              address);
    } else if (code != RPCRT_OK) {
        code = rpcrt_ctx_fail(ctx, code, "can't reach %s: %s", address,
                              call == NULL ? "out of memory"
                                           : rpcrt_call_message(call));
    } else {
        *ret_id = member->id;
        *ret_revision = member->revision;
        code = kvs_duplicate_check(cluster, ctx, member);
    }
    if (code == RPCRT_OK && *ret_id == cluster->id &&
        strcmp(address, cluster->address) != 0) {
        code = rpcrt_ctx_fail(ctx, RPCRT_FAILED_PRECONDITION,
                              "%s leads to %s, who is asked", address,
                              cluster->address);
    }
    rpcrt_call_free(call);
    common_peer_close(&peer);
    return code;
}

/* Wait up to ten election timeouts for a leader, because members that have just
 * reconnected need time to elect one. Returns false if there is still no
 * leader. */
static bool
leader_await(const struct kvs_cluster *cluster, struct rpcrt_ctx *ctx)
{
    int64_t until_ms =
        common_monotonic_ms() + 10 * (int64_t)cluster->options.election_ms;
    struct kvs_node_state state;

    do {
        kvs_node_get_state(cluster->node, &state);
    } while (state.core.leader == 0 && common_monotonic_ms() < until_ms &&
             step_wait(ctx));
    return state.core.leader != 0;
}

/* Return true if member `id` is a voter. */
static bool
is_voter(struct kvs_cluster *cluster, uint64_t id)
{
    struct kvs_node_state state;
    const struct kvs_peer *peer;

    kvs_node_get_state(cluster->node, &state);
    peer = kvs_configuration_find(&state.configuration, id);
    return peer != NULL && peer->voter;
}

/* Add server `id` as a learner unless `is_member`, and wait for its vote. It is
 * added only once, so that a removal meanwhile holds. */
static enum rpcrt_code
vote_await(struct kvs_cluster *cluster, struct rpcrt_ctx *ctx, uint64_t id,
           const char *address, bool is_member)
{
    struct common_error error;
    bool done = false;

    do {
        if (kvs_node_add_member(cluster->node, id, is_member ? NULL : address,
                                &error, &done) != RPCRT_OK) {
            return kvs_message_error(ctx, &error);
        }
        is_member = is_member || id_find(cluster, id, "") != 0;
    } while (!done && step_wait(ctx));
    return done ? RPCRT_OK
                : rpcrt_ctx_fail(ctx, RPCRT_DEADLINE_EXCEEDED,
                                 "%s is still learning", address);
}

static enum rpcrt_code
add_member(void *self, struct rpcrt_ctx *ctx,
           const Kv__V1__AddMemberRequest *request, Kv__V1__ClusterState *reply)
{
    const struct kvs_cluster_api *operators = self;
    struct kvs_cluster *cluster = operators->cluster;
    const struct request relayed = {
        &request->base, KV_CLUSTER_METHOD_ADD_MEMBER, ADD_MS, false};
    uint64_t id = 0;
    uint64_t revision = 0;
    bool is_member;
    enum rpcrt_code code;

    if (relay(operators, ctx, &relayed, reply, &code)) {
        return code;
    }
    code = id_fetch(cluster, ctx, request->address, &id, &revision);
    if (code != RPCRT_OK) {
        return code;
    }
    is_member = id_find(cluster, id, "") != 0;
    if (is_member) {
        /* It may have moved, and may not know the other members' addresses. */
        (void)kvs_cluster_link(cluster, id, request->address, 0);
        if (!leader_await(cluster, ctx) && is_voter(cluster, id)) {
            return reply_with_state(cluster, ctx, reply);
        }
        if (relay(operators, ctx, &relayed, reply, &code)) {
            return code;
        }
    } else if (rpcrt_ctx_metadata(ctx, KVS_MOVED_METADATA, NULL) != NULL) {
        return fail_unknown(ctx);
    } else if (revision != 0 && !request->replace) {
        /* An equal store id or a lower revision would prove nothing: a replica
         * or a copy of the store may have gone its own way. */
        return rpcrt_ctx_fail(
            ctx, RPCRT_FAILED_PRECONDITION,
            "%s has a store with %" PRIu64 " revisions, which would be lost. "
            "To keep it, found the cluster there; to discard it, set 'replace' "
            "(--replace, with kvctl)",
            request->address, revision);
    }
    code = vote_await(cluster, ctx, id, request->address, is_member);
    return code == RPCRT_OK ? reply_with_state(cluster, ctx, reply) : code;
}

static enum rpcrt_code
remove_member(void *self, struct rpcrt_ctx *ctx,
              const Kv__V1__RemoveMemberRequest *request,
              Kv__V1__ClusterState *reply)
{
    const struct kvs_cluster_api *operators = self;
    struct kvs_cluster *cluster = operators->cluster;
    const struct request relayed = {
        &request->base, KV_CLUSTER_METHOD_REMOVE_MEMBER, RELAY_MS, false};
    struct common_error error;
    uint64_t id;
    bool done = false;
    enum rpcrt_code code;

    if (relay(operators, ctx, &relayed, reply, &code)) {
        return code;
    }
    id = id_find(cluster, request->id, request->address);
    if (id == 0) {
        return fail_unknown(ctx);
    }
    for (;;) {
        code = kvs_node_remove_member(cluster->node, id, &error, &done);
        if (code == RPCRT_OK && done) {
            return reply_with_state(cluster, ctx, reply);
        }
        /* This member was the leader, and has stepped down to be removed. The
         * new leader completes the removal. */
        if (code == RPCRT_UNAVAILABLE && id == cluster->id) {
            if (leader_relay(cluster, ctx, &relayed, reply, &code)) {
                return code;
            }
        } else if (code != RPCRT_OK) {
            return kvs_message_error(ctx, &error);
        }
        if (!step_wait(ctx)) {
            return RPCRT_DEADLINE_EXCEEDED;
        }
    }
}

static enum rpcrt_code
transfer_leadership(void *self, struct rpcrt_ctx *ctx,
                    const Kv__V1__TransferLeadershipRequest *request,
                    Kv__V1__ClusterState *reply)
{
    const struct kvs_cluster_api *operators = self;
    struct kvs_cluster *cluster = operators->cluster;
    const struct request relayed = {
        &request->base, KV_CLUSTER_METHOD_TRANSFER_LEADERSHIP, RELAY_MS, false};
    bool any = request->id == 0 && request->address[0] == '\0';
    struct kvs_node_state state;
    struct common_error error;
    int64_t until_ms;
    uint64_t id;
    enum rpcrt_code code;

    if (relay(operators, ctx, &relayed, reply, &code)) {
        return code;
    }
    id = any ? 0 : id_find(cluster, request->id, request->address);
    if (id == 0 && !any) {
        return fail_unknown(ctx);
    }
    if (kvs_node_transfer(cluster->node, id, &error) != RPCRT_OK) {
        return kvs_message_error(ctx, &error);
    }
    kvs_node_get_state(cluster->node, &state);
    until_ms = common_monotonic_ms() +
               2 * (int64_t)cluster->options.election_ms * state.slowdown;
    /* Wait until this member stops leading, unless it is itself the target. */
    while (kvs_node_leads(cluster->node) != 0 && state.id != id &&
           step_wait(ctx)) {
        if (common_monotonic_ms() > until_ms) {
            return rpcrt_ctx_fail(ctx, RPCRT_UNAVAILABLE,
                                  "the other member has not caught up in time, "
                                  "or does not answer");
        }
    }
    return reply_with_state(cluster, ctx, reply);
}

static enum rpcrt_code
slow_down(void *self, struct rpcrt_ctx *ctx,
          const Kv__V1__SlowDownRequest *request, Kv__V1__SlowDownReply *reply)
{
    const struct kvs_cluster_api *operators = self;
    struct kvs_cluster *cluster = operators->cluster;

    (void)reply;
    if (!cluster->options.slow_motion) {
        return rpcrt_ctx_fail(ctx, RPCRT_FAILED_PRECONDITION,
                              "this member was started without --slow-motion");
    }
    if (request->slowdown < 1 || request->slowdown > SLOWDOWN_MAX) {
        return rpcrt_ctx_fail(ctx, RPCRT_INVALID_ARGUMENT,
                              "slowdown: 1 to %u are possible", SLOWDOWN_MAX);
    }
    kvs_node_slow_down(cluster->node, request->slowdown);
    return RPCRT_OK;
}

/* -- WatchMember ----------------------------------------------------------- */

struct member_watch {
    struct kvs_cluster *cluster;
    struct rpcrt_ctx *ctx;
    uint64_t next;
    int64_t sent_ms;
    /* Storage for the message being sent. */
    struct kvs_observed observed[KVS_OBSERVED_MAX];
    Kv__V1__MemberEvent *events[KVS_OBSERVED_MAX];
    struct message_parts parts;
    Kv__V1__ClusterState state;
};

static enum rpcrt_code
events_send(struct member_watch *member_watch)
{
    Kv__V1__MemberNews news = KV__V1__MEMBER_NEWS__INIT;
    int64_t now_ms = common_monotonic_ms();
    size_t i;

    news.n_events =
        kvs_node_observe(member_watch->cluster->node, &member_watch->next,
                         member_watch->observed, &news.missed);
    if (now_ms - member_watch->sent_ms >= WATCH_CLUSTER_MS) {
        member_watch->sent_ms = now_ms;
        state_fill(member_watch->cluster, &member_watch->parts,
                   &member_watch->state);
        news.cluster = &member_watch->state;
    }
    if (news.n_events == 0 && news.cluster == NULL) {
        return RPCRT_OK;
    }
    for (i = 0; i < news.n_events; i++) {
        member_watch->events[i] = &member_watch->observed[i].event;
    }
    news.now_us = (uint64_t)kvs_now_us(CLOCK_BOOTTIME);
    news.events = member_watch->events;
    return kv_cluster_watch_member_reply(member_watch->ctx, &news);
}

static enum rpcrt_code
events_stream(struct member_watch *member_watch)
{
    enum rpcrt_code code = RPCRT_OK;

    while (code == RPCRT_OK) {
        if (rpcrt_ctx_cancelled(member_watch->ctx)) {
            return RPCRT_CANCELLED;
        }
        if (atomic_load(&member_watch->cluster->draining)) {
            return rpcrt_ctx_fail(member_watch->ctx, RPCRT_UNAVAILABLE,
                                  "this member is shutting down");
        }
        code = events_send(member_watch);
        (void)poll(NULL, 0, WATCH_PAUSE_MS);
    }
    return code;
}

static enum rpcrt_code
watch_member(void *self, struct rpcrt_ctx *ctx,
             const Kv__V1__WatchMemberRequest *request)
{
    struct kvs_cluster *cluster =
        ((const struct kvs_cluster_api *)self)->cluster;
    struct member_watch *member_watch;
    /* Without this header, nginx holds messages back until they fill a
     * buffer. */
    enum rpcrt_code code =
        rpcrt_ctx_set_header(ctx, "x-accel-buffering", "no", 2);

    (void)request;
    if (code != RPCRT_OK) {
        return code;
    }
    member_watch = calloc(1, sizeof(*member_watch));
    if (member_watch == NULL || !kvs_node_watch(cluster->node)) {
        free(member_watch);
        return rpcrt_ctx_no_memory(ctx);
    }
    member_watch->cluster = cluster;
    member_watch->ctx = ctx;
    code = events_stream(member_watch);
    kvs_node_unwatch(cluster->node);
    free(member_watch);
    return code;
}

static const struct kv_cluster_service handlers = {
    .get_cluster = get_cluster,
    .found = found,
    .add_member = add_member,
    .remove_member = remove_member,
    .transfer_leadership = transfer_leadership,
    .slow_down = slow_down,
    .watch_member = watch_member,
};

enum rpcrt_code
kvs_cluster_serve(struct rpcrt_server *server, struct kvs_service *service)
{
    struct kvs_cluster *cluster = service->cluster;
    struct kvs_cluster_api *operators = service->operators;
    enum rpcrt_code code;

    if (cluster == NULL) {
        return RPCRT_OK;
    }
    operators[0] = (struct kvs_cluster_api){cluster, false};
    operators[1] = (struct kvs_cluster_api){cluster, true};
    code = kv_cluster_serve(server, &handlers, &operators[0]);
    return code == RPCRT_OK
               ? kv_cluster_serve(cluster->server, &handlers, &operators[1])
               : code;
}
