/*
 * The file of petstored --staff decides who is staff: after a reload, after a restore,
 * with a used-up quota, and at a server without the file.
 */
#include "tests/support/daemon.h"
#include "tests/support/service_fixture.h"

#include <criterion/criterion.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

static char folder[64], log_file[80];
static struct daemon store, shop;
static struct daemon_result result;

#define RUN(program, input, ...)                                               \
    (daemon_run_in(folder, program, (const char *[]){__VA_ARGS__, NULL},       \
                   input, &result),                                            \
     result.exit_code)
#define START(daemon, program, ...)                                            \
    cr_assert(daemon_start(daemon, program,                                    \
                           (const char *[]){__VA_ARGS__, NULL},                \
                           &(struct daemon_options){.folder = folder}))
#define STORE "--engine", "memory", "--no-auth", "--listen", "ipc://kv"
#define SHOP_FLAGS                                                             \
    "--kv", "ipc://kv", "--payment", "ipc://nobody", "--hash-memory", "8K",    \
        "--listen", "ipc://shop"
#define PETCTL(user, input, ...)                                               \
    RUN("PETCTL", input, "--address", "ipc://shop", "--session-file", user,    \
        "--timeout", "60s", __VA_ARGS__)

static bool
logs_in(const char *user, const char *password)
{
    return PETCTL(user, password, "login", user) == 0;
}

static void
await_login(const char *user, const char *password)
{
    while (!logs_in(user, password)) {
        (void)poll(NULL, 0, 200);
    }
}

static void
await_logged(const char *text)
{
    char lines[16384];

    do {
        FILE *file = fopen(log_file, "r");

        cr_assert_not_null(file);
        lines[fread(lines, 1, sizeof lines - 1, file)] = '\0';
        cr_assert_eq(fclose(file), 0);
        (void)poll(NULL, 0, 10);
    } while (strstr(lines, text) == NULL);
}

static void
start(void)
{
    daemon_folder_make(folder);
    (void)fixture_file(folder, "staff",
                       "sam first-password\nkim kims-password\n");
    START(&store, "KVD", STORE);
    (void)snprintf(log_file, sizeof log_file, "%s/log", folder);
    cr_assert(daemon_start(
        &shop, "PETSTORED",
        (const char *[]){SHOP_FLAGS, "--staff", "staff", NULL},
        &(struct daemon_options){.folder = folder, .log = log_file}));
    cr_assert(logs_in("sam", "first-password"), "%s", result.err);
    cr_assert(logs_in("kim", "kims-password"), "%s", result.err);
}

static void
end(void)
{
    cr_expect_eq(daemon_end(&shop, SIGTERM), 0);
    cr_expect_eq(daemon_end(&store, SIGTERM), 0);
    daemon_folder_remove(folder);
}

TestSuite(staff, .init = start, .fini = end, .timeout = 180);

static void
reload_with(const char *text)
{
    (void)fixture_file(folder, "staff", text);
    cr_assert_eq(kill(shop.pid, SIGHUP), 0);
}

static void
expect_only_sams_second_password(void)
{
    await_login("sam", "second-password");
    cr_expect_not(logs_in("sam", "first-password"));
    cr_expect_not(logs_in("kim", "kims-password"));
    cr_expect_neq(PETCTL("kim", NULL, "cart"), 0);
    cr_expect_neq(PETCTL("leaked", NULL, "cart"), 0);
}

Test(staff, who_left_stay_out_after_a_reload_and_a_restore)
{
    cr_assert_eq(PETCTL("leaked", "first-password", "login", "sam"), 0);
    cr_assert_eq(
        RUN("KVCTL", NULL, "--address", "ipc://kv", "snapshot", "night"), 0,
        "%s", result.err);
    reload_with("sam second-password\n");
    expect_only_sams_second_password();
    cr_expect_eq(daemon_end(&store, SIGTERM), 0);
    START(&store, "KVD", STORE, "--restore", "night", "--restore-wait-ms", "0");
    expect_only_sams_second_password();
}

Test(staff, are_none_at_a_server_without_the_file)
{
    cr_expect_eq(daemon_end(&shop, SIGTERM), 0);
    START(&shop, "PETSTORED", SHOP_FLAGS);
    cr_expect_neq(PETCTL("kim", NULL, "cart"), 0);
    cr_expect_not_null(strstr(result.err, "--staff"), "%s", result.err);
    cr_expect_not(logs_in("kim", "kims-password"));
}

static void
quota_use_up(void)
{
    cr_assert_eq(RUN("KVCTL", NULL, "--address", "ipc://kv", "quota", "default",
                     "--max", "1"),
                 0, "%s", result.err);
    cr_assert_neq(PETCTL("ann", "anns-password", "register", "ann"), 0);
}

Test(staff, get_a_new_password_while_the_quota_is_used_up)
{
    cr_assert_eq(PETCTL("leaked", "first-password", "login", "sam"), 0);
    quota_use_up();
    reload_with("eve eves-password\nsam second-password\n");
    expect_only_sams_second_password();

    /* Nor does the line that finds no room stop the shop from starting. */
    cr_expect_eq(daemon_end(&shop, SIGTERM), 0);
    START(&shop, "PETSTORED", SHOP_FLAGS, "--staff", "staff");
    cr_expect_eq(PETCTL("sam", NULL, "logout"), 0, "%s", result.err);
    cr_expect(logs_in("sam", "second-password"), "%s", result.err);
}

/* One of them has a session, and the other only a reserve. */
Test(staff, are_removed_while_the_quota_is_used_up)
{
    quota_use_up();
    cr_assert_eq(PETCTL("kim", NULL, "logout"), 0, "%s", result.err);
    cr_assert(logs_in("kim", "kims-password"), "%s", result.err);
    cr_assert_eq(PETCTL("kim", NULL, "logout"), 0, "%s", result.err);
    cr_expect_eq(PETCTL("sam", NULL, "staff", "remove", "kim"), 0, "%s",
                 result.err);
    cr_expect_eq(PETCTL("sam", NULL, "staff", "remove", "sam"), 0, "%s",
                 result.err);
    cr_expect_not(logs_in("kim", "kims-password"));
    cr_expect_not_null(strstr(result.err, "revoked"), "%s", result.err);
    cr_expect_not(logs_in("sam", "first-password"));
    cr_expect_not_null(strstr(result.err, "revoked"), "%s", result.err);
}

Test(staff, are_reloaded_while_the_store_is_away)
{
    cr_expect_eq(daemon_end(&store, SIGTERM), 0);
    reload_with("sam second-password\n");
    await_logged("SIGHUP: read anew");
    START(&store, "KVD", STORE);
    await_login("sam", "second-password");
}

Test(staff, from_a_pipe_stay_and_the_log_says_so)
{
    char path[96];

    (void)snprintf(path, sizeof path, "%s/staff", folder);
    cr_assert_eq(remove(path), 0);
    cr_assert_eq(mkfifo(path, 0600), 0);
    cr_assert_eq(kill(shop.pid, SIGHUP), 0);
    await_logged("SIGHUP: read anew");
    cr_expect_eq(daemon_lines_count(log_file, "doesn't change the staff"), 1);
    cr_expect(logs_in("kim", "kims-password"), "%s", result.err);
}

Test(staff, in_a_bad_file_fail_the_check_before_a_reload)
{
    cr_expect_eq(
        RUN("PETSTORED", NULL, SHOP_FLAGS, "--staff", "staff", "--check-files"),
        0, "%s", result.err);
    (void)fixture_file(folder, "staff", "sam\n");
    cr_expect_eq(
        RUN("PETSTORED", NULL, SHOP_FLAGS, "--staff", "staff", "--check-files"),
        1);
    cr_expect_not_null(strstr(result.err, "staff:1"), "%s", result.err);
}

/* 0.4 obeyed the newest of two lines, so the older one has a replaced password. */
Test(staff, with_two_lines_are_told_which_to_keep)
{
    (void)fixture_file(folder, "staff",
                       "sam first-password\nsam second-password\n");
    cr_expect_eq(
        RUN("PETSTORED", NULL, SHOP_FLAGS, "--staff", "staff", "--check-files"),
        1);
    cr_expect_not_null(strstr(result.err, "staff:2: an earlier line"), "%s",
                       result.err);
    cr_expect_not_null(strstr(result.err, "keep only the newest"));
}
