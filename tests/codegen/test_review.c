/*
 * Generated code is quick to compile, and good to read and to review.
 */
#include "codegen/plugin.h"
#include "emit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define STRICT_FLAGS "-Wall -Wextra -pedantic -Woverlength-strings -Werror"

TestSuite(review, .init = plugin_set_up, .fini = plugin_tear_down,
          .timeout = 300);

static void
expect_silence(void)
{
    cr_expect(result.status == 0 && result.text[0] == '\0', "%s", result.text);
}

static void
write_file(const char *name, const void *data, size_t size)
{
    char path[600];
    FILE *file;

    (void)snprintf(path, sizeof path, "%s/%s", out, name);
    file = fopen(path, "wb");
    cr_assert_not_null(file);
    cr_assert_eq(fwrite(data, 1, size, file), size);
    cr_assert_eq(fclose(file), 0);
}

/* Every pair of bytes comes as text, as packed numbers and as a malformed rest. That is
 * far more than the 4,095 characters that C promises for a string, or C++'s 65,536. */
Test(review, the_literal_has_exactly_the_descriptors_bytes)
{
    static const char *const compilers[] = {"gcc -std=c99", "clang-22 -std=c11",
                                            "g++ -x c++ -std=c++11",
                                            "clang-22 -x c++ -std=c++11"};
    static const char *const starts[] = {"\12\3?\?/\12\200\200\10",
                                         "\122\200\200\10", "\17"};
    struct pool *pool = pool_new();
    struct text bytes, code;

    text_init(&bytes, pool);
    for (size_t i = 0; i < sizeof starts / sizeof starts[0]; i++) {
        text_add(&bytes, starts[i]);
        for (unsigned pair = 0; pair < 65536; pair++) {
            text_add_bytes(&bytes, (char[]){(char)(pair >> 8), (char)pair}, 2);
        }
    }
    text_init(&code, pool);
    text_add(&code, "#include <stdint.h>\n#include <stdio.h>\n");
    emit_descriptor(&code, "d",
                    (struct bytes){(const uint8_t *)bytes.data, bytes.size});
    text_add(
        &code,
        "int main(void) { return !fwrite(d, sizeof d - 1, 1, stdout); }\n");
    write_file("bytes", bytes.data, bytes.size);
    write_file("d.c", code.data, code.size);
    pool_free(pool);
    for (size_t i = 0; i < sizeof compilers / sizeof compilers[0]; i++) {
        run("cd '%s' && { %s " STRICT_FLAGS " d.c -o d && ./d | cmp - bytes && "
            "awk 'length > 80' d.c; }",
            out, compilers[i]);
        expect_silence();
    }
}

/* They compile without any include path, so they read no generated header. */
Test(review, sources_without_code_include_nothing_large)
{
    static const char types[] = "syntax = 'proto3'; message M {}";
    static const char calls[] =
        "syntax = 'proto3'; import 'types.proto';"
        "service S { rpc Watch(M) returns (stream M); }";

    write_file("types.proto", types, strlen(types));
    write_file("calls.proto", calls, strlen(calls));
    protoc(out, "types.proto calls.proto");
    expect_silence();
    run("cd '%s' && rm *.h && for cc in gcc clang-22; do $cc "
        "-std=c99 " STRICT_FLAGS
        " -c types.client.c types.server.c types.actor.c calls.pb-c.c "
        "calls.actor.c 2>&1; done",
        out);
    expect_silence();
}

/* Generate 40 messages with a comment each into `folder`. The first one also has `more`. */
static void
generate_messages(const char *folder, const char *options, const char *more)
{
    run("cd '%s' && mkdir -p %s && { echo 'syntax = \"proto3\";'; more='%s'; "
        "for i in $(seq 40); do "
        "printf '// The comment\\n// on M%%d.\\nmessage M%%d {\\n"
        "string name = 1;\\n%%b}\\n' $i $i \"$more\"; more=; done; } >m.proto "
        "&& "
        "protoc --plugin=protoc-gen-rpcrt='%s' --rpcrt_out=%s:%s m.proto",
        out, folder, more, plugin, options, folder);
    expect_silence();
}

/* The field changes its own line, and its message's length. It also moves each comment. */
Test(review, a_new_field_changes_few_lines_of_the_descriptor)
{
    for (int with_comments = 0; with_comments < 2; with_comments++) {
        const char *options = with_comments ? "comments" : "";

        generate_messages("a", options, "");
        generate_messages("b", options, "bool done = 2;\\n");
        run("cd '%s' && diff a/m.rpc.c b | grep -c '^>'", out);
        cr_expect_eq(atoi(result.text), 2 + 40 * with_comments, "%s",
                     result.text);
        run("cd '%s' && diff a/m.rpc.c b | grep -c comment", out);
        cr_expect_str_eq(result.text, "0\n");
    }
}

Test(review, each_comment_documents_its_own_declaration)
{
    run("python3 -B tests/codegen/comments/judge.py '%s' clang", plugin);
    expect_silence();
}

static void
generate_hostile(const char *folder, const char *flag)
{
    run("mkdir '%s/%s' && "
        "python3 -B tests/codegen/comments/hostile.py 1 %s >'%s/h.proto' && "
        "cd '%s' && protoc --plugin=protoc-gen-rpcrt='%s' "
        "--rpcrt_out=comments,actors:%s h.proto",
        out, folder, flag, out, out, plugin, folder);
    expect_silence();
}

/* rpcrt's own headers are system headers here, because only the generated ones are judged. */
Test(review, no_comment_makes_a_compiler_warn)
{
    static const char *const compilers[] = {
        "gcc -std=c11",
        "clang-22 -std=c11 -Wdocumentation -Wdocumentation-pedantic"};

    generate_hostile("with", "");
    for (size_t i = 0; i < sizeof compilers / sizeof compilers[0]; i++) {
        run("R=$PWD/rpcrt/include && cd '%s/with' && cat h.*.c >all.c && "
            "%s " STRICT_FLAGS " -fsyntax-only -isystem $R all.c",
            out, compilers[i]);
        expect_silence();
    }
}

/* Each line must reach Doxygen as written: on the client's stub, and on the actor's. */
Test(review, a_methods_markup_stays_on_its_stubs)
{
    static const char proto[] = "syntax = 'proto3'; message M {} service S {\n"
                                "// Gets <b>it</b>.\n"
                                "// @param request which\n"
                                "// @return a code\n"
                                "// @code\n"
                                "// puts(\"a@b\\n\");\n"
                                "// @endcode\n"
                                "rpc Get(M) returns (M); }\n";

    write_file("m.proto", proto, strlen(proto));
    protoc(out, "m.proto");
    expect_silence();
    run("cd '%s' && sed -n 's|^//| *|p' m.proto >lines && "
        "cat m.client.h m.actor.h | grep -cxFf lines",
        out);
    cr_expect_str_eq(result.text, "12\n");
}

/* A library's soname is a checksum of these lines. */
Test(review, no_comment_changes_a_symbol)
{
    generate_hostile("with", "");
    generate_hostile("bare", "--bare");
    run("cd '%s' && for d in with bare; do "
        "grep -h '^#pragma redefine_extname' $d/*.h >$d.txt; done && "
        "test -s bare.txt && cmp with.txt bare.txt",
        out);
    expect_silence();
}
