/*
 * Lists of any length: a tool prints each row as it comes, and keeps none.
 */
#include "contract/runner.h"
#include "lib/output.h"
#include "support/sample.pb-c.h"
#include "text/control.h"

#include <criterion/criterion.h>
#include <criterion/redirect.h>
#include <rpcrt/json.h>
#include <string.h>
#include <unistd.h>

Test(output, rows_of_a_list_are_printed_as_they_come)
{
    FILE *file = tmpfile();
    int out = dup(STDOUT_FILENO);
    char text[32] = "";

    cr_assert_not_null(file);
    (void)fflush(stdout);
    (void)dup2(fileno(file), STDOUT_FILENO);
    output_table_begin("KEY REVISION");
    output_table_bytes((const uint8_t *)"a\n", 2);
    output_table_number(7);
    output_table_text("b");
    (void)fflush(stdout);
    cr_expect_gt(pread(fileno(file), text, sizeof text - 1, 0), 0);
    output_table_number(8);
    cr_expect(output_table_end());
    (void)fflush(stdout);
    (void)dup2(out, STDOUT_FILENO);
    (void)close(out);
    cr_expect_str_eq(text, "a\\x0a\t7\n");
    cr_expect_gt(pread(fileno(file), text, sizeof text - 1, 0), 0);
    cr_expect_str_eq(text, "a\\x0a\t7\nb\t8\n");
    (void)fclose(file);
}

/* U+2030 and U+203A are visible. U+202E and U+061C change the direction. */
Test(output, of_the_judge_escapes_only_what_is_invisible)
{
    static struct rule_report report = {
        .actual = "\xe2\x80\xb0\xe2\x80\xba \xe2\x80\xae\xd8\x9c\xe2\x80\xac"};

    runner_escape_report(&report);
    cr_expect_str_eq(report.actual, "\xe2\x80\xb0\xe2\x80\xba "
                                    "\\xe2\\x80\\xae\\xd8\\x9c\\xe2\\x80\\xac");
}

/* The first three of 15 calls are gone, but not the events between them. */
Test(output, of_the_judge_keeps_events_whose_calls_are_gone)
{
    static struct rule_report report = {
        .n_calls = RULE_CALLS_MAX + 3,
        .calls[3] = {.method = "Put", .request = "{}"},
        .n_notes = 2,
        .notes = {{1, "a kill"}, {4, "a restart"}}};
    char text[200] = "";
    FILE *out = fmemopen(text, sizeof text, "w");

    cr_assert_not_null(out);
    runner_print_details(out, &report, "");
    (void)fclose(out);
    cr_expect_str_eq(text, "asked     1 time\nthen      a kill\n"
                           "asked     2 times before\nasked     Put {}\n"
                           "then      a restart\nexpected  \ncame      \n");
}

Test(output, knows_the_arabic_direction_mark)
{
    size_t size;

    cr_expect_eq(rpcrt__text_control("\xd8\x9c", &size), 0x61c);
    cr_expect_eq(size, 2);
}

/* These members are the same in protobuf's JSON and in the tools'. */
#define SCALARS                                                                \
    "{\"i32\":-1,\"s32\":-2,\"sf32\":-3,\"i64\":-4,\"s64\":-5,\"sf64\":-6,"    \
    "\"u3"                                                                     \
    "2\":7,\"f32\":8,\"u64\":18446744073709551615,\"f64\":10,\"real\":0.1,"    \
    "\"precise\":0.30000000000000004,\"flag\":true,\"name\":\"a\","
#define LISTS                                                                  \
    "\"numbers\":[1,-2],\"wide\":[3,4],\"quads\":[],\"reals\":[\"NaN\",\"-In"  \
    "finity\"],\"flags\":[false,true],\"colors\":[\"COLOR_UNSPECIFIED\","      \
    "\"COLOR_FAR\"],\"names\":[\"b\",\"c\"],"

Test(output, in_json_has_every_kind_of_field, .init = cr_redirect_stdout)
{
    static const char text[] =
        SCALARS LISTS "\"data\":\"eA==\",\"blobs\":[\"eA==\",\"/"
                      "w==\"],\"inners\":[{},{}],\"by_n"
                      "ame\":{\"k\":{}},\"number_choice\":0}";
    ProtobufCMessage *message;

    cr_assert_eq(rpcrt_json_parse(text, strlen(text),
                                  &sample__v1__everything__descriptor, NULL,
                                  NULL, &message, NULL),
                 RPCRT_OK);
    output_json_message(message);
    (void)fflush(stdout);
    cr_expect_stdout_eq_str(
        SCALARS "\"data\":\"x\"," LISTS "\"blobs_base64\":[\"eA==\",\"/"
                "w==\"],\"inners\":[{\"key\":\"\",\"value\":0"
                "},{\"key\":\"\",\"value\":0}],\"loose\":[],\"by_name\":[{"
                "\"key\":\"k\",\"va"
                "lue\":{\"key\":\"\",\"value\":0}}],\"number_choice\":0}"
                "\n");
    protobuf_c_message_free_unpacked(message, NULL);
}
