/*
 * Orders at a payment service that takes the money in one step. The other tests
 * of orders have one that knows two steps alone.
 */
#include "tests/petstore/customer.h"

#include "common/ids.h"

#include <stdio.h>

static const struct fake_script lost_answer = {FAKE_LOSE_ANSWER, RPCRT_OK, ""};

#define SCENE(w, c)                                                            \
    DIRECT_WORLD(w);                                                           \
    world_pets(&w, 0, 3);                                                      \
    CUSTOMER(c, &w, "anna");                                                   \
    world_cart(&w, "anna", 0, 2)

Test(charge, pays_an_order, .timeout = 60)
{
    struct common_store_stats before;
    struct common_store_stats after;

    SCENE(w, c);
    common_store_get_stats(w.shop.store, &before);
    expect_checkout(&c, RPCRT_OK, "",
                    customer_checkout(&c, "k1", FAKE_CARD, NULL));
    common_store_get_stats(w.shop.store, &after);
    cr_expect_eq(c.state, ORDER_STATE(PAID));
    cr_expect_eq(after.changes - before.changes, 2);
    cr_expect_eq(fake_calls(&w.fake, FAKE_CHARGE), 1);
    cr_expect_eq(fake_calls(&w.fake, FAKE_AUTHORIZE), 0);
    cr_expect_eq(fake_calls(&w.fake, FAKE_CAPTURE), 0);
    world_audit(&w, true);
    /* The payment is known, and refunded. */
    expect_checkout(&c, RPCRT_OK, "", customer_cancel(&c, c.order_id));
    world_audit(&w, true);
}

Test(charge, is_asked_for_until_there_is_an_answer, .timeout = 60)
{
    SCENE(w, c);
    fake_then(&w.fake, FAKE_CHARGE, lost_answer);
    expect_checkout(&c, RPCRT_OK, "",
                    customer_checkout(&c, "k1", FAKE_CARD, NULL));
    cr_expect_eq(fake_calls(&w.fake, FAKE_CHARGE), 2);
    world_audit(&w, true);
}

Test(charge, is_not_repeated_within_a_retry_info, .timeout = 60)
{
    int64_t start_ms;

    SCENE(w, c);
    fake_then(&w.fake, FAKE_CHARGE,
              (struct fake_script){FAKE_DEFER, RPCRT_OK, ""});
    start_ms = common_monotonic_ms();
    expect_checkout(&c, RPCRT_OK, "",
                    customer_checkout(&c, "k1", FAKE_CARD, NULL));
    cr_expect_geq(common_monotonic_ms() - start_ms, 300);
    cr_expect_eq(fake_calls(&w.fake, FAKE_CHARGE), 2);
}

Test(charge, comes_back_when_nobody_knows_of_it, .timeout = 60)
{
    struct shop_rescuer *rescuer;
    struct shop_saga saga;
    char id[33];

    DIRECT_WORLD(w);
    rescuer = shop_rescuer_new(&w.shop);
    cr_assert_not_null(rescuer);
    world_pets(&w, 0, 1);
    world_saga(&w, NULL, true, &saga);
    world_order(&saga, 0, 1);
    (void)snprintf(id, sizeof(id), "%s", shop_saga_order(&saga)->id);
    fake_then(&w.fake, FAKE_CHARGE, lost_answer);
    cr_assert_eq(shop_saga_step(&saga), RPCRT_UNAVAILABLE);
    world_saga_end(&saga);
    cr_assert_eq(fake_state(&w.fake, id, 1), PAYMENT__V1__STATE__CAPTURED);
    (void)shop_rescuer_tick(rescuer);
    cr_expect_eq(world_order_state(&w, id), ORDER_STATE(CANCELLED));
    cr_expect_eq(fake_state(&w.fake, id, 1), PAYMENT__V1__STATE__VOIDED);
    world_audit(&w, true);
    shop_rescuer_free(rescuer);
}
