/*
 * Updates without a field mask, and with an empty one.
 */
#include "support/faulty_alloc.h"
#include "support/json.rpc.h"
#include "support/sample2.pb-c.h"
#include "wire/protobuf/mask.h"

#include <criterion/criterion.h>
#include <rpcrt/json.h>
#include <rpcrt/rpcrt.h>
#include <rpcrt/well_known.h>
#include <string.h>

static const Google__Protobuf__FieldMask empty =
    GOOGLE__PROTOBUF__FIELD_MASK__INIT;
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

TestSuite(mask_merge, .init = set_up, .fini = tear_down, .timeout = 60);

/* Parse a sample.json.All, with ' for ", into the builder's memory. */
static Sample__Json__All *
parse(const char *json)
{
    char *text = rpcrt_builder_format(b, "%s", json);
    RPCRT_AUTO holder = RPCRT_NEW(b, sample__json__all);
    struct rpcrt_json_error error;
    ProtobufCMessage *all;

    for (char *at = text; (at = strchr(at, '\'')) != NULL;) {
        *at = '"';
    }
    cr_assert_eq(rpcrt_json_parse(text, strlen(text),
                                  &sample__json__all__descriptor,
                                  &support_json_proto, NULL, &all, &error),
                 RPCRT_OK, "%s", error.text);
    RPCRT_APPEND(b, holder, more, (Sample__Json__All *)all);
    protobuf_c_message_free_unpacked(all, NULL);
    return holder->more[0];
}

/* Check the result without a mask, and that an empty mask is OK only if that is `to`. */
static void
expect(const char *from, const char *to, const char *wanted)
{
    const Sample__Json__All *stored = parse(to);
    Sample__Json__All all = *stored;

    cr_expect_eq(rpcrt_mask_apply(b, &empty, &parse(from)->base, &all.base),
                 strcmp(to, wanted) == 0 ? RPCRT_OK : RPCRT_INVALID_ARGUMENT,
                 "%s", from);
    cr_expect(rpcrt_equal(&all.base, &parse(to)->base), "%s", from);
    cr_expect_eq(rpcrt_mask_apply(b, NULL, &parse(from)->base, &all.base),
                 RPCRT_OK);
    cr_expect(rpcrt_equal(&all.base, &parse(wanted)->base), "%s", from);
    /* A program may merge into a shallow copy of its defaults. */
    cr_expect(rpcrt_equal(&stored->base, &parse(to)->base), "%s", from);
}

static void
expect_replaced(const char *from, const char *to)
{
    expect(from, to, from);
}

static void
expect_kept(const char *from, const char *to)
{
    expect(from, to, to);
}

/* clang-format off */

Test(mask_merge, keeps_the_other_fields_at_any_depth)
{
    expect("{'presence':{'count':0,'names':{'delete':2}}}",
           "{'presence':{'count':1,'text':'a','names':{'delete':1,'mixedCase':1}},'names':{}}",
           "{'presence':{'count':0,'text':'a','names':{'delete':2,'mixedCase':1}},'names':{}}");
    expect_kept("{}", "{'names':{'delete':1}}");
    expect_kept("{'names':{}}", "{'names':{'delete':1}}");
    expect_kept("{'names':{'delete':1}}", "{'names':{'delete':1,'mixedCase':1}}");
    expect_replaced("{'names':{}}", "{}");
}

Test(mask_merge, merges_maps_by_key)
{
    expect("{'maps':{'i32':{'10':5,'-1':0,'2':5},'sizes':{'aB':5,'`':5},'flags':{'true':true}}}",
           "{'maps':{'i32':{'-1':1,'3':1},'sizes':{'a_b':1,'`':1},'s64':{'1':'a'}}}",
           "{'maps':{'i32':{'10':5,'-1':0,'2':5,'3':1},'sizes':{'aB':5,'a_b':1,'`':5},"
           "'flags':{'true':true},'s64':{'1':'a'}}}");
    expect("{'maps':{'maps':{'1':{'i32':{'2':5}},'2':{},'3':{}}}}",
           "{'maps':{'maps':{'1':{'i32':{'1':1}},'2':{'i32':{'1':1}}}}}",
           "{'maps':{'maps':{'1':{'i32':{'1':1,'2':5}},'2':{'i32':{'1':1}},'3':{}}}}");
    expect_kept("{'maps':{'i32':{'2':2,'1':1}}}", "{'maps':{'i32':{'1':1,'2':2,'3':3}}}");
}

Test(mask_merge, replaces_lists_and_well_known_types)
{
    expect_replaced("{'more':[{'names':{}}]}", "{'more':[{'maps':{}},{}]}");
    expect_replaced("{'maps':{'notAMap':[{'key':'a'}]}}", "{'maps':{'notAMap':[{'key':'b'}]}}");
    expect_replaced("{'known':{'duration':'5s'}}", "{'known':{'duration':'3.5s'}}");
    expect_replaced("{'known':{'flag':false}}", "{'known':{'flag':true}}");
    expect_replaced("{'known':{'object':{'a':1}}}", "{'known':{'object':{'b':1}}}");
    expect_replaced("{'maps':{'times':{'a':'2030-01-01T00:00:00Z'}}}",
                    "{'maps':{'times':{'a':'2020-01-01T00:00:00.5Z'}}}");
    expect_kept("{'known':{'duration':'5s'},'more':[{}]}", "{'known':{'duration':'5s','i32':1},'more':[{}]}");
}

Test(mask_merge, merges_only_into_the_same_member_of_a_oneof)
{
    expect_replaced("{'everything':{'nodeChoice':{'label':'a'}}}", "{'everything':{'nameChoice':'b'}}");
    expect("{'everything':{'nodeChoice':{'label':'a'}}}", "{'everything':{'nodeChoice':{'left':{}}}}",
           "{'everything':{'nodeChoice':{'label':'a','left':{}}}}");
}

/* clang-format on */

Test(mask_merge, takes_the_last_entry_of_a_key)
{
    Sample__Json__All *from = parse("{'maps':{'i32':{'1':1,'2':2}}}");
    Sample__Json__All *to = parse("{'maps':{'i32':{'1':3,'2':4}}}");

    from->maps->i32[1]->key = to->maps->i32[1]->key = 1;
    cr_assert_eq(rpcrt_mask_apply(b, NULL, &from->base, &to->base), RPCRT_OK);
    cr_assert_eq(to->maps->n_i32, 1);
    cr_assert_eq(to->maps->i32[0]->value, 2);
}

Test(mask_merge, fails_for_a_null_entry)
{
    Sample__Json__All *from = parse("{'maps':{'i32':{'1':1}}}");
    Sample__Json__All *to = parse("{'maps':{'i32':{'1':3}}}");

    from->maps->i32[0] = NULL;
    cr_assert_eq(rpcrt_mask_apply(b, NULL, &from->base, &to->base),
                 RPCRT_INTERNAL);
}

Test(mask_merge, changes_one_use_of_a_shared_message)
{
    Sample__Json__All *to = parse("{'names':{'mixedCase':1},'presence':{}}");

    RPCRT_SET_REF(b, to, presence->names, to->names);
    cr_assert_eq(rpcrt_mask_apply(b, NULL,
                                  &parse("{'names':{'mixedCase':2}}")->base,
                                  &to->base),
                 RPCRT_OK);
    cr_expect_eq(to->names->mixedcase, 2);
    cr_expect_eq(to->presence->names->mixedcase, 1);
}

Test(mask_merge, needs_no_required_field_in_its_target)
{
    RPCRT_AUTO from = RPCRT_NEW(b, sample__v2__gearbox);
    RPCRT_AUTO to = RPCRT_NEW(b, sample__v2__gearbox);

    RPCRT_SET(b, to, old->count, 1); /* without its id and its point */
    cr_expect_eq(rpcrt_mask_apply(b, &empty, &from->base, &to->base), RPCRT_OK);
    RPCRT_SET(b, from, old->id, "a");
    RPCRT_SET(b, from, old->point->x, 2);
    cr_expect_eq(rpcrt_mask_apply(b, &empty, &from->base, &to->base),
                 RPCRT_INVALID_ARGUMENT);
    cr_expect_str_eq(rpcrt_last_error(),
                     "field mask: it is empty, but the update has "
                     "changes; name them, or leave the mask out");
    cr_assert_eq(rpcrt_mask_apply(b, NULL, &from->base, &to->base), RPCRT_OK);
    cr_expect(to->old->count == 1 && to->old->point->x == 2);
}

Test(mask_merge, an_empty_mask_is_no_change_of_its_own_message)
{
    Sample__Json__Known *from = parse("{'known':{'mask':'','i32':1}}")->known;
    Sample__Json__Known *to = parse("{'known':{'i32':1}}")->known;

    cr_expect_eq(rpcrt_mask_apply(b, from->mask, &from->base, &to->base),
                 RPCRT_OK);
    cr_expect_null(to->mask);
    cr_expect_eq(rpcrt_mask_apply(b, &empty, &from->base, &to->base),
                 RPCRT_INVALID_ARGUMENT);
}

/* Apply an empty mask that has an unknown field, which any client can send. */
static enum rpcrt_code
apply_unknown(uint32_t number, ProtobufCWireType type, const char *data)
{
    ProtobufCMessageUnknownField field = {
        number, type, strlen(data),
        (uint8_t *)rpcrt_builder_format(b, "%s", data)};
    Google__Protobuf__FieldMask mask = empty;
    Sample__Json__All *to =
        parse("{'names':{'delete':1},'maps':{'sizes':{'aB':1}}}");
    Sample__Json__All before = *to;
    enum rpcrt_code code;

    mask.base.n_unknown_fields = 1;
    mask.base.unknown_fields = &field;
    code = rpcrt_mask_apply(b, &mask, &parse("{'presence':{},'maps':{}}")->base,
                            &to->base);
    cr_expect(rpcrt_equal(&to->base, &before.base) && to->names->delete_ == 1);
    return code;
}

Test(mask_merge, an_empty_mask_of_a_route_compares_the_paths_of_the_body)
{
    static const char *const wrong[] = {"\7\n\5names", "\3\n\1*", "\3\n\1x",
                                        "\2\n\5", "\20\n\16maps.sizes.a_b"};
    const ProtobufCWireType bytes = PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED;
    const char *same = "\7\n\5known";

    cr_expect_eq(apply_unknown(RPCRT__MASK_BODY_PATHS, bytes, same), RPCRT_OK);
    cr_expect_eq(apply_unknown(2, bytes, same), RPCRT_INVALID_ARGUMENT);
    cr_expect_eq(apply_unknown(RPCRT__MASK_BODY_PATHS,
                               PROTOBUF_C_WIRE_TYPE_VARINT, "\1"),
                 RPCRT_INVALID_ARGUMENT);
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        cr_expect_eq(apply_unknown(RPCRT__MASK_BODY_PATHS, bytes, wrong[i]),
                     RPCRT_INVALID_ARGUMENT, "%zu", i);
    }
}

/* Without the body's paths, a `false` in it would look like no change. */
Test(mask_merge, an_empty_mask_fails_without_memory_for_the_paths_of_the_body)
{
    enum { N_PATHS = 1000, SIZE = N_PATHS * (sizeof "\n\5names" - 1) };
    static uint8_t data[2 + SIZE] = {(SIZE & 0x7f) | 0x80, SIZE >> 7};
    ProtobufCMessageUnknownField field = {RPCRT__MASK_BODY_PATHS,
                                          PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED,
                                          sizeof data, data};
    Google__Protobuf__FieldMask mask = empty;
    Sample__Json__All *from = parse("{}"), *to = parse("{'names':{}}");
    bool has_failed = true;

    for (size_t i = 2; i < sizeof data; i += SIZE / N_PATHS) {
        memcpy(data + i, "\n\5names", SIZE / N_PATHS);
    }
    mask.base.n_unknown_fields = 1;
    mask.base.unknown_fields = &field;
    for (unsigned n = 0; has_failed; n++) {
        struct rpcrt_builder *own = rpcrt_builder_new();
        enum rpcrt_code code;

        faulty_alloc_fail_at(n);
        code = rpcrt_mask_apply(own, &mask, &from->base, &to->base);
        has_failed = faulty_alloc_failed();
        faulty_alloc_fail_at(FAULTY_ALLOC_NEVER);
        cr_expect(code == RPCRT_INVALID_ARGUMENT ||
                      (has_failed && code == RPCRT_RESOURCE_EXHAUSTED),
                  "%u: %d", n, code);
        rpcrt_builder_free(own);
    }
}

Test(mask_merge, survives_each_failed_allocation)
{
    Sample__Json__All *all = parse("{}");

    for (int i = 0; i < 500; i++) {
        RPCRT_PUT(b, RPCRT_PUT_NEW(b, RPCRT_MUTABLE(b, all, maps), maps, i),
                  i32, 1, 1);
    }
    for (int is_empty = 0; is_empty < 2; is_empty++) {
        unsigned n_failed = 0;

        for (unsigned n = 0; n < 64; n++) {
            struct rpcrt_builder *own = rpcrt_builder_new();
            Sample__Json__All to = *all;
            enum rpcrt_code code;

            faulty_alloc_fail_at(n);
            code = rpcrt_mask_apply(own, is_empty ? &empty : NULL, &all->base,
                                    &to.base);
            faulty_alloc_fail_at(FAULTY_ALLOC_NEVER);
            cr_assert(code == RPCRT_OK ? rpcrt_equal(&all->base, &to.base)
                                       : code == RPCRT_RESOURCE_EXHAUSTED,
                      "%u: %d", n, code);
            n_failed += code != RPCRT_OK;
            rpcrt_builder_free(own);
        }
        cr_assert(n_failed > 0 && n_failed < 64);
    }
}
