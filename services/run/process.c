#define _GNU_SOURCE /* for syscall() */
#include "run/process.h"
#include "common/ids.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define END_MS 10000
/* A process that prints nothing counts as running after this time, because
 * third-party programs don't print their addresses. */
#define SILENT_MS 3000
#define POLL_NS 5000000L
#define EXIT_POLLS 20u
#define PATH_SIZE (RUND_NAME_SIZE + 8u)

bool
rund_name_ok(const char *name)
{
    size_t size = strlen(name);

    return size > 0 && size < RUND_NAME_SIZE &&
           strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-") == size &&
           name[0] != '-';
}

/* -- starting -------------------------------------------------------------- */

/* The names of a process's script, output and log files. */
struct paths {
    char script[PATH_SIZE];
    char out[PATH_SIZE];
    char log[PATH_SIZE];
};

static void
paths_fill(const char *name, struct paths *ret_paths)
{
    (void)snprintf(ret_paths->script, PATH_SIZE, "%s.sh", name);
    (void)snprintf(ret_paths->out, PATH_SIZE, "%s.out", name);
    (void)snprintf(ret_paths->log, PATH_SIZE, "%s.log", name);
}

static bool
put_file(const char *path, int flags, int fd)
{
    int file = open(path, flags, 0600);

    return file >= 0 && dup2(file, fd) == fd;
}

/*
 * Set up the forked child and execute its script. Returns only on failure. This
 * code must not take any lock inherited from the parent.
 *
 * The child gets its own process group, so that Ctrl-C reaches only the
 * launcher, which then stops the children in order.
 */
static void
exec_script(const struct paths *paths, int out, pid_t parent)
{
    char *const arguments[] = {(char *)(uintptr_t)"sh",
                               (char *)(uintptr_t)paths->script, NULL};
    sigset_t none;

    if (setpgid(0, 0) != 0 || prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 ||
        getppid() != parent) {
        return;
    }
    (void)signal(SIGPIPE, SIG_DFL);
    (void)sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
    if (put_file("/dev/null", O_RDONLY, STDIN_FILENO) &&
        dup2(out, STDOUT_FILENO) == STDOUT_FILENO &&
        put_file(paths->log, O_WRONLY | O_CREAT | O_APPEND, STDERR_FILENO)) {
#ifdef SYS_close_range /* since Linux 5.9 */
        (void)syscall(SYS_close_range, STDERR_FILENO + 1, ~0u, 0);
#endif
        (void)execv("/bin/sh", arguments);
    }
}

enum rpcrt_code
rund_process_start(struct rund_process *process, struct common_error *error)
{
    struct paths paths;
    pid_t parent = getpid();
    int number;
    pid_t pid;
    int out;

    if (process->pid != 0) {
        return common_error_set(error, RPCRT_FAILED_PRECONDITION,
                                "%s runs already", process->name);
    }
    paths_fill(process->name, &paths);
    /* Truncate the output before forking, so that the next poll can't read the
     * addresses of the previous run. */
    out = open(paths.out, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    pid = out < 0 ? -1 : fork();
    if (pid == 0) {
        exec_script(&paths, out, parent);
        _exit(127);
    }
    number = errno;
    if (out >= 0) {
        (void)close(out);
    }
    if (pid < 0) {
        return common_error_errno(error, RPCRT_RESOURCE_EXHAUSTED, number,
                                  "can't start %s", process->name);
    }
    process->pid = pid;
    process->address[0] = '\0';
    process->web[0] = '\0';
    process->started_ms = common_monotonic_ms();
    process->state = RUND_STATE(STARTING);
    process->killed = false;
    return RPCRT_OK;
}

/* -- polling --------------------------------------------------------------- */

/* If `line` announces a listening address, record it. Only the first HTTP
 * address and the first other address are kept. */
static void
address_record(struct rund_process *process, const char *line)
{
    static const char marker[] = ": listening on ";
    const char *at = strstr(line, marker);
    char *to;

    if (at == NULL) {
        return;
    }
    at += sizeof(marker) - 1;
    to = strncmp(at, "http", 4) == 0 ? process->web : process->address;
    if (strlen(at) < RUND_ADDRESS_SIZE && to[0] == '\0') {
        memcpy(to, at, strlen(at) + 1);
    }
}

/* Read the listening addresses from the process's output. Returns true if the
 * output has a complete line. Daemons print all their addresses at once, and a
 * partial line is left for the next poll. */
static bool
addresses_read(struct rund_process *process)
{
    struct paths paths;
    char line[512];
    bool found = false;
    FILE *file;

    paths_fill(process->name, &paths);
    file = fopen(paths.out, "re");
    if (file == NULL) {
        return false;
    }
    while (fgets(line, sizeof(line), file) != NULL) {
        char *end = strchr(line, '\n');

        if (end != NULL) {
            *end = '\0';
            address_record(process, line);
            found = true;
        }
    }
    (void)fclose(file);
    return found;
}

static bool
has_address(const struct rund_process *process)
{
    return process->address[0] != '\0' || process->web[0] != '\0';
}

static rund_state
state_of(const struct rund_process *process, int status)
{
    if (WIFSTOPPED(status)) {
        return RUND_STATE(PAUSED);
    }
    if (WIFCONTINUED(status)) {
        return has_address(process) ? RUND_STATE(RUNNING)
                                    : RUND_STATE(STARTING);
    }
    return RUND_STATE(ENDED);
}

static bool
is_crash(int status)
{
    int number = WIFSIGNALED(status) ? WTERMSIG(status) : 0;

    return number == SIGSEGV || number == SIGABRT || number == SIGBUS ||
           number == SIGILL || number == SIGFPE;
}

bool
rund_process_poll(struct rund_process *process)
{
    rund_state before = process->state;
    int status;
    bool found;

    while (process->pid != 0 &&
           waitpid(process->pid, &status, WNOHANG | WUNTRACED | WCONTINUED) ==
               process->pid) {
        process->state = state_of(process, status);
        if (is_crash(status)) {
            (void)fprintf(stderr, "rund: %s crashed with signal %d\n",
                          process->name, WTERMSIG(status));
        }
        if (process->state == RUND_STATE(ENDED)) {
            process->pid = 0;
        }
    }
    found =
        process->pid != 0 && !has_address(process) && addresses_read(process);
    if (process->state == RUND_STATE(STARTING) &&
        (found || common_monotonic_ms() - process->started_ms > SILENT_MS)) {
        process->state = RUND_STATE(RUNNING);
    }
    return found || process->state != before;
}

bool
rund_process_request_start(struct rund_process *process)
{
    const struct timespec pause = {0, POLL_NS};
    unsigned i;

    for (i = 0; i < EXIT_POLLS && process->pid != 0; i++) {
        (void)nanosleep(&pause, NULL);
        (void)rund_process_poll(process);
    }
    process->wanted = process->pid == 0;
    return process->wanted;
}

/* -- stopping -------------------------------------------------------------- */

bool
rund_process_signal(struct rund_process *process, int number)
{
    process->killed = process->killed || number == SIGKILL;
    return process->pid != 0 && kill(process->pid, number) == 0;
}

void
rund_process_end(struct rund_process *process, struct common_monitor *monitor)
{
    int64_t end_ms = common_monotonic_ms() + END_MS;

    (void)rund_process_signal(process, SIGTERM);
    (void)rund_process_signal(process, SIGCONT);
    while (process->pid != 0) {
        if (common_monotonic_ms() > end_ms) {
            (void)rund_process_signal(process, SIGKILL);
        }
        (void)common_monitor_wait(monitor, POLL_NS / 1000000);
        (void)rund_process_poll(process);
    }
}
