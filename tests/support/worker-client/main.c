/*
 * rpcrt's channel in tests/interop/operation; peers.py says how a client behaves.
 *   worker-client LANE...
 */
#include "support/work.client.h"

#include <pthread.h>
#include <rpcrt/http.h>
#include <rpcrt/rpcrt.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define LANES_MAX 64
#define JOB_SIZE_MAX (8u << 20)

struct lane {
    pthread_t thread;
    int number;
    char *text;
};

static struct rpcrt_channel *channel;
static atomic_bool stops;

static Work__Job *
read_job(const char *path)
{
    uint8_t *bytes = malloc(JOB_SIZE_MAX);
    FILE *file = fopen(path, "rb");
    Work__Job *job;

    if (bytes == NULL || file == NULL) {
        abort();
    }
    job = work__job__unpack(NULL, fread(bytes, 1, JOB_SIZE_MAX, file), bytes);
    (void)fclose(file);
    free(bytes);
    return job;
}

static void *
run_lane(void *arg)
{
    const struct lane *lane = arg;
    char *rest = NULL;
    const char *path = strtok_r(lane->text, ",", &rest);
    Work__Job *job = read_job(strtok_r(NULL, ",", &rest));
    long timeout_ms = strtol(strtok_r(NULL, ",", &rest), NULL, 10);
    const struct timespec pause = {.tv_nsec = strtol(rest, NULL, 10) * 1000000};

    while (!stops && strcmp(path, "/work.Worker/Do") == 0) {
        const Work__Result *result;
        struct rpcrt_call *call;

        if (rpcrt_call_new(channel, (uint32_t)timeout_ms, &call) != RPCRT_OK) {
            abort();
        }
        if (work_worker_do(call, job, &result) == RPCRT_OK) {
            (void)printf("%d 0 %s\n", lane->number, result->server);
        } else {
            (void)printf("%d %d %s\n", lane->number, (int)rpcrt_call_code(call),
                         rpcrt_call_message(call));
        }
        (void)fflush(stdout);
        rpcrt_call_free(call);
        (void)nanosleep(&pause, NULL);
    }
    work__job__free_unpacked(job, NULL);
    return NULL;
}

int
main(int argc, char **argv)
{
    static struct lane lanes[LANES_MAX];
    const struct rpcrt_tls tls = {.ca_file = getenv("CA"),
                                  .server_name = "localhost"};
    const struct rpcrt_channel_options options = {
        .tls = tls.ca_file != NULL ? &tls : NULL,
        .service_config = getenv("CONFIG")};

    if (argc > LANES_MAX || rpcrt_http_enable_clients() != RPCRT_OK ||
        rpcrt_channel_new(getenv("LIST"), &options, &channel) != RPCRT_OK) {
        (void)fprintf(stderr, "worker-client: %s\n", rpcrt_last_error());
        return 2;
    }
    for (int i = 1; i < argc; i++) {
        lanes[i] = (struct lane){.number = i - 1, .text = argv[i]};
        if (pthread_create(&lanes[i].thread, NULL, run_lane, &lanes[i]) != 0) {
            return 2;
        }
    }
    while (getchar() != EOF) {
    }
    stops = true;
    for (int i = 1; i < argc; i++) {
        (void)pthread_join(lanes[i].thread, NULL);
    }
    rpcrt_channel_free(channel);
    return 0;
}
