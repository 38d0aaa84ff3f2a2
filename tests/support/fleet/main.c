/*
 * Hosts and calls the meters of fleet.proto. It must also compile with released
 * versions.
 *
 *   fleet serve ADDRESS STORE      prints its address. STORE "-": in memory
 *   fleet METHOD ADDRESS FIRST N   calls the meters FIRST to FIRST + N - 1, and
 *                                  prints the sum of their readings
 *
 * FLEET_AT_MS is the time for Arm. With FLEET_RELAY, each timer writes to the next
 * meter. FLEET_KEY is an idempotency key. FLEET_LEASE_MS is the server's lease,
 * and FLEET_TOKEN its token for the store.
 */
#include "actors/fleet.actor.h"
#include "actors/fleet.client.h"

#include <inttypes.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define IN_FLIGHT 128u
#define HOUR_MS 3600000u

static uint64_t
number_of(const char *text)
{
    return text == NULL ? 0 : strtoull(text, NULL, 10);
}

/* -- the actors ------------------------------------------------------------ */

static enum rpcrt_code
get(struct rpcrt_actor *actor, Test__Fleet__Reading *state,
    const Test__Fleet__Order *order, Test__Fleet__Reading *reply)
{
    (void)actor, (void)order;
    reply->n = state->n;
    return RPCRT_OK;
}

static enum rpcrt_code
add(struct rpcrt_actor *actor, Test__Fleet__Reading *state,
    const Test__Fleet__Order *order, Test__Fleet__Reading *reply)
{
    state->n++;
    return get(actor, state, order, reply);
}

static enum rpcrt_code
arm(struct rpcrt_actor *actor, Test__Fleet__Reading *state,
    const Test__Fleet__Order *order, Test__Fleet__Reading *reply)
{
    struct timespec now;
    uint64_t now_ms;

    (void)clock_gettime(CLOCK_REALTIME, &now);
    now_ms = (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
    meter_ring_after(
        actor, order->at_ms > now_ms ? (uint32_t)(order->at_ms - now_ms) : 0,
        order);
    return get(actor, state, order, reply);
}

static enum rpcrt_code
ring(struct rpcrt_actor *actor, Test__Fleet__Reading *state,
     const Test__Fleet__Order *order, Test__Fleet__Reading *reply)
{
    if (order->other[0] == '\0') {
        return add(actor, state, order, reply);
    }
    meter_add_tell(actor, order->other, order);
    return RPCRT_OK;
}

static void
log_line(void *arg, enum rpcrt_log_level level, const char *line)
{
    (void)arg, (void)level;
    (void)fprintf(stderr, "fleet: %s\n", line);
}

static bool
serve(const char *address, const char *store)
{
    static const struct meter_actor meters = {
        .add = add, .get = get, .arm = arm, .ring = ring};
    const struct rpcrt_actor_options type = {.durable = strcmp(store, "-") != 0,
                                             .idle_ms = HOUR_MS};
    struct rpcrt_actors_options options = {
        .name = "fleet",
        .store_token = getenv("FLEET_TOKEN"),
        .lease_ms = (uint32_t)number_of(getenv("FLEET_LEASE_MS")),
        .log = log_line};
    struct rpcrt_actors *actors = NULL;
    bool ok = (!type.durable ||
               rpcrt_channel_new(store, NULL, &options.store) == RPCRT_OK) &&
              rpcrt_server_new(NULL, &options.server) == RPCRT_OK &&
              rpcrt_actors_new(&options, &actors) == RPCRT_OK &&
              meter_host(actors, &meters, &type, NULL) == RPCRT_OK &&
              rpcrt_server_listen(options.server, address, NULL) == RPCRT_OK &&
              rpcrt_actors_start(actors, address) == RPCRT_OK &&
              puts(address) >= 0 && fflush(stdout) == 0 &&
              rpcrt_server_run(options.server) == RPCRT_OK;

    if (!ok) {
        log_line(NULL, RPCRT_LOG_ERROR, rpcrt_last_error());
    }
    rpcrt_server_free(options.server);
    rpcrt_actors_free(actors);
    rpcrt_channel_free(options.store);
    return ok;
}

/* -- the client ------------------------------------------------------------ */

struct drive {
    const char *method;
    uint64_t first;
    uint64_t n;
    struct rpcrt_channel *channel;
    struct rpcrt_queue *queue;
};

static bool
call_start(const struct drive *drive, uint64_t i, struct rpcrt_call *call)
{
    Test__Fleet__Order order = TEST__FLEET__ORDER__INIT;
    const char *once = getenv("FLEET_KEY");
    char key[32], other[32];

    (void)snprintf(key, sizeof key, "%" PRIu64, drive->first + i);
    (void)snprintf(other, sizeof other, "%" PRIu64,
                   drive->first + (i + 1) % drive->n);
    order.at_ms = number_of(getenv("FLEET_AT_MS"));
    order.other = getenv("FLEET_RELAY") != NULL ? other : "";
    if (rpcrt_call_set_metadata_text(call, RPCRT_ACTOR_KEY, key) != RPCRT_OK ||
        (once != NULL && rpcrt_call_set_metadata_text(call, "idempotency-key",
                                                      once) != RPCRT_OK)) {
        return false;
    }
    (strcmp(drive->method, "Arm") == 0 ? meter_arm_start
     : strcmp(drive->method, "Add") == 0
         ? meter_add_start
         : meter_get_start)(call, &order, rpcrt_queue_done, drive->queue);
    return true;
}

/* Make all calls, and stop starting them after the first failure. */
static bool
call_all(const struct drive *drive, struct rpcrt_call *calls[IN_FLIGHT])
{
    uint64_t n_started = 0, n_ended = 0, sum = 0;
    struct rpcrt_call *call;
    bool ok = true;

    while (ok && n_started < drive->n && n_started < IN_FLIGHT) {
        ok = rpcrt_call_new(drive->channel, 30000, &calls[n_started]) ==
                 RPCRT_OK &&
             call_start(drive, n_started, calls[n_started]);
        n_started += ok;
    }
    for (; n_ended < n_started &&
           rpcrt_queue_wait_any(drive->queue, -1, &call) == RPCRT_OK;
         n_ended++) {
        const ProtobufCMessage *reply;

        if (rpcrt_call_take(call, &reply) == RPCRT_OK) {
            sum += ((const Test__Fleet__Reading *)(const void *)reply)->n;
        } else if (ok) {
            log_line(NULL, RPCRT_LOG_ERROR, rpcrt_call_message(call));
            ok = false;
        }
        if (ok && n_started < drive->n) {
            ok = call_start(drive, n_started, call);
            n_started += ok;
        }
    }
    return ok && printf("%" PRIu64 "\n", sum) > 0;
}

static bool
drive_at(const char *address, struct drive *drive)
{
    struct rpcrt_call *calls[IN_FLIGHT] = {NULL};
    bool ok = rpcrt_channel_new(address, NULL, &drive->channel) == RPCRT_OK &&
              rpcrt_queue_new(&drive->queue) == RPCRT_OK &&
              call_all(drive, calls);

    for (size_t i = 0; i < IN_FLIGHT; i++) {
        rpcrt_call_free(calls[i]);
    }
    rpcrt_queue_free(drive->queue);
    rpcrt_channel_free(drive->channel);
    return ok;
}

int
main(int argc, char **argv)
{
    if (argc == 4 && strcmp(argv[1], "serve") == 0) {
        return !serve(argv[2], argv[3]);
    }
    if (argc == 5) {
        return !drive_at(argv[2], &(struct drive){.method = argv[1],
                                                  .first = number_of(argv[3]),
                                                  .n = number_of(argv[4])});
    }
    (void)fputs("usage: see tests/support/fleet/main.c\n", stderr);
    return 2;
}
