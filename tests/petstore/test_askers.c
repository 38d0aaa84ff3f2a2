/*
 * Who tries passwords: shares of the places where they are checked, and pauses after many
 * wrong ones.
 */
#include "petstore/login_limits.h"

#include <criterion/criterion.h>
#include <stdio.h>

#define PLACES 40u
#define SHARE (PLACES / 4 + 1)

/* How often somebody gets in. */
static unsigned
enter_all(struct shop_limiter *askers, const char *name, const char *address)
{
    struct shop_login_key asker = shop_login_key_make(askers, name, address);
    unsigned n = 0;

    while (shop_limiter_enter(askers, &asker)) {
        n++;
    }
    return n;
}

Test(askers, no_name_and_no_address_takes_more_than_its_share)
{
    struct shop_limiter *askers = shop_limiter_new(PLACES);
    struct shop_login_key bob;

    cr_expect_eq(enter_all(askers, "ann", ""), SHARE);
    cr_expect_eq(enter_all(askers, "ann", "10.0.0.7"), 0);
    cr_expect_eq(enter_all(askers, "eve", "10.0.0.7"), SHARE);
    cr_expect_eq(enter_all(askers, "joe", "10.0.0.7"), 0);
    bob = shop_login_key_make(askers, "bob", "10.0.0.8");
    cr_assert(shop_limiter_enter(askers, &bob));
    shop_limiter_leave(askers, &bob);
    cr_assert(shop_limiter_enter(askers, &bob));
    shop_limiter_free(askers);
}

/* Behind a proxy that nobody has named all customers seem to be of one machine. */
Test(askers, without_an_address_are_not_taken_for_one)
{
    struct shop_limiter *askers = shop_limiter_new(PLACES);
    char name[] = "a";
    size_t i;

    for (i = 0; i < PLACES; i++) {
        struct shop_login_key asker = shop_login_key_make(askers, name, "");

        cr_assert(shop_limiter_enter(askers, &asker), "%zu", i);
        name[0]++;
    }
    cr_expect_eq(enter_all(askers, "zoe", ""), 0);
    shop_limiter_free(askers);
}

/* Of one who comes now. */
static int64_t
pause_ms(const struct shop_limiter *askers, const struct shop_login_key *asker,
         int64_t now_ms)
{
    return shop_limiter_pause_ms(askers, asker, UINT64_MAX, now_ms);
}

Test(askers, many_wrong_passwords_slow_down_the_same_name_from_the_same_address)
{
    struct shop_limiter *askers = shop_limiter_new(PLACES);
    struct shop_login_key eve = shop_login_key_make(askers, "bob", "10.0.0.7");
    struct shop_login_key bob = shop_login_key_make(askers, "bob", "10.0.0.8");
    struct shop_login_key ann = shop_login_key_make(askers, "ann", "10.0.0.7");
    int64_t now_ms = 1000;
    unsigned i;

    for (i = 0; i < SHOP_WRONG_FREE; i++) {
        cr_assert_eq(pause_ms(askers, &eve, now_ms), 0);
        shop_limiter_note(askers, &eve, false, now_ms);
    }
    cr_expect_gt(pause_ms(askers, &eve, now_ms), 0);
    cr_expect_eq(pause_ms(askers, &bob, now_ms), 0);
    cr_expect_eq(pause_ms(askers, &ann, now_ms), 0);
    for (i = 0; i < 10; i++) {
        now_ms += pause_ms(askers, &eve, now_ms);
        cr_assert_eq(pause_ms(askers, &eve, now_ms), 0);
        shop_limiter_note(askers, &eve, false, now_ms);
    }
    cr_expect_eq(pause_ms(askers, &eve, now_ms), SHOP_PAUSE_MS_MAX);
    shop_limiter_note(askers, &eve, true, now_ms);
    cr_expect_eq(pause_ms(askers, &eve, now_ms), 0);
    shop_limiter_free(askers);
}

/* Behind a proxy that nobody has named an owner shares the line with whoever guesses. */
Test(askers, have_their_turn_one_after_the_other)
{
    struct shop_limiter *askers = shop_limiter_new(PLACES);
    struct shop_login_key bob = shop_login_key_make(askers, "bob", "");
    uint64_t eve_s;
    uint64_t bob_s;
    uint64_t more;
    int64_t now_ms = 1000;
    unsigned n = 2;

    for (unsigned i = 0; i < SHOP_WRONG_FREE + 10; i++) {
        shop_limiter_note(askers, &bob, false, now_ms);
    }
    cr_assert(shop_limiter_enqueue(askers, &bob, &eve_s));
    cr_assert(shop_limiter_enqueue(askers, &bob, &bob_s));
    while (shop_limiter_enqueue(askers, &bob, &more)) {
        n++;
    }
    cr_expect_lt(n, PLACES / 4);
    now_ms += SHOP_PAUSE_MS_MAX;
    cr_expect_eq(shop_limiter_pause_ms(askers, &bob, eve_s, now_ms), 0);
    cr_expect_eq(shop_limiter_pause_ms(askers, &bob, bob_s, now_ms),
                 SHOP_PAUSE_MS_MAX);
    shop_limiter_dequeue(askers, eve_s);
    shop_limiter_begin(askers, &bob, now_ms);
    /* Whoever comes now is behind him. */
    cr_assert(shop_limiter_enqueue(askers, &bob, &more));
    now_ms += SHOP_PAUSE_MS_MAX;
    cr_expect_eq(shop_limiter_pause_ms(askers, &bob, bob_s, now_ms), 0);
    cr_expect_gt(shop_limiter_pause_ms(askers, &bob, more, now_ms), 0);
    shop_limiter_free(askers);
}

/* A pause starts when a password's check does, and wrong ones are forgotten after 15 minutes. */
Test(askers, share_no_pause_and_are_forgotten)
{
    struct shop_limiter *askers = shop_limiter_new(PLACES);
    struct shop_login_key eve = shop_login_key_make(askers, "bob", "10.0.0.7");
    int64_t now_ms = 1000;

    for (unsigned i = 0; i < SHOP_WRONG_FREE + 10; i++) {
        shop_limiter_note(askers, &eve, false, now_ms);
    }
    now_ms += SHOP_PAUSE_MS_MAX;
    shop_limiter_begin(askers, &eve, now_ms);
    cr_expect_eq(pause_ms(askers, &eve, now_ms), SHOP_PAUSE_MS_MAX);
    now_ms += 15 * 60000 + 1;
    shop_limiter_begin(askers, &eve, now_ms);
    shop_limiter_note(askers, &eve, false, now_ms);
    cr_expect_eq(pause_ms(askers, &eve, now_ms), 0);
    shop_limiter_free(askers);
}

/* Wrong passwords are counted in all 1,024 entries of the table. */
Test(askers, are_remembered_in_the_whole_table)
{
    static struct shop_login_key keys[8192];
    struct shop_limiter *askers = shop_limiter_new(PLACES);
    unsigned n_remembered = 0;
    char name[16];

    for (unsigned i = 0; i < 8192; i++) {
        (void)snprintf(name, sizeof name, "user-%u", i);
        keys[i] = shop_login_key_make(askers, name, "");
        for (unsigned j = 0; j < SHOP_WRONG_FREE; j++) {
            shop_limiter_note(askers, &keys[i], false, 1000);
        }
    }
    for (unsigned i = 0; i < 8192; i++) {
        n_remembered += pause_ms(askers, &keys[i], 1000) > 0;
    }
    cr_expect_gt(n_remembered, 1000);
    shop_limiter_free(askers);
}
