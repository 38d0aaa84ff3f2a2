/*
 * Reads lines "ONLY_LISTED|IGNORED|UNORDERED|ACTUAL|EXPECTED" from the file `cases`, and writes
 * each comparison's report, or an empty line, to `reports`. A message is in hex, but
 * EXPECTED may be JSON. See draw.py.
 */
#include "support/tree.server.h"

#include <rpcrt/test.h>

static ProtobufCMessage *
parse(char *hex)
{
    size_t n = strspn(hex, "0123456789abcdef") / 2;
    ProtobufCMessage *message;

    for (size_t i = 0; i < n; i++) {
        const char digits[] = {hex[2 * i], hex[2 * i + 1], '\0'};

        hex[i] = (char)strtol(digits, NULL, 16);
    }
    RPCRT_ASSERT_OK(NULL, rpcrt_unpack_message(&test__tree__tree__descriptor,
                                               hex, n, NULL, &message));
    return message;
}

static void
compare(char *line, FILE *out)
{
    char report[RPCRT__TEST_REPORT_SIZE] = "";
    ProtobufCMessage *actual, *expected = NULL;

    rpcrt_test_only_listed(*strsep(&line, "|") == '1');
    rpcrt_test_ignore(strsep(&line, "|"));
    rpcrt_test_any_order(strsep(&line, "|"));
    actual = parse(strsep(&line, "|"));
    if (*line == '{') {
        (void)rpcrt__test_check_json(report, actual, "tree", line);
    } else {
        expected = parse(line);
        (void)rpcrt__test_check_equal(report, actual, "tree", expected);
    }
    /* draw.py finds a message equal to one that lists no field. */
    (void)fprintf(out, "%s\n",
                  strstr(report, "lists no field") != NULL ? "" : report);
    protobuf_c_message_free_unpacked(actual, NULL);
    protobuf_c_message_free_unpacked(expected, NULL);
}

Test(oracle, compares_each_case)
{
    FILE *in = fopen("cases", "r"), *out = fopen("reports", "w");
    char *line = NULL;
    size_t size;

    cr_assert(in != NULL && out != NULL);
    RPCRT_ASSERT_OK(NULL, rpcrt_server_add_types(rpcrt_test_server(NULL),
                                                 &support_tree_proto));
    while (getline(&line, &size, in) > 0) {
        compare(line, out);
    }
    free(line);
    cr_assert(fclose(in) == 0 && fclose(out) == 0);
}
