/*
 * A server's log has a backlog when the process exits, and an exit handler closes the
 * log. This is a program, and a module for host.c. The cases:
 *   short         the lines take a millisecond each, so all arrive
 *   long          they take too long, so the rest is dropped
 *   blocked       the log never returns
 *   late-handler  the exit handler is registered after the first late line
 *   signal        a signal handler calls exit()
 *   child         a child of fork() exits first, without waiting
 *   callback      the log calls exit(), which doesn't wait for it
 */
#include "guest.h"

#include <arpa/inet.h>
#include <errno.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/wait.h>
#include <time.h>

#define N_LINES 60u
#define FLUSH_MS 2000

int module_ask(const char *name);
int module_end(const char *unused);

static const char *case_name;
static struct rpcrt_server *server;
static atomic_bool is_released, is_closed;
static atomic_uint n_lines;
static _Atomic long released_ms, entered_ms; /* the second is 0 between lines */
static _Thread_local unsigned n_pauses;

static bool
is_case(const char *name)
{
    return strcmp(case_name, name) == 0;
}

static long
now_ms(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* Replace libc's function, to see whether exit() waits. */
int
nanosleep(const struct timespec *requested_time, struct timespec *remaining)
{
    n_pauses++;
    errno = clock_nanosleep(CLOCK_MONOTONIC, 0, requested_time, remaining);
    return errno == 0 ? 0 : -1;
}

static void
on_line(void *unused, enum rpcrt_log_level level, const char *line)
{
    (void)unused, (void)level;
    if (strncmp(line, "nng ", 4) == 0) {
        return; /* the warning of `make NNG=system` */
    }
    CHECK(!is_closed);
    entered_ms = now_ms();
    while (!is_released || is_case("blocked")) {
        usleep(1000);
    }
    if (is_case("callback")) {
        n_pauses = 0;
        exit(0);
    }
    usleep(is_case("long") ? 300000 : 1000);
    n_lines++;
    entered_ms = 0;
}

/* Check what exit() has waited for. On a busy machine, it may have given up. */
static void
close_log(void)
{
    long entered = entered_ms;

    is_closed = true;
    if (is_case("callback") || is_case("in-child")) {
        CHECK(n_pauses == 0);
    } else {
        CHECK(n_lines == N_LINES || now_ms() - released_ms >= FLUSH_MS);
        CHECK(entered == 0 || now_ms() - entered >= FLUSH_MS / 2);
        /* It waits once for the queue, and once for a line. */
        CHECK(n_pauses <= 2 * FLUSH_MS + 2);
        CHECK(!is_case("long") || n_lines < N_LINES);
        usleep(is_case("long") ? 700000 : 10000); /* for a line to come late */
    }
    puts("log closed");
}

/* Send a wrong greeting. The server logs a line, and hangs up. */
static void
knock(void)
{
    const char *port = strrchr(rpcrt_server_address(server, 0), ':') + 1;
    const struct sockaddr_in to = {.sin_family = AF_INET,
                                   .sin_port =
                                       htons((uint16_t)strtoul(port, NULL, 10)),
                                   .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    char rest[64];

    CHECK(connect(fd, (const struct sockaddr *)&to, sizeof to) == 0);
    CHECK(write(fd, "not a greeting\r\n", 16) == 16);
    while (read(fd, rest, sizeof rest) > 0) {
    }
    close(fd);
}

/* Wait until all lines are queued, which can be after the hang-up. The server counts
 * and logs a greeting under its listener's lock, which the next connection needs. */
static void
await_lines(void)
{
    struct rpcrt_server_stats stats = {.handshakes_failed = 0};
    struct rpcrt_channel *channel = NULL;

    for (; stats.handshakes_failed < N_LINES; usleep(1000)) {
        rpcrt_server_get_stats(server, &stats);
    }
    CHECK(ask_at(rpcrt_server_address(server, 0), &channel) ==
          RPCRT_UNIMPLEMENTED);
    rpcrt_channel_free(channel);
}

static void
exit_at_signal(int number)
{
    (void)number;
    exit(0); /* NOLINT(bugprone-signal-handler): programs do this */
}

static void
exit_in_child(void)
{
    pid_t pid = fork();
    int status;

    if (pid == 0) {
        case_name = "in-child";
        n_pauses = 0;
        exit(0);
    }
    CHECK(waitpid(pid, &status, 0) == pid && status == 0);
}

int
module_ask(const char *name)
{
    const struct rpcrt_server_options options = {.log = on_line};

    case_name = name;
    CHECK(rpcrt_server_new(&options, &server) == RPCRT_OK);
    CHECK(rpcrt_server_listen(server, "tcp://127.0.0.1:0", NULL) == RPCRT_OK);
    for (unsigned i = 0; i < N_LINES; i++) {
        if (i == (is_case("late-handler") ? 5 : 0)) {
            CHECK(atexit(close_log) == 0);
        }
        knock();
    }
    await_lines();
    if (is_case("child")) {
        exit_in_child();
    }
    released_ms = now_ms();
    is_released = true;
    if (is_case("signal")) {
        signal(SIGTERM, exit_at_signal);
        raise(SIGTERM);
    }
    while (is_case("callback")) {
        pause();
    }
    return 0;
}

int
module_end(const char *unused)
{
    (void)unused;
    rpcrt_server_free(server);
    return 0;
}

int
main(int argc, char **argv)
{
    CHECK(argc == 2);
    return module_ask(argv[1]);
}
