/*
 * Runs a session's calls in batches. Non-blocking methods run on the thread that
 * received the message, unless the server uses the program's event loop. The
 * others go to the executor.
 */
#include "server/sessions/session.h"

#include "core/alloc.h"
#include "server/calls/codec.h"

#include <string.h>

/* -- prefetch -------------------------------------------------------------- */

/* Calls that share one prefetch callback (rpcrt_server_set_prefetch()). */
struct group {
    const struct rpcrt__served *served; /* the method of one of the calls; NULL:
                                           none yet */
    struct rpcrt_ctx *calls[RPCRT__READY_MAX];
    const ProtobufCMessage *requests[RPCRT__READY_MAX];
    size_t n;
};

static bool
belongs(const struct group *group, const struct rpcrt__served *served)
{
    return served->prefetch != NULL &&
           (group->served == NULL ||
            (group->served->prefetch == served->prefetch &&
             group->served->prefetch_arg == served->prefetch_arg));
}

/* Run the call's interceptors and decode its request. Returns false if either
 * fails, or if the call is cancelled. A faulty request is decoded again when
 * the call runs, which reports the error. The bytes stay as they are, because
 * an idempotency key's hash of them comes later. */
static bool
prepare(struct rpcrt_ctx *ctx)
{
    struct rpcrt__error error;

    return rpcrt__ctx_admit(ctx) == RPCRT_OK &&
           rpcrt__codec_read(ctx, ctx->input.bytes, ctx->input.size, false,
                             &ctx->arena, &ctx->input.message,
                             &error) == RPCRT_OK;
}

/* Pass a batch of calls, linked by ctx->task.node, to a prefetch callback
 * before they run. Only the first callback found is used, and only if it gets
 * at least two calls. */
static void
prefetch(struct rpcrt__list *ready)
{
    struct group group = {.served = NULL};
    struct rpcrt__list *node;

    for (node = ready->next; node != ready && group.n < RPCRT__READY_MAX;
         node = node->next) {
        struct rpcrt_ctx *ctx =
            RPCRT__ELEMENT(node, struct rpcrt_ctx, task.node);

        if (belongs(&group, ctx->served)) {
            group.served = ctx->served;
            if (prepare(ctx)) {
                group.calls[group.n] = ctx;
                group.requests[group.n++] = ctx->input.message;
            }
        }
    }
    if (group.n > 1) {
        group.served->prefetch(group.served->prefetch_arg, group.calls,
                               group.requests, group.n);
    }
}

/* -- references ------------------------------------------------------------ */

void
rpcrt__session_ref(struct rpcrt__session *session)
{
    rpcrt__session_ref_many(session, 1);
}

void
rpcrt__session_ref_many(struct rpcrt__session *session, unsigned n)
{
    atomic_fetch_add(&session->refs, n);
}

void
rpcrt__session_unref(struct rpcrt__session *session)
{
    rpcrt__session_unref_many(session, 1);
}

void
rpcrt__session_unref_many(struct rpcrt__session *session, unsigned n)
{
    if (atomic_fetch_sub(&session->refs, n) != n) {
        return;
    }
    session->protocol->fini(session);
    rpcrt__room_clear(session);
    rpcrt__idmap_fini(&session->calls);
    (void)pthread_cond_destroy(&session->notified);
    (void)pthread_mutex_destroy(&session->lock);
    rpcrt__free(session->certificate);
    rpcrt__free(session);
}

/* -- running --------------------------------------------------------------- */

void
rpcrt__session_run(struct rpcrt__session *session, struct rpcrt__ready *ready,
                   bool more)
{
    struct rpcrt_server *server = session->server;
    struct rpcrt__list replies;
    const struct rpcrt_server *outer;
    struct rpcrt__list *node;

    if (!rpcrt__list_empty(&ready->blocking)) {
        rpcrt__turns_enter(server, &ready->blocking);
    }
    while ((node = rpcrt__list_take(&ready->events)) != NULL) {
        rpcrt__ctx_callback_task(
            RPCRT__ELEMENT(node, struct rpcrt__task, node));
    }
    if (ready->n_immediate == 0) {
        return;
    }
    rpcrt__list_init(&replies);
    outer = rpcrt__server_enter(server);
    if (ready->n_immediate > 1) {
        prefetch(&ready->immediate);
    }
    while ((node = rpcrt__list_take(&ready->immediate)) != NULL) {
        if (rpcrt__ctx_run(RPCRT__ELEMENT(node, struct rpcrt_ctx, task.node))) {
            rpcrt__list_append(&replies, node);
        }
    }
    rpcrt__session_send_replies(session, &replies, more);
    (void)rpcrt__server_enter(outer);
}

void
rpcrt__ready_init(struct rpcrt__ready *ready)
{
    rpcrt__list_init(&ready->blocking);
    rpcrt__list_init(&ready->immediate);
    rpcrt__list_init(&ready->events);
    rpcrt__intake_init(&ready->intake);
    ready->n_immediate = 0;
    ready->n_started = 0;
}
