/*
 * See evidence.h. Criterion's own hooks run in its runner, when a test's servers may be gone. So
 * this file overrides the functions that criterion calls at the moment of failure.
 *
 * $TEST_EVIDENCE/running/PID has the logs of a test's servers, or links to them. The folder
 * outlives a test that crashes, so that evidence.py finds it afterwards.
 */
#define _GNU_SOURCE /* RTLD_NEXT */

#include "support/evidence.h"

#include <criterion/criterion.h>
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <spawn.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define OVERRIDE __attribute__((visibility("default")))
#define SERVERS_MAX 64u
#define FOLDER_SIZE (PATH_MAX / 2)
#define REPORT_LINES 60u

struct server {
    _Atomic pid_t pid; /* 0 if the slot is free */
    char log[PATH_MAX];
};

static struct {
    const char *evidence; /* NULL without the runner */
    char script[PATH_MAX];
    pid_t pid;
    int (*kill)(pid_t, int);
    struct server servers[SERVERS_MAX];
    atomic_uint n_logs;
    atomic_uint n_failures;
    atomic_uint n_late;
    char late[256];
    bool is_healthy;
} self;

/* Find the script before a test can change the working folder. */
static __attribute__((constructor)) void
init(void)
{
    const char *evidence = getenv("TEST_EVIDENCE");
    const char *script = getenv("ON_FAILURE");

    *(void **)&self.kill = dlsym(RTLD_NEXT, "kill");
    self.pid = getpid();
    if (evidence != NULL && access(evidence, W_OK) == 0 &&
        realpath(script != NULL ? script : "tests/runner/evidence.py",
                 self.script) != NULL) {
        self.evidence = evidence;
    }
}

/* -- logs and stacks ------------------------------------------------------- */

static void
folder_path(pid_t test, char ret_path[FOLDER_SIZE])
{
    (void)snprintf(ret_path, FOLDER_SIZE, "%s/running/%d", self.evidence,
                   (int)test);
}

void
evidence_choose_log(const char *program, const char *wanted,
                    char ret_path[PATH_MAX])
{
    char folder[FOLDER_SIZE];
    char own[PATH_MAX] = "/dev/null";

    if (self.evidence != NULL) {
        (void)snprintf(folder, sizeof(folder), "%s/running", self.evidence);
        (void)mkdir(folder, 0700);
        folder_path(self.pid, folder);
        (void)mkdir(folder, 0700);
        (void)snprintf(own, sizeof(own), "%s/%s-%u.log", folder, program,
                       ++self.n_logs);
        cr_assert(wanted == NULL || symlink(wanted, own) == 0, "%s", own);
    }
    (void)snprintf(ret_path, PATH_MAX, "%s", wanted != NULL ? wanted : own);
}

static void
logs_remove(void)
{
    char folder[FOLDER_SIZE];
    const struct dirent *entry;
    DIR *dir;

    folder_path(self.pid, folder);
    dir = opendir(folder);
    if (dir != NULL) {
        while ((entry = readdir(dir)) != NULL) {
            (void)unlinkat(dirfd(dir), entry->d_name, 0);
        }
        (void)closedir(dir);
        (void)rmdir(folder);
    }
}

/* Run evidence.py for one test. It gets a new environment, because tests set LD_PRELOAD. */
static void
save(pid_t test, char *name)
{
    char pid[32];
    char folder[FOLDER_SIZE];
    char variable[PATH_MAX];
    char *arguments[] = {self.script, (char[]){"--name"}, name, pid, folder,
                         NULL};
    char *environment[] = {variable, NULL};
    pid_t child;

    (void)snprintf(pid, sizeof(pid), "--pid=%d", (int)test);
    folder_path(test, folder);
    (void)snprintf(variable, sizeof(variable), "TEST_EVIDENCE=%s",
                   self.evidence);
    if (posix_spawn(&child, self.script, NULL, NULL, arguments, environment) ==
        0) {
        while (waitpid(child, NULL, 0) < 0 && errno == EINTR) {
        }
    }
}

/* -- crashes --------------------------------------------------------------- */

void
evidence_watch(pid_t pid, const char *log)
{
    for (unsigned i = 0; i < SERVERS_MAX; i++) {
        struct server *server = &self.servers[i];

        if (atomic_compare_exchange_strong(&server->pid, &(pid_t){0}, pid)) {
            (void)snprintf(server->log, sizeof(server->log), "%s", log);
            return;
        }
    }
    cr_assert_fail("more than %u servers are running", SERVERS_MAX);
}

/* Print a sanitizer's report in a log, and return whether there is one. Some logs are pipes. */
static bool
report_print(const char *log)
{
    struct stat info;
    FILE *file = stat(log, &info) == 0 && S_ISREG(info.st_mode)
                     ? fopen(log, "re")
                     : NULL;
    char line[1024];
    unsigned n_lines = 0;

    if (file == NULL) {
        return false;
    }
    while (n_lines < REPORT_LINES && fgets(line, sizeof(line), file) != NULL) {
        if (n_lines > 0 || strstr(line, "Sanitizer: ") != NULL ||
            strstr(line, ": runtime error: ") != NULL) {
            (void)fputs(line, stderr);
            n_lines++;
        }
    }
    (void)fclose(file);
    return n_lines > 0;
}

void
evidence_check_exit(pid_t pid, int status, int sent)
{
    for (unsigned i = 0; i < SERVERS_MAX; i++) {
        struct server *server = &self.servers[i];

        if (server->pid == pid) {
            cr_expect(!report_print(server->log), "%s has a sanitizer's report",
                      server->log);
            cr_expect(!WIFSIGNALED(status) || WTERMSIG(status) == sent,
                      "a server crashed with signal %d; its log is %s",
                      WTERMSIG(status), server->log);
            server->pid = 0;
        }
    }
}

/* Check the servers that the test hasn't ended, but leave them for its .fini to wait for. A server
 * gets SIGKILL when the thread that started it ends. */
static void
servers_check(void)
{
    for (unsigned i = 0; i < SERVERS_MAX; i++) {
        const struct server *server = &self.servers[i];
        siginfo_t info = {.si_code = 0};

        if (server->pid != 0) {
            self.is_healthy = false;
            (void)waitid(P_PID, (id_t)server->pid, &info,
                         WEXITED | WNOHANG | WNOWAIT);
            cr_expect(!report_print(server->log), "%s has a sanitizer's report",
                      server->log);
            cr_expect(info.si_status == 0 || info.si_status == SIGKILL,
                      "a server crashed with %s %d; its log is %s",
                      info.si_code == CLD_EXITED ? "exit code" : "signal",
                      info.si_status, server->log);
        }
    }
}

/* -- second tries ---------------------------------------------------------- */

void
evidence_report_late(const char *message)
{
    (void)snprintf(self.late, sizeof(self.late), "%s", message);
    self.n_late++;
    self.is_healthy = false;
    cr_expect_fail("late: %s", message);
}

bool
evidence_is_late(void)
{
    return self.n_late > 0;
}

void
evidence_confirm_health(void)
{
    self.is_healthy = true;
}

static void
late_write(void)
{
    char path[PATH_MAX];
    FILE *file;

    (void)snprintf(path, sizeof(path), "%s/late", self.evidence);
    file = fopen(path, "ae");
    if (file != NULL) {
        (void)fprintf(file, "%s/%s: %s\n", criterion_current_test->category,
                      criterion_current_test->name, self.late);
        (void)fclose(file);
    }
}

/* -- overrides ------------------------------------------------------------- */

/* Save the evidence at the first failure that isn't late, and at late ones before it. The lock
 * keeps another failing thread from ending the test meanwhile; a forked child must not take it. */
OVERRIDE void
criterion_send_assert(struct criterion_assert_stats *stats)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    void (*send)(struct criterion_assert_stats *);
    char name[256];

    *(void **)&send = dlsym(RTLD_NEXT, "criterion_send_assert");
    send(stats);
    if (stats->passed || self.evidence == NULL || getpid() != self.pid) {
        return;
    }
    (void)snprintf(name, sizeof(name), "%s/%s",
                   criterion_current_test->category,
                   criterion_current_test->name);
    (void)pthread_mutex_lock(&lock);
    if (self.n_failures++ <= self.n_late) {
        save(self.pid, name);
    }
    (void)pthread_mutex_unlock(&lock);
}

OVERRIDE void
criterion_internal_test_teardown(void)
{
    void (*teardown)(void);

    *(void **)&teardown = dlsym(RTLD_NEXT, "criterion_internal_test_teardown");
    servers_check();
    teardown();
    if (self.n_logs > 0) {
        logs_remove();
    }
    if (self.is_healthy && self.n_late > 0 && self.n_failures == self.n_late) {
        late_write();
    }
}

/* Criterion's runner ends a test that has timed out with SIGPROF. A handler in the test wouldn't
 * do, because TSan holds back the signals of a deadlocked thread. */
OVERRIDE int
kill(pid_t pid, int sig)
{
    if (sig == SIGPROF && self.evidence != NULL) {
        save(pid, (char[]){"a test that timed out"});
    }
    return self.kill(pid, sig);
}
