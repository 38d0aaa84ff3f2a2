/*
 * -H and --metadata. The probe's streams return each key "probe-*" as a header,
 * which -v prints after "<".
 */
#include "clients/rpcctl/desk.h"

#define POUR(desk, ...)                                                        \
    RPCCTL_REFLECTED(desk, "call", "Pour", "-v", __VA_ARGS__)

/* Check that a warning is the only one, and precedes the call. */
static void
expect_warning(const struct desk *desk, const char *text)
{
    const char *rest = desk->result.err + strcspn(desk->result.err, "\n");

    EXPECT_IN(desk->result.err, text);
    EXPECT_NOT_IN(rest, "warning");
}

Test(metadata, takes_base64_for_a_binary_key, .timeout = 60)
{
    DESK(desk, "ipc");
    EXPECT_EXIT(&desk, 0,
                POUR(&desk, "--metadata", "Probe-Bin: AAH/", "--metadata",
                     "probe-b-bin:_w", "--metadata", "probe-c: AAH/"));
    EXPECT_IN(desk.result.err, "> Probe-Bin: 0001ff\n");
    EXPECT_IN(desk.result.err, "< probe-bin: 0001ff\n");
    EXPECT_IN(desk.result.err, "< probe-b-bin: ff\n");
    EXPECT_IN(desk.result.err, "< probe-c: AAH/\n");
    EXPECT_NOT_IN(desk.result.err, "warning");
}

Test(metadata, of_h_stays_text_with_a_warning_of_base64, .timeout = 60)
{
    DESK(desk, "ipc");
    EXPECT_EXIT(&desk, 0,
                POUR(&desk, "-H", "probe-bin: AAH/", "-H", "a-bin: a text",
                     "-H", "b-bin:", "-H", "c: AAH/"));
    expect_warning(&desk, "warning: -H probe-bin: the value looks like base64");
    EXPECT_IN(desk.result.err, "< probe-bin: 4141482f\n");
}

Test(metadata, adds_values_to_a_key, .timeout = 60)
{
    DESK(desk, "ipc");
    EXPECT_EXIT(&desk, 0,
                POUR(&desk, "--metadata", "probe-a: 2", "-H", "probe-a: 1",
                     "--metadata", "Probe-A: 3", "--metadata", "cookie: a"));
    EXPECT_IN(desk.result.err, "< probe-a: 1, 2, 3\n");
    EXPECT_NOT_IN(desk.result.err, "warning");
}

Test(metadata, that_is_replaced_gets_a_warning, .timeout = 60)
{
    char path[160];

    DESK(desk, "ipc");
    EXPECT_EXIT(&desk, 0,
                POUR(&desk, "-H", "probe-a: lost", "-H", "probe-a: lost", "-H",
                     "Probe-A: 3", "-H", "probe-ab: 4"));
    expect_warning(&desk, "warning: -H probe-a: only the last value is sent");
    EXPECT_IN(desk.result.err, "< probe-a: 3\n");
    EXPECT_NOT_IN(desk.result.err, "lost");
    EXPECT_EXIT(&desk, 0,
                POUR(&desk, "-H", "Authorization: a", "--token-file",
                     desk_write(&desk, "token", "b\n", path)));
    expect_warning(&desk, "replaces the token of --token-file");
}

Test(metadata, that_is_invalid_is_named_without_its_value, .timeout = 60)
{
    static char large[2 * RPCRT_METADATA_BYTES_MAX] = "a-bin:";

    DESK(desk, "ipc");
    EXPECT_EXIT(&desk, 2, POUR(&desk, "--metadata", "a-bin: secret!"));
    EXPECT_IN(desk.result.err, "--metadata 'a-bin:...': expected base64");
    EXPECT_EXIT(&desk, 2,
                POUR(&desk, "-H", "cookie: a", "--metadata", "cookie: secret"));
    EXPECT_IN(desk.result.err, "--metadata 'cookie:...': ");
    EXPECT_NOT_IN(desk.result.err, "secret");
    memset(large + 6, 'A', sizeof large - 8);
    EXPECT_EXIT(&desk, 2, POUR(&desk, "--metadata", large));
    EXPECT_IN(desk.result.err, "too large");
}
