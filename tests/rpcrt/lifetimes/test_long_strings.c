/*
 * Long strings stay in the received message, whose bytes then change.
 */
#include "core/asan.h"
#include "rpcrt/lifetimes/rig.h"

#include <stdatomic.h>
#include <stdio.h>

TestSuite(long_strings, .timeout = 300);

#define LENGTH 20000u
#define PREFIX_SIZE 4u /* a line's tag and length */

/* Check a message's two lines. They are a prefix apart unless they were copied. */
static bool
is_as_expected(const lent_item *item)
{
    return item->n_lines == 2 && strcmp(item->lines[0], text_of(LENGTH)) == 0 &&
           strcmp(item->lines[1], text_of(LENGTH)) == 0 &&
           ((uintptr_t)item->lines[1] - (uintptr_t)item->lines[0] ==
            LENGTH + PREFIX_SIZE) != rpcrt__heap_is_checked;
}

static enum rpcrt_code
get(void *self, struct rpcrt_ctx *ctx, const lent_item *request,
    lent_item *reply)
{
    (void)self;
    (void)ctx;
    *reply = *request;
    return is_as_expected(request) ? RPCRT_OK : RPCRT_DATA_LOSS;
}

static enum rpcrt_code
chat(void *self, struct rpcrt_ctx *ctx)
{
    const lent_item *message;
    enum rpcrt_code code = lent_chat_receive(ctx, &message);

    (void)self;
    if (code != RPCRT_OK || message == NULL || !is_as_expected(message)) {
        return RPCRT_DATA_LOSS;
    }
    return lent_chat_reply(ctx, message);
}

BOTH_WAYS(long_strings, are_not_copied)
{
    static const struct lent_service service = {.get = get, .chat = chat};
    const char *lines[] = {text_of(LENGTH), text_of(LENGTH)};
    const lent_item *item = ITEM(.data = rpcrt_bytes(lines[0], LENGTH),
                                 .lines = lines, .n_lines = 2);
    const lent_item *reply;

    RIG(rig, scheme, .service = &service);
    CALL(call, rig.channel);
    expect_ok(call, lent_get(call, item, &reply));
    cr_expect(is_as_expected(reply));
    lent_chat_open(call);
    cr_assert(lent_chat_send(call, item) && lent_chat_next(call, &reply));
    cr_expect(is_as_expected(reply));
    cr_expect_not(lent_chat_next(call, &reply));
    expect_ok(call, lent_chat_finish(call));
}

static enum rpcrt_code
read_all(void *self, struct rpcrt_ctx *ctx)
{
    const lent_item *message;
    enum rpcrt_code code = RPCRT_OK;

    (void)self;
    while (code == RPCRT_OK &&
           (code = lent_chat_receive(ctx, &message)) == RPCRT_OK &&
           message != NULL) {
        code = lent_chat_reply(ctx, ITEM(.size = 1));
    }
    return code;
}

BOTH_WAYS(long_strings, obey_the_budget_in_a_stream)
{
    static const struct lent_service service = {.chat = read_all};
    static char text[3 << 20];
    const struct rpcrt_server_options options = {.memory_bytes_max = 1 << 20};
    const lent_item *reply;

    RIG(rig, scheme, .service = &service, .server = &options);
    CALL(call, rig.channel);
    lent_chat_open(call);
    cr_assert(lent_chat_send(call, ITEM(.size = 1)) &&
              lent_chat_next(call, &reply));
    memset(text, 'a', sizeof text - 1);
    cr_expect_not(lent_chat_send(call, ITEM(.text = text)) &&
                  lent_chat_next(call, &reply));
    expect_code(call, RPCRT_RESOURCE_EXHAUSTED, lent_chat_finish(call));
}

/* -- prefetching ----------------------------------------------------------- */

static atomic_bool has_prefetched;

static const struct rpcrt_method put_method = {
    .path = "/test.Store/Put",
    .request = &test__lent__item__descriptor,
    .reply = &test__lent__item__descriptor,
    .flags = RPCRT_METHOD_NONBLOCKING | RPCRT_METHOD_ONCE};

static enum rpcrt_code
put(const void *handlers, void *self, struct rpcrt_ctx *ctx,
    const ProtobufCMessage *request, ProtobufCMessage *reply)
{
    (void)handlers;
    (void)self;
    (void)ctx;
    (void)request;
    (void)reply;
    return RPCRT_OK;
}

static void
note_prefetch(void *arg, struct rpcrt_ctx *const *calls,
              const ProtobufCMessage *const *requests, size_t n)
{
    (void)arg;
    (void)calls;
    (void)requests;
    (void)n;
    has_prefetched = true;
}

static void
serve_put(struct rpcrt_server *server)
{
    static const struct rpcrt_service store = {
        .name = "test.Store", .methods = &put_method, .n_methods = 1};
    static rpcrt_glue_fn *const table[] = {put};

    COPIES(rpcrt_server_add(server, &store, table, NULL, NULL));
    COPIES(rpcrt_server_set_prefetch(server, put_method.path, note_prefetch,
                                     NULL));
}

static void
start_put(struct rpcrt_call *call)
{
    rpcrt_call_start(call, &put_method,
                     &ITEM(.text = text_of(LENGTH), .size = 1)->base, NULL,
                     NULL);
}

/* Start two calls from a callback, so that they share a message. */
static void
start_pair(struct rpcrt_call *call, void *pair)
{
    (void)call;
    start_put(((struct rpcrt_call **)pair)[0]);
    start_put(((struct rpcrt_call **)pair)[1]);
}

/* The server hashes a request after a prefetch has decoded it. */
Test(long_strings, leave_a_prefetched_call_repeatable)
{
    RIG(rig, "tcp", .before_listening = serve_put);
    CALL(starter, rig.channel);
    CALL(first, rig.channel);
    CALL(second, rig.channel);
    for (unsigned i = 0; !has_prefetched; i++) {
        struct rpcrt_call *pair[] = {first, second};
        char key[32];

        (void)snprintf(key, sizeof key, "key-%u", i);
        COPIES(rpcrt_call_set_metadata_text(first, "idempotency-key", key));
        lent_get_start(starter, ITEM(.size = 0), start_pair, pair);
        COPIES(rpcrt_call_wait(starter, RPCRT_FOREVER));
        COPIES(rpcrt_call_wait(second, RPCRT_FOREVER));
        COPIES(rpcrt_call_wait(first, RPCRT_FOREVER));
        expect_ok(first, rpcrt_call_take(first, NULL));
        COPIES(rpcrt_call_set_metadata_text(first, "idempotency-key", key));
        start_put(first);
        COPIES(rpcrt_call_wait(first, RPCRT_FOREVER));
        expect_ok(first, rpcrt_call_take(first, NULL));
    }
}
