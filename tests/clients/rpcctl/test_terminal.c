/*
 * rpcctl on a terminal: colours, unless NO_COLOR is set, tables with headings,
 * and a load test that says how far it is.
 */
#include "clients/rpcctl/desk.h"
#include "support/terminal.h"

#include <stdlib.h>

#define OUT_SIZE 65536u

/* Run rpcctl with a terminal for its output and errors; the exit code. */
static int
run(const struct desk *desk, const char *const *words, char ret_text[OUT_SIZE])
{
    const char *all[32] = {desk->bed.address, "--descriptors", desk->set};
    size_t i;

    for (i = 0; words[i] != NULL; i++) {
        all[3 + i] = words[i];
    }
    return terminal_run("RPCCTL", all, NULL, NULL, ret_text, OUT_SIZE);
}

#define RUN(desk, text, ...)                                                   \
    run(desk, (const char *const[]){__VA_ARGS__, NULL}, text)

Test(terminal, has_colours_unless_they_are_unwanted, .timeout = 60)
{
    static char text[OUT_SIZE];

    DESK(desk, "ipc");
    cr_assert_eq(setenv("TERM", "xterm", 1), 0);
    cr_assert_eq(unsetenv("NO_COLOR"), 0);
    cr_assert_eq(RUN(&desk, text, "call", "Echo", "payload=hi"), 0);
    EXPECT_IN(text, "\033[34;1m\"payload\"\033[0m: \033[32m\"aGk=\"\033[0m");
    cr_assert_eq(RUN(&desk, text, "call", "Fail", "code:=5"), 69);
    EXPECT_IN(text, "\033[31;1mrpcctl: call: NOT_FOUND");
    cr_assert_eq(setenv("NO_COLOR", "1", 1), 0);
    cr_assert_eq(RUN(&desk, text, "call", "Echo", "payload=hi", "-v"), 0);
    EXPECT_NOT_IN(text, "\033");
    cr_assert_eq(setenv("NO_COLOR", "", 1), 0);
    cr_assert_eq(setenv("TERM", "dumb", 1), 0);
    cr_assert_eq(RUN(&desk, text, "call", "Echo", "payload=hi"), 0);
    EXPECT_NOT_IN(text, "\033");
}

Test(terminal, has_headings, .timeout = 60)
{
    static char text[OUT_SIZE];

    DESK(desk, "ipc");
    cr_assert_eq(RUN(&desk, text, "ls", "-l"), 0);
    EXPECT_IN(text, "METHOD");
    EXPECT_NOT_IN(text, "\t");
}

Test(terminal, sees_how_far_a_load_test_is, .timeout = 60)
{
    static char text[OUT_SIZE];

    DESK(desk, "ipc");
    cr_assert_eq(RUN(&desk, text, "load", "Count", "--duration", "700ms",
                     "--concurrency", "2"),
                 0);
    EXPECT_IN(text, " calls  ");
    EXPECT_IN(text, " 0 failed ");
}
