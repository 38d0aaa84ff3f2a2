/*
 * Sends one request for a work, retries it while the store doesn't reply, and
 * translates failures into the work's error. This file doesn't interpret keys
 * or records.
 */
#include "common/store_inner.h"

#include "common/ids.h"
#include "text/service_phrases.h"

#include <sodium.h>
#include <stdio.h>

/* The range of the exponential backoff between attempts. Jitter shortens each
 * delay by up to a half. */
#define PAUSE_MS_MIN 5u
#define PAUSE_MS_MAX 200u
/* How often a backoff checks whether the call being served was cancelled. */
#define SLICE_MS 20u
/* How often an attempt's timeout doubles, for a store that is slow but alive. */
#define DOUBLINGS_MAX 4u

/* -- one attempt ----------------------------------------------------------- */

static enum rpcrt_code
call_prepare(struct common_work *work, struct common_store_call *pooled,
             int64_t left_ms)
{
    int64_t try_ms = (int64_t)work->store->try_ms << work->n_timeouts;
    const char *call_id =
        work->ctx != NULL ? rpcrt_ctx_call_id(work->ctx) : work->call_id;

    rpcrt_call_set_timeout(pooled->call,
                           (uint32_t)(left_ms < try_ms ? left_ms : try_ms));
    rpcrt_call_set_parent(pooled->call, work->ctx);
    if (rpcrt_call_set_metadata_text(pooled->call, "call-id", call_id) !=
        RPCRT_OK) {
        return common_work_set_error(work, RPCRT_RESOURCE_EXHAUSTED,
                                     "call id: %s", rpcrt_last_error());
    }
    return RPCRT_OK;
}

/* Send the request once. Returns false if the call fails or its reply is
 * incomplete. */
static bool
call_make(struct common_work *work, struct common_request *request)
{
    struct rpcrt_call *call = request->pooled->call;

    if (request->txn == NULL) {
        return kv_range(call, request->range, &request->range_reply) ==
                   RPCRT_OK &&
               request->range_reply->header != NULL;
    }
    request->txn->request.store_id = work->store_id;
    return kv_txn(call, &request->txn->request, &request->txn_reply) ==
               RPCRT_OK &&
           rpcrt__txn_reply_is_complete(request->txn, request->txn_reply);
}

static void
try_count(struct common_store *store, const struct common_request *request)
{
    (void)atomic_fetch_add(&store->n_requests, 1);
    if (request->changes) {
        (void)atomic_fetch_add(&store->n_changes, 1);
    }
    if (request->uncertain) {
        (void)atomic_fetch_add(&store->n_repeats, 1);
    }
}

/* -- translating failures -------------------------------------------------- */

/* Return true if the call being served was cancelled or the store was
 * stopped. */
static bool
is_over(struct common_work *work)
{
    return (work->ctx != NULL && rpcrt_ctx_cancelled(work->ctx)) ||
           common_store_stopped(work->store);
}

/* Set the work's error after OUT_OF_RANGE from the store, which means that a
 * different store replied, or the requested revision is compacted or in the
 * future. Returns the error code. */
static enum rpcrt_code
fail_range(struct common_work *work, const struct common_request *request)
{
    const char *text = rpcrt_call_message(request->pooled->call);

    if (!request->uncertain && (request->history || work->store_expected)) {
        return common_work_set_error(work, RPCRT_OUT_OF_RANGE,
                                     "key-value store: %s", text);
    }
    return common_work_set_error(work, RPCRT_UNAVAILABLE,
                                 "the key-value store was replaced meanwhile: "
                                 "%s",
                                 text);
}

static enum rpcrt_code
fail(struct common_work *work, const struct common_request *request)
{
    static const char format[] = "key-value store: %s: %s%s";
    const char *doubt =
        request->uncertain ? " (it " COMMON_SAYS_MAY_BE_DONE ")" : "";
    const struct rpcrt_call *call = request->pooled->call;
    enum rpcrt_code code = rpcrt_call_code(call);
    const char *text = code == RPCRT_OK
                           ? "the store's reply lacks the requested data"
                           : rpcrt_call_message(call);
    const char *name =
        rpcrt_code_name(code == RPCRT_OK ? RPCRT_INTERNAL : code);

    if (work->ctx != NULL && rpcrt_ctx_cancelled(work->ctx)) {
        code = rpcrt_ctx_time_left_ms(work->ctx) == 0 ? RPCRT_DEADLINE_EXCEEDED
                                                      : RPCRT_CANCELLED;
    } else if (common_store_stopped(work->store)) {
        code = RPCRT_CANCELLED;
    } else if (code == RPCRT_OUT_OF_RANGE) {
        return fail_range(work, request);
    } else if (request->no_reply) {
        code = RPCRT_UNAVAILABLE;
    } else if (code != RPCRT_RESOURCE_EXHAUSTED && code != RPCRT_DATA_LOSS) {
        /* Other errors, such as a wrong token, aren't the client's fault. */
        code = RPCRT_INTERNAL;
    }
    (void)snprintf(work->client_message, sizeof(work->client_message), format,
                   name,
                   code == RPCRT_RESOURCE_EXHAUSTED
                       ? "there is " COMMON_SAYS_NO_ROOM " for that"
                       : "the log of this server says why",
                   doubt);
    return common_work_set_error(work, code, format, name, text, doubt);
}

/* -- the retry loop -------------------------------------------------------- */

/* Back off after a failed attempt, but not beyond `give_up_ms`. Returns early on
 * cancellation or shutdown. */
static void
pause_before(struct common_work *work, const struct common_request *request,
             int64_t give_up_ms)
{
    unsigned n = request->n_failed;
    uint32_t max_ms = n < 7 ? PAUSE_MS_MIN << (n - 1) : PAUSE_MS_MAX;
    uint32_t pause_ms = (max_ms < PAUSE_MS_MAX ? max_ms : PAUSE_MS_MAX) / 2 + 1;
    int64_t until_ms;

    pause_ms += randombytes_uniform(pause_ms);
    pause_ms = rpcrt__txn_pause_ms(request->pooled->call, pause_ms);
    until_ms = common_monotonic_ms() + (int64_t)pause_ms;
    until_ms = until_ms < give_up_ms ? until_ms : give_up_ms;
    while (!is_over(work)) {
        int64_t left_ms = until_ms - common_monotonic_ms();

        if (left_ms <= 0) {
            return;
        }
        common_store_pause(work->store, left_ms < (int64_t)SLICE_MS
                                            ? (uint32_t)left_ms
                                            : SLICE_MS);
    }
}

enum rpcrt_code
common_request_send(struct common_work *work, struct common_request *request)
{
    struct common_store *store = work->store;
    int64_t give_up_ms = common_monotonic_ms() + (int64_t)work->patience_ms;
    int64_t left_ms = work->patience_ms;

    if (common_store_stopped(store)) {
        return common_work_set_error(work, RPCRT_CANCELLED, "the program ends");
    }
    request->pooled = common_store_call_get(store);
    if (request->pooled == NULL) {
        return common_work_set_error(work, RPCRT_RESOURCE_EXHAUSTED,
                                     "out of memory");
    }
    do {
        if (request->n_failed > 0) {
            pause_before(work, request, give_up_ms);
            left_ms = give_up_ms - common_monotonic_ms();
        }
        if (left_ms <= 0 || (request->n_failed > 0 && is_over(work))) {
            break;
        }
        if (call_prepare(work, request->pooled, left_ms) != RPCRT_OK) {
            return work->error.code;
        }
        try_count(store, request);
        if (call_make(work, request)) {
            return RPCRT_OK;
        }
        request->no_reply = rpcrt__txn_should_retry(
            request->pooled->call, request->changes, &request->uncertain);
        if (rpcrt_call_code(request->pooled->call) == RPCRT_DEADLINE_EXCEEDED &&
            work->n_timeouts < DOUBLINGS_MAX) {
            work->n_timeouts++;
        }
        request->n_failed++;
    } while (request->no_reply && !is_over(work));
    return fail(work, request);
}

void
common_request_end(struct common_work *work, struct common_request *request)
{
    if (request->pooled != NULL) {
        common_store_call_put(work->store, request->pooled);
        request->pooled = NULL;
    }
}
