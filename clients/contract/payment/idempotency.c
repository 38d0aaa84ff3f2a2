/*
 * Rules for idempotency keys: a call takes effect once, a retry gets the same
 * reply, and a key can't be reused for a different call.
 */
#include "contract/payment/paying.h"

#include <stdio.h>
#include <string.h>

/* The cards and payments on which the mutating methods are tested. Capture,
 * Void and Refund each have their own payment. */
struct scene {
    struct test_card card;  /* issued with 1000 EUR cents; funds the four
                               payments */
    struct test_card fresh; /* not issued yet */
    struct paying_payment held;
    struct paying_payment to_void;
    struct paying_payment to_capture;
    struct paying_payment captured;
    int variant; /* 0: the original request; otherwise selects one parameter to
                    change */
};

typedef enum rpcrt_code change_fn(struct paying *c, const struct scene *scene,
                                  const char *key);

static enum rpcrt_code
issue(struct paying *c, const struct scene *scene, const char *key)
{
    struct test_card card = scene->fresh;

    if (scene->variant == 3) {
        test_card_make("4", 16, &card);
    }
    card.month -= scene->variant == 4 ? 1 : 0;
    return paying_issue(c, OPERATOR, key, &card, scene->variant == 1 ? 8 : 7,
                        scene->variant == 2 ? "USD" : "EUR");
}

static enum rpcrt_code
authorize(struct paying *c, const struct scene *scene, const char *key)
{
    struct test_card card = scene->card;

    if (scene->variant == 3) {
        test_card_make("4", 16, &card);
    }
    card.month -= scene->variant == 4 ? 1 : 0;
    return paying_authorize(c, RED, key, &card, scene->variant == 1 ? 8 : 7,
                            scene->variant == 2 ? "USD" : "EUR");
}

static enum rpcrt_code
capture(struct paying *c, const struct scene *scene, const char *key)
{
    return paying_capture(c, RED, key,
                          scene->variant == 2 ? scene->held.id
                                              : scene->to_capture.id,
                          scene->variant == 1 ? 8 : 7);
}

static enum rpcrt_code
cancel(struct paying *c, const struct scene *scene, const char *key)
{
    if (scene->variant == 2) {
        return paying_void_key(c, RED, key, scene->to_void.authorize_key);
    }
    return paying_void(
        c, RED, key, scene->variant == 1 ? scene->held.id : scene->to_void.id);
}

static enum rpcrt_code
refund(struct paying *c, const struct scene *scene, const char *key)
{
    return paying_refund(c, RED, key,
                         scene->variant == 2 ? scene->to_capture.id
                                             : scene->captured.id,
                         scene->variant == 1 ? 8 : 7);
}

static const struct change {
    const char *method;
    change_fn *fn;
    enum paying_who who;
    int n_variants;
} changes[] = {{"IssueCard", issue, OPERATOR, 4},
               {"Authorize", authorize, RED, 4},
               {"Capture", capture, RED, 2},
               {"Void", cancel, RED, 2},
               {"Refund", refund, RED, 2}};

#define N_CHANGES (sizeof(changes) / sizeof(changes[0]))

/* Break the rule unless every method with side effects has a row in
 * `changes`. */
static void
changes_check(void)
{
    size_t i;
    size_t j;

    for (i = 0; i < payment_rpc.n_methods; i++) {
        const struct rpcrt_method *method = &payment_rpc.methods[i];
        bool found = (method->flags & RPCRT_METHOD_NO_SIDE_EFFECTS) != 0;

        for (j = 0; j < N_CHANGES; j++) {
            found = found || strcmp(strrchr(method->path, '/') + 1,
                                    changes[j].method) == 0;
        }
        expect_that(found,
                    "each method to have NO_SIDE_EFFECTS, or a row in "
                    "`changes` in clients/contract/payment/idempotency.c",
                    "neither for %s", method->path);
    }
}

static void
scene_make(struct paying *c, struct scene *scene)
{
    struct paying_payment *payments[] = {&scene->held, &scene->to_void,
                                         &scene->to_capture, &scene->captured};
    size_t i;

    changes_check();
    memset(scene, 0, sizeof(*scene));
    scene->card = paying_card(c, 1000, "EUR");
    test_card_make("4", 16, &scene->fresh);
    for (i = 0; i < 4; i++) {
        expect_done(paying_authorize(c, RED, paying_key(c, "scene%zu", i),
                                     &scene->card, 100, "EUR"));
        *payments[i] = c->payment;
    }
    expect_done(
        paying_capture(c, RED, paying_key(c, "take"), scene->captured.id, 0));
}

CONTRACT(a_repeat_is_answered_alike_and_does_nothing)
{
    struct scene scene;
    size_t i;

    scene_make(c, &scene);
    for (i = 0; i < N_CHANGES; i++) {
        const char *key = paying_key(c, "%s", changes[i].method);
        struct paying_payment first;
        struct paying_money money;
        int64_t merchant;
        int n;

        expect_done(changes[i].fn(c, &scene, key));
        first = c->payment;
        money = paying_balance(c, &scene.card);
        merchant = paying_earned(c, RED, "EUR");
        for (n = 0; n < 3; n++) {
            expect_done(changes[i].fn(c, &scene, key));
            paying_expect_same(c, &first);
        }
        expect_eq(paying_balance(c, &scene.card).posted, money.posted);
        expect_eq(paying_balance(c, &scene.card).held, money.held);
        expect_eq(paying_earned(c, RED, "EUR"), merchant);
    }
}

CONTRACT(a_key_with_another_parameter_is_refused)
{
    struct scene scene;
    size_t i;

    scene_make(c, &scene);
    for (i = 0; i < N_CHANGES; i++) {
        const char *key = paying_key(c, "%s", changes[i].method);

        scene.variant = 0;
        expect_done(changes[i].fn(c, &scene, key));
        for (scene.variant = 1; scene.variant <= changes[i].n_variants;
             scene.variant++) {
            expect_rejected(RPCRT_ALREADY_EXISTS, "IDEMPOTENCY_KEY_REUSED",
                            changes[i].fn(c, &scene, key));
        }
        scene.variant = 0;
        expect_done(changes[i].fn(c, &scene, key));
    }
}

CONTRACT(the_reference_is_a_parameter_too)
{
    struct paying_request parts;
    const Payment__V1__AuthorizeReply *reply;
    struct test_card card = paying_card(c, 1000, "EUR");

    paying_request_init(&parts, paying_key(c, "a"), &card, 5);
    parts.request.reference = "one";
    expect_done(payment_authorize(paying_as(c, RED), &parts.request, &reply));
    parts.request.reference = "two";
    expect_rejected(
        RPCRT_ALREADY_EXISTS, "IDEMPOTENCY_KEY_REUSED",
        payment_authorize(paying_as(c, RED), &parts.request, &reply));
    parts.request.reference = "one";
    expect_done(payment_authorize(paying_as(c, RED), &parts.request, &reply));
}

/* The server must not compare parameters by concatenating adjacent fields. */
CONTRACT(parameters_are_compared_field_by_field)
{
    struct paying_request parts;
    const Payment__V1__AuthorizeReply *reply;
    struct test_card card = paying_card(c, 1000, "EUR");

    paying_request_init(&parts, paying_key(c, "a"), &card, 1);
    parts.request.reference = "23";
    expect_done(payment_authorize(paying_as(c, RED), &parts.request, &reply));
    parts.money.minor = 12;
    parts.request.reference = "3";
    expect_rejected(
        RPCRT_ALREADY_EXISTS, "IDEMPOTENCY_KEY_REUSED",
        payment_authorize(paying_as(c, RED), &parts.request, &reply));
}

/* Spaces in a card number don't make it a different number. */
CONTRACT(blanks_in_the_number_make_no_other_call)
{
    struct test_card card = paying_card(c, 1000, "EUR");
    struct test_card spaced = card;
    struct paying_payment first;

    expect_done(paying_authorize(c, RED, paying_key(c, "a"), &card, 5, "EUR"));
    first = c->payment;
    (void)snprintf(spaced.number, sizeof(spaced.number), "%.8s %.8s",
                   card.number, card.number + 8);
    expect_done(
        paying_authorize(c, RED, paying_key(c, "a"), &spaced, 5, "EUR"));
    paying_expect_same(c, &first);
}

CONTRACT(a_key_of_another_method_is_refused)
{
    struct scene scene;
    size_t i;
    size_t j;

    scene_make(c, &scene);
    for (i = 0; i < N_CHANGES; i++) {
        const char *key = paying_key(c, "%s", changes[i].method);

        expect_done(changes[i].fn(c, &scene, key));
        for (j = 0; j < N_CHANGES; j++) {
            if (i != j && changes[i].who == changes[j].who) {
                expect_rejected(RPCRT_ALREADY_EXISTS, "IDEMPOTENCY_KEY_REUSED",
                                changes[j].fn(c, &scene, key));
            }
        }
    }
}

CONTRACT(what_was_answered_is_there_after_a_crash)
{
    struct test_card card = paying_card(c, 1000, "EUR");
    struct paying_payment held;
    int64_t earned;

    expect_done(
        paying_authorize(c, RED, paying_key(c, "a"), &card, 300, "EUR"));
    expect_done(paying_capture(c, RED, paying_key(c, "b"), c->payment.id, 200));
    expect_done(
        paying_authorize(c, RED, paying_key(c, "c"), &card, 100, "EUR"));
    held = c->payment;
    earned = paying_earned(c, RED, "EUR");
    rule_restart();
    paying_connect(c);
    paying_expect_balance(c, &card, 800, 100);
    expect_eq(paying_earned(c, RED, "EUR"), earned);
    expect_done(
        paying_authorize(c, RED, paying_key(c, "c"), &card, 100, "EUR"));
    paying_expect_same(c, &held);
    expect_done(paying_capture(c, RED, paying_key(c, "d"), held.id, 0));
    paying_expect_balance(c, &card, 700, 0);
}

CONTRACT(merchants_may_use_the_same_key)
{
    struct test_card card = paying_card(c, 1000, "EUR");
    const char *id;

    expect_done(paying_authorize(c, RED, paying_key(c, "a"), &card, 5, "EUR"));
    id = c->payment.id;
    expect_done(paying_authorize(c, BLUE, paying_key(c, "a"), &card, 7, "EUR"));
    expect_other_text(c->payment.id, id);
    expect_eq(c->payment.amount, 7);
    expect_eq(paying_balance(c, &card).held, 12);
}

CONTRACT(a_repeat_tells_the_payment_as_it_is_by_then)
{
    struct scene scene;
    const char *id;

    scene_make(c, &scene);
    expect_done(authorize(c, &scene, paying_key(c, "a")));
    id = c->payment.id;
    expect_done(paying_capture(c, RED, paying_key(c, "b"), id, 0));
    expect_done(authorize(c, &scene, paying_key(c, "a")));
    expect_state(CAPTURED);
    expect_text(c->payment.id, id);
    expect_done(paying_refund(c, RED, paying_key(c, "c"), id, 0));
    expect_done(paying_capture(c, RED, paying_key(c, "b"), id, 0));
    expect_state(REFUNDED);
    expect_done(paying_refund(c, RED, paying_key(c, "c"), id, 0));
    expect_eq(c->payment.refunded_minor, 7);
}

/* -- keys ------------------------------------------------------------------ */

CONTRACT(keys_are_1_to_64_printable_ascii_characters)
{
    static const char *const wrong[] = {"",      "a\n",         "\x7f",
                                        "a\tb",  "caf\xc3\xa9", "\x01",
                                        "a\x1f", "\xe2\x98\x83"};
    struct scene scene;
    char longest[66];
    size_t i;
    size_t j;

    scene_make(c, &scene);
    memset(longest, 'k', sizeof(longest) - 1);
    longest[65] = '\0';
    for (i = 0; i < N_CHANGES; i++) {
        for (j = 0; j < sizeof(wrong) / sizeof(wrong[0]); j++) {
            expect_rejected(RPCRT_INVALID_ARGUMENT, "IDEMPOTENCY_KEY_INVALID",
                            changes[i].fn(c, &scene, wrong[j]));
        }
        expect_rejected(RPCRT_INVALID_ARGUMENT, "IDEMPOTENCY_KEY_INVALID",
                        changes[i].fn(c, &scene, longest));
    }
    expect_rejected(RPCRT_INVALID_ARGUMENT, "IDEMPOTENCY_KEY_INVALID",
                    paying_void_key(c, RED, paying_key(c, "v"), longest));
    expect_eq(paying_balance(c, &scene.card).held, 300);
}

CONTRACT(keys_have_any_printable_character)
{
    struct test_card card = paying_card(c, 1000, "EUR");
    char key[65];
    int i;

    for (i = 0; i < 2; i++) {
        int j;

        (void)snprintf(key, sizeof(key), "%s", c->prefix);
        for (j = (int)strlen(key); j < 64; j++) {
            key[j] = (char)(' ' + i * 47 + (j - 16));
        }
        key[64] = '\0';
        expect_done(paying_authorize(c, RED, key, &card, 5, "EUR"));
        expect_text(c->payment.authorize_key, key);
        expect_done(paying_authorize(c, RED, key, &card, 5, "EUR"));
    }
    expect_eq(paying_balance(c, &card).held, 10);
}

CONTRACT(a_reference_has_up_to_64_characters)
{
    struct paying_request parts;
    const Payment__V1__AuthorizeReply *reply;
    struct test_card card = paying_card(c, 1000, "EUR");
    char reference[64 * 2 + 2] = "";
    int i;

    paying_request_init(&parts, paying_key(c, "a"), &card, 5);
    parts.request.reference = reference;
    for (i = 0; i < 64; i++) {
        memcpy(reference + 2 * i, "\xc3\xa9", 2);
    }
    reference[2 * i] = 'x';
    expect_call(RPCRT_INVALID_ARGUMENT,
                payment_authorize(paying_as(c, RED), &parts.request, &reply));
    parts.request.reference = "order\n7";
    expect_call(RPCRT_INVALID_ARGUMENT,
                payment_authorize(paying_as(c, RED), &parts.request, &reply));
    parts.request.reference = reference;
    reference[64 * 2] = '\0';
    expect_done(payment_authorize(paying_as(c, RED), &parts.request, &reply));
    expect_text(reply->payment->reference, reference);
}
