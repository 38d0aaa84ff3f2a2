/*
 * See notary.h.
 */
#include "support/notary/notary.h"
#include "support/notary.server.h"

#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <rpcrt/http.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#define DESCRIPTORS_MAX 1024

#define OFFSETS 65536u

static uint8_t noise[NOTARY_PIECE_MAX + OFFSETS];

struct notary_record *
notary_map(const char *folder)
{
    const size_t size = sizeof(struct notary_record);
    void *record = MAP_FAILED;
    char path[PATH_MAX];
    int fd;

    (void)snprintf(path, sizeof path, "%s/record", folder);
    fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0) {
        return NULL;
    }
    if (ftruncate(fd, (off_t)size) == 0) {
        record = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    }
    (void)close(fd);
    return record == MAP_FAILED ? NULL : record;
}

static void
fill_noise(void)
{
    uint32_t state = 1;

    for (size_t i = 0; i < sizeof noise; i++) {
        state = state * 1664525u + 1013904223u;
        noise[i] = (uint8_t)(state >> 24);
    }
}

ProtobufCBinaryData
notary_piece(uint32_t i, size_t size)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    (void)pthread_once(&once, fill_noise);
    return (ProtobufCBinaryData){size, &noise[i % OFFSETS]};
}

bool
notary_is_piece(ProtobufCBinaryData data, uint32_t i, size_t size)
{
    return data.len == size &&
           memcmp(data.data, notary_piece(i, size).data, size) == 0;
}

/* -- actions --------------------------------------------------------------- */

/* Wait at a gate, and leave it open for the next handler. */
static void
pass(sem_t *gate)
{
    while (sem_wait(gate) != 0) {
    }
    (void)sem_post(gate);
}

/* Shut down this process's accepted sockets: those with a peer and a name of their own. */
static void
disconnect(void)
{
    for (int fd = STDERR_FILENO + 1; fd < DESCRIPTORS_MAX; fd++) {
        struct sockaddr_storage name;
        socklen_t peer_size = sizeof name, own_size = sizeof name;

        if (getpeername(fd, (struct sockaddr *)&name, &peer_size) == 0 &&
            getsockname(fd, (struct sockaddr *)&name, &own_size) == 0 &&
            own_size > sizeof name.ss_family) {
            (void)shutdown(fd, SHUT_RDWR);
        }
    }
}

static enum rpcrt_code
await_loss(struct notary_record *record, struct rpcrt_ctx *ctx)
{
    enum rpcrt_code code = RPCRT_OK;

    while (code == RPCRT_OK) {
        code = rpcrt_ctx_wait_ms(ctx, NULL, NULL, &(int){INT_MAX});
    }
    record->n_lost++;
    return code;
}

static enum rpcrt_code
run(struct notary_record *record, struct rpcrt_ctx *ctx,
    const Notary__Task *task)
{
    if (record->n_runs[task->id % NOTARY_TASKS_MAX]++ > 0) {
        return RPCRT_OK;
    }
    if (task->action == NOTARY__ACTION__HOLD) {
        record->holder = getpid();
        record->n_held++;
        pass(&record->gate);
    } else if (task->action == NOTARY__ACTION__STAND_BY) {
        pass(&record->side_gate);
    } else if (task->action == NOTARY__ACTION__DISCONNECT) {
        disconnect();
    } else if (task->action == NOTARY__ACTION__AWAIT_LOSS) {
        return await_loss(record, ctx);
    } else if (task->action == NOTARY__ACTION__FAIL) {
        return rpcrt_ctx_fail(ctx, RPCRT_DATA_LOSS, "the task says so");
    }
    return RPCRT_OK;
}

/* -- handlers -------------------------------------------------------------- */

static enum rpcrt_code
unary(void *self, struct rpcrt_ctx *ctx, const Notary__Task *task,
      Notary__Receipt *receipt)
{
    struct notary_record *record = self;

    if (record->watched == getpid()) {
        record->n_watched++;
    }
    if (task->piece_size > 0 && task->piece_size <= NOTARY_PIECE_MAX) {
        receipt->piece = notary_piece(0, task->piece_size);
    }
    receipt->id = task->id;
    receipt->time_left_ms = rpcrt_ctx_time_left_ms(ctx);
    return run(self, ctx, task);
}

static enum rpcrt_code
download(void *self, struct rpcrt_ctx *ctx, const Notary__Task *task)
{
    struct notary_record *record = self;
    Google__Api__HttpBody body = GOOGLE__API__HTTP_BODY__INIT;
    enum rpcrt_code code =
        task->piece_size <= NOTARY_PIECE_MAX ? RPCRT_OK : RPCRT_OUT_OF_RANGE;

    for (uint32_t i = 0; code == RPCRT_OK && i < task->n_pieces; i++) {
        body.data = notary_piece(i, task->piece_size);
        code = notary_download_reply(ctx, &body);
        record->n_sent++;
    }
    return code == RPCRT_OK ? run(record, ctx, task) : code;
}

static enum rpcrt_code
upload(void *self, struct rpcrt_ctx *ctx, Notary__Receipt *receipt)
{
    const Notary__Task *task;
    enum rpcrt_code code = notary_upload_receive(ctx, &task);
    size_t size;

    if (code != RPCRT_OK || task == NULL ||
        task->piece_size > NOTARY_PIECE_MAX) {
        return code;
    }
    size = task->piece_size;
    code = run(self, ctx, task);
    while (code == RPCRT_OK &&
           (code = notary_upload_receive(ctx, &task)) == RPCRT_OK &&
           task != NULL) {
        if (!notary_is_piece(task->piece, receipt->count++, size)) {
            return rpcrt_ctx_fail(ctx, RPCRT_DATA_LOSS, "a piece is wrong");
        }
    }
    return code;
}

static enum rpcrt_code
store(void *self, struct rpcrt_ctx *ctx, Notary__Receipt *receipt)
{
    const Google__Api__HttpBody *body;
    enum rpcrt_code code;

    (void)self;
    while ((code = notary_store_receive(ctx, &body)) == RPCRT_OK &&
           body != NULL) {
        receipt->count += (uint32_t)body->data.len;
    }
    return code;
}

static enum rpcrt_code
reflect(void *self, struct rpcrt_ctx *ctx, const Notary__Wish *wish,
        Notary__Wish *reply)
{
    const char *value = rpcrt_ctx_metadata(ctx, wish->metadata, NULL);
    enum rpcrt_code code = RPCRT_OK;

    (void)self;
    reply->name = wish->name;
    reply->metadata = rpcrt_ctx_format(ctx, "%s", value != NULL ? value : "");
    if (reply->metadata == NULL) {
        return rpcrt_ctx_no_memory(ctx);
    }
    if (wish->header_size > 0) {
        const char *large =
            rpcrt_ctx_format(ctx, "%0*d", (int)wish->header_size, 0);

        code = large == NULL ? rpcrt_ctx_no_memory(ctx)
                             : rpcrt_ctx_set_header(ctx, "large", large,
                                                    wish->header_size);
    }
    if (wish->n_violations > 0) {
        code = rpcrt_ctx_fail(ctx, RPCRT_INVALID_ARGUMENT, "the wish says so");
    }
    for (uint32_t i = 0; i < wish->n_violations; i++) {
        rpcrt_ctx_add_violation(ctx, "name", "%0150u", i);
    }
    return code;
}

static enum rpcrt_code
echo(void *self, struct rpcrt_ctx *ctx)
{
    const Google__Api__HttpBody *body;
    enum rpcrt_code code = RPCRT_OK;

    (void)self;
    while (code == RPCRT_OK &&
           (code = notary_echo_receive(ctx, &body)) == RPCRT_OK &&
           body != NULL) {
        code = notary_echo_reply(ctx, body);
    }
    return code;
}

/* -- the server ------------------------------------------------------------ */

static void
on_drain(void *arg)
{
    struct notary_record *record = arg;

    while (record->drain_delay_ms > 0 && sem_wait(&record->drain_gate) != 0) {
    }
    record->n_draining++;
}

struct rpcrt_server *
notary_listen(struct notary_record *record, const char *address,
              const struct rpcrt_tls *tls)
{
    static const struct notary_service service = {.unmarked = unary,
                                                  .once = unary,
                                                  .idempotent = unary,
                                                  .download = download,
                                                  .upload = upload,
                                                  .store = store,
                                                  .reflect = reflect,
                                                  .echo = echo};
    /* Turn gzip off, because compressing noise would take most of the tests' time. */
    static const struct rpcrt_http_options http = {
        .routes = true, .routes_uploads = true, .gzip_size_min = UINT32_MAX};
    const struct rpcrt_server_options options = {.drain_delay_ms =
                                                     record->drain_delay_ms};
    struct rpcrt_server *server = NULL;

    if (rpcrt_server_new(&options, &server) != RPCRT_OK ||
        notary_serve(server, &service, record) != RPCRT_OK ||
        rpcrt_server_on_goaway(server, on_drain, record) != RPCRT_OK ||
        rpcrt_http_enable(server, &http) != RPCRT_OK ||
        rpcrt_server_listen(server, address, tls) != RPCRT_OK) {
        (void)fprintf(stderr, "notary: %s\n", rpcrt_last_error());
        rpcrt_server_free(server);
        return NULL;
    }
    return server;
}
