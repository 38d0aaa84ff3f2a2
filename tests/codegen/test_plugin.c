/*
 * The plugin as protoc runs it: expected output, refusals, and what it says of
 * its parameters and of protoc-gen-c.
 */
#include "codegen/plugin.h"

#include <rpcrt/api.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

TestSuite(plugin, .init = plugin_set_up, .fini = plugin_tear_down,
          .timeout = 120);

/* -- expected output ------------------------------------------------------- */

/* Call fn for each line that a command prints; returns how many there are. */
static size_t
for_each_line(const char *command, void (*fn)(const char *line))
{
    char lines[4096];
    char *line, *rest = lines;
    size_t count = 0;

    run("%s", command);
    snprintf(lines, sizeof lines, "%.4000s", result.text);
    while ((line = strtok_r(rest, "\n", &rest)) != NULL) {
        fn(line);
        count++;
    }
    return count;
}

/* Compare with the files that a case has: those that it is about. All others
 * are for test_compiled.c. */
static void
expect_case(const char *name)
{
    char folder[256];

    snprintf(folder, sizeof folder, "tests/codegen/golden/%.200s", name);
    protoc(folder, "in.proto");
    cr_assert_eq(result.status, 0, "%s: %s", name, result.text);
    /* After version 3, protoc orders and merges the options in a descriptor, so
     * its bytes are left out there. */
    run("cd '%s' && o='%s' && cut='/^    \"/d' && "
        "{ ! protoc --version | grep -q ' 3[.]' || cut=; } && "
        "for f in $(ls | grep '^in[.].*[.]\\(c\\|h\\|json\\)$'); do "
        "sed \"$cut\" $f >\"$o/golden\"; "
        "sed \"$cut\" \"$o/$f\" | diff -u -L $f \"$o/golden\" -; done",
        folder, out);
    cr_expect_str_eq(result.text, "");
}

Test(plugin, writes_what_is_expected)
{
    cr_expect_geq(for_each_line("cd tests/codegen/golden && ls */in.*.* | "
                                "xargs -n1 dirname | sort -u",
                                expect_case),
                  10);
}

Test(plugin, writes_the_same_again_alone_or_with_others)
{
    char first[600];

    snprintf(first, sizeof first, "%s", out);
    protoc("tests/codegen/golden/imports",
           "in.proto other/far.proto other/near.proto");
    cr_assert_eq(result.status, 0, "%s", result.text);
    snprintf(out, sizeof out, "%.500s-2", first);
    run("mkdir '%s'", out);
    protoc("tests/codegen/golden/imports", "other/near.proto");
    protoc("tests/codegen/golden/imports", "other/far.proto");
    protoc("tests/codegen/golden/imports", "in.proto");
    cr_assert_eq(result.status, 0, "%s", result.text);
    run("diff -r '%s' '%s'", first, out);
    cr_expect_eq(result.status, 0, "%s", result.text);
    run("rm -rf '%s'", first);
}

Test(plugin, writes_the_same_for_a_file_made_on_windows)
{
    static const char generate[] =
        "mkdir '%s/%s' && protoc -I'%s' --plugin=protoc-gen-rpcrt='%s' "
        "--rpcrt_opt=comments --rpcrt_out='%s/%s' in.proto";

    run("sed 's/$/\\r/' tests/codegen/golden/comments/in.proto >'%s/in.proto'",
        out);
    run(generate, out, "crlf", out, plugin, out, "crlf");
    cr_assert_eq(result.status, 0, "%s", result.text);
    run(generate, out, "lf", "tests/codegen/golden/comments", plugin, out,
        "lf");
    run("diff -r '%s/lf' '%s/crlf'", out, out);
    cr_expect_eq(result.status, 0, "%s", result.text);
}

Test(plugin, leaves_nothing_of_options_and_services_in_the_messages)
{
    protoc("tests/codegen/golden/unary", "in.proto");
    cr_assert_eq(result.status, 0, "%s", result.text);
    run("grep -nE 'options|google/protobuf/descriptor|[Ss]ervice_|Closure ' "
        "'%s/in.pb-c.h' '%s/in.pb-c.c'",
        out, out);
    cr_expect_eq(result.status, 1, "%s", result.text);
}

Test(plugin, makes_strings_const_if_the_file_says_so)
{
    protoc("idl", "payment/v1/payment.proto");
    cr_assert_eq(result.status, 0, "%s", result.text);
    run("grep -c 'const char [*]' '%s/payment/v1/payment.pb-c.h'", out);
    cr_expect_gt(atoi(result.text), 0);
    run("grep '^ *char [*]' '%s/payment/v1/payment.pb-c.h'", out);
    cr_expect_str_eq(result.text, "");
}

/* -- refusals -------------------------------------------------------------- */

/* Newer versions of protoc add warnings of their own. */
static void
expect_refusal(const char *name)
{
    run("protoc -Itests/codegen/golden/bad -Iidl -I/usr/include "
        "--plugin=protoc-gen-rpcrt='%s' --rpcrt_opt=actors --rpcrt_out='%s' "
        "%s.proto 2>&1 | grep -v 'warning: The default JSON name' | "
        "diff -u tests/codegen/golden/bad/%s.txt -",
        plugin, out, name, name);
    cr_expect_eq(result.status, 0, "%s", result.text);
}

Test(plugin, refuses_with_the_place_of_each_problem_and_a_way_out)
{
    cr_expect_geq(for_each_line("cd tests/codegen/golden/bad && "
                                "ls *.proto | sed 's/[.]proto$//'",
                                expect_refusal),
                  10);
    run("ls '%s'", out);
    cr_expect_str_eq(result.text, "", "files although refused");
}

/* Generate the service in.proto of a case with a parameter. */
static void
with_parameter(const char *name, const char *parameter)
{
    run("protoc -Itests/codegen/golden/%s -Iidl -I/usr/include "
        "--plugin=protoc-gen-rpcrt='%s' --rpcrt_opt='%s' --rpcrt_out='%s' "
        "in.proto",
        name, plugin, parameter, out);
}

Test(plugin, gives_services_of_others_a_short_prefix)
{
    with_parameter("taken", "prefix=taken.Own:own");
    cr_expect_eq(result.status, 0, "%s", result.text);
    run("grep -c '^own_method_(' '%s/in.client.h'", out);
    cr_expect_str_eq(result.text, "1\n");
    /* more than that of the file */
    with_parameter("unary", "prefix=shop.v1.Shop=market");
    cr_expect_eq(result.status, 0, "%s", result.text);
    run("grep -c '^struct market_service {' '%s/in.server.h'", out);
    cr_expect_str_eq(result.text, "1\n");
    with_parameter("empty", "prefix=of.another.Run:n,prefix=Nothing:s");
    cr_expect_eq(result.status, 1);
    cr_expect(strstr(result.text,
                     "parameter prefix: no service 'Nothing'; the files have "
                     "empty.v1.Nothing, empty.v1.Something"),
              "%s", result.text);
    cr_expect_null(strstr(result.text, "of.another.Run"), "%s", result.text);
}

Test(plugin, writes_what_is_asked_for_beside_the_same_files)
{
    protoc("tests/codegen/golden/actors", "in.proto");
    cr_assert_eq(result.status, 0, "%s", result.text);
    run("mkdir '%s/without' && protoc -Itests/codegen/golden/actors -Iidl "
        "-I/usr/include --plugin=protoc-gen-rpcrt='%s' "
        "--rpcrt_out='%s/without' in.proto",
        out, plugin, out);
    cr_assert_eq(result.status, 0, "%s", result.text);
    run("cd '%s' && diff -r . without | grep -v ': without$'", out);
    cr_expect_str_eq(result.text, "Only in .: in.actor.c\n"
                                  "Only in .: in.actor.h\n"
                                  "Only in .: in.openapi.json\n");
}

/* They are what a model reads of its tools. */
Test(plugin, keeps_the_comments_of_a_file_with_tools)
{
    protoc("idl", "payment/v1/payment.proto");
    cr_assert_eq(result.status, 0, "%s", result.text);
    run("mkdir '%s/with' && protoc -Iidl --plugin=protoc-gen-rpcrt='%s' "
        "--rpcrt_opt=comments --rpcrt_out='%s/with' payment/v1/payment.proto",
        out, plugin, out);
    cr_assert_eq(result.status, 0, "%s", result.text);
    run("cd '%s' && cmp payment/v1/payment.rpc.c with/payment/v1/payment.rpc.c",
        out);
    cr_expect_eq(result.status, 0, "%s", result.text);
}

/* Names that only x.actor.h has are free without it. */
Test(plugin, refuses_the_names_of_files_that_it_writes_alone)
{
    run("printf '%%s\\n' 'syntax = \"proto3\";' 'message M {}' 'service S {' "
        "'  rpc Get(M) returns (M);' '  rpc GetTell(M) returns (M);' '}' "
        ">'%s/in.proto'",
        out);
    run("cd '%s' && protoc --plugin=protoc-gen-rpcrt='%s' --rpcrt_out=. "
        "in.proto",
        out, plugin);
    cr_expect_eq(result.status, 0, "%s", result.text);
    protoc(out, "in.proto");
    cr_expect_eq(result.status, 1);
    cr_expect(strstr(result.text, "in.proto:5:7: S.GetTell: its name in C, "
                                  "'s_get_tell', is also needed for S.Get"),
              "%s", result.text);
}

static void
expect_failure_of(const char *protoc_gen_c, const char *why)
{
    char parameter[128];

    snprintf(parameter, sizeof parameter, "protoc_gen_c=%s", protoc_gen_c);
    with_parameter("plain", parameter);
    cr_expect_eq(result.status, 1);
    cr_expect(strstr(result.text, why), "%s", result.text);
    cr_expect(strstr(result.text, protoc_gen_c), "%s", result.text);
}

Test(plugin, says_what_is_wrong_with_protoc_gen_c)
{
    expect_failure_of("/nowhere/protoc-gen-c", "No such file or directory");
    expect_failure_of("no-such-program-as-this", "No such file or directory");
    expect_failure_of("false", "exited with status 1");
    expect_failure_of("pwd", "invalid response");
}

Test(plugin, refuses_what_protoc_did_not_write)
{
    run("echo hello | '%s'", plugin);
    cr_expect_eq(result.status, 1);
    cr_expect_str_eq(result.text,
                     "protoc-gen-rpcrt: stdin is not a request from protoc\n");
    run("'%s' </dev/null | od -An -tx1", plugin);
    cr_expect_eq(result.status, 0);
    cr_expect_str_eq(result.text, " 10 03 18 e6 07 20 ea 07\n");
    run("'%s' </dev/null >/dev/full", plugin);
    cr_expect_eq(result.status, 1, "%s", result.text);
}

Test(plugin, explains_itself)
{
    run("'%s' --help", plugin);
    cr_expect_eq(result.status, 0);
    cr_expect(strstr(result.text, "usage: protoc --rpcrt_out="), "%s",
              result.text);
    run("'%s' --version", plugin);
    cr_expect_eq(result.status, 0);
    cr_expect_str_eq(result.text, "protoc-gen-rpcrt " RPCRT_VERSION_TEXT "\n");
    run("'%s' --nonsense", plugin);
    cr_expect_eq(result.status, 2);
}
