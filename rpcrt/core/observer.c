#include "core/observer.h"

#include <stdatomic.h>

/* The metrics, the tracer and three loggers. */
#define N_OBSERVERS 5u

static _Atomic(const struct rpcrt__observer *) declared[N_OBSERVERS];

struct rpcrt_server_interceptor
rpcrt__observer_declare(const struct rpcrt__observer *observer, void *arg)
{
    for (unsigned i = 0; i < N_OBSERVERS; i++) {
        const struct rpcrt__observer *found = NULL;

        if (atomic_compare_exchange_strong(&declared[i], &found, observer) ||
            found == observer) {
            break;
        }
    }
    return (struct rpcrt_server_interceptor){observer->begin, observer->end,
                                             arg};
}

const struct rpcrt__observer *
rpcrt__observer_find(const struct rpcrt_server_interceptor *interceptor)
{
    for (unsigned i = 0; i < N_OBSERVERS; i++) {
        const struct rpcrt__observer *observer = atomic_load(&declared[i]);

        if (observer != NULL && observer->begin == interceptor->begin &&
            observer->end == interceptor->end) {
            return observer;
        }
    }
    return NULL;
}
