/*
 * Server, proxy and store of the tests: see store_ground.h.
 */
#include "tests/common/store_ground.h"

#include "common/monitor.h"
#include "kv/v1/kv.server.h"
#include "support/service_fixture.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CALL_TIMEOUT_MS 20000u

struct ground_server {
    struct kv_fixture kv;
    struct rpcrt_channel *channel; /* to it */
};

struct ground_plan {
    enum ground_fate fates[GROUND_FATES_MAX];
    unsigned n_fates;
    unsigned n_requests;
    unsigned lose_every;
};

struct ground_proxy {
    struct rpcrt_server *server;
    struct common_monitor monitor;
    struct ground_server *behind;
    struct ground_plan plans[2]; /* of changes, of reads */
    const char *intrude_key;
    const char *intrude_text;
    char call_id[80];
    atomic_bool counts_keys;
    atomic_size_t n_spanned;
};

/* -- the server behind ----------------------------------------------------- */

static struct ground_server *
server_start(void)
{
    struct ground_server *server = calloc(1, sizeof(*server));

    cr_assert_not_null(server);
    kv_fixture_start(&server->kv, 3, NULL);
    server->channel = fixture_channel(server->kv.server);
    return server;
}

static void
server_stop(struct ground_server *server)
{
    rpcrt_channel_free(server->channel);
    kv_fixture_stop(&server->kv);
    free(server);
}

void
ground_write(struct ground *ground, const char *key, const char *value)
{
    Kv__V1__PutRequest request = KV__V1__PUT_REQUEST__INIT;
    struct rpcrt_call *call = NULL;
    const Kv__V1__PutReply *reply;
    char bytes[2][256];

    (void)snprintf(bytes[0], sizeof(bytes[0]), "%s", key);
    (void)snprintf(bytes[1], sizeof(bytes[1]), "%s", value);
    request.key = (ProtobufCBinaryData){strlen(key), (uint8_t *)bytes[0]};
    request.value = (ProtobufCBinaryData){strlen(value), (uint8_t *)bytes[1]};
    cr_assert_eq(
        rpcrt_call_new(ground->proxy->behind->channel, CALL_TIMEOUT_MS, &call),
        RPCRT_OK);
    cr_assert_eq(kv_put(call, &request, &reply), RPCRT_OK, "%s",
                 rpcrt_call_message(call));
    rpcrt_call_free(call);
}

/* -- the proxy ------------------------------------------------------------- */

static void *
ctx_memory(void *arg, size_t size)
{
    return rpcrt_ctx_alloc(arg, size);
}

static void
ctx_memory_free(void *arg, void *block)
{
    (void)arg;
    (void)block;
}

/* A copy of a message in the memory of a call, by way of its bytes; NULL
 * without memory. */
static ProtobufCMessage *
copy(struct rpcrt_ctx *ctx, const ProtobufCMessage *message)
{
    ProtobufCAllocator memory = {ctx_memory, ctx_memory_free, ctx};
    size_t size = protobuf_c_message_get_packed_size(message);
    uint8_t *bytes = rpcrt_ctx_alloc(ctx, size + 1);

    if (bytes == NULL) {
        return NULL;
    }
    (void)protobuf_c_message_pack(message, bytes);
    return protobuf_c_message_unpack(message->descriptor, &memory, size, bytes);
}

static enum ground_fate
fate_take(struct ground_proxy *proxy, struct rpcrt_ctx *ctx, bool reads)
{
    struct ground_plan *plan = &proxy->plans[reads ? 1 : 0];
    enum ground_fate fate = GROUND_ANSWER;

    common_monitor_lock(&proxy->monitor);
    if (plan->n_requests < plan->n_fates) {
        fate = plan->fates[plan->n_requests];
    } else if (plan->lose_every != 0 &&
               plan->n_requests % plan->lose_every == 0) {
        fate = GROUND_LOSE;
    }
    plan->n_requests++;
    (void)snprintf(proxy->call_id, sizeof(proxy->call_id), "%s",
                   rpcrt_ctx_call_id(ctx));
    common_monitor_signal(&proxy->monitor);
    common_monitor_unlock(&proxy->monitor);
    return fate;
}

/* The answer that a request gets instead of its own; OK: its own. */
static enum rpcrt_code
fate_before(struct rpcrt_ctx *ctx, enum ground_fate fate)
{
    switch (fate) {
    case GROUND_REFUSE:
        return rpcrt_ctx_fail(ctx, RPCRT_UNAVAILABLE, "come again");
    case GROUND_DEFER:
        return rpcrt_ctx_refuse_retry_after(ctx, RPCRT_UNAVAILABLE, 300,
                                            "later");
    case GROUND_ABORT:
        return rpcrt_ctx_fail(ctx, RPCRT_ABORTED, "others were faster");
    case GROUND_SAY_FULL:
        return rpcrt_ctx_fail(ctx, RPCRT_RESOURCE_EXHAUSTED, "full");
    case GROUND_SAY_STRANGER:
        return rpcrt_ctx_fail(ctx, RPCRT_UNAUTHENTICATED, "who are you");
    default:
        return RPCRT_OK;
    }
}

/* The same after it was done. */
static enum rpcrt_code
fate_after(struct rpcrt_ctx *ctx, enum ground_fate fate)
{
    switch (fate) {
    case GROUND_LOSE:
        return rpcrt_ctx_fail(ctx, RPCRT_UNAVAILABLE, "lost");
    case GROUND_BREAK:
        return rpcrt_ctx_fail(ctx, RPCRT_INTERNAL, "the disk failed");
    case GROUND_BLUR:
        return rpcrt_ctx_fail(ctx, RPCRT_UNKNOWN, "bad gateway");
    case GROUND_DAWDLE:
        (void)nanosleep(&(struct timespec){1, 100000000}, NULL);
        return RPCRT_OK;
    case GROUND_HANG:
        /* Told of its end by rpcrt_ctx_on_cancel(). */
        return RPCRT_LATER;
    default:
        return RPCRT_OK;
    }
}

static void
hang_over(void *arg)
{
    rpcrt_ctx_finish(arg, RPCRT_CANCELLED);
}

static enum rpcrt_code
proxy_end(struct rpcrt_ctx *ctx, enum ground_fate fate)
{
    enum rpcrt_code code = fate_after(ctx, fate);

    if (code == RPCRT_LATER) {
        rpcrt_ctx_on_cancel(ctx, hang_over, ctx);
    }
    return code;
}

/* Somebody else writes a record, with a mark of his own. */
static void
intrude(struct ground_proxy *proxy)
{
    static uint8_t value[256] = {0x0a};
    struct ground ground = {.proxy = proxy};
    size_t size = strlen(proxy->intrude_text);

    value[1] = (uint8_t)size;
    memcpy(value + 2, proxy->intrude_text, size);
    memcpy(value + 2 + size, "\xc1\xa9\x07somebody", 12);
    ground_write(&ground, proxy->intrude_key, (const char *)value);
    proxy->intrude_key = NULL;
}

/* The end of a request that was sent on with this outcome. */
static enum rpcrt_code
forwarded(struct rpcrt_ctx *ctx, struct rpcrt_call *call,
          const ProtobufCMessage *got, ProtobufCMessage *reply)
{
    enum rpcrt_code code = rpcrt_call_code(call);
    const ProtobufCMessage *copied = NULL;

    if (code != RPCRT_OK) {
        code = rpcrt_ctx_fail(ctx, code, "%s", rpcrt_call_message(call));
    } else {
        copied = copy(ctx, got);
        code = copied == NULL ? RPCRT_UNAVAILABLE : RPCRT_OK;
    }
    if (copied != NULL) {
        memcpy(reply, copied, copied->descriptor->sizeof_message);
    }
    rpcrt_call_free(call);
    return code;
}

static enum rpcrt_code
proxy_txn(void *self, struct rpcrt_ctx *ctx, const Kv__V1__TxnRequest *request,
          Kv__V1__TxnReply *reply)
{
    struct ground_proxy *proxy = self;
    bool reads = request->n_compares == 0 &&
                 request->then[0]->kind_case == KV__V1__OPERATION__KIND_RANGE;
    enum ground_fate fate = fate_take(proxy, ctx, reads);
    enum rpcrt_code code = fate_before(ctx, fate);
    const Kv__V1__TxnReply *got = NULL;
    struct rpcrt_call *call = NULL;

    if (code != RPCRT_OK) {
        return code;
    }
    if (rpcrt_call_new(proxy->behind->channel, CALL_TIMEOUT_MS, &call) !=
        RPCRT_OK) {
        return RPCRT_UNAVAILABLE;
    }
    code = kv_txn(call, request, &got);
    code = forwarded(ctx, call, code == RPCRT_OK ? &got->base : NULL,
                     &reply->base);
    if (!reads && proxy->intrude_key != NULL) {
        intrude(proxy);
    }
    if (fate == GROUND_EMPTY) {
        reply->succeeded = false;
        reply->n_replies = 0;
    }
    return code == RPCRT_OK ? proxy_end(ctx, fate) : code;
}

static enum rpcrt_code
proxy_range(void *self, struct rpcrt_ctx *ctx,
            const Kv__V1__RangeRequest *request, Kv__V1__RangeReply *reply)
{
    struct ground_proxy *proxy = self;
    enum ground_fate fate = fate_take(proxy, ctx, true);
    enum rpcrt_code code = fate_before(ctx, fate);
    Kv__V1__RangeRequest whole = *request;
    const Kv__V1__RangeReply *got = NULL;
    struct rpcrt_call *call = NULL;

    if (code != RPCRT_OK) {
        return code;
    }
    if (rpcrt_call_new(proxy->behind->channel, CALL_TIMEOUT_MS, &call) !=
        RPCRT_OK) {
        return RPCRT_UNAVAILABLE;
    }
    whole.limit = 1000;
    if (proxy->counts_keys && kv_range(call, &whole, &got) == RPCRT_OK) {
        atomic_fetch_add(&proxy->n_spanned, got->n_entries);
    }
    code = kv_range(call, request, &got);
    code = forwarded(ctx, call, code == RPCRT_OK ? &got->base : NULL,
                     &reply->base);
    if (fate == GROUND_EMPTY) {
        reply->header = NULL;
    }
    return code == RPCRT_OK ? proxy_end(ctx, fate) : code;
}

static const struct kv_service proxy_handlers = {.range = proxy_range,
                                                 .txn = proxy_txn};

/* -- the ground ------------------------------------------------------------ */

void
ground_open(struct ground *ground, uint32_t try_ms, uint32_t patience_ms)
{
    struct ground_proxy *proxy = calloc(1, sizeof(*proxy));
    struct common_store_options options = {
        .try_ms = try_ms == 0 ? 1000 : try_ms, .patience_ms = patience_ms};

    cr_assert_not_null(proxy);
    cr_assert(common_monitor_init(&proxy->monitor));
    ground->server = server_start();
    proxy->behind = ground->server;
    proxy->server = fixture_server_new(NULL);
    cr_assert_eq(kv_serve(proxy->server, &proxy_handlers, proxy), RPCRT_OK);
    fixture_server_listen(proxy->server, NULL);
    options.address = rpcrt_server_address(proxy->server, 0);
    ground->store = kv_fixture_client(&options);
    ground->proxy = proxy;
}

void
ground_close(struct ground *ground)
{
    common_store_close(ground->store);
    rpcrt_server_free(ground->proxy->server);
    if (ground->proxy->behind != ground->server) {
        server_stop(ground->proxy->behind);
    }
    server_stop(ground->server);
    common_monitor_fini(&ground->proxy->monitor);
    free(ground->proxy);
}

struct common_work *
ground_work(struct ground *ground)
{
    struct common_work *work = common_work_new(ground->store, NULL, NULL);

    cr_assert_not_null(work);
    return work;
}

void
ground_replace(struct ground *ground)
{
    cr_assert_eq(ground->proxy->behind, ground->server);
    ground->proxy->behind = server_start();
}

void
ground_fates(struct ground *ground, bool reads, const enum ground_fate *fates,
             size_t n_fates)
{
    struct ground_plan *plan = &ground->proxy->plans[reads ? 1 : 0];

    cr_assert_leq(n_fates, GROUND_FATES_MAX);
    common_monitor_lock(&ground->proxy->monitor);
    memcpy(plan->fates, fates, n_fates * sizeof(*fates));
    plan->n_fates = (unsigned)n_fates;
    plan->n_requests = 0;
    common_monitor_unlock(&ground->proxy->monitor);
}

void
ground_lose_every(struct ground *ground, unsigned n)
{
    common_monitor_lock(&ground->proxy->monitor);
    ground->proxy->plans[0].lose_every = n;
    common_monitor_unlock(&ground->proxy->monitor);
}

void
ground_intrude(struct ground *ground, const char *key, const char *text)
{
    ground->proxy->intrude_text = text;
    ground->proxy->intrude_key = key;
}

unsigned
ground_requests(struct ground *ground, bool reads)
{
    unsigned n;

    common_monitor_lock(&ground->proxy->monitor);
    n = ground->proxy->plans[reads ? 1 : 0].n_requests;
    common_monitor_unlock(&ground->proxy->monitor);
    return n;
}

void
ground_await(struct ground *ground, bool reads)
{
    struct ground_proxy *proxy = ground->proxy;

    common_monitor_lock(&proxy->monitor);
    while (proxy->plans[reads ? 1 : 0].n_requests == 0) {
        (void)common_monitor_wait(&proxy->monitor, 1000);
    }
    common_monitor_unlock(&proxy->monitor);
}

size_t
ground_keys_spanned(struct ground *ground)
{
    atomic_store(&ground->proxy->counts_keys, true);
    return atomic_exchange(&ground->proxy->n_spanned, 0);
}

const char *
ground_call_id(struct ground *ground)
{
    return ground->proxy->call_id;
}

/* -- short names ----------------------------------------------------------- */

void
put_text(struct common_work *work, const char *key, const char *text)
{
    Kv__V1__LoadRequest message = KV__V1__LOAD_REQUEST__INIT;

    message.key = text;
    common_put(work, key, &message.base);
}

const char *
text_of(const struct common_record *record)
{
    return record->message == NULL
               ? "-"
               : ((const Kv__V1__LoadRequest *)record->message)->key;
}

const char *
read_text(struct ground *ground, const char *key)
{
    static char text[256];
    WORK(work, ground->store, NULL);
    struct common_record record;

    common_read(work, key, &kv__v1__load_request__descriptor, &record);
    expect_work(work, RPCRT_OK, common_read_now(work));
    (void)snprintf(text, sizeof(text), "%s", text_of(&record));
    return text;
}

uint64_t
read_revision(struct ground *ground, const char *key)
{
    WORK(work, ground->store, NULL);
    struct common_record record;

    common_read(work, key, &kv__v1__load_request__descriptor, &record);
    expect_work(work, RPCRT_OK, common_read_now(work));
    return record.revision;
}

void
make_text(struct ground *ground, const char *key, const char *text)
{
    WORK(work, ground->store, NULL);

    common_expect_absent(work, key);
    put_text(work, key, text);
    expect_work(work, RPCRT_OK, common_commit(work));
}
