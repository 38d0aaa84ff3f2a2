#define _GNU_SOURCE /* memfd_create() */
#include "text/pipe_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define PIPES_MAX 32u
#define TEXT_SIZE_MAX (16u << 20) /* as for a file of revocation lists */

struct kept {
    dev_t device;
    ino_t inode;
    char name[sizeof "/proc/self/fd/2147483647"];
};

static struct kept pipes[PIPES_MAX];
static unsigned n_pipes;

/* Returns false, with errno set, on failure. */
static bool
copy_all(int from, int to)
{
    char bytes[4096];
    size_t total = 0;
    ssize_t size;

    while ((size = read(from, bytes, sizeof bytes)) > 0 ||
           (size < 0 && errno == EINTR)) {
        total += size > 0 ? (size_t)size : 0;
        errno = EFBIG;
        if (size > 0 &&
            (total > TEXT_SIZE_MAX || write(to, bytes, (size_t)size) != size)) {
            break;
        }
    }
    explicit_bzero(bytes, sizeof bytes);
    if (size == 0 && total == 0) {
        errno = ENODATA; /* The command that should fill it has failed. */
    }
    return size == 0 && total > 0;
}

/* Return a file in memory with the text of a pipe, or -1 with errno set. */
static int
memory_file_new(const char *path)
{
    int from = open(path, O_RDONLY | O_CLOEXEC);
    int to = from < 0 ? -1 : memfd_create("pipe", MFD_CLOEXEC);
    bool copied = to >= 0 && fchmod(to, 0600) == 0 && copy_all(from, to);
    int error = errno;

    if (from >= 0) {
        (void)close(from);
    }
    if (to >= 0 && !copied) {
        (void)close(to);
    }
    errno = error;
    return copied ? to : -1;
}

const char *
rpcrt__pipe_file(const char *path)
{
    struct kept *kept = pipes;
    struct stat info;
    int fd;

    if (stat(path, &info) != 0 || !S_ISFIFO(info.st_mode)) {
        return path;
    }
    for (; kept < pipes + n_pipes; kept++) {
        if (kept->device == info.st_dev && kept->inode == info.st_ino) {
            return kept->name;
        }
    }
    errno = EMFILE;
    fd = n_pipes < PIPES_MAX ? memory_file_new(path) : -1;
    if (fd < 0) {
        return NULL;
    }
    *kept = (struct kept){.device = info.st_dev, .inode = info.st_ino};
    (void)snprintf(kept->name, sizeof kept->name, "/proc/self/fd/%d", fd);
    n_pipes++;
    return kept->name;
}
