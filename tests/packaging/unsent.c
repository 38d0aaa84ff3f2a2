/*
 * Tests that send oneofs with and without their cases. Their own assertions all pass;
 * unsent.sh says which fields must fail each.
 */
#include <rpcrt/test.h>

#include "support/unsent.client.h"
#include "support/unsent.server.h"
#include <criterion/redirect.h>
#include <rpcrt/build.h>
#include <rpcrt/well_known.h>
#include <sys/wait.h>
#include <unistd.h>

typedef Test__Unsent__Form Form;

static bool
says(const Form *request, const char *order)
{
    return strcmp(request->order, order) == 0;
}

static enum rpcrt_code
echo(void *self, struct rpcrt_ctx *ctx, const Form *request, Form *reply)
{
    (void)self;
    *reply = *request;
    reply->order = "";
    if (says(request, "forget")) {
        reply->count = 5;
    } else if (says(request, "name, set") || says(request, "name only")) {
        reply->name = rpcrt_ctx_format(ctx, "%s", request->order);
    } else if (says(request, "copy")) {
        reply->by_count_case = TEST__UNSENT__FORM__BY_COUNT__NOT_SET;
        reply->count = request->count;
    }
    if (says(request, "name, set")) {
        reply->by_name_case = TEST__UNSENT__FORM__BY_NAME_NAME;
    } else if (says(request, "hide")) {
        reply->payment_case = TEST__UNSENT__FORM__PAYMENT__NOT_SET;
        reply->card = NULL;
    }
    return RPCRT_OK;
}

static enum rpcrt_code
chat(void *self, struct rpcrt_ctx *ctx)
{
    const Form *request;
    enum rpcrt_code code = forms_chat_receive(ctx, &request);
    Form reply;

    (void)self;
    if (code != RPCRT_OK || request == NULL) {
        return code;
    }
    reply = *request;
    reply.order = "";
    if (says(request, "forget")) {
        reply.weight = 2;
    }
    return forms_chat_reply(ctx, &reply);
}

static const struct forms_service service = {.echo = echo, .chat = chat};
static struct rpcrt_call *call;
static Form form = TEST__UNSENT__FORM__INIT;

static const Form *
send_form(const char *order)
{
    const Form *reply;

    if (call == NULL) {
        call = RPCRT_TEST_SERVE(forms_serve, &service, NULL);
    }
    form.order = order;
    RPCRT_ASSERT_OK(call, forms_echo(call, &form, &reply));
    cr_assert_str_eq(rpcrt_call_message(call), "ok");
    return reply;
}

static const Form *
stream_form(const char *order)
{
    const Form *reply;

    call = call == NULL ? RPCRT_TEST_SERVE(forms_serve, &service, NULL)
                        : rpcrt_test_call();
    form.order = order;
    forms_chat_open(call);
    cr_assert(forms_chat_send(call, &form));
    RPCRT_ASSERT_NEXT(call, forms_chat_next(call, &reply));
    return reply;
}

static void
pay_by_card(void)
{
    form.payment_case = TEST__UNSENT__FORM__PAYMENT_CARD;
    form.card = "1234";
}

static void
forget_count(void)
{
    form.count = 5;
    (void)send_form("");
}

/* -- values that are lost -------------------------------------------------- */

/* Whatever the byte order, one of these begins with four zero bytes. */
Test(lost, small_number_of_64_bits)
{
    form.total = 1;
    (void)send_form("");
}

Test(lost, large_number_of_64_bits)
{
    form.total = INT64_C(1) << 32;
    (void)send_form("");
}

Test(lost, each_type_once)
{
    form.count = 5;
    form.name = "Ada";
    form.weight = 2;
    form.data = rpcrt_bytes("x", 1);
    form.card = "1234";
    RPCRT_ASSERT_JSON(send_form(""), {});
    form.count = 6;
    RPCRT_ASSERT_JSON(send_form(""), {});
}

Test(lost, in_a_reply)
{
    RPCRT_ASSERT_JSON(send_form("forget"), {});
}

/* The value came with its case, but in another message. */
Test(lost, in_a_copy)
{
    form.by_count_case = TEST__UNSENT__FORM__BY_COUNT_COUNT;
    form.count = 7;
    RPCRT_ASSERT_JSON(send_form("copy"), {});
}

/* The second name gets the address of the first. */
Test(lost, in_reused_memory)
{
    for (int i = 0; i < 20; i++) {
        RPCRT_ASSERT_JSON(send_form("name, set"), {"name": "name, set"});
    }
    RPCRT_ASSERT_JSON(send_form("name only"), {});
}

Test(lost, at_any_depth)
{
    struct rpcrt_builder *builder = rpcrt_builder_new();
    Form *inner = RPCRT_MUTABLE(builder, &form, inner);

    RPCRT_ADD(builder, inner, rows)->count = 5;
    RPCRT_PUT_NEW(builder, inner, named, "key")->name = "Ada";
    inner->inner = &form; /* unset, so no cycle */
    (void)send_form("");
    rpcrt_builder_free(builder);
}

Test(lost, in_streams)
{
    form.count = 5;
    RPCRT_ASSERT_JSON(stream_form("forget"), {});
}

Test(lost, after_another_value)
{
    form.by_count_case = TEST__UNSENT__FORM__BY_COUNT_COUNT;
    form.count = 6;
    (void)send_form("");
    form.by_count_case = TEST__UNSENT__FORM__BY_COUNT__NOT_SET;
    forget_count();
}

Test(lost, with_stderr_redirected, .init = cr_redirect_stderr)
{
    forget_count();
}

Test(lost, in_fini, .fini = forget_count)
{
}

static void
forget_count_at_exit(void)
{
    form.count = 5;
    (void)!forms_echo(call, &form, NULL);
}

Test(lost, at_exit)
{
    (void)send_form("");
    cr_assert_eq(atexit(forget_count_at_exit), 0);
}

Test(lost, in_a_child)
{
    struct rpcrt_channel *channel;
    int status;

    if (fork() == 0) {
        if (rpcrt_channel_new("inproc://none", NULL, &channel) == RPCRT_OK &&
            rpcrt_call_new(channel, 1000, &call) == RPCRT_OK) {
            forget_count_at_exit();
        }
        _exit(0);
    }
    cr_assert(wait(&status) > 0 && status == 0);
}

/* -- oneofs that are empty on purpose -------------------------------------- */

Test(right, client_resets_what_it_sent)
{
    pay_by_card();
    RPCRT_ASSERT_JSON(send_form(""), {"card": "1234"});
    form.payment_case = TEST__UNSENT__FORM__PAYMENT__NOT_SET;
    RPCRT_ASSERT_JSON(send_form(""), {});
}

Test(right, handler_hides_what_it_received)
{
    pay_by_card();
    RPCRT_ASSERT_JSON(send_form("hide"), {});
}

Test(right, stream_resets_what_it_sent)
{
    pay_by_card();
    RPCRT_ASSERT_JSON(stream_form(""), {"card": "1234"});
    form.payment_case = TEST__UNSENT__FORM__PAYMENT__NOT_SET;
    RPCRT_ASSERT_JSON(stream_form(""), {});
}

Test(right, builder_and_mask_clear)
{
    struct rpcrt_builder *builder = rpcrt_builder_new();
    Google__Protobuf__FieldMask *mask =
        RPCRT_NEW(builder, google__protobuf__field_mask);
    const Form none = TEST__UNSENT__FORM__INIT;

    RPCRT_SET(builder, &form, inner->name, "Ada");
    RPCRT_SET(builder, &form, inner, NULL);
    RPCRT_SET(builder, &form, card, "1234");
    RPCRT_APPEND(builder, mask, paths, "card");
    RPCRT_ASSERT_OK(NULL,
                    rpcrt_mask_apply(builder, mask, &none.base, &form.base));
    RPCRT_ASSERT_JSON(send_form(""), {});
    rpcrt_builder_free(builder);
}

Test(right, optional_needs_no_case)
{
    form.note = "Ada";
    RPCRT_ASSERT_JSON(send_form(""), {"note": "Ada"});
}

/* schemas.md recommends this for a string that has become optional. */
Test(right, get_reads_an_unset_string)
{
    const Form *reply = send_form("");

    cr_assert_null(reply->note);
    cr_assert_str_eq(RPCRT_GET(reply, note), "");
    cr_assert_str_eq(RPCRT_GET(reply, card), "");
}
