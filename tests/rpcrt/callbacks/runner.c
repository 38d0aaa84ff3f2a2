/*
 * Starts the servers that the cases share, and runs each case in a child process
 * under a watchdog. For a failed case it prints the child's stderr, the stacks of
 * a hang, and the command that repeats it.
 *
 * The runner itself starts no thread, so that it can fork.
 */
#include "trial.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define JOBS_MAX 64u
#define FAILURES_MAX 5u /* no case starts after these, without keeps_going */
#define STACKS_MAX 2u
#define PATH_SIZE 4096u

struct job {
    pid_t pid; /* 0: the slot is free */
    const struct trial *trial;
    FILE *log; /* its stderr */
    time_t deadline_s;
    bool hangs;
};

static const struct runner_options *options;
static struct job jobs[JOBS_MAX];
static pid_t servers[N_TRANSPORTS + 1]; /* the last is kvd */
static size_t n_running, n_passed, n_failed, n_hangs;

/* -- shared servers -------------------------------------------------------- */

/* Run a shell command with one argument, and return whether it succeeded. */
static bool
run_script(const char *script, const char *argument)
{
    const pid_t pid = fork_child();
    int status;

    if (pid == 0) {
        (void)execlp("sh", "sh", "-c", script, "sh", argument, (char *)NULL);
        _exit(1);
    }
    return waitpid(pid, &status, 0) == pid && status == 0;
}

static void
make_certificates(void)
{
    static char cert[PATH_SIZE], key[PATH_SIZE], ca[PATH_SIZE];
    const char *build = getenv("BUILD") != NULL ? getenv("BUILD") : "build";

    if (!run_script("sh services/run/certs.sh \"$1/certs\"", build)) {
        fail("no certificates", "run this in the project's top folder");
    }
    (void)snprintf(cert, sizeof cert, "%s/certs/server.pem", build);
    (void)snprintf(key, sizeof key, "%s/certs/server.key", build);
    (void)snprintf(ca, sizeof ca, "%s/certs/ca.pem", build);
    shared.server_tls = (struct rpcrt_tls){.cert_file = cert, .key_file = key};
    shared.client_tls = (struct rpcrt_tls){.ca_file = ca};
}

static pid_t
start_store(void)
{
    const char *slash = strrchr(options->program, '/');
    char kvd[PATH_SIZE];
    FILE *output;
    int ends[2];
    pid_t pid;

    (void)snprintf(kvd, sizeof kvd, "%.*skvd",
                   slash == NULL ? 0 : (int)(slash + 1 - options->program),
                   options->program);
    if (pipe(ends) != 0) {
        fail("pipe", strerror(errno));
    }
    pid = fork_child();
    if (pid == 0) {
        (void)dup2(ends[1], STDOUT_FILENO);
        (void)execl(kvd, kvd, "--engine", "memory", "--no-auth", "--log-level",
                    "error", "--listen", "tcp://127.0.0.1:0", (char *)NULL);
        fail(kvd, strerror(errno));
    }
    (void)close(ends[1]);
    output = fdopen(ends[0], "r"); /* It stays open, in case kvd prints more. */
    if (output == NULL ||
        fscanf(output, "kvd: listening on %63s", shared.store) != 1) {
        fail(kvd, "didn't start");
    }
    return pid;
}

static void
start_servers(void)
{
    make_certificates();
    MUST(rpcrt_http_enable_clients());
    for (enum transport transport = TCP; transport < N_TRANSPORTS;
         transport++) {
        if (transport != INPROC) {
            servers[transport] =
                fork_server(transport, shared.backends[transport]);
        }
    }
    servers[N_TRANSPORTS] = start_store();
}

static void
stop_servers(void)
{
    for (size_t i = 0; i < COUNT(servers); i++) {
        if (servers[i] > 0) {
            (void)kill(servers[i], SIGKILL);
            (void)waitpid(servers[i], NULL, 0);
        }
    }
}

/* -- jobs ------------------------------------------------------------------ */

static time_t
now_s(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec;
}

static sigset_t
child_signal(void)
{
    sigset_t set;

    sigemptyset(&set);
    sigaddset(&set, SIGCHLD);
    return set;
}

static void
start_job(const struct trial *next)
{
    struct job *job = jobs;

    while (job->pid != 0) {
        job++;
    }
    *job = (struct job){.trial = next,
                        .log = tmpfile(),
                        .deadline_s = now_s() + options->watchdog_s};
    if (job->log == NULL) {
        fail("tmpfile", strerror(errno));
    }
    job->pid = fork_child();
    if (job->pid == 0) {
        const sigset_t blocked = child_signal();

        (void)sigprocmask(SIG_UNBLOCK, &blocked, NULL);
        (void)prctl(PR_SET_PTRACER, getppid()); /* for gdb */
        (void)dup2(fileno(job->log), STDERR_FILENO);
        trial_run(next);
    }
    n_running++;
}

static void
report(const struct job *job, int status)
{
    char line[1024];

    if (job->hangs) {
        printf("FAIL %s: still running after %u s\n", job->trial->name,
               options->watchdog_s);
    } else if (WIFSIGNALED(status)) {
        printf("FAIL %s: %s\n", job->trial->name, strsignal(WTERMSIG(status)));
    } else {
        printf("FAIL %s: exit code %d\n", job->trial->name,
               WEXITSTATUS(status));
    }
    rewind(job->log);
    while (fgets(line, sizeof line, job->log) != NULL) {
        printf("    %s", line);
    }
    printf("    to repeat it: %s %s\n", options->program, job->trial->name);
}

static void
end_job(pid_t pid, int status)
{
    struct job *job = jobs;

    while (job < jobs + JOBS_MAX && job->pid != pid) {
        job++;
    }
    if (job == jobs + JOBS_MAX) {
        fail("a shared server", "has ended");
    }
    if (status != 0) {
        report(job, status);
        n_failed++;
    } else if (++n_passed % 1000 == 0) {
        printf("%zu cases have passed\n", n_passed);
    }
    (void)fclose(job->log);
    job->pid = 0;
    n_running--;
}

static void
stop_hung_job(struct job *job)
{
    char pid[24];

    if (n_hangs++ < STACKS_MAX) {
        printf("the stacks of %s:\n", job->trial->name);
        (void)snprintf(pid, sizeof pid, "%ld", (long)job->pid);
        (void)run_script("timeout 120 gdb -nx -batch -p \"$1\" -ex "
                         "'thread apply all bt' 2>&1 | grep -E '^(#|Thread)' | "
                         "grep -vE ' at [./]+(nptl|sysdeps)/'",
                         pid);
    }
    job->hangs = true;
    (void)kill(job->pid, SIGKILL);
}

/* Wait until a job has ended. */
static void
collect(void)
{
    const struct timespec second = {.tv_sec = 1};
    const sigset_t wanted = child_signal();
    int status;
    pid_t pid;

    while ((pid = waitpid(-1, &status, WNOHANG)) == 0) {
        for (struct job *job = jobs; job < jobs + JOBS_MAX; job++) {
            if (job->pid != 0 && !job->hangs && now_s() > job->deadline_s) {
                stop_hung_job(job);
            }
        }
        (void)sigtimedwait(&wanted, NULL, &second);
    }
    if (pid < 0) {
        fail("waitpid", strerror(errno));
    }
    end_job(pid, status);
}

bool
runner_run(const struct cases *cases, const struct runner_options *given)
{
    const sigset_t blocked = child_signal();
    size_t n_left = 0;

    options = given;
    start_servers();
    (void)sigprocmask(SIG_BLOCK, &blocked, NULL);
    for (size_t i = 0; i < cases->n; i++) {
        if (!cases->each[i].is_chosen) {
            continue;
        }
        if (n_running == options->n_jobs || n_running == JOBS_MAX) {
            collect();
        }
        if (n_failed < FAILURES_MAX || options->keeps_going) {
            start_job(&cases->each[i]);
        } else {
            n_left++;
        }
    }
    while (n_running > 0) {
        collect();
    }
    stop_servers();
    printf("callbacks: %zu cases passed, %zu failed", n_passed, n_failed);
    if (n_left > 0) {
        printf(", %zu didn't run; -k runs them", n_left);
    }
    printf("\n");
    return n_failed == 0;
}
