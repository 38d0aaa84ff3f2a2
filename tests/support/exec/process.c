#include "tests/support/exec/process.h"

#include <errno.h>
#include <jansson.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

/* Limits, as the lessons' pages state them. The first answer may wait for a compiler. */
#define FIRST_ANSWER_S 60
#define ANSWER_S 5
#define SLOW_MS 50
#define SLOW_ANSWERS_MAX 20u
#define LINE_MIB 4u

struct exec_process {
    pid_t id; /* 0: it has ended */
    int fd;
    bool has_answered;
    unsigned n_slow; /* answers in a row */
    size_t size;     /* of what was read */
    size_t taken;    /* of that, by the last answer */
    char text[LINE_MIB << 20];
};

static int64_t
now_ms(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* In a process group of its own, so that Ctrl-C is for the parent alone. */
static _Noreturn void
child_run(const char *script, int fd)
{
    sigset_t none;

    (void)sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
    (void)signal(SIGPIPE, SIG_DFL);
    (void)signal(SIGTTOU, SIG_IGN);
    (void)setpgid(0, 0);
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (dup2(fd, STDIN_FILENO) >= 0 && dup2(fd, STDOUT_FILENO) >= 0) {
        (void)execl("/bin/sh", "sh", "-c", script, (char *)NULL);
    }
    _exit(127);
}

/* "raft.py" means the file of that name, if there is one. NULL without memory. */
static char *
script_of(const char *command)
{
    size_t size = strlen(command) + sizeof("exec ./");
    char *script = malloc(size);

    if (script != NULL) {
        bool is_here =
            strchr(command, '/') == NULL && access(command, F_OK) == 0;

        (void)snprintf(script, size, "exec %s%s", is_here ? "./" : "", command);
    }
    return script;
}

struct exec_process *
exec_process_start(const char *command, struct common_error *ret_error)
{
    struct exec_process *process = calloc(1, sizeof(*process));
    char *script = script_of(command);
    int fds[2] = {-1, -1};
    pid_t id = -1;

    if (process != NULL && script != NULL &&
        socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) == 0) {
        id = fork();
    }
    if (id == 0) {
        child_run(script, fds[1]);
    }
    if (id < 0) {
        (void)common_error_errno(ret_error, RPCRT_RESOURCE_EXHAUSTED, errno,
                                 "start %s", command);
        (void)close(fds[0]);
        free(process);
        process = NULL;
    } else {
        (void)setpgid(id, id);
        process->id = id;
        process->fd = fds[0];
    }
    (void)close(fds[1]);
    free(script);
    return process;
}

/* Returns how it has ended, as waitpid() says it. */
static int
process_kill(struct exec_process *process)
{
    int status = 0;

    if (process->id != 0) {
        (void)kill(-process->id, SIGKILL);
        while (waitpid(process->id, &status, 0) < 0 && errno == EINTR) {
        }
        process->id = 0;
    }
    return status;
}

void
exec_process_end(struct exec_process *process)
{
    if (process != NULL) {
        (void)process_kill(process);
        (void)close(process->fd);
        free(process);
    }
}

static bool
fail_ended(struct exec_process *process, struct common_error *ret_error)
{
    int status = process_kill(process);
    int code = WIFEXITED(status) ? WEXITSTATUS(status) : WTERMSIG(status);
    bool never_ran = !process->has_answered && (code == 126 || code == 127);

    (void)common_error_set(
        ret_error, RPCRT_INTERNAL, "your program has ended %s %d%s",
        WIFEXITED(status) ? "with exit code" : "by signal", code,
        never_ran ? ": does it exist, is it executable (chmod +x), and do its "
                    "lines end in LF, not CRLF?"
                  : "");
    return false;
}

static int
patience_s(const struct exec_process *process)
{
    return process->has_answered ? ANSWER_S : FIRST_ANSWER_S;
}

/* Wait until it can be written to, or read from. */
static bool
await(struct exec_process *process, short events, int64_t asked_ms,
      struct common_error *ret_error)
{
    struct pollfd wanted = {.fd = process->fd, .events = events};
    int n;

    do {
        int64_t left_ms = asked_ms + patience_s(process) * 1000 - now_ms();

        n = poll(&wanted, 1, left_ms > 0 ? (int)left_ms : 0);
    } while (n < 0 && errno == EINTR);
    if (n <= 0) {
        (void)common_error_set(ret_error, RPCRT_INTERNAL,
                               "your program has not answered within %d s: "
                               "does it end each answer with a newline, and "
                               "flush its output?",
                               patience_s(process));
    }
    return n > 0;
}

static bool
line_send(struct exec_process *process, char *line, int64_t asked_ms,
          struct common_error *ret_error)
{
    size_t left = strlen(line) + 1;

    line[left - 1] = '\n';
    while (left > 0) {
        ssize_t n = send(process->fd, line, left, MSG_NOSIGNAL | MSG_DONTWAIT);

        if (n >= 0) {
            line += n;
            left -= (size_t)n;
        } else if (errno != EAGAIN) {
            return fail_ended(process, ret_error);
        } else if (!await(process, POLLOUT, asked_ms, ret_error)) {
            return false;
        }
    }
    return true;
}

/* Read until `text` begins with a line, and end the string there. */
static bool
line_receive(struct exec_process *process, int64_t asked_ms,
             struct common_error *ret_error)
{
    char *end;

    process->size -= process->taken;
    memmove(process->text, process->text + process->taken, process->size);
    while ((end = memchr(process->text, '\n', process->size)) == NULL) {
        size_t room = sizeof(process->text) - process->size;
        ssize_t n;

        if (room == 0) {
            (void)common_error_set(
                ret_error, RPCRT_INTERNAL,
                "your program's answer is longer than %u MiB", LINE_MIB);
            return false;
        }
        if (!await(process, POLLIN, asked_ms, ret_error)) {
            return false;
        }
        n = read(process->fd, process->text + process->size, room);
        if (n <= 0) {
            return fail_ended(process, ret_error);
        }
        process->size += (size_t)n;
    }
    *end = '\0';
    process->taken = (size_t)(end - process->text) + 1;
    return true;
}

const char *
exec_process_ask(struct exec_process *process, char *line,
                 struct common_error *ret_error)
{
    int64_t asked_ms = now_ms();

    if (!line_send(process, line, asked_ms, ret_error) ||
        !line_receive(process, asked_ms, ret_error)) {
        return NULL;
    }
    process->has_answered = true;
    /* As a leader it would slow the whole cluster down. */
    process->n_slow = now_ms() - asked_ms > SLOW_MS ? process->n_slow + 1 : 0;
    if (process->n_slow == SLOW_ANSWERS_MAX) {
        (void)common_error_set(ret_error, RPCRT_INTERNAL,
                               "your program is too slow: %u answers in a row "
                               "took more than %d ms each",
                               SLOW_ANSWERS_MAX, SLOW_MS);
        return NULL;
    }
    return process->text;
}

json_t *
exec_line_parse(const char *line, struct common_error *ret_error)
{
    static const char bom[] = "\xef\xbb\xbf";
    json_t *json =
        json_loads(strncmp(line, bom, 3) == 0 ? line + 3 : line, 0, NULL);

    if (!json_is_object(json)) {
        (void)common_error_set(
            ret_error, RPCRT_INTERNAL,
            "your program printed \"%.60s\", which is no JSON "
            "object. Print anything else to standard error",
            line);
        json_decref(json);
        return NULL;
    }
    return json;
}
