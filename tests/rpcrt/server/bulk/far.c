/*
 * Crowds behind a link that can go down: see depot.h.
 */
#include "rpcrt/server/bulk/depot.h"

#include "rpcproxy/proxy.h"

#include <stdio.h>
#include <string.h>

void
set_link(const struct far_crowd *far, bool is_down)
{
    const struct proxy_plan plan = {.faults[PROXY_DOWN].blackhole = is_down};
    struct proxy_error error;

    cr_assert_eq(proxy_set_plan(far->proxy, &plan, &error), RPCRT_OK);
}

struct rpcrt_channel *
dial_far(const struct depot *depot, struct far_crowd *far)
{
    char target[RPCRT_ADDRESS_SIZE];
    const struct proxy_options options = {.listen = "tcp://127.0.0.1:0",
                                          .target = target};
    struct proxy_error error;

    (void)snprintf(target, sizeof target, "tcp%s",
                   strstr(rpcrt_server_address(depot->server, 0), "://"));
    cr_assert_eq(proxy_start(&options, &error, &far->proxy), RPCRT_OK);
    return depot_dial(depot, proxy_address(far->proxy));
}

unsigned
deliver_replies(struct far_crowd *far)
{
    unsigned n_failed;

    set_link(far, false);
    n_failed = crowd_finish(&far->crowd);
    rpcrt_channel_free(far->crowd.channel);
    proxy_stop(far->proxy);
    return n_failed;
}

void
queue_up(const struct depot *depot, struct crowd *crowd)
{
    unsigned n_calls = depot_stats(depot).calls_running;

    crowd_start(crowd);
    AWAIT(depot_stats(depot).calls_running == n_calls + crowd->n_peers);
}
