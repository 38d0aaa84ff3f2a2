/*
 * Runs one case: reaches the place, runs the action there, and checks that the
 * process can then give back all its memory and sockets.
 */
#include "trial.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#define MEANWHILE (BIT(KILLED_MEANWHILE) | BIT(SHUTDOWN_MEANWHILE))

struct trial trial;
struct own own;

static sem_t entered, troubled, acted;
static atomic_bool armed;
static atomic_long n_blocks;

/* -- helpers --------------------------------------------------------------- */

void
fail(const char *what, const char *why)
{
    (void)dprintf(STDERR_FILENO, "%s: %s\n", what, why);
    _exit(1);
}

void
take(sem_t *semaphore)
{
    while (sem_wait(semaphore) != 0) {
    }
}

void
sleep_ms(unsigned ms)
{
    (void)usleep(ms * 1000);
}

void
stage(const char *name)
{
    char thread[16] = "";

    (void)prctl(PR_GET_NAME, thread);
    (void)dprintf(STDERR_FILENO, "[%s] %s\n", thread, name);
}

bool
is_in(unsigned situations)
{
    return (BIT(trial.situation) & situations) != 0;
}

/* -- the action's moment --------------------------------------------------- */

void
arm(void)
{
    stage("waiting for the callback");
    armed = true;
}

bool
is_armed(void)
{
    return armed;
}

void
at(enum hook hook)
{
    if (trial.place->hook != hook || !atomic_exchange(&armed, false)) {
        return;
    }
    if (is_in(MEANWHILE)) {
        sem_post(&entered);
        take(&troubled);
        /* Let the library notice the trouble. No event shows that, and too short
         * a pause can only hide a bug. */
        sleep_ms(50);
    }
    stage("the action begins");
    if (trial.action->run != NULL) {
        trial.action->run();
    }
    stage("the action has returned");
    sem_post(&acted);
}

void
await_callback(void)
{
    if (is_in(MEANWHILE)) {
        take(&entered);
    }
}

void
trouble_has_begun(void)
{
    sem_post(&troubled);
}

void
await_action(void)
{
    take(&acted);
}

/* -- callbacks of both ends ------------------------------------------------ */

void
on_span(void *arg, const struct rpcrt_span *span)
{
    (void)arg, (void)span;
    at(ON_SPAN);
}

void
on_log_line(void *arg, enum rpcrt_log_level level, const char *line)
{
    (void)arg, (void)level, (void)line;
    at(ON_LOG_LINE);
}

void
on_metadata(void *arg, const char *key, const char *value, size_t size)
{
    (void)arg, (void)key, (void)value, (void)size;
    at(ON_METADATA);
}

void
on_metrics(void *arg, const char *piece, size_t size)
{
    (void)arg, (void)piece, (void)size;
    at(ON_METRICS);
}

/* -- leaks ----------------------------------------------------------------- */

/* The count is relaxed, or it would order all threads and hide races from TSan. */
static void *
count_alloc(void *arg, size_t size)
{
    void *block;

    (void)arg;
    at(ON_ALLOC);
    block = malloc(size);
    atomic_fetch_add_explicit(&n_blocks, block != NULL, memory_order_relaxed);
    return block;
}

static void
count_free(void *arg, void *block)
{
    (void)arg;
    at(ON_FREE);
    atomic_fetch_sub_explicit(&n_blocks, block != NULL, memory_order_relaxed);
    free(block);
}

static int
count_sockets(void)
{
    static const char prefix[] = "socket:";
    DIR *fds = opendir("/proc/self/fd");
    int n = 0;

    if (fds == NULL) {
        fail("/proc/self/fd", "can't be read");
    }
    for (struct dirent *fd; (fd = readdir(fds)) != NULL;) {
        char target[sizeof prefix] = "";

        n +=
            readlinkat(dirfd(fds), fd->d_name, target, sizeof target - 1) > 0 &&
            strcmp(target, prefix) == 0;
    }
    (void)closedir(fds);
    return n;
}

/* Wait, since a callback may have left a free to the background. After a leak,
 * the watchdog ends this. */
static void
await_no_leak(int n_sockets)
{
    for (unsigned i = 1; n_blocks > 0 || count_sockets() > n_sockets; i++) {
        if (i == 200) {
            (void)dprintf(STDERR_FILENO, "%ld blocks and %d sockets are left\n",
                          (long)n_blocks, count_sockets() - n_sockets);
        }
        sleep_ms(5);
    }
}

static void
free_everything(void)
{
    FREE(call, own.call);
    FREE(queue, own.queue);
    FREE(channel, own.channel);
    FREE(server, own.server);
    FREE(actors, own.actors);
    FREE(channel, own.store);
    FREE(channel, own.upstream);
    actions_end();
    peers_end();
    FREE(metrics, own.metrics);
}

void
trial_run(const struct trial *chosen)
{
    static const struct rpcrt_allocator counter = {count_alloc, count_free,
                                                   NULL};
    int n_sockets;

    trial = *chosen;
    (void)prctl(PR_SET_NAME, "main");
    sem_init(&entered, 0, 0);
    sem_init(&troubled, 0, 0);
    sem_init(&acted, 0, 0);
    peers_init();
    actions_init();
    n_sockets = count_sockets();
    rpcrt_set_allocator(&counter);
    trial.place->reach();
    actions_check();
    stage("freeing everything");
    free_everything();
    await_no_leak(n_sockets);
    stage("exiting");
    exit(0);
}
