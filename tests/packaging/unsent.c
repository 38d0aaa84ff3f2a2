/*
 * Tests that send values with and without their setters. All pass; unsent.sh says which
 * warnings each must print.
 */
#include <rpcrt/test.h>

#include "support/unsent.client.h"
#include "support/unsent.server.h"
#include <criterion/redirect.h>
#include <rpcrt/build.h>

typedef Test__Unsent__Form Form;

static enum rpcrt_code
echo(void *self, struct rpcrt_ctx *ctx, const Form *request, Form *reply)
{
    (void)self, (void)ctx;
    *reply = *request;
    if (request->is_careless) {
        reply->count = 5;
    }
    return RPCRT_OK;
}

static enum rpcrt_code
chat(void *self, struct rpcrt_ctx *ctx)
{
    Form reply = TEST__UNSENT__FORM__INIT;
    const Form *request;
    enum rpcrt_code code = forms_chat_receive(ctx, &request);

    (void)self;
    reply.weight = 2;
    return code == RPCRT_OK ? forms_chat_reply(ctx, &reply) : code;
}

static const struct forms_service service = {.echo = echo, .chat = chat};
static struct rpcrt_call *call;
static Form form = TEST__UNSENT__FORM__INIT;

static const Form *
send_form(void)
{
    const Form *reply;

    if (call == NULL) {
        call = RPCRT_TEST_SERVE(forms_serve, &service, NULL);
    }
    RPCRT_ASSERT_OK(call, forms_echo(call, &form, &reply));
    cr_assert_str_eq(rpcrt_call_message(call), "ok");
    return reply;
}

/* Whatever the byte order, one of these begins with four zero bytes. */
Test(warns, of_a_small_number_of_64_bits)
{
    form.total = 1;
    (void)send_form();
}

Test(warns, of_a_large_number_of_64_bits)
{
    form.total = INT64_C(1) << 32;
    (void)send_form();
}

Test(warns, of_each_type_once)
{
    form.count = 5;
    form.name = "Ada";
    form.weight = 2;
    form.data = rpcrt_bytes("x", 1);
    form.card = "1234";
    RPCRT_ASSERT_JSON(send_form(), {});
    form.count = 6;
    RPCRT_ASSERT_JSON(send_form(), {});
}

Test(warns, of_a_reply)
{
    test__unsent__form__set_count(&form, 5);
    (void)send_form();
    form = (Form)TEST__UNSENT__FORM__INIT;
    form.is_careless = true;
    RPCRT_ASSERT_JSON(send_form(), {"isCareless": true});
}

Test(warns, at_any_depth)
{
    struct rpcrt_builder *builder = rpcrt_builder_new();
    Form *inner = RPCRT_MUTABLE(builder, &form, inner);

    RPCRT_ADD(builder, inner, rows)->count = 5;
    RPCRT_PUT_NEW(builder, inner, named, "key")->name = "Ada";
    inner->inner = &form; /* unset, so no cycle */
    (void)send_form();
    rpcrt_builder_free(builder);
}

Test(warns, in_streams)
{
    const Form *reply;

    call = RPCRT_TEST_SERVE(forms_serve, &service, NULL);
    form.count = 5;
    forms_chat_open(call);
    cr_assert(forms_chat_send(call, &form));
    cr_assert(forms_chat_next(call, &reply), "%s", rpcrt_call_message(call));
    RPCRT_ASSERT_JSON(reply, {});
}

Test(warns, after_a_clear_of_another_value)
{
    test__unsent__form__set_count(&form, 5);
    test__unsent__form__clear_count(&form);
    form.count = 6;
    (void)send_form();
}

Test(quiet, after_a_clear)
{
    Form original = TEST__UNSENT__FORM__INIT;

    test__unsent__form__set_count(&original, 5);
    test__unsent__form__set_name(&original, "Ada");
    test__unsent__form__set_data(&original, rpcrt_bytes("x", 1));
    test__unsent__form__clear_count(&original);
    test__unsent__form__clear_name(&original);
    test__unsent__form__clear_data(&original);
    form = original;
    RPCRT_ASSERT_JSON(send_form(), {});
    cr_assert_str_eq(form.name, "Ada", "a program may still free it");
}

Test(quiet, after_a_case_is_reset)
{
    form.payment_case = TEST__UNSENT__FORM__PAYMENT_CARD;
    form.card = "1234";
    RPCRT_ASSERT_JSON(send_form(), {"card": "1234"});
    form.payment_case = TEST__UNSENT__FORM__PAYMENT__NOT_SET;
    RPCRT_ASSERT_JSON(send_form(), {});
}

Test(quiet, if_stderr_is_redirected, .init = cr_redirect_stderr)
{
    form.count = 5;
    (void)send_form();
    cr_assert_stderr_eq_str("");
}

/* schemas.md recommends this for a string that has become optional. */
Test(quiet, get_reads_an_unset_string)
{
    const Form *reply = send_form();

    cr_assert_null(reply->name);
    cr_assert_str_eq(RPCRT_GET(reply, name), "");
    cr_assert_str_eq(RPCRT_GET(reply, card), "");
}
