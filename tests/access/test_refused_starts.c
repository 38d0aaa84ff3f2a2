/*
 * Daemons don't start with files or flags that would leave them open, or in the wrong role.
 */
#include "tests/support/daemon.h"
#include "tests/support/service_fixture.h"

#include <criterion/criterion.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define WORDS(...) ((const char *const[]){__VA_ARGS__, NULL})
#define STORE "--listen", "ipc://kv", "--data", "data", "--no-auth"

static char folder[64];

static void
start(void)
{
    daemon_folder_make(folder);
}

static void
end(void)
{
    daemon_folder_remove(folder);
}

static void
store_create(void)
{
    struct daemon daemon;

    cr_assert(daemon_start(&daemon, "KVD", WORDS(STORE),
                           &(struct daemon_options){.folder = folder}));
    cr_assert_eq(daemon_end(&daemon, SIGTERM), 0);
}

static void
expect_refusal(const char *program, const char *const *arguments,
               const char *why)
{
    const struct daemon_options options = {.folder = folder,
                                           .log = fixture_path(folder, "log")};
    struct daemon daemon;

    cr_assert_not(daemon_start(&daemon, program, arguments, &options));
    cr_expect_gt(daemon_lines_count(options.log, why), 0, "%s", why);
}

TestSuite(refused_starts, .init = start, .fini = end, .timeout = 60);

Test(refused_starts, a_link_to_a_store_elsewhere)
{
    store_create();
    cr_assert_eq(rename(fixture_path(folder, "data/data.mdb"),
                        fixture_path(folder, "moved")),
                 0);
    cr_assert_eq(symlink("../moved", fixture_path(folder, "data/data.mdb")), 0);
    expect_refusal("KVD", WORDS(STORE), "is a link");
}

/* The directory may be a replica's, which must not take writes. */
Test(refused_starts, a_single_server_with_a_damaged_member_file)
{
    store_create();
    (void)fixture_file(folder, "data/kvd.member", "role rep");
    expect_refusal("KVD", WORDS(STORE), "kvd.member can't be understood");
}

Test(refused_starts, a_primary_with_a_misspelt_ack)
{
    expect_refusal("KVD",
                   WORDS(STORE, "--role", "primary", "--ack", "semisync",
                         "--peer-listen", "ipc://peers"),
                   "--ack: expected");
}

Test(refused_starts, a_shop_without_its_payment_token)
{
    expect_refusal("PETSTORED",
                   WORDS("--listen", "ipc://shop", "--kv", "ipc://kv",
                         "--payment", "ipc://payment", "--payment-token-file",
                         "missing.token"),
                   "missing.token");
}

/* systemd runs this check before a reload. It needs no secrets and no store. */
Test(refused_starts, paymentd_checks_its_files_without_starting)
{
    const char *const *words = WORDS(
        "--listen", "ipc://payment", "--insecure-plaintext", "--kv", "ipc://kv",
        "--tokens", "tokens", "--secrets", "secrets", "--check-files");
    struct daemon_result result;
    char line[256] = "";

    token_line("merchant red", "secret", "", line, sizeof line);
    (void)fixture_file(folder, "tokens", line);
    daemon_run_in(folder, "PAYMENTD", words, NULL, &result);
    cr_expect_eq(result.exit_code, 0, "%s", result.err);
    (void)fixture_file(folder, "tokens", "a slip\n");
    daemon_run_in(folder, "PAYMENTD", words, NULL, &result);
    cr_expect_eq(result.exit_code, 1);
    cr_expect_not_null(strstr(result.err, "tokens:1"), "%s", result.err);
}
