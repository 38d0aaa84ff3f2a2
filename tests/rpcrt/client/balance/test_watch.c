/*
 * A channel with "healthCheckConfig" follows its servers' health service.
 */
#include "rpcrt/client/balance/fleet.h"

#include "grpc/health/v1/health.server.h"
#include "rpcrt/client/balance/names.h"
#include "support/faulty_alloc.h"
#include "support/port.h"
#include <criterion/redirect.h>
#include <rpcrt/auth.h>
#include <rpcrt/http.h>

TestSuite(watch, .timeout = 60);

static const char *const addresses[] = {"tcp://127.0.0.1:0",
                                        "http://127.0.0.1:0"};

static const struct rpcrt_channel_options checked = {
    .balancing = RPCRT_ROUND_ROBIN,
    .backoff_ms_min = 5,
    .backoff_ms_max = 20,
    .resolve_ms = 5,
    .service_config = "{\"healthCheckConfig\": {\"serviceName\": \"shop\"}}"};

static void
set_serving(struct ship *ship, bool serving)
{
    cr_assert_eq(rpcrt_health_set(ship->health, "shop",
                                  serving ? RPCRT_HEALTH_SERVING
                                          : RPCRT_HEALTH_NOT_SERVING),
                 RPCRT_OK);
}

static void
with_http(struct ship *ship)
{
    cr_assert_eq(rpcrt_http_enable(ship->server, NULL), RPCRT_OK);
    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
}

static void
serve_health(struct ship *ship)
{
    cr_assert_eq(rpcrt_health_new(&ship->health), RPCRT_OK);
    cr_assert_eq(rpcrt_health_serve(ship->server, ship->health), RPCRT_OK);
    set_serving(ship, true);
}

static void
with_health(struct ship *ship)
{
    with_http(ship);
    serve_health(ship);
}

/* A Watch that ends with `script`, or stays silent if that is RPCRT_LATER. For OK,
 * it reports SERVING, and ignores a shutdown. */
static atomic_int script;
static atomic_uint n_watches, n_cancelled;

static enum rpcrt_code
scripted_watch(void *self, struct rpcrt_ctx *ctx,
               const Grpc__Health__V1__HealthCheckRequest *request)
{
    Grpc__Health__V1__HealthCheckResponse reply =
        GRPC__HEALTH__V1__HEALTH_CHECK_RESPONSE__INIT;
    enum rpcrt_code code = (enum rpcrt_code)atomic_load(&script);

    (void)self;
    (void)request;
    atomic_fetch_add(&n_watches, 1);
    reply.status =
        GRPC__HEALTH__V1__HEALTH_CHECK_RESPONSE__SERVING_STATUS__SERVING;
    if (code == RPCRT_OK) {
        code = grpc_health_v1_health_watch_reply(ctx, &reply);
    }
    if (code != RPCRT_OK && code != RPCRT_LATER) {
        return code;
    }
    while (!rpcrt_ctx_cancelled(ctx)) {
        bed_sleep_ms(1);
    }
    atomic_fetch_add(&n_cancelled, 1);
    return RPCRT_CANCELLED;
}

static void
with_script(struct ship *ship)
{
    static const struct grpc_health_v1_health_service service = {
        .watch = scripted_watch};

    with_http(ship);
    cr_assert_eq(grpc_health_v1_health_serve(ship->server, &service, NULL),
                 RPCRT_OK);
}

static void
add_address(struct fleet *fleet, const char *address)
{
    size_t used = strlen(fleet->list);

    (void)snprintf(fleet->list + used, sizeof fleet->list - used, "%s%s",
                   used == 0 ? "" : ",", address);
}

static struct ship *
add_ship(struct fleet *fleet, unsigned http, void (*equip)(struct ship *ship))
{
    struct ship *ship = &fleet->ships[fleet->n];
    const char *address = port_keep(addresses[http]);

    (void)snprintf(ship->address, sizeof ship->address, "%s", address);
    fleet->equip = equip;
    fleet_raise(fleet, fleet->n++);
    add_address(fleet, address);
    return ship;
}

static bool
is_unhealthy(struct fleet *fleet, unsigned ship)
{
    return fleet_stats(fleet, fleet->ships[ship].address).unhealthy;
}

/* Make ten calls, which must succeed. Returns how many of them a server got. */
static unsigned
share_of(struct fleet *fleet, unsigned ship)
{
    (void)fleet_calls(fleet, ship);
    cr_assert_eq(fleet_count(fleet, 10), 10u, "%s",
                 rpcrt_call_message(fleet->call));
    return fleet_calls(fleet, ship);
}

Test(watch, calls_follow_the_status_with_every_balancing)
{
    struct rpcrt_channel_options options = checked;

    for (unsigned i = 0; i < 6; i++) {
        int64_t began_ms = now_ms();

        FLEET(fleet, 0, NULL);
        set_serving(add_ship(&fleet, i % 2, with_health), false);
        (void)add_ship(&fleet, i % 2, with_health);
        options.balancing = (enum rpcrt_balancing)(i / 2);
        fleet_dial(&fleet, fleet.list, &options);
        /* Even the first call waits for the statuses, but only for a second. */
        cr_assert(share_of(&fleet, 0) == 0 || now_ms() - began_ms >= 1000);
        AWAIT(is_unhealthy(&fleet, 0) && share_of(&fleet, 1) == 10);
        set_serving(&fleet.ships[0], true);
        set_serving(&fleet.ships[1], false);
        AWAIT(!is_unhealthy(&fleet, 0) && is_unhealthy(&fleet, 1));
        cr_assert_eq(share_of(&fleet, 0), 10u);
        cr_assert_eq(
            fleet_stats(&fleet, fleet.ships[0].address).calls_in_flight, 0u);
    }
}

Test(watch, all_servers_are_used_if_none_is_healthy)
{
    struct rpcrt_channel_options options = checked;

    SILENCE(silence);
    FLEET(fleet, 0, NULL);
    atomic_store(&script, RPCRT_LATER);
    set_serving(add_ship(&fleet, 0, with_health), false);
    (void)add_ship(&fleet, 1, with_script);
    add_address(&fleet, silence.address);
    options.connect_timeout_ms = 2 * BED_TIMEOUT_MS;
    fleet_dial(&fleet, fleet.list, &options);
    AWAIT(share_of(&fleet, 0) == 5);
    AWAIT(is_unhealthy(&fleet, 0) && is_unhealthy(&fleet, 1));
}

Test(watch, a_server_without_the_service_is_healthy)
{
    for (unsigned http = 0; http < 2; http++) {
        FLEET(fleet, 0, NULL);
        set_serving(add_ship(&fleet, http, with_health), false);
        (void)add_ship(&fleet, http, with_http);
        fleet_dial(&fleet, fleet.list, &checked);
        AWAIT(share_of(&fleet, 1) == 10 && is_unhealthy(&fleet, 0));
    }
}

Test(watch, a_failed_watch_is_repeated)
{
    for (unsigned http = 0; http < 2; http++) {
        FLEET(fleet, 0, NULL);
        atomic_store(&script, RPCRT_INTERNAL);
        atomic_store(&n_watches, 0);
        (void)add_ship(&fleet, http, with_script);
        (void)add_ship(&fleet, http, with_health);
        fleet_dial(&fleet, fleet.list, &checked);
        AWAIT(share_of(&fleet, 0) == 0 && atomic_load(&n_watches) >= 3);
        atomic_store(&script, RPCRT_OK);
        AWAIT(share_of(&fleet, 0) == 5);
    }
}

Test(watch, goaway_cancels_it_while_other_calls_go_on)
{
    static const struct rpcrt_server_options ageing = {
        .connection_age_ms = 200, .connection_age_grace_ms = 600000};

    for (unsigned http = 0; http < 2; http++) {
        FLEET(fleet, 0, &ageing);
        atomic_store(&n_watches, 0);
        atomic_store(&n_cancelled, 0);
        (void)add_ship(&fleet, http, with_script);
        add_address(&fleet, port_refusing());
        fleet_dial(&fleet, fleet.list, &checked);
        rpcrt_call_set_timeout(fleet.call, 0);
        /* On a busy machine, a connection may be too old before its first call. */
        AWAIT((probe_chat_open(fleet.call), fleet_chat(fleet.call)));
        AWAIT(atomic_load(&n_cancelled) > 0);
        cr_assert(fleet_chat(fleet.call));
    }
}

Test(watch, it_delays_no_shutdown_and_begins_again_afterwards)
{
    for (unsigned http = 0; http < 2; http++) {
        FLEET(fleet, 0, NULL);
        (void)add_ship(&fleet, http, with_script);
        (void)add_ship(&fleet, http, with_health);
        fleet_dial(&fleet, fleet.list, &checked);
        AWAIT(share_of(&fleet, 0) == 5);
        cr_assert_eq(rpcrt_server_drain(fleet.ships[0].server, BED_TIMEOUT_MS),
                     RPCRT_OK);
        fleet_sink(&fleet, 0);
        fleet_raise(&fleet, 0);
        set_serving(&fleet.ships[0], false);
        AWAIT(share_of(&fleet, 0) == 0 && is_unhealthy(&fleet, 0));
    }
}

/* The next Watch is due after a backoff from the last one's start, which is long past. */
Test(watch, its_late_end_is_not_taken_for_a_freeze)
{
    FLEET(fleet, 0, NULL);
    struct rpcrt_server_stats stats;

    (void)add_ship(&fleet, 1, with_health);
    (void)add_ship(&fleet, 1, with_health);
    fleet_dial(&fleet, fleet.list, &checked);
    AWAIT(share_of(&fleet, 0) == 5);
    bed_sleep_ms(RPCRT_DEFAULT_KEEPALIVE_TIMEOUT_MS / 4 + 500);
    cr_assert_eq(rpcrt_server_drain(fleet.ships[0].server, BED_TIMEOUT_MS),
                 RPCRT_OK);
    fleet_await(&fleet, 1, RPCRT_ENDPOINT_BACKOFF, true);
    AWAIT(share_of(&fleet, 1) == 10);
    rpcrt_server_get_stats(fleet.ships[1].server, &stats);
    cr_assert_eq(stats.sessions_opened, 1);
}

Test(watch, a_call_fails_if_the_server_dies_before_its_first_status)
{
    struct rpcrt_channel_options options = checked;
    atomic_uint n_done = 0;

    FLEET(fleet, 0, NULL);
    atomic_store(&script, RPCRT_LATER);
    (void)add_ship(&fleet, 0, with_script);
    add_address(&fleet, port_refusing());
    options.backoff_ms_min = options.backoff_ms_max = 600000;
    fleet_dial(&fleet, fleet.list, &options);
    CALL_OF(call, fleet_hang(&fleet, &n_done));
    bed_await(&n_watches, 1);
    fleet_await(&fleet, 1, RPCRT_ENDPOINT_BACKOFF, false);
    fleet_sink(&fleet, 0);
    bed_await(&n_done, 1);
    cr_assert_neq(rpcrt_call_code(call), RPCRT_DEADLINE_EXCEEDED);
}

Test(watch, it_begins_with_the_second_server_and_outlasts_its_window)
{
    struct rpcrt_channel_options options = checked;
    char name[64];

    FLEET(fleet, 0, NULL);
    (void)add_ship(&fleet, 0, with_health);
    (void)snprintf(name, sizeof name, "dns:///shop.test:%u",
                   port_number(fleet.list));
    atomic_store(&names_shop, 1u << 1);
    options.stream_window = 100;
    options.keepalive_ms = options.connect_timeout_ms = 600000;
    fleet_dial(&fleet, name, &options);
    cr_assert_eq(share_of(&fleet, 0), 10u);
    atomic_store(&names_shop, 1u << 1 | 1u << 2);
    for (unsigned i = 0; i < 20; i++) {
        set_serving(&fleet.ships[0], i % 2 != 0);
        AWAIT(is_unhealthy(&fleet, 0) == (i % 2 == 0));
    }
}

static enum rpcrt_code
check_token(void *arg, struct rpcrt_ctx *ctx, const char *token, size_t size,
            const void **ret_identity)
{
    (void)ctx;
    (void)size;
    *ret_identity = arg;
    return strcmp(token, "sesame") == 0 ? RPCRT_OK : RPCRT_UNAUTHENTICATED;
}

static void
with_tokens(struct ship *ship)
{
    static struct rpcrt_auth auth = {.fn = check_token};
    struct rpcrt_server_interceptor interceptor = rpcrt_auth_server(&auth);

    with_health(ship);
    cr_assert_eq(rpcrt_server_add_interceptor(ship->server, &interceptor),
                 RPCRT_OK);
}

Test(watch, it_carries_the_token)
{
    struct rpcrt_client_interceptor token = rpcrt_auth_client("sesame");

    for (unsigned http = 0; http < 2; http++) {
        FLEET(fleet, 0, NULL);
        set_serving(add_ship(&fleet, http, with_tokens), false);
        (void)add_ship(&fleet, http, with_tokens);
        fleet_dial(&fleet, fleet.list, &checked);
        cr_assert_eq(rpcrt_channel_add_interceptor(fleet.channel, &token),
                     RPCRT_OK);
        AWAIT(share_of(&fleet, 1) == 10 && is_unhealthy(&fleet, 0));
    }
}

Test(watch, it_keeps_no_client_out_of_a_full_server)
{
    const struct rpcrt_server_options one = {.sessions_max = 1};
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    struct rpcrt_client_interceptor token = rpcrt_auth_client("sesame");
    const Probe__V1__CountReply *reply;

    for (unsigned http = 0; http < 2; http++) {
        FLEET(fleet, 0, &one);
        (void)add_ship(&fleet, http, with_tokens);
        CHANNEL(other, fleet.list, NULL);
        add_address(&fleet, "inproc://nobody");
        fleet_dial(&fleet, fleet.list, &checked);
        cr_assert_eq(rpcrt_channel_add_interceptor(fleet.channel, &token),
                     RPCRT_OK);
        cr_assert_eq(rpcrt_channel_add_interceptor(other, &token), RPCRT_OK);
        AWAIT(fleet_count(&fleet, 1) == 1 && !is_unhealthy(&fleet, 0));
        CALL(call, other);
        AWAIT(probe_count(call, &request, &reply) == RPCRT_OK);
    }
}

Test(watch, it_recovers_from_each_failed_allocation)
{
    bool failed = true;

    faulty_alloc_install();
    for (unsigned n = 0; failed; n++) {
        FLEET(fleet, 0, NULL);
        (void)add_ship(&fleet, 0, with_health);
        add_address(&fleet, "inproc://nobody");
        fleet_dial(&fleet, fleet.list, &checked);
        faulty_alloc_fail_at(n);
        (void)fleet_count(&fleet, 1);
        failed = faulty_alloc_failed();
        faulty_alloc_fail_at(FAULTY_ALLOC_NEVER);
        AWAIT(fleet_count(&fleet, 1) == 1 && !is_unhealthy(&fleet, 0));
        set_serving(&fleet.ships[0], false);
        AWAIT(is_unhealthy(&fleet, 0));
    }
    AWAIT(faulty_alloc_live() == 0);
    faulty_alloc_remove();
}

/* -- servers with no room for a Watch -------------------------------------- */

static void
with_one_stream(struct ship *ship)
{
    static const struct rpcrt_http_options options = {.streams_max = 1};

    cr_assert_eq(rpcrt_http_enable(ship->server, &options), RPCRT_OK);
    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
    serve_health(ship);
}

Test(watch, it_gives_the_only_stream_to_calls_and_returns)
{
    FLEET(fleet, 0, NULL);
    (void)add_ship(&fleet, 1, with_one_stream);
    (void)add_ship(&fleet, 1, with_one_stream);
    fleet_dial(&fleet, fleet.list, &checked);
    AWAIT(share_of(&fleet, 0) == 5);
    set_serving(&fleet.ships[0], false);
    AWAIT(share_of(&fleet, 0) == 0 && is_unhealthy(&fleet, 0));
}

Test(watch, a_call_that_it_crowds_out_is_sent_again)
{
    static const struct rpcrt_server_options one = {.session_calls_max = 1};

    for (unsigned http = 0; http < 2; http++) {
        FLEET(fleet, 0, &one);
        for (unsigned i = 0; i < FLEET_MAX; i++) {
            (void)add_ship(&fleet, http, with_health);
        }
        fleet_dial(&fleet, fleet.list, &checked);
        AWAIT(share_of(&fleet, 0) > 0);
        set_serving(&fleet.ships[0], false);
        AWAIT(is_unhealthy(&fleet, 0));
        (void)share_of(&fleet, 0);
    }
}

Test(watch, a_server_that_is_too_busy_for_it_is_healthy)
{
    FLEET(fleet, 0, NULL);
    atomic_store(&script, RPCRT_RESOURCE_EXHAUSTED);
    (void)add_ship(&fleet, 0, with_script);
    (void)add_ship(&fleet, 0, with_health);
    fleet_dial(&fleet, fleet.list, &checked);
    AWAIT(share_of(&fleet, 0) == 5 && !is_unhealthy(&fleet, 0));
}

/* -- short deadlines ------------------------------------------------------- */

static bool
first_call_succeeds(const char *list, uint32_t timeout_ms)
{
    FLEET(client, 0, NULL);
    fleet_dial(&client, list, &checked);
    rpcrt_call_set_timeout(client.call, timeout_ms);
    return fleet_count(&client, 1) == 1;
}

Test(watch, waiting_for_a_status_leaves_time_for_the_call)
{
    FLEET(fleet, 0, NULL);
    atomic_store(&script, RPCRT_LATER);
    (void)add_ship(&fleet, 0, with_script);
    add_address(&fleet, port_refusing());
    AWAIT(first_call_succeeds(fleet.list, 800));
}

/* -- warnings -------------------------------------------------------------- */

#define UNHEALTHY                                                              \
    "rpcrt: healthCheckConfig: a server counts as unhealthy because "

Test(watch, connect_addresses_cause_one_warning, .init = cr_redirect_stderr)
{
    char list[128];

    FLEET(fleet, 0, NULL);
    set_serving(add_ship(&fleet, 1, with_health), false);
    (void)add_ship(&fleet, 1, with_health);
    (void)snprintf(list, sizeof list, "connect://127.0.0.1:%u,127.0.0.1:%u",
                   port_number(fleet.ships[0].address),
                   port_number(fleet.ships[1].address));
    fleet_dial(&fleet, list, &checked);
    AWAIT(share_of(&fleet, 0) == 5);
    (void)fflush(stderr);
    cr_assert_stderr_eq_str(
        "rpcrt: healthCheckConfig has no effect at Connect addresses\n");
}

Test(watch, denied_access_causes_one_warning, .init = cr_redirect_stderr)
{
    FLEET(fleet, 0, NULL);
    atomic_store(&script, RPCRT_PERMISSION_DENIED);
    (void)add_ship(&fleet, 0, with_script);
    add_address(&fleet, port_refusing());
    fleet_dial(&fleet, fleet.list, &checked);
    AWAIT(share_of(&fleet, 0) == 10 && atomic_load(&n_watches) >= 3);
    (void)fflush(stderr);
    cr_assert_stderr_eq_str(
        UNHEALTHY "it denies access to /grpc.health.v1.Health/Watch\n");
}

Test(watch, an_unknown_service_causes_one_warning, .init = cr_redirect_stderr)
{
    FLEET(fleet, 0, NULL);
    (void)add_ship(&fleet, 0, with_health);
    add_address(&fleet, port_refusing());
    fleet_dial(&fleet, fleet.list, &checked);
    for (unsigned i = 0; i < 2; i++) {
        set_serving(&fleet.ships[0], true);
        AWAIT(share_of(&fleet, 0) == 10 && !is_unhealthy(&fleet, 0));
        cr_assert_eq(rpcrt_health_set(fleet.ships[0].health, "shop",
                                      RPCRT_HEALTH_SERVICE_UNKNOWN),
                     RPCRT_OK);
        AWAIT(is_unhealthy(&fleet, 0));
    }
    (void)fflush(stderr);
    cr_assert_stderr_eq_str(UNHEALTHY "it has no status for \"shop\"\n");
}
