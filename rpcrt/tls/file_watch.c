#include "tls/file_watch.h"

#include "core/clock.h"
#include <stddef.h>

/* The delay before an unchanged file is read again after a failure. The cause
 * may be temporary, such as a lack of file descriptors, but parsing a damaged
 * bundle before every connection would be too slow. */
#define RETRY_NS (60000 * RPCRT__MS)

/* Compare st_ctim, because a copy can preserve the modification time but not
 * the change time. */
bool
rpcrt__file_is_unchanged(const struct stat *before, const struct stat *now)
{
    return before->st_dev == now->st_dev && before->st_ino == now->st_ino &&
           before->st_size == now->st_size &&
           before->st_ctim.tv_sec == now->st_ctim.tv_sec &&
           before->st_ctim.tv_nsec == now->st_ctim.tv_nsec;
}

void
rpcrt__file_watch_init(struct rpcrt__file_watch *watch, const char *path)
{
    *watch = (struct rpcrt__file_watch){.path = path};
    (void)stat(path, &watch->seen);
}

bool
rpcrt__file_watch_is_due(struct rpcrt__file_watch *watch)
{
    struct stat now;

    if (watch->path == NULL || stat(watch->path, &now) != 0) {
        return false;
    }
    if (rpcrt__file_is_unchanged(&watch->seen, &now) &&
        (watch->retry_ns == 0 || rpcrt__now_ns() < watch->retry_ns)) {
        return false;
    }
    watch->seen = now;
    watch->retry_ns = 0;
    return true;
}

void
rpcrt__file_watch_failed(struct rpcrt__file_watch *watch)
{
    watch->retry_ns = rpcrt__now_ns() + RETRY_NS;
}
