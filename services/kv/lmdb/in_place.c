/*
 * Creates, writes and reads files whose space is allocated in advance, such as
 * journals. They are opened with O_DSYNC, so each write is a sync.
 *
 * Copy-on-write file systems need new space for every write, and a full disk
 * has none, whatever was allocated for the file. So they are asked to write in
 * place.
 */
#define _GNU_SOURCE /* for fallocate() */
#include "kv/lmdb/lmdb.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/falloc.h>
#include <linux/fiemap.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

/* linux/magic.h may lack these, because not every kernel has these file
 * systems. */
#define BCACHEFS_MAGIC 0xca451a4e
#define ZFS_MAGIC 0x2fc12fc1

/* The number of extents to read with one ioctl. */
#define EXTENTS 64u

/* -- file operations ------------------------------------------------------- */

void
lmdb_in_place_create(const char *path)
{
    int fd = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    int flags = 0;

    if (fd < 0) {
        return; /* the next attempt to open it reports the error */
    }
    /* Btrfs honours FS_NOCOW_FL only on an empty file. */
    if (ioctl(fd, FS_IOC_GETFLAGS, &flags) == 0) {
        flags |= FS_NOCOW_FL;
        (void)ioctl(fd, FS_IOC_SETFLAGS, &flags);
    }
    (void)close(fd);
}

/* Replace `path` with a new file of `size` allocated bytes, and return 0 or an
 * errno. This avoids O_DSYNC, because some file systems allocate by writing,
 * and would sync every block. */
static int
file_allocate(const char *path, uint64_t size)
{
    int fd;
    int rc;

    (void)unlink(path);
    lmdb_in_place_create(path);
    fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0) {
        return errno;
    }
    do {
        rc = posix_fallocate(fd, 0, (off_t)size);
    } while (rc == EINTR);
    if (rc == 0 && fsync(fd) != 0) {
        rc = errno;
    }
    (void)close(fd);
    return rc;
}

int
lmdb_in_place_allocate(const char *directory, const char *path, uint64_t size,
                       int *ret_fd)
{
    int rc = file_allocate(path, size);

    if (rc == 0) {
        rc = lmdb_directory_try_sync(directory);
    }
    if (rc == 0) {
        *ret_fd = open(path, O_RDWR | O_NOFOLLOW | O_CLOEXEC | O_DSYNC);
        rc = *ret_fd < 0 ? errno : 0;
    }
    if (rc != 0) {
        (void)unlink(path);
    }
    return rc;
}

int
lmdb_in_place_write(int fd, const uint8_t *bytes, size_t size, uint64_t at)
{
    size_t done = 0;

    while (done < size) {
        ssize_t n = pwrite(fd, bytes + done, size - done, (off_t)(at + done));

        if (n < 0 && errno != EINTR) {
            /* Rule out a retry, because the bytes may be on disk. */
            return lmdb_is_shortage(errno) ? EIO : errno;
        }
        done += n > 0 ? (size_t)n : 0;
    }
    return 0;
}

int
lmdb_in_place_read(int fd, uint8_t *bytes, size_t size, uint64_t at)
{
    size_t done = 0;

    while (done < size) {
        ssize_t n = pread(fd, bytes + done, size - done, (off_t)(at + done));

        if (n == 0 || (n < 0 && errno != EINTR)) {
            return n == 0 ? ENODATA : errno;
        }
        done += n > 0 ? (size_t)n : 0;
    }
    return 0;
}

/* Return true if the file shares blocks with another file. */
static bool
is_shared(int fd)
{
    union {
        struct fiemap map;
        uint8_t bytes[sizeof(struct fiemap) +
                      EXTENTS * sizeof(struct fiemap_extent)];
    } part;
    const struct fiemap_extent *extent;
    uint64_t from = 0;
    uint32_t i;

    for (;;) {
        part.map = (struct fiemap){.fm_start = from,
                                   .fm_length = UINT64_MAX - from,
                                   .fm_extent_count = EXTENTS};
        if (ioctl(fd, FS_IOC_FIEMAP, &part.map) != 0 ||
            part.map.fm_mapped_extents == 0) {
            return false;
        }
        for (i = 0; i < part.map.fm_mapped_extents; i++) {
            extent = &part.map.fm_extents[i];
            if ((extent->fe_flags & FIEMAP_EXTENT_SHARED) != 0) {
                return true;
            }
            from = extent->fe_logical + extent->fe_length;
        }
    }
}

/* Give a file its own blocks, because a copy may share them with the original
 * until either changes. Returns false if they are shared and the disk is too
 * full to separate them. */
static bool
blocks_own(int fd)
{
    struct stat info;

    return fstat(fd, &info) != 0 ||
           fallocate(fd, FALLOC_FL_UNSHARE_RANGE, 0, info.st_size) == 0 ||
           !lmdb_is_full_error(errno) || !is_shared(fd);
}

bool
lmdb_in_place_is_supported(int fd)
{
    struct statfs system;
    int flags = 0;

    if (fstatfs(fd, &system) != 0) {
        return true; /* unknown, so assume the best */
    }
    switch ((unsigned long)system.f_type) {
    case BTRFS_SUPER_MAGIC:
        return ioctl(fd, FS_IOC_GETFLAGS, &flags) == 0 &&
               (flags & FS_NOCOW_FL) != 0;
    case BCACHEFS_MAGIC:
    case ZFS_MAGIC:
        return false;
    default:
        return blocks_own(fd);
    }
}
