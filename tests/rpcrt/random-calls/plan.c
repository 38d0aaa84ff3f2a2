#include "rpcrt/random-calls/plan.h"

#include "support/sim/engine.h"

#include <string.h>

#define FLOATS_MAX 65536u
#define OFFSETS 4096u

/* Each payload is a slice of one of these. */
static uint8_t bytes[PAYLOAD_SIZE_MAX + OFFSETS];
static float floats[FLOATS_MAX + OFFSETS];

unsigned
draw(uint64_t *random, unsigned limit)
{
    return (unsigned)sim_random_next(random, limit);
}

unsigned
plan_hash(const char *text)
{
    unsigned hash = 0;

    for (; *text != '\0'; text++) {
        hash = hash * 31 + (uint8_t)*text;
    }
    return hash;
}

uint64_t
plan_random(enum purpose purpose, unsigned number)
{
    /* Mix in the prefix, so that each kind of address tries different settings. */
    uint64_t seed =
        (uint64_t)plan_hash(setup.transport.client_prefix) << 32 | setup.seed;

    return sim_random_seed(sim_random_seed(seed) + 8 * (uint64_t)number +
                           purpose);
}

void
plan_init(void)
{
    uint64_t random = sim_random_seed(0);

    for (size_t i = 0; i < sizeof bytes; i += sizeof random) {
        (void)draw(&random, 1);
        memcpy(bytes + i, &random, sizeof random);
    }
    for (size_t i = 0; i < FLOATS_MAX + OFFSETS; i++) {
        floats[i] = (float)draw(&random, 1u << 20) / 8;
    }
}

/* Return the plan of an undisturbed call with one message each way. */
static struct plan
plan_simple(unsigned id, enum kind kind)
{
    return (struct plan){.id = id,
                         .kind = kind,
                         .unary = kind < UPLOAD,
                         .request_stream = kind == UPLOAD || kind == DUPLEX,
                         .reply_stream = kind == DOWNLOAD || kind == DUPLEX,
                         .repeatable = kind == IDEMPOTENT || kind == SAFE,
                         .n_requests = 1,
                         .n_replies = 1,
                         .uses_events = setup.event_loop || kind == NONBLOCKING,
                         .waits_for_ready = true};
}

unsigned
plan_probe_id(enum kind kind, unsigned n_tries)
{
    return setup.n_calls + 1 + n_tries * N_KINDS + kind;
}

static enum kind
draw_kind(uint64_t *random)
{
    enum kind kind = draw(random, setup.transport.http1 ? DUPLEX : N_KINDS);

    if (setup.fills_room) {
        return kind % UPLOAD;
    }
    return setup.favourite != N_KINDS && draw(random, 4) > 0 ? setup.favourite
                                                             : kind;
}

struct plan
plan_call(unsigned id)
{
    uint64_t random = plan_random(FOR_CALL, id);
    struct plan plan;

    if (id > setup.n_calls) {
        return plan_simple(id, (id - setup.n_calls - 1) % N_KINDS);
    }
    plan = plan_simple(id, draw_kind(&random));
    if (plan.request_stream) {
        plan.n_requests = PICK(&random, 0, 1, 2, 3, 6, 12);
    }
    if (plan.reply_stream) {
        plan.n_replies = PICK(&random, 0, 1, 2, 3, 6, 12);
    }
    plan.delay_ms = PICK(&random, 0, 0, 0, 0, 1, 3, 15);
    plan.delay_ms += setup.fills_room ? 20 : 0;
    plan.code = draw(&random, 8) == 0 ? RPCRT_NOT_FOUND : RPCRT_OK;
    if (plan.repeatable && setup.policy != NO_POLICY) {
        plan.n_aborted = PICK(&random, 0, 0, 1, 2);
    }
    if (draw(&random, 100) < setup.interrupted_percent) {
        plan.interruption = PICK(&random, DEADLINE, CANCEL, FREE, REUSE);
        plan.interruption_us =
            draw(&random, PICK(&random, 50, 1000, 5000, 30000));
    }
    plan.uses_events |= draw(&random, 2) == 0;
    plan.ends_early = plan.n_requests > 1 && draw(&random, 8) == 0;
    if (plan.ends_early && plan.n_replies > 1) {
        plan.n_replies = 1;
    }
    plan.sets_header = draw(&random, 4) == 0;
    if (setup.harsh) {
        plan.waits_for_ready = draw(&random, 4) > 0;
        /* Make the channel retry, and eject servers. */
        plan.code = draw(&random, 12) == 0 ? RPCRT_UNAVAILABLE : plan.code;
    }
    return plan;
}

static unsigned
draw_size(uint64_t *random)
{
    unsigned edge;

    if (setup.fills_room) {
        return PAYLOAD_SIZE_MAX - draw(random, 100000);
    }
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
    size_t size = id <= setup.n_calls ? draw_size(&random) : 10;

    size = size < setup.payload_max ? size : setup.payload_max;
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
