/*
 * Counts the memory of calls against memory_bytes_max, and rejects the calls
 * that don't fit. A call counts until its context is recycled, because a
 * cancelled call keeps its memory while its handler runs.
 */
#include "server/sessions/session.h"

#include "server/calls/stream.h"

/* An upper bound for what a new call needs besides its request and metadata:
 * its context, its stream and the small blocks of its arena. */
#define CALL_OVERHEAD (12u << 10)
/* How soon after a rejection the timer logs it. */
#define NOTICE_MS 100u

/* -- counting -------------------------------------------------------------- */

size_t
rpcrt__budget_used(const struct rpcrt_server *server)
{
    return atomic_load(&server->budget.unary_bytes) +
           atomic_load(&server->budget.streaming_bytes) +
           atomic_load(&server->budget.transport_bytes) +
           atomic_load(&server->stream_bytes);
}

static atomic_size_t *
counter_of(const struct rpcrt_ctx *ctx)
{
    return rpcrt__ctx_streams(ctx) ? &ctx->server->budget.streaming_bytes
                                   : &ctx->server->budget.unary_bytes;
}

void
rpcrt__budget_change(struct rpcrt_ctx *ctx, size_t before, size_t after)
{
    if (after != before) {
        atomic_fetch_add(&ctx->budgeted, after - before);
        atomic_fetch_add(counter_of(ctx), after - before);
    }
}

void
rpcrt__budget_count_arena(struct rpcrt_ctx *ctx)
{
    size_t size = sizeof *ctx + ctx->arena.size +
                  (ctx->stream != NULL ? sizeof *ctx->stream : 0);

    rpcrt__budget_change(ctx, ctx->arena_budgeted, size);
    ctx->arena_budgeted = size;
}

void
rpcrt__budget_release(struct rpcrt_ctx *ctx)
{
    rpcrt__budget_change(ctx, atomic_load(&ctx->budgeted), 0);
    ctx->arena_budgeted = 0;
}

void
rpcrt__budget_sending(struct rpcrt__session *session, size_t size)
{
    atomic_fetch_add(&session->server->budget.transport_bytes, size);
    atomic_fetch_add(&session->budget.sending, size);
}

/* The transport doesn't report the message's size, so return the average. The
 * last message returns all that is left. */
void
rpcrt__budget_sent(struct rpcrt__session *session, unsigned n_sending)
{
    size_t all = atomic_load(&session->budget.sending);

    while (!atomic_compare_exchange_weak(&session->budget.sending, &all,
                                         all - all / n_sending)) {
    }
    atomic_fetch_sub(&session->server->budget.transport_bytes, all / n_sending);
}

/* -- rejecting ------------------------------------------------------------- */

/* Record for the timer that `wanted` bytes didn't fit. The timer also writes the
 * log, because this thread may hold a session's lock, and may do this often. */
static void
note_rejection(const struct rpcrt__session *session, size_t wanted)
{
    struct rpcrt_server *server = session->server;
    struct rpcrt__rejections *rejections = &server->budget.rejections;
    uint64_t now_ns = rpcrt__now_ns();

    pthread_mutex_lock(&server->pool_lock);
    if (rejections->peer != session->peer) {
        rejections->peer = session->peer;
        rejections->other_ns = rejections->last_ns;
    }
    rejections->last_ns = now_ns;
    /* Evict nobody for a message that can never fit. */
    rejections->wanted =
        wanted <= server->options.memory_bytes_max ? wanted : 0;
    rejections->n_unlogged++;
    pthread_mutex_unlock(&server->pool_lock);
    rpcrt__server_wake(server, now_ns + NOTICE_MS * RPCRT__MS);
}

static enum rpcrt_code
reject(const struct rpcrt_ctx *ctx, size_t wanted, struct rpcrt__error *ret_why)
{
    note_rejection(ctx->session, wanted);
    return rpcrt__error_busy(ret_why,
                             "%s: calls fill the %zu bytes that the server "
                             "keeps for them (memory_bytes_max)",
                             ctx->served->method->path,
                             ctx->server->options.memory_bytes_max);
}

enum rpcrt_code
rpcrt__budget_too_large(const struct rpcrt_ctx *ctx, size_t size,
                        struct rpcrt__error *ret_why)
{
    return rpcrt__error_set(
        ret_why, RPCRT_RESOURCE_EXHAUSTED,
        "%s: a request of %zu bytes, with its unpacked form, "
        "can never fit into the %zu bytes that the server "
        "keeps for all calls (memory_bytes_max)",
        ctx->served->method->path, size, ctx->server->options.memory_bytes_max);
}

/* Return true for a health check of an ordinary size. A supervisor would restart
 * a server that rejects it. */
static bool
is_exempt(const struct rpcrt_ctx *ctx, size_t size)
{
    return size <= RPCRT__BUDGET_SMALL && ctx->served->is_health;
}

/* Keep the second half for small calls, and for what accepted calls need later:
 * their unpacked requests, replies and stream messages. */
bool
rpcrt__budget_fits(const struct rpcrt_server *server, size_t used, size_t size)
{
    size_t max = server->options.memory_bytes_max;

    return size <= max && used <= max - size &&
           (size <= RPCRT__BUDGET_SMALL || used <= max / 2);
}

/* Return true if `size` more bytes may come because loans are recalled for them. The
 * calls that have borrowed hold half the budget at most. [session's lock] */
static bool
displaces_loans(const struct rpcrt__session *session, size_t size)
{
    size_t half = session->server->options.memory_bytes_max / 2;
    size_t used = rpcrt__budget_used(session->server);

    /* Count again at the end, because a recall may just have finished. */
    return (rpcrt__budget_fits(session->server, used > half ? used - half : 0,
                               size) &&
            rpcrt__loans_give_way(session)) ||
           rpcrt__budget_fits(session->server,
                              rpcrt__budget_used(session->server), size);
}

enum rpcrt_code
rpcrt__budget_open(struct rpcrt_ctx *ctx, const struct rpcrt__call_open *open,
                   struct rpcrt__error *ret_why)
{
    const struct rpcrt__session *session = ctx->session;
    size_t size =
        (size_t)open->message_size + open->metadata_size + CALL_OVERHEAD;
    /* The protocol may still count the body that it now passes on. */
    size_t twice =
        session->bodies < open->data_size ? session->bodies : open->data_size;
    atomic_size_t *counter = counter_of(ctx);
    size_t before = atomic_load(counter);

    do {
        while (!rpcrt__budget_fits(ctx->server,
                                   rpcrt__budget_used(ctx->server) - twice,
                                   size) &&
               !is_exempt(ctx, size) && !displaces_loans(session, size)) {
            if (size > ctx->server->options.memory_bytes_max) {
                return rpcrt__budget_too_large(ctx, open->message_size,
                                               ret_why);
            }
            if (!rpcrt__turns_make_room(ctx->server, ctx->served)) {
                return reject(ctx, size, ret_why);
            }
        }
    } while (!atomic_compare_exchange_weak(counter, &before, before + size));
    atomic_store(&ctx->budgeted, size);
    ctx->arena_budgeted = size;
    return RPCRT_OK;
}

enum rpcrt_code
rpcrt__budget_check_start(struct rpcrt_ctx *ctx, struct rpcrt__error *ret_why)
{
    struct rpcrt_server *server = ctx->server;

    while (rpcrt__budget_used(server) > server->options.memory_bytes_max &&
           !is_exempt(ctx, ctx->input.size)) {
        bool displaces;

        pthread_mutex_lock(&ctx->session->lock);
        displaces = displaces_loans(ctx->session, 0);
        pthread_mutex_unlock(&ctx->session->lock);
        if (displaces) {
            break;
        }
        if (!rpcrt__turns_make_room(server, ctx->served)) {
            atomic_fetch_add(&server->counters.calls_refused, 1);
            return reject(ctx, ctx->arena_budgeted, ret_why);
        }
    }
    return RPCRT_OK;
}

/* Return true if the budget is exceeded even without uploads' first messages. Those stay
 * until their uploads end, which takes the later messages. */
static bool
is_exceeded_without_firsts(const struct rpcrt_server *server)
{
    size_t max = server->options.memory_bytes_max;
    size_t used = rpcrt__budget_used(server);

    return used > max && used - max > atomic_load(&server->budget.first_bytes);
}

void
rpcrt__budget_bodies(struct rpcrt__session *session, size_t before)
{
    struct rpcrt_server *server = session->server;

    RPCRT__HOLDS(&session->lock);
    atomic_fetch_add(&server->budget.transport_bytes, session->bodies - before);
    if (session->bodies > before && session->bodies > RPCRT__BUDGET_SMALL &&
        is_exceeded_without_firsts(server) && !displaces_loans(session, 0)) {
        note_rejection(session, session->bodies);
        (void)session->protocol->drop_held(session);
    }
}
