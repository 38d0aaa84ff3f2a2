/* Reply with a copy of a message that other threads may change. */
#include "notes.server.h"
#include <pthread.h>
#include <rpcrt/message.h>

enum rpcrt_code
reply_with_copy(struct rpcrt_ctx *ctx, pthread_mutex_t *lock,
                const Note *shared, Note *reply)
{
    const Note *copy;

    pthread_mutex_lock(lock);
    copy = rpcrt_ctx_copy_message(ctx, &shared->base);
    pthread_mutex_unlock(lock);
    if (copy == nullptr) {
        return rpcrt_ctx_no_memory(ctx);
    }
    *reply = *copy;
    return RPCRT_OK;
}
