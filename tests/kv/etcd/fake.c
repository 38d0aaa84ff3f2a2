/*
 * A server that plays etcd: see fake.h.
 */
#include "tests/kv/etcd/fake.h"
#include "kv/access/access.h"
#include "kv/lease/keys.h"
#include "kv/store/model.h"

#include <rpcrt/http.h>
#include <stdio.h>
#include <string.h>

#define SPACE "red"

static Etcdserverpb__ResponseHeader *
header_new(struct fake *fake, struct rpcrt_ctx *ctx)
{
    Etcdserverpb__ResponseHeader *header =
        rpcrt_ctx_alloc(ctx, sizeof(*header));

    cr_assert_not_null(header);
    etcdserverpb__response_header__init(header);
    header->cluster_id = atomic_load(&fake->cluster_id);
    header->revision = atomic_load(&fake->revision);
    if (atomic_fetch_sub(&fake->stale, 1) > 0) {
        header->revision--;
    }
    return header;
}

/* The call was done; maybe nobody hears of it. */
static enum rpcrt_code
outcome(struct fake *fake, struct rpcrt_ctx *ctx)
{
    const char *error = atomic_load(&fake->error);

    (void)atomic_fetch_add(&fake->calls, 1);
    if (error != NULL) {
        return rpcrt_ctx_fail(ctx, atomic_load(&fake->code), "%s", error);
    }
    while (atomic_load(&fake->silent)) {
        enum rpcrt_code code = rpcrt_ctx_wait_ms(ctx, NULL, NULL, &(int){10});

        if (code != RPCRT_OK) {
            return code;
        }
    }
    return atomic_fetch_sub(&fake->lost, 1) > 0
               ? rpcrt_ctx_fail(ctx, RPCRT_UNAVAILABLE,
                                "etcdserver: leader changed")
               : RPCRT_OK;
}

static enum rpcrt_code
range(void *self, struct rpcrt_ctx *ctx,
      const Etcdserverpb__RangeRequest *request,
      Etcdserverpb__RangeResponse *reply)
{
    static Etcdserverpb__KeyValue entry = ETCDSERVERPB__KEY_VALUE__INIT;
    static Etcdserverpb__KeyValue *entries = &entry;
    static uint8_t value[KVS_LEASE_TIME_SIZE + sizeof(KVS_NAMESPACE_DEFAULT)] =
        "12345678" KVS_NAMESPACE_DEFAULT;
    struct fake *fake = self;

    reply->header = header_new(self, ctx);
    atomic_store(&fake->asked, request->revision);
    if (atomic_load(&fake->compacted) > 0 && request->revision > 0) {
        (void)atomic_fetch_sub(&fake->compacted, 1);
        return rpcrt_ctx_fail(ctx, RPCRT_OUT_OF_RANGE,
                              "etcdserver: mvcc: required revision has been "
                              "compacted");
    }
    if (atomic_load(&fake->compacted) > 0 || atomic_load(&fake->ttl_ms) > 0) {
        entry.key = request->key;
        reply->kvs = &entries;
        reply->n_kvs = 1;
        reply->more = atomic_load(&fake->compacted) > 0;
    }
    if (atomic_load(&fake->ttl_ms) > 0) {
        kvs_put_u64(value, atomic_load(&fake->ttl_ms));
        entry.value = (ProtobufCBinaryData){sizeof(value) - 1, value};
        entry.mod_revision = 1;
        entry.version = 1;
    }
    return outcome(self, ctx);
}

static void
deleted_fill(struct fake *fake, struct rpcrt_ctx *ctx,
             Etcdserverpb__ResponseOp *response)
{
    response->response_case =
        ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_DELETE_RANGE;
    response->response_delete_range =
        rpcrt_ctx_alloc(ctx, sizeof(*response->response_delete_range));
    cr_assert_not_null(response->response_delete_range);
    etcdserverpb__delete_range_response__init(response->response_delete_range);
    response->response_delete_range->deleted = 1;
    (void)atomic_fetch_add(&fake->revision, 1);
}

/* Every transaction has one operation, which puts or deletes, unless it asks for space. */
static enum rpcrt_code
txn(void *self, struct rpcrt_ctx *ctx, const Etcdserverpb__TxnRequest *request,
    Etcdserverpb__TxnResponse *reply)
{
    struct fake *fake = self;
    bool asks =
        request->n_compare + request->n_success == 0 && request->n_failure == 1;
    bool puts = request->n_success == 1 &&
                request->success[0]->request_case ==
                    ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
    Etcdserverpb__ResponseOp *response =
        rpcrt_ctx_alloc(ctx, sizeof(*response));

    cr_assert_not_null(response);
    cr_assert(asks || request->n_success == 1);
    fake->n_puts += puts;
    if ((puts || asks) && atomic_load(&fake->full)) {
        return rpcrt_ctx_fail(ctx, RPCRT_RESOURCE_EXHAUSTED,
                              "etcdserver: mvcc: database space exceeded");
    }
    if (asks) {
        return outcome(self, ctx);
    }
    etcdserverpb__response_op__init(response);
    if (puts) {
        response->response_case =
            ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_PUT;
        response->response_put =
            rpcrt_ctx_alloc(ctx, sizeof(*response->response_put));
        cr_assert_not_null(response->response_put);
        etcdserverpb__put_response__init(response->response_put);
    } else {
        deleted_fill(fake, ctx, response);
    }
    reply->responses = rpcrt_ctx_alloc(ctx, sizeof(Etcdserverpb__ResponseOp *));
    cr_assert_not_null(reply->responses);
    reply->responses[0] = response;
    reply->n_responses = 1;
    reply->succeeded = true;
    reply->header = header_new(self, ctx);
    return outcome(self, ctx);
}

/* -- changes --------------------------------------------------------------- */

#define EVENTS_MAX 8u

/* Send what a text stands for. */
static enum rpcrt_code
play(struct fake *fake, struct rpcrt_ctx *ctx, const char *text)
{
    Etcdserverpb__WatchResponse message = ETCDSERVERPB__WATCH_RESPONSE__INIT;
    Etcdserverpb__KeyValue entries[EVENTS_MAX];
    Etcdserverpb__Event events[EVENTS_MAX];
    Etcdserverpb__Event *pointers[EVENTS_MAX];
    char keys[EVENTS_MAX][16];

    message.header = header_new(fake, ctx);
    message.events = pointers;
    message.created = *text == '\0';
    for (; *text != '\0'; text++) {
        size_t i = message.n_events;

        if (*text == '<') {
            message.canceled = true;
            message.compact_revision = text[1] - '0';
            break;
        }
        message.fragment = *text == '+';
        if (*text < '0' || *text > '9') {
            continue;
        }
        cr_assert_lt(i, EVENTS_MAX);
        etcdserverpb__key_value__init(&entries[i]);
        etcdserverpb__event__init(&events[i]);
        entries[i].mod_revision = *text - '0';
        entries[i].version = 1;
        (void)snprintf(keys[i], sizeof(keys[i]), FAKE_PREFIX SPACE "%c%c", 0,
                       text[1]);
        entries[i].key = (ProtobufCBinaryData){sizeof(FAKE_PREFIX SPACE) + 1,
                                               (uint8_t *)keys[i]};
        events[i].kv = text[1] == '?' ? NULL : &entries[i];
        pointers[i] = &events[i];
        message.n_events++;
        text++;
    }
    return etcd_changes_watch_reply(ctx, &message);
}

static enum rpcrt_code
watch(void *self, struct rpcrt_ctx *ctx)
{
    struct fake *fake = self;
    const Etcdserverpb__WatchRequest *request = NULL;
    unsigned n = atomic_fetch_add(&fake->n_streams, 1);
    const char *const *message;
    enum rpcrt_code code = etcd_changes_watch_receive(ctx, &request);

    if (code != RPCRT_OK || request == NULL || n >= FAKE_STREAMS_MAX) {
        return code;
    }
    atomic_store(&fake->starts[n],
                 (unsigned long long)request->create_request->start_revision);
    code = play(fake, ctx, "");
    message = fake->streams[n].messages;
    for (; code == RPCRT_OK && message != NULL && *message != NULL; message++) {
        code = play(fake, ctx, *message);
    }
    return fake->streams[n].breaks
               ? rpcrt_ctx_fail(ctx, RPCRT_UNAVAILABLE, "etcdserver: no leader")
               : etcd_changes_watch_receive(ctx, &request);
}

/* -- leases ---------------------------------------------------------------- */

static enum rpcrt_code
keep_alive(void *self, struct rpcrt_ctx *ctx)
{
    Etcdserverpb__LeaseKeepAliveResponse reply =
        ETCDSERVERPB__LEASE_KEEP_ALIVE_RESPONSE__INIT;
    const Etcdserverpb__LeaseKeepAliveRequest *request = NULL;
    struct fake *fake = self;
    enum rpcrt_code code = etcd_lease_lease_keep_alive_receive(ctx, &request);

    while (code == RPCRT_OK && request != NULL) {
        reply.ttl = atomic_load(&fake->deposed) ? 0 : 1;
        if (atomic_load(&fake->keeps)) {
            code = etcd_lease_lease_keep_alive_reply(ctx, &reply);
        }
        if (code == RPCRT_OK) {
            code = etcd_lease_lease_keep_alive_receive(ctx, &request);
        }
    }
    return code;
}

/* Reply as a lagging member does, with its own revision. */
static enum rpcrt_code
time_to_live(void *self, struct rpcrt_ctx *ctx,
             const Etcdserverpb__LeaseTimeToLiveRequest *request,
             Etcdserverpb__LeaseTimeToLiveResponse *reply)
{
    struct fake *fake = self;

    reply->header = header_new(fake, ctx);
    reply->header->revision--;
    reply->id = request->id;
    reply->ttl = atomic_load(&fake->deposed) ? -1 : 1;
    return RPCRT_OK;
}

static enum rpcrt_code
status(void *self, struct rpcrt_ctx *ctx,
       const Etcdserverpb__StatusRequest *request,
       Etcdserverpb__StatusResponse *reply)
{
    (void)self, (void)request, (void)reply;
    return rpcrt_ctx_fail(ctx, RPCRT_PERMISSION_DENIED,
                          "etcdserver: permission denied");
}

/* -- the server ------------------------------------------------------------ */

void
fake_start(struct fake *fake)
{
    static const struct etcd_service service = {.range = range, .txn = txn};
    static const struct etcd_changes_service changes = {.watch = watch};
    static const struct etcd_lease_service leases = {
        .lease_keep_alive = keep_alive, .lease_time_to_live = time_to_live};
    static const struct etcd_maintenance_service maintenance = {.status =
                                                                    status};
    char members[2 * sizeof(fake->address)];
    const struct kvs_etcd_flags flags = {.address = members,
                                         .prefix = FAKE_PREFIX};
    struct common_error error = {.text = ""};

    atomic_store(&fake->cluster_id, FAKE_CLUSTER);
    atomic_store(&fake->revision, 4);
    cr_assert_eq(rpcrt_server_new(NULL, &fake->server), RPCRT_OK);
    cr_assert_eq(rpcrt_http_enable(fake->server, NULL), RPCRT_OK);
    cr_assert_eq(etcd_serve(fake->server, &service, fake), RPCRT_OK);
    cr_assert_eq(etcd_changes_serve(fake->server, &changes, fake), RPCRT_OK);
    cr_assert_eq(etcd_lease_serve(fake->server, &leases, fake), RPCRT_OK);
    cr_assert_eq(etcd_maintenance_serve(fake->server, &maintenance, fake),
                 RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(fake->server, "http://127.0.0.1:0", NULL),
                 RPCRT_OK, "%s", rpcrt_last_error());
    (void)snprintf(fake->address, sizeof(fake->address), "grpc%s",
                   rpcrt_server_address(fake->server, 0) + strlen("http"));
    (void)snprintf(members, sizeof(members), "%s%s%s", fake->address,
                   fake->other_member != NULL ? "," : "",
                   fake->other_member != NULL ? fake->other_member : "");
    cr_assert_eq(kvs_etcd_open(&flags, &error, &fake->engine), RPCRT_OK, "%s",
                 error.text);
    atomic_store(&fake->calls, 0);
    atomic_store(&fake->n_puts, 0);
}

void
fake_stop(struct fake *fake)
{
    kvs_engine_close(fake->engine);
    rpcrt_server_free(fake->server);
    kvs_pool_reset(&fake->pool);
}

enum rpcrt_code
fake_put(struct fake *fake, struct common_error *ret_error)
{
    struct kvs_op op = {.kind = KVS_OP_PUT, .key = kvs_slice_text("a")};
    const struct kvs_txn txn = {.space = kvs_slice_text(SPACE),
                                .then = {&op, 1}};
    struct kvs_write write = {.memory = kvs_pool_memory(&fake->pool)};
    enum rpcrt_code code = kvs_engine_write_wait(fake->engine, &txn, &write);

    *ret_error = write.error;
    return code;
}

enum rpcrt_code
fake_get(struct fake *fake, struct common_error *ret_error)
{
    struct kvs_read read = {.space = kvs_slice_text(SPACE),
                            .range.span.first = kvs_slice_text("a"),
                            .memory = kvs_pool_memory(&fake->pool)};
    enum rpcrt_code code = kvs_engine_read_wait(fake->engine, &read);

    *ret_error = read.error;
    return code;
}
