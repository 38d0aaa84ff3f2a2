/*
 * librpcrt has no generated code, so the two messages of Watch are coded by hand.
 */
#include "client/balancing/health.h"

#include "client/calls/stream.h"
#include "client/warn.h"
#include "text/phrases.h"
#include "wire/protobuf/fields.h"
#include <string.h>

/* Field numbers of HealthCheckRequest and HealthCheckResponse. */
enum { REQUEST_SERVICE = 1, REPLY_STATUS = 1 };
enum { STATUS_SERVING = 1, STATUS_SERVICE_UNKNOWN = 3 };
#define REPLY_SIZE_MAX 4096u
/* How long a Watch stays away after it has made room for calls. */
#define PAUSE_NS (1000 * RPCRT__MS)

static const struct rpcrt_method watch_method = {
    .path = "/grpc.health.v1.Health/Watch",
    .flags = RPCRT_METHOD_SERVER_STREAMING};

static void
set_state(struct rpcrt__connection *connection, enum rpcrt__health_state state)
{
    connection->health.state = state;
    connection->channel->needs_assign = true;
}

/* -- ending a Watch -------------------------------------------------------- */

static void
detach(struct rpcrt__connection *connection, bool cancel)
{
    struct rpcrt_call *call = connection->health.watch;

    if (call == NULL || call->connection == NULL) {
        return;
    }
    rpcrt__connection_dequeue(connection, call, cancel);
    rpcrt__inflow_fini(&call->stream->in);
    call->connection = NULL;
    call->state = RPCRT__CALL_IDLE;
    rpcrt__attempt_clear(&call->attempt);
    connection->health.crowded = false;
}

void
rpcrt__health_ended(struct rpcrt__connection *connection, enum rpcrt_code code,
                    enum rpcrt_origin origin)
{
    struct rpcrt__health *health = &connection->health;

    detach(connection, origin == RPCRT_ORIGIN_LOCAL);
    if (code == RPCRT_UNIMPLEMENTED) {
        set_state(connection, RPCRT__HEALTHY);
        return;
    }
    if (code == RPCRT_UNAUTHENTICATED || code == RPCRT_PERMISSION_DENIED) {
        rpcrt__warn_once("healthCheckConfig: a server counts as unhealthy "
                         "because it denies access to %s",
                         watch_method.path);
    }
    /* A lack of room for the Watch says nothing about health. */
    set_state(connection,
              code == RPCRT_RESOURCE_EXHAUSTED && !health->reported_ill
                  ? RPCRT__HEALTHY
                  : RPCRT__UNHEALTHY);
    /* Count from the start, so that a long Watch is renewed at once. */
    health->due_ns =
        health->started_ns +
        rpcrt__channel_backoff_ns(connection->channel, ++health->n_failures);
    rpcrt__channel_wake(connection->channel, health->due_ns);
}

void
rpcrt__health_stop(struct rpcrt__connection *connection)
{
    detach(connection, true);
    connection->health.due_ns = RPCRT__NEVER;
    if (connection->health.state == RPCRT__HEALTH_PENDING) {
        /* To the calls that waited for it, this is a failed dial. */
        connection->channel->lost_pending = true;
        set_state(connection, RPCRT__UNHEALTHY);
    }
}

/* -- making room for calls ------------------------------------------------- */

static bool
is_watching(const struct rpcrt__connection *connection)
{
    const struct rpcrt_call *watch = connection->health.watch;

    return watch != NULL && watch->attempt.written;
}

/* Cancel the Watch for a while. The last status holds meanwhile. */
static void
pause_watch(struct rpcrt__connection *connection)
{
    detach(connection, true);
    connection->health.due_ns = rpcrt__now_ns() + PAUSE_NS;
    rpcrt__channel_wake(connection->channel, connection->health.due_ns);
}

void
rpcrt__health_on_queued(struct rpcrt__connection *connection)
{
    if (is_watching(connection) && !connection->health.crowded) {
        connection->health.crowded = true;
        rpcrt__channel_wake(connection->channel, rpcrt__now_ns());
    }
}

bool
rpcrt__health_make_room(const struct rpcrt_call *call)
{
    /* Only the text tells these limits from load shedding and quotas. */
    if (!is_watching(call->connection) ||
        (strstr(call->result.text, RPCRT__SAYS_SESSION_FULL) == NULL &&
         strstr(call->result.text, RPCRT__SAYS_SERVER_FULL) == NULL)) {
        return false;
    }
    pause_watch(call->connection);
    return true;
}

/* -- starting a Watch ------------------------------------------------------ */

/* Encode the metadata and the request. Returns false if they don't fit. */
static bool
prepare(struct rpcrt_call *call, size_t metadata_size_max)
{
    const char *service = call->channel->config->health_service;
    size_t size = rpcrt__text_field_size(REQUEST_SERVICE, service);

    call->is_watch = true;
    call->method = &watch_method;
    call->use.deadline_ns = RPCRT__NEVER;
    call->reply_size_max = REPLY_SIZE_MAX;
    rpcrt__attempts_reset(&call->attempts);
    rpcrt__arena_reset(&call->arena);
    rpcrt__metadata_init(&call->reply_headers, &call->arena);
    rpcrt__metadata_init(&call->reply_metadata, &call->arena);
    if (size > RPCRT_DEFAULT_MESSAGE_SIZE_MAX ||
        rpcrt__call_add_token(call) != RPCRT_OK ||
        rpcrt_call_set_metadata_text(call, RPCRT__CHANNEL_WATCH, "1") !=
            RPCRT_OK ||
        call->settings.metadata.encoded_size > metadata_size_max) {
        return false;
    }
    call->use.n_out_metadata =
        rpcrt__metadata_n_encoded(&call->settings.metadata);
    call->use.out_metadata_size =
        (uint32_t)call->settings.metadata.encoded_size;
    call->use.out_size = call->use.out_metadata_size + (uint32_t)size;
    call->use.out = rpcrt__arena_alloc(&call->arena, call->use.out_size + 1);
    if (call->use.out == NULL) {
        return false;
    }
    rpcrt__metadata_encode(&call->settings.metadata, call->use.out);
    (void)rpcrt__put_text_field(call->use.out + call->use.out_metadata_size,
                                REQUEST_SERVICE, service);
    return rpcrt__call_stream_begin(call);
}

/* Start a Watch if one is due. Returns true if it did. */
static bool
start(struct rpcrt__connection *connection, uint64_t now_ns)
{
    struct rpcrt_channel *channel = connection->channel;
    struct rpcrt__health *health = &connection->health;

    /* An only server gets all calls whatever its status. */
    if (!rpcrt__health_is_on(channel) || channel->n_endpoints < 2 ||
        now_ns < health->due_ns) {
        return false;
    }
    health->started_ns = now_ns;
    health->due_ns = RPCRT__NEVER;
    if (connection->lacks_watch) {
        rpcrt__warn_once(
            "healthCheckConfig has no effect at Connect addresses");
        return false;
    }
    if ((health->watch == NULL &&
         rpcrt_call_new(channel, 0, &health->watch) != RPCRT_OK) ||
        !prepare(health->watch, connection->metadata_size_max) ||
        !rpcrt__connection_enqueue(connection, health->watch)) {
        rpcrt__health_ended(connection, RPCRT_RESOURCE_EXHAUSTED,
                            RPCRT_ORIGIN_LOCAL);
        return false;
    }
    return true;
}

void
rpcrt__health_begin(struct rpcrt__connection *connection)
{
    if (start(connection, connection->up_ns)) {
        connection->health.state = RPCRT__HEALTH_PENDING;
        rpcrt__channel_wake(connection->channel,
                            connection->up_ns + RPCRT__HEALTH_WAIT_NS);
    }
}

uint64_t
rpcrt__health_tick(struct rpcrt__connection *connection, uint64_t now_ns)
{
    const struct rpcrt__health *health = &connection->health;
    uint64_t late_ns = health->started_ns + RPCRT__HEALTH_WAIT_NS;

    if (health->state == RPCRT__HEALTH_PENDING) {
        if (now_ns < late_ns) {
            return late_ns;
        }
        set_state(connection, RPCRT__UNHEALTHY);
    }
    if (health->crowded) {
        /* Let it get one status, or a busy server would never be checked. */
        if (!health->watch->attempt.reply_open && now_ns < late_ns) {
            return late_ns;
        }
        pause_watch(connection);
    }
    (void)start(connection, now_ns);
    return health->due_ns > now_ns ? health->due_ns : RPCRT__NEVER;
}

/* -- statuses -------------------------------------------------------------- */

void
rpcrt__health_read(struct rpcrt__connection *connection)
{
    struct rpcrt_call *call = connection->health.watch;
    struct rpcrt__piece *piece;

    while ((piece = rpcrt__inflow_take(&call->stream->in)) != NULL) {
        struct rpcrt__fields reply = {piece->bytes, piece->bytes + piece->size};
        uint64_t status = rpcrt__fields_check(reply)
                              ? rpcrt__fields_number(reply, REPLY_STATUS)
                              : 0;

        if (status == STATUS_SERVICE_UNKNOWN) {
            rpcrt__warn_once("healthCheckConfig: a server counts as unhealthy "
                             "because it has no status for \"%s\"",
                             call->channel->config->health_service);
        }
        set_state(connection,
                  status == STATUS_SERVING ? RPCRT__HEALTHY : RPCRT__UNHEALTHY);
        connection->health.n_failures = 0;
        connection->health.reported_ill = status != STATUS_SERVING;
        rpcrt__piece_free(piece);
    }
    if (connection->health.crowded) {
        rpcrt__channel_wake(connection->channel, rpcrt__now_ns());
    }
    rpcrt__call_stream_schedule(call); /* for a window update */
}
