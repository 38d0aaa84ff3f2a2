/*
 * Programs as processes: those that serve say so on their standard output.
 */
#define _GNU_SOURCE /* pipe2() */

#include "support/daemon.h"
#include "support/evidence.h"
#include "support/program.h"

#include <criterion/criterion.h>
#include <dirent.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

static int
signal_and_wait(const struct daemon *daemon, int signal_number)
{
    int status = 0;

    cr_assert_eq(kill(daemon->pid, signal_number), 0);
    cr_assert_eq(waitpid(daemon->pid, &status, 0), daemon->pid);
    evidence_check_exit(daemon->pid, status, signal_number);
    return status;
}

bool
daemon_start(struct daemon *daemon, const char *variable,
             const char *const *arguments, const struct daemon_options *options)
{
    static const char mark[] = "listening on ";
    char log[PATH_MAX];
    char line[512] = "";
    const char *address = NULL;
    int out[2];
    FILE *file;
    int err;

    cr_assert_eq(pipe2(out, O_CLOEXEC), 0);
    evidence_choose_log(variable, options != NULL ? options->log : NULL, log);
    err = open(log, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    cr_assert_geq(err, 0, "%s", log);
    daemon->pid = program_start(
        variable, arguments,
        &(struct program_options){
            .folder = options != NULL ? options->folder : NULL,
            .file_size_max = options != NULL ? options->file_size_max : 0,
            .out = out[1],
            .err = err});
    evidence_watch(daemon->pid, log);
    (void)close(err);
    (void)close(out[1]);
    file = fdopen(out[0], "r");
    cr_assert_not_null(file);
    while (address == NULL && fgets(line, sizeof(line), file) != NULL) {
        address = strstr(line, mark);
    }
    if (address != NULL) {
        address += strlen(mark);
        (void)snprintf(daemon->address, sizeof(daemon->address), "%.*s",
                       (int)strcspn(address, "\n"), address);
    } else {
        (void)signal_and_wait(daemon, SIGKILL);
    }
    (void)fclose(file);
    return address != NULL;
}

void
daemon_pause(const struct daemon *daemon)
{
    siginfo_t info;

    cr_assert_eq(kill(daemon->pid, SIGSTOP), 0);
    cr_assert_eq(
        waitid(P_PID, (id_t)daemon->pid, &info, WSTOPPED | WEXITED | WNOWAIT),
        0);
}

int
daemon_end(struct daemon *daemon, int signal_number)
{
    int status = signal_and_wait(daemon, signal_number);

    cr_expect(signal_number != SIGKILL || !WIFEXITED(status),
              "the server at %s had already exited with %d", daemon->address,
              WEXITSTATUS(status));
    return status;
}

void
daemon_allow_cores(void)
{
    struct rlimit limit;

    cr_assert_eq(getrlimit(RLIMIT_CORE, &limit), 0);
    limit.rlim_cur = limit.rlim_max;
    cr_assert_eq(setrlimit(RLIMIT_CORE, &limit), 0);
    cr_assert_eq(setenv("ASAN_OPTIONS", "disable_coredump=0", 1), 0);
    cr_assert_eq(setenv("TSAN_OPTIONS", "disable_coredump=0", 1), 0);
}

void
daemon_expect_no_core(struct daemon *daemon)
{
    unsigned long long soft = 1;
    unsigned long long hard = 1;
    char path[64];
    char line[256];
    FILE *limits;
    int status;

    (void)snprintf(path, sizeof(path), "/proc/%d/limits", (int)daemon->pid);
    limits = fopen(path, "r");
    cr_assert_not_null(limits);
    while (fgets(line, sizeof(line), limits) != NULL) {
        (void)sscanf(line, "Max core file size %llu %llu", &soft, &hard);
    }
    (void)fclose(limits);
    cr_assert(soft == 0 && hard == 0, "%llu %llu", soft, hard);
    status = daemon_end(daemon, SIGABRT);
    cr_assert(WIFSIGNALED(status) && !WCOREDUMP(status), "%d", status);
}

/* Everything that a temporary file has. */
static void
file_take(FILE *file, char *ret_text, size_t size)
{
    size_t n;

    rewind(file);
    n = fread(ret_text, 1, size - 1, file);
    ret_text[n] = '\0';
    (void)fclose(file);
}

void
daemon_run(const char *variable, const char *const *arguments,
           const char *input, struct daemon_result *ret_result)
{
    daemon_run_in(NULL, variable, arguments, input, ret_result);
}

void
daemon_run_in(const char *folder, const char *variable,
              const char *const *arguments, const char *input,
              struct daemon_result *ret_result)
{
    FILE *in = tmpfile();
    FILE *out = tmpfile();
    FILE *err = tmpfile();

    cr_assert(in != NULL && out != NULL && err != NULL);
    if (input != NULL) {
        cr_assert_geq(fputs(input, in), 0);
        rewind(in);
    }
    ret_result->exit_code = program_wait(
        program_start(variable, arguments,
                      &(struct program_options){.folder = folder,
                                                .in = fileno(in),
                                                .out = fileno(out),
                                                .err = fileno(err)}));
    file_take(out, ret_result->out, sizeof(ret_result->out));
    file_take(err, ret_result->err, sizeof(ret_result->err));
    (void)fclose(in);
}

void
daemon_metrics(const char *socket_file, char *ret_page, size_t size)
{
    static const char request[] = "GET /metrics HTTP/1.1\r\nHost: localhost\r\n"
                                  "Connection: close\r\n\r\n";
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    ssize_t n;

    (void)snprintf(to.sun_path, sizeof(to.sun_path), "%s", socket_file);
    cr_assert_eq(connect(fd, (struct sockaddr *)&to, sizeof(to)), 0);
    cr_assert_eq(write(fd, request, strlen(request)), (ssize_t)strlen(request));
    while (size > 1 && (n = recv(fd, ret_page, size - 1, 0)) > 0) {
        ret_page += n;
        size -= (size_t)n;
    }
    *ret_page = '\0';
    (void)close(fd);
}

void
daemon_folder_make(char ret_folder[64])
{
    (void)snprintf(ret_folder, 64, "/tmp/rpcrt-test-XXXXXX");
    cr_assert_not_null(mkdtemp(ret_folder));
}

void
daemon_file_write(const char *path, const char *text)
{
    /* Servers refuse a secret that all can read. */
    FILE *file =
        fdopen(open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600), "w");

    cr_assert_not_null(file, "%s", path);
    cr_assert_geq(fputs(text, file), 0);
    cr_assert_eq(fclose(file), 0);
}

struct filling {
    char path[PATH_MAX];
    char text[8192];
};

static void *
pipe_write(void *arg)
{
    const struct filling filling = *(struct filling *)arg;
    int fd;

    free(arg);
    fd = open(filling.path, O_WRONLY | O_CLOEXEC);
    (void)dprintf(fd, "%s", filling.text);
    (void)close(fd);
    return NULL;
}

void
daemon_pipe_fill(const char *path, const char *from)
{
    struct filling *filling = malloc(sizeof *filling);
    FILE *file = fopen(from, "r");
    pthread_t thread;

    cr_assert(filling != NULL && file != NULL && mkfifo(path, 0600) == 0);
    (void)snprintf(filling->path, sizeof filling->path, "%s", path);
    file_take(file, filling->text, sizeof filling->text);
    cr_assert_eq(pthread_create(&thread, NULL, pipe_write, filling), 0);
    cr_assert_eq(pthread_detach(thread), 0);
}

void
daemon_folder_remove(const char *folder)
{
    DIR *dir = opendir(folder);
    struct dirent *entry;
    char path[512];

    cr_assert_not_null(dir);
    while ((entry = readdir(dir)) != NULL) {
        if (strcmp(entry->d_name, ".") == 0 ||
            strcmp(entry->d_name, "..") == 0) {
            continue;
        }
        (void)snprintf(path, sizeof(path), "%s/%s", folder, entry->d_name);
        if (unlink(path) != 0) {
            daemon_folder_remove(path);
        }
    }
    (void)closedir(dir);
    cr_assert_eq(rmdir(folder), 0);
}

unsigned
daemon_lines_count(const char *path, const char *part)
{
    FILE *file = fopen(path, "re");
    char line[1024];
    unsigned n = 0;

    cr_assert_not_null(file, "%s", path);
    while (fgets(line, sizeof(line), file) != NULL) {
        n += strstr(line, part) != NULL;
    }
    (void)fclose(file);
    return n;
}
