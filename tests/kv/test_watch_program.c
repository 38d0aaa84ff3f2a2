/*
 * kvctl watch and kvd as programs: what is printed, and that it goes on when
 * the server is killed, or ends and comes back.
 */
#include "support/daemon.h"

#include <criterion/criterion.h>
#include <rpcrt/status.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct desk {
    struct daemon daemon;
    char folder[64];
    struct daemon_result result;
};

static void
kvd_start(struct desk *desk)
{
    char data[96];
    char listen[96];
    const char *const arguments[] = {"--data",   data,   "--no-auth",
                                     "--listen", listen, NULL};

    (void)snprintf(data, sizeof(data), "%s/data", desk->folder);
    (void)snprintf(listen, sizeof(listen), "ipc://%s/socket", desk->folder);
    cr_assert(daemon_start(&desk->daemon, "KVD", arguments, NULL));
    cr_assert_eq(setenv("KVCTL_ADDRESS", desk->daemon.address, 1), 0);
}

static void
desk_open(struct desk *desk)
{
    daemon_folder_make(desk->folder);
    kvd_start(desk);
}

static void
desk_close(struct desk *desk)
{
    cr_assert_eq(daemon_end(&desk->daemon, SIGTERM), 0);
    daemon_folder_remove(desk->folder);
}

#define DESK(...) OPEN(desk, __VA_ARGS__)

/* Run kvctl to its end; returns what it printed. */
#define KVCTL(desk, ...) kvctl(desk, (const char *const[]){__VA_ARGS__, NULL})

static const char *
kvctl(struct desk *desk, const char *const *words)
{
    daemon_run("KVCTL", words, NULL, &desk->result);
    cr_assert_eq(desk->result.exit_code, 0, "%s", desk->result.err);
    return desk->result.out;
}

Test(kvctl_watch, prints_each_change_on_a_line, .timeout = 60)
{
    DESK(desk);
    KVCTL(&desk, "put", "pet/1", "a cat\n");
    KVCTL(&desk, "put", "order", "1");
    KVCTL(&desk, "put", "pet/2", "a dog");
    KVCTL(&desk, "del", "--prefix", "pet/");
    KVCTL(&desk, "put", "pet/3", "too late");
    cr_expect_str_eq(KVCTL(&desk, "watch", "--prefix", "pet/", "--revision",
                           "1", "--until-revision", "4"),
                     "pet/1\ta cat\\x0a\t1\t1\n"
                     "pet/2\ta dog\t1\t3\n"
                     "pet/1\t\t0\t4\n"
                     "pet/2\t\t0\t4\n");
    cr_expect_str_eq(KVCTL(&desk, "watch", "order", "--revision", "2",
                           "--until-revision", "5", "--json"),
                     "{\"key\":\"order\",\"value\":\"1\",\"create_revision\":2,"
                     "\"mod_revision\":2,\"version\":1}\n");
    cr_expect_str_eq(KVCTL(&desk, "watch", "--revision", "3", "--keys-only",
                           "--until-revision", "3"),
                     "pet/2\t1\t3\n");
}

Test(kvctl_watch, says_why_it_can_not_watch, .timeout = 60)
{
    const char *const words[] = {"watch", "--revision", "7", NULL};

    DESK(desk);
    daemon_run("KVCTL", words, NULL, &desk.result);
    cr_expect_eq(desk.result.exit_code, 64 + RPCRT_OUT_OF_RANGE);
    cr_expect_not_null(strstr(desk.result.err, "revision 7"));
}

Test(kvctl_watch, goes_on_when_the_server_comes_back, .timeout = 60)
{
    static const int signals[] = {SIGKILL, SIGTERM, SIGKILL};
    char command[512];
    char value[16];
    char line[64];
    char expected[64];
    FILE *watch;
    unsigned i;

    DESK(desk);
    (void)snprintf(
        command, sizeof(command),
        "exec %s --timeout 50s watch a --revision 1 --until-revision 4",
        getenv("KVCTL"));
    watch = popen(command, "r");
    cr_assert_not_null(watch);
    for (i = 1; i <= 4; i++) {
        (void)snprintf(value, sizeof(value), "%u", i);
        (void)snprintf(expected, sizeof(expected), "a\t%u\t%u\t%u\n", i, i, i);
        KVCTL(&desk, "put", "a", value);
        cr_assert_not_null(fgets(line, sizeof(line), watch));
        cr_expect_str_eq(line, expected);
        if (i < 4) {
            (void)daemon_end(&desk.daemon, signals[i - 1]);
            kvd_start(&desk);
        }
    }
    cr_expect_null(fgets(line, sizeof(line), watch));
    cr_expect_eq(pclose(watch), 0);
}

/* Nothing outside kvctl shows that a progress reply has arrived, so the test allows for four. */
Test(kvctl_watch, of_a_quiet_key_outlives_the_history, .timeout = 60)
{
    char line[256];
    FILE *watch;
    long pid;

    DESK(desk);
    KVCTL(&desk, "put", "quiet", "1");
    watch = popen(
        "echo $$; exec $KVCTL --timeout 50s watch quiet --revision 1 2>&1",
        "r");
    cr_assert_not_null(watch);
    cr_assert_not_null(fgets(line, sizeof(line), watch));
    pid = strtol(line, NULL, 10);
    cr_assert_gt(pid, 1);
    cr_assert_not_null(fgets(line, sizeof(line), watch));
    KVCTL(&desk, "put", "busy", "1");
    KVCTL(&desk, "put", "busy", "2");
    KVCTL(&desk, "put", "busy", "3");
    KVCTL(&desk, "compact", "4");
    (void)poll(NULL, 0, 2000);
    (void)daemon_end(&desk.daemon, SIGTERM);
    kvd_start(&desk);
    KVCTL(&desk, "put", "quiet", "2");
    cr_expect_not_null(fgets(line, sizeof(line), watch));
    cr_expect_str_eq(line, "quiet\t2\t2\t5\n");
    (void)kill((pid_t)pid, SIGTERM);
    (void)pclose(watch);
}
