/*
 * A server with the memory limits of running.md, and its load, for memory.sh:
 *
 *   memory              serve, and print a native and a gRPC address
 *   memory ADDRESS...   call them from many connections
 */
#include "shapes.client.h"
#include "shapes.server.h"
#include <rpcrt/http.h>
#include <rpcrt/rpcrt.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { CHANNELS = 30, CALLS = 240, TIMEOUT_MS = 300000 };
/* A row has 120 fields. So FITTING rows take 17 MiB unpacked, and TOO_MANY over 100. */
enum { FITTING = 15000, TOO_MANY = 100000 };
enum { SLACK_SIZE = 1 << 20, REPLY_SIZE = 4000000 };

/* The page defines this. */
void limit_memory(struct rpcrt_server_options *options,
                  struct rpcrt_http_options *http);

static struct rpcrt_server_options options;
static atomic_uint n_filled;
static uint8_t zeros[REPLY_SIZE];

/* Do a handler's worst: fill the call's memory unless the request has, hold it, and send a large reply. */
static enum rpcrt_code
echo(void *self, struct rpcrt_ctx *ctx, const Shapes__Box *request,
     Shapes__Box *reply)
{
    (void)self;
    if (request->n_sparse == 0) {
        size_t size = options.arena_size_max - SLACK_SIZE - REPLY_SIZE;
        void *own = rpcrt_ctx_alloc(ctx, size);

        if (own == NULL) {
            return rpcrt_ctx_no_memory(ctx);
        }
        memset(own, 1, size);
    }
    /* Let the first handlers overlap, however busy the machine is. */
    n_filled++;
    do {
        (void)usleep(20000);
    } while (n_filled < options.workers_max &&
             rpcrt_ctx_check(ctx) == RPCRT_OK);
    reply->blob = (ProtobufCBinaryData){sizeof zeros, zeros};
    return RPCRT_OK;
}

static void
photo(void *arg, struct rpcrt_http_request *request)
{
    (void)arg;
    rpcrt_http_answer(request, 200, "image/jpeg", zeros, sizeof zeros);
}

static int
serve(void)
{
    static const struct shapes_boxes_service service = {.echo = echo};
    struct rpcrt_http_options http = {0};
    struct rpcrt_server *server;

    limit_memory(&options, &http);
    if (rpcrt_server_new(&options, &server) != RPCRT_OK ||
        shapes_boxes_serve(server, &service, NULL) != RPCRT_OK ||
        rpcrt_http_enable(server, &http) != RPCRT_OK ||
        rpcrt_http_add_page(server, "/photo", RPCRT_HTTP_PUBLIC, photo, NULL) !=
            RPCRT_OK ||
        rpcrt_server_listen(server, "tcp://127.0.0.1:0", NULL) != RPCRT_OK ||
        rpcrt_server_listen(server, "http://127.0.0.1:0", NULL) != RPCRT_OK) {
        (void)fprintf(stderr, "memory: %s\n", rpcrt_last_error());
        return 1;
    }
    printf("%s grpc%s\n", rpcrt_server_address(server, 0),
           strchr(rpcrt_server_address(server, 1), ':'));
    (void)fflush(stdout);
    return rpcrt_server_run(server) != RPCRT_OK;
}

/* Start all calls at once. Every other one has `n_rows` rows, and the rest `n_other_rows`.
 * Returns how many have succeeded, or -1 if one has failed for another cause than memory. */
static int
call_all(struct rpcrt_call **calls, size_t n_rows, size_t n_other_rows)
{
    static Shapes__Sparse row = SHAPES__SPARSE__INIT;
    static Shapes__Sparse *rows[TOO_MANY];
    Shapes__Box request = SHAPES__BOX__INIT;
    int n_served = 0;

    row.f1 = 123456789;
    for (size_t i = 0; i < TOO_MANY; i++) {
        rows[i] = &row;
    }
    request.sparse = rows;
    for (size_t i = 0; i < CALLS; i++) {
        request.n_sparse = i % 2 == 0 ? n_rows : n_other_rows;
        shapes_boxes_echo_start(calls[i], &request, NULL, NULL);
    }
    for (size_t i = 0; i < CALLS; i++) {
        enum rpcrt_code code = shapes_boxes_echo_take(calls[i], NULL);

        if (code != RPCRT_OK && code != RPCRT_RESOURCE_EXHAUSTED) {
            (void)fprintf(stderr, "memory: %s\n", rpcrt_call_message(calls[i]));
            return -1;
        }
        n_served += code == RPCRT_OK;
    }
    printf("%zu and %zu rows: %d of %d calls served\n", n_rows, n_other_rows,
           n_served, CALLS);
    return n_served;
}

static int
load(char **addresses, int n_addresses)
{
    static struct rpcrt_channel *channels[CHANNELS];
    static struct rpcrt_call *calls[CALLS];
    bool ok = true;

    for (int i = 0; ok && i < CALLS; i++) {
        struct rpcrt_channel **channel = &channels[i / (CALLS / CHANNELS)];
        const char *address = addresses[(channel - channels) % n_addresses];

        ok = (*channel != NULL ||
              rpcrt_channel_new(address, NULL, channel) == RPCRT_OK) &&
             rpcrt_call_new(*channel, TIMEOUT_MS, &calls[i]) == RPCRT_OK;
    }
    ok = ok && call_all(calls, 0, 0) > 0 &&
         call_all(calls, FITTING, FITTING) > 0 &&
         call_all(calls, TOO_MANY, 0) >= 0;
    return !ok;
}

int
main(int argc, char **argv)
{
    return argc > 1 ? load(argv + 1, argc - 1) : serve();
}
