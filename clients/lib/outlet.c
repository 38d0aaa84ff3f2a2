/*
 * Writes to pipes, devices and inherited descriptors; see outlet.h.
 */
#include "lib/outlet.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* The most links that Linux follows in one path. */
#define LINKS_MAX 40

/* Return the descriptor that a name in /proc/self/fd stands for, or -1. */
static int
number_of(const char *path)
{
    const char *slash = strrchr(path, '/');
    const char *name = slash != NULL ? slash + 1 : path;
    size_t size = strspn(name, "0123456789");

    return size > 0 && size < 10 && name[size] == '\0'
               ? (int)strtol(name, NULL, 10)
               : -1;
}

/* Return the descriptor that `path` names, or -1. Follow one link at a time,
 * because realpath() would go on to the file behind the descriptor. */
static int
descriptor_of(const char *path)
{
    char own[PATH_MAX], at[PATH_MAX], folder[PATH_MAX], text[PATH_MAX];
    int length = snprintf(at, sizeof(at), "%s", path);

    if (realpath("/proc/self/fd", own) == NULL) {
        return -1;
    }
    for (int i = 0; i < LINKS_MAX && length < PATH_MAX; i++) {
        ssize_t size;

        memcpy(text, at, (size_t)length + 1);
        if (realpath(dirname(text), folder) == NULL) {
            return -1;
        }
        if (strcmp(folder, own) == 0) {
            return number_of(at);
        }
        size = readlink(at, text, sizeof(text) - 1);
        if (size < 0) {
            return -1;
        }
        text[size] = '\0';
        length = snprintf(at, sizeof(at), "%s/%s", text[0] == '/' ? "" : folder,
                          text);
    }
    return -1;
}

bool
outlet_is(const char *path)
{
    struct stat info;

    return descriptor_of(path) >= 0 ||
           (stat(path, &info) == 0 && !S_ISREG(info.st_mode) &&
            !S_ISDIR(info.st_mode));
}

int
outlet_open(const char *path)
{
    int fd = descriptor_of(path);
    struct stat info;

    if (fd < 0) {
        return open(path, O_WRONLY | O_CLOEXEC);
    }
    /* FD_CLOEXEC marks a descriptor that wasn't inherited, such as our
     * connection to the server. */
    if (fcntl(fd, F_GETFD) != 0 ||
        (fcntl(fd, F_GETFL) & O_ACCMODE) == O_RDONLY) {
        errno = EBADF;
        return -1;
    }
    if (fstat(fd, &info) == 0 && S_ISREG(info.st_mode)) {
        (void)fchmod(fd, 0600);
    }
    /* Duplicate it: opening the path again fails for a socket, or for another
     * user's pipe, and loses a file's offset. */
    return fcntl(fd, F_DUPFD_CLOEXEC, 0);
}

bool
outlet_write(int fd, const void *data, size_t size)
{
    const char *at = data;

    while (size > 0) {
        ssize_t written = write(fd, at, size);

        if (written >= 0) {
            at += written;
            size -= (size_t)written;
        } else if (errno == EAGAIN) {
            (void)poll(&(struct pollfd){.fd = fd, .events = POLLOUT}, 1, -1);
        } else if (errno != EINTR) {
            return false;
        }
    }
    return true;
}
