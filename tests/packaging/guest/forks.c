/*
 * A program with fork handlers of its own.
 */
#include "guest.h"

#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <sys/wait.h>

static const char *address;
static struct rpcrt_channel *channel;
static struct rpcrt_queue *queue;
static struct rpcrt_call *watch;

/* Fork, and return the result of the child's call. */
static enum rpcrt_code
ask_in_child(void)
{
    pid_t pid = fork();
    int status = 0;

    if (pid == 0) {
        _exit((int)ask_at(address, &channel));
    }
    CHECK(pid > 0 && waitpid(pid, &status, 0) == pid && WIFEXITED(status));
    return (enum rpcrt_code)WEXITSTATUS(status);
}

/* -- handlers that free ---------------------------------------------------- */

/* Leave a used channel, and a queue with a running stream. */
static void
open_all(void)
{
    Kv__V1__WatchRequest request = KV__V1__WATCH_REQUEST__INIT;

    request.key = (ProtobufCBinaryData){1, (uint8_t[]){'k'}};
    CHECK(ask_at(address, &channel) == RPCRT_OK);
    CHECK(rpcrt_queue_new(&queue) == RPCRT_OK);
    CHECK(rpcrt_call_new(channel, TIMEOUT_MS, &watch) == RPCRT_OK);
    kv_watch_open(watch, &request);
    CHECK(rpcrt_queue_add_stream(queue, watch) == RPCRT_OK);
}

static void
free_all(void)
{
    rpcrt_queue_free(queue);
    rpcrt_call_free(watch);
    rpcrt_channel_free(channel);
    queue = NULL;
    watch = NULL;
    channel = NULL;
}

static void
fork_thrice(enum rpcrt_code expected)
{
    for (int i = 0; i < 3; i++) {
        open_all();
        CHECK(ask_in_child() == expected);
        CHECK(ask_at(address, &channel) == RPCRT_OK);
        free_all();
    }
}

/* -- handlers that lock ---------------------------------------------------- */

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static sem_t wants_fork;
static atomic_bool is_done;
static _Thread_local bool provokes;

static void
lock(void)
{
    pthread_mutex_lock(&mutex);
}

static void
unlock(void)
{
    pthread_mutex_unlock(&mutex);
}

/* Ask for a fork, and take the mutex late. The pause only helps a wrong order of
 * the handlers to show. */
static void
lock_during_fork(void)
{
    sem_post(&wants_fork);
    usleep(20000);
    lock();
}

static void *
allocate(void *arg, size_t size)
{
    void *block;

    (void)arg;
    (provokes ? lock_during_fork : lock)();
    block = malloc(size);
    unlock();
    return block;
}

static void
release(void *arg, void *block)
{
    (void)arg;
    lock();
    free(block);
    unlock();
}

/* Load the system's CAs, which allocates under a lock that fork() takes too. The
 * channel never dials. */
static void *
load_cas(void *arg)
{
    const struct rpcrt_tls tls = {.ca_file = NULL};
    const struct rpcrt_channel_options options = {.tls = &tls};

    provokes = true;
    CHECK(rpcrt_channel_new("tls+tcp://127.0.0.1:1", &options, &channel) ==
          RPCRT_OK);
    atomic_store(&is_done, true);
    sem_post(&wants_fork);
    return arg;
}

static void
fork_at_each_allocation(void)
{
    pthread_t thread;

    rpcrt_set_allocator(&(struct rpcrt_allocator){allocate, release, NULL});
    CHECK(pthread_create(&thread, NULL, load_cas, NULL) == 0);
    while (sem_wait(&wants_fork) == 0 && !atomic_load(&is_done)) {
        pid_t pid = fork();

        if (pid == 0) {
            _exit(0);
        }
        CHECK(pid > 0 && waitpid(pid, NULL, 0) == pid);
    }
    CHECK(pthread_join(thread, NULL) == 0);
}

static void
free_and_lock(struct rpcrt_call *call, void *own)
{
    (void)call;
    rpcrt_channel_free(own);
    lock_during_fork();
    unlock();
}

/* fork() waits for the callback of a freed channel, which needs the mutex. */
static void
fork_during_callback(void)
{
    Kv__V1__StatusRequest request = KV__V1__STATUS_REQUEST__INIT;
    struct rpcrt_channel *own = NULL;

    CHECK(ask_at(address, &own) == RPCRT_OK);
    CHECK(rpcrt_call_new(own, TIMEOUT_MS, &watch) == RPCRT_OK);
    kv_status_start(watch, &request, free_and_lock, own);
    CHECK(sem_wait(&wants_fork) == 0);
    CHECK(ask_in_child() == RPCRT_OK);
}

/* -- handlers that lock and free ------------------------------------------- */

static void
lock_and_free(void)
{
    lock();
    usleep(1000); /* only helps the other thread to reach its fork() */
    rpcrt_call_free(watch);
    watch = NULL;
}

static void
renew_and_unlock(void)
{
    CHECK(rpcrt_call_new(channel, TIMEOUT_MS, &watch) == RPCRT_OK);
    unlock();
}

static void *
fork_often(void *arg)
{
    for (int i = 0; i < 100; i++) {
        pid_t pid = fork();

        if (pid == 0) {
            _exit(0);
        }
        CHECK(pid > 0 && waitpid(pid, NULL, 0) == pid);
    }
    return arg;
}

static void
fork_on_two_threads(void)
{
    pthread_t thread;

    CHECK(ask_at(address, &channel) == RPCRT_OK);
    CHECK(pthread_create(&thread, NULL, fork_often, NULL) == 0);
    (void)fork_often(NULL);
    CHECK(pthread_join(thread, NULL) == 0);
}

int
main(int argc, char **argv)
{
    CHECK(argc == 3 && sem_init(&wants_fork, 0, 0) == 0);
    address = argv[2];
    if (strcmp(argv[1], "prepare") == 0) {
        pthread_atfork(free_all, NULL, NULL);
        fork_thrice(RPCRT_OK);
    } else if (strcmp(argv[1], "late") == 0) {
        open_all();
        free_all();
        pthread_atfork(free_all, NULL, NULL);
        fork_thrice(RPCRT_OK);
    } else if (strcmp(argv[1], "after") == 0) {
        pthread_atfork(NULL, free_all, free_all);
        fork_thrice(RPCRT_FAILED_PRECONDITION);
    } else if (strcmp(argv[1], "allocator") == 0) {
        pthread_atfork(lock, unlock, unlock);
        fork_at_each_allocation();
    } else if (strcmp(argv[1], "two-threads") == 0) {
        pthread_atfork(lock_and_free, renew_and_unlock, unlock);
        fork_on_two_threads();
    } else {
        CHECK(strcmp(argv[1], "callback") == 0);
        pthread_atfork(lock, unlock, unlock);
        fork_during_callback();
    }
    return 0;
}
