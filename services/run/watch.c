/*
 * The handler of Watch, which streams changes to the control panel. Changes are
 * copied under the lock and sent without it, so a slow client doesn't delay the
 * others.
 */
#include "run/fault.h"
#include "run/service.h"
#include "run/v1/run.server.h"

#include <rpcrt/build.h>
#include <string.h>

/* The most events in one reply. */
#define EVENTS_MAX 64u
/* How often an idle Watch handler checks whether its call was cancelled. */
#define WAIT_MS 1000u

/* One client's stream, and the versions and events that it has been sent. */
struct watcher {
    const struct rund_service *service;
    struct rpcrt_ctx *ctx;
    bool purchases;
    uint64_t version;
    uint64_t books_version;
    uint64_t n_events;       /* events sent or skipped so far */
    uint64_t n_replayed;     /* events logged before the call began */
    struct rpcrt_builder *b; /* builds the next reply */
};

/* -- the system ------------------------------------------------------------ */

static void
process_add(const struct watcher *watcher, const struct rund_process *from,
            Run__V1__System *system)
{
    struct rpcrt_builder *b = watcher->b;
    RPCRT_AUTO to = RPCRT_ADD(b, system, processes);

    RPCRT_SET(b, to, name, from->name);
    RPCRT_SET(b, to, state, from->state);
    RPCRT_SET(b, to, address, from->web);
    if (strncmp(from->name, "kvd", 3) == 0) {
        RPCRT_SET_REF(b, to, token, watcher->service->store_token);
    }
    RPCRT_SET(b, to, leads,
              from == watcher->service->rund->leader &&
                  from->state != RUND_STATE(ENDED));
}

static void
link_add(struct rpcrt_builder *b, const struct rund_link *from,
         Run__V1__System *system)
{
    RPCRT_AUTO to = RPCRT_ADD(b, system, links);

    RPCRT_SET(b, to, from, from->from);
    RPCRT_SET(b, to, to, from->to);
    RPCRT_SET(b, to, cut, from->forward.cut);
    RPCRT_SET(b, to, latency_ms, from->forward.latency_ms);
    RPCRT_SET(b, to, back_cut, from->back.cut);
    RPCRT_SET(b, to, back_latency_ms, from->back.latency_ms);
}

static void
system_fill(const struct watcher *watcher, struct rund *rund,
            Run__V1__System *system)
{
    struct rpcrt_builder *b = watcher->b;

    for (size_t i = 0; i < rund->n_processes; i++) {
        process_add(watcher, &rund->processes[i], system);
    }
    for (size_t i = 0; i < rund->n_links; i++) {
        link_add(b, &rund->links[i], system);
    }
    for (size_t i = 0; i < RUND_FAULTS; i++) {
        const struct rund_fault *from = &rund_faults[i];

        if (from->possible(rund)) {
            RPCRT_AUTO to = RPCRT_ADD(b, system, faults);

            RPCRT_SET(b, to, name, from->name);
            RPCRT_SET(b, to, title, from->title);
            RPCRT_SET(b, to, text, from->text);
            RPCRT_SET(b, to, on, from->is_on(rund));
        }
    }
    RPCRT_SET(b, system, model, watcher->service->model);
    RPCRT_SET(b, system, commands, rund->n_commands);
}

/* -- purchases ------------------------------------------------------------- */

static void
call_add(struct rpcrt_builder *b, const struct rund_event *event,
         Run__V1__News *news)
{
    const struct rund_call *from = &event->call;
    RPCRT_AUTO to = RPCRT_ADD(b, news, calls);

    RPCRT_SET(b, to, process, event->process);
    RPCRT_SET(b, to, trace, from->trace);
    RPCRT_SET(b, to, span, from->span);
    RPCRT_SET(b, to, parent, from->parent);
    RPCRT_SET(b, to, method, from->method);
    RPCRT_SET(b, to, served, from->served);
    RPCRT_SET(b, to, start_us, from->start_us);
    RPCRT_SET(b, to, duration_us, from->duration_us);
    RPCRT_SET(b, to, code, from->code);
}

static void
step_add(struct rpcrt_builder *b, const struct rund_step *from,
         Run__V1__News *news)
{
    RPCRT_AUTO to = RPCRT_ADD(b, news, steps);

    RPCRT_SET(b, to, order, from->order);
    RPCRT_SET(b, to, state, from->state);
    RPCRT_SET(b, to, time_ms, from->time_ms);
    RPCRT_SET(b, to, pets, from->pets);
}

static void
events_fill(struct watcher *watcher, const struct rund_events *events,
            Run__V1__News *news)
{
    uint64_t first =
        events->n > RUND_EVENTS_MAX ? events->n - RUND_EVENTS_MAX : 0;
    uint64_t end;

    if (watcher->n_events < first) {
        /* Events overwritten before a client's first reply don't count as
         * missed. */
        news->missed = watcher->n_events == 0 ? 0 : first - watcher->n_events;
        watcher->n_events = first;
    }
    news->replayed = watcher->n_events < watcher->n_replayed;
    end = news->replayed ? watcher->n_replayed : events->n;
    for (size_t i = 0; i < EVENTS_MAX && watcher->n_events < end; i++) {
        const struct rund_event *event =
            &events->ring[watcher->n_events++ % RUND_EVENTS_MAX];

        if (event->is_step) {
            step_add(watcher->b, &event->step, news);
        } else {
            call_add(watcher->b, event, news);
        }
    }
}

static void
books_fill(struct rpcrt_builder *b, const struct rund_books *from,
           Run__V1__Books *books)
{
    for (size_t i = 0; i < from->n_accounts; i++) {
        RPCRT_AUTO to = RPCRT_ADD(b, books, accounts);

        RPCRT_SET(b, to, kind, from->accounts[i].kind);
        RPCRT_SET(b, to, owner, from->accounts[i].owner);
        RPCRT_SET(b, to, posted, from->accounts[i].posted);
        RPCRT_SET(b, to, held, from->accounts[i].held);
        RPCRT_SET(b, to, posted_before, from->accounts[i].posted_before);
    }
    RPCRT_SET(b, books, sum, from->sum);
    RPCRT_SET(b, books, currency, from->currency);
    RPCRT_SET(b, books, old, from->old);
}

/* -- the call -------------------------------------------------------------- */

/* Copy the changes that the client hasn't seen into `news`. Returns false if
 * there are none. The caller holds rund's monitor. */
static bool
news_fill(struct watcher *watcher, struct rund *rund, Run__V1__News *news)
{
    struct rpcrt_builder *b = watcher->b;

    rpcrt_builder_reset(b);
    if (watcher->version != rund->version) {
        watcher->version = rund->version;
        system_fill(watcher, rund, RPCRT_MUTABLE(b, news, system));
    }
    if (watcher->purchases) {
        events_fill(watcher, &rund->events, news);
    }
    if (watcher->purchases && watcher->books_version != rund->books.version) {
        watcher->books_version = rund->books.version;
        books_fill(b, &rund->books, RPCRT_MUTABLE(b, news, books));
    }
    return news->system != NULL || news->books != NULL ||
           news->n_calls + news->n_steps > 0;
}

static enum rpcrt_code
stream_news(struct watcher *watcher)
{
    struct rund *rund = watcher->service->rund;
    enum rpcrt_code code = RPCRT_OK;

    common_monitor_lock(&rund->monitor);
    watcher->n_replayed = rund->events.n;
    common_monitor_unlock(&rund->monitor);
    while (code == RPCRT_OK) {
        Run__V1__News news = RUN__V1__NEWS__INIT;
        bool ending;
        bool found;

        common_monitor_lock(&rund->monitor);
        found = news_fill(watcher, rund, &news);
        ending = rund->ending;
        if (!found && !ending) {
            (void)common_monitor_wait(&rund->monitor, WAIT_MS);
        }
        common_monitor_unlock(&rund->monitor);
        if (ending) {
            return rpcrt_ctx_fail(watcher->ctx, RPCRT_UNAVAILABLE,
                                  "the launcher is shutting down");
        }
        if (rpcrt_builder_check(watcher->b) != RPCRT_OK) {
            code = rpcrt_ctx_no_memory(watcher->ctx);
        } else if (found) {
            code = run_watch_reply(watcher->ctx, &news);
        } else if (rpcrt_ctx_cancelled(watcher->ctx)) {
            code = RPCRT_CANCELLED;
        }
    }
    return code;
}

enum rpcrt_code
rund_watch(void *self, struct rpcrt_ctx *ctx,
           const Run__V1__WatchRequest *request)
{
    struct watcher watcher = {.service = self,
                              .ctx = ctx,
                              .purchases = request->purchases,
                              .b = rpcrt_builder_new()};
    enum rpcrt_code code = stream_news(&watcher);

    rpcrt_builder_free(watcher.b);
    return code;
}
