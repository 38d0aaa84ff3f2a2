/*
 * A program that reads a reply after the call's next use, and is built with
 * AddressSanitizer, is told so by it, though the library is built without.
 */
#include "core/asan.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#if !defined RPCRT__ASAN && !defined __SANITIZE_THREAD__

/* What a call does with the memory of its replies. */
static const char program[] =
    "#include \"core/arena.h\"\n"
    "#include <stdio.h>\n"
    "int main(void) {\n"
    "    struct rpcrt__arena arena;\n"
    "    const char *name;\n"
    "    rpcrt__arena_init(&arena, 1 << 20);\n"
    "    name = rpcrt__arena_copy(&arena, \"name\", 4);\n"
    "    puts(name);\n"
    "    fflush(stdout);\n"
    "    rpcrt__arena_reset(&arena);\n"
    "    (void)rpcrt__arena_copy(&arena, \"next\", 4);\n"
    "    puts(name);\n"
    "    return 0;\n"
    "}\n";

/* A handler that replies with a message of its own stack. */
static const char handler[] =
    "#include \"support/sample.pb-c.h\"\n"
    "#include \"wire/protobuf/packable.h\"\n"
    "#include <stdio.h>\n"
    "static void *volatile kept;\n"
    "__attribute__((noinline)) static void\n"
    "handle(Sample__V1__Everything *reply) {\n"
    "    Sample__V1__Inner inner = SAMPLE__V1__INNER__INIT;\n"
    "    kept = &inner;\n"
    "    reply->inner = kept;\n"
    "}\n"
    "int main(void) {\n"
    "    const struct rpcrt__dead_stack elsewhere = {.start = 1, .size = 1};\n"
    "    Sample__V1__Everything reply = SAMPLE__V1__EVERYTHING__INIT;\n"
    "    struct rpcrt__error why;\n"
    "    handle(&reply);\n"
    "    (void)rpcrt__plain_check(reply.base.descriptor, &reply.base,\n"
    "                             \"reply\", &elsewhere, NULL, NULL, &why);\n"
    "    puts(why.text);\n"
    "    return 0;\n"
    "}\n";

/* Build a program with AddressSanitizer, and run it; `told` gets what it says. */
static void
run(const char *source, const char *options, char *told, size_t size)
{
    const char *built = getenv("O");
    const char *compiler = getenv("CC");
    char folder[] = "/tmp/rpcrt-late-XXXXXX";
    char command[2000];
    FILE *out;
    size_t n;

    compiler = compiler != NULL ? compiler : "cc";
    /* Debian has clang's sanitizers in a separate package. */
    (void)snprintf(command, sizeof command,
                   "echo 'int main(void) { return 0; }' | "
                   "%s -fsanitize=address -x c -o /dev/null - 2>/dev/null",
                   compiler);
    out = popen(command, "w");
    cr_assert_not_null(out);
    if (pclose(out) != 0) {
        cr_skip_test("the compiler has no AddressSanitizer");
    }
    cr_assert_not_null(mkdtemp(folder));
    (void)snprintf(command, sizeof command,
                   "%s -g -fsanitize=address -Irpcrt -Irpcrt/include "
                   "-Ibuild/gen -x c -o %s/late - -x none %s/obj/runtime.a "
                   "-lprotobuf-c -lpthread -ldl -lgcov 2>&1",
                   compiler, folder, built != NULL ? built : "build/release");
    out = popen(command, "w");
    cr_assert_not_null(out);
    cr_assert_geq(fputs(source, out), 0);
    cr_assert_eq(pclose(out), 0);
    (void)snprintf(command, sizeof command,
                   "ASAN_OPTIONS=%s %s/late 2>&1; rm -r %s", options, folder,
                   folder);
    out = popen(command, "r");
    cr_assert_not_null(out);
    n = fread(told, 1, size - 1, out);
    told[n] = '\0';
    (void)pclose(out);
}

Test(late_read, of_a_reply_is_found_by_the_programs_sanitizer, .timeout = 60)
{
    char told[4000];

    run(program, "", told, sizeof told);
    cr_assert_eq(strncmp(told, "name\n", 5), 0, "%s", told);
    cr_assert_not_null(strstr(told, "heap-use-after-free"), "%s", told);
}

/* Also where another thread answers, which does not know the handler's stack. */
Test(late_read, of_a_handlers_stack_is_told_by_its_field, .timeout = 60)
{
    char told[4000];

    run(handler, "detect_stack_use_after_return=1", told, sizeof told);
    cr_assert_str_eq(told, "reply.inner points to freed memory, or to the "
                           "handler's stack, which is gone: take "
                           "rpcrt_ctx_new_message()\n");
}

#endif
