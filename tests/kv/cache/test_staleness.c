/*
 * How old what a cache shows can be, judged by who knows it: a writer counts up
 * at the origin and notes when each number was acknowledged; readers ask the
 * cache, and no answer may lack a number that was acknowledged longer ago than
 * its header says. Between the two servers stands a proxy that makes trouble.
 */
#include "kv/v1/kv.client.h"

#include "common/monitor.h"
#include "tests/support/daemon.h"
#include "rpcproxy/proxy.h"

#include <criterion/criterion.h>
#include <rpcrt/rpcrt.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define NUMBERS_MAX 1000000u
#define READERS 3u
#define READ_MS 500u
#define NS_IN_MS 1000000

struct ground;

struct reader {
    struct ground *ground;
    uint32_t max_age_ms;
    pthread_t thread;
};

struct ground {
    struct daemon origin;
    struct daemon cache;
    struct proxy *proxy;
    pthread_t writer;
    struct reader readers[READERS];
    atomic_bool ended;
    atomic_bool read_failed; /* one at any age */
    /* When each number was acknowledged; 0: not yet. */
    atomic_int_least64_t acknowledged_ns[NUMBERS_MAX];

    struct common_monitor monitor; /* guards what follows */
    uint64_t n_aged;               /* answers from the cache */
    uint32_t age_ms;               /* of the last one at any age */
    char wrong[256];
};

static int64_t
now_ns(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000000000 + now.tv_nsec;
}

static struct rpcrt_call *
call_new(const char *address, uint32_t timeout_ms,
         struct rpcrt_channel **ret_channel)
{
    struct rpcrt_call *call = NULL;

    cr_assert_eq(rpcrt_channel_new(address, NULL, ret_channel), RPCRT_OK);
    cr_assert_eq(rpcrt_call_new(*ret_channel, timeout_ms, &call), RPCRT_OK);
    return call;
}

/* -- writing --------------------------------------------------------------- */

/* Write a number, and wait for the reply even while the origin is paused. A put
 * that timed out could be applied after the next one, and the latest state would
 * then look stale. */
static void
write_number(struct ground *ground, struct rpcrt_call *call, uint32_t number)
{
    Kv__V1__PutRequest request = KV__V1__PUT_REQUEST__INIT;
    const Kv__V1__PutReply *reply;
    uint8_t key[] = "number";

    request.key = (ProtobufCBinaryData){sizeof(key) - 1, key};
    request.value = (ProtobufCBinaryData){sizeof(number), (uint8_t *)&number};
    cr_assert_eq(kv_put(call, &request, &reply), RPCRT_OK, "%s",
                 rpcrt_call_message(call));
    atomic_store(&ground->acknowledged_ns[number], now_ns());
}

static void *
writer_main(void *arg)
{
    struct ground *ground = arg;
    struct rpcrt_channel *channel = NULL;
    struct rpcrt_call *call =
        call_new(ground->origin.address, RPCRT_NO_DEADLINE, &channel);
    uint32_t number;

    for (number = 2; number < NUMBERS_MAX && !atomic_load(&ground->ended);
         number++) {
        write_number(ground, call, number);
    }
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
    return NULL;
}

/* -- reading --------------------------------------------------------------- */

/* Return the number after `number` if it was acknowledged before `before_ns`, and
 * otherwise 0. */
static uint32_t
missed(struct ground *ground, uint32_t number, int64_t before_ns)
{
    uint32_t next = number + 1;
    int64_t ns =
        next < NUMBERS_MAX ? atomic_load(&ground->acknowledged_ns[next]) : 0;

    return ns != 0 && ns < before_ns ? next : 0;
}

static void
judge(struct reader *reader, const Kv__V1__RangeReply *reply, int64_t asked_ns)
{
    struct ground *ground = reader->ground;
    const Kv__V1__Staleness *stale = reply->header->stale;
    uint32_t age_ms = stale == NULL ? 0 : stale->age_ms;
    uint32_t number = 0;
    uint32_t lacks;

    if (reply->n_entries > 0) {
        memcpy(&number, reply->entries[0]->value.data, sizeof(number));
    }
    lacks = missed(ground, number, asked_ns - (int64_t)age_ms * NS_IN_MS);
    common_monitor_lock(&ground->monitor);
    ground->n_aged += stale != NULL ? 1 : 0;
    if (reader->max_age_ms == UINT32_MAX) {
        ground->age_ms = age_ms;
    }
    if (lacks != 0 && ground->wrong[0] == '\0') {
        (void)snprintf(
            ground->wrong, sizeof(ground->wrong),
            "%lu was read, at the most %lu ms old, but %lu was "
            "acknowledged %lld ms before that",
            (unsigned long)number, (unsigned long)age_ms, (unsigned long)lacks,
            (long long)(asked_ns -
                        atomic_load(&ground->acknowledged_ns[lacks])) /
                NS_IN_MS);
    }
    if (age_ms > reader->max_age_ms) {
        (void)snprintf(ground->wrong, sizeof(ground->wrong),
                       "%lu ms old, asked for %lu", (unsigned long)age_ms,
                       (unsigned long)reader->max_age_ms);
    }
    common_monitor_signal(&ground->monitor);
    common_monitor_unlock(&ground->monitor);
}

static void *
reader_main(void *arg)
{
    struct reader *reader = arg;
    struct ground *ground = reader->ground;
    struct rpcrt_channel *channel = NULL;
    struct rpcrt_call *call =
        call_new(ground->cache.address, READ_MS, &channel);
    Kv__V1__RangeRequest request = KV__V1__RANGE_REQUEST__INIT;
    const Kv__V1__RangeReply *reply;
    uint8_t key[] = "number";

    request.key = (ProtobufCBinaryData){sizeof(key) - 1, key};
    request.max_age_ms = reader->max_age_ms;
    while (!atomic_load(&ground->ended)) {
        int64_t asked_ns = now_ns();

        if (kv_range(call, &request, &reply) == RPCRT_OK) {
            judge(reader, reply, asked_ns);
        } else if (reader->max_age_ms == UINT32_MAX) {
            atomic_store(&ground->read_failed, true);
        }
    }
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
    return NULL;
}

/* -- the ground ------------------------------------------------------------ */

/* Write the first number, before there are other threads: nng begins with the
 * first connection, and TSan sees two threads do that. */
static void
numbers_begin(struct ground *ground)
{
    struct rpcrt_channel *channel = NULL;
    struct rpcrt_call *call =
        call_new(ground->origin.address, RPCRT_NO_DEADLINE, &channel);

    write_number(ground, call, 1);
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
}

static void
ground_open(struct ground *ground)
{
    static const uint32_t ages_ms[READERS] = {200, 2000, UINT32_MAX};
    const char *const origin[] = {"--engine",          "memory",
                                  "--no-auth",         "--listen",
                                  "tcp://127.0.0.1:0", NULL};
    struct proxy_options options = {.listen = "tcp://127.0.0.1:0"};
    struct proxy_error error = {.text = ""};
    unsigned i;

    cr_assert(common_monitor_init(&ground->monitor));
    cr_assert(daemon_start(&ground->origin, "KVD", origin, NULL));
    options.target = ground->origin.address;
    cr_assert_eq(proxy_start(&options, &error, &ground->proxy), RPCRT_OK, "%s",
                 error.text);
    {
        const char *const cache[] = {
            "--cache-of", proxy_address(ground->proxy), "--no-auth",
            "--listen",   "tcp://127.0.0.1:0",          NULL};

        cr_assert(daemon_start(&ground->cache, "KVD", cache, NULL));
    }
    numbers_begin(ground);
    cr_assert_eq(pthread_create(&ground->writer, NULL, writer_main, ground), 0);
    for (i = 0; i < READERS; i++) {
        ground->readers[i] =
            (struct reader){.ground = ground, .max_age_ms = ages_ms[i]};
        cr_assert_eq(pthread_create(&ground->readers[i].thread, NULL,
                                    reader_main, &ground->readers[i]),
                     0);
    }
}

static void
ground_close(struct ground *ground)
{
    unsigned i;

    atomic_store(&ground->ended, true);
    cr_assert_eq(pthread_join(ground->writer, NULL), 0);
    for (i = 0; i < READERS; i++) {
        cr_assert_eq(pthread_join(ground->readers[i].thread, NULL), 0);
    }
    cr_assert_eq(daemon_end(&ground->cache, SIGTERM), 0);
    proxy_stop(ground->proxy);
    cr_assert_eq(daemon_end(&ground->origin, SIGTERM), 0);
    common_monitor_fini(&ground->monitor);
}

/* Wait for so many more answers from the cache, and for one whose age is in
 * these bounds. */
static void
await(struct ground *ground, uint64_t n_more, uint32_t age_ms_min,
      uint32_t age_ms_max)
{
    uint64_t until;

    common_monitor_lock(&ground->monitor);
    until = ground->n_aged + n_more;
    while (ground->wrong[0] == '\0' &&
           (ground->n_aged < until || ground->age_ms < age_ms_min ||
            ground->age_ms > age_ms_max)) {
        (void)common_monitor_wait(&ground->monitor, 1000);
    }
    cr_assert_str_eq(ground->wrong, "", "%s", ground->wrong);
    common_monitor_unlock(&ground->monitor);
}

#define CALM_MS 300u

static void
await_calm(struct ground *ground)
{
    await(ground, 100, 1, CALM_MS);
}

/* Cut the cache off from its origin, and wait until its copy of the key is old.
 * Returns false if it has none: a cache drops its keys once it learns that its
 * watch has fallen behind the origin's history, as it may after a pause. */
static bool
cut_off(struct ground *ground)
{
    const struct proxy_plan apart = {
        .faults = {{.blackhole = 1}, {.blackhole = 1}}};
    struct proxy_error error;

    atomic_store(&ground->read_failed, false);
    cr_assert_eq(proxy_set_plan(ground->proxy, &apart, &error), RPCRT_OK);
    common_monitor_lock(&ground->monitor);
    while (ground->age_ms < 2 * CALM_MS && !atomic_load(&ground->read_failed)) {
        (void)common_monitor_wait(&ground->monitor, CALM_MS);
    }
    common_monitor_unlock(&ground->monitor);
    return !atomic_load(&ground->read_failed);
}

static void
stop_for(pid_t pid, struct ground *ground, long ms)
{
    const struct timespec span = {.tv_nsec = ms * NS_IN_MS};

    cr_assert_eq(kill(pid, SIGSTOP), 0);
    (void)nanosleep(&span, NULL);
    cr_assert_eq(kill(pid, SIGCONT), 0);
    await_calm(ground);
}

Test(staleness, is_never_more_than_the_header_says, .timeout = 120)
{
    static struct ground ground;
    const struct proxy_plan calm = {.half_open = false};
    const struct proxy_plan slow = {
        .faults = {{.latency_ms = 20, .jitter_ms = 50},
                   {.latency_ms = 20, .jitter_ms = 50}}};
    struct proxy_error error;
    unsigned round;

    ground_open(&ground);
    await_calm(&ground);
    for (round = 0; round < 3; round++) {
        /* Parted: what is known grows old, and the age with it. */
        while (!cut_off(&ground)) {
            cr_assert_eq(proxy_set_plan(ground.proxy, &calm, &error), RPCRT_OK);
            await_calm(&ground);
        }
        await(&ground, 100, 2 * CALM_MS, UINT32_MAX);
        cr_assert_eq(proxy_set_plan(ground.proxy, &slow, &error), RPCRT_OK);
        await(&ground, 100, 1, 3 * CALM_MS);
        cr_assert_eq(proxy_set_plan(ground.proxy, &calm, &error), RPCRT_OK);
        await_calm(&ground);
        (void)proxy_reset(ground.proxy, false);
        await_calm(&ground);
        stop_for(ground.origin.pid, &ground, 500);
        stop_for(ground.cache.pid, &ground, 500);
    }
    ground_close(&ground);
}
