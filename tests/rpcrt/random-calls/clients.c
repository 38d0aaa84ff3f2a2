#include "rpcrt/random-calls/clients.h"

#include <pthread.h>
#include <rpcrt/http.h>

static const char *const service_configs[N_POLICIES] = {
    [RETRIES] = "{\"methodConfig\":[{"
                "\"name\":[{\"service\":\"planned.Planned\"}],"
                "\"retryPolicy\":{\"maxAttempts\":5,\"backoffMultiplier\":2,"
                "\"initialBackoff\":\"0.001s\",\"maxBackoff\":\"0.01s\","
                "\"retryableStatusCodes\":[\"ABORTED\",\"UNAVAILABLE\"]}}]}",
    [HEDGES] =
        "{\"methodConfig\":[{\"name\":["
        "{\"service\":\"planned.Planned\",\"method\":\"Idempotent\"}],"
        "\"hedgingPolicy\":{\"maxAttempts\":4,\"hedgingDelay\":\"0.002s\","
        "\"nonFatalStatusCodes\":[\"ABORTED\",\"UNAVAILABLE\"]}}]}"};

static enum rpcrt_code
count_begin(void *arg, struct rpcrt_call *call, const char *method)
{
    (void)arg;
    (void)call;
    (void)method;
    ADD(history.n_intercepted, 1);
    return RPCRT_OK;
}

static void
count_end(void *arg, struct rpcrt_call *call, const char *method)
{
    (void)arg;
    (void)call;
    (void)method;
    ADD(history.n_intercepted, -1);
}

struct rpcrt_channel *
client_new_channel(const struct client *client)
{
    static const struct rpcrt_client_interceptor counter = {
        .begin = count_begin, .end = count_end};
    const struct rpcrt_channel_options options = {
        .message_size_max = MESSAGE_SIZE_MAX,
        .stream_window = setup.stream_window,
        .service_config = service_configs[setup.policy],
        .balancing = RPCRT_ROUND_ROBIN,
        .backoff_ms_min = 5,
        .backoff_ms_max = 50,
        .tls = client->tls};
    struct rpcrt_channel *channel;

    REQUIRE_OK(rpcrt_channel_new(client->addresses, &options, &channel));
    if (setup.intercepts) {
        REQUIRE_OK(rpcrt_channel_add_interceptor(channel, &counter));
    }
    if (setup.gzip_requests) {
        REQUIRE_OK(rpcrt_http_compress_requests(channel));
    }
    return channel;
}

void
clients_run(const char *addresses, const struct rpcrt_tls *tls)
{
    static void *(*const styles[])(void *) = {
        client_run_blocking, client_run_callbacks, client_run_queue,
        client_run_queue};
    struct client common = {.addresses = addresses, .tls = tls};
    struct client clients[CLIENTS_MAX];
    pthread_t threads[CLIENTS_MAX];

    common.channel = client_new_channel(&common);
    for (unsigned i = 0; i < setup.n_clients; i++) {
        struct client *client = &clients[i];
        unsigned style;

        *client = common;
        client->random = plan_random(FOR_CLIENT, i);
        style = draw(&client->random, sizeof styles / sizeof *styles);
        REQUIRE(pthread_create(&threads[i], NULL, styles[style], client) == 0);
    }
    for (unsigned i = 0; i < setup.n_clients; i++) {
        (void)pthread_join(threads[i], NULL);
    }
    rpcrt_channel_free(common.channel);
}
