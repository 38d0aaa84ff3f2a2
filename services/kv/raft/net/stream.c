/*
 * Sends messages to one other member, over a stream that is reopened when it
 * breaks. [monitor] means stream->monitor.
 */
#include "kv/raft/net/cluster.h"
#include "kv/v1/cluster.client.h"

#include <stdio.h>
#include <stdlib.h>

/* The maximum bytes queued for one member. Further messages are dropped. */
#define BYTES_MAX (64u << 20)
#define RETRY_MS 100u
/* The bytes allowed for a message's encoding overhead, when checking if a write
 * would block. */
#define HEADROOM 1024u

static size_t
size_of(const struct kvs_raft_message *message)
{
    size_t size = sizeof(*message) + message->data.size;
    size_t i;

    for (i = 0; i < message->core.n_entries; i++) {
        size += message->core.entries[i]->size;
    }
    return size;
}

/* Write a message to `call`, which no other thread may be using. The `first`
 * message also carries this member's address, version and start number. Returns
 * false on failure. */
static bool
message_write(const struct kvs_stream *stream, struct rpcrt_call *call,
              const struct kvs_raft_message *message, bool first)
{
    struct kvs_pool pool = {.blocks = NULL};
    struct kvs_memory memory = kvs_pool_memory(&pool);
    Kv__V1__ClusterMessage proto;
    bool good = kvs_raft_message_to_proto(message, &memory, &proto);

    if (good) {
        if (first) {
            proto.address = stream->cluster->address;
            proto.version = KVS_RAFT_MESSAGE_VERSION;
            proto.start = stream->cluster->start;
        }
        proto.checksum = kvs_raft_message_checksum(&proto);
        good = kv_peers_exchange_send(call, &proto);
    }
    kvs_pool_reset(&pool);
    return good;
}

/* Write a message on the caller's thread, if the stream's thread is idle and
 * the write won't block. That saves waking the thread. Returns true if the
 * message was written. [monitor] */
static bool
write_now(struct kvs_stream *stream, const struct kvs_raft_message *message,
          size_t size)
{
    return stream->idle && stream->first == NULL &&
           rpcrt_call_writable(stream->call) > size + HEADROOM &&
           message_write(stream, stream->call, message, false);
}

void
kvs_stream_send(struct kvs_stream *stream, struct kvs_raft_message *message)
{
    size_t size = size_of(message);
    bool taken = false;

    common_monitor_lock(&stream->monitor);
    if (!stream->ending && stream->bytes + size <= BYTES_MAX &&
        !write_now(stream, message, size)) {
        if (stream->first == NULL) {
            common_monitor_signal(&stream->monitor);
        }
        message->next = NULL;
        *stream->tail = message;
        stream->tail = &message->next;
        stream->bytes += size;
        taken = true;
    }
    common_monitor_unlock(&stream->monitor);
    if (!taken) {
        kvs_raft_message_free(message);
    }
}

/* -- sender thread --------------------------------------------------------- */

/* Wait for queued messages, and take them all. Returns NULL if the thread must
 * exit. */
static struct kvs_raft_message *
messages_take(struct kvs_stream *stream)
{
    struct kvs_raft_message *messages;

    common_monitor_lock(&stream->monitor);
    stream->idle = stream->call != NULL;
    while (stream->first == NULL && !stream->ending) {
        (void)common_monitor_wait(&stream->monitor, 1000);
    }
    stream->idle = false;
    messages = stream->ending ? NULL : stream->first;
    if (messages != NULL) {
        stream->first = NULL;
        stream->tail = &stream->first;
        stream->bytes = 0;
    }
    common_monitor_unlock(&stream->monitor);
    return messages;
}

static void
messages_free(struct kvs_raft_message *messages)
{
    while (messages != NULL) {
        struct kvs_raft_message *next = messages->next;

        kvs_raft_message_free(messages);
        messages = next;
    }
}

/* Publish the open call for other threads to write to or cancel; NULL clears
 * it. Returns false if the thread must exit, and the call must not be used. */
static bool
call_set(struct kvs_stream *stream, struct rpcrt_call *call)
{
    bool good;

    common_monitor_lock(&stream->monitor);
    good = !stream->ending;
    stream->call = good ? call : NULL;
    common_monitor_unlock(&stream->monitor);
    return good;
}

/* Write `messages` and then all further queued messages, until the stream
 * breaks or the thread must exit. */
static void
stream_run(struct kvs_stream *stream, struct rpcrt_call *call,
           struct kvs_raft_message *messages)
{
    bool first = true;
    bool good = true;

    while (messages != NULL && good) {
        struct kvs_raft_message *message;

        for (message = messages; message != NULL && good;
             message = message->next) {
            good = message_write(stream, call, message, first);
            first = false;
        }
        messages_free(messages);
        messages = good ? messages_take(stream) : NULL;
    }
}

static void
retry_wait(struct kvs_stream *stream)
{
    common_monitor_lock(&stream->monitor);
    if (!stream->ending) {
        (void)common_monitor_wait(&stream->monitor, RETRY_MS);
    }
    common_monitor_unlock(&stream->monitor);
}

/* Report why the other member rejected the stream. `logged` has the last
 * reason, so that it isn't repeated. Other errors than those below, such as
 * connection failures, aren't logged. */
static void
rejection_log(const struct kvs_stream *stream, const struct rpcrt_call *call,
              char logged[RPCRT_TEXT_SIZE])
{
    const char *why = rpcrt_call_message(call);

    switch (rpcrt_call_code(call)) {
    case RPCRT_ALREADY_EXISTS:
        kvs_duplicate_on_rejected(stream->cluster, why);
        break;
    case RPCRT_UNAUTHENTICATED:
    case RPCRT_PERMISSION_DENIED:
    case RPCRT_FAILED_PRECONDITION:
    case RPCRT_INVALID_ARGUMENT:
        if (strcmp(logged, why) != 0) {
            (void)snprintf(logged, RPCRT_TEXT_SIZE, "%s", why);
            kvs_cluster_log(stream->cluster, RPCRT_LOG_WARNING,
                            "%s refuses this member: %s", stream->address, why);
        }
        break;
    default:
        logged[0] = '\0';
        break;
    }
}

static void *
stream_main(void *arg)
{
    struct kvs_stream *stream = arg;
    struct kvs_raft_message *messages;
    char logged[RPCRT_TEXT_SIZE] = "";

    while ((messages = messages_take(stream)) != NULL) {
        const Kv__V1__ExchangeReply *reply = NULL;
        struct common_stream registration;
        struct rpcrt_call *call = NULL;
        enum rpcrt_code code;

        if (common_peer_call(&stream->peer, 0, &call) != RPCRT_OK ||
            !call_set(stream, call)) {
            messages_free(messages);
            rpcrt_call_free(call);
            retry_wait(stream); /* This returns at once if the thread must
                                   exit. */
            continue;
        }
        common_stream_begin(stream->peer.credentials, &registration, call);
        kv_peers_exchange_open(call);
        stream_run(stream, call, messages);
        (void)call_set(stream, NULL);
        rpcrt_call_cancel(call);
        code = kv_peers_exchange_finish(call, &reply);
        if (!common_stream_end(stream->peer.credentials, &registration) &&
            code != RPCRT_OK) {
            rejection_log(stream, call, logged);
            retry_wait(stream); /* The delay keeps the thread from reconnecting
                                   in a tight loop. */
        }
        rpcrt_call_free(call);
    }
    return NULL;
}

/* -- opening and closing --------------------------------------------------- */

/* Channel options with short timeouts. A silent leader causes an election, so
 * members must detect a lost connection sooner than clients need to. Connecting
 * takes two round trips, so it gets twice the time of a ping. */
static const struct rpcrt_channel_options channel_options = {
    .connect_timeout_ms = 6000,
    .backoff_ms_max = 500,
    .keepalive_ms = 2000,
    .keepalive_timeout_ms = 3000};

struct kvs_stream *
kvs_stream_new(struct kvs_cluster *cluster, const char *address,
               struct common_error *ret_error)
{
    struct kvs_stream *stream = calloc(1, sizeof(*stream));

    if (stream == NULL || !common_monitor_init(&stream->monitor)) {
        free(stream);
        (void)common_error_no_memory(ret_error);
        return NULL;
    }
    stream->cluster = cluster;
    stream->tail = &stream->first;
    (void)snprintf(stream->address, sizeof(stream->address), "%s", address);
    stream->joined = true; /* There is no thread to join yet. */
    if (common_peer_open(stream->address, &cluster->options.tls,
                         cluster->options.token_file, &channel_options,
                         ret_error, &stream->peer) == RPCRT_OK) {
        if (pthread_create(&stream->thread, NULL, stream_main, stream) == 0) {
            stream->joined = false;
            return stream;
        }
        (void)common_error_no_memory(ret_error);
    }
    kvs_stream_free(stream);
    return NULL;
}

void
kvs_stream_end(struct kvs_stream *stream)
{
    common_monitor_lock(&stream->monitor);
    stream->ending = true;
    if (stream->call != NULL) {
        rpcrt_call_cancel(stream->call);
    }
    common_monitor_signal(&stream->monitor);
    common_monitor_unlock(&stream->monitor);
    (void)pthread_join(stream->thread, NULL);
    messages_free(stream->first);
    stream->first = NULL;
    stream->joined = true;
}

void
kvs_stream_free(struct kvs_stream *stream)
{
    while (stream != NULL) {
        struct kvs_stream *previous = stream->previous;

        if (!stream->joined) {
            kvs_stream_end(stream);
        }
        common_peer_close(&stream->peer);
        common_monitor_fini(&stream->monitor);
        free(stream);
        stream = previous;
    }
}
