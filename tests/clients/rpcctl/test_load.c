/*
 * rpcctl load and rpcctl completion.
 */
#include "clients/rpcctl/desk.h"

#include <stdio.h>
#include <stdlib.h>

/* The number behind a name in JSON; -1 without one. */
static double
number(const char *json, const char *name)
{
    char text[64];
    const char *at;

    (void)snprintf(text, sizeof text, "\"%s\":", name);
    at = strstr(json, text);
    return at != NULL ? strtod(at + strlen(text), NULL) : -1;
}

Test(load, counts_what_it_calls, .timeout = 60)
{
    DESK(desk, "ipc");
    EXPECT_EXIT(&desk, 0,
                RPCCTL(&desk, "load", "Count", "--count", "500",
                       "--concurrency", "8", "-o", "json"));
    cr_assert_eq(atomic_load(&desk.bed.probe.n_counted), 500);
    EXPECT_IN(desk.result.out, "\"loop\":\"closed\",\"concurrency\":8,");
    EXPECT_IN(desk.result.out, "\"codes\":{\"OK\":500}");
    cr_assert_gt(number(desk.result.out, "p50"), 0);
    cr_assert_geq(number(desk.result.out, "p99"),
                  number(desk.result.out, "p50"));
    cr_assert_geq(number(desk.result.out, "max"),
                  number(desk.result.out, "p99.9"));
    EXPECT_EXIT(&desk, 0, RPCCTL(&desk, "load", "Count", "--count", "20"));
    EXPECT_IN(desk.result.out, "closed loop, 16 calls at a time\n20 calls in ");
    EXPECT_IN(desk.result.out, "  p99.9 ");
}

/* One handler at a time that takes 5 ms, and a call due every millisecond: the
 * last of 200 ends 0.8 s after it was due, and is told to have taken so long.
 * Who measured from the start of each call would say 5 ms. */
Test(load, times_from_when_a_call_was_due, .timeout = 60)
{
    DESK(desk, "ipc");
    EXPECT_EXIT(&desk, 0,
                RPCCTL(&desk, "load", "Wait", "ms:=5", "--rate", "1000",
                       "--count", "200", "--concurrency", "1", "--json"));
    EXPECT_IN(desk.result.out, "\"loop\":\"open\"");
    cr_assert_eq(number(desk.result.out, "calls"), 200);
    cr_assert_gt(number(desk.result.out, "max"), 700);
    cr_assert_gt(number(desk.result.out, "p50"), 300);
    cr_assert_gt(number(desk.result.out, "late"), 100);
}

Test(load, makes_no_more_of_a_rate_than_was_asked_for, .timeout = 60)
{
    DESK(desk, "ipc");
    EXPECT_EXIT(&desk, 0,
                RPCCTL(&desk, "load", "Count", "--rate", "4", "--count", "1",
                       "--json"));
    cr_assert_leq(number(desk.result.out, "rate"), 4);
}

Test(load, keeps_the_rate_that_was_asked_for, .timeout = 60)
{
    DESK(desk, "ipc");
    EXPECT_EXIT(&desk, 0,
                RPCCTL(&desk, "load", "Count", "--rate", "200", "--duration",
                       "500ms", "--json"));
    cr_assert_eq(number(desk.result.out, "calls"), 100);
    cr_assert_geq(number(desk.result.out, "seconds"), 0.49);
}

/* The message has U+202E, which would reverse the text on a terminal. */
Test(load, tells_how_calls_failed, .timeout = 60)
{
    struct desk desk;

    desk_open(&desk, "ipc");
    EXPECT_EXIT(&desk, 1,
                RPCCTL(&desk, "load", "Fail", "code:=5",
                       "text=no \342\200\256cup", "--count", "10"));
    EXPECT_IN(desk.result.out, "  NOT_FOUND                    10\n");
    EXPECT_IN(desk.result.err, "the first that failed: NOT_FOUND: no cup");
    EXPECT_EXIT(&desk, 2, RPCCTL(&desk, "load", "Count", "-o", "xml"));
    EXPECT_EXIT(&desk, 2,
                RPCCTL(&desk, "load", "Count", "--concurrency", "1000000"));
    desk_close(&desk);
    desk_open(&desk, NULL);
    EXPECT_EXIT(&desk, 78, RPCCTL(&desk, "ipc:///nowhere", "load", "Count"));
    desk_close(&desk);
}

/* With too few file descriptors no call is made, and the exit code says so. */
Test(load, fails_if_it_cannot_begin, .timeout = 60)
{
    char script[64];

    DESK(desk, "ipc");
    cr_assert_eq(setenv("SH", "/bin/sh", 1), 0);
    desk.result.exit_code = 1;
    for (unsigned n = 4; desk.result.exit_code != 0; n++) {
        cr_assert_lt(n, 256, "%s", desk.result.err);
        (void)snprintf(script, sizeof script,
                       "ulimit -n %u && exec \"$RPCCTL\" \"$@\"", n);
        daemon_run("SH",
                   (const char *const[]){"-c", script, "sh", desk.bed.address,
                                         "--descriptors", desk.set, "--timeout",
                                         "1s", "load", "Count", "--count", "1",
                                         NULL},
                   "", &desk.result);
    }
    cr_expect_eq(atomic_load(&desk.bed.probe.n_counted), 1, "%s",
                 desk.result.err);
}

/* -- completion ------------------------------------------------------------ */

/* What bash offers behind a line, whose words it splits at colons, too. */
static void
complete(struct desk *desk, const char *line)
{
    char script[2000];
    char out[200];
    FILE *file;
    size_t size;

    (void)snprintf(out, sizeof out, "%s/offered", desk->folder);
    (void)snprintf(
        script, sizeof script,
        "rpcctl() { \"$RPCCTL\" \"$@\"; }; "
        "source <(\"$RPCCTL\" completion bash); "
        "export RPCCTL_DESCRIPTORS=%s; "
        "COMP_LINE='%s'; read -ra COMP_WORDS <<<\"${COMP_LINE//:/ : }\"; "
        "[[ $COMP_LINE != *' ' ]] || COMP_WORDS+=(''); "
        "COMP_CWORD=$((${#COMP_WORDS[@]} - 1)); "
        "_rpcrt rpcctl \"${COMP_WORDS[-1]}\"; "
        "printf '%%s\\n' \"${COMPREPLY[@]}\" >%s",
        desk->set, line, out);
    cr_assert_eq(setenv("SCRIPT", script, 1), 0);
    cr_assert_eq(system("bash -c \"$SCRIPT\""), 0);
    file = fopen(out, "rb");
    cr_assert_not_null(file);
    size = fread(desk->result.out, 1, sizeof desk->result.out - 1, file);
    desk->result.out[size] = '\0';
    (void)fclose(file);
}

Test(completion, offers_commands_and_what_the_server_has, .timeout = 60)
{
    DESK(desk, NULL);
    complete(&desk, "rpcctl ");
    EXPECT_OUT(
        &desk,
        "call\ncompletion\ndescribe\nhealth\nload\nls\ntemplate\ntrace\nui\n");
    complete(&desk, "rpcctl tcp://127.0.0.1:7001 de");
    EXPECT_OUT(&desk, "describe\n");
    complete(&desk, "rpcctl tcp://127.0.0.1:7001 call probe.v1.Probe/Ho");
    EXPECT_OUT(&desk, "\n");
    complete(&desk, "rpcctl tcp://127.0.0.1:7001 call probe.v1.Probe/Han");
    EXPECT_OUT(&desk, "probe.v1.Probe/Hang\n");
    complete(&desk, "rpcctl ls ");
    EXPECT_OUT(&desk, "probe.v1.Probe\n");
    complete(&desk, "rpcctl describe probe.v1.FailR");
    EXPECT_OUT(&desk, "probe.v1.FailRequest\n");
    complete(&desk, "rpcctl load --du");
    EXPECT_OUT(&desk, "--duration\n");
}

/* With descriptors, rpcctl connects only when it is about to call. */
Test(token_file, that_is_missing_ends_a_load_or_a_stream, .timeout = 60)
{
    DESK(desk, "tcp");
    EXPECT_EXIT(&desk, 1,
                RPCCTL(&desk, "--token-file", "/missing", "load", "Echo"));
    EXPECT_IN(desk.result.err, "/missing");
    EXPECT_OUT(&desk, "");
    EXPECT_EXIT(&desk, 1,
                RPCCTL(&desk, "--token-file", "/missing", "call", "Pour"));
    EXPECT_IN(desk.result.err, "/missing");
    cr_expect_str_eq(strchr(desk.result.err, '\n'), "\n", "%s",
                     desk.result.err);
}
