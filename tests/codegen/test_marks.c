/*
 * The parameters that stand for options in a .proto.
 */
#include "codegen/plugin.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Write x.proto into `folder`, with these options on two methods, a field and the file. */
static void
write_proto(const char *folder, const char *get, const char *put,
            const char *field, const char *file)
{
    run("mkdir -p '%s/%s' && echo 'syntax = \"proto3\"; package a.b; "
        "import \"rpcrt/v1/options.proto\"; %s "
        "message M { message In { string pin = 1 %s; } } "
        "service S { rpc Get(M) returns (M) { %s } rpc Put(M) returns (M) { %s "
        "} }' "
        ">'%s/%s/x.proto'",
        out, folder, file, field, get, put, out, folder);
}

static void
generate(const char *folder, const char *parameters)
{
    run("cd '%s/%s' && protoc -I. -I\"$OLDPWD/idl\" -I/usr/include "
        "--plugin=protoc-gen-rpcrt='%s' --rpcrt_out=. --rpcrt_opt='openapi,%s' "
        "x.proto 2>&1",
        out, folder, plugin, parameters);
}

static void
set_up(void)
{
    plugin_set_up();
    write_proto("plain", "", "", "", "");
}

TestSuite(marks, .init = set_up, .fini = plugin_tear_down);

/* Expect the same files from the parameters as from the edited .proto. */
static void
expect_as_edited(const char *edited_parameters, const char *parameters,
                 const char *excluded)
{
    generate("edited", edited_parameters);
    cr_assert_eq(result.status, 0, "%s", result.text);
    generate("plain", parameters);
    cr_assert_eq(result.status, 0, "%s", result.text);
    /* Compare copies, because BusyBox's diff can't exclude files. */
    run("cd '%s' && rm -rf a b && cp -r plain a && cp -r edited b && "
        "rm -f [ab]/x.proto [ab]/%s && diff -r a b 2>&1",
        out, excluded);
    cr_expect_eq(result.status, 0, "%s", result.text);
}

Test(marks, give_the_code_of_an_edited_file)
{
    write_proto("edited",
                "option idempotency_level = NO_SIDE_EFFECTS; "
                "option (rpcrt.v1.nonblocking) = true;",
                "option idempotency_level = IDEMPOTENT;",
                "[(rpcrt.v1.sensitive) = true]", "");
    /* An edit changes the checksum, but a parameter doesn't. */
    expect_as_edited(
        "abi_checksum=false",
        "abi_checksum=false,no_side_effects=a.b.S.Get,idempotent=a.b.S,"
        "nonblocking=a.b.S.Get,sensitive=a.b.M.In.pin",
        "x.proto");
}

/* The embedded descriptor doesn't need that option. */
Test(marks, switch_the_checksum_off)
{
    write_proto("edited", "", "", "",
                "option (rpcrt.v1.abi_checksum) = false;");
    expect_as_edited("", "abi_checksum=false", "x.rpc.c");
}

/* Return the checksum in the symbols of x.proto, or 0 if they are plain. */
static unsigned long
checksum(const char *get, const char *file, const char *parameters)
{
    write_proto("edited", get, "", "", file);
    generate("edited", parameters);
    cr_assert_eq(result.status, 0, "%s", result.text);
    run("sed -n 's/.*_proto__abi//p' '%s/edited/x.rpc.h'", out);
    return strtoul(result.text, NULL, 10);
}

/* It may change only with RPCRT_ABI, or compiled programs lose their libraries. */
#define SUM 3598174892

Test(marks, change_a_checksum_only_with_the_layout)
{
    cr_assert_eq(checksum("", "", ""), SUM, "%s", result.text);
    cr_expect_eq(
        checksum("/* a comment */", "", "comments,sensitive=a.b.M.In.pin"),
        SUM);
    cr_expect_neq(checksum("", "", "bytes=a.b.M.In.pin"), SUM);
    cr_expect_neq(checksum("", "message N { bool a = 1; bytes b = 2; }", ""),
                  checksum("", "message N { bytes b = 2; bool a = 1; }", ""));
}

/* Return the checksum that a run for `files` gives to x.proto, which imports y.proto and
 * z.proto. z.proto defines an option. */
static unsigned long
version_with(const char *x, const char *y, const char *z, const char *files)
{
    run("cd '%s' && s='syntax = \"proto2\";' && "
        "echo \"$s\"'import \"y.proto\"; import \"z.proto\"; %s' >x.proto && "
        "echo \"$s\"'import \"z.proto\"; message Y { %s }' >y.proto && "
        "echo \"$s\"'import \"google/protobuf/descriptor.proto\"; message Z { "
        "%s } "
        "extend google.protobuf.FileOptions { optional Z z = 50001; }' "
        ">z.proto && "
        "protoc -I. -I/usr/include --plugin=protoc-gen-rpcrt='%s' "
        "--rpcrt_out=. %s && "
        "sed -n 's/.*_proto__abi//p' x.rpc.h",
        out, x, y, z, plugin, files);
    cr_assert_eq(result.status, 0, "%s", result.text);
    return strtoul(result.text, NULL, 10);
}

Test(marks, give_a_checksum_that_follows_the_imports)
{
    static const char *const users[] = {
        "message X { optional Z z = 1; }",
        "service S { rpc Get(Y) returns (Z); }"};
    static const char field[] = "optional bool more = 1;";
    unsigned long first = version_with("", "", "", "x.proto");

    cr_assert_gt(first, INT32_MAX);
    cr_expect_eq(version_with("", "", "", "x.proto y.proto z.proto"), first);
    cr_expect_neq(version_with("", field, "", "x.proto"), first);
    /* A file of options counts only if one of its types is used. */
    cr_expect_eq(version_with("", "", field, "x.proto"), first);
    for (size_t i = 0; i < sizeof users / sizeof users[0]; i++) {
        first = version_with(users[i], "", "", "x.proto");
        cr_expect_neq(version_with(users[i], "", field, "x.proto"), first);
    }
}

Test(marks, override_the_option_abi_checksum)
{
    static const char on[] = "option (rpcrt.v1.abi_checksum) = true;";
    static const char off[] = "option (rpcrt.v1.abi_checksum) = false;";

    cr_expect_eq(checksum("", on, ""), SUM);
    cr_expect_eq(checksum("", off, ""), 0);
    cr_expect_eq(checksum("", on, "abi_checksum=false"), 0);
    cr_expect_eq(checksum("", off, "abi_checksum"), SUM);
    cr_expect_eq(checksum("", off, "abi_checksum=true"), SUM);
}

/* librpcrt-wkt has their code. */
Test(marks, give_well_known_files_no_checksum)
{
    run("protoc -I/usr/include --plugin=protoc-gen-rpcrt='%s' "
        "--rpcrt_out='%s' "
        "google/protobuf/timestamp.proto google/protobuf/source_context.proto "
        "&& "
        "cd '%s/google/protobuf' && grep -l __abi *.rpc.h",
        plugin, out, out);
    cr_expect_str_eq(result.text, "source_context.rpc.h\n");
    /* This header keeps the linker from skipping librpcrt, which they need. */
    run("grep -c rpcrt/api.h '%s/google/protobuf/timestamp.pb-c.h'", out);
    cr_expect_str_eq(result.text, "1\n");
}

Test(marks, that_match_nothing_are_errors)
{
    static const char *const cases[][2] = {
        {"idempotent=a.b.S.Got",
         "no method or service 'a.b.S.Got'; a.b.S has Get, Put"},
        {"idempotent=a.b.S.Got,elsewhere=a.b.S.Got", "a.b.S has Get, Put"},
        {"nonblocking=S.Get", "as in nonblocking=a.b.S.Get"},
        {"no_side_effects=a.b.T", "add elsewhere=a.b.T"},
        {"idempotent=a.b.M", "no method or service 'a.b.M'"},
        {"sensitive=a.b.M.In.pen", "no field 'a.b.M.In.pen'; a.b.M.In has pin"},
        {"sensitive=a.b.M.In", "no field 'a.b.M.In'"},
        {"sensitive=In.pin", "as in sensitive=a.b.M.In.pin"},
        {"sensitive=google.protobuf.Any.value", "can't be changed"},
        {"sensitive=google.api.HttpBody.data", "can't be changed"},
        {"abi_checksum=no", "only abi_checksum=false"},
        {"once=a.b.S.Put", "would run each retry"},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        generate("plain", cases[i][0]);
        cr_expect(result.status != 0 &&
                      strstr(result.text, cases[i][1]) != NULL,
                  "%s: %s", cases[i][0], result.text);
    }
    generate("plain", "idempotent=a.b.T.Get,elsewhere=a.b.T.Get");
    cr_expect_eq(result.status, 0, "%s", result.text);
}
