/*
 * A use of a builder's macro takes a short cut from its second run on, and so does a list that
 * has room. These tests run each use more than once.
 */
#include "editions/shapes.pb-c.h"
#include "support/faulty_alloc.h"
#include "support/json.pb-c.h"
#include "support/sample.pb-c.h"
#include "support/sample2.pb-c.h"
#include "support/table.pb-c.h"

#include <criterion/criterion.h>
#include <pthread.h>
#include <rpcrt/build.h>
#include <rpcrt/rpcrt.h>

static struct rpcrt_builder *b;

static void
set_up(void)
{
    faulty_alloc_install();
    b = rpcrt_builder_new();
}

static void
tear_down(void)
{
    rpcrt_builder_free(b);
}

TestSuite(builder_cache, .init = set_up, .fini = tear_down, .timeout = 60);

static void
expect_mistake(const char *text)
{
    cr_assert_eq(rpcrt_builder_check(b), RPCRT_INTERNAL, "%s", text);
    cr_assert_str_eq(rpcrt_last_error(), text);
    rpcrt_builder_reset(b);
}

Test(builder_cache, sets_numbers_and_their_marks)
{
    for (int round = 0; round < 2; round++) {
        auto all = RPCRT_NEW(b, sample__v1__everything);
        auto reading = RPCRT_ADD(b, RPCRT_NEW(b, sample__v2__series), readings);
        auto message = RPCRT_NEW(b, shapes__explicit);

        RPCRT_SET(b, all, s32, -2);
        RPCRT_SET(b, all, i32, 4);
        RPCRT_SET(b, all, u64, UINT64_MAX - 1);
        RPCRT_SET(b, all, real, 0.5f);
        RPCRT_SET(b, all, precise, -0.25);
        RPCRT_SET(b, all, color, SAMPLE__V1__COLOR__COLOR_FAR);
        RPCRT_SET(b, all, flag, 4);
        RPCRT_SET(b, all, flag_choice, 0);
        RPCRT_SET(b, reading, value, 0);
        RPCRT_SET(b, reading, count, 0);
        RPCRT_SET(b, message, inner->count, 0);
        cr_assert(all->i32 == 4 && all->s32 == -2 && all->sf32 == 0);
        cr_assert(all->u64 == UINT64_MAX - 1 && all->flag == 1);
        cr_assert(all->real == 0.5f && all->precise == -0.25);
        cr_assert_eq(all->color, SAMPLE__V1__COLOR__COLOR_FAR);
        cr_assert_eq(all->choice_case,
                     SAMPLE__V1__EVERYTHING__CHOICE_FLAG_CHOICE);
        cr_assert_eq(all->base.descriptor, &sample__v1__everything__descriptor);
        cr_assert(reading->has_value == 1 && reading->count == 0);
        cr_assert(!reading->has_offset && !reading->has_weight);
        cr_assert(RPCRT_HAS(message, inner->count));
    }
}

Test(builder_cache, appends_numbers_of_each_size)
{
    auto series = RPCRT_NEW(b, sample__v2__series);

    for (int i = 0; i < 100; i++) {
        RPCRT_APPEND(b, series, steps, -i);
        RPCRT_APPEND(b, series, flags, i & 6);
        RPCRT_APPEND(b, series, totals, INT64_MAX - i);
        RPCRT_APPEND(b, series, weights, (float)i / 2);
    }
    cr_assert(series->n_steps == 100 && series->n_flags == 100);
    cr_assert(series->n_totals == 100 && series->n_weights == 100);
    for (int i = 0; i < 100; i++) {
        cr_assert_eq(series->steps[i], -i);
        cr_assert_eq(series->flags[i], (i & 6) != 0);
        cr_assert_eq(series->totals[i], INT64_MAX - i);
        cr_assert_eq(series->weights[i], (float)i / 2);
    }
}

static void
set_count(struct rpcrt_builder *with, Sample__V2__Old *old, int count)
{
    RPCRT_SET(with, old, count, count);
}

static void
append_loose(struct rpcrt_builder *with, Sample__V2__Old *old, int number)
{
    RPCRT_APPEND(with, old, loose, number);
}

Test(builder_cache, still_checks_the_builder_and_the_message)
{
    Sample__V2__Old old = SAMPLE__V2__OLD__INIT;
    Sample__V2__Old zeroed = {};
    Sample__V1__Empty other = SAMPLE__V1__EMPTY__INIT;

    for (int round = 0; round < 2; round++) {
        set_count(b, &zeroed, 2);
        expect_mistake(
            "can't build count: the message is NULL or not initialized");
        set_count(b, nullptr, 2);
        expect_mistake(
            "can't build count: the message is NULL or not initialized");
        set_count(b, (void *)&other, 2);
        expect_mistake(
            "can't build count: not a field, or its .proto has CODE_SIZE");
        set_count(b, &old, 1);
    }
    append_loose(b, &old, 1);
    set_count(nullptr, &old, 2);
    append_loose(nullptr, &old, 2);
    rpcrt_builder_fail(b, RPCRT_ABORTED, "enough");
    set_count(b, &old, 2);
    append_loose(b, &old, 2);
    cr_assert(old.count == 1 && old.n_loose == 1 && zeroed.count == 0);
}

Test(builder_cache, remembers_no_mistake_as_a_field)
{
    for (int round = 0; round < 2; round++) {
        Sample__V2__Old old = SAMPLE__V2__OLD__INIT;

        RPCRT_SET(b, &old, has_count, 1);
        expect_mistake(
            "can't build has_count: not a field, or its .proto has CODE_SIZE");
        RPCRT_SET(b, &old, blob.len, 1);
        expect_mistake("can't build blob.len: a field can't contain [ or .");
        cr_assert(!old.has_count && old.blob.len == 0);
    }
}

Test(builder_cache, refuses_a_path_through_a_list_and_bytes_without_data)
{
    const ProtobufCBinaryData missing = {.len = 1};

    for (int round = 0; round < 2; round++) {
        Sample__V1__Everything all = SAMPLE__V1__EVERYTHING__INIT;

        RPCRT_SET(b, &all, blobs->len, 1);
        expect_mistake("can't build blobs->len: wrong macro for this field");
        RPCRT_SET(b, &all, data, missing);
        expect_mistake("can't build data: the value is NULL");
        cr_assert(all.n_blobs == 0 && all.data.len == 0);
    }
}

static void
put_number(Sample__Json__Maps *maps)
{
    RPCRT_PUT(b, maps, i32, 1, 2);
}

/* The table's list is at the map's offset, but its rows have no keys. */
Test(builder_cache, puts_no_entry_into_a_list_of_another_type)
{
    Table__Table table = TABLE__TABLE__INIT;

    for (int round = 0; round < 2; round++) {
        put_number((void *)&table);
        expect_mistake("can't build i32: wrong macro for this field");
        cr_assert_eq(table.n_rows, 0);
        put_number(RPCRT_NEW(b, sample__json__maps));
    }
}

static void
set_secret(Sample__V1__Everything *all)
{
    RPCRT_SET(b, all, inner->secret->hint, "hint");
}

Test(builder_cache, still_checks_a_path)
{
    Sample__V1__Everything all = SAMPLE__V1__EVERYTHING__INIT;
    Sample__V1__Inner zeroed = {};

    set_secret(&all);
    all.inner = &zeroed;
    set_secret(&all);
    expect_mistake("can't build inner->secret->hint: the message is NULL or "
                   "not initialized");
}

/* Both types have `inner`, at different places, but only one has the rest of the path. */
Test(builder_cache, is_not_spoiled_by_a_message_of_the_wrong_type)
{
    Sample__V1__Everything all = SAMPLE__V1__EVERYTHING__INIT;
    Shapes__Explicit other = SHAPES__EXPLICIT__INIT;

    set_secret(&all);
    set_secret((void *)&other);
    expect_mistake("can't build inner->secret->hint: not a field, or its "
                   ".proto has CODE_SIZE");
    all.inner = nullptr;
    set_secret(&all);
    cr_assert_str_eq(RPCRT_GET(&all, inner->secret->hint), "hint");
}

Test(builder_cache, leaves_the_array_of_an_emptied_list_alone)
{
    Sample__V2__Old old = SAMPLE__V2__OLD__INIT;
    Sample__V2__Old before;

    append_loose(b, &old, 1);
    append_loose(b, &old, 2);
    before = old;
    old.n_loose = 0;
    append_loose(b, &old, 3);
    cr_assert(old.n_loose == 1 && old.loose[0] == 3);
    cr_assert(before.loose[0] == 1 && before.loose[1] == 2);
}

/* Some of the copies get the original's place among the rooms. */
Test(builder_cache, gives_a_shallow_copy_no_share_of_the_room)
{
    Sample__V2__Old twins[64];
    Sample__V2__Old pair[2];

    for (size_t i = 0; i < 64; i++) {
        Sample__V2__Old *old = &pair[i % 2];

        sample__v2__old__init(old);
        for (int n = 0; n < 40; n++) {
            append_loose(b, old, n);
        }
        twins[i] = *old;
        append_loose(b, &twins[i], -1);
        append_loose(b, old, -2);
        cr_assert(twins[i].loose[40] == -1 && old->loose[40] == -2);
    }
}

Test(builder_cache, moves_lists_that_take_turns_rarely)
{
    Sample__V2__Old olds[50];
    unsigned n_moves = 0;

    for (size_t i = 0; i < 50; i++) {
        sample__v2__old__init(&olds[i]);
    }
    for (int n = 0; n < 50 * 1024; n++) {
        const int32_t *before = olds[n % 50].loose;

        append_loose(b, &olds[n % 50], n);
        n_moves += olds[n % 50].loose != before;
    }
    for (int n = 0; n < 50 * 1024; n++) {
        cr_assert_eq(olds[n % 50].loose[n / 50], n);
    }
    cr_assert_leq(n_moves, 50 * 12);
}

Test(builder_cache, keeps_a_long_list_in_place_when_others_take_its_room)
{
    Sample__V2__Old old = SAMPLE__V2__OLD__INIT;
    const int32_t *before;

    for (int n = 0; n < 1000; n++) {
        append_loose(b, &old, n);
    }
    before = old.loose;
    for (int n = 0; n < 200; n++) {
        append_loose(b, RPCRT_NEW(b, sample__v2__old), n);
        (void)rpcrt_builder_format(b, "%*s", n, ""); /* varies the addresses */
    }
    append_loose(b, &old, 1000);
    cr_assert(old.loose == before && old.loose[1000] == 1000);
}

Test(builder_cache, keeps_a_list_whole_if_memory_runs_out)
{
    Sample__V2__Old old = SAMPLE__V2__OLD__INIT;
    int n = 0;

    faulty_alloc_fail_from(0);
    append_loose(b, &old, 0);
    cr_assert_eq(rpcrt_builder_check(b), RPCRT_RESOURCE_EXHAUSTED);
    cr_assert(old.n_loose == 0 && old.loose == nullptr);
    rpcrt_builder_reset(b);
    faulty_alloc_fail_from(2);
    while (rpcrt_builder_check(b) == RPCRT_OK) {
        append_loose(b, &old, n++);
    }
    cr_assert_eq(old.n_loose, (size_t)n - 1);
    cr_assert_eq(old.loose[n - 2], n - 2);
}

Test(builder_cache, keeps_a_oneof_and_a_map_whole_if_memory_runs_out)
{
    Sample__V1__Everything all = SAMPLE__V1__EVERYTHING__INIT;
    Sample__Json__Maps maps = SAMPLE__JSON__MAPS__INIT;

    RPCRT_SET(b, &all, number_choice, 7);
    faulty_alloc_fail_from(0);
    RPCRT_SET(b, &all, node_choice->leaf, 1);
    cr_assert_eq(rpcrt_builder_check(b), RPCRT_RESOURCE_EXHAUSTED);
    cr_assert_eq(RPCRT_GET(&all, number_choice), 7);
    rpcrt_builder_reset(b);
    put_number(&maps);
    cr_assert_eq(rpcrt_builder_check(b), RPCRT_RESOURCE_EXHAUSTED);
    cr_assert_eq(maps.n_i32, 0);
}

static pthread_barrier_t start;

/* Returns NULL if a message is wrong. */
static void *
race(void *arg)
{
    struct rpcrt_builder *own = arg;
    bool is_right = true;

    (void)pthread_barrier_wait(&start);
    for (int i = 0; i < 100; i++) {
        auto all = RPCRT_NEW(own, sample__v1__everything);

        RPCRT_SET(own, all, number_choice, i);
        RPCRT_SET(own, all, node->other->leaf, i);
        RPCRT_SET(own, RPCRT_PUT_NEW(own, all, by_name, "key"), value, i);
        is_right &= RPCRT_GET(all, number_choice) == i &&
                    RPCRT_GET(all, node->other->leaf) == i &&
                    all->by_name[0]->value->value == i;
    }
    return is_right ? own : nullptr;
}

Test(builder_cache, is_filled_by_several_threads_at_once)
{
    pthread_t threads[4];

    cr_assert_eq(pthread_barrier_init(&start, nullptr, 4), 0);
    for (size_t i = 0; i < 4; i++) {
        cr_assert_eq(
            pthread_create(&threads[i], nullptr, race, rpcrt_builder_new()), 0);
    }
    for (size_t i = 0; i < 4; i++) {
        void *own;

        cr_assert_eq(pthread_join(threads[i], &own), 0);
        cr_assert_eq(rpcrt_builder_check(own), RPCRT_OK);
        rpcrt_builder_free(own);
    }
    cr_assert_eq(pthread_barrier_destroy(&start), 0);
}
