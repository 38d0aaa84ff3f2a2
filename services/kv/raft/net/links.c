/*
 * Tracks the addresses of the other members. Each member has a link, which
 * follows it to a new address.
 */
#include "kv/raft/net/cluster.h"
#include "kv/v1/cluster.client.h"

#include <stdio.h>

/* The maximum number of address changes followed per member. Each old stream is
 * kept for calls in progress, so two processes with the same data could
 * otherwise add streams without end. */
#define MOVES_MAX 64u

/* Return the link slot of member `id`, or else a free slot. Returns NULL if all
 * slots are taken. [links_lock] */
static struct kvs_link *
link_slot(struct kvs_cluster *cluster, uint64_t id)
{
    size_t i;

    for (i = 0; i < KVS_LINKS_MAX; i++) {
        if (cluster->links[i].id == id || cluster->links[i].id == 0) {
            return &cluster->links[i];
        }
    }
    if (!cluster->links_exhausted) {
        cluster->links_exhausted = true;
        kvs_cluster_log(cluster, RPCRT_LOG_ERROR,
                        "this member has known %u others, and can't reach one "
                        "more before it is started again",
                        KVS_LINKS_MAX);
    }
    return NULL;
}

/* Give `link` a new stream to `address`, and chain the old stream to it. On
 * failure, log a warning and keep the old stream. [links_lock] */
static void
stream_make(struct kvs_cluster *cluster, struct kvs_link *link, uint64_t id,
            const char *address)
{
    struct common_error error;
    struct kvs_stream *stream = kvs_stream_new(cluster, address, &error);

    link->id = id;
    if (stream == NULL) {
        link->starved = error.code == RPCRT_RESOURCE_EXHAUSTED;
        kvs_cluster_log(cluster, RPCRT_LOG_WARNING, "can't reach %s: %s",
                        address, error.text);
        return;
    }
    stream->previous = link->stream;
    link->stream = stream;
}

struct kvs_link *
kvs_cluster_link_find(struct kvs_cluster *cluster, uint64_t id)
{
    size_t i;

    for (i = 0; i < KVS_LINKS_MAX && id != 0; i++) {
        if (cluster->links[i].id == id) {
            return &cluster->links[i];
        }
    }
    return NULL;
}

/* Point a link at `address`. Returns the replaced stream, or NULL if there is
 * none. The caller must pass that stream to kvs_stream_end() after unlocking.
 * [links_lock] */
static struct kvs_stream *
link_move(struct kvs_cluster *cluster, struct kvs_link *link, uint64_t id,
          const char *address)
{
    struct kvs_stream *previous = link->stream;

    link->starved = false;
    if (previous != NULL && strcmp(previous->address, address) == 0) {
        return NULL;
    }
    if (link->n_moves == MOVES_MAX) {
        link->n_moves++;
        kvs_cluster_log(cluster, RPCRT_LOG_ERROR,
                        "the member %016llx has had %u addresses, and is no "
                        "longer followed to %s: does another program run with "
                        "a copy of its data? End that, and restart this member",
                        (unsigned long long)id, MOVES_MAX + 1, address);
    } else if (link->n_moves < MOVES_MAX) {
        stream_make(cluster, link, id, address);
    }
    previous = link->stream == previous ? NULL : previous;
    link->n_moves += previous != NULL;
    return previous;
}

struct kvs_link *
kvs_cluster_link(struct kvs_cluster *cluster, uint64_t id, const char *address,
                 uint64_t start)
{
    struct kvs_stream *previous = NULL;
    struct kvs_link *link;

    (void)pthread_mutex_lock(&cluster->links_lock);
    link = link_slot(cluster, id);
    if (link != NULL) {
        previous = link_move(cluster, link, id, address);
    }
    if (link != NULL && link->stream != NULL) {
        link->announced = true;
        link->start = start != 0 ? start : link->start;
    }
    (void)pthread_mutex_unlock(&cluster->links_lock);
    if (previous != NULL) {
        kvs_stream_end(previous);
    }
    return link;
}

/* Move a link to the member's new address in the configuration, unless the
 * member is connected and has announced a different address. In that case
 * return true, with the announced address in `ret_address`. Two members that
 * move at the same time can find each other only through the configuration. */
static bool
link_follow(struct kvs_cluster *cluster, const struct kvs_peer *member,
            char ret_address[KVS_ADDRESS_SIZE])
{
    struct kvs_stream *previous = NULL;
    struct kvs_link *link;
    bool elsewhere;

    (void)pthread_mutex_lock(&cluster->links_lock);
    link = kvs_cluster_link_find(cluster, member->id);
    elsewhere = link != NULL && link->stream != NULL && link->n_open > 0 &&
                strcmp(link->stream->address, member->address) != 0;
    if (elsewhere) {
        memcpy(ret_address, link->stream->address, KVS_ADDRESS_SIZE);
    } else if (link != NULL && strcmp(link->listed, member->address) != 0) {
        if (link->listed[0] != '\0') {
            previous = link_move(cluster, link, member->id, member->address);
        }
        if (link->listed[0] == '\0' || !link->starved) {
            memcpy(link->listed, member->address, sizeof(link->listed));
        }
        link->announced = link->announced && previous == NULL;
    }
    (void)pthread_mutex_unlock(&cluster->links_lock);
    if (previous != NULL) {
        kvs_stream_end(previous);
    }
    return elsewhere;
}

void
kvs_cluster_send(void *arg, struct kvs_raft_message *message,
                 const char *address)
{
    struct kvs_cluster *cluster = arg;
    struct kvs_link *link;

    (void)pthread_mutex_lock(&cluster->links_lock);
    link = link_slot(cluster, message->to);
    if (link != NULL && link->stream == NULL && address != NULL) {
        stream_make(cluster, link, message->to, address);
        (void)snprintf(link->listed, sizeof(link->listed), "%s", address);
    }
    if (link != NULL && link->stream != NULL) {
        kvs_stream_send(link->stream, message);
        message = NULL;
    }
    (void)pthread_mutex_unlock(&cluster->links_lock);
    kvs_raft_message_free(message);
}

struct kvs_stream *
kvs_cluster_stream(struct kvs_cluster *cluster, uint64_t id)
{
    struct kvs_stream *stream;
    const struct kvs_link *link;

    (void)pthread_mutex_lock(&cluster->links_lock);
    link = kvs_cluster_link_find(cluster, id);
    stream = link == NULL ? NULL : link->stream;
    (void)pthread_mutex_unlock(&cluster->links_lock);
    return stream;
}

enum rpcrt_code
kvs_cluster_leader_call(struct kvs_cluster *cluster, uint32_t timeout_ms,
                        struct rpcrt_call **ret_call)
{
    struct kvs_node_state state;
    struct kvs_stream *stream;

    kvs_node_get_state(cluster->node, &state);
    stream = state.core.leader == state.id
                 ? NULL
                 : kvs_cluster_stream(cluster, state.core.leader);
    return stream == NULL
               ? RPCRT_UNAVAILABLE
               : common_peer_call(&stream->peer, timeout_ms, ret_call);
}

enum rpcrt_code
kvs_cluster_peer(const struct kvs_cluster *cluster, const char *address,
                 struct common_error *ret_error, struct common_peer *ret_peer)
{
    return common_peer_open(address, &cluster->options.tls,
                            cluster->options.token_file, NULL, ret_error,
                            ret_peer);
}

bool
kvs_cluster_address(void *arg, uint64_t id, char ret_address[KVS_ADDRESS_SIZE])
{
    struct kvs_cluster *cluster = arg;
    const struct kvs_link *link;
    bool known;

    (void)pthread_mutex_lock(&cluster->links_lock);
    link = kvs_cluster_link_find(cluster, id);
    known = link != NULL && link->announced && link->stream != NULL;
    if (known) {
        memcpy(ret_address, link->stream->address, KVS_ADDRESS_SIZE);
    }
    (void)pthread_mutex_unlock(&cluster->links_lock);
    return known;
}

void
kvs_cluster_follow_moves(struct kvs_cluster *cluster)
{
    Kv__V1__AddMemberRequest request = KV__V1__ADD_MEMBER_REQUEST__INIT;
    const Kv__V1__ClusterState *reply = NULL;
    char address[KVS_ADDRESS_SIZE];
    struct kvs_node_state state;
    size_t i;

    kvs_node_get_state(cluster->node, &state);
    request.address = address;
    for (i = 0; i < state.configuration.n; i++) {
        const struct kvs_peer *member = &state.configuration.members[i];
        struct rpcrt_call *call = NULL;

        if (link_follow(cluster, member, address) && member->voter &&
            kvs_cluster_leader_call(cluster, KVS_MOVE_CHECK_MS, &call) ==
                RPCRT_OK &&
            rpcrt_call_set_metadata_text(call, KVS_MOVED_METADATA, "true") ==
                RPCRT_OK &&
            kv_cluster_add_member(call, &request, &reply) != RPCRT_OK) {
            kvs_cluster_log(cluster, RPCRT_LOG_INFO,
                            "can't tell the leader yet that %016llx has moved "
                            "to %s: %s",
                            (unsigned long long)member->id, address,
                            rpcrt_call_message(call));
        }
        rpcrt_call_free(call);
    }
}
