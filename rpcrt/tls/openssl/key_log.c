#include "tls/openssl/key_log.h"

#include "core/alloc.h"
#include "tls/openssl/openssl.h"
#include <errno.h>
#include <fcntl.h>
#include <openssl/ssl.h>
#include <stdint.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

/* The ex_data index of an SSL_CTX's pointer to its file descriptor. */
static atomic_int fd_index = -1;

static void
close_log(void *parent, void *fd, CRYPTO_EX_DATA *all, int index, long number,
          void *arg)
{
    (void)parent, (void)all, (void)index, (void)number, (void)arg;
    if (fd != NULL) {
        (void)close(*(int *)fd);
        rpcrt__free(fd);
    }
}

/* Write a line at once, because other connections and processes share the file. */
static void
write_line(const SSL *ssl, const char *line)
{
    const int *fd = SSL_CTX_get_ex_data(SSL_get_SSL_CTX(ssl), fd_index);
    char newline = '\n';
    const struct iovec parts[] = {{(void *)(uintptr_t)line, strlen(line)},
                                  {&newline, 1}};

    if (writev(*fd, parts, 2) < 0) {
        return; /* A full disk must not fail the connection. */
    }
}

/* Return a file descriptor, or -1 with an error. */
static int
open_private(const char *path, struct rpcrt__error *ret_error)
{
    /* Follow no link, which another user could have put into a shared folder. */
    int fd = open(path,
                  O_WRONLY | O_APPEND | O_CREAT | O_NOFOLLOW | O_NONBLOCK |
                      O_NOCTTY | O_CLOEXEC,
                  0600);
    char scratch[RPCRT__ERRNO_SIZE];
    const char *why;
    struct stat info;

    if (fd < 0 || fstat(fd, &info) != 0) {
        why = errno == ELOOP ? "is a symbolic link"
                             : rpcrt__errno_text(errno, scratch);
    } else if (!S_ISREG(info.st_mode) || info.st_uid != geteuid() ||
               (info.st_mode & (S_IRWXG | S_IRWXO)) != 0) {
        why = "must be a regular file of this user, with the mode 0600";
    } else {
        return fd;
    }
    (void)rpcrt__error_set(ret_error, RPCRT_FAILED_PRECONDITION,
                           "key_log_file %s: %s", path, why);
    if (fd >= 0) {
        (void)close(fd);
    }
    return -1;
}

enum rpcrt_code
http_key_log_open(SSL_CTX *context, const char *path,
                  struct rpcrt__error *ret_error)
{
    int fd = open_private(path, ret_error);
    int *kept;

    if (fd < 0) {
        return ret_error->code;
    }
    kept = rpcrt__alloc(sizeof *kept);
    if (kept == NULL ||
        !http_openssl_reserve_index(&fd_index, CRYPTO_EX_INDEX_SSL_CTX,
                                    close_log) ||
        SSL_CTX_set_ex_data(context, fd_index, kept) != 1) {
        rpcrt__free(kept);
        (void)close(fd);
        return rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                "TLS: out of memory");
    }
    *kept = fd;
    SSL_CTX_set_keylog_callback(context, write_line);
    return RPCRT_OK;
}
