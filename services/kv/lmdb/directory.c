/*
 * Locks a data directory, and creates and opens the LMDB file in it. The files
 * are kvd.lock, which the process that uses the directory locks, and LMDB's
 * data.mdb.
 */
#include "kv/lmdb/lmdb.h"

#include "common/strict.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

/* The fifth 32-bit word of an LMDB file from a 64-bit machine. */
#define LMDB_MAGIC 0xbeefc0deu

/* Twice a server's largest default pool, for its I/O threads and streams. */
#define READERS_MAX 512u

/* The bytes to allocate for LMDB's lock file, which is more than its reader
 * table needs. */
#define LOCK_SIZE (256 << 10)

bool
lmdb_is_full_error(int rc)
{
    return rc == MDB_MAP_FULL || rc == MDB_TXN_FULL || rc == ENOSPC ||
           rc == EDQUOT || rc == EFBIG;
}

bool
lmdb_is_shortage(int rc)
{
    return rc == ENOMEM || rc == EMFILE || rc == ENFILE ||
           rc == MDB_READERS_FULL;
}

static enum rpcrt_code
code_of(int rc)
{
    if (lmdb_is_full_error(rc) || lmdb_is_shortage(rc)) {
        return RPCRT_RESOURCE_EXHAUSTED;
    }
    switch (rc) {
    case MDB_INVALID:
    case MDB_CORRUPTED:
    case MDB_PAGE_NOTFOUND:
    case MDB_BAD_VALSIZE:
    case MDB_NOTFOUND: /* a record that every store has is missing */
        return RPCRT_DATA_LOSS;
    case MDB_VERSION_MISMATCH:
        return RPCRT_FAILED_PRECONDITION;
    case MDB_PANIC: /* the writer is about to reopen the file */
        return RPCRT_UNAVAILABLE;
    case EACCES:
    case EPERM:
    case EROFS:
        return RPCRT_PERMISSION_DENIED;
    default:
        return RPCRT_INTERNAL;
    }
}

enum rpcrt_code
lmdb_error(struct common_error *ret_error, int rc, const char *what)
{
    if (rc > 0) {
        return common_error_errno(ret_error, code_of(rc), rc, "%s", what);
    }
    return common_error_set(ret_error, code_of(rc), "%s: %s", what,
                            mdb_strerror(rc));
}

/* -- the directory --------------------------------------------------------- */

/* Write our process id to the lock file. It only serves other processes' error
 * messages, so a failure doesn't matter. */
static void
owner_write(int fd)
{
    char owner[32];
    int n = snprintf(owner, sizeof(owner), "pid %ld\n", (long)getpid());

    if (ftruncate(fd, 0) == 0 && pwrite(fd, owner, (size_t)n, 0) != n) {
        [[maybe_unused]] int ignored = ftruncate(fd, 0);
    }
}

static enum rpcrt_code
fail_in_use(int fd, struct common_error *ret_error)
{
    char owner[32] = "";
    ssize_t n = read(fd, owner, sizeof(owner) - 1);

    owner[n > 0 ? n : 0] = '\0';
    owner[strcspn(owner, "\n")] = '\0';
    return common_error_set(ret_error, RPCRT_FAILED_PRECONDITION,
                            "in use by another process (%s)",
                            owner[0] == '\0' ? "unknown" : owner);
}

/* Return true if the file at `path` has LMDB's magic number. */
static bool
is_store(const char *path)
{
    uint32_t head[5] = {0};
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t n = fd < 0 ? -1 : read(fd, head, sizeof(head));

    if (fd >= 0) {
        (void)close(fd);
    }
    return n == (ssize_t)sizeof(head) && head[4] == LMDB_MAGIC;
}

/* Check the directory for symbolic links and for being world-writable. LMDB
 * opens its files itself, and would follow a link planted by an attacker. A
 * link from data.mdb to an LMDB file passes with --strict=false, because an
 * operator may have moved the store. */
static enum rpcrt_code
links_check(const char *directory, struct common_error *ret_error)
{
    static const char *const names[] = {"data.mdb", "lock.mdb"};
    struct stat info;
    char path[4096];
    size_t i;

    for (i = 0; i < 2; i++) {
        (void)snprintf(path, sizeof(path), "%s/%s", directory, names[i]);
        if (lstat(path, &info) != 0 || !S_ISLNK(info.st_mode)) {
            continue;
        }
        if (i != 0 || !is_store(path)) {
            return common_error_errno(ret_error, RPCRT_FAILED_PRECONDITION,
                                      ELOOP, "open %s", names[i]);
        }
        if (common_refuse_insecure(
                ret_error,
                "%s is a link: whoever may write to this folder "
                "decides where the store is; have --data name the "
                "folder that it is in",
                path) != RPCRT_OK) {
            return ret_error->code;
        }
    }
    return stat(directory, &info) != 0 || (info.st_mode & S_IWOTH) == 0
               ? RPCRT_OK
               : common_refuse_insecure(
                     ret_error,
                     "%s: every user of this machine can write to this data "
                     "directory; run chmod o-w on it, or point --data at a "
                     "new subfolder",
                     directory);
}

/* Sync a directory, so that its new entries survive a crash. Returns 0 or an
 * errno. A file system that can't sync directories counts as success. */
static int
names_sync(const char *path)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int rc;

    if (fd < 0) {
        return errno;
    }
    rc = fsync(fd) != 0 && errno != EINVAL ? errno : 0;
    (void)close(fd);
    return lmdb_is_shortage(rc) ? EIO : rc; /* never retry a failed sync */
}

/* Sync the parent of `directory`, like names_sync(). */
static int
parent_sync(const char *directory)
{
    char parent[4096 + sizeof("/..")];
    int rc;

    (void)snprintf(parent, sizeof(parent), "%s/..", directory);
    rc = names_sync(parent);
    /* If we may not read the parent, another user created the directory. */
    return rc == EACCES ? 0 : rc;
}

/* Create a directory and any missing parents, and sync each new name. Returns OK,
 * or the error from mkdir() or a sync. */
static enum rpcrt_code
directory_make(const char *directory, struct common_error *ret_error)
{
    char path[4096];
    size_t size = strspn(directory, "/");

    while (directory[size] != '\0') {
        int rc;

        size += strcspn(directory + size, "/");
        (void)snprintf(path, sizeof(path), "%.*s", (int)size, directory);
        size += strspn(directory + size, "/");
        rc = mkdir(path, 0700) == 0 ? 0 : errno;
        if (rc == 0 && (rc = parent_sync(path)) != 0) {
            (void)rmdir(path); /* or the next start would skip the sync */
        }
        if (rc != 0 && rc != EEXIST) {
            return common_error_errno(ret_error, code_of(rc), rc,
                                      "make the directory %s", path);
        }
    }
    return RPCRT_OK;
}

enum rpcrt_code
lmdb_directory_lock(const char *directory, struct common_error *ret_error,
                    int *ret_fd)
{
    char path[4096];
    int fd;

    if (snprintf(path, sizeof(path), "%s/kvd.lock", directory) >=
        (int)sizeof(path)) {
        return common_error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                "a name of more than %zu bytes",
                                sizeof(path) - sizeof("/kvd.lock"));
    }
    if (directory_make(directory, ret_error) != RPCRT_OK ||
        links_check(directory, ret_error) != RPCRT_OK) {
        return ret_error->code;
    }
    fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0) {
        return lmdb_error(ret_error, errno, "open kvd.lock");
    }
    if (flock(fd, LOCK_EX | LOCK_NB) != 0) {
        (void)(errno == EWOULDBLOCK
                   ? fail_in_use(fd, ret_error)
                   : lmdb_error(ret_error, errno, "lock kvd.lock"));
        (void)close(fd);
        return ret_error->code;
    }
    owner_write(fd);
    *ret_fd = fd;
    return RPCRT_OK;
}

static int
directory_sync(const char *directory)
{
    int rc = names_sync(directory);

    return rc == 0 ? parent_sync(directory) : rc;
}

enum rpcrt_code
lmdb_directory_sync(const char *directory, struct common_error *ret_error)
{
    int rc = directory_sync(directory);

    return rc == 0 ? RPCRT_OK : lmdb_error(ret_error, rc, "sync the directory");
}

int
lmdb_directory_try_sync(const char *directory)
{
    int rc = directory_sync(directory);

    return rc == 0 || lmdb_is_shortage(rc) ? rc : EIO;
}

/* -- LMDB's lock file ------------------------------------------------------ */

/* LMDB writes its lock file through a memory map, where a full disk causes
 * SIGBUS. So the file goes into a temporary directory in /dev/shm. No other
 * process needs it, because kvd.lock keeps them out. LMDB expects it next to
 * the data file, so the directory also holds a link to data.mdb while LMDB
 * opens both. This takes no space on the disk, which may be full. */

struct lock {
    char directory[32]; /* empty if /dev/shm can't be used */
    char data[48];
    char lock[48];
};

static bool
lock_make(const struct lock *lock, const char *directory)
{
    char data[PATH_MAX];
    char path[PATH_MAX];
    int fd;
    bool made;

    (void)snprintf(path, sizeof(path), "%.4000s/data.mdb", directory);
    if (realpath(path, data) == NULL || symlink(data, lock->data) != 0) {
        return false;
    }
    fd = open(lock->lock, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    made = fd >= 0 && posix_fallocate(fd, 0, LOCK_SIZE) == 0;
    if (fd >= 0) {
        (void)close(fd);
    }
    return made;
}

static void
lock_end(struct lock *lock)
{
    if (lock->directory[0] != '\0') {
        (void)unlink(lock->data);
        (void)unlink(lock->lock);
        (void)rmdir(lock->directory);
        lock->directory[0] = '\0';
    }
}

/* Set up the lock file in /dev/shm, and return the directory that LMDB should
 * open. Returns `directory` itself if /dev/shm can't be used. */
static const char *
lock_begin(struct lock *lock, const char *directory)
{
    (void)snprintf(lock->directory, sizeof(lock->directory),
                   "/dev/shm/kvd-XXXXXX");
    if (mkdtemp(lock->directory) == NULL) {
        lock->directory[0] = '\0';
        return directory;
    }
    (void)snprintf(lock->data, sizeof(lock->data), "%s/data.mdb",
                   lock->directory);
    (void)snprintf(lock->lock, sizeof(lock->lock), "%s/lock.mdb",
                   lock->directory);
    if (!lock_make(lock, directory)) {
        lock_end(lock);
        return directory;
    }
    return lock->directory;
}

/* -- the data file --------------------------------------------------------- */

static enum rpcrt_code
env_open_at(const struct lmdb_env_options *options, const char *path,
            unsigned flags, struct common_error *ret_error, MDB_env **ret_env)
{
    MDB_env *env = NULL;
    int dead = 0;
    int rc = mdb_env_create(&env);

    if (rc == 0) {
        rc = mdb_env_set_mapsize(env, (size_t)options->map_size);
    }
    if (rc == 0) {
        rc = mdb_env_set_maxreaders(env, READERS_MAX);
    }
    if (rc == 0) {
        rc = mdb_env_set_maxdbs(env, options->n_databases_max);
    }
    if (rc == 0) {
        rc = mdb_env_open(env, path, options->flags | flags | MDB_NOTLS, 0600);
    }
    if (rc == 0) {
        /* Clear the reader slots of killed processes, which would pin pages for
         * ever. */
        rc = mdb_reader_check(env, &dead);
    }
    if (rc != 0) {
        if (env != NULL) {
            mdb_env_close(env);
        }
        return lmdb_error(ret_error, rc,
                          rc == ENOMEM ? "map data.mdb (lower --map-size, or "
                                         "raise ulimit -v)"
                                       : "open data.mdb");
    }
    *ret_env = env;
    return RPCRT_OK;
}

enum rpcrt_code
lmdb_env_open(const struct lmdb_env_options *options,
              struct common_error *ret_error, MDB_env **ret_env)
{
    struct lock lock;
    enum rpcrt_code code;

    code = env_open_at(options, lock_begin(&lock, options->directory), 0,
                       ret_error, ret_env);
    lock_end(&lock);
    return code;
}

enum rpcrt_code
lmdb_env_create(const struct lmdb_env_options *options,
                enum rpcrt_code (*fill)(void *arg, MDB_env *env,
                                        struct common_error *ret_error),
                void *arg, struct common_error *ret_error)
{
    char unfinished[4096];
    char path[4096];
    enum rpcrt_code code;
    MDB_env *env = NULL;

    (void)snprintf(unfinished, sizeof(unfinished), "%s/new.mdb",
                   options->directory);
    (void)snprintf(path, sizeof(path), "%s/data.mdb", options->directory);
    (void)unlink(unfinished);
    lmdb_in_place_create(unfinished);
    code = env_open_at(options, unfinished, MDB_NOSUBDIR | MDB_NOLOCK,
                       ret_error, &env);
    if (code != RPCRT_OK) {
        return code;
    }
    code = fill(arg, env, ret_error);
    mdb_env_close(env);
    if (code == RPCRT_OK && rename(unfinished, path) != 0) {
        code = lmdb_error(ret_error, errno, "make data.mdb");
    }
    return code;
}
