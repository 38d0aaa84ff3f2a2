/*
 * A server without a log reports the program's mistakes on stderr, once, and the calls
 * keep their results.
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

/* -- a forgotten return ---------------------------------------------------- */

static enum rpcrt_code
fail_in_vain(void *arg, struct rpcrt_ctx *ctx)
{
    (void)arg;
    rpcrt_ctx_fail(ctx, RPCRT_UNAUTHENTICATED, "a wrong token");
    return RPCRT_OK;
}

static void
add_interceptor(struct rpcrt_server *server)
{
    COPIES(rpcrt_server_add_interceptor(
        server, &(struct rpcrt_server_interceptor){.begin = fail_in_vain}));
}

Test(mistakes, include_an_error_that_an_interceptor_drops)
{
    RIG(rig, "tcp", .before_listening = add_interceptor);
    call_twice(rig.channel);
    expect_warning("/Get: rpcrt_ctx_fail() said UNAUTHENTICATED");
}

static enum rpcrt_code
replace_in_vain(void *arg, struct rpcrt_ctx *ctx, enum rpcrt_code code,
                const char *message)
{
    (void)code, (void)message;
    return fail_in_vain(arg, ctx);
}

static void
add_hook(struct rpcrt_server *server)
{
    COPIES(rpcrt_server_on_status(server, replace_in_vain, NULL));
}

Test(mistakes, include_an_error_that_a_status_hook_drops)
{
    RIG(rig, "tcp", .before_listening = add_hook);
    call_twice(rig.channel);
    expect_warning("/Get: rpcrt_ctx_fail() said UNAUTHENTICATED");
}

static enum rpcrt_code
refuse_in_vain(void *arg, struct rpcrt_call *call, const char *method)
{
    (void)arg, (void)method;
    rpcrt_call_refuse(call, RPCRT_PERMISSION_DENIED, "not today");
    return RPCRT_OK;
}

Test(mistakes, include_an_error_that_a_client_drops)
{
    RIG(rig, "tcp", .self = NULL);
    COPIES(rpcrt_channel_add_interceptor(
        rig.channel,
        &(struct rpcrt_client_interceptor){.begin = refuse_in_vain}));
    call_twice(rig.channel);
    expect_warning("/Get: an interceptor called rpcrt_call_refuse()");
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

Test(mistakes, include_a_reply_from_an_uploads_earlier_message)
{
    if (rpcrt__heap_is_checked && !rpcrt__asan_is_active()) {
        cr_skip_test("valgrind reports the freed message");
    }
    RIG(rig, "tcp", .service = &(struct lent_service){.upload = keep_text});
    CALL(call, rig.channel);
    lent_upload_open(call);
    cr_assert(lent_upload_send(call, ITEM(.text = "Bob")));
    if (rpcrt__asan_is_active()) {
        expect_code(call, RPCRT_INTERNAL, lent_upload_finish(call, NULL));
    } else {
        expect_ok(call, lent_upload_finish(call, NULL));
        expect_warning("/Upload: reply.text points into a message");
    }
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
