/*
 * A peer for ../released/peers.sh, which compiles it against today's library
 * and, with -DRELEASED, against one whose keys have a single value.
 *   peer                       prints its two addresses, and returns each call's
 *                              metadata until its input ends
 *   peer ADDRESS KEY VALUE...  makes a call, and prints the headers and trailers
 */
#include <rpcrt/health.h>
#include <rpcrt/http.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TIMEOUT_MS 120000u

static void
must(enum rpcrt_code code)
{
    if (code != RPCRT_OK) {
        (void)fprintf(stderr, "peer: %s\n", rpcrt_last_error());
        _Exit(1);
    }
}

#ifdef RELEASED

#define OPTIONS 0
#define rpcrt_call_add_metadata rpcrt_call_set_metadata
#define rpcrt_call_header_at(call, key, i, size)                               \
    ((i) == 0 ? rpcrt_call_header(call, key, size) : NULL)
#define rpcrt_call_trailer_at(call, key, i, size)                              \
    ((i) == 0 ? rpcrt_call_trailer(call, key, size) : NULL)

/* Return every key, known or not, as a proxy would. */
static void
echo_key(void *ctx, const char *key, const char *value, size_t size)
{
    must(rpcrt_ctx_set_header(ctx, key, value, size));
    must(rpcrt_ctx_set_trailer(ctx, key, value, size));
}

#else

#define OPTIONS .metadata_size_max = RPCRT_METADATA_BYTES_LARGE

/* Return a key's values, and one more. */
static void
echo_key(void *ctx, const char *key, const char *value, size_t size)
{
    for (size_t i = 0;
         (value = rpcrt_ctx_metadata_at(ctx, key, i, &size)) != NULL; i++) {
        must(rpcrt_ctx_add_header(ctx, key, value, size));
        must(rpcrt_ctx_add_trailer(ctx, key, value, size));
    }
    must(rpcrt_ctx_add_header(ctx, key, "more", 4));
    must(rpcrt_ctx_add_trailer(ctx, key, "more", 4));
}

#endif

static enum rpcrt_code
echo(void *arg, struct rpcrt_ctx *ctx)
{
    (void)arg;
    rpcrt_ctx_each_metadata(ctx, echo_key, ctx);
    return RPCRT_OK;
}

static int
serve(void)
{
    const struct rpcrt_server_interceptor interceptor = {.begin = echo};
    const struct rpcrt_http_options options = {OPTIONS};
    struct rpcrt_server *server;
    struct rpcrt_health *health;

    must(rpcrt_server_new(NULL, &server));
    must(rpcrt_server_add_interceptor(server, &interceptor));
    must(rpcrt_health_new(&health));
    must(rpcrt_health_serve(server, health));
    must(rpcrt_http_enable(server, &options));
    must(rpcrt_server_listen(server, "tcp://127.0.0.1:0", NULL));
    must(rpcrt_server_listen(server, "http://127.0.0.1:0", NULL));
    (void)printf("%s %s\n", rpcrt_server_address(server, 0),
                 rpcrt_server_address(server, 1));
    (void)fflush(stdout);
    (void)getchar();
    rpcrt_server_free(server);
    rpcrt_health_free(health);
    return 0;
}

static int
call_with(const char *address, const char *key, char **values)
{
    const struct rpcrt_channel_options options = {OPTIONS};
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;
    enum rpcrt_health_status status;
    const char *value;

    must(rpcrt_http_enable_clients());
    must(rpcrt_channel_new(address, &options, &channel));
    must(rpcrt_call_new(channel, TIMEOUT_MS, &call));
    for (; *values != NULL; values++) {
        must(rpcrt_call_add_metadata(call, key, *values, strlen(*values)));
    }
    if (rpcrt_health_check(call, "", &status) != RPCRT_OK) {
        (void)puts(rpcrt_call_message(call));
    }
    for (size_t i = 0;
         (value = rpcrt_call_header_at(call, key, i, NULL)) != NULL; i++) {
        (void)puts(value);
    }
    for (size_t i = 0;
         (value = rpcrt_call_trailer_at(call, key, i, NULL)) != NULL; i++) {
        (void)puts(value);
    }
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
    return 0;
}

int
main(int argc, char **argv)
{
    return argc < 3 ? serve() : call_with(argv[1], argv[2], argv + 3);
}
