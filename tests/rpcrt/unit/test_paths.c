/*
 * RPCRT_GET and RPCRT_HAS, and clearing with RPCRT_SET. tests/codegen/builder.sh tests
 * what must not compile, C++, and CODE_SIZE.
 */
#include "editions/shapes.pb-c.h"
#include "support/json.pb-c.h"
#include "support/sample.pb-c.h"
#include "support/sample2.pb-c.h"

#include <criterion/criterion.h>
#include <criterion/redirect.h>
#include <rpcrt/build.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <string.h>

static struct rpcrt_builder *b;

static void
set_up(void)
{
    b = rpcrt_builder_new();
}

static void
tear_down(void)
{
    rpcrt_builder_free(b);
}

TestSuite(paths, .init = set_up, .fini = tear_down, .timeout = 60);

/* One use of the macro serves every message, from its cache. */
static const char *
label_of(const Sample__V1__Everything *all)
{
    return RPCRT_GET(all, node_choice->other->label);
}

Test(paths, another_member_of_a_oneof_reads_as_the_default)
{
    RPCRT_AUTO all = RPCRT_NEW(b, sample__v1__everything);

    cr_assert_str_eq(label_of(NULL), "");
    cr_assert_str_eq(label_of(all), "");
    RPCRT_SET(b, all, number_choice, 7);
    cr_assert_str_eq(label_of(all), "");
    cr_assert_str_eq(RPCRT_GET(all, name_choice), "");
    cr_assert_null(RPCRT_GET(all, inner_choice));
    cr_assert_eq(RPCRT_GET(all, data_choice).len, 0);
    cr_assert_not(RPCRT_GET(all, flag_choice));
    cr_assert_eq(RPCRT_GET(all, number_choice), 7);
    RPCRT_SET(b, all, node_choice->leaf, 7);
    cr_assert_str_eq(label_of(all), "");
    RPCRT_SET(b, all, node_choice->other->label, "found");
    cr_assert_str_eq(label_of(all), "found");
    cr_assert_eq(RPCRT_GET(all, node_choice->leaf), 0);
    cr_assert_not(RPCRT_HAS(all, node_choice->leaf));
}

Test(paths, counts_and_cases_are_zero_in_a_missing_message)
{
    RPCRT_AUTO all = RPCRT_NEW(b, sample__v1__everything);

    for (int is_set = 0; is_set < 2; is_set++) {
        cr_assert_eq(RPCRT_GET(all, node->n_children), (size_t)is_set);
        cr_assert_eq(RPCRT_GET(all, node->children) != NULL, is_set);
        cr_assert_eq(RPCRT_HAS(all, node->children), is_set);
        cr_assert_eq(RPCRT_HAS(all, node->which_case), is_set);
        cr_assert_eq(RPCRT_GET(all, node->which_case),
                     is_set ? SAMPLE__V1__NODE__WHICH_LEAF
                            : SAMPLE__V1__NODE__WHICH__NOT_SET);
        RPCRT_ADD(b, all, node->children);
        RPCRT_SET(b, all, node->leaf, 0);
    }
    cr_assert_not(RPCRT_HAS(all, choice_case));
    cr_assert_not(RPCRT_HAS(all, n_numbers));
}

Test(paths, zero_is_set_only_in_a_field_with_presence)
{
    RPCRT_AUTO all = RPCRT_NEW(b, sample__v1__everything);

    RPCRT_SET(b, all, inner->value, 0);
    RPCRT_SET(b, all, number_choice, 0);
    cr_assert(RPCRT_HAS(all, inner) && RPCRT_HAS(all, number_choice));
    cr_assert_not(RPCRT_HAS(all, inner->value));
    cr_assert_not(RPCRT_HAS(all, inner->secret));
    all->name = NULL;
    cr_assert_str_eq(RPCRT_GET(all, name), "");
}

Test(paths, null_string_in_a_oneof_or_required_field_reads_as_empty)
{
    Sample__V1__Everything all = SAMPLE__V1__EVERYTHING__INIT;
    Sample__V2__Old old = SAMPLE__V2__OLD__INIT;

    all.choice_case = SAMPLE__V1__EVERYTHING__CHOICE_NAME_CHOICE;
    all.name_choice = NULL;
    cr_assert_str_eq(RPCRT_GET(&all, name_choice), "");
    cr_assert_str_eq(RPCRT_GET(&old, id), "");
}

Test(paths, reach_a_field_that_is_named_like_a_keyword)
{
    RPCRT_AUTO all = RPCRT_NEW(b, sample__json__all);

    RPCRT_SET(b, all, names->delete_, 7);
    cr_assert_eq(rpcrt_builder_check(b), RPCRT_OK, "%s", rpcrt_last_error());
    cr_assert_eq(all->names->delete_, 7);
    cr_assert_eq(RPCRT_GET(all, names->delete_), 7);
}

Test(paths, proto2_gives_declared_defaults)
{
    RPCRT_AUTO box = RPCRT_NEW(b, sample__v2__gearbox);

    cr_assert_eq(RPCRT_GET(box, spare->old->count), 7);
    cr_assert_str_eq(RPCRT_GET(box, spare->old->note), "none");
    cr_assert_eq(RPCRT_GET(box, spare->plate).len, 2);
    cr_assert_eq(RPCRT_GET(box, spare->gear), SAMPLE__V2__GEAR__GEAR_THIRD);
    cr_assert_eq(RPCRT_GET(box, spare->locked), SAMPLE__V2__GEAR__GEAR_FIRST);
    RPCRT_SET(b, box, ratio, 0);
    cr_assert_eq(RPCRT_GET(box, ratio), 0);
    cr_assert_eq(RPCRT_GET(box, fixed), SAMPLE__V2__GEAR__GEAR_THIRD);
    cr_assert_str_eq(RPCRT_GET(box, maker), "unknown");
    RPCRT_SET(b, box, old->count, 0);
    cr_assert(RPCRT_HAS(box, old->count) && RPCRT_GET(box, old->count) == 0);
    box->old->has_count = false;
    cr_assert(!RPCRT_HAS(box, old->count) && RPCRT_GET(box, old->count) == 7);
}

Test(paths, required_enum_still_must_be_sent)
{
    cr_assert_null(sample__v2__gearbox__unpack(NULL, 0, (const uint8_t *)""));
}

Test(paths, editions_give_defaults_and_assigned_values)
{
    Shapes__Defaults defaults = SHAPES__DEFAULTS__INIT;
    RPCRT_AUTO message = RPCRT_NEW(b, shapes__explicit);

    cr_assert_eq(RPCRT_GET(&defaults, size), SHAPES__SIZE__SIZE_MEDIUM);
    cr_assert_str_eq(RPCRT_GET(&defaults, text), "seven");
    cr_assert_not(RPCRT_HAS(&defaults, count));
    defaults.count = 8;
    cr_assert(RPCRT_HAS(&defaults, count) && RPCRT_GET(&defaults, count) == 8);
    cr_assert_str_eq(RPCRT_GET(message, optional_inner->text), "");
    RPCRT_SET(b, message, inner->count, 0);
    cr_assert(RPCRT_HAS(message, inner->count));
    message->optional_inner = message->inner;
    cr_assert(RPCRT_HAS(message, optional_inner->count));
    RPCRT_SET(b, message, optional_inner, NULL);
    cr_assert_not(RPCRT_HAS(message, optional_inner));
}

Test(paths, path_through_a_list_of_bytes_is_reported_once,
     .init = cr_redirect_stderr)
{
    const Sample__V1__Everything all = SAMPLE__V1__EVERYTHING__INIT;

    for (int i = 0; i < 2; i++) {
        cr_assert_eq(RPCRT_GET(&all, blobs->len), 0);
    }
    cr_assert_eq(fflush(stderr), 0);
    cr_assert_stderr_eq_str(
        "rpcrt: can't read blobs->len: the path leads through no message\n");
}

Test(paths, null_clears_a_message_but_no_other_member)
{
    RPCRT_AUTO from = RPCRT_NEW(b, sample__v1__everything);
    RPCRT_AUTO to = RPCRT_NEW(b, sample__v1__everything);

    RPCRT_SET(b, to, inner->value, 1);
    RPCRT_SET(b, to, inner, from->inner);
    cr_assert_null(to->inner);
    RPCRT_SET(b, to, node_choice->label, "stays");
    RPCRT_SET_REF(b, to, inner_choice, RPCRT_GET(from, inner_choice));
    cr_assert_str_eq(RPCRT_GET(to, node_choice->label), "stays");
    RPCRT_SET(b, to, inner_choice->secret, NULL);
    RPCRT_SET(b, to, node->left, NULL);
    cr_assert(RPCRT_HAS(to, node_choice) && !RPCRT_HAS(to, node));
    RPCRT_SET(b, to, node_choice->left->leaf, 1);
    RPCRT_SET(b, to, node_choice->left, NULL);
    cr_assert_not(RPCRT_HAS(to, node_choice->left));
    RPCRT_SET(b, to, node_choice, NULL);
    cr_assert_eq(to->choice_case, SAMPLE__V1__EVERYTHING__CHOICE__NOT_SET);
    cr_assert_eq(rpcrt_builder_check(b), RPCRT_OK, "%s", rpcrt_last_error());
}

Test(paths, null_is_no_item_of_a_list_or_map)
{
    RPCRT_AUTO all = RPCRT_NEW(b, sample__v1__everything);

    RPCRT_APPEND(b, all, inners, all->inner);
    cr_assert_eq(rpcrt_builder_check(b), RPCRT_INTERNAL);
    rpcrt_builder_reset(b);
    all = RPCRT_NEW(b, sample__v1__everything);
    RPCRT_PUT(b, all, by_name, "key", all->inner);
    cr_assert_eq(rpcrt_builder_check(b), RPCRT_INTERNAL);
}
