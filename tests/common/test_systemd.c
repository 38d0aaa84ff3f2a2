/*
 * What a service manager gives to a daemon, and is told by it.
 */
#include "common/systemd.h"

#include "support/probe.h"

#include <criterion/criterion.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <rpcrt/health.h>
#include <rpcrt/interceptor.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

static void
set(const char *variable, unsigned long long number)
{
    char text[64];

    (void)snprintf(text, sizeof(text), "%llu", number);
    cr_assert_eq(setenv(variable, text, 1), 0);
}

/* Five sockets, two of which have the same name. */
static void
give_sockets(void)
{
    set("LISTEN_PID", (unsigned long long)getpid());
    set("LISTEN_FDS", 5);
    cr_assert_eq(setenv("LISTEN_FDNAMES", "kvd:shop:kvd:x:kv", 1), 0);
}

Test(systemd, puts_numbers_in_place_of_names_of_sockets)
{
    static const char *const expected[] = {
        "tcp://127.0.0.1:0", "tls+fd://3", "tls+fd://5",
        "http+fd://4",       "fd://9",     "ipc://fd://kvd"};
    struct rpcrt__flag_list list = {.items = {"tcp://127.0.0.1:0",
                                              "tls+fd://kvd", "http+fd://shop",
                                              "fd://9", "ipc://fd://kvd"},
                                    .n_items = 5};
    struct common_error error;
    size_t i;

    give_sockets();
    cr_assert_eq(common_systemd_sockets(&list, NULL, &error), RPCRT_OK, "%s",
                 error.text);
    cr_assert_eq(list.n_items, 6);
    for (i = 0; i < 6; i++) {
        cr_expect_str_eq(list.items[i], expected[i]);
    }
}

Test(systemd, refuses_a_name_that_no_socket_has)
{
    struct rpcrt__flag_list list = {.items = {"fd://k"}, .n_items = 1};
    struct common_error error;

    cr_expect_eq(common_systemd_sockets(&list, NULL, &error), RPCRT_NOT_FOUND);
    give_sockets();
    list = (struct rpcrt__flag_list){.items = {"fd://k"}, .n_items = 1};
    cr_expect_eq(common_systemd_sockets(&list, NULL, &error), RPCRT_NOT_FOUND);
    cr_expect_not_null(strstr(error.text, "fd://k:"), "%s", error.text);
    /* They were meant for the parent. */
    set("LISTEN_PID", (unsigned long long)getppid());
    list = (struct rpcrt__flag_list){.items = {"fd://kvd"}, .n_items = 1};
    cr_expect_eq(common_systemd_sockets(&list, NULL, &error), RPCRT_NOT_FOUND);
}

/* The daemon still starts, but its operator learns which address is missing. */
Test(systemd, warns_of_an_address_that_sockets_leave_no_room_for)
{
    struct rpcrt__flag_list list = {.items = {"fd://x", "inproc://late"},
                                    .n_items = 2};
    struct common_log log = {.program = "test", .level = RPCRT_LOG_WARNING};
    char names[2 * RPCRT__FLAG_LIST_MAX + 1] = "";
    char text[COMMON_LOG_LINE_SIZE] = "";
    struct common_error error;
    int ends[2];

    for (size_t i = 0; i < RPCRT__FLAG_LIST_MAX; i++) {
        memcpy(names + 2 * i, "x:", 3);
    }
    set("LISTEN_PID", (unsigned long long)getpid());
    set("LISTEN_FDS", RPCRT__FLAG_LIST_MAX);
    cr_assert_eq(setenv("LISTEN_FDNAMES", names, 1), 0);
    cr_assert_eq(pipe(ends), 0);
    log.fd = ends[1];
    cr_expect_eq(common_systemd_sockets(&list, &log, &error), RPCRT_OK);
    cr_expect_eq(list.n_items, RPCRT__FLAG_LIST_MAX);
    (void)close(ends[1]);
    cr_expect_gt(read(ends[0], text, sizeof(text) - 1), 0);
    cr_expect_not_null(strstr(text, "inproc://late"), "%s", text);
    (void)close(ends[0]);
}

Test(systemd, knows_its_journal)
{
    struct stat status;
    char text[64];

    cr_expect_not(common_systemd_is_journal(STDERR_FILENO));
    cr_assert_eq(fstat(STDERR_FILENO, &status), 0);
    (void)snprintf(text, sizeof(text), "%ju:%ju", (uintmax_t)status.st_dev,
                   (uintmax_t)status.st_ino);
    cr_assert_eq(setenv("JOURNAL_STREAM", text, 1), 0);
    cr_expect(common_systemd_is_journal(STDERR_FILENO));
    cr_assert_eq(setenv("JOURNAL_STREAM", "1:1", 1), 0);
    cr_expect_not(common_systemd_is_journal(STDERR_FILENO));
}

/* Where a manager listens, with a name for the environment. */
static int
manager_open(char name[64])
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    int fd = socket(AF_UNIX, SOCK_DGRAM, 0);

    (void)snprintf(name, 64, "@rpcrt-test-%ld", (long)getpid());
    memcpy(address.sun_path, name, strlen(name));
    address.sun_path[0] = '\0';
    cr_assert_eq(bind(fd, (const struct sockaddr *)&address,
                      (socklen_t)(sizeof(sa_family_t) + strlen(name))),
                 0);
    return fd;
}

Test(systemd, is_told_by_a_datagram)
{
    char name[64];
    int fd = manager_open(name);
    char text[64] = "";

    common_systemd_notify("READY=1"); /* nobody listens: nothing happens */
    cr_assert_eq(setenv("NOTIFY_SOCKET", name, 1), 0);
    common_systemd_notify("READY=1");
    cr_assert_eq(recv(fd, text, sizeof(text) - 1, MSG_DONTWAIT), 7);
    cr_expect_str_eq(text, "READY=1");
    (void)close(fd);
}

/* Send it as many as it has room for. */
static void
fill(const char *name)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0);

    memcpy(address.sun_path, name, strlen(name));
    address.sun_path[0] = '\0';
    while (sendto(fd, "STATUS=1", 8, 0, (const struct sockaddr *)&address,
                  (socklen_t)(sizeof(sa_family_t) + strlen(name))) == 8) {
    }
    cr_assert_eq(errno, EAGAIN);
    (void)close(fd);
}

static void *
tell_ready(void *arg)
{
    common_systemd_notify("READY=1");
    return arg;
}

/* While it is busy the news of other services fill its queue. */
Test(systemd, hears_of_a_server_once_it_has_time, .timeout = 60)
{
    char name[64];
    char text[64] = "";
    int fd = manager_open(name);
    pthread_t thread;

    cr_assert_eq(fcntl(fd, F_SETFL, O_NONBLOCK), 0);
    cr_assert_eq(setenv("NOTIFY_SOCKET", name, 1), 0);
    fill(name);
    cr_assert_eq(pthread_create(&thread, NULL, tell_ready, NULL), 0);
    (void)poll(NULL, 0, 100);
    while (strcmp(text, "READY=1") != 0) {
        struct pollfd more = {.fd = fd, .events = POLLIN};

        cr_assert_eq(poll(&more, 1, 5000), 1, "it never came");
        memset(text, 0, sizeof(text));
        cr_assert_gt(recv(fd, text, sizeof(text) - 1, 0), 0);
    }
    cr_assert_eq(pthread_join(thread, NULL), 0);
    (void)close(fd);
}

Test(systemd, says_how_often_it_wants_to_hear)
{
    cr_expect_eq(common_systemd_watchdog_ms(), 0);
    set("WATCHDOG_USEC", 30000000);
    cr_expect_eq(common_systemd_watchdog_ms(), 30000);
    set("WATCHDOG_PID", (unsigned long long)getppid());
    cr_expect_eq(common_systemd_watchdog_ms(), 0);
    set("WATCHDOG_PID", (unsigned long long)getpid());
    cr_expect_eq(common_systemd_watchdog_ms(), 30000);
}

/* Start the watchdog of `server`, with a manager that listens on `*ret_fd`. */
static struct common_watchdog *
watchdog_start(struct rpcrt_server *server, int *ret_fd)
{
    struct common_watchdog *watchdog;
    struct common_error error;
    char name[64];

    *ret_fd = manager_open(name);
    cr_assert_eq(setenv("NOTIFY_SOCKET", name, 1), 0);
    set("WATCHDOG_USEC", 2000000);
    cr_assert_eq(common_watchdog_start(server, &error, &watchdog), RPCRT_OK,
                 "%s", error.text);
    return watchdog;
}

/* A running handler keeps the only connection, so the watchdog's is turned away. */
Test(systemd, hears_from_a_server_that_is_full, .timeout = 60)
{
    Probe__V1__WaitRequest request = PROBE__V1__WAIT_REQUEST__INIT;
    struct pollfd manager = {.events = POLLIN};
    struct common_watchdog *watchdog;
    char text[64] = "";

    BED(bed, "tcp", &(struct rpcrt_server_options){.sessions_max = 1}, NULL);
    CALL(call, bed.channel);
    request.ms = BED_TIMEOUT_MS;
    probe_wait_start(call, &request, NULL, NULL);
    bed_await(&bed.probe.n_waiting, 1);
    watchdog = watchdog_start(bed.server, &manager.fd);
    cr_expect_eq(poll(&manager, 1, BED_TIMEOUT_MS), 1);
    (void)recv(manager.fd, text, sizeof(text) - 1, MSG_DONTWAIT);
    cr_expect_str_eq(text, "WATCHDOG=1");
    atomic_store(&bed.probe.go_on, true);
    common_watchdog_stop(watchdog);
    (void)close(manager.fd);
}

static atomic_uint n_checks;

static enum rpcrt_code
time_out(void *arg, struct rpcrt_ctx *ctx)
{
    (void)arg;
    (void)ctx;
    atomic_fetch_add(&n_checks, 1);
    return RPCRT_DEADLINE_EXCEEDED;
}

Test(systemd, hears_nothing_from_a_server_whose_checks_time_out, .timeout = 60)
{
    const struct rpcrt_server_interceptor interceptor = {.begin = time_out};
    struct rpcrt_server *server = bed_server(NULL);
    struct common_watchdog *watchdog;
    struct rpcrt_health *health;
    char text[64];
    int fd;

    cr_assert_eq(rpcrt_health_new(&health), RPCRT_OK);
    cr_assert_eq(rpcrt_health_serve(server, health), RPCRT_OK);
    cr_assert_eq(rpcrt_server_add_interceptor(server, &interceptor), RPCRT_OK);
    watchdog = watchdog_start(server, &fd);
    bed_await(&n_checks, 2);
    common_watchdog_stop(watchdog);
    cr_expect_eq(recv(fd, text, sizeof(text), MSG_DONTWAIT), -1);
    rpcrt_server_free(server);
    rpcrt_health_free(health);
    (void)close(fd);
}
