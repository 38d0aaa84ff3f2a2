/*
 * Field masks that name a map's keys. test_builder.c has the other masks.
 */
#include "support/faulty_alloc.h"
#include "support/json.rpc.h"

#include <criterion/criterion.h>
#include <rpcrt/json.h>
#include <rpcrt/rpcrt.h>
#include <rpcrt/well_known.h>
#include <string.h>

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

TestSuite(mask_keys, .init = set_up, .fini = tear_down, .timeout = 60);

/* Parse a sample.json.Maps, with ' for ", into the field of an All. */
static Sample__Json__All *
parse(const char *json)
{
    char *text = rpcrt_builder_format(b, "%s", json);
    RPCRT_AUTO all = RPCRT_NEW(b, sample__json__all);
    struct rpcrt_json_error error;
    ProtobufCMessage *maps;

    if (*text == '\0') {
        return all;
    }
    for (char *at = text; (at = strchr(at, '\'')) != NULL;) {
        *at = '"';
    }
    cr_assert_eq(rpcrt_json_parse(text, strlen(text),
                                  &sample__json__maps__descriptor,
                                  &support_json_proto, NULL, &maps, &error),
                 RPCRT_OK, "%s", error.text);
    RPCRT_SET(b, all, maps, (Sample__Json__Maps *)maps);
    protobuf_c_message_free_unpacked(maps, NULL);
    return all;
}

/* Make a mask for an All from paths in a Maps, with spaces between them. */
static Google__Protobuf__FieldMask *
mask_of(const char *paths)
{
    RPCRT_AUTO mask = RPCRT_NEW(b, google__protobuf__field_mask);

    while (*paths != '\0') {
        int size = (int)strcspn(paths, " ");

        RPCRT_APPEND(b, mask, paths,
                     rpcrt_builder_format(b, "maps.%.*s", size, paths));
        paths += size + (paths[size] == ' ');
    }
    return mask;
}

/* Apply a mask. A NULL `wanted` means that it is wrong, and changes nothing. */
static void
expect(const char *paths, const char *from, const char *to, const char *wanted)
{
    Sample__Json__All *all = parse(to);

    cr_expect_eq(
        rpcrt_mask_apply(b, mask_of(paths), &parse(from)->base, &all->base),
        wanted != NULL ? RPCRT_OK : RPCRT_INVALID_ARGUMENT, "%s", paths);
    cr_expect(
        rpcrt_equal(&all->base, &parse(wanted != NULL ? wanted : to)->base),
        "%s", paths);
}

Test(mask_keys, add_replace_and_remove_only_their_entries)
{
    expect("sizes.c sizes.a sizes.b sizes.`a` sizes.z",
           "{'sizes':{'a':5,'c':0,'e':5}}", "{'sizes':{'a':1,'b':1,'d':1}}",
           "{'sizes':{'a':5,'c':0,'d':1}}");
    expect("sizes.a sizes", "{'sizes':{'b':5}}", "{'sizes':{'c':1}}",
           "{'sizes':{'b':5}}");
    expect("sizes.a", "", "{'sizes':{'a':1}}", "{}");
    expect("sizes.a", "", "", "");
}

Test(mask_keys, have_any_type_and_any_text)
{
    static const char all[] =
        "{'i32':{'-7':1,'0':1},'s64':{'-9223372036854775808':''},"
        "'f32':{'4294967295':''},'u64':{'18446744073709551615':1},"
        "'flags':{'true':false},'sizes':{'a.b':1,'`':1,'':1,'*':1,'aB':1}}";

    expect("i32.-7 i32.0 s64.-9223372036854775808 f32.4294967295 "
           "u64.18446744073709551615 flags.true sizes.`a.b` sizes.```` "
           "sizes.`` sizes.`*` sizes.aB",
           all, "", all);
}

Test(mask_keys, lead_into_values)
{
    expect("maps.1.i32.2 maps.1.flags maps.2.i32.9 maps.3.i32 maps.4.i32.1",
           "{'maps':{'1':{'i32':{'2':5,'3':5}},'2':{'i32':{'9':5,'8':5}}}}",
           "{'maps':{'1':{'i32':{'3':1},'flags':{'true':true}},'3':{'i32':{'1':"
           "1}}}}",
           "{'maps':{'1':{'i32':{'2':5,'3':1}},'2':{'i32':{'9':5}},'3':{}}}");
    expect("maps.1.i32.2 maps.1", "{}", "{'maps':{'1':{}}}", "{}");
}

Test(mask_keys, are_checked)
{
    static const char *const wrong[] = {
        "sizes.",   "sizes.*",   "sizes.a.b", "sizes.`a", "sizes.`a`b",
        "sizes.a`", "sizes.```", "i32.a",     "i32.07",   "i32.-",
        "i32.-0",   "flags.1",   "maps.1.",   "maps.1.x", "not_a_map.key"};

    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        expect(wrong[i], "{}", "{'sizes':{'a':1}}", NULL);
        cr_expect_not_null(strstr(rpcrt_last_error(), wrong[i]));
    }
}

/* JSON turns the mask "sizes.aB" into "sizes.a_b". */
Test(mask_keys, that_json_may_have_changed_lose_no_data)
{
    static const char camel[] = "{'sizes':{'aB':1},'i32':{'1':1}}";
    static const char snake[] = "{'sizes':{'a_b':1}}";

    expect("i32.1 sizes.a_b", camel, snake, NULL);
    expect("i32 sizes.a_b", "{}", camel, NULL);
    expect("sizes.`a_b`", camel, snake, "{}");
    expect("i32 sizes.a_b", snake, camel, "{'sizes':{'aB':1,'a_b':1}}");
}

Test(mask_keys, remove_an_entry_that_was_put_twice)
{
    Sample__Json__All *to = parse("{'i32':{'1':1}}");

    RPCRT_PUT(b, to->maps, i32, 1, 2);
    cr_assert_eq(
        rpcrt_mask_apply(b, mask_of("i32.1"), &parse("")->base, &to->base),
        RPCRT_OK);
    cr_assert_eq(to->maps->n_i32, 0);
}

Test(mask_keys, survive_each_failed_allocation)
{
    RPCRT_AUTO mask = mask_of("");
    RPCRT_AUTO from = parse("{}");
    enum rpcrt_code code = RPCRT_RESOURCE_EXHAUSTED;

    for (int i = 0; i < 500; i++) {
        RPCRT_PUT(b, RPCRT_PUT_NEW(b, from->maps, maps, i), i32, 1, 1);
        RPCRT_APPEND(b, mask, paths,
                     rpcrt_builder_format(b, "maps.maps.%d.i32.1", i));
    }
    for (unsigned n = 0; code != RPCRT_OK; n++) {
        Sample__Json__All to = SAMPLE__JSON__ALL__INIT;
        struct rpcrt_builder *own = rpcrt_builder_new();

        faulty_alloc_fail_at(n);
        code = rpcrt_mask_apply(own, mask, &from->base, &to.base);
        faulty_alloc_fail_at(FAULTY_ALLOC_NEVER);
        cr_assert(code == RPCRT_OK ? n > 1 && rpcrt_equal(&from->base, &to.base)
                                   : code == RPCRT_RESOURCE_EXHAUSTED);
        rpcrt_builder_free(own);
    }
}
