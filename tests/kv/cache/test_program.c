/*
 * kvd with a cache as a program: its flags, its token, and an origin that is
 * away, or is not the one that it was.
 */
#include "kv/remote/remote.h"
#include "kv/v1/kv.client.h"

#include "tests/support/daemon.h"
#include "tests/support/dial.h"
#include "tests/support/port.h"
#include "tests/support/tokens.h"

#include <criterion/criterion.h>
#include <rpcrt/rpcrt.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define EXIT_OF(code) (64 + (code))

struct bench {
    struct daemon origin;
    struct daemon cache;
    char folder[64];
    char listen[96];
    char tokens[96]; /* of the origin */
    char token[96];  /* that the cache shows to it */
    struct daemon_result result;
};

static void
origin_start(struct bench *bench)
{
    const char *const arguments[] = {"--engine",    "memory",   "--tokens",
                                     bench->tokens, "--listen", bench->listen,
                                     NULL};

    cr_assert(daemon_start(&bench->origin, "KVD", arguments, NULL));
}

/* An origin that knows one operator, and a cache that shows this token. */
static void
bench_open(struct bench *bench, const char *token)
{
    char line[256] = "";

    daemon_folder_make(bench->folder);
    (void)snprintf(bench->listen, sizeof(bench->listen), "ipc://%s/socket",
                   bench->folder);
    (void)snprintf(bench->tokens, sizeof(bench->tokens), "%s/tokens",
                   bench->folder);
    (void)snprintf(bench->token, sizeof(bench->token), "%s/token",
                   bench->folder);
    token_line("anybody", "keeper", "operator", line, sizeof(line));
    daemon_file_write(bench->tokens, line);
    daemon_file_write(bench->token, token);
    origin_start(bench);
    {
        const char *const arguments[] = {
            "--cache-of",        bench->listen,        "--no-auth",  "--listen",
            "tcp://127.0.0.1:0", "--cache-token-file", bench->token, NULL};

        cr_assert(daemon_start(&bench->cache, "KVD", arguments, NULL));
    }
    cr_assert_eq(setenv("KVCTL_ADDRESS", bench->cache.address, 1), 0);
}

static void
bench_close(struct bench *bench)
{
    cr_assert_eq(daemon_end(&bench->cache, SIGTERM), 0);
    cr_assert_eq(daemon_end(&bench->origin, SIGTERM), 0);
    daemon_folder_remove(bench->folder);
}

#define BENCH(...) OPEN(bench, __VA_ARGS__)

/* Run a program with words; returns the exit code. */
#define RUN(bench, program, ...)                                               \
    run_words(bench, program, (const char *const[]){__VA_ARGS__, NULL})

static int
run_words(struct bench *bench, const char *program, const char *const *words)
{
    daemon_run(program, words, NULL, &bench->result);
    return bench->result.exit_code;
}

#define EXPECT_IN(text, part)                                                  \
    cr_assert_not_null(strstr(text, part), "'%s' is not in '%s'", part, text)

Test(kvd_cache, refuses_flags_that_make_no_sense, .timeout = 60)
{
    static const struct {
        const char *words[6];
        const char *wrong;
    } lines[] = {
        {{"--cache-of", "tcp://a:1", "--cache-stale", "maybe"},
         "--cache-stale"},
        {{"--cache-of", "tcp://a:1", "--data", "/nowhere"}, "--cache-of"},
        {{"--cache-of", "tcp://a:1", "--restore", "/nowhere"}, "--cache-of"},
        {{"--cache-of", "tcp://a:1", "--cache", "1K"}, "--cache"},
        {{"--engine", "memory", "--cache-stale", "pass"}, "needs a cache"},
        {{"--engine", "memory", "--cache-token-file", "x"}, "--cache-of"},
    };
    struct bench bench;
    size_t i;

    for (i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
        const char *const *words = lines[i].words;

        cr_assert_eq(RUN(&bench, "KVD", "--listen", "tcp://127.0.0.1:0",
                         "--no-auth", words[0], words[1], words[2], words[3]),
                     2);
        EXPECT_IN(bench.result.err, lines[i].wrong);
    }
}

/* What clients wait for may be the store behind it. */
Test(kvd_cache, counts_its_calls_to_the_store, .timeout = 60)
{
    static char page[1u << 20];
    struct daemon front;
    char admin[96];

    BENCH(bench, "keeper");
    (void)snprintf(admin, sizeof(admin), "unix:%s/admin", bench.folder);
    {
        const char *const arguments[] = {"--cache-of",
                                         bench.listen,
                                         "--no-auth",
                                         "--cache-token-file",
                                         bench.token,
                                         "--listen",
                                         "http://127.0.0.1:0",
                                         "--admin-listen",
                                         admin,
                                         NULL};

        cr_assert(daemon_start(&front, "KVD", arguments, NULL));
    }
    cr_assert_eq(
        RUN(&bench, "KVCTL", "--address", front.address, "put", "a", "1"), 0);
    daemon_metrics(admin + strlen("unix:"), page, sizeof(page));
    cr_expect_not_null(strstr(page, "\nrpcrt_client_calls_total{method=\"/"
                                    "kv.v1.Kv/Txn\",code=\"OK\"} 1\n"),
                       "%s", page);
    /* Two builds may have one version. */
    cr_expect_not_null(strstr(page, "\",build=\""), "%s", page);
    cr_assert_eq(daemon_end(&front, SIGTERM), 0);
}

Test(kvd_cache, says_whose_fault_it_is, .timeout = 60)
{
    struct bench bench;

    bench_open(&bench, "stranger");
    cr_assert_eq(RUN(&bench, "KVCTL", "get", "a"), EXIT_OF(RPCRT_UNAVAILABLE));
    EXPECT_IN(bench.result.err, bench.listen);
    EXPECT_IN(bench.result.err, "token");
    bench_close(&bench);

    bench_open(&bench, "keeper");
    cr_assert_eq(RUN(&bench, "KVCTL", "put", "a", "1"), 0);
    cr_assert_neq(daemon_end(&bench.origin, SIGKILL), 0);
    cr_assert_eq(RUN(&bench, "KVCTL", "get", "a"), EXIT_OF(RPCRT_UNAVAILABLE));
    EXPECT_IN(bench.result.err, bench.listen);
    origin_start(&bench);
    bench_close(&bench);
}

/* But not to everybody: where the store is, is its operators' business. */
Test(kvd_cache, tells_clients_nothing_of_the_store_behind, .timeout = 60)
{
    const char *const fields[] = {"get", "put", "status"};
    struct daemon front;
    char own[96];
    char shown[96];
    char line[256] = "";
    size_t i;

    BENCH(bench, "keeper");
    (void)snprintf(own, sizeof(own), "%s/own", bench.folder);
    (void)snprintf(shown, sizeof(shown), "%s/shown", bench.folder);
    token_line("red", "client", "", line, sizeof(line));
    token_line("red", "keeper", "operator", line, sizeof(line));
    daemon_file_write(own, line);
    {
        const char *const arguments[] = {
            "--cache-of", bench.listen,         "--tokens",
            own,          "--cache-token-file", bench.token,
            "--listen",   "tcp://127.0.0.1:0",  NULL};

        cr_assert(daemon_start(&front, "KVD", arguments, NULL));
    }
    cr_assert_eq(setenv("KVCTL_ADDRESS", front.address, 1), 0);
    cr_assert_neq(daemon_end(&bench.origin, SIGKILL), 0);
    for (i = 0; i < 6; i++) {
        const char *field = fields[i / 2];
        bool operates = i % 2 == 1;

        daemon_file_write(shown, operates ? "keeper" : "client");
        cr_assert_eq(RUN(&bench, "KVCTL", "--token-file", shown, field,
                         i / 2 == 2 ? "--json" : "a", i / 2 == 1 ? "1" : NULL),
                     EXIT_OF(RPCRT_UNAVAILABLE));
        cr_expect_eq(strstr(bench.result.err, bench.listen) != NULL, operates,
                     "%s: %s", field, bench.result.err);
    }
    cr_assert_eq(daemon_end(&front, SIGTERM), 0);
    origin_start(&bench);
}

/* Everything that needs the store itself, by which operators look after it. */
Test(kvd_cache, names_who_can_do_what_it_can_not, .timeout = 60)
{
    const struct common_link link = {.address = port_refusing()};
    const struct kvs_scan scan = {.revision = 0};
    struct common_error error = {.text = ""};
    struct kvs_remote *origin = NULL;
    struct kvs_header header;

    cr_assert_eq(kvs_remote_open(&link, &error, &origin), RPCRT_OK);
    cr_assert_eq(
        kvs_engine_scan(kvs_remote_engine(origin), &scan, &error, &header),
        RPCRT_UNIMPLEMENTED);
    EXPECT_IN(error.text, link.address);
    cr_assert_eq(
        kvs_engine_compact(kvs_remote_engine(origin), 1, &error, &header),
        RPCRT_UNIMPLEMENTED);
    EXPECT_IN(error.text, link.address);
    kvs_engine_close(kvs_remote_engine(origin));
}

/* -- another store --------------------------------------------------------- */

/* What the key "a" has, however old that is; '?' without an answer. */
static char
get(struct rpcrt_call *call)
{
    Kv__V1__RangeRequest request = KV__V1__RANGE_REQUEST__INIT;
    const Kv__V1__RangeReply *reply;
    uint8_t key[] = "a";

    request.key = (ProtobufCBinaryData){1, key};
    request.max_age_ms = UINT32_MAX;
    if (kv_range(call, &request, &reply) != RPCRT_OK) {
        return '?';
    }
    return reply->n_entries == 0 ? '-' : (char)reply->entries[0]->value.data[0];
}

Test(kvd_cache, forgets_a_store_that_was_replaced, .timeout = 60)
{
    char seen = '1';
    unsigned i;

    BENCH(bench, "keeper");
    DIAL(call, bench.cache.address, NULL, 5000);
    cr_assert_eq(RUN(&bench, "KVCTL", "put", "a", "1"), 0);
    cr_assert_eq(get(call), '1');
    cr_assert_neq(daemon_end(&bench.origin, SIGKILL), 0);
    cr_assert_eq(get(call), '1', "what is known stays");
    origin_start(&bench);
    while (seen == '1') {
        seen = get(call);
    }
    for (i = 0; i < 1000; i++) {
        cr_assert_neq(get(call), '1', "it is back");
    }
    cr_assert_eq(get(call), '-');
}
