/*
 * Frees a channel in the middle of a blocking call: in a signal handler, an
 * interceptor or another coroutine. To hit the right moment, this replaces some
 * of libc's functions, as coroutine libraries do.
 */
#define _GNU_SOURCE /* for ppoll() and RTLD_NEXT */
#undef _FORTIFY_SOURCE
#include "guest.h"

#include <dlfcn.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <ucontext.h>

#define STACK_SIZE ((size_t)1 << 20)

typedef void hook_fn(void);

static struct rpcrt_channel *channel;
static struct rpcrt_call *call;
static atomic_int n_blocks;

static void *
allocate(void *arg, size_t size)
{
    (void)arg;
    atomic_fetch_add(&n_blocks, 1);
    return malloc(size);
}

static void
release(void *arg, void *block)
{
    (void)arg;
    atomic_fetch_sub(&n_blocks, block != NULL);
    free(block);
}

/* -- hooks, each of which runs once ---------------------------------------- */

static _Thread_local hook_fn *at_poll, *at_send, *at_wait, *at_begin;

static void
run_hook(hook_fn **hook)
{
    hook_fn *fn = *hook;

    *hook = NULL;
    if (fn != NULL) {
        fn();
    }
}

int
poll(struct pollfd *fds, nfds_t nfds, int timeout)
{
    const struct timespec span = {timeout / 1000, timeout % 1000 * 1000000L};

    run_hook(&at_poll);
    return ppoll(fds, nfds, timeout < 0 ? NULL : &span, NULL);
}

ssize_t
sendmsg(int fd, const struct msghdr *message, int flags)
{
    run_hook(&at_send);
    return syscall(SYS_sendmsg, fd, message, flags);
}

/* Run the hook without the mutex, as if a signal had come during the wait. */
int
pthread_cond_wait(pthread_cond_t *cond, pthread_mutex_t *mutex)
{
    int (*next)(pthread_cond_t *, pthread_mutex_t *);

    if (at_wait != NULL) {
        pthread_mutex_unlock(mutex);
        run_hook(&at_wait);
        return pthread_mutex_lock(mutex);
    }
    *(void **)&next = dlsym(RTLD_NEXT, "pthread_cond_wait");
    return next(cond, mutex);
}

static enum rpcrt_code
begin(void *arg, struct rpcrt_call *begun, const char *method)
{
    (void)arg, (void)begun, (void)method;
    run_hook(&at_begin);
    return RPCRT_OK;
}

/* Call until the hook has run. The caller doesn't do each call's I/O itself. */
static void
ask_until(hook_fn **hook, hook_fn *fn)
{
    *hook = fn;
    while (*hook != NULL) {
        enum rpcrt_code code = ask(call);

        CHECK(code == RPCRT_OK || (code == RPCRT_CANCELLED && *hook == NULL));
    }
}

/* -- signals --------------------------------------------------------------- */

static bool exits;

/* NOLINTBEGIN(bugprone-signal-handler): this is the mistake under test. */
static void
free_channel(void)
{
    rpcrt_channel_free(channel);
}

static void
free_call(int number)
{
    (void)number;
    rpcrt_call_free(call);
}

static void
clean_up(int number)
{
    (void)number;
    if (exits) {
        rpcrt_call_free(call);
        free_channel();
        exit(0);
    }
    free_channel();
}
/* NOLINTEND(bugprone-signal-handler) */

static void
terminate(void)
{
    CHECK(signal(SIGUSR1, clean_up) != SIG_ERR && raise(SIGUSR1) == 0);
}

static void
give_up_call(void)
{
    CHECK(signal(SIGUSR1, free_call) != SIG_ERR && raise(SIGUSR1) == 0);
}

static void
terminate_in_stream(void)
{
    Kv__V1__WatchRequest request = KV__V1__WATCH_REQUEST__INIT;
    const Kv__V1__WatchReply *reply;

    request.key = (ProtobufCBinaryData){1, (uint8_t[]){'k'}};
    kv_watch_open(call, &request);
    at_wait = terminate;
    while (kv_watch_next(call, &reply)) {
    }
}

/* The thread's claim is for another call, so this free must happen. */
static void
free_other_call(void)
{
    struct rpcrt_call *other;

    CHECK(rpcrt_call_new(channel, TIMEOUT_MS, &other) == RPCRT_OK);
    rpcrt_call_free(other);
}

/* -- coroutines ------------------------------------------------------------ */

static ucontext_t scheduler;
static struct coroutine {
    ucontext_t context;
    void *stack;
} *running;

static void
yield(void)
{
    CHECK(swapcontext(&running->context, &scheduler) == 0);
}

static void
resume(struct coroutine *coroutine)
{
    running = coroutine;
    CHECK(swapcontext(&scheduler, &coroutine->context) == 0);
}

static void
start(struct coroutine *coroutine, hook_fn *fn)
{
    coroutine->stack = mmap(NULL, STACK_SIZE, PROT_READ | PROT_WRITE,
                            MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    CHECK(coroutine->stack != MAP_FAILED);
    CHECK(getcontext(&coroutine->context) == 0);
    coroutine->context.uc_stack.ss_sp = coroutine->stack;
    coroutine->context.uc_stack.ss_size = STACK_SIZE;
    coroutine->context.uc_link = &scheduler;
    makecontext(&coroutine->context, fn, 0);
    resume(coroutine);
}

/* Run a coroutine to its end, and make any later use of its stack crash. */
static void
finish(struct coroutine *coroutine)
{
    resume(coroutine);
    CHECK(mprotect(coroutine->stack, STACK_SIZE, PROT_NONE) == 0);
}

static void
yield_in_poll(void)
{
    ask_until(&at_poll, yield);
}

static void
yield_in_interceptor(void)
{
    struct rpcrt_call *own;

    CHECK(rpcrt_call_new(channel, TIMEOUT_MS, &own) == RPCRT_OK);
    at_begin = yield;
    (void)ask(own);
    rpcrt_call_free(own);
}

static void
free_beside(hook_fn *fn)
{
    static struct coroutine other;

    start(&other, fn);
    free_channel();
    finish(&other);
}

/* End two calls in the order in which they began, and free afterwards. */
static void
free_after_overlap(void)
{
    static struct coroutine first, second;

    start(&first, yield_in_interceptor);
    start(&second, yield_in_interceptor);
    finish(&first);
    finish(&second);
    free_channel();
}

static void *
finish_here(void *coroutine)
{
    finish(coroutine);
    return NULL;
}

/* End a call on another thread than it began on, and free the idle channel. */
static void
free_after_migration(hook_fn *fn)
{
    static struct coroutine migrant;
    pthread_t thread;

    start(&migrant, fn);
    CHECK(pthread_create(&thread, NULL, finish_here, &migrant) == 0);
    CHECK(pthread_join(thread, NULL) == 0);
    CHECK(ask(call) == RPCRT_OK);
    free_channel();
}

/* -- the cases ------------------------------------------------------------- */

/* Returns true if the case leaves the free to another thread. */
static bool
run(const char *name)
{
    exits = strncmp(name, "exit-", 5) == 0;
    if (strstr(name, "signal-in-poll") != NULL) {
        ask_until(&at_poll, terminate);
    } else if (strcmp(name, "call-in-poll") == 0) {
        ask_until(&at_poll, give_up_call);
        free_channel();
        return false;
    } else if (strcmp(name, "call-before-launch") == 0) {
        ask_until(&at_begin, give_up_call);
        free_channel();
        return false;
    } else if (strcmp(name, "other-call-in-poll") == 0) {
        ask_until(&at_poll, free_other_call);
        free_channel();
        return false;
    } else if (strstr(name, "signal-in-send") != NULL) {
        ask_until(&at_send, terminate);
    } else if (strstr(name, "signal-in-stream") != NULL) {
        terminate_in_stream();
        return false;
    } else if (strcmp(name, "coroutine-in-poll") == 0) {
        free_beside(yield_in_poll);
    } else if (strcmp(name, "interceptor") == 0) {
        ask_until(&at_begin, free_channel);
        return false;
    } else if (strcmp(name, "coroutine-in-interceptor") == 0) {
        free_beside(yield_in_interceptor);
        return false;
    } else if (strcmp(name, "migration-in-poll") == 0) {
        free_after_migration(yield_in_poll);
        return false;
    } else if (strcmp(name, "migration-in-interceptor") == 0) {
        free_after_migration(yield_in_interceptor);
        return false;
    } else {
        CHECK(strcmp(name, "overlap") == 0);
        free_after_overlap();
        return false;
    }
    return true;
}

int
main(int argc, char **argv)
{
    const struct rpcrt_client_interceptor interceptor = {.begin = begin};
    bool is_late;

    CHECK(argc == 3);
    rpcrt_set_allocator(&(struct rpcrt_allocator){allocate, release, NULL});
    CHECK(rpcrt_channel_new(argv[2], NULL, &channel) == RPCRT_OK);
    CHECK(rpcrt_channel_add_interceptor(channel, &interceptor) == RPCRT_OK);
    CHECK(rpcrt_call_new(channel, TIMEOUT_MS, &call) == RPCRT_OK);
    CHECK(ask(call) == RPCRT_OK);
    is_late = run(argv[1]);
    rpcrt_call_free(call);
    while (is_late && atomic_load(&n_blocks) > 0) {
        usleep(1000);
    }
    CHECK(atomic_load(&n_blocks) == 0);
    return 0;
}
