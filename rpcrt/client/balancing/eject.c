#include "client/balancing/eject.h"

#include "client/connections/connection.h"

/* The longest that a silent stream holds up the next trial. */
#define STREAM_TRIAL_MS 1000u
/* Right after an outage, an ejection lasts `eject_ms_min` divided by this. */
#define OUTAGE_DIVISOR 64u

/* Eject an endpoint. The duration doubles with each consecutive ejection, up to
 * `eject_ms_max`. Servers don't all recover from an outage at the same moment, so
 * it is also limited to about the time since the last one. */
static void
eject(struct rpcrt__endpoint *endpoint)
{
    struct rpcrt_channel *channel = endpoint->channel;
    const struct rpcrt_channel_options *options = &channel->options;
    uint64_t now_ns = rpcrt__now_ns();
    uint64_t ms = options->eject_ms_min;
    uint64_t limit_ms =
        (now_ns - channel->outage_ns) / RPCRT__MS + ms / OUTAGE_DIVISOR;

    for (unsigned i = 0;
         i < endpoint->n_ejections && ms < options->eject_ms_max; i++) {
        ms *= 2;
    }
    if (ms > options->eject_ms_max) {
        ms = options->eject_ms_max;
    }
    if (channel->outage_ns != 0 && ms > limit_ms) {
        ms = limit_ms;
    } else {
        endpoint->n_ejections++;
    }
    if (endpoint->ejected_ns == 0) {
        channel->n_ejected++;
    }
    channel->ejection_ns = now_ns;
    endpoint->ejected_ns = now_ns + ms * RPCRT__MS;
}

static void
readmit(struct rpcrt__endpoint *endpoint)
{
    endpoint->channel->n_ejected -= endpoint->ejected_ns != 0;
    endpoint->channel->needs_assign = true;
    endpoint->ejected_ns = 0;
    endpoint->n_ejections = 0;
    endpoint->probe = NULL;
}

/* -- trials ---------------------------------------------------------------- */

bool
rpcrt__eject_admits(const struct rpcrt__endpoint *endpoint, uint64_t now_ns)
{
    return endpoint->ejected_ns == 0 ||
           (endpoint->ejected_ns <= now_ns &&
            (endpoint->probe == NULL || endpoint->probe_end_ns <= now_ns));
}

void
rpcrt__eject_begin_trial(struct rpcrt__endpoint *endpoint,
                         struct rpcrt_call *call)
{
    uint32_t ms = endpoint->channel->options.eject_ms_min;

    if (call->streaming && ms > STREAM_TRIAL_MS) {
        ms = STREAM_TRIAL_MS;
    }
    endpoint->probe = call;
    endpoint->probe_end_ns = rpcrt__now_ns() + ms * RPCRT__MS;
}

/* Return true for the latest trial, and for earlier ones that still run. */
static bool
is_trial(const struct rpcrt__endpoint *endpoint, const struct rpcrt_call *call)
{
    return endpoint->ejected_ns != 0 &&
           (endpoint->probe == call ||
            call->use.started_ns >= endpoint->ejected_ns);
}

/* Readmit an endpoint after its trial. Under pick-first, those behind it would
 * never get theirs, so readmit them too. They keep `n_errors`, so their next error
 * ejects them again. */
static void
pass_trial(struct rpcrt__endpoint *endpoint)
{
    const struct rpcrt_channel *channel = endpoint->channel;

    readmit(endpoint);
    if (channel->options.balancing == RPCRT_PICK_FIRST) {
        for (size_t i = channel->n_endpoints - 1;
             i > 0 && channel->endpoints[i] != endpoint; i--) {
            readmit(channel->endpoints[i]);
        }
    }
}

void
rpcrt__eject_on_message(struct rpcrt__endpoint *endpoint,
                        const struct rpcrt_call *call)
{
    if (!endpoint->removed && is_trial(endpoint, call)) {
        pass_trial(endpoint); /* `n_errors` stays until a call ends well */
    }
}

/* -- outages --------------------------------------------------------------- */

/* Return true if another endpoint could take this one's calls. Unless `untried`
 * is set, it must be connected, and its last call must not have failed. */
static bool
has_substitute(const struct rpcrt__endpoint *endpoint, bool untried)
{
    const struct rpcrt_channel *channel = endpoint->channel;
    uint64_t now_ns = rpcrt__now_ns();

    for (size_t i = 0; i < channel->n_endpoints; i++) {
        const struct rpcrt__endpoint *other = channel->endpoints[i];

        if (other == endpoint || other->ejected_ns != 0 ||
            (rpcrt__endpoint_health(other) == RPCRT__UNHEALTHY &&
             rpcrt__endpoint_health(endpoint) != RPCRT__UNHEALTHY)) {
            continue;
        }
        if (untried ? other->retry_ns <= now_ns
                    : other->current != NULL && other->n_errors == 0) {
            return true;
        }
    }
    return false;
}

static void
readmit_all(struct rpcrt_channel *channel)
{
    channel->outage_ns = rpcrt__now_ns();
    for (size_t i = 0; i < channel->n_endpoints; i++) {
        readmit(channel->endpoints[i]);
        channel->endpoints[i]->n_errors = 0;
    }
}

/* -- results --------------------------------------------------------------- */

static void
on_error(struct rpcrt__endpoint *endpoint, const struct rpcrt_call *call)
{
    struct rpcrt_channel *channel = endpoint->channel;

    if (is_trial(endpoint, call)) {
        eject(endpoint);
    } else if (endpoint->ejected_ns == 0 &&
               call->use.started_ns >= channel->outage_ns &&
               ++endpoint->n_errors >= channel->options.eject_errors) {
        if (has_substitute(endpoint, true)) {
            eject(endpoint);
        } else {
            readmit_all(channel);
        }
    }
}

static void
on_answer(struct rpcrt__endpoint *endpoint, const struct rpcrt_call *call)
{
    struct rpcrt_channel *channel = endpoint->channel;

    if (channel->n_ejected > 0) {
        if (endpoint->n_errors > 0 &&
            endpoint->answered_ns < channel->ejection_ns &&
            !has_substitute(endpoint, false)) {
            /* An outage ended before the last server reached `eject_errors`. */
            readmit_all(channel);
        } else if (is_trial(endpoint, call)) {
            pass_trial(endpoint);
        }
    }
    endpoint->n_errors = 0;
    if (endpoint->answered_ns < call->use.started_ns) {
        endpoint->answered_ns = call->use.started_ns;
    }
}

/* Return true if a call's status says that its server can't serve. */
static bool
blames_server(const struct rpcrt_call *call)
{
    enum rpcrt_code code = call->result.code;

    return code != RPCRT_OK &&
           (code == RPCRT_UNAVAILABLE ||
            (call->channel->options.eject_codes >> code & 1) != 0) &&
           rpcrt__metadata_get(&call->reply_metadata, "do-not-eject", NULL) ==
               NULL;
}

/* Return true if such a call counts towards ejection. A refused call
 * doesn't, and all calls lost with one connection count as one error. */
static bool
counts_as_error(const struct rpcrt_call *call)
{
    struct rpcrt__connection *connection = call->connection;

    if (call->attempt.refused || call->attempt.maybe_refused) {
        return false;
    }
    if (connection->state == RPCRT__CONNECTION_DEAD) {
        if (connection->blamed) {
            return false;
        }
        connection->blamed = true;
    }
    return true;
}

/* Return true if either side ended a call at its deadline. Some gRPC servers do
 * that by cancelling it. */
static bool
timed_out(const struct rpcrt_call *call)
{
    return call->result.code == RPCRT_DEADLINE_EXCEEDED ||
           (call->result.code == RPCRT_CANCELLED &&
            call->use.origin != RPCRT_ORIGIN_LOCAL);
}

void
rpcrt__eject_on_result(struct rpcrt__endpoint *endpoint,
                       const struct rpcrt_call *call)
{
    uint32_t timeout_ms = endpoint->channel->options.eject_timeout_ms;

    if (call->result.code == RPCRT_UNAVAILABLE) {
        endpoint->calls_failed++;
    }
    if (endpoint->removed) {
        return;
    }
    if (timeout_ms != 0 && timed_out(call)) {
        /* A short deadline proves nothing, and a healthy stream may be silent. */
        if (!call->streaming && !call->attempt.reply_open &&
            rpcrt__now_ns() - call->attached_ns >= timeout_ms * RPCRT__MS) {
            on_error(endpoint, call);
        }
    } else if (call->use.origin == RPCRT_ORIGIN_LOCAL) {
        return; /* other local results say nothing about the server */
    } else if (!blames_server(call)) {
        on_answer(endpoint, call);
    } else if (counts_as_error(call)) {
        on_error(endpoint, call);
    }
}
