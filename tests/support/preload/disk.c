/*
 * Stands between a program and its disk: loaded by LD_PRELOAD, it keeps a
 * journal of what the program does to the files of a folder (journal.h), and
 * lets one of the operations fail if it is told to.
 *
 * It does what it stands for by system calls, and so gets along with the
 * sanitizers' own versions of these functions. What a program writes through
 * mapped memory is not seen; who reads the journal must compare its end with
 * the files.
 */
#define _GNU_SOURCE /* mkostemp() */
#include "support/preload/journal.h"
#include "support/preload/trouble.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#define OURS __attribute__((visibility("default")))
#define FILES_MAX 1024

struct watched {
    uint64_t file; /* 0: not one of the folder's */
    bool synced;   /* opened so that writing waits for the disk */
};

/* Held while anything is done, so that the journal has the true order. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct watched watched[FILES_MAX];
static const char *folder;
static int journal = -1;
static unsigned long fail_at; /* counted down; 0: no more */
static int fail_errno;

__attribute__((constructor)) static void
disk_init(void)
{
    const char *path = getenv(DISK_JOURNAL);
    const char *fail = getenv(DISK_FAIL);

    folder = getenv(DISK_FOLDER);
    if (folder == NULL || path == NULL) {
        return;
    }
    journal = (int)syscall(SYS_openat, AT_FDCWD, path,
                           O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (journal < 0 ||
        (fail != NULL && sscanf(fail, "%lu %d", &fail_at, &fail_errno) != 2)) {
        abort();
    }
}

/* -- the journal ----------------------------------------------------------- */

static void
note(enum disk_event_kind kind, uint64_t file, uint64_t at, const void *bytes,
     size_t size)
{
    struct disk_event event = {kind, (uint32_t)size, file, at};
    union {
        const void *in;
        void *out;
    } pointer = {bytes};
    struct iovec parts[2] = {{&event, sizeof(event)}, {pointer.out, size}};

    if (syscall(SYS_writev, journal, parts, 2) !=
        (long)(sizeof(event) + size)) {
        abort();
    }
}

/* The path below the folder; NULL: it is not there. */
static const char *
path_inside(const char *path)
{
    size_t size = journal < 0 ? 0 : strlen(folder);

    return size > 0 && strncmp(path, folder, size) == 0 && path[size] == '/'
               ? path + size + 1
               : NULL;
}

/* The same for a file that may have another name elsewhere, a link to it. */
static const char *
file_inside(const char *path, char target[PATH_MAX])
{
    ssize_t size = readlink(path, target, PATH_MAX - 1);

    if (size < 0) {
        return path_inside(path);
    }
    target[size] = '\0';
    return path_inside(target);
}

static uint64_t
inode_of(const char *path)
{
    struct stat status;

    return stat(path, &status) == 0 ? status.st_ino : 0;
}

static uint64_t
inode_of_parent(const char *path)
{
    char parent[PATH_MAX];

    (void)snprintf(parent, sizeof(parent), "%.*s",
                   (int)(strrchr(path, '/') - path), path);
    return inode_of(parent);
}

/* -- failures -------------------------------------------------------------- */

/* Count an operation; true: it is the one that fails. */
static bool
fails(uint64_t file, enum disk_event_kind kind)
{
    if (fail_at == 0 || --fail_at > 0) {
        return false;
    }
    note(kind, file, 0, NULL, 0);
    errno = fail_errno;
    return true;
}

/* -- names ----------------------------------------------------------------- */

OURS int
open(const char *path, int flags, ...)
{
    char target[PATH_MAX];
    const char *inside = file_inside(path, target);
    mode_t mode = 0;
    va_list list;
    bool is_new;
    int fd;

    if ((flags & O_CREAT) != 0) {
        va_start(list, flags);
        mode = va_arg(list, mode_t);
        va_end(list);
    }
    (void)pthread_mutex_lock(&lock);
    is_new = inside != NULL && inode_of(path) == 0;
    fd = (int)syscall(SYS_openat, AT_FDCWD, path, flags, mode);
    if (fd >= 0 && fd < FILES_MAX && inside != NULL) {
        watched[fd] = (struct watched){inode_of(path), (flags & O_DSYNC) != 0};
        if (is_new) {
            note(DISK_CREATE, watched[fd].file, inode_of_parent(path), inside,
                 strlen(inside));
        }
    }
    (void)pthread_mutex_unlock(&lock);
    return fd;
}

/* With clang and a recent glibc, _FORTIFY_SOURCE calls this for every open() without a mode. */
OURS int __open_2(const char *path, int flags);
OURS int
__open_2(const char *path, int flags)
{
    return open(path, flags, 0);
}

/* The C library's own mkstemp() doesn't call this open(). */
OURS int
mkstemp(char *path)
{
    int fd = mkostemp(path, 0);
    const char *inside = path_inside(path);

    if (fd >= 0 && fd < FILES_MAX && inside != NULL) {
        (void)pthread_mutex_lock(&lock);
        watched[fd] = (struct watched){inode_of(path), false};
        note(DISK_CREATE, watched[fd].file, inode_of_parent(path), inside,
             strlen(inside));
        (void)pthread_mutex_unlock(&lock);
    }
    return fd;
}

OURS int
close(int fd)
{
    (void)pthread_mutex_lock(&lock);
    if (fd >= 0 && fd < FILES_MAX) {
        watched[fd].file = 0;
    }
    (void)pthread_mutex_unlock(&lock);
    return (int)syscall(SYS_close, fd);
}

OURS int
mkdir(const char *path, mode_t mode)
{
    const char *inside = path_inside(path);
    int rc;

    (void)pthread_mutex_lock(&lock);
    rc = (int)syscall(SYS_mkdirat, AT_FDCWD, path, mode);
    if (rc == 0 && inside != NULL) {
        note(DISK_MKDIR, inode_of(path), inode_of_parent(path), inside,
             strlen(inside));
    }
    (void)pthread_mutex_unlock(&lock);
    return rc;
}

OURS int
rename(const char *from, const char *to)
{
    const char *inside = path_inside(to);
    int rc;

    (void)pthread_mutex_lock(&lock);
    rc = (int)syscall(SYS_renameat, AT_FDCWD, from, AT_FDCWD, to);
    if (rc == 0 && inside != NULL) {
        note(DISK_RENAME, inode_of(to), inode_of_parent(to), inside,
             strlen(inside));
    }
    (void)pthread_mutex_unlock(&lock);
    return rc;
}

/* -- contents -------------------------------------------------------------- */

/* What is known of a descriptor while the lock is held; NULL, and no lock: it
 * is none of the folder's files. */
static const struct watched *
file_begin(int fd)
{
    if (journal < 0 || fd < 0 || fd >= FILES_MAX) {
        return NULL;
    }
    (void)pthread_mutex_lock(&lock);
    if (watched[fd].file == 0) {
        (void)pthread_mutex_unlock(&lock);
        return NULL;
    }
    return &watched[fd];
}

static void
file_end(void)
{
    int number = errno;

    (void)pthread_mutex_unlock(&lock);
    errno = number;
}

/* Write at an offset and note what came to be written. A write that fails has
 * written its first half: nothing can be said of what it leaves. */
static ssize_t
write_at(int fd, const struct watched *file, const void *bytes, size_t size,
         off_t offset)
{
    bool failed = fails(file->file, DISK_FAILED);
    ssize_t n =
        syscall(SYS_pwrite64, fd, bytes, failed ? size / 2 : size, offset);

    if (n > 0) {
        note(file->synced && !failed ? DISK_WRITE_SYNC : DISK_WRITE, file->file,
             (uint64_t)offset, bytes, (size_t)n);
    }
    if (failed) {
        errno = fail_errno;
    }
    return failed ? -1 : n;
}

OURS ssize_t
pwrite(int fd, const void *bytes, size_t size, off_t offset)
{
    const struct watched *file;
    ssize_t n;

    trouble_write(fd);
    trouble_pace(size);
    file = file_begin(fd);
    if (file == NULL) {
        return syscall(SYS_pwrite64, fd, bytes, size, offset);
    }
    n = write_at(fd, file, bytes, size, offset);
    file_end();
    return n;
}

/* What is written where the descriptor stands moves it. */
static ssize_t
write_here(int fd, const struct watched *file, const void *bytes, size_t size)
{
    off_t offset = lseek(fd, 0, SEEK_CUR);
    ssize_t n = write_at(fd, file, bytes, size, offset);

    if (n > 0) {
        (void)lseek(fd, offset + n, SEEK_SET);
    }
    return n;
}

OURS ssize_t
write(int fd, const void *bytes, size_t size)
{
    const struct watched *file = file_begin(fd);
    ssize_t n;

    if (file == NULL) {
        return syscall(SYS_write, fd, bytes, size);
    }
    n = write_here(fd, file, bytes, size);
    file_end();
    return n;
}

OURS ssize_t
writev(int fd, const struct iovec *parts, int n_parts)
{
    const struct watched *file = file_begin(fd);
    uint8_t *bytes;
    size_t size = 0;
    ssize_t n;
    int i;

    if (file == NULL) {
        return syscall(SYS_writev, fd, parts, n_parts);
    }
    for (i = 0; i < n_parts; i++) {
        size += parts[i].iov_len;
    }
    bytes = malloc(size);
    if (bytes == NULL) {
        abort();
    }
    for (i = 0, size = 0; i < n_parts; i++) {
        memcpy(bytes + size, parts[i].iov_base, parts[i].iov_len);
        size += parts[i].iov_len;
    }
    n = write_here(fd, file, bytes, size);
    free(bytes);
    file_end();
    return n;
}

OURS int
ftruncate(int fd, off_t size)
{
    const struct watched *file = file_begin(fd);
    int rc;

    if (file == NULL) {
        return (int)syscall(SYS_ftruncate, fd, size);
    }
    rc = fails(file->file, DISK_FAILED) ? -1
                                        : (int)syscall(SYS_ftruncate, fd, size);
    if (rc == 0) {
        note(DISK_TRUNCATE, file->file, (uint64_t)size, NULL, 0);
    }
    file_end();
    return rc;
}

/* Returns its error instead of setting errno. */
OURS int
posix_fallocate(int fd, off_t offset, off_t size)
{
    const struct watched *file;
    int rc = trouble_allocate(fd);

    if (rc != 0) {
        return rc;
    }
    file = file_begin(fd);
    if (file == NULL) {
        return syscall(SYS_fallocate, fd, 0, offset, size) == 0 ? 0 : errno;
    }
    rc = fails(file->file, DISK_FAILED) ||
                 syscall(SYS_fallocate, fd, 0, offset, size) != 0
             ? errno
             : 0;
    if (rc == 0) {
        note(DISK_ALLOCATE, file->file, (uint64_t)(offset + size), NULL, 0);
    }
    file_end();
    return rc;
}

/* -- syncing --------------------------------------------------------------- */

static uint64_t
size_of(int fd)
{
    struct stat status;

    return fstat(fd, &status) == 0 ? (uint64_t)status.st_size : 0;
}

static int
sync_by(long call, int fd)
{
    const struct watched *file;
    int rc;

    trouble_sync();
    file = file_begin(fd);
    if (file == NULL) {
        return (int)syscall(call, fd);
    }
    rc = fails(file->file, DISK_SYNC_FAILED) ? -1 : (int)syscall(call, fd);
    if (rc == 0) {
        note(DISK_SYNC, file->file, size_of(fd), NULL, 0);
    }
    file_end();
    return rc;
}

OURS int
fsync(int fd)
{
    return sync_by(SYS_fsync, fd);
}

OURS int
fdatasync(int fd)
{
    return sync_by(SYS_fdatasync, fd);
}
