/*
 * A mistake that the library has proved fails the call.
 */
#include "core/asan.h"
#include "rpcrt/lifetimes/rig.h"

#include <criterion/redirect.h>
#include <stdio.h>

TestSuite(mistakes, .init = cr_redirect_stderr, .timeout = 300);

/* Expect stderr to have one line, with `words` in it. */
static void
expect_warning(const char *words)
{
    FILE *errors = cr_get_redirected_stderr();
    char line[1000];

    (void)fputs("the end\n", stderr);
    (void)fflush(stderr);
    cr_assert_not_null(fgets(line, sizeof line, errors));
    cr_assert_not_null(strstr(line, words), "%s", line);
    cr_assert_not_null(fgets(line, sizeof line, errors));
    cr_expect_str_eq(line, "the end\n");
}

static void
call_twice(struct rpcrt_channel *channel)
{
    CALL(call, channel);
    expect_ok(call, lent_get(call, ITEM(.size = 0), NULL));
    expect_ok(call, lent_get(call, ITEM(.size = 0), NULL));
}

/* Expect a call with this order to fail, and `words` in its message. */
static void
expect_error(struct rpcrt_channel *channel, const char *order,
             enum rpcrt_code code, const char *words)
{
    CALL(call, channel);
    expect_code(call, code, lent_get(call, ITEM(.order = order), NULL));
    cr_expect_not_null(strstr(rpcrt_call_message(call), words), "%s",
                       rpcrt_call_message(call));
}

/* -- a forgotten return ---------------------------------------------------- */

static atomic_uint n_handled;

static enum rpcrt_code
fail_in_vain(void *arg, struct rpcrt_ctx *ctx)
{
    (void)arg;
    (void)rpcrt_ctx_fail(ctx, RPCRT_UNAUTHENTICATED, "a wrong token");
    return RPCRT_OK;
}

static enum rpcrt_code
obey(void *self, struct rpcrt_ctx *ctx, const lent_item *request,
     lent_item *reply)
{
    const lent_item blank = {.size = 0};

    n_handled++;
    if (strcmp(request->order, "no memory") == 0) {
        (void)rpcrt_ctx_no_memory(ctx);
    } else if (request->order[0] != '\0') {
        (void)fail_in_vain(self, ctx);
    }
    if (strcmp(request->order, "take back") == 0) {
        (void)rpcrt_ctx_fail(ctx, RPCRT_OK, "%s", "");
        cr_expect_eq(rpcrt_ctx_unpack(ctx, "\x0a\x09x", 3, &reply->base),
                     RPCRT_DATA_LOSS);
        cr_expect_null(rpcrt_ctx_copy_message(ctx, &blank.base));
        cr_expect_eq(rpcrt_ctx_set_caller(ctx, ""), RPCRT_UNAUTHENTICATED);
        cr_expect_eq(rpcrt_ctx_on_event(ctx, NULL, NULL),
                     RPCRT_FAILED_PRECONDITION);
    }
    return RPCRT_OK;
}

static const struct lent_service obedient = {.get = obey};

Test(mistakes, include_an_error_that_a_handler_drops)
{
    RIG(rig, "tcp", .service = &obedient);
    expect_error(rig.channel, "forget", RPCRT_UNAUTHENTICATED, "a wrong token");
    expect_error(rig.channel, "no memory", RPCRT_RESOURCE_EXHAUSTED, "memory");
    call_twice(rig.channel);
}

Test(mistakes, exclude_the_errors_that_a_handler_recovers_from)
{
    RIG(rig, "tcp", .service = &obedient);
    expect_error(rig.channel, "take back", RPCRT_OK, "");
}

static void
add_interceptor(struct rpcrt_server *server)
{
    COPIES(rpcrt_server_add_interceptor(
        server, &(struct rpcrt_server_interceptor){.begin = fail_in_vain}));
}

Test(mistakes, include_an_error_that_an_interceptor_drops)
{
    RIG(rig, "tcp", .service = &obedient, .before_listening = add_interceptor);
    expect_error(rig.channel, "", RPCRT_UNAUTHENTICATED, "a wrong token");
    cr_expect_eq(n_handled, 0);
}

static enum rpcrt_code
replace_in_vain(void *arg, struct rpcrt_ctx *ctx, enum rpcrt_code code,
                const char *message)
{
    (void)code, (void)message;
    return fail_in_vain(arg, ctx);
}

static void
add_status_hook(struct rpcrt_server *server)
{
    COPIES(rpcrt_server_on_status(server, replace_in_vain, NULL));
}

Test(mistakes, include_an_error_that_a_status_hook_drops)
{
    RIG(rig, "tcp", .service = &obedient, .before_listening = add_status_hook);
    expect_error(rig.channel, "", RPCRT_UNAUTHENTICATED, "a wrong token");
}

static atomic_bool refuses_replies;

static enum rpcrt_code
censor_in_vain(void *arg, struct rpcrt_ctx *ctx,
               const ProtobufCMessage *message, const struct rpcrt_file *file,
               bool is_reply)
{
    (void)message, (void)file;
    return is_reply == refuses_replies ? fail_in_vain(arg, ctx) : RPCRT_OK;
}

static void
add_message_hook(struct rpcrt_server *server)
{
    COPIES(rpcrt_server_on_message(server, censor_in_vain, NULL));
}

Test(mistakes, include_an_error_that_a_message_hook_drops)
{
    RIG(rig, "tcp", .service = &obedient, .before_listening = add_message_hook);
    expect_error(rig.channel, "", RPCRT_UNAUTHENTICATED, "a wrong token");
    cr_expect_eq(n_handled, 0);
    refuses_replies = true;
    expect_error(rig.channel, "", RPCRT_UNAUTHENTICATED, "a wrong token");
    cr_expect_eq(n_handled, 1);
}

static enum rpcrt_code
refuse_in_vain(void *arg, struct rpcrt_call *call, const char *method)
{
    (void)arg, (void)method;
    (void)rpcrt_call_refuse(call, RPCRT_PERMISSION_DENIED, "not today");
    return RPCRT_OK;
}

Test(mistakes, include_an_error_that_a_client_drops)
{
    RIG(rig, "tcp", .service = &obedient);
    COPIES(rpcrt_channel_add_interceptor(
        rig.channel,
        &(struct rpcrt_client_interceptor){.begin = refuse_in_vain}));
    expect_error(rig.channel, "", RPCRT_PERMISSION_DENIED, "not today");
    cr_expect_eq(n_handled, 0);
}

/* -- metadata -------------------------------------------------------------- */

static enum rpcrt_code
find_key(void *self, struct rpcrt_ctx *ctx, const lent_item *request,
         lent_item *reply)
{
    (void)self, (void)reply;
    return rpcrt_ctx_metadata(ctx, request->text, NULL) != NULL
               ? RPCRT_OK
               : RPCRT_DATA_LOSS;
}

static void
expect_key(const char *scheme, const char *key, enum rpcrt_code code)
{
    RIG(rig, scheme, .service = &(struct lent_service){.get = find_key});
    CALL(call, rig.channel);
    COPIES(rpcrt_call_set_metadata_text(call, key, "1"));
    expect_code(call, code, lent_get(call, ITEM(.text = key), NULL));
    if (code != RPCRT_OK) {
        cr_expect_not_null(strstr(rpcrt_call_message(call), key));
        cr_expect_not(rpcrt_call_may_have_run(call));
    }
}

Test(mistakes, include_only_the_keys_that_http_reserves)
{
    static const char *const schemes[] = {"tcp", "grpc", "connect"};
    static const char *const ordinary[] = {"if-match",       "accept-language",
                                           "accepted-terms", "content-md5",
                                           "priority",       "proxy-user"};
    static const char *const reserved[] = {"accept", "date", "via",
                                           "sec-level"};

    for (size_t i = 0; i < 3; i++) {
        for (size_t j = 0; j < sizeof ordinary / sizeof *ordinary; j++) {
            expect_key(schemes[i], ordinary[j], RPCRT_OK);
        }
        for (size_t j = 0; j < sizeof reserved / sizeof *reserved; j++) {
            expect_key(schemes[i], reserved[j],
                       i == 0 ? RPCRT_OK : RPCRT_INVALID_ARGUMENT);
        }
    }
}

/* -- stale pointers -------------------------------------------------------- */

/* A reused block would hide the mistake from AddressSanitizer. */
#ifdef RPCRT__ASAN
Test(mistakes, include_a_reply_before_last)
{
    const lent_item *before;

    RIG(rig, "tcp", .self = NULL);
    CALL(call, rig.channel);
    expect_ok(call, lent_get(call, ITEM(.size = 0), &before));
    for (int i = 0; i < 4; i++) {
        expect_ok(call, lent_get(call, ITEM(.size = 0), NULL));
        cr_assert(rpcrt__asan_is_poisoned(before));
    }
}
#endif

static enum rpcrt_code
keep_text(void *self, struct rpcrt_ctx *ctx, lent_item *reply)
{
    const lent_item *message;
    enum rpcrt_code code;

    (void)self;
    while ((code = lent_upload_receive(ctx, &message)) == RPCRT_OK &&
           message != NULL) {
        reply->text = message->text;
    }
    return code;
}

Test(mistakes, include_a_reply_from_an_uploads_second_message)
{
    if (rpcrt__heap_is_checked && !rpcrt__asan_is_active()) {
        cr_skip_test("valgrind reports the freed message");
    }
    RIG(rig, "tcp", .service = &(struct lent_service){.upload = keep_text});
    CALL(call, rig.channel);
    lent_upload_open(call);
    cr_assert(lent_upload_send(call, ITEM(.text = "Ann")));
    cr_assert(lent_upload_send(call, ITEM(.text = "Bob")));
    expect_code(call, RPCRT_INTERNAL, lent_upload_finish(call, NULL));
    cr_expect_not_null(
        strstr(rpcrt_call_message(call), "/Upload: reply.text points"), "%s",
        rpcrt_call_message(call));
}

#define N_LATER_CALLS 20u

/* Finish the first call twice, and then again during each later call. */
static enum rpcrt_code
finish_again(void *self, struct rpcrt_ctx *ctx, const lent_item *request,
             lent_item *reply)
{
    _Atomic(struct rpcrt_ctx *) *first = self;

    (void)request, (void)reply;
    if (*first == NULL) {
        *first = ctx;
        rpcrt_ctx_finish(ctx, RPCRT_OK);
    }
    rpcrt_ctx_finish(*first, RPCRT_DATA_LOSS);
    return RPCRT_OK;
}

Test(mistakes, of_a_second_finish_end_no_later_call)
{
    _Atomic(struct rpcrt_ctx *) first = NULL;

    RIG(rig, "tcp", .service = &(struct lent_service){.get = finish_again},
        .self = &first,
        .server = &(struct rpcrt_server_options){.workers_max = 1});
    for (unsigned i = 0; i < N_LATER_CALLS / 2; i++) {
        call_twice(rig.channel);
    }
    expect_warning("/Get: a call was answered twice");
}
