/*
 * The ender: a pool that ends the calls that will never reach a handler, and
 * logs those that the session has ended. That runs the program's interceptors and
 * loggers, which may block. So it can't be left to the timer or a transport, nor
 * to the workers, which may all hang.
 *
 * The first thread starts when it is needed. If it can't, the workers stand in. The
 * pool grows to workers_max, because a shed call's status waits for its log line.
 * A server in the program's event loop uses that loop.
 */
#include "server/server.h"

void
rpcrt__ender_init(struct rpcrt__ender *ender)
{
    (void)pthread_mutex_init(&ender->lock, NULL);
    ender->lane.is_internal = true;
    rpcrt__list_init(&ender->client);
}

void
rpcrt__ender_fini(struct rpcrt__ender *ender)
{
    rpcrt__executor_free(atomic_load(&ender->executor));
    (void)pthread_mutex_destroy(&ender->lock);
}

/* Return the ender's executor, or NULL if no thread can be started. */
static struct rpcrt__executor *
start(struct rpcrt__ender *ender, unsigned n_threads)
{
    struct rpcrt__executor *executor = atomic_load(&ender->executor);

    if (executor == NULL) {
        pthread_mutex_lock(&ender->lock);
        executor = atomic_load(&ender->executor);
        if (executor == NULL &&
            rpcrt__executor_new(n_threads, 0, &executor) == RPCRT_OK) {
            atomic_store(&ender->executor, executor);
        }
        pthread_mutex_unlock(&ender->lock);
    }
    return executor;
}

void
rpcrt__ender_submit(struct rpcrt_server *server, struct rpcrt__list *tasks)
{
    struct rpcrt__ender *ender = &server->ender;
    struct rpcrt__executor *own;

    if (rpcrt__list_empty(tasks)) {
        return;
    }
    own = server->uses_event_loop ? NULL
                                  : start(ender, server->options.workers_max);
    RPCRT__EACH(struct rpcrt__task, task, node, tasks)
    {
        task->lane = own != NULL ? NULL : &ender->lane;
        task->client = own != NULL ? NULL : &ender->client;
    }
    rpcrt__executor_submit(own != NULL ? own : server->executor, tasks);
}
