/*
 * Derives a server's memory limits from message_size_max and memory_bytes_max,
 * and logs them.
 */
#include "server/server.h"

#include "core/blocks.h"
#include "core/defaults.h"
#include "core/leftover.h"

#include <inttypes.h>

/* Unfinished requests may hold session_bytes_max in total. Those that haven't
 * stalled, or are authenticated, may hold this many times as much. */
#define UNFINISHED_FACTOR 16u
/* By default, the server lends this many sessions' limits. */
#define LOAN_FACTOR 4u

/* Return the default of stream_window. Under a budget, many uploads must be able
 * to fill their windows. */
static uint32_t
default_window(size_t budget)
{
    size_t share = budget / 32;

    if (budget == 0 || share >= RPCRT_DEFAULT_STREAM_WINDOW) {
        return RPCRT_DEFAULT_STREAM_WINDOW;
    }
    return share > RPCRT_CROWD_STREAM_WINDOW ? (uint32_t)share
                                             : RPCRT_CROWD_STREAM_WINDOW;
}

/* Return how much the block cache may keep for this server, or 0 for the usual
 * amount. Cached blocks are resident, though no call holds them. */
static size_t
cache_allowance(const struct rpcrt_server *server)
{
    size_t share = server->options.memory_bytes_max / 8;

    return share < RPCRT__BLOCKS_KEPT_MAX ? share : RPCRT__BLOCKS_KEPT_MAX;
}

/* Return how much a handler may keep of what it frees, by default `usual`. The budget
 * doesn't count that, so it never makes a call wait or fail. */
static size_t
leftovers_max(const struct rpcrt_server_options *options, size_t usual)
{
    size_t share = options->memory_bytes_max / 64;

    if (options->freed_bytes_max != 0) {
        return options->freed_bytes_max;
    }
    return share > 0 && share < usual ? share : usual;
}

/* Return how much the server lends. With huge messages, the default grows no more
 * than the other totals. */
static size_t
loans_max(const struct rpcrt_server *server)
{
    size_t limit = server->options.session_bytes_max;
    size_t total = server->admission.unfinished_bytes_max;
    size_t max = server->options.loan_bytes_max;

    if (max == RPCRT_NO_LOANS || limit > SIZE_MAX / 2) {
        return 0;
    }
    if (max == 0) {
        max = limit < total / LOAN_FACTOR ? LOAN_FACTOR * limit : total;
    }
    return rpcrt__clamp_size(max, 0, SIZE_MAX / 4);
}

void
rpcrt__overdraft_set(struct rpcrt_server *server, unsigned n_workers)
{
    server->overdraft.max = rpcrt__clamp_size(
        (uint64_t)n_workers * server->options.message_size_max, 0,
        SIZE_MAX / 4);
}

void
rpcrt__byte_limits_init(struct rpcrt_server *server)
{
    struct rpcrt_server_options *options = &server->options;
    size_t message = options->message_size_max;
    size_t session = rpcrt__default_connection_bytes(message);
    /* Grow the totals by only one message, so that many clients can't fill the
     * memory with one each. */
    size_t extra = session > RPCRT_DEFAULT_SESSION_BYTES_MAX ? message : 0;
    size_t base = options->session_bytes_max;

    if (options->stream_window == 0) {
        options->stream_window = default_window(options->memory_bytes_max);
    }
    if (options->arena_size_max == 0) {
        options->arena_size_max = rpcrt__default_arena_size(message);
    }
    if (options->server_bytes_max == 0 && options->clients_max > 0) {
        options->server_bytes_max = RPCRT_CROWD_SERVER_BYTES_MAX + extra;
    }
    if (base == 0) {
        options->session_bytes_max = session;
        rpcrt__overdraft_set(server, options->workers_max);
        base = RPCRT_DEFAULT_SESSION_BYTES_MAX;
    } else {
        extra = 0;
    }
    server->admission.stalled_bytes_max = base + extra;
    server->admission.unfinished_bytes_max =
        base <= SIZE_MAX / UNFINISHED_FACTOR ? UNFINISHED_FACTOR * base + extra
                                             : SIZE_MAX;
    server->loans.max = loans_max(server);
    server->leftovers_max = leftovers_max(options, RPCRT__LEFTOVERS_MAX);
    server->upload_leftovers_max =
        leftovers_max(options, RPCRT__LEFTOVERS_MAX_UPLOAD);
    rpcrt__blocks_allow(0, cache_allowance(server));
}

void
rpcrt__byte_limits_fini(struct rpcrt_server *server)
{
    rpcrt__blocks_allow(cache_allowance(server), 0);
}

void
rpcrt__byte_limits_log(struct rpcrt_server *server)
{
    const struct rpcrt_server_options *options = &server->options;

    if (options->message_size_max <= RPCRT_DEFAULT_MESSAGE_SIZE_MAX) {
        return;
    }
    rpcrt__server_log_here(
        server, RPCRT_LOG_INFO,
        "limits in bytes: message_size_max %zu, arena_size_max %zu, "
        "session_bytes_max %zu, server_bytes_max %zu%s, all unfinished "
        "requests %zu; over HTTP, held_bytes_max defaults to %" PRIu32,
        options->message_size_max, options->arena_size_max,
        options->session_bytes_max, options->server_bytes_max,
        options->server_bytes_max == 0 ? " (no limit)" : "",
        server->admission.unfinished_bytes_max,
        rpcrt__default_connection_bytes(options->message_size_max));
}
