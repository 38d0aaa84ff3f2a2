#include "rpcrt/random-calls/plan.h"

#include "support/sim/engine.h"

#include <string.h>

#define PAYLOAD_SIZE_MAX (3u << 20)
#define FLOATS_MAX 65536u
#define OFFSETS 4096u

struct setup setup;

/* Each payload is a slice of one of these. */
static uint8_t bytes[PAYLOAD_SIZE_MAX + OFFSETS];
static float floats[FLOATS_MAX + OFFSETS];

unsigned
draw(uint64_t *random, unsigned limit)
{
    return (unsigned)sim_random_next(random, limit);
}

uint64_t
plan_random(enum purpose purpose, unsigned number)
{
    uint64_t seed = setup.seed;

    /* Mix in the scheme, so that each kind of address tries different settings. */
    for (const char *c = setup.transport.client_scheme; *c != '\0'; c++) {
        seed = seed * 31 + (uint8_t)*c;
    }
    return sim_random_seed(sim_random_seed(seed) + 8 * number + purpose);
}

static void
fill_payloads(void)
{
    static bool filled;
    uint64_t random = sim_random_seed(0);

    if (filled) {
        return;
    }
    for (size_t i = 0; i < sizeof bytes; i += sizeof random) {
        (void)draw(&random, 1);
        memcpy(bytes + i, &random, sizeof random);
    }
    for (size_t i = 0; i < FLOATS_MAX + OFFSETS; i++) {
        floats[i] = (float)draw(&random, 1u << 20) / 8;
    }
    filled = true;
}

/* Make fewer calls if they are large, compressed or sequential, so that rounds cost about the same. */
static unsigned
count_calls(void)
{
    unsigned cost = 2 + setup.large_percent / (setup.gzip_replies ? 1 : 3);

    return CALLS_MAX / (cost + (setup.n_clients == 1 ? 2 : 0));
}

void
plan_round(const struct transport *transport, unsigned seed)
{
    uint64_t random;

    fill_payloads();
    setup = (struct setup){.transport = *transport, .seed = seed};
    random = plan_random(FOR_SETUP, 0);
    setup.n_servers = PICK(&random, 1, SERVERS_MAX);
    setup.n_clients = PICK(&random, 1, 2, CLIENTS_MAX);
    setup.n_slots = PICK(&random, 1, 3, 8, SLOTS_MAX);
    setup.large_percent = PICK(&random, 0, 0, 5, 30, 80);
    setup.interrupted_percent = PICK(&random, 0, 10, 50);
    setup.socket_buffer = PICK(&random, 0, 0, 70000);
    setup.stream_window = PICK(&random, 0, 0, 1000, 70000);
    setup.streams_max = PICK(&random, 0, 0, 0, 4);
    setup.connection_age_ms = PICK(&random, 0, 0, 100);
    setup.restarts =
        PICK(&random, NO_RESTARTS, GRACEFUL_RESTARTS, ANY_RESTARTS);
    setup.policy = draw(&random, N_POLICIES);
    setup.event_loop = draw(&random, 2) == 0;
    setup.relays = setup.event_loop && draw(&random, 2) == 0;
    setup.grpc_backend = draw(&random, 2) == 0;
    setup.gzip_replies = draw(&random, 6) == 0;
    setup.gzip_requests = setup.gzip_replies && draw(&random, 2) == 0;
    setup.intercepts = draw(&random, 4) == 0;
    setup.counts_memory = draw(&random, 4) == 0;
    /* Small limits make calls wait behind the handlers that block. */
    setup.workers_max = PICK(&random, 0, 1, 2, 4);
    setup.running_calls_max = PICK(&random, 0, 0, 1, 3);
    setup.n_calls = count_calls();
#if defined(__SANITIZE_THREAD__)
    /* Move fewer bytes, because TSan is slow at that and looks only for races. */
    setup.large_percent /= 5;
    setup.n_calls = 10 + setup.n_calls / 3;
#endif
}

struct plan
plan_call(unsigned id)
{
    uint64_t random = plan_random(FOR_CALL, id);
    struct plan plan = {.id = id};

    plan.kind = draw(&random, setup.transport.http1 ? DUPLEX : N_KINDS);
    plan.request_stream = plan.kind == UPLOAD || plan.kind == DUPLEX;
    plan.reply_stream = plan.kind == DOWNLOAD || plan.kind == DUPLEX;
    plan.unary = !plan.request_stream && !plan.reply_stream;
    plan.n_requests =
        plan.request_stream ? PICK(&random, 0, 1, 2, 3, 6, 12) : 1;
    plan.n_replies = plan.reply_stream ? PICK(&random, 0, 1, 2, 3, 6, 12) : 1;
    plan.delay_ms = PICK(&random, 0, 0, 0, 0, 1, 3, 15);
    plan.code = draw(&random, 8) == 0 ? RPCRT_NOT_FOUND : RPCRT_OK;
    if (plan.kind == IDEMPOTENT && setup.policy != NO_POLICY) {
        plan.n_aborted = PICK(&random, 0, 0, 1, 2);
    }
    if (draw(&random, 100) < setup.interrupted_percent) {
        plan.interruption = PICK(&random, DEADLINE, CANCEL, FREE, REUSE);
        plan.interruption_us =
            draw(&random, PICK(&random, 50, 1000, 5000, 30000));
    }
    plan.uses_events =
        setup.event_loop || plan.kind == NONBLOCKING || draw(&random, 2) == 0;
    plan.ends_early = plan.n_requests > 1 && draw(&random, 8) == 0;
    if (plan.ends_early && plan.n_replies > 1) {
        plan.n_replies = 1;
    }
    plan.sets_header = draw(&random, 4) == 0;
    return plan;
}

static unsigned
draw_size(uint64_t *random)
{
    unsigned edge;

    if (draw(random, 100) >= setup.large_percent) {
        return draw(random, PICK(random, 1, 100, 3000));
    }
    if (draw(random, 2) == 0) {
        return draw(random, PICK(random, 100000, 100000, 400000, 1200000,
                                 PAYLOAD_SIZE_MAX));
    }
    /* End the message close to the size of a frame, a buffer or a window. */
    edge = PICK(random, 16, 32, 64, 64, 128, 256, 1024) * 1024;
    return edge - 30 + draw(random, 40);
}

Planned__Part
plan_message(enum purpose direction, unsigned id, unsigned index)
{
    uint64_t random = plan_random(direction, index * CALLS_MAX + id);
    Planned__Part part = PLANNED__PART__INIT;
    size_t size = draw_size(&random);

    part.id = id;
    part.index = index;
    part.trailer = ~id;
    if (draw(&random, 5) == 0 && size / sizeof(float) <= FLOATS_MAX) {
        part.n_floats = size / sizeof(float);
        part.floats = floats + draw(&random, OFFSETS);
    } else {
        part.data = (ProtobufCBinaryData){size, bytes + draw(&random, OFFSETS)};
    }
    return part;
}
