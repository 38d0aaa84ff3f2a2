/*
 * Many watchers of one kvd, and one that does not read.
 */
#include "support/daemon.h"
#include "support/stream.h"

#include "kv/v1/kv.client.h"

#include <criterion/criterion.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CROWD 1000u
#define CHANNELS 10u
#define TIMEOUT_MS 100000u

static uint8_t letter = 'a';
static const ProtobufCBinaryData key = {1, &letter};

struct ground {
    struct daemon daemon;
    struct rpcrt_channel *channels[CHANNELS];
    struct rpcrt_call *writer;
};

static void
ground_open(struct ground *ground)
{
    static const char *const arguments[] = {
        "--engine",          "memory",          "--no-auth", "--listen",
        "tcp://127.0.0.1:0", "--watch-backlog", "1M",        NULL};
    unsigned i;

    cr_assert(daemon_start(&ground->daemon, "KVD", arguments, NULL));
    for (i = 0; i < CHANNELS; i++) {
        cr_assert_eq(rpcrt_channel_new(ground->daemon.address, NULL,
                                       &ground->channels[i]),
                     RPCRT_OK);
    }
    cr_assert_eq(
        rpcrt_call_new(ground->channels[0], TIMEOUT_MS, &ground->writer),
        RPCRT_OK);
}

static void
ground_close(struct ground *ground)
{
    unsigned i;

    rpcrt_call_free(ground->writer);
    for (i = 0; i < CHANNELS; i++) {
        rpcrt_channel_free(ground->channels[i]);
    }
    cr_assert_eq(daemon_end(&ground->daemon, SIGTERM), 0);
}

#define GROUND(...) OPEN(ground, __VA_ARGS__)

static uint64_t
put(struct ground *ground, size_t size)
{
    static uint8_t value[10000];
    Kv__V1__PutRequest request = KV__V1__PUT_REQUEST__INIT;
    const Kv__V1__PutReply *reply;

    request.key = key;
    request.value = (ProtobufCBinaryData){size, value};
    cr_assert_eq(kv_put(ground->writer, &request, &reply), RPCRT_OK, "%s",
                 rpcrt_call_message(ground->writer));
    return reply->header->revision;
}

/* Watch the key from a revision on; 0: from now on, and that has begun. */
static struct rpcrt_call *
watch(struct ground *ground, unsigned channel, uint64_t revision)
{
    Kv__V1__WatchRequest request = KV__V1__WATCH_REQUEST__INIT;
    const Kv__V1__WatchReply *reply;
    struct rpcrt_call *call = NULL;

    cr_assert_eq(rpcrt_call_new(ground->channels[channel], TIMEOUT_MS, &call),
                 RPCRT_OK);
    request.key = key;
    request.revision = revision;
    kv_watch_open(call, &request);
    if (revision == 0) {
        cr_assert(kv_watch_next(call, &reply), "%s", rpcrt_call_message(call));
    }
    return call;
}

/* Take replies up to a revision, of which each must be told; false: the call
 * ended before that. */
static bool
follow(struct rpcrt_call *call, uint64_t *revision, uint64_t upto)
{
    const Kv__V1__WatchReply *reply;
    size_t i;

    while (*revision < upto) {
        if (!kv_watch_next(call, &reply)) {
            return false;
        }
        for (i = 0; i < reply->n_changes; i++) {
            cr_assert_eq(reply->changes[i]->mod_revision, ++*revision);
        }
    }
    return true;
}

Test(watch_crowd, a_thousand_are_told_everything, .timeout = 120)
{
    static struct rpcrt_call *calls[CROWD];
    uint64_t last = 0;
    uint64_t revision;
    unsigned i;

    GROUND(ground);
    for (i = 0; i < CROWD; i++) {
        calls[i] = watch(&ground, i % CHANNELS, 0);
    }
    for (i = 0; i < 20; i++) {
        last = put(&ground, 100);
    }
    for (i = 0; i < CROWD; i++) {
        revision = 0;
        cr_assert(follow(calls[i], &revision, last), "%s",
                  rpcrt_call_message(calls[i]));
        rpcrt_call_free(calls[i]);
    }
}

static int
compare(const void *a, const void *b)
{
    uint64_t left = *(const uint64_t *)a;
    uint64_t right = *(const uint64_t *)b;

    return left < right ? -1 : left > right ? 1 : 0;
}

#define SAMPLES 400u

/* The median time from a write to its being told. */
static uint64_t
told_within_us(struct ground *ground, struct rpcrt_call *quick,
               uint64_t *revision)
{
    uint64_t samples[SAMPLES];
    unsigned i;

    for (i = 0; i < SAMPLES; i++) {
        uint64_t began_us = now_us();

        cr_assert(follow(quick, revision, put(ground, 10000)));
        samples[i] = now_us() - began_us;
    }
    qsort(samples, SAMPLES, sizeof(samples[0]), compare);
    return samples[SAMPLES / 2];
}

Test(watch_crowd, who_does_not_read_is_ended_and_nobody_waits, .timeout = 120)
{
    struct rpcrt_call *slow;
    uint64_t alone_us;
    uint64_t beside_us;
    uint64_t revision = 0;
    uint64_t seen;
    char next[64];

    GROUND(ground);
    CALL_OF(quick, watch(&ground, 1, 0));
    alone_us = told_within_us(&ground, quick, &revision);
    seen = revision;
    slow = watch(&ground, 2, 0);
    beside_us = told_within_us(&ground, quick, &revision);
    cr_expect_lt(beside_us, 5 * alone_us + 5000, "%llu us, without it %llu us",
                 (unsigned long long)beside_us, (unsigned long long)alone_us);
    cr_assert_not(follow(slow, &seen, revision));
    cr_assert_eq(kv_watch_finish(slow), RPCRT_RESOURCE_EXHAUSTED);
    (void)snprintf(next, sizeof(next), "go on from revision %llu",
                   (unsigned long long)seen + 1);
    cr_expect_not_null(strstr(rpcrt_call_message(slow), next), "%s: %s", next,
                       rpcrt_call_message(slow));
    rpcrt_call_free(slow);
    slow = watch(&ground, 2, seen + 1);
    cr_assert(follow(slow, &seen, revision));
    rpcrt_call_free(slow);
}
