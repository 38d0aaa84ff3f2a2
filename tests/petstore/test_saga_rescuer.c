/*
 * What a rescuer finishes, and what it leaves alone.
 */
#include "tests/petstore/world.h"

#include "petstore/order_record.h"

#include <stdio.h>
#include <string.h>

static const struct fake_script lost_call = {FAKE_LOSE_CALL, RPCRT_OK, ""};
static const struct fake_script lost_answer = {FAKE_LOSE_ANSWER, RPCRT_OK, ""};

/* A world with one order, and a rescuer that has not looked yet. */
struct scene {
    struct world w;
    struct shop_rescuer *rescuer;
    char order_id[33];
};

static void
scene_open(struct scene *scene, Petstore__V1__OrderState state)
{
    world_start(&scene->w);
    scene->rescuer = shop_rescuer_new(&scene->w.shop);
    cr_assert_not_null(scene->rescuer);
    world_pets(&scene->w, 0, 1);
    world_order_at(&scene->w, 0, state, scene->order_id);
}

static void
scene_close(struct scene *scene)
{
    shop_rescuer_free(scene->rescuer);
    world_stop(&scene->w);
}

#define SCENE(...) OPEN(scene, __VA_ARGS__)

Test(rescuer, leaves_alone_what_moves, .timeout = 60)
{
    SCENE(s, ORDER_STATE(CAPTURING));
    s.w.shop.options.rescue_after_ms = 3600000;
    (void)shop_rescuer_tick(s.rescuer);
    (void)shop_rescuer_tick(s.rescuer);
    cr_expect_eq(world_order_state(&s.w, s.order_id), ORDER_STATE(CAPTURING));
}

Test(rescuer, brings_an_order_to_its_end_in_one_round, .timeout = 60)
{
    SCENE(s, ORDER_STATE(AUTHORIZING));
    (void)shop_rescuer_tick(s.rescuer);
    cr_expect_eq(world_order_state(&s.w, s.order_id), ORDER_STATE(CANCELLED));
    world_audit(&s.w, true);
}

Test(rescuer, waits_for_another_card_until_the_time_is_over, .timeout = 60)
{
    SCENE(s, ORDER_STATE(DECLINED));
    (void)shop_rescuer_tick(s.rescuer);
    cr_expect_eq(world_order_state(&s.w, s.order_id), ORDER_STATE(DECLINED));
    cr_expect_eq(world_pet_status(&s.w, 0), PETSTORE__V1__PET_STATUS__RESERVED);
    world_pass(s.w.shop.options.pay_within_ms);
    world_rescue(&s.w);
    cr_expect_eq(world_order_state(&s.w, s.order_id), ORDER_STATE(CANCELLED));
    world_audit(&s.w, true);
}

/* A snapshot that is restored in etcd gets new revisions: an order, and its key among
 * those that are open, have not the same one any more. */
Test(rescuer, finishes_the_orders_of_a_restored_store, .timeout = 60)
{
    struct common_record record = {0};
    struct common_work *work;

    SCENE(s, ORDER_STATE(CAPTURING));
    work = common_work_new(s.w.shop.store, NULL, "test");
    cr_assert_not_null(work);
    common_read(work, shop_order_open_key(work, s.order_id),
                &petstore__record__kept__descriptor, &record);
    cr_assert_eq(common_read_now(work), RPCRT_OK);
    common_expect(work, &record);
    common_put(work, record.key, NULL);
    cr_assert_eq(common_commit(work), RPCRT_OK);
    common_work_free(work);
    world_rescue(&s.w);
    cr_expect_eq(world_order_state(&s.w, s.order_id), ORDER_STATE(PAID));
    world_audit(&s.w, true);
}

/* Lines of a log that have some words. */
static unsigned
lines_with(FILE *log, const char *words)
{
    char line[2048];
    unsigned n = 0;

    rewind(log);
    while (fgets(line, sizeof(line), log) != NULL) {
        n += strstr(line, words) != NULL ? 1 : 0;
    }
    return n;
}

Test(rescuer, says_once_that_an_order_waits_and_once_that_it_has_ended,
     .timeout = 60)
{
    FILE *file = tmpfile();
    struct common_log log = {
        .program = "test", .fd = fileno(file), .level = RPCRT_LOG_INFO};
    struct scene s;
    unsigned i;

    scene_open(&s, ORDER_STATE(CANCELLING));
    s.w.shop.log = &log;
    for (i = 0; i < 5; i++) {
        fake_then(&s.w.fake, FAKE_VOID, lost_call);
    }
    for (i = 0; i < 5; i++) {
        (void)shop_rescuer_tick(s.rescuer);
    }
    cr_expect_eq(fake_calls(&s.w.fake, FAKE_VOID), 5);
    cr_expect_eq(lines_with(file, "can't go on yet"), 1);
    (void)shop_rescuer_tick(s.rescuer);
    cr_expect_eq(lines_with(file, "it is CANCELLED"), 1);
    scene_close(&s);
    (void)fclose(file);
}

Test(rescuer, tries_again_while_the_payment_service_is_away, .timeout = 60)
{
    static const Petstore__V1__OrderState states[] = {
        ORDER_STATE(AUTHORIZING), ORDER_STATE(CAPTURING),
        ORDER_STATE(CANCELLING), ORDER_STATE(REFUNDING)};
    char id[33];
    unsigned i;

    WORLD(w);
    for (i = 0; i < 4; i++) {
        world_pets(&w, i, 1);
        world_order_at(&w, i, states[i], id);
        fake_then(&w.fake, FAKE_CAPTURE, lost_call);
        fake_then(&w.fake, FAKE_VOID, lost_answer);
        fake_then(&w.fake, FAKE_REFUND, lost_answer);
        world_rescue(&w);
        fake_clear(&w.fake);
    }
    world_audit(&w, true);
}
