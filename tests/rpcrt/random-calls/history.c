#include "rpcrt/random-calls/history.h"

#include "support/probe.h"

#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define HANG_MS (3 * BED_TIMEOUT_MS)
#define TICK_MS 10u

struct history history;

static pthread_t watchdog;
static atomic_bool watching;

/* -- reports --------------------------------------------------------------- */

static void
print_call(unsigned id)
{
    static const char *const interruptions[] = {"none", "deadline", "cancel",
                                                "free", "reuse"};
    struct plan plan = plan_call(id);

    (void)fprintf(
        stderr,
        "call %u: %s, requests=%u replies=%u aborted=%u interruption=%s "
        "ends_early=%d uses_events=%d runs=%u\n",
        id, planned_rpc.methods[plan.kind].path, plan.n_requests,
        plan.n_replies, plan.n_aborted, interruptions[plan.interruption],
        plan.ends_early, plan.uses_events, LOAD(history.calls[id].n_runs));
}

void
history_fail(unsigned id, const char *format, ...)
{
    static pthread_mutex_t first = PTHREAD_MUTEX_INITIALIZER;
    const char *variant = getenv("VARIANT");
    char reason[512];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(reason, sizeof reason, format, args);
    va_end(args);
    pthread_mutex_lock(&first);
    if (id != 0) {
        print_call(id);
    }
    (void)fprintf(stderr,
                  "error: %s\nerror: repeat with: make test ONLY=random-calls "
                  "VARIANT=%s TEST=random_calls/%s SEED=%u REPEAT=20\n",
                  reason, variant != NULL ? variant : "release",
                  criterion_current_test->name, setup.seed);
    /* Save the stacks while the threads exist. */
    (void)!system("tests/runner/evidence.py");
    abort();
}

/* -- bytes ----------------------------------------------------------------- */

/* Streams' windows may grow by a quarter of the limit, and that counts as held. */
#define ROOM_SIZE (RPCRT_DEFAULT_SESSION_BYTES_MAX / 4 * 3)
#define FRAMING_SIZE 256u
#define JSON_FACTOR 4u /* for a float */
#define HEDGES_MAX 4u

static bool
is_hedged(const struct plan *plan)
{
    return plan->repeatable && setup.policy == HEDGES;
}

static size_t
size_of(enum purpose direction, unsigned id, unsigned n_messages)
{
    size_t size = 0;

    for (unsigned i = 0; i < n_messages; i++) {
        Planned__Part part = plan_message(direction, id, i);

        size += FRAMING_SIZE + part.data.len + part.n_floats * sizeof(float);
    }
    return size;
}

/* Return the most that a server can hold for a call. A unary reply replaces its request. */
static unsigned long long
bytes_of(const struct plan *plan)
{
    size_t in = size_of(FOR_REQUEST, plan->id, plan->n_requests);
    size_t out = size_of(FOR_REPLY, plan->id, plan->n_replies);

    return (!plan->unary ? in + out
            : in > out   ? in
                         : out) *
           (setup.transport.http1 ? JSON_FACTOR : 1ull) *
           (is_hedged(plan) ? HEDGES_MAX : 1);
}

void
history_start_call(const struct plan *plan)
{
    unsigned long long bytes = bytes_of(plan);

    ADD(history.calls[plan->id].n_starts, 1);
    if (ADD(history.bytes, bytes) + bytes >
        (setup.has_default_limit ? ROOM_SIZE : HELD_BYTES_MAX / 2)) {
        atomic_store_explicit(&history.may_be_full, true, memory_order_relaxed);
    }
}

/* Keep the bytes of a call that may outlive its client's end on the server. */
void
history_end_call(const struct plan *plan)
{
    ADD(history.calls[plan->id].n_ends, 1);
    if (plan->interruption == UNINTERRUPTED && !is_hedged(plan) &&
        !history.calls[plan->id].cancelled) {
        ADD(history.bytes, -bytes_of(plan));
    }
}

/* -- checks ---------------------------------------------------------------- */

static bool
same_bytes(const void *left, const void *right, size_t size)
{
    return size == 0 || memcmp(left, right, size) == 0;
}

void
history_check_message(const ProtobufCMessage *message, enum purpose direction,
                      unsigned id, unsigned index)
{
    const Planned__Part *got = (const Planned__Part *)message;
    Planned__Part sent = plan_message(direction, id, index);

    ADD(history.n_messages, 1);
    if (got->id != id || got->index != index || got->trailer != sent.trailer ||
        got->data.len != sent.data.len || got->n_floats != sent.n_floats ||
        !same_bytes(got->data.data, sent.data.data, sent.data.len) ||
        !same_bytes(got->floats, sent.floats, sent.n_floats * sizeof(float))) {
        history_fail(id, "%s %u differs: it has id %u, index %u and %zu bytes",
                     direction == FOR_REPLY ? "reply" : "request", index,
                     got->id, got->index, got->data.len);
    }
}

/* Return true if a harsh round's limits, timeouts or broken connections can cause this result. */
static bool
is_harsh_result(const struct plan *plan, enum rpcrt_code code)
{
    return code == RPCRT_UNAVAILABLE || code == RPCRT_RESOURCE_EXHAUSTED ||
           code == RPCRT_CANCELLED || code == RPCRT_DEADLINE_EXCEEDED ||
           (code == RPCRT_ABORTED && plan->n_aborted > 0) ||
           (code == RPCRT_FAILED_PRECONDITION && plan->kind == ONCE);
}

/* Return true if something that a gentle round did explains an unplanned result. No rule depends on
 * elapsed time, so all hold on a busy machine. */
static bool
is_explained(const struct plan *plan, const struct record *record)
{
    bool has_deadline = plan->interruption == DEADLINE;
    bool connections_close = record->after_restart ||
                             setup.server.connection_age_ms > 0 ||
                             setup.http.idle_timeout_ms > 0;
    /* A graceful close may reject an attempt, but must not lose one that started. */
    bool may_be_lost = record->n_runs <= plan->n_aborted
                           ? connections_close
                           : record->after_restart && record->n_doomed_runs > 0;
    /* An HTTP/1.1 attempt fails with its dial if a proxy or the program makes that. */
    bool attempts_fail =
        setup.dial_interval > 0 && setup.transport.http1 &&
        (setup.has_proxy || setup.channel.connect_socket != NULL) &&
        record->n_runs <= plan->n_aborted;

    switch (record->code) {
    case RPCRT_CANCELLED:
        /* A relay's onward call is cancelled when its parent expires. */
        return record->cancelled || (has_deadline && setup.relays);
    case RPCRT_DEADLINE_EXCEEDED:
        return has_deadline;
    case RPCRT_ABORTED:
        /* The policy ran out of time or attempts. */
        return plan->n_aborted > 0 &&
               (has_deadline || connections_close || attempts_fail);
    case RPCRT_RESOURCE_EXHAUSTED:
        if (strstr(record->message, "(session_bytes_max)") != NULL) {
            return setup.has_default_limit && history.may_be_full;
        }
        /* Overload control sheds a call whose turn comes too late. */
        return has_deadline && setup.server.running_calls_max > 0;
    case RPCRT_UNAVAILABLE:
        /* HTTP/1.1 dials for each stream, which may have sent more by then than a
         * second attempt can repeat. */
        return may_be_lost ||
               (attempts_fail &&
                strstr(record->message, "_socket failed") != NULL) ||
               (setup.dial_interval > 0 && !record->may_have_run &&
                strstr(record->message, "prepare_socket failed") != NULL &&
                strstr(record->message, "no longer buffered") != NULL);
    case RPCRT_FAILED_PRECONDITION:
        /* A retry asked the next server for the result of a lost attempt. */
        return may_be_lost && plan->kind == ONCE && setup.policy != NO_POLICY &&
               record->may_have_run;
    default:
        return false;
    }
}

/* Check a finished call, and return true if it has its planned result. */
static bool
check_call(unsigned id)
{
    const struct record *record = &history.calls[id];
    struct plan plan = plan_call(id);
    bool as_planned =
        record->code == plan.code && record->n_runs > plan.n_aborted;

    if (record->n_ends != 1) {
        history_fail(id, "the call ended %u times", LOAD(record->n_ends));
    }
    if (record->n_runs > 1 && !plan.repeatable) {
        history_fail(id, "the handler ran more than once");
    }
    if (record->n_runs > 0 && !record->may_have_run) {
        history_fail(id, "the handler ran, but may_have_run is false: %s",
                     record->message);
    }
    if (!as_planned && !(setup.harsh ? is_harsh_result(&plan, record->code)
                                     : is_explained(&plan, record))) {
        history_fail(id, "unexpected %s: %s", rpcrt_code_name(record->code),
                     record->message);
    }
    return as_planned;
}

/* Fail if nothing moves. Most calls have no deadline, because one would hide a lost wake-up. */
static void *
watch(void *arg)
{
    unsigned seen = 0;

    for (unsigned idle_ms = 0; idle_ms < HANG_MS; idle_ms += TICK_MS) {
        unsigned progress = LOAD(history.last_id) + LOAD(history.n_messages);

        if (!watching) {
            return arg;
        }
        if (progress != seen) {
            seen = progress;
            idle_ms = 0;
        }
        bed_sleep_ms(TICK_MS);
    }
    for (unsigned id = 1; id <= CALLS_MAX; id++) {
        if (history.calls[id].n_starts > history.calls[id].n_ends) {
            print_call(id);
        }
    }
    history_fail(0, "the round hangs; any unfinished calls are listed above");
}

void
history_open(void)
{
    memset(&history, 0, sizeof history);
    /* Print the seed first, because a crash or a sanitizer's report doesn't name it. */
    (void)fprintf(stderr, "%s SEED=%u (%s) SET=%s\n",
                  criterion_current_test->name, setup.seed,
                  setup.harsh ? "harsh" : "gentle", setup_describe());
    watching = true;
    REQUIRE(pthread_create(&watchdog, NULL, watch, NULL) == 0);
}

bool
history_is_loading(void)
{
    return LOAD(history.last_id) < setup.n_calls;
}

unsigned
history_close(void)
{
    unsigned n_as_planned = 0;

    watching = false;
    (void)pthread_join(watchdog, NULL);
    for (unsigned id = 1; id <= CALLS_MAX; id++) {
        n_as_planned += history.calls[id].n_starts > 0 && check_call(id);
    }
    REQUIRE(history.n_intercepted == 0);
    if (!setup.harsh && !history.may_be_full && history.n_room_waits > 0) {
        history_fail(0, "%llu messages waited although there was room",
                     LOAD(history.n_room_waits));
    }
    return n_as_planned;
}
