#include "rpcrt/http/ground.h"
#include "support/port.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* What bed_serve() has no argument for. */
static const struct ground_options *opening;

static void
enable(struct rpcrt_server *server)
{
    cr_assert_eq(rpcrt_http_enable(server, &opening->http), RPCRT_OK, "%s",
                 rpcrt_last_error());
    if (opening->before != NULL) {
        opening->before(server);
    }
}

void
ground_open(struct ground *ground, const struct ground_options *options)
{
    static const struct ground_options none;

    memset(ground, 0, sizeof *ground);
    opening = options != NULL ? options : &none;
    bed_before_listening = enable;
    ground->server = bed_serve(&ground->probe, port_keep("http://127.0.0.1:0"),
                               NULL, &opening->server);
    ground->address = rpcrt_server_address(ground->server, 0);
    ground->port = (uint16_t)atoi(strrchr(ground->address, ':') + 1);
}

void
ground_close(struct ground *ground)
{
    rpcrt_server_free(ground->server);
}

struct rpcrt_channel *
ground_channel(const struct ground *ground, const char *scheme,
               const struct rpcrt_channel_options *options)
{
    char address[64];

    (void)snprintf(address, sizeof address, "%s://127.0.0.1:%u", scheme,
                   ground->port);
    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
    return bed_channel(address, options);
}

void
ground_check(const struct ground *ground)
{
    struct answer answer;

    VISITOR(visitor, ground);
    visitor_call(&visitor, "Echo", "{\"payload\": \"Z29vZA==\"}");
    visitor_expect(&visitor, 200, &answer);
    cr_assert_str_eq(answer.body, "{\"payload\":\"Z29vZA==\"}");
}

static void *
drain(void *server)
{
    (void)rpcrt_server_drain(server, BED_TIMEOUT_MS);
    return NULL;
}

pthread_t
ground_drain(const struct ground *ground)
{
    pthread_t thread;

    cr_assert_eq(pthread_create(&thread, NULL, drain, ground->server), 0);
    return thread;
}
