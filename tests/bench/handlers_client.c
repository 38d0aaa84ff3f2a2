/*
 * The client for handlers.py:  handlers_client ADDRESS MILLISECONDS LOAD [LOAD]
 *
 * Times the first load, while the second runs beside it on another connection.
 * Prints the median and p99 in microseconds, the rate, and the number of calls
 * of both loads. Fails if a call of the first load does.
 *
 * A load is one argument. It has the settings in parse(), and one of:
 *   steady=N   N calls in flight
 *   paced=N    N calls a second, at random times
 *   burst=N    N calls at once, then a pause; times the whole burst
 */
#define _GNU_SOURCE /* for erand48() */
#include "bench/handlers.h"

#include "bench/handlers.client.h"

#include <err.h>
#include <math.h>
#include <pthread.h>
#include <rpcrt/http.h>
#include <rpcrt/rpcrt.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SAMPLES_MAX (4u << 20)
#define WARM_UP_NS UINT64_C(150000000)
#define PAUSE_NS UINT64_C(3000000)

struct load {
    unsigned steady;
    unsigned paced;
    unsigned burst;
    unsigned lead;    /* quick calls in front of a burst */
    unsigned percent; /* if set, only so many calls get `job`, and they aren't
                         timed */
    Bench__Job job;
    __typeof__(bench_work_run_start) *start;
    struct slot *slots;
    size_t n_slots;
    sem_t ended;
    atomic_uint n_samples;
    float samples_us[SAMPLES_MAX];
};

/* One call in flight. */
struct slot {
    struct load *load;
    struct rpcrt_call *call;
    uint64_t start_ns;
    bool is_timed;
    unsigned short seed[3];
};

static const Bench__Job quick = BENCH__JOB__INIT;
static struct load loads[2];
static atomic_uint n_calls;
static uint64_t begin_ns;
static uint64_t end_ns;

static void on_done(struct rpcrt_call *call, void *arg);

static uint64_t
now_ns(void)
{
    return clock_ns(CLOCK_MONOTONIC);
}

/* Select samples by their start, so that a call counts however late it ends.
 * Also count one that outlasts the whole round, because it may be the only one. */
static void
sample(struct load *load, uint64_t start_ns)
{
    uint64_t done_ns = now_ns();

    if (start_ns < end_ns && (start_ns >= begin_ns || done_ns >= end_ns)) {
        load->samples_us[load->n_samples++ % SAMPLES_MAX] =
            (float)(done_ns - start_ns) / 1000;
    }
}

static void
start(struct slot *slot)
{
    struct load *load = slot->load;
    bool is_quick = load->percent > 0
                        ? erand48(slot->seed) * 100 >= load->percent
                        : slot < load->slots + load->lead;

    slot->is_timed = load->burst == 0 && (is_quick || load->percent == 0);
    slot->start_ns = now_ns();
    n_calls++;
    load->start(slot->call, is_quick ? &quick : &load->job, on_done, slot);
}

static void
on_done(struct rpcrt_call *call, void *arg)
{
    struct slot *slot = arg;

    if (rpcrt_call_code(call) != RPCRT_OK && slot->load == &loads[0]) {
        warnx("%s", rpcrt_call_message(call));
        _Exit(1);
    }
    if (slot->is_timed) {
        sample(slot->load, slot->start_ns);
    }
    if (slot->load->steady > 0 && now_ns() < end_ns) {
        start(slot);
    } else {
        (void)sem_post(&slot->load->ended);
    }
}

static void *
run(void *arg)
{
    struct load *load = arg;

    do {
        uint64_t start_ns = now_ns();
        uint64_t next_ns = start_ns;
        size_t n;

        for (n = 0; n < load->n_slots && next_ns < end_ns; n++) {
            if (load->paced > 0) {
                next_ns += (uint64_t)(-log(1 - erand48(load->slots[n].seed)) *
                                      1e9 / load->paced);
                sleep_until(next_ns);
            }
            start(&load->slots[n]);
        }
        while (n-- > 0) {
            (void)sem_wait(&load->ended);
        }
        if (load->burst > 0) {
            sample(load, start_ns);
            sleep_until(now_ns() + PAUSE_NS);
        }
    } while (now_ns() < end_ns);
    return NULL;
}

static unsigned
setting(const char *text, const char *name)
{
    const char *at = strstr(text, name);

    return at != NULL ? (unsigned)strtoul(at + strlen(name), NULL, 10) : 0;
}

static void
parse(struct load *load, const char *text)
{
    load->steady = setting(text, "steady=");
    load->paced = setting(text, "paced=");
    load->burst = setting(text, "burst=");
    load->lead = setting(text, "lead=");
    load->percent = setting(text, "percent=");
    load->job = quick;
    load->job.compute_us = setting(text, "compute_us=");
    load->job.block_us = setting(text, "block_us=");
    load->job.nested = strstr(text, "nested") != NULL;
    load->start = strstr(text, "Other") != NULL  ? bench_work_other_start
                  : strstr(text, "Here") != NULL ? bench_work_here_start
                                                 : bench_work_run_start;
}

/* Connect, and create all calls beforehand. */
static void
prepare(struct load *load, const char *address, size_t ms)
{
    struct rpcrt_channel *channel;
    const Bench__Job *reply;

    load->n_slots = load->steady + load->burst + load->lead +
                    load->paced * (ms + 500) / 1000;
    load->slots = calloc(load->n_slots + 1, sizeof *load->slots);
    if (load->n_slots == 0 || load->slots == NULL ||
        rpcrt_http_enable_clients() != RPCRT_OK ||
        rpcrt_channel_new(address, NULL, &channel) != RPCRT_OK) {
        errx(1, "can't prepare %zu calls to %s", load->n_slots, address);
    }
    (void)sem_init(&load->ended, 0, 0);
    for (size_t i = 0; i < load->n_slots; i++) {
        struct slot *slot = &load->slots[i];

        slot->load = load;
        for (size_t j = 0; j < 3; j++) {
            slot->seed[j] = (unsigned short)lrand48();
        }
        if (rpcrt_call_new(channel, HANDLERS_TIMEOUT_MS, &slot->call) !=
            RPCRT_OK) {
            errx(1, "%s", rpcrt_last_error());
        }
    }
    if (bench_work_here(load->slots->call, &quick, &reply) != RPCRT_OK) {
        errx(1, "%s", rpcrt_call_message(load->slots->call));
    }
}

static int
compare(const void *a, const void *b)
{
    float x = *(const float *)a;
    float y = *(const float *)b;

    return (x > y) - (x < y);
}

int
main(int argc, char **argv)
{
    float *samples_us = loads[0].samples_us;
    pthread_t beside;
    size_t ms;
    size_t n;

    if (argc < 4 || argc > 5) {
        errx(2, "usage: handlers_client ADDRESS MILLISECONDS LOAD [LOAD]");
    }
    ms = strtoul(argv[2], NULL, 10);
    for (int i = 3; i < argc; i++) {
        parse(&loads[i - 3], argv[i]);
        prepare(&loads[i - 3], argv[1], ms);
    }
    begin_ns = now_ns() + WARM_UP_NS;
    end_ns = begin_ns + ms * UINT64_C(1000000);
    if (argc == 5 && pthread_create(&beside, NULL, run, &loads[1]) != 0) {
        errx(1, "can't start a thread");
    }
    (void)run(&loads[0]);
    n = loads[0].n_samples < SAMPLES_MAX ? loads[0].n_samples : SAMPLES_MAX;
    if (n == 0) {
        errx(1, "no call started within %zu ms", ms);
    }
    qsort(samples_us, n, sizeof *samples_us, compare);
    (void)printf("%.1f %.1f %.0f %u\n", (double)samples_us[n / 2],
                 (double)samples_us[n * 99 / 100],
                 loads[0].n_samples * 1000.0 / (double)ms,
                 atomic_load(&n_calls));
    _Exit(fflush(stdout) != 0); /* the second load may take seconds to end */
}
