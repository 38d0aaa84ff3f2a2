/*
 * A service config shuffles the list, and settings without effect cause a warning.
 */
#include "rpcrt/client/balance/fleet.h"

#include <criterion/redirect.h>
#include <stdio.h>

#define IGNORED(names)                                                         \
    "rpcrt: service config: ignored as unsupported: " names                    \
    " (man rpcrt_retry)\n"

static bool
new_client_picks(struct fleet *fleet, unsigned ship)
{
    static const struct rpcrt_channel_options options = {
        .service_config = "{\"loadBalancingConfig\": [{\"pick_first\": "
                          "{\"shuffleAddressList\": true}}]}"};

    FLEET(client, 0, NULL);
    fleet_dial(&client, fleet->list, &options);
    cr_assert_eq(fleet_count(&client, 1), 1u);
    return fleet_calls(fleet, ship) > 0;
}

Test(balance_config, shuffling_spreads_clients, .timeout = 60)
{
    FLEET(fleet, 3, NULL);
    for (unsigned i = 0; i < 3; i++) {
        AWAIT(new_client_picks(&fleet, i));
    }
}

Test(balance_config, ignored_members_are_named_once, .init = cr_redirect_stderr)
{
    static const char *const configs[] = {
        "{\"loadBalancingConfig\": [{\"round_robin\": {}}, {\"grpclb\": {}}]}",
        ("{\"loadBalancingConfig\": [{\"ring_hash\": {}}, {\"least_request\": "
         "{\"choiceCount\": 3}}]}"),
        ("{\"loadBalancingPolicy\": \"a\\nb\"}")};

    for (unsigned i = 0; i < 8; i++) {
        struct rpcrt_channel_options options = {.service_config =
                                                    configs[i % 3]};

        rpcrt_channel_free(bed_channel("inproc://unused", &options));
    }
    (void)fflush(stderr);
    cr_assert_stderr_eq_str(IGNORED("\"ring_hash\" \"choiceCount\"")
                                IGNORED("\"a?b\""));
}

static void
hedge(unsigned n_servers, enum rpcrt_balancing balancing)
{
    static const struct rpcrt_retry_policy policy = {.attempts_max = 2,
                                                     .hedging_ms = 1000};
    struct rpcrt_channel_options options = {.balancing = balancing};
    struct rpcrt_method method = probe_rpc.methods[PROBE_METHOD_COUNT];
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const ProtobufCMessage *reply;

    method.flags = RPCRT_METHOD_IDEMPOTENT;
    method.retry = &policy;
    FLEET(fleet, n_servers, NULL);
    fleet_dial(&fleet, fleet.list, &options);
    expect_ok(fleet.call,
              rpcrt_call_unary(fleet.call, &method, &request.base, &reply));
}

Test(balance_config, hedging_under_pick_first_warns_once,
     .init = cr_redirect_stderr, .timeout = 60)
{
    hedge(1, RPCRT_PICK_FIRST);
    hedge(2, RPCRT_ROUND_ROBIN);
    (void)fputs("none so far\n", stderr);
    hedge(2, RPCRT_PICK_FIRST);
    hedge(2, RPCRT_PICK_FIRST);
    (void)fflush(stderr);
    cr_assert_stderr_eq_str(
        "none so far\nrpcrt: hedging reaches only one of several servers under "
        "pick-first: set the channel's balancing to round robin\n");
}
