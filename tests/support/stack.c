/*
 * Putting services together: see stack.h.
 */
#include "tests/support/stack.h"

#include "common/ticker.h"
#include "petstore/actors/host.h"
#include "petstore/clock.h"
#include "petstore/rescuer.h"
#include "petstore/start.h"
#include "tests/support/daemon.h"
#include "tests/support/model.h"
#include "tests/support/probe.h"
#include "tests/support/service_fixture.h"
#include "tests/support/trio.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A pet shop. */
struct shop {
    struct shop_service service;
    struct shop_rescuer *rescuer;
    struct common_ticker *ticker;
};

struct stack {
    struct stack_options options;
    char folder[64];
    bool secure;
    struct rpcrt_tls server_tls;
    struct rpcrt_tls client_tls;
    struct rpcrt_server *servers[STACK_MEMBERS_MAX];
    struct common_tokens *kv_tokens;
    struct kv_fixture kv;
    struct kv_fixture origin; /* behind `kv`, if that caches another server */
    struct trio *trio;
    struct payment_fixture payment;
    struct shop shops[2];
    char connects[STACK_MEMBERS_MAX][64]; /* addresses for Connect */
};

void
stack_pass(struct stack *stack, int64_t ms)
{
    (void)stack;
    fixture_clock_advance(ms);
}

void
stack_set_time(struct stack *stack, int64_t now_ms)
{
    (void)stack;
    fixture_clock_set(now_ms);
}

/* A file with a token in it, for who shows it. */
static const char *
secret_write(const struct stack *stack, const char *token)
{
    char name[32];

    (void)snprintf(name, sizeof(name), "token-%s", token);
    return fixture_file(stack->folder, name, token);
}

/* -- servers --------------------------------------------------------------- */

/* Choose an address on the stack's transport. `name` names a socket file. */
static struct server_setup
setup_choose(const struct stack *stack, const char *name)
{
    const char *transport = stack->options.transport;
    struct server_setup setup = {.options.log = stack->options.log,
                                 .tls =
                                     stack->secure ? &stack->server_tls : NULL};

    if (strcmp(transport, "ipc") == 0) {
        (void)snprintf(setup.address, sizeof(setup.address), "ipc://%s/%s",
                       stack->folder, name);
    } else if (strcmp(transport, "grpc") == 0 ||
               strncmp(transport, "connect", 7) == 0) {
        (void)snprintf(setup.address, sizeof(setup.address),
                       "http://127.0.0.1:0");
    } else if (strcmp(transport, "inproc") != 0) {
        (void)snprintf(setup.address, sizeof(setup.address), "%s://127.0.0.1:0",
                       stack->secure ? "tls+tcp" : "tcp");
    }
    return setup;
}

/* Keep a member's listening server, for stack_address(). */
static void
server_keep(struct stack *stack, enum stack_member member,
            struct rpcrt_server *server)
{
    const char *transport = stack->options.transport;

    stack->servers[member] = server;
    if (strncmp(transport, "connect", 7) == 0) {
        (void)snprintf(stack->connects[member], sizeof stack->connects[member],
                       "%s%s", transport,
                       rpcrt_server_address(server, 0) + strlen("http"));
    }
}

/* -- members --------------------------------------------------------------- */

#define CACHE_SIZE (UINT64_C(1) << 20)

/* A store of its own in the cluster that is shared. */
static struct kvs_engine *
etcd_open(void)
{
    char prefix[KVS_ID_DIGITS + 1];
    const struct kvs_etcd_flags flags = {.address = getenv("CONTRACT_ETCD"),
                                         .prefix = prefix};
    struct kvs_engine *engine = NULL;
    struct common_error error;

    kvs_id_make(prefix);
    cr_assert_eq(kvs_etcd_open(&flags, &error, &engine), RPCRT_OK, "%s",
                 error.text);
    return engine;
}

static struct kvs_engine *
engine_open(const struct stack *stack, const char *name)
{
    struct kvs_engine_options options = {.directory = stack->folder,
                                         .size_max = stack->options.size_max,
                                         .history = stack->options.history};
    const struct kvs_engine_ops *ops =
        strcmp(name, "memory") == 0 ? stack->options.memory : &kvs_lmdb_engine;
    struct common_error error = {.text = ""};
    struct kvs_engine *engine = NULL;

    cr_assert_eq(kvs_engine_open(ops, &options, &error, &engine), RPCRT_OK,
                 "%s", error.text);
    return engine;
}

/* Start a server with a store, and make it the engine of the stack's own. */
static void
origin_start(struct stack *stack)
{
    const struct server_setup setup = setup_choose(stack, "origin.socket");
    struct common_link link = {.token_file = secret_write(stack, "keeper"),
                               .tls = stack->client_tls};
    struct kvs_service *service = &stack->kv.service;
    struct common_error error = {.text = ""};

    stack->origin.service = (struct kvs_service){
        .engine = engine_open(stack, "memory"), .tokens = stack->kv_tokens};
    kv_fixture_start(&stack->origin, 0, &setup);
    link.address = rpcrt_server_address(stack->origin.server, 0);
    cr_assert_eq(kvs_remote_open(&link, &error, &service->remote), RPCRT_OK,
                 "%s", error.text);
    service->engine = kvs_remote_engine(service->remote);
    service->cache.origin = link.address;
}

/* Start a cluster, and serve what one of its members has. */
static void
trio_start(struct stack *stack, const struct server_setup *setup)
{
    const struct trio_options options = {.folder = stack->folder,
                                         .history = stack->options.history,
                                         .size_max = stack->options.size_max,
                                         .tokens = stack->kv_tokens,
                                         .token_file =
                                             secret_write(stack, "keeper")};

    stack->kv.server = fixture_server_new(setup);
    stack->trio = trio_open(&options, stack->kv.server, &stack->kv.service);
    fixture_server_listen(stack->kv.server, setup);
}

static void
single_start(struct stack *stack, const struct server_setup *setup)
{
    const char *engine = stack->options.engine;
    bool is_origin = strcmp(engine, "origin") == 0;
    bool is_cached = strcmp(engine, "cached") == 0;
    struct kvs_service *service = &stack->kv.service;

    service->tokens = stack->kv_tokens;
    service->cache = (struct kvs_cache_options){
        .size_max = is_cached || is_origin ? CACHE_SIZE : 0, .origin = ""};
    if (is_origin) {
        origin_start(stack);
    } else if (strcmp(engine, "etcd") == 0) {
        service->engine = etcd_open();
    } else {
        service->engine = engine_open(stack, is_cached ? "memory" : engine);
    }
    kv_fixture_start(&stack->kv, 0, setup);
}

static void
kv_start(struct stack *stack)
{
    static const struct token_entry lines[] = {
        {"red", "owner", ""},     {"red", "reader", "read-only"},
        {"blue", "other", ""},    {"payment", "payment", ""},
        {"petstore", "shop", ""}, {"red", "keeper", "operator"},
        {.words = NULL}};
    const struct server_setup setup = setup_choose(stack, "kv.socket");

    stack->kv_tokens = kv_fixture_tokens(stack->folder, lines);
    stack->kv.service.delete_stored = true;
    if (strcmp(stack->options.engine, "raft") == 0) {
        trio_start(stack, &setup);
    } else {
        single_start(stack, &setup);
    }
    server_keep(stack, STACK_KV, stack->kv.server);
}

static void
kv_stop(struct stack *stack)
{
    if (stack->trio == NULL) {
        kv_fixture_stop(&stack->kv);
    } else {
        rpcrt_server_free(stack->kv.server);
        trio_close(stack->trio);
    }
    kv_fixture_stop(&stack->origin);
    common_tokens_free(stack->kv_tokens);
}

/* The way of a service to the store. */
static struct common_store_options
store_options(const struct stack *stack, const char *token)
{
    return (struct common_store_options){
        .address = stack_address(stack, STACK_KV),
        .tls = stack_tls(stack),
        .token_file = secret_write(stack, token)};
}

static void
payment_start(struct stack *stack)
{
    static const struct token_entry lines[] = {
        {"operator somebody", "operator", ""},
        {"merchant red", "red", ""},
        {"merchant blue", "blue", ""},
        {"merchant petshop", "shop", ""},
        {"merchant red", "expired", "until=2020-01-31"},
        {"operator somebody", "expired-operator", "until=2020-01-31"},
        {.words = NULL}};
    const struct server_setup setup = setup_choose(stack, "payment.socket");
    const struct common_store_options kv = store_options(stack, "payment");

    (void)fixture_file(stack->folder, "secrets", FIXTURE_SECRETS);
    token_file_write(fixture_path(stack->folder, "tokens"), lines);
    stack->payment.service.hold_for_ms = stack->options.hold_for_ms;
    payment_fixture_start(&stack->payment, stack->folder, &kv,
                          model_is_actors(), &setup);
    server_keep(stack, STACK_PAYMENT, stack->payment.server);
}

/* Pets, carts and orders by messages, with CONTRACT_MODEL=actors. */
static void
shop_actors(struct stack *stack, struct shop_service *service)
{
    const struct common_link kv = {.address = stack_address(stack, STACK_KV),
                                   .token_file = secret_write(stack, "shop"),
                                   .tls = stack->client_tls};
    const struct common_link payment = {.address =
                                            stack_address(stack, STACK_PAYMENT),
                                        .token_file = kv.token_file,
                                        .tls = stack->client_tls};
    const struct shop_actors_options options = {.service = service,
                                                .kv = &kv,
                                                .payment = &payment,
                                                .listen = "tcp://127.0.0.1:0"};
    struct common_error error = {.text = ""};

    cr_assert_eq(shop_actors_start(&options, &error), RPCRT_OK, "%s",
                 error.text);
}

static void
shop_open(struct stack *stack, enum stack_member member)
{
    struct shop *shop = &stack->shops[member - STACK_SHOP];
    struct shop_options *options = &shop->service.options;
    const struct stack_options *asked = &stack->options;
    const struct server_setup setup = setup_choose(
        stack, member == STACK_SHOP ? "shop.socket" : "shop-2.socket");
    const struct common_store_options kv = store_options(stack, "shop");
    const struct shop_payment_options payment = {
        .address = stack_address(stack, STACK_PAYMENT),
        .tls = kv.tls,
        .token_file = kv.token_file};
    const char *staff = fixture_file(stack->folder, "staff",
                                     STACK_STAFF " " STACK_PASSWORD "\n");
    struct common_error error = {.text = ""};

    shop_fixture_open(&shop->service, &kv, &payment);
    options->session_ms = asked->session_ms == 0 ? 3600000 : asked->session_ms;
    options->pay_within_ms =
        asked->pay_within_ms == 0 ? 120000 : asked->pay_within_ms;
    options->rescue_after_ms =
        asked->rescue_after_ms == 0 ? 5000 : asked->rescue_after_ms;
    shop->service.clock = shop_clock_new();
    cr_assert_not_null(shop->service.clock);
    cr_assert_eq(shop_start(&shop->service, staff, &error), RPCRT_OK, "%s",
                 error.text);
    if (model_is_actors()) {
        shop_actors(stack, &shop->service);
    }
    server_keep(stack, member, shop_fixture_serve(&shop->service, &setup));
    if (model_is_actors()) {
        return;
    }
    shop->rescuer = shop_rescuer_new(&shop->service);
    cr_assert_not_null(shop->rescuer);
    cr_assert_eq(common_ticker_start(shop_rescuer_every_ms(&shop->service),
                                     shop_rescuer_tick, shop->rescuer, &error,
                                     &shop->ticker),
                 RPCRT_OK, "%s", error.text);
}

static void
shop_close(struct stack *stack, enum stack_member member)
{
    struct shop *shop = &stack->shops[member - STACK_SHOP];

    rpcrt_server_free(stack->servers[member]);
    shop_actors_stop(&shop->service);
    shop_payment_stop(shop->service.payment);
    common_store_stop(shop->service.store);
    common_ticker_stop(shop->ticker);
    shop_rescuer_free(shop->rescuer);
    shop_fixture_close(&shop->service);
}

/* -- the stack ------------------------------------------------------------- */

struct stack *
stack_start(const struct stack_options *options)
{
    struct stack *stack = calloc(1, sizeof(*stack));
    enum stack_member member;

    cr_assert_not_null(stack);
    cr_assert_geq(sodium_init(), 0);
    stack->options = *options;
    if (options->engine == NULL) {
        stack->options.engine = "memory";
    }
    if (options->memory == NULL) {
        stack->options.memory = &kvs_memory_engine;
    }
    if (options->transport == NULL) {
        stack->options.transport = "inproc";
    }
    if (options->history == 0) {
        stack->options.history = KVS_HISTORY_DEFAULT;
    }
    stack->secure = strcmp(stack->options.transport, "tls") == 0;
    if (stack->secure) {
        bed_tls(&stack->server_tls, &stack->client_tls);
    }
    daemon_folder_make(stack->folder);
    kv_start(stack);
    if (options->top >= STACK_PAYMENT) {
        payment_start(stack);
    }
    for (member = STACK_SHOP; member <= options->top; member++) {
        shop_open(stack, member);
    }
    return stack;
}

void
stack_stop(struct stack *stack)
{
    enum stack_member member;

    for (member = stack->options.top; member >= STACK_SHOP; member--) {
        shop_close(stack, member);
    }
    payment_fixture_stop(&stack->payment);
    kv_stop(stack);
    daemon_folder_remove(stack->folder);
    free(stack);
}

const char *
stack_address(const struct stack *stack, enum stack_member member)
{
    return stack->connects[member][0] != '\0'
               ? stack->connects[member]
               : rpcrt_server_address(stack->servers[member], 0);
}

struct rpcrt_server *
stack_server(const struct stack *stack, enum stack_member member)
{
    return stack->servers[member];
}

struct kvs_engine *
stack_engine(const struct stack *stack)
{
    return stack->kv.service.engine;
}

const struct rpcrt_tls *
stack_tls(const struct stack *stack)
{
    return stack->secure ? &stack->client_tls : NULL;
}
