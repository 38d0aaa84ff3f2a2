/*
 * The server of a load: see load.h.
 */
#include "support/load/load.h"

#include "server/limits/room_parts.h"
#include "support/load.server.h"
#include <poll.h>
#include <pthread.h>
#include <rpcrt/http.h>
#include <rpcrt/rpcrt.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

/* -- handlers that block --------------------------------------------------- */

static Load__Piece
work(void)
{
    (void)poll(NULL, 0, (int)load_number("work_ms"));
    return load_piece("reply");
}

static enum rpcrt_code
block(void *self, struct rpcrt_ctx *ctx, const Load__Piece *request,
      Load__Piece *reply)
{
    (void)self, (void)ctx, (void)request;
    *reply = work();
    return RPCRT_OK;
}

static enum rpcrt_code
send_piece(struct rpcrt_ctx *ctx)
{
    const Load__Piece piece = work();

    return rpcrt_ctx_reply(ctx, &piece.base);
}

static enum rpcrt_code
download(void *self, struct rpcrt_ctx *ctx, const Load__Piece *request)
{
    enum rpcrt_code code = RPCRT_OK;

    (void)self, (void)request;
    for (unsigned i = 0; i < load_number("pieces") && code == RPCRT_OK; i++) {
        code = send_piece(ctx);
    }
    return code;
}

static enum rpcrt_code
chat(void *self, struct rpcrt_ctx *ctx)
{
    const Load__Piece *piece;
    enum rpcrt_code code;

    (void)self;
    while ((code = load_chat_receive(ctx, &piece)) == RPCRT_OK &&
           piece != NULL && (code = send_piece(ctx)) == RPCRT_OK) {
    }
    return code;
}

/* -- replies from another thread ------------------------------------------- */

struct pending {
    struct rpcrt_ctx *ctx;
    struct timespec due;
};

static int backend[2]; /* a pipe of struct pending */

static void *
run_backend(void *unused)
{
    struct pending next;

    while (read(backend[0], &next, sizeof next) == sizeof next) {
        (void)clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &next.due, NULL);
        rpcrt_ctx_finish(next.ctx, RPCRT_OK);
    }
    return unused;
}

static enum rpcrt_code
later(void *self, struct rpcrt_ctx *ctx, const Load__Piece *request,
      Load__Piece *reply)
{
    struct pending next = {.ctx = ctx};

    (void)self, (void)request;
    (void)clock_gettime(CLOCK_MONOTONIC, &next.due);
    next.due.tv_nsec += (long)load_number("work_ms") * 1000000;
    next.due.tv_sec += next.due.tv_nsec / 1000000000;
    next.due.tv_nsec %= 1000000000;
    *reply = load_piece("reply");
    MUST(write(backend[1], &next, sizeof next) == sizeof next);
    return RPCRT_LATER;
}

/* -- streams with callbacks ------------------------------------------------ */

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct rpcrt_ctx *audience[LOAD_CALLS_MAX];
static unsigned n_missing; /* calls that a broadcast waits for */

static bool
has_news(void)
{
    bool has;

    pthread_mutex_lock(&lock);
    has = n_missing == 0;
    pthread_mutex_unlock(&lock);
    return has;
}

struct progress {
    unsigned n_left;
    bool is_idle; /* it has had room, and nothing left to send */
    bool has_waited;
};

/* An idle stream's room would stall the others until a timer frees it. */
static void
check_no_claim(struct rpcrt_ctx *ctx)
{
    pthread_mutex_lock(&ctx->session->lock);
    MUST(rpcrt__claim_find(&ctx->session->room, ctx->by_id.id, RPCRT__OUT) ==
         NULL);
    pthread_mutex_unlock(&ctx->session->lock);
}

/* A large reply that is promised room must hold it, or the streams that wait for their
 * readers could be granted that room too. Check only on an event loop, because a worker
 * could add a claim in between. */
static void
check_claim(struct rpcrt_ctx *ctx)
{
    const struct rpcrt__room *room = &ctx->session->room;

    pthread_mutex_lock(&ctx->session->lock);
    if (ctx->server->uses_event_loop && !ctx->released && room->n_claims > 0 &&
        ctx->stream->last_size > RPCRT__UNASKED_MAX) {
        RPCRT__EACH(struct rpcrt__claim, other, node,
                    &room->lines->others[KEEPS_OUT])
        {
            MUST(other->way != RPCRT__OUT ||
                 rpcrt__claim_find(room, ctx->by_id.id, RPCRT__OUT) != NULL);
        }
    }
    pthread_mutex_unlock(&ctx->session->lock);
}

/* As in the manual, the loop may ask for room and then have nothing to send. */
static void
on_feed(struct rpcrt_ctx *ctx, void *arg)
{
    enum rpcrt_code code = rpcrt_ctx_check(ctx);
    struct progress *progress = arg;

    if (progress->is_idle) {
        check_no_claim(ctx);
    }
    while (code == RPCRT_OK && !progress->is_idle &&
           rpcrt_ctx_writable(ctx) > 0 && has_news()) {
        progress->is_idle = progress->n_left == 0;
        if (progress->is_idle) {
            rpcrt_ctx_wake(ctx);
        } else {
            check_claim(ctx);
            code = send_piece(ctx);
            progress->n_left--;
        }
    }
    if ((code != RPCRT_OK && has_news()) ||
        (progress->n_left == 0 && load_is("handler", "feed"))) {
        rpcrt_ctx_finish(ctx, code);
    }
}

/* Send empty pieces, but a byte after each wait for room. */
static void
on_tick(struct rpcrt_ctx *ctx, void *arg)
{
    enum rpcrt_code code = rpcrt_ctx_check(ctx);
    struct progress *progress = arg;
    Load__Piece piece = load_piece("reply");

    if (code == RPCRT_OK && !rpcrt_ctx_timer_pending(ctx)) {
        piece.data.len = progress->has_waited;
        progress->has_waited = rpcrt_ctx_writable(ctx) == 0;
        if (!progress->has_waited) {
            code = load_feed_reply(ctx, &piece);
            rpcrt_ctx_wake_in(ctx, 2);
        }
    }
    if (code != RPCRT_OK) {
        rpcrt_ctx_finish(ctx, code);
    }
}

static enum rpcrt_code
feed(void *self, struct rpcrt_ctx *ctx, const Load__Piece *request)
{
    struct progress *progress = rpcrt_ctx_alloc(ctx, sizeof *progress);

    (void)self;
    MUST(progress != NULL);
    *progress = (struct progress){.n_left = load_number("pieces")};
    return rpcrt_ctx_on_event(ctx, request->data.len > 0 ? on_feed : on_tick,
                              progress);
}

static enum rpcrt_code
broadcast(void *self, struct rpcrt_ctx *ctx, const Load__Piece *request)
{
    const Load__Piece empty = LOAD__PIECE__INIT;

    MUST(load_broadcast_reply(ctx, &empty) == RPCRT_OK);
    MUST(feed(self, ctx, request) == RPCRT_LATER);
    pthread_mutex_lock(&lock);
    audience[--n_missing] = ctx;
    for (unsigned i = 0; n_missing == 0 && i < load_number("calls"); i++) {
        rpcrt_ctx_wake(audience[i]);
    }
    pthread_mutex_unlock(&lock);
    return RPCRT_LATER;
}

/* -- the server ------------------------------------------------------------ */

void
load_run_server(int fd)
{
    static const struct load_service service = {.block = block,
                                                .quick = block,
                                                .later = later,
                                                .download = download,
                                                .feed = feed,
                                                .broadcast = broadcast,
                                                .chat = chat};
    const struct rpcrt_server_options options = {
        .session_bytes_max = load_number("limit"),
        .loan_bytes_max = load_is("loans", "True") ? 0 : RPCRT_NO_LOANS,
        .workers_max = load_number("workers")};
    const struct rpcrt_http_options http = {.gzip_size_min = UINT32_MAX,
                                            .streams_max = LOAD_CALLS_MAX};
    const char *address =
        load_is("scheme", "tcp") ? "tcp://127.0.0.1:0" : "http://127.0.0.1:0";
    struct pollfd fds[] = {{fd, POLLIN, 0}, {-1, POLLIN, 0}};
    struct rpcrt_server *server;
    pthread_t thread;
    int port;

    n_missing = load_is("handler", "broadcast") ? load_number("calls") : 0;
    MUST(pipe(backend) == 0);
    MUST(pthread_create(&thread, NULL, run_backend, NULL) == 0);
    MUST(rpcrt_server_new(&options, &server) == RPCRT_OK);
    MUST(options.workers_max > 0 ||
         rpcrt_server_fd(server, &fds[1].fd) == RPCRT_OK);
    MUST(load_serve(server, &service, NULL) == RPCRT_OK);
    MUST(rpcrt_http_enable(server, &http) == RPCRT_OK);
    MUST(rpcrt_server_listen(server, address, NULL) == RPCRT_OK);
    port = atoi(strrchr(rpcrt_server_address(server, 0), ':') + 1);
    MUST(write(fd, &port, sizeof port) == sizeof port);
    while (poll(fds, 2, -1) > 0 && fds[0].revents == 0) {
        rpcrt_server_dispatch(server);
    }
    rpcrt_server_free(server);
    (void)close(backend[1]);
    MUST(pthread_join(thread, NULL) == 0);
}
