/*
 * Reads and writes kvd.member, the file with a server's role and epoch.
 */
#include "kv/lmdb/lmdb.h"
#include "kv/replica/member.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#define NAME "kvd.member"
#define PATH_SIZE 4096u
/* The size of the buffer for the file's contents. */
#define TEXT_SIZE 1024u

static const char *const roles[] = {
    [KVS_ROLE_NONE] = "",
    [KVS_ROLE_PRIMARY] = "primary",
    [KVS_ROLE_REPLICA] = "replica",
};

enum rpcrt_code
kvs_member_state_load(const char *directory, struct common_error *ret_error,
                      struct kvs_member_state *ret_state)
{
    struct kvs_member_state state = {.role = KVS_ROLE_NONE};
    char path[PATH_SIZE];
    char role[16] = "";
    int end = 0; /* offset after the word "primary"; the address after it is
                    optional */
    FILE *file;
    int fd;
    int n;

    (void)snprintf(path, sizeof(path), "%s/" NAME, directory);
    fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT) {
        *ret_state = state;
        return RPCRT_OK;
    }
    file = fd < 0 ? NULL : fdopen(fd, "r");
    if (file == NULL) {
        int number = errno;

        if (fd >= 0) {
            (void)close(fd);
        }
        return common_error_errno(ret_error, RPCRT_FAILED_PRECONDITION, number,
                                  "open %s/" NAME, directory);
    }
    n = fscanf(file, "role %15s epoch %" SCNu64 " primary%n %255s", role,
               &state.epoch, &end, state.primary);
    (void)fclose(file);
    state.role = strcmp(role, roles[KVS_ROLE_PRIMARY]) == 0   ? KVS_ROLE_PRIMARY
                 : strcmp(role, roles[KVS_ROLE_REPLICA]) == 0 ? KVS_ROLE_REPLICA
                                                              : KVS_ROLE_NONE;
    if (n < 2 || end == 0 || state.role == KVS_ROLE_NONE) {
        return common_error_set(ret_error, RPCRT_DATA_LOSS,
                                "%s/" NAME " can't be understood", directory);
    }
    *ret_state = state;
    return RPCRT_OK;
}

/* Write the file's contents to `ret_text`, and return their size. */
static size_t
text_make(const struct kvs_member_state *state, char ret_text[TEXT_SIZE])
{
    return (size_t)snprintf(ret_text, TEXT_SIZE,
                            "role %s\nepoch %" PRIu64 "\nprimary %s\n",
                            roles[state->role], state->epoch, state->primary);
}

enum rpcrt_code
kvs_member_state_save(const char *directory,
                      const struct kvs_member_state *state,
                      struct common_error *ret_error)
{
    char path[PATH_SIZE];
    char next[PATH_SIZE];
    char text[TEXT_SIZE];
    size_t size = text_make(state, text);
    int folder = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int fd;
    int number;
    bool ok;

    (void)snprintf(path, sizeof(path), "%s/" NAME, directory);
    (void)snprintf(next, sizeof(next), "%s/" NAME ".new", directory);
    (void)unlink(next);
    lmdb_in_place_create(next); /* for kvs_member_state_overwrite() */
    fd =
        open(next, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
    ok = folder >= 0 && fd >= 0;
    if (ok) {
        errno = ENOSPC; /* A short write sets no errno. */
        /* EINVAL means that the file system can't sync directories. */
        ok = write(fd, text, size) == (ssize_t)size && fsync(fd) == 0 &&
             rename(next, path) == 0 && (fsync(folder) == 0 || errno == EINVAL);
    }
    number = errno;
    if (fd >= 0) {
        (void)close(fd);
    }
    if (folder >= 0) {
        (void)close(folder);
    }
    return ok ? RPCRT_OK
              : common_error_errno(ret_error, RPCRT_INTERNAL, number,
                                   "write %s/" NAME, directory);
}

bool
kvs_member_state_overwrite(const char *directory,
                           const struct kvs_member_state *state)
{
    char path[PATH_SIZE];
    char text[TEXT_SIZE];
    size_t size = text_make(state, text);
    struct stat info;
    bool ok;
    int fd;

    (void)snprintf(path, sizeof(path), "%s/" NAME, directory);
    fd = open(path, O_WRONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    ok = fstat(fd, &info) == 0 && info.st_size <= (off_t)sizeof(text);
    /* Cover the old text with blank lines, so that one write changes all. */
    while (ok && (off_t)size < info.st_size) {
        text[size++] = '\n';
    }
    ok = ok && write(fd, text, size) == (ssize_t)size && fsync(fd) == 0;
    (void)close(fd);
    return ok;
}
