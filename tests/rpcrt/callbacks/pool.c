/*
 * A pool of channels whose completion callbacks all run at once, and free
 * channels or wait for the pool's lock. They occupy every I/O thread, so a free
 * that needs one of those hangs.
 */
#define _GNU_SOURCE /* CPU_SET() */
#include "trial.h"

#include <errno.h>
#include <pthread.h>
#include <sched.h>
#include <string.h>

/* rpcrt.h allows 8 I/O threads, or one per core. So the case confines itself to 8
 * cores, and has twice as many members. */
#define CORES_MAX 8u
#define MEMBERS_MAX 16u

struct member {
    struct rpcrt_channel *channel;
    struct rpcrt_channel *idle; /* on the route's second transport */
};

static struct member members[MEMBERS_MAX];
static size_t n_members = MEMBERS_MAX;
static bool main_evicts; /* the main thread frees a channel under the lock */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static sem_t entered, returned;
static _Thread_local struct member *current; /* whose callback is running */

/* -- actions --------------------------------------------------------------- */

static void
replace_own(void)
{
    pthread_mutex_lock(&lock);
    rpcrt_channel_free(current->channel);
    current->channel = new_channel(healthy(trial.route->other));
    pthread_mutex_unlock(&lock);
}

static void
evict(void)
{
    /* Let the callbacks pile up, as they do under load. Too short a pause can
     * only hide a bug. */
    sleep_ms(20);
    FREE(channel, current->idle);
}

static void
evict_locked(void)
{
    pthread_mutex_lock(&lock);
    evict();
    pthread_mutex_unlock(&lock);
}

static void
only_lock(void)
{
    sem_post(&entered);
    pthread_mutex_lock(&lock);
    pthread_mutex_unlock(&lock);
}

static void
let_main_evict(void)
{
    main_evicts = true;
}

static void
let_main_evict_beside_one(void)
{
    main_evicts = true;
    n_members = 1;
}

const struct action pool_actions[] = {
    {"replace-own", NULL, replace_own, 0, OTHER},
    {"evict", NULL, evict, 0, OTHER},
    {"evict-locked", NULL, evict_locked, 0, OTHER},
    {"main-evicts-1", let_main_evict_beside_one, only_lock, 0, OTHER},
    {"main-evicts-16", let_main_evict, only_lock, 0, OTHER},
};

const size_t n_pool_actions = COUNT(pool_actions);

/* -- the case -------------------------------------------------------------- */

static void
limit_cores(void)
{
    cpu_set_t cores;
    unsigned n = 0;

    if (sched_getaffinity(0, sizeof cores, &cores) != 0) {
        fail("sched_getaffinity", strerror(errno));
    }
    for (size_t i = 0; i < CPU_SETSIZE; i++) {
        if (CPU_ISSET(i, &cores) && ++n > CORES_MAX) {
            CPU_CLR(i, &cores);
        }
    }
    if (sched_setaffinity(0, sizeof cores, &cores) != 0) {
        fail("sched_setaffinity", strerror(errno));
    }
}

static void
on_done(struct rpcrt_call *call, void *member)
{
    rpcrt_call_free(call);
    current = member;
    trial.action->run();
    sem_post(&returned);
}

/* Start a call on each member, and kill their server if the situation says so. */
static void
run_callbacks(void)
{
    struct rpcrt_server *doomed = take_doomed_server();

    pthread_mutex_lock(&lock);
    for (size_t i = 0; i < n_members; i++) {
        plain_say_start(new_call(members[i].channel),
                        text(is_in(LOST) ? "hold" : "hi"), on_done,
                        &members[i]);
    }
    kill_peer();
    if (main_evicts) {
        if (doomed != NULL) {
            (void)rpcrt_server_drain(doomed, 0);
        }
        take(&entered);
        current = &members[0];
        evict();
    }
    pthread_mutex_unlock(&lock);
    rpcrt_server_free(doomed);
    for (size_t i = 0; i < n_members; i++) {
        take(&returned);
    }
}

static void
pool_reach(void)
{
    limit_cores();
    sem_init(&entered, 0, 0);
    sem_init(&returned, 0, 0);
    choose_server();
    actions_prepare();
    for (size_t i = 0; i < n_members; i++) {
        members[i].channel = connected(own.address);
        members[i].idle = connected(healthy(trial.route->other));
    }
    stage("running the callbacks");
    run_callbacks();
    stage("freeing the pool");
    for (size_t i = 0; i < n_members; i++) {
        rpcrt_channel_free(members[i].channel);
        rpcrt_channel_free(members[i].idle);
    }
}

const struct place pool_place = {.name = "pool",
                                 .reach = pool_reach,
                                 .hook = ON_DONE,
                                 .situations = BIT(HEALTHY) | BIT(KILLED)};
