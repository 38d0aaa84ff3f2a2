/*
 * rpcrt-contract --start: starts the server under test, kills it, and starts it again.
 *
 * The command runs in a process group of its own, and what is in that group is
 * all that is ever ended. The judge adopts what is left behind there, so that it
 * can wait until the last one has gone and the address is free.
 */
#include "contract/judge.h"
#include "lib/cli.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

/* A server that has not answered by then will not. */
#define PATIENCE_MS 30000
#define PAUSE_MS 20

/* So much of what it has printed is shown. */
#define SAID_SIZE 2000

static struct {
    const char *command;
    const struct rule_set *set;
    const struct rule_server *server;
    struct rule_report *report; /* of the questions whether it answers */
    pid_t judge;
    volatile pid_t group; /* 0: none runs */
    int said;             /* a file of what it has printed */
    int line;             /* in a process that tries a rule: to the judge */
} own;

/* -- ending ---------------------------------------------------------------- */

static void
group_end(void)
{
    pid_t group = own.group;

    if (group == 0) {
        return;
    }
    (void)kill(-group, SIGKILL);
    while (waitpid(-group, NULL, 0) > 0 || errno == EINTR) {
    }
    own.group = 0;
}

/* The judge ends by a signal: so does its server. */
static void
on_signal(int number)
{
    if (own.group != 0 && getpid() == own.judge) {
        (void)kill(-own.group, SIGKILL);
    }
    (void)signal(number, SIG_DFL);
    (void)raise(number);
}

static void
signals_take(void)
{
    static const int numbers[] = {SIGHUP, SIGINT, SIGPIPE, SIGTERM};
    const struct sigaction action = {.sa_handler = on_signal};
    size_t i;

    for (i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        (void)sigaction(numbers[i], &action, NULL);
    }
}

/* -- starting -------------------------------------------------------------- */

/* In the new process. */
static _Noreturn void
command_run(void)
{
    int nothing = open("/dev/null", O_RDONLY | O_CLOEXEC);

    (void)setpgid(0, 0);
    (void)dup2(nothing, STDIN_FILENO);
    (void)dup2(own.said, STDOUT_FILENO);
    (void)dup2(own.said, STDERR_FILENO);
    (void)execl("/bin/sh", "sh", "-c", own.command, (char *)NULL);
    _exit(127);
}

/* Whether the command itself still runs; the exit code of one that has ended is
 * kept by the system until group_end(). */
static bool
is_running(int *ret_status)
{
    siginfo_t info = {.si_pid = 0};

    if (waitid(P_PID, (id_t)own.group, &info, WEXITED | WNOHANG | WNOWAIT) !=
            0 ||
        info.si_pid == 0) {
        return true;
    }
    *ret_status = info.si_status;
    return false;
}

/* Start it and wait until it answers. False: the report says why it does not. */
static bool
group_start(void)
{
    struct rule_report *report = own.report;
    int left = PATIENCE_MS / PAUSE_MS;
    int status = 0;
    pid_t pid = fork();

    if (pid == 0) {
        command_run();
    }
    if (pid < 0) {
        (void)snprintf(report->came, RULE_TEXT_SIZE, "--start: %s",
                       strerror(errno));
        return false;
    }
    (void)setpgid(pid, pid);
    own.group = pid;
    while (!judge_reach(own.set, own.server, report)) {
        if (report->code == RPCRT_UNIMPLEMENTED) {
            return false;
        }
        if (!is_running(&status)) {
            (void)snprintf(report->came, RULE_TEXT_SIZE,
                           "--start: the server has ended with exit code %d",
                           status);
            return false;
        }
        if (--left == 0) {
            return false; /* with the reason why it can't be reached */
        }
        cli_sleep_ms(PAUSE_MS);
    }
    return true;
}

/* Whether anything answers at one of the addresses. */
static bool
is_taken(void)
{
    size_t i = 0;

    do {
        if (judge_reach_one(own.set, own.server, i, own.report) ||
            (own.report->code != RPCRT_UNAVAILABLE &&
             own.report->code != RPCRT_DEADLINE_EXCEEDED)) {
            return true;
        }
    } while (++i < own.server->n_members);
    return false;
}

bool
judge_start(const char *command, const struct rule_set *set,
            const struct rule_server *server, struct rule_report *report)
{
    FILE *said;

    own.command = command;
    own.set = set;
    own.server = server;
    own.report = report;
    own.judge = getpid();
    if (is_taken()) {
        report->code = RPCRT_OK;
        (void)snprintf(report->came, RULE_TEXT_SIZE,
                       "--start: another server is there already; end it "
                       "first, for the judge starts its own");
        return false;
    }
    said = tmpfile();
    if (said == NULL || prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) != 0) {
        (void)snprintf(report->came, RULE_TEXT_SIZE, "--start: %s",
                       strerror(errno));
        return false;
    }
    own.said = fileno(said);
    (void)fcntl(own.said, F_SETFD, FD_CLOEXEC);
    signals_take();
    return group_start();
}

void
judge_stop(void)
{
    group_end();
}

void
judge_said(FILE *out)
{
    char text[SAID_SIZE + 1];
    off_t end = own.command == NULL ? 0 : lseek(own.said, 0, SEEK_END);
    ssize_t size = end <= 0 ? 0
                            : pread(own.said, text, SAID_SIZE,
                                    end > SAID_SIZE ? end - SAID_SIZE : 0);
    const char *begin = text;

    if (size <= 0) {
        return;
    }
    text[size] = '\0';
    if (end > SAID_SIZE && strchr(text, '\n') != NULL) {
        begin = strchr(text, '\n') + 1;
    }
    (void)fprintf(out, "The last that the server has printed:\n%s%s", begin,
                  text[size - 1] == '\n' ? "" : "\n");
}

/* -- while a rule is tried ------------------------------------------------- */

void
judge_line_open(int ret_line[2])
{
    if (own.command != NULL) {
        (void)socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ret_line);
    }
}

void
judge_line_attend(const int line[2])
{
    char wish;

    if (line[0] < 0) {
        return;
    }
    (void)close(line[1]);
    while (read(line[0], &wish, 1) == 1) {
        char done;

        group_end();
        done = group_start() ? 'y' : 'n';
        if (write(line[0], &done, 1) != 1) {
            break;
        }
    }
    (void)close(line[0]);
}

/* In the process that tries the rule, whose time goes on afterwards. */
static bool
restart(const char **ret_why)
{
    unsigned left_s = alarm(0);
    char done = 'n';
    bool asked = write(own.line, "r", 1) == 1 && read(own.line, &done, 1) == 1;

    (void)alarm(left_s);
    *ret_why = own.report->came;
    return asked && done == 'y';
}

rule_restart_fn *
judge_line_take(const int line[2])
{
    if (line[0] < 0) {
        return NULL;
    }
    (void)close(line[0]);
    own.line = line[1];
    return restart;
}
