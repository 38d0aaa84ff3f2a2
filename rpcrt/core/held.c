#include "core/held.h"

/* NULL if this thread holds no calls. */
static _Thread_local void (*send_held)(void);

void
rpcrt__held_set(void (*send)(void))
{
    send_held = send;
}

void
rpcrt_queue_send_held(void)
{
    void (*send)(void) = send_held;

    if (send != NULL) {
        send_held = NULL;
        send();
    }
}

bool
rpcrt__held_send(pthread_mutex_t *lock)
{
    if (send_held == NULL) {
        return false;
    }
    pthread_mutex_unlock(lock);
    rpcrt_queue_send_held();
    pthread_mutex_lock(lock);
    return true;
}

bool
rpcrt__send_or_wait(pthread_cond_t *cond, pthread_mutex_t *lock,
                    uint64_t end_ns)
{
    return rpcrt__held_send(lock) || rpcrt__cond_wait(cond, lock, end_ns);
}
