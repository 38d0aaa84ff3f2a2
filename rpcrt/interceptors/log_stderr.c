/*
 * rpcrt_log_stderr(). It bypasses stdio, so that it holds no lock while stderr is full,
 * and no buffer can split or delay a line.
 */
#include <rpcrt/logging.h>

#include "core/sigpipe.h"
#include "text/log_head.h"
#include <errno.h>
#include <unistd.h>

/* Linux's PIPE_BUF: a pipe never mixes a write of this size with another. */
#define LINE_SIZE 4096u

/* Returns false, with errno set, if a write fails. */
static bool
write_all(const char *bytes, size_t size)
{
    while (size > 0) {
        const ssize_t n = write(STDERR_FILENO, bytes, size);

        if (n > 0) {
            bytes += n;
            size -= (size_t)n;
        } else if (n == 0 || errno != EINTR) {
            return false;
        }
    }
    return true;
}

void
rpcrt_log_stderr(void *, enum rpcrt_log_level level, const char *line)
{
    const int errno_before = errno;
    char text[LINE_SIZE];
    struct rpcrt__logfmt out = {.text = text, .size = sizeof text};
    struct rpcrt__sigpipe saved;

    rpcrt__log_head_add(&out, level);
    rpcrt__logfmt_add(&out, " ");
    rpcrt__logfmt_add_bare(&out, line);
    text[out.length++] = '\n'; /* replaces the NUL */
    rpcrt__sigpipe_block(&saved);
    rpcrt__sigpipe_restore(&saved, !write_all(text, out.length));
    errno = errno_before;
}
