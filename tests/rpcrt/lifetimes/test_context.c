/*
 * What a handler's context copies, and what it lends until the reply is sent.
 */
#include "rpcrt/lifetimes/rig.h"

#define TRACEPARENT "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"

/* -- lending --------------------------------------------------------------- */

static enum rpcrt_code
accept_token(void *arg, struct rpcrt_ctx *ctx, const char *token, size_t size,
             const void **ret_identity)
{
    enum rpcrt_code code = rpcrt_ctx_set_caller(ctx, brief("ada"));

    (void)token, (void)size;
    spoil();
    *ret_identity = arg;
    return code;
}

static void
authenticate(struct rpcrt_server *server)
{
    static char identity[] = "a customer";
    static struct rpcrt_auth auth = {.fn = accept_token, .arg = identity};
    struct rpcrt_server_interceptor checker = rpcrt_auth_server(&auth);

    COPIES(rpcrt_server_add_interceptor(server, BRIEF(&checker)));
}

static void
find_last(void *arg, const char *key, const char *value, size_t size)
{
    (void)size;
    if (strcmp(key, "last") == 0) {
        *(const char **)arg = value;
    }
}

static const char *
continue_trace(struct rpcrt_ctx *ctx)
{
    struct rpcrt_trace trace;

    if (!rpcrt_ctx_trace(ctx, &trace)) {
        return "no trace";
    }
    trace.state = brief(trace.state);
    if (rpcrt_ctx_set_trace(ctx, BRIEF(&trace)) != RPCRT_OK) {
        return "no memory";
    }
    spoil();
    return rpcrt_ctx_trace(ctx, &trace) ? trace.state : "no trace";
}

/* Point the reply to all that the context lends, and then use much more memory. */
static enum rpcrt_code
lend_all(void *self, struct rpcrt_ctx *ctx, const lent_item *request,
         lent_item *reply)
{
    struct rpcrt_builder *b = rpcrt_ctx_builder(ctx);
    const char *lent[] = {rpcrt_ctx_metadata(ctx, "many", NULL),
                          rpcrt_ctx_metadata_at(ctx, "many", 1, NULL),
                          "",
                          rpcrt_ctx_token(ctx, NULL),
                          rpcrt_ctx_identity(ctx),
                          rpcrt_ctx_caller(ctx, NULL),
                          rpcrt_ctx_call_id(ctx),
                          continue_trace(ctx),
                          rpcrt_ctx_method(ctx),
                          rpcrt_ctx_kind(ctx),
                          rpcrt_ctx_peer(ctx)};

    (void)self;
    rpcrt_ctx_each_metadata(ctx, find_last, &lent[2]);
    for (size_t i = 0; i < sizeof lent / sizeof lent[0]; i++) {
        RPCRT_APPEND_REF(b, reply, lines, lent[i]);
    }
    reply->text = request->text;
    return rpcrt_ctx_alloc(ctx, 1 << 20) != NULL ? RPCRT_OK : RPCRT_INTERNAL;
}

static void
describe_call(struct rpcrt_call *call)
{
    struct rpcrt_trace trace;

    COPIES(rpcrt_call_set_metadata(call, brief("many"), brief("one"), 3));
    COPIES(rpcrt_call_add_metadata(call, brief("many"), brief("two"), 3));
    COPIES(rpcrt_call_set_metadata_text(call, brief("last"), brief("three")));
    COPIES(rpcrt_call_set_metadata_text(call, "call-id", "4711"));
    cr_assert(rpcrt_trace_parse(TRACEPARENT, &trace));
    trace.state = brief("vendor=1");
    COPIES(rpcrt_call_set_trace(call, BRIEF(&trace)));
    cr_assert(rpcrt_call_trace(call, &trace));
    COPIES(rpcrt_call_set_trace(call, &trace)); /* with a lent state */
}

BOTH_WAYS(context, lends_until_the_reply_is_sent)
{
    static const char *const expected[] = {
        "one, two", "two",        "three",
        "secret",   "a customer", "ada",
        "4711",     "vendor=1",   "/test.lent.Lent/Get",
        "unary"};
    static const struct lent_service service = {.get = lend_all};
    struct rpcrt_client_interceptor sender = rpcrt_auth_client("secret");
    const lent_item *reply;

    RIG(rig, scheme, .service = &service, .before_listening = authenticate);
    COPIES(rpcrt_channel_add_interceptor(rig.channel, &sender));
    CALL(call, rig.channel);
    describe_call(call);
    for (unsigned i = 0; i < N_SIZES; i++) {
        expect_ok(call,
                  lent_get(call, ITEM(.text = text_of(sizes[i])), &reply));
        expect_text(reply->text, text_of(sizes[i]), "the request");
        cr_assert_eq(reply->n_lines, 11);
        for (size_t j = 0; j < 10; j++) {
            cr_expect_str_eq(reply->lines[j], expected[j]);
        }
        cr_expect_not_null(strstr(reply->lines[10], "127.0.0.1"));
    }
}

static enum rpcrt_code
begin_span(void *state, struct rpcrt_call *call, const char *method)
{
    struct rpcrt_trace span;

    (void)method;
    rpcrt_trace_begin(NULL, &span);
    span.state = state;
    rpcrt_call_set_span(call, BRIEF(&span));
    spoil();
    return RPCRT_OK;
}

static enum rpcrt_code
show_state(void *self, struct rpcrt_ctx *ctx, const lent_item *request,
           lent_item *reply)
{
    (void)self, (void)request;
    reply->text = rpcrt_ctx_metadata(ctx, "tracestate", NULL);
    return RPCRT_OK;
}

BOTH_WAYS(context, gets_a_span_that_lasted_until_the_start)
{
    static const struct lent_service service = {.get = show_state};
    char state[] = "vendor=1";
    struct rpcrt_client_interceptor tracer = {.begin = begin_span,
                                              .arg = state};
    const lent_item *reply;

    RIG(rig, scheme, .service = &service);
    COPIES(rpcrt_channel_add_interceptor(rig.channel, &tracer));
    CALL(call, rig.channel);
    lent_get_start(call, ITEM(.size = 0), NULL, NULL);
    memset(state, '#', strlen(state));
    expect_ok(call, lent_get_take(call, &reply));
    cr_expect_str_eq(reply->text, "vendor=1");
}

/* -- copying into the call's memory ---------------------------------------- */

typedef void *copy_fn(struct rpcrt_ctx *ctx, const ProtobufCMessage *message);
typedef enum rpcrt_code unpack_fn(struct rpcrt_ctx *ctx, const void *bytes,
                                  size_t size, ProtobufCMessage *message);

/* Copy a text by way of a message, and then of its packed form. */
static const char *
copy_twice(struct rpcrt_ctx *ctx, const char *text, copy_fn *copy,
           unpack_fn *unpack)
{
    lent_item *message = copy(ctx, &BRIEF(ITEM(.text = brief(text)))->base);
    size_t size;
    uint8_t *bytes;

    spoil();
    size = rpcrt_packed_size(&message->base);
    bytes = rpcrt_ctx_reply_alloc(ctx, size);
    rpcrt_pack(&message->base, bytes);
    if (unpack(ctx, bytes, size, &message->base) != RPCRT_OK) {
        return "not unpacked";
    }
    memset(bytes, '#', size); /* it is the call's memory, but still ours */
    return message->text;
}

static enum rpcrt_code
copy_all(void *self, struct rpcrt_ctx *ctx, const lent_item *request)
{
    struct rpcrt_builder *b = rpcrt_ctx_builder(ctx);
    lent_item *reply = rpcrt_ctx_new_message(ctx, request->base.descriptor);
    size_t size = strlen(request->text);
    const char *copies[] = {
        rpcrt_ctx_copy(ctx, brief(request->text), size),
        rpcrt_ctx_format(ctx, "%s", brief(request->text)),
        copy_twice(ctx, request->text, rpcrt_ctx_copy_message,
                   rpcrt_ctx_unpack),
        copy_twice(ctx, request->text, rpcrt_ctx_reply_copy,
                   rpcrt_ctx_reply_unpack),
        memcpy(rpcrt_ctx_slot(ctx, sizes, size + 1), request->text, size)};
    enum rpcrt_code code;

    (void)self;
    spoil();
    for (size_t i = 0; i < sizeof copies / sizeof copies[0]; i++) {
        RPCRT_APPEND_REF(b, reply, lines, copies[i]);
    }
    code = rpcrt_ctx_reply(ctx, &reply->base);
    memset(reply, '#', sizeof *reply);
    return code;
}

BOTH_WAYS(context, copies_into_its_memory)
{
    static const struct lent_service service = {.watch = copy_all};
    const lent_item *reply;

    RIG(rig, scheme, .service = &service,
        .channel =
            &(struct rpcrt_channel_options){.message_size_max = 8 << 20});
    CALL(call, rig.channel);
    for (unsigned i = 0; i < N_SIZES; i++) {
        lent_watch_open(call, ITEM(.text = text_of(sizes[i])));
        cr_assert(lent_watch_next(call, &reply), "%s",
                  rpcrt_call_message(call));
        cr_assert_eq(reply->n_lines, 5);
        for (size_t j = 0; j < 5; j++) {
            expect_text(reply->lines[j], text_of(sizes[i]), "a copy");
        }
        expect_ok(call, lent_watch_finish(call));
    }
}

/* -- a stream's messages --------------------------------------------------- */

static enum rpcrt_code
echo_both_ways(void *self, struct rpcrt_ctx *ctx)
{
    const ProtobufCMessage *message = NULL;
    enum rpcrt_code code = RPCRT_OK;

    (void)self;
    for (unsigned i = 0; i < N_SIZES && code == RPCRT_OK; i++) {
        code = rpcrt_ctx_take(ctx, &message);
        if (code == RPCRT_LATER) {
            code = rpcrt_ctx_receive(ctx, &message);
        }
        for (unsigned n = 0; n < 2 && code == RPCRT_OK; n++) {
            code = rpcrt_ctx_reply(ctx, message);
        }
    }
    rpcrt_ctx_interrupt(ctx, RPCRT_ABORTED, brief("enough"));
    spoil();
    return rpcrt_ctx_receive(ctx, &message);
}

BOTH_WAYS(context, lends_a_message_until_the_next)
{
    static const struct lent_service service = {.chat = echo_both_ways};
    const lent_item *reply;

    RIG(rig, scheme, .service = &service);
    CALL(call, rig.channel);
    lent_chat_open(call);
    for (unsigned i = 0; i < 2 * N_SIZES; i++) {
        cr_assert(i % 2 == 1 ||
                  lent_chat_send(call, ITEM(.text = text_of(sizes[i / 2]))));
        cr_assert(lent_chat_next(call, &reply), "%s", rpcrt_call_message(call));
        expect_text(reply->text, text_of(sizes[i / 2]), "a message");
    }
    expect_code(call, RPCRT_ABORTED, lent_chat_finish(call));
    cr_expect_not_null(strstr(rpcrt_call_message(call), "enough"));
}

/* -- the status ------------------------------------------------------------ */

static enum rpcrt_code
fail_with_all(void *self, struct rpcrt_ctx *ctx, const lent_item *request,
              lent_item *reply)
{
    bool ok = rpcrt_ctx_set_header(ctx, brief("h"), brief("1"), 1) == 0 &&
              rpcrt_ctx_add_header(ctx, brief("h"), brief("2"), 1) == 0 &&
              rpcrt_ctx_set_trailer(ctx, brief("t"), brief("3"), 1) == 0 &&
              rpcrt_ctx_add_trailer(ctx, brief("t"), brief("4"), 1) == 0;

    (void)self, (void)reply;
    if (strcmp(request->order, "refuse") == 0) {
        (void)rpcrt_ctx_refuse(ctx, RPCRT_ABORTED, brief("shop"), brief("SOLD"),
                               "%s", brief("no"));
        rpcrt_ctx_refuse_with(ctx, brief("pet"), brief("cat"));
        rpcrt_ctx_add_violation(ctx, brief("size"), "%s", brief("odd"));
        ok = ok && rpcrt_ctx_add_detail(
                       ctx, &BRIEF(ITEM(.text = brief("own")))->base) == 0;
    } else if (strcmp(request->order, "retry") == 0) {
        (void)rpcrt_ctx_refuse_retry_after(ctx, RPCRT_ABORTED, 5, "%s",
                                           brief("no"));
    } else {
        (void)rpcrt_ctx_fail(ctx, RPCRT_ABORTED, "%s", brief("no"));
        ok = ok && rpcrt_ctx_set_details(ctx, brief("\x08\x0a"), 2) == 0;
    }
    rpcrt_ctx_set_log_text(ctx, brief("for the log"));
    spoil();
    return ok ? RPCRT_ABORTED : RPCRT_INTERNAL;
}

static void
expect_failure(struct rpcrt_call *call, const char *order)
{
    const lent_item *reply;

    expect_code(call, RPCRT_ABORTED,
                lent_get(call, ITEM(.order = order), &reply));
    cr_expect_str_eq(rpcrt_call_message(call), "no");
    cr_expect_str_eq(rpcrt_call_header(call, "h", NULL), "1, 2");
    cr_expect_str_eq(rpcrt_call_trailer(call, "t", NULL), "3, 4");
}

static void
count_log_text(void *arg, struct rpcrt_ctx *,
               const struct rpcrt_call_record *record)
{
    if (strcmp(record->message, "for the log") == 0) {
        atomic_fetch_add((atomic_uint *)arg, 1);
    }
}

BOTH_WAYS(context, copies_the_status)
{
    static const struct lent_service service = {.get = fail_with_all};
    lent_item detail = TEST__LENT__ITEM__INIT;
    struct rpcrt_violation violation;
    struct rpcrt_error_info info;
    atomic_uint n_logged = 0;

    bed_watch_calls(count_log_text, &n_logged);
    RIG(rig, scheme, .service = &service);
    CALL(call, rig.channel);
    expect_failure(call, "refuse");
    cr_assert(rpcrt_call_detail(call, &detail.base));
    cr_expect_str_eq(detail.text, "own");
    cr_assert(rpcrt_call_error_info(call, &info));
    cr_assert_eq(rpcrt_call_violations(call, &violation, 1), 1);
    expect_failure(call, "retry");
    expect_failure(call, "fail");
    cr_expect_arr_eq(rpcrt_call_details(call, NULL), "\x08\x0a", 2);
    /* These two are the program's own copies. */
    cr_expect_str_eq(info.domain, "shop");
    cr_expect_str_eq(info.reason, "SOLD");
    cr_expect_str_eq(rpcrt_error_info_get(&info, "pet"), "cat");
    cr_expect_str_eq(violation.field, "size");
    cr_expect_str_eq(violation.text, "odd");
    bed_await(&n_logged, 3);
}
