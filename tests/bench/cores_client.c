/*
 * The client for cores.py:  cores_client ADDRESS CA_FILE COMPUTE_US N_ITEMS
 *
 * Each of its threads makes blocking calls on a channel of its own. It answers each
 * command with the number of calls made:
 *
 *   call MS     make the calls that the arguments describe
 *   server MS   saturate the server's I/O threads, with sleeps instead of work
 *   client MS   do that to the client's
 */
#include "bench/handlers.h"

#include "bench/handlers.client.h"

#include <err.h>
#include <pthread.h>
#include <rpcrt/http.h>
#include <rpcrt/rpcrt.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define N_CALLERS 64u
#define N_ITEMS_MAX 100u
#define N_TAGS 3u
#define SLEEP_US 4000u

static struct {
    Bench__Job job;
    bool in_server; /* the server sleeps */
    bool in_client;
    uint64_t end_ns;
    atomic_ulong n_calls;
} load;

static void
check(enum rpcrt_code code)
{
    if (code != RPCRT_OK) {
        errx(1, "%s", rpcrt_last_error());
    }
}

/* Return a text of `size` bytes, which lives until the program ends. */
static char *
text_of(size_t size)
{
    static char letters[400];

    for (size_t i = 0; i + 1 < sizeof letters; i++) {
        letters[i] = "abcdefghijklmnopqrstuvwxyz    "[i * i % 30];
    }
    return &letters[sizeof letters - 1 - size];
}

/* Make a request of 64 bytes, plus 350 for each item. */
static Bench__Job
make_job(uint32_t compute_us, size_t n_items)
{
    static Bench__Item items[N_ITEMS_MAX];
    static Bench__Item *page[N_ITEMS_MAX];
    static char *tags[N_TAGS];
    Bench__Job job = BENCH__JOB__INIT;

    for (unsigned i = 0; i < N_TAGS; i++) {
        tags[i] = text_of(5);
    }
    for (unsigned i = 0; i < N_ITEMS_MAX; i++) {
        page[i] = &items[i];
        bench__item__init(page[i]);
        items[i].id = UINT64_C(1000003) * (i + 1);
        items[i].name = text_of(16);
        items[i].description = text_of(292);
        items[i].price = i * 1.25;
        items[i].tags = tags;
        items[i].n_tags = N_TAGS;
    }
    job.compute_us = compute_us;
    job.text = text_of(60);
    job.page = page;
    job.n_page = n_items < N_ITEMS_MAX ? n_items : N_ITEMS_MAX;
    return job;
}

/* An interceptor's end runs while its thread holds the channel's loop. */
static void
on_end(void *arg, struct rpcrt_call *call, const char *method)
{
    (void)arg;
    (void)call;
    (void)method;
    do_job(0, load.in_client ? SLEEP_US : 0);
}

static struct rpcrt_call *
connect_to(const char *address, const char *ca_file)
{
    static const struct rpcrt_client_interceptor sleeper = {.end = on_end};
    const struct rpcrt_tls tls = {.ca_file = ca_file};
    const struct rpcrt_channel_options options = {.tls = &tls,
                                                  .tls_if_needed = true};
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;

    check(rpcrt_channel_new(address, &options, &channel));
    check(rpcrt_channel_add_interceptor(channel, &sleeper));
    check(rpcrt_call_new(channel, 10 * HANDLERS_TIMEOUT_MS, &call));
    return call;
}

static void *
make_calls(void *call)
{
    Bench__Job job = BENCH__JOB__INIT;
    const Bench__Job *reply = NULL;

    if (load.in_server) {
        job.block_us = SLEEP_US;
    } else if (!load.in_client) {
        job = load.job;
    }
    do {
        if ((load.in_server ? bench_work_here
                            : bench_work_run)(call, &job, &reply) != RPCRT_OK) {
            errx(1, "%s", rpcrt_call_message(call));
        }
        if (reply->n_page != job.n_page || strcmp(reply->text, job.text) != 0) {
            errx(1, "the reply differs from the request");
        }
        load.n_calls++;
    } while (clock_ns(CLOCK_MONOTONIC) < load.end_ns);
    return NULL;
}

static void
run_command(char *line, struct rpcrt_call **calls)
{
    pthread_t threads[N_CALLERS];
    uint64_t ms = strtoul(line + strcspn(line, " "), NULL, 10);

    load.in_server = strncmp(line, "server", 6) == 0;
    load.in_client = strncmp(line, "client", 6) == 0;
    load.end_ns = clock_ns(CLOCK_MONOTONIC) + ms * 1000000;
    load.n_calls = 0;
    for (unsigned i = 0; i < N_CALLERS; i++) {
        if (pthread_create(&threads[i], NULL, make_calls, calls[i]) != 0) {
            errx(1, "can't start a thread");
        }
    }
    for (unsigned i = 0; i < N_CALLERS; i++) {
        (void)pthread_join(threads[i], NULL);
    }
    printf("%lu\n", atomic_load(&load.n_calls));
}

int
main(int argc, char **argv)
{
    static struct rpcrt_call *calls[N_CALLERS];
    char line[64] = "call 0";

    if (argc != 5 || argv[1][0] == '\0') {
        errx(2, "usage: cores_client ADDRESS CA_FILE COMPUTE_US N_ITEMS");
    }
    load.job = make_job((uint32_t)strtoul(argv[3], NULL, 10),
                        strtoul(argv[4], NULL, 10));
    check(rpcrt_http_enable_clients());
    for (unsigned i = 0; i < N_CALLERS; i++) {
        calls[i] = connect_to(argv[1], argv[2]);
    }
    do {
        run_command(line, calls);
    } while (fflush(stdout) == 0 && fgets(line, sizeof line, stdin) != NULL);
    return 0;
}
