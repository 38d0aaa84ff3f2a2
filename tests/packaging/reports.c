/*
 * Tests as a user writes them, for the text of their failures and warnings. The comment
 * above each says how it ends, and what its output must have: see reports.sh.
 */
#include "support/lent.client.h"
#include "support/lent.server.h"

#include <rpcrt/test.h>

#include <criterion/parameterized.h>
#include <criterion/redirect.h>
#include <criterion/theories.h>
#include <rpcrt/well_known.h>
#include <threads.h>

typedef Test__Lent__Item Item;

static void
sleep_ms(long ms)
{
    (void)thrd_sleep(&(struct timespec){ms / 1000, ms % 1000 * 1000000}, NULL);
}

static enum rpcrt_code
get(void *self, struct rpcrt_ctx *ctx, const Item *request, Item *reply)
{
    (void)self;
    if (strcmp(request->order, "hang") == 0) {
        sleep_ms(200000);
    }
    *reply = *request;
    return strlen(request->text) == 5
               ? RPCRT_OK
               : rpcrt_ctx_fail(ctx, RPCRT_INVALID_ARGUMENT, "no zip code");
}

/* Send `size` numbered messages, and then end as ordered. */
static enum rpcrt_code
watch(void *self, struct rpcrt_ctx *ctx, const Item *request)
{
    Item item = TEST__LENT__ITEM__INIT;
    enum rpcrt_code code = RPCRT_OK;

    (void)self;
    while (code == RPCRT_OK && item.size++ < request->size) {
        code = lent_watch_reply(ctx, &item);
    }
    while (code == RPCRT_OK && strcmp(request->order, "hang") == 0) {
        code = rpcrt_ctx_wait_ms(ctx, NULL, NULL, &(int){1000});
    }
    return strcmp(request->order, "fail") == 0
               ? rpcrt_ctx_fail(ctx, RPCRT_ABORTED, "no more")
               : code;
}

static enum rpcrt_code
chat(void *self, struct rpcrt_ctx *ctx)
{
    const Item *item;
    enum rpcrt_code code;

    (void)self;
    while ((code = lent_chat_receive(ctx, &item)) == RPCRT_OK && item != NULL) {
        (void)!lent_chat_reply(ctx, item);
    }
    return code;
}

static struct rpcrt_call *call;
static Item request = TEST__LENT__ITEM__INIT;
static const Item *reply;

static void
serve(void)
{
    static const struct lent_service service = {
        .get = get, .watch = watch, .chat = chat};

    call = RPCRT_TEST_SERVE(lent_serve, &service, NULL);
}

/* -- streams --------------------------------------------------------------- */

/* Expect two messages from a stream that has `size`. */
static void
read_two(uint32_t size, const char *order, enum rpcrt_code code)
{
    request.size = size;
    request.order = order;
    lent_watch_open(call, &request);
    for (int i = 0; i < 2; i++) {
        RPCRT_ASSERT_NEXT(call, lent_watch_next(call, &reply));
    }
    RPCRT_ASSERT_END(call, code);
}

TestSuite(stream, .init = serve);

/* green, silent */
Test(stream, ends_as_expected)
{
    read_two(2, "", RPCRT_OK);
    read_two(2, "fail", RPCRT_ABORTED);
    lent_chat_open(call);
    cr_assert(lent_chat_send(call, &request));
    RPCRT_ASSERT_NEXT(call, lent_chat_next(call, &reply));
    RPCRT_ASSERT_END(call, RPCRT_OK);
}

/* red: lent_watch_next(call, &reply) got no message: the stream ended early, with OK */
Test(stream, too_short)
{
    read_two(1, "", RPCRT_OK);
}

/* red: the stream ended early, with ABORTED (handler: no more) */
Test(stream, fails_early)
{
    read_two(1, "fail", RPCRT_OK);
}

/* red: the stream should end with OK, but has another message: { size: 3 } */
Test(stream, endless)
{
    read_two(UINT32_MAX, "", RPCRT_OK);
}

/* red: the stream's status is ABORTED (handler: no more), expected OK */
Test(stream, wrong_status)
{
    read_two(2, "fail", RPCRT_OK);
}

/* red: DEADLINE_EXCEEDED */
Test(stream, silent)
{
    rpcrt_call_set_timeout(call, 300);
    read_two(2, "hang", RPCRT_OK);
}

/* -- tables ---------------------------------------------------------------- */

static void
check_row(unsigned size)
{
    char json[64];

    rpcrt_test_note("size %u", size);
    request.text = "12345";
    request.size = size == 2 ? 7 : size;
    (void)snprintf(json, sizeof json, "{\"size\": %u}", size);
    rpcrt_test_only_listed(true);
    RPCRT_ASSERT_OK(call, lent_get(call, &request, &reply));
    RPCRT_EXPECT_JSON_TEXT(reply, json);
}

/* red: size 2: reply.size is 7, expected 2 */
Test(table, in_a_loop, .init = serve)
{
    for (unsigned size = 0; size < 4; size++) {
        check_row(size);
    }
}

ParameterizedTestParameters(table, of_parameters)
{
    static unsigned sizes[] = {1, 2, 3};

    return cr_make_param_array(unsigned, sizes, 3);
}

/* red: size 2: reply.size is 7, expected 2 */
ParameterizedTest(const unsigned *size, table, of_parameters, .init = serve)
{
    check_row(*size);
}

TheoryDataPoints(table, of_a_theory) = {DataPoints(unsigned, 1, 2, 3)};

/* red: size 2: reply.size is 7, expected 2 */
Theory((unsigned size), table, of_a_theory)
{
    rpcrt_test_end();
    serve();
    check_row(size);
}

TheoryDataPoints(table, serves_twice) = {DataPoints(unsigned, 1, 3)};

/* red: as in each round of a Theory, call rpcrt_test_end() first */
Theory((unsigned size), table, serves_twice)
{
    serve();
    check_row(size);
}

/* red: ]   the JSON expected of &request is NULL */
Test(table, without_a_note)
{
    rpcrt_test_note("row 1");
    rpcrt_test_note(NULL);
    RPCRT_ASSERT_JSON_TEXT(&request, getenv("NO_SUCH_ROW"));
}

/* -- theories with a timeout ----------------------------------------------- */

TheoryDataPoints(theory, hangs) = {DataPoints(unsigned, 1, 2)};

/* red: imed out */
Theory((unsigned size), theory, hangs, .init = serve, .timeout = 2)
{
    request.order = size == 2 ? "hang" : "";
    check_row(size);
}

TestSuite(timed, .timeout = 2);
TheoryDataPoints(timed, hangs) = {DataPoints(unsigned, 1)};

/* red: imed out */
Theory((unsigned size), timed, hangs)
{
    sleep_ms(size * 200000L);
}

TheoryDataPoints(theory, passes) = {DataPoints(unsigned, 1, 2, 3)};

/* green, silent */
Theory((unsigned size), theory, passes, .init = serve, .timeout = 200)
{
    cr_assume(size != 2);
    check_row(size);
}

TheoryDataPoints(theory, skips) = {DataPoints(unsigned, 1)};

/* green, silent */
Theory((unsigned size), theory, skips, .timeout = 200)
{
    cr_skip_test("not with %u", size);
}

TheoryDataPoints(theory, crashes) = {DataPoints(unsigned, 1)};

/* red: reports.c: */
Theory((unsigned size), theory, crashes, .timeout = 200)
{
    (void)size;
    abort();
}

/* green, silent */
Test(late, exits, .timeout = 50)
{
    sleep_ms(40000);
    exit(0);
}

/* -- warnings -------------------------------------------------------------- */

static void
upload(void)
{
    lent_upload_open(call);
    RPCRT_ASSERT_CODE(call, lent_upload_finish(call, NULL),
                      RPCRT_UNIMPLEMENTED);
}

/* green: replied UNIMPLEMENTED: /test.lent.Lent/Upload is not implemented */
Test(fake, lacks_a_method, .init = serve)
{
    upload();
    upload();
}

/* green: /test.lent.Lent/Upload */
Test(fake, lacks_the_service)
{
    call = rpcrt_test_call();
    upload();
}

/* green, silent */
Test(fake, has_redirected_stderr, .init = cr_redirect_stderr)
{
    serve();
    upload();
    cr_assert_stderr_eq_str("");
}

/* green: test.lent.Lent/Get refused every request as invalid */
Test(survives, without_a_sample, .init = serve)
{
    RPCRT_ASSERT_SURVIVES_EXTREMES(call, "Watch Chat", &lent_rpc);
}

/* green, silent */
Test(survives, with_a_sample, .init = serve)
{
    request.text = "12345";
    RPCRT_ASSERT_SURVIVES_ALL(call, "Watch Chat", &lent_rpc, &request);
}

/* -- tests that test nothing ----------------------------------------------- */

static enum rpcrt_code refusal;
static const char *open_method = "";
static int n_slow;

static enum rpcrt_code
guard(void *arg, struct rpcrt_ctx *ctx)
{
    (void)arg;
    if (strcmp(rpcrt_ctx_method(ctx), open_method) == 0) {
        return RPCRT_OK;
    }
    if (__atomic_fetch_sub(&n_slow, 1, __ATOMIC_RELAXED) > 0) {
        sleep_ms(300);
    }
    return rpcrt_ctx_fail(ctx, refusal, "not you");
}

static void
serve_guarded(enum rpcrt_code code)
{
    const struct rpcrt_server_interceptor interceptor = {.begin = guard};

    refusal = code;
    RPCRT_ASSERT_OK(NULL, rpcrt_server_add_interceptor(rpcrt_test_server(NULL),
                                                       &interceptor));
    serve();
}

/* red: nothing was tested: test.lent.Lent turned every request away (UNAUTHENTICATED: not you). Give the call */
Test(blind, without_a_token)
{
    serve_guarded(RPCRT_UNAUTHENTICATED);
    RPCRT_ASSERT_SURVIVES(call, &lent_rpc);
}

/* red: nothing was tested: test.lent.Lent turned every request away (FAILED_PRECONDITION: not you) */
Test(blind, with_any_code_of_an_interceptor)
{
    serve_guarded(RPCRT_FAILED_PRECONDITION);
    RPCRT_ASSERT_SURVIVES_ALL(call, "", &lent_rpc);
}

/* red: nothing was tested: test.lent.Lent turned every request away (PERMISSION_DENIED: not you) */
Test(blind, with_requests_that_are_too_large)
{
    const struct rpcrt_server_options small = {.message_size_max = 4096};

    (void)rpcrt_test_server(&small);
    serve_guarded(RPCRT_PERMISSION_DENIED);
    RPCRT_ASSERT_SURVIVES_EXTREMES(call, "Watch Chat", &lent_rpc);
}

/* red: nothing was tested */
Test(blind, with_a_late_refusal_of_a_stream)
{
    struct rpcrt_service only = lent_rpc;

    only.methods += LENT_METHOD_WATCH;
    only.n_methods = 1;
    n_slow = 1;
    serve_guarded(RPCRT_UNAUTHENTICATED);
    RPCRT_ASSERT_SURVIVES_ALL(call, "", &only);
}

/* red: ). Serve its handlers, or check RPCRT_TEST_ADDRESS */
Test(blind, without_the_service)
{
    RPCRT_ASSERT_SURVIVES(rpcrt_test_call(), &lent_rpc);
}

/* red: nothing was tested: test.lent.Lent has no unary method */
Test(blind, with_only_streams, .init = serve)
{
    struct rpcrt_service only = lent_rpc;

    only.methods += LENT_METHOD_WATCH;
    only.n_methods = 1;
    RPCRT_ASSERT_SURVIVES(call, &only);
}

/* red: has no method besides those that are left out */
Test(blind, with_all_methods_left_out, .init = serve)
{
    struct rpcrt_service only = lent_rpc;

    only.methods += LENT_METHOD_GET;
    only.n_methods = 1;
    RPCRT_ASSERT_SURVIVES_ALL(call, "Get", &only);
}

/* green: test.lent.Lent/Watch turned every request away, so it wasn't tested (PERMISSION_DENIED: not you) */
Test(blind, only_in_part)
{
    open_method = "/test.lent.Lent/Get";
    serve_guarded(RPCRT_PERMISSION_DENIED);
    RPCRT_ASSERT_SURVIVES_ALL(call, "", &lent_rpc);
}

static enum rpcrt_code
watch_in_silence(void *self, struct rpcrt_ctx *ctx, const Item *item)
{
    (void)self, (void)item;
    while (rpcrt_ctx_wait_ms(ctx, NULL, NULL, &(int){1000}) == RPCRT_OK) {
    }
    return RPCRT_CANCELLED;
}

/* green, silent */
Test(blind, not_for_a_silent_stream)
{
    static const struct lent_service service = {.watch = watch_in_silence};

    RPCRT_ASSERT_SURVIVES_ALL(RPCRT_TEST_SERVE(lent_serve, &service, NULL), "",
                              &lent_rpc);
}

static enum rpcrt_code
watch_one(void *self, struct rpcrt_ctx *ctx, const Item *item)
{
    return lent_watch_reply(ctx, item) == RPCRT_OK
               ? watch_in_silence(self, ctx, item)
               : RPCRT_CANCELLED;
}

/* green, silent */
Test(blind, not_for_an_endless_stream)
{
    static const struct lent_service service = {.watch = watch_one};

    RPCRT_ASSERT_SURVIVES_ALL(RPCRT_TEST_SERVE(lent_serve, &service, NULL), "",
                              &lent_rpc);
}

static enum rpcrt_code
watch_nobody(void *self, struct rpcrt_ctx *ctx, const Item *item)
{
    (void)self;
    return rpcrt_ctx_fail(
        ctx, item->size == 0 ? RPCRT_UNAUTHENTICATED : RPCRT_PERMISSION_DENIED,
        "who?");
}

/* red: nothing was tested: test.lent.Lent turned every request away (UNAUTHENTICATED: who?) */
Test(blind, with_a_check_in_the_handler)
{
    static const struct lent_service service = {.watch = watch_nobody};

    RPCRT_ASSERT_SURVIVES_ALL(RPCRT_TEST_SERVE(lent_serve, &service, NULL), "",
                              &lent_rpc);
}

/* red: RPCRT_TEST_ADDRESS is empty */
Test(blind, with_an_empty_address)
{
    cr_assert_eq(setenv("RPCRT_TEST_ADDRESS", "", 1), 0);
    if (!rpcrt_test_is_remote()) {
        cr_skip_test("this test is for a running server");
    }
    serve();
}

/* red: nothing of request was compared: the expected message lists no field */
Test(blind, with_no_field_in_the_json)
{
    request.size = 1;
    rpcrt_test_only_listed(true);
    RPCRT_ASSERT_JSON(&request, {});
}

/* red: nothing of request was compared */
Test(blind, with_no_field_in_the_struct)
{
    const Item before = request;

    request.size = 1;
    rpcrt_test_only_listed(true);
    RPCRT_ASSERT_EQUAL(&request, &before);
}

/* green, silent */
Test(blind, not_for_a_well_known_or_empty_type)
{
    const Test__Lent__Nothing nothing = TEST__LENT__NOTHING__INIT;
    const Google__Protobuf__Duration zero = GOOGLE__PROTOBUF__DURATION__INIT;
    const Google__Protobuf__Duration same = zero;

    rpcrt_test_only_listed(true);
    RPCRT_ASSERT_EQUAL(&zero, &same);
    RPCRT_ASSERT_JSON(&nothing, {});
}
