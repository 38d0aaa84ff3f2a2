/*
 * The output of the servers that --start runs. Each has a file in a temporary
 * folder, which is deleted at the end unless a report has named a file in it.
 */
#include "contract/runner.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* How many bytes from the end of a server's output are shown. */
#define TAIL_SIZE 2000

#define FOLDER_SIZE 256

struct log {
    char path[FOLDER_SIZE + sizeof "/server-4294967295.log"];
    int fd;
    off_t mark; /* its size when the current rule began */
};

static char folder[FOLDER_SIZE];
static struct {
    struct log all[RUNNER_MEMBERS_MAX];
    size_t n;
    volatile bool are_named;
} logs;

bool
runner_logs_open(size_t n)
{
    const char *parent = getenv("TMPDIR");

    if (parent == NULL || parent[0] == '\0' ||
        strlen(parent) > FOLDER_SIZE - 32) {
        parent = "/tmp";
    }
    (void)snprintf(folder, sizeof folder, "%s/rpcrt-contract-XXXXXX", parent);
    if (mkdtemp(folder) == NULL) {
        return false;
    }
    for (; logs.n < n; logs.n++) {
        struct log *log = &logs.all[logs.n];

        (void)snprintf(log->path, sizeof log->path, "%s/server-%u.log", folder,
                       (unsigned)logs.n + 1);
        log->fd =
            open(log->path, O_RDWR | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
        if (log->fd < 0) {
            return false;
        }
    }
    return true;
}

int
runner_log_fd(size_t i)
{
    return logs.all[i].fd;
}

void
runner_logs_remove(void)
{
    if (logs.are_named || folder[0] == '\0') {
        return;
    }
    for (size_t i = 0; i < logs.n; i++) {
        (void)unlink(logs.all[i].path);
    }
    (void)rmdir(folder);
}

void
runner_logs_mark(void)
{
    for (size_t i = 0; i < logs.n; i++) {
        logs.all[i].mark = lseek(logs.all[i].fd, 0, SEEK_END);
    }
}

/* Print the end of what a log has from `begin` on. Replace control characters, which
 * could rewrite the report on a terminal. */
static void
tail_print(FILE *out, const struct log *log, off_t begin, const char *indent)
{
    char text[TAIL_SIZE];
    off_t end = lseek(log->fd, 0, SEEK_END);
    bool is_cut = end - begin > TAIL_SIZE;
    ssize_t size =
        pread(log->fd, text, sizeof text, is_cut ? end - TAIL_SIZE : begin);
    const char *newline =
        size > 1 ? memchr(text, '\n', (size_t)size - 1) : NULL;
    bool begins_line = true;

    if (is_cut) {
        (void)fprintf(out, "%s...\n", indent);
    }
    for (ssize_t i = is_cut && newline != NULL ? newline + 1 - text : 0;
         i < size; i++) {
        unsigned char c = (unsigned char)text[i];
        bool is_control = (c < ' ' && c != '\n' && c != '\t') || c == 0x7f;

        if (c != '\r' && c != '\0') {
            (void)fprintf(out, "%s%c", begins_line ? indent : "",
                          is_control ? '?' : c);
            begins_line = c == '\n';
        }
    }
    (void)fputs(begins_line ? "" : "\n", out);
}

/* Return the name of server `i`, which lasts until the next call. */
static const char *
name_of(size_t i)
{
    static char name[32];

    (void)snprintf(name, sizeof name, "server %zu", i + 1);
    return logs.n > 1 ? name : "the server";
}

void
runner_logs_print_rule(FILE *out)
{
    for (size_t i = 0; i < logs.n; i++) {
        const struct log *log = &logs.all[i];
        off_t end = lseek(log->fd, 0, SEEK_END);

        if (end > 0) {
            logs.are_named = true;
            (void)fprintf(out, "         printed   %s%s; its whole log is %s\n",
                          end > log->mark ? "by "
                                          : "nothing during this rule, by ",
                          name_of(i), log->path);
            tail_print(out, log, log->mark, "                   ");
        }
    }
    (void)fflush(out);
}

void
runner_logs_print_last(FILE *out)
{
    for (size_t i = 0; i < logs.n; i++) {
        const struct log *log = &logs.all[i];

        if (lseek(log->fd, 0, SEEK_END) > 0) {
            logs.are_named = true;
            (void)fprintf(out, "The last that %s has printed, from %s:\n",
                          name_of(i), log->path);
            tail_print(out, log, 0, "");
        }
    }
}
