/*
 * Stores hold idempotency keys from when the amount 0 meant the whole amount. A repeat
 * with `all` must match them, or a shop that retries across an upgrade gets an error.
 */
#include "tests/payment/till.h"

#include "payment/record.pb-c.h"
#include "tests/support/work.h"

/* Rewrite the parameters of the merchant's key `method` as those of a call with the
 * amount 0. */
static void
key_rewrite(struct till *till, const char *method, const char *id)
{
    const struct pay_service *service = &till->servers[0].service;
    uint8_t parameters[PAY_MAC_SIZE];
    struct common_record record;
    Payment__Record__Once once;
    struct pay_mac mac;

    pay_mac_begin(&mac, service->secrets, 0, "parameters");
    pay_mac_text(&mac, method);
    pay_mac_text(&mac, id);
    pay_mac_number(&mac, 0);
    pay_mac_end(&mac, parameters);

    WORK(work, service->store, NULL);
    common_read(work, common_work_format(work, "idem/merchant/red/%s", method),
                &payment__record__once__descriptor, &record);
    cr_assert_eq(common_read_now(work), RPCRT_OK);
    cr_assert_not_null(record.message);
    once = *(const Payment__Record__Once *)record.message;
    once.parameters = (ProtobufCBinaryData){sizeof parameters, parameters};
    common_expect(work, &record);
    common_put(work, record.key, &once.base);
    cr_assert_eq(common_commit(work), RPCRT_OK);
}

static void
expect_repeats(bool by_actors)
{
    char id[TILL_ID_SIZE];
    struct rpcrt_call *red;
    struct till till;

    till_open_model(&till, NULL, by_actors);
    till_issue_rich(&till);
    red = till_call(&till, 0, "red");
    till_expect(red, till_authorize(red, "a", TILL_NUMBER, 3000, id), RPCRT_OK,
                "");
    /* For 0, these two functions send `all`. */
    till_expect(red, till_capture(red, "Capture", id, 0), RPCRT_OK, "");
    till_expect(red, till_refund(red, "Refund", id, 0), RPCRT_OK, "");
    key_rewrite(&till, "Capture", id);
    key_rewrite(&till, "Refund", id);
    rpcrt_call_free(red);

    /* The second server has nothing in its cache. */
    till_server_start(&till, 1);
    red = till_call(&till, 1, "red");
    till_expect(red, till_capture(red, "Capture", id, 0), RPCRT_OK, "");
    till_expect(red, till_refund(red, "Refund", id, 0), RPCRT_OK, "");
    till_expect(red, till_refund(red, "Refund", id, 3000), RPCRT_ALREADY_EXISTS,
                "IDEMPOTENCY_KEY_REUSED");
    cr_expect_eq(till_card(&till, TILL_NUMBER).posted, 10000);
    rpcrt_call_free(red);
    till_close(&till);
}

Test(old_keys, with_the_amount_0_match_a_repeat_with_all, .timeout = 60)
{
    expect_repeats(false);
}

Test(old_keys, match_such_a_repeat_with_actors_too, .timeout = 60)
{
    expect_repeats(true);
}
