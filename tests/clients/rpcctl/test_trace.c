/*
 * rpcctl trace: what it draws and chooses, from logs as people have them.
 */
#include "clients/rpcctl/desk.h"
#include "rpcctl/spans.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <zlib.h>

#define ID "4bf92f3577b34da6a3ce929d0e0e4736"
#define ID_2 "4bf90000000000000000000000000002"
#define ID_3 "33333333333333333333333333333333"
/* A line of a daemon. `id` and `parent` are one digit; `start` is eight, in
 * microseconds after 2026 began. */
#define SPAN_OF(trace, program, method, side, id, parent, start, us, code)     \
    "time=2026-01-01T00:00:00.000Z level=info program=" program                \
    " span=\"/a.v1.A/" method "\" side=" side " trace=00-" trace               \
    "-000000000000000" id "-01 parent=000000000000000" parent                  \
    " start_us=17672256" start " us=" us " code=" code "\n"
#define SPAN(...) SPAN_OF(ID, __VA_ARGS__)

#define TRACE(desk, input, ...)                                                \
    desk_run_bare(desk, input,                                                 \
                  (const char *const[]){"trace", __VA_ARGS__, NULL})

/* clang-format off */
static const char shop[] =
    SPAN("shop", "Txn", "client", "2", "1", "00000000", "40000", "OK")
    "time=2026-01-01T00:00:00.000Z level=info program=shop msg=\"hello\"\n"
    SPAN("shop", "Charge", "client", "3", "1", "00050000", "30000", "ABORTED msg=\"declined\"")
    SPAN("shop", "Checkout", "server", "1", "f", "00000000", "100000", "ABORTED msg=\"unpaid\"");
static const char bank[] =
    SPAN("bank", "Charge", "server", "4", "3", "00060000", "10000", "ABORTED msg=\"declined\"");
static const char others[] =
    SPAN_OF(ID_2, "shop", "Slow", "server", "1", "0", "01000000", "900000", "OK")
    SPAN_OF(ID_3, "shop", "Check", "server", "1", "0", "02000000", "10", "OK");
/* clang-format on */

Test(rpcctl_trace, draws_a_waterfall_from_several_logs, .timeout = 60)
{
    char path[160];

    DESK(desk, NULL);
    desk_write(&desk, "shop.log", shop, path);
    EXPECT_EXIT(&desk, 0, TRACE(&desk, bank, path, "-", path));
    /* clang-format off */
    EXPECT_OUT(&desk,
        "trace " ID "  2026-01-01 00:00:00 UTC  100.00 ms\n"
        "shop Checkout    ██████████████████████████████████████████████████████████████   100.00 ms  ABORTED\n"
        "  shop → Txn     █████████████████████████                                         40.00 ms\n"
        "  shop → Charge                                 ███████████████████                30.00 ms  ABORTED\n"
        "    bank Charge                                       ██████                       10.00 ms  ABORTED\n"
        "      ! declined\n");
    /* clang-format on */
    cr_assert_str_eq(desk.result.err, "");
    EXPECT_EXIT(&desk, 0, TRACE(&desk, bank, "--json", path, "-"));
    EXPECT_IN(desk.result.out,
              "}\n{\"trace_id\":\"" ID "\",\"span_id\":\"0000000000000004\","
              "\"parent_id\":\"0000000000000003\",\"depth\":2,\"program\":"
              "\"bank\",\"method\":\"/a.v1.A/Charge\",\"side\":\"server\","
              "\"start_us\":1767225600060000,\"us\":10000,\"moved_us\":0,"
              "\"code\":\"ABORTED\",\"message\":\"declined\"}\n");
}

Test(rpcctl_trace, reads_a_log_in_utf16, .timeout = 60)
{
    char path[160];
    FILE *file;

    DESK(desk, NULL);
    desk_write(&desk, "shop.log", "", path);
    file = fopen(path, "we");
    cr_assert_not_null(file);
    (void)fputs("\xff\xfe", file);
    /* The spans come after the first piece that is read. */
    for (size_t i = 0; i < 10000 + strlen(shop); i++) {
        (void)fputc(i < 10000 ? '\n' : shop[i - 10000], file);
        (void)fputc(0, file);
    }
    cr_assert_eq(fflush(file), 0);
    EXPECT_EXIT(&desk, 0, TRACE(&desk, "", path));
    EXPECT_IN(desk.result.out, "shop Checkout");
    (void)fputs("\xdc\xdc", file);
    cr_assert_eq(fclose(file), 0);
    EXPECT_EXIT(&desk, 1, TRACE(&desk, "", path));
    EXPECT_IN(desk.result.err, "not valid UTF-16");
}

Test(rpcctl_trace, reads_a_character_in_utf16_that_spans_two_pieces,
     .timeout = 60)
{
    char path[160];
    FILE *file;

    DESK(desk, NULL);
    desk_write(&desk, "shop.log", "", path);
    file = fopen(path, "we");
    cr_assert_not_null(file);
    /* After the mark, each multiple of four bytes is inside a surrogate pair. */
    (void)fputs("\xff\xfe", file);
    for (size_t i = 0; i < 10000; i++) {
        (void)fputs("\x3d\xd8\x08\xdc", file);
    }
    for (size_t i = 0; i <= strlen(shop); i++) {
        (void)fputc(i == 0 ? '\n' : shop[i - 1], file);
        (void)fputc(0, file);
    }
    cr_assert_eq(fclose(file), 0);
    EXPECT_EXIT(&desk, 0, TRACE(&desk, "", path));
    EXPECT_IN(desk.result.out, "shop Checkout");
}

Test(rpcctl_trace, refuses_an_endless_log, .timeout = 300)
{
    DESK(desk, NULL);
    EXPECT_EXIT(&desk, 1, TRACE(&desk, "", "/dev/zero"));
    EXPECT_IN(desk.result.err, "too large: the limit is 1 GiB");
}

Test(rpcctl_trace, lists_and_chooses_traces, .timeout = 60)
{
    static const char *const choices[][3] = {
        {"--", "-", ID}, /* the later ones made no calls */
        {"--slowest", "-", ID_2},
        {"--method=Check", "-", ID_3},
        {"--method=a.v1.A/Txn", "-", ID},
        {"--id=4BF90", "-", ID_2},
        {"--id=00-" ID_3 "-0000000000000009-01", "-", ID_3}};
    char path[160];

    DESK(desk, NULL);
    desk_write(&desk, "shop.log", shop, path);
    for (size_t i = 0; i < sizeof choices / sizeof choices[0]; i++) {
        EXPECT_EXIT(&desk, 0,
                    TRACE(&desk, others, path, choices[i][0], choices[i][1]));
        EXPECT_IN(desk.result.out, choices[i][2]);
    }
    EXPECT_EXIT(&desk, 0, TRACE(&desk, others, "--list", "-", path));
    /* clang-format off */
    EXPECT_OUT(&desk,
        ID "\t2026-01-01 00:00:00 UTC\t100.00\t3\t/a.v1.A/Checkout\tABORTED\n"
        ID_2 "\t2026-01-01 00:00:01 UTC\t900.00\t1\t/a.v1.A/Slow\tOK\n"
        ID_3 "\t2026-01-01 00:00:02 UTC\t0.01\t1\t/a.v1.A/Check\tOK\n");
    /* clang-format on */
    EXPECT_EXIT(&desk, 0, TRACE(&desk, shop, "--list", "--json", "-"));
    EXPECT_OUT(&desk, "{\"trace_id\":\"" ID "\",\"start_us\":1767225600000000,"
                      "\"us\":100000,\"spans\":3,\"method\":"
                      "\"/a.v1.A/Checkout\",\"code\":\"ABORTED\"}\n");
    EXPECT_EXIT(&desk, 1, TRACE(&desk, others, "--id", "4bf9", "-", path));
    EXPECT_IN(desk.result.err, "2 traces begin with 4bf9");
    EXPECT_EXIT(&desk, 1, TRACE(&desk, "", "--method", "harge", path));
    EXPECT_IN(desk.result.err, "no trace matches");
    EXPECT_EXIT(&desk, 2, TRACE(&desk, "", "--id", "Checkout", path));
}

Test(rpcctl_trace, says_what_is_wrong_with_a_log, .timeout = 60)
{
    DESK(desk, NULL);
    EXPECT_EXIT(&desk, 1, TRACE(&desk, "hello\nspan=\"/a.v1.A/B\" si", "-"));
    EXPECT_IN(desk.result.err, "skipped 1 cut or damaged span\n");
    EXPECT_IN(desk.result.err, "no spans; start the servers with --trace-one");
    EXPECT_EXIT(&desk, 1, TRACE(&desk, "", "no-such.log"));
    EXPECT_IN(desk.result.err, "no-such.log: No such file");
    EXPECT_EXIT(&desk, 1, TRACE(&desk, "", desk.folder));
    EXPECT_IN(desk.result.err, ": Is a directory");
}

Test(rpcctl_trace, reads_a_daemons_log_and_a_compressed_one, .timeout = 60)
{
    struct daemon_options options = {.log = NULL};
    struct daemon kvd;
    char path[160];
    gzFile file;

    DESK(desk, NULL);
    options.log = desk_write(&desk, "store.log", "", path);
    cr_assert(daemon_start(&kvd, "KVD",
                           (const char *[]){"--engine", "memory", "--no-auth",
                                            "--listen", "tcp://127.0.0.1:0",
                                            "--trace-one-in", "1", NULL},
                           &options));
    EXPECT_EXIT(&desk, 0, RPCCTL_BARE(&desk, kvd.address, "health"));
    cr_assert_eq(daemon_end(&kvd, SIGTERM), 0);
    EXPECT_EXIT(&desk, 0, TRACE(&desk, "", path));
    EXPECT_IN(desk.result.out, " ms\nkvd Check  █");

    file = gzopen(desk_write(&desk, "bank.log.2.gz", "", path), "wb");
    cr_assert(gzputs(file, bank) > 0 && gzclose(file) == Z_OK);
    EXPECT_EXIT(&desk, 0, TRACE(&desk, "", path));
    EXPECT_IN(desk.result.out, " ms\nbank Charge  █");
}

/* The bank's span in a call of the shop's from 50 to 80 ms, which ends with `code`. */
#define CALLED(code, start)                                                    \
    SPAN("shop", "Charge", "client", "3", "0", "10050000", "30000", code)      \
    SPAN("bank", "Charge", "server", "4", "3", start, "10000", code)

Test(rpcctl_trace, moves_only_spans_whose_times_are_impossible, .timeout = 60)
{
    /* clang-format off */
    static const char *const cases[][2] = {
        {CALLED("OK", "10051000"), NULL},
        {CALLED("OK", "05060000"), "~ moved by +5000.00 ms"},
        {CALLED("OK", "15060000"), "~ moved by -5000.00 ms"},
        {CALLED("DEADLINE_EXCEEDED", "10075000"), NULL},
        {CALLED("OK", "10051000") /* and a hedged attempt that lost */
         SPAN("bank", "Charge", "server", "5", "3", "10075000", "10000", "OK"), NULL}};
    static const char chain[] = CALLED("OK", "15060000")
        SPAN("bank", "Txn", "client", "5", "4", "15061000", "8000", "OK")
        SPAN("kvd", "Txn", "server", "6", "5", "10062000", "1000", "OK");
    /* clang-format on */

    DESK(desk, NULL);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        EXPECT_EXIT(&desk, 0, TRACE(&desk, cases[i][0], "-"));
        if (cases[i][1] != NULL) {
            EXPECT_IN(desk.result.out, cases[i][1]);
            EXPECT_IN(desk.result.out, "UTC  30.00 ms\n");
        } else {
            EXPECT_NOT_IN(desk.result.out, "moved");
        }
    }
    /* The bank's call moves with the bank; the store's clock is right. */
    EXPECT_EXIT(&desk, 0, TRACE(&desk, chain, "--json", "-"));
    EXPECT_IN(desk.result.out, "10061000,\"us\":8000,\"moved_us\":-5000000,");
    EXPECT_IN(desk.result.out, "10062000,\"us\":1000,\"moved_us\":0,");
}

Test(rpcctl_trace, draws_orphans_and_loops, .timeout = 60)
{
    /* clang-format off */
    static const char log[] =
        SPAN("a", "One", "server", "1", "2", "00000000", "0", "OK")
        SPAN("a", "Two", "server", "2", "1", "00000000", "0", "OK")
        SPAN("a", "Own", "server", "3", "3", "00000000", "0", "OK")
        SPAN("a", "Lost", "server", "4", "9", "00000000", "0", "OK");
    /* clang-format on */

    DESK(desk, NULL);
    EXPECT_EXIT(&desk, 0, TRACE(&desk, log, "-"));
    EXPECT_IN(desk.result.out, "\na One    █");
    EXPECT_IN(desk.result.out, "\n  a Two  █");
    EXPECT_IN(desk.result.out, "\na Own    █");
    EXPECT_IN(desk.result.out, "\na Lost   █");
}

/* -- forms of logs --------------------------------------------------------- */

#define PARENT "00-" ID "-0000000000000001-01"
#define REST " side=server trace=" PARENT " start_us=1000 us=142 code=NOT_FOUND"
#define LINE "span=\"/a.B/C\"" REST " msg=\"no \\\"é\\\"\""
/* The same in a string of JSON. */
#define QUOTED                                                                 \
    "span=\\\"/a.B/C\\\"" REST " msg=\\\"no \\\\\\\"\\u00e9\\\\\\\"\\\""
#define MEMBERS                                                                \
    "\"code\": \"NOT_FOUND\", \"msg\": \"no \\\"é\\\"\", \"side\": "           \
    "\"server\", \"span\": \"/a.B/C\", \"start_us\": \"1000\", \"trace\": "    \
    "\"" PARENT "\", \"us\": 142"

static struct spans spans;

static void
read_log(const void *bytes, size_t size)
{
    spans_free(&spans);
    memset(&spans, 0, sizeof spans);
    spans_log_begin(&spans, "/var/log/file.log.1");
    spans_log_add(&spans, bytes, size);
    spans_log_end(&spans);
}

static void
expect_span(const char *program, const char *log)
{
    cr_assert_eq(spans.n_items, 1, "%s", log);
    cr_assert_str_eq(spans.items[0].program, program, "%s", log);
    cr_assert_str_eq(spans.items[0].method, "/a.B/C", "%s", log);
    cr_assert_eq(spans.items[0].us, 142, "%s", log);
}

static const char *const forms[][2] = {
    {"file", LINE},
    {"file", "\xef\xbb\xbf" LINE "\r\n\r\n"},
    {"file", "a\r" LINE "\rb"},
    {"kvd", "<6>time=1 level=info program=kvd " LINE "\n"},
    {"door", "Jan 01 00:00:00 host door[412]: " LINE},
    {"kvd", "2026-01-01T00:00:00+0000 host sh[412]: program=kvd " LINE},
    {"kvd", "\033[36mstore-1  | \033[0mprogram=kvd " LINE "\033[K"},
    {"kvd", "2026-01-01T00:00:00.1Z stderr F program=kvd " LINE},
    {"kvd", "program=kvd span=\"/x.Y/Z\" side=client parent=12" /* cut */
            "time=1 program=kvd " LINE},
    {"door", "{\"MESSAGE\":\"" QUOTED "\",\"SYSLOG_IDENTIFIER\":\"door\"}"},
    {"file", "{\n\t\"_PID\" : \"1\",\n\t\"MESSAGE\" : \"" QUOTED "\"\n}\n"},
    {"kvd", "{\"log\":\"\\u003c6\\u003eprogram=kvd " QUOTED "\\n\",\"a\":[1]}"},
    {"file", "{\"level\":\"info\",\"span\":\"main\",\"msg\":\"" QUOTED "\"}"},
    {"kvd", "{\"program\": \"kvd\", \"fields\": {" MEMBERS "}}"}};

Test(rpcctl_logs, are_read_in_any_form)
{
    static const char ascii[] = "span=\"/a.B/C\"" REST "\r\n";
    static char bytes[2 * SPANS_LINE_SIZE];

    for (size_t i = 0; i < sizeof forms / sizeof forms[0]; i++) {
        read_log(forms[i][1], strlen(forms[i][1]));
        expect_span(forms[i][0], forms[i][1]);
        cr_assert_str_eq(spans.items[0].message, "no \"é\"", "%s", forms[i][1]);
        cr_assert_eq(spans.n_damaged, 0, "%s", forms[i][1]);
    }
    memset(bytes, 'x', sizeof bytes - 1000);
    memcpy(bytes + sizeof bytes - sizeof ascii, ascii, sizeof ascii);
    read_log(bytes, sizeof bytes);
    expect_span("file", "a long line and a hole");
}

Test(rpcctl_logs, give_no_wrong_span_wherever_they_are_cut)
{
    for (size_t i = 0; i < sizeof forms / sizeof forms[0]; i++) {
        const char *log = forms[i][1];

        for (size_t n = 0; n < strlen(log); n++) {
            read_log(log, n);
            cr_assert(spans.n_items == 0 || spans.items[0].us == 142, "%.*s",
                      (int)n, log);
        }
    }
}

Test(rpcctl_logs, let_no_client_forge_a_span_or_control_the_terminal)
{
    static const char *const forged[] = {
        "method=\"/a.B/C\" code=NOT_FOUND us=1 msg=\"no key " QUOTED "\"",
        "level=warning msg=\"" QUOTED "\"",
        "{\"code\":\"NOT_FOUND\",\"msg\":\"no key " QUOTED "\"}"};
    static const char wild[] =
        "span=\"/a.B/C\"" REST " msg=\"\\u001b[2J\xff\\u202e\\ud83d\\ude00\"";

    for (size_t i = 0; i < sizeof forged / sizeof forged[0]; i++) {
        read_log(forged[i], strlen(forged[i]));
        cr_assert_eq(spans.n_items + spans.n_damaged, 0, "%s", forged[i]);
    }
    read_log(wild, strlen(wild));
    expect_span("file", wild);
    cr_assert_str_eq(spans.items[0].message, " [2J? \xf0\x9f\x98\x80");
}
