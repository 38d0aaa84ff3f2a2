/*
 * What servers and channels copy when they are set up, and what they borrow.
 */
#include "client/channel.h"
#include "rpcrt/lifetimes/rig.h"
#include "support/tunnel.h"

#include <rpcrt/health.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

TestSuite(setup, .timeout = 300);

/* -- TLS ------------------------------------------------------------------- */

#define KEY_SIZE 4096

static enum rpcrt_code
show_certificate(void *self, struct rpcrt_ctx *ctx, const lent_item *request,
                 lent_item *reply)
{
    const uint8_t *der = rpcrt_ctx_peer_certificate(ctx, &reply->data.len);

    (void)self, (void)request;
    reply->data = rpcrt_bytes(der, reply->data.len);
    reply->text = rpcrt_ctx_peer_name(ctx);
    return rpcrt_ctx_peer_certificate(ctx, NULL) == der ? RPCRT_OK
                                                        : RPCRT_INTERNAL;
}

Test(setup, copies_the_names_of_certificates)
{
    static const struct lent_service service = {.get = show_certificate};
    struct rpcrt_server_options server_options = {.workers_max = 2};
    struct rpcrt_channel_options options = {.tls = NULL};
    struct rpcrt_tls server_tls, client_tls;
    struct rpcrt_server *made_server;
    struct rpcrt_channel *made;
    const lent_item *reply;

    bed_tls(&server_tls, &client_tls);
    COPIES(rpcrt_server_new(BRIEF(&server_options), &made_server));
    SERVER_OF(server, made_server);
    COPIES(lent_serve(server, &service, NULL));
    COPIES(rpcrt_server_listen(server, brief("tls+tcp://127.0.0.1:0"),
                               brief_tls(&server_tls)));
    options.tls = brief_tls(&client_tls);
    COPIES(rpcrt_channel_new(brief(rpcrt_server_address(server, 0)),
                             BRIEF(&options), &made));
    CHANNEL_OF(channel, made);
    COPIES(rpcrt_server_reload_tls(server));
    COPIES(rpcrt_channel_reload_tls(channel));
    CALL(call, channel);
    expect_ok(call, lent_get(call, ITEM(.size = 0), &reply));
    cr_expect_str_not_empty(reply->text);
    cr_expect(reply->data.len > 100 && reply->data.data[0] == 0x30);
    cr_expect_str_eq(rpcrt_channel_address(channel),
                     rpcrt_server_address(server, 0));
}

/* Move a key from its file into `text`. */
static void
load_key(struct rpcrt_tls *tls, char text[KEY_SIZE])
{
    FILE *file = fopen(tls->key_file, "re");

    cr_assert_not_null(file);
    text[fread(text, 1, KEY_SIZE - 1, file)] = '\0';
    (void)fclose(file);
    tls->key_file = NULL;
    tls->key_pem = text;
}

Test(setup, copies_new_keys_and_a_proxys_url)
{
    char keys[2][KEY_SIZE];
    struct rpcrt_tls server_tls, client_tls;
    struct rpcrt_channel *made;
    const lent_item *reply;

    bed_tls(&server_tls, &client_tls);
    TUNNEL(proxy, NULL);
    SERVER(server, NULL);
    COPIES(lent_serve(server, &rig_service, NULL));
    COPIES(rpcrt_server_listen(server, "tls+tcp://127.0.0.1:0", &server_tls));
    const char *address = rpcrt_server_address(server, 0);
    COPIES(rpcrt_channel_new(address,
                             &(struct rpcrt_channel_options){
                                 .tls = &client_tls, .proxy = brief(proxy.url)},
                             &made));
    CHANNEL_OF(channel, made);
    load_key(&server_tls, keys[0]);
    load_key(&client_tls, keys[1]);
    COPIES(rpcrt_server_replace_tls(server, brief(address),
                                    brief_tls(&server_tls)));
    COPIES(rpcrt_channel_replace_tls(channel, brief_tls(&client_tls)));
    COPIES(rpcrt_server_reload_tls(server));
    COPIES(rpcrt_channel_reload_tls(channel));
    CALL(call, channel);
    expect_ok(call, lent_get(call, ITEM(.size = 0), &reply));
    cr_expect_str_not_empty(tunnel_head(&proxy));
}

/* -- names ----------------------------------------------------------------- */

Test(setup, copies_addresses_and_names)
{
    enum rpcrt_health_status status;
    struct rpcrt_health *health;
    char folder[] = "/tmp/rpcrt-test-XXXXXX", address[64], owner[16];
    const lent_item *reply;

    cr_assert_not_null(mkdtemp(folder));
    (void)snprintf(address, sizeof address, "ipc://%s/socket", folder);
    (void)snprintf(owner, sizeof owner, "%u", (unsigned)getuid());
    COPIES(rpcrt_health_new(&health));
    COPIES(rpcrt_health_set(health, brief("shop"), RPCRT_HEALTH_NOT_SERVING));
    {
        SERVER(server, NULL);
        COPIES(lent_serve(server, &rig_service, NULL));
        COPIES(rpcrt_health_serve(server, health));
        COPIES(rpcrt_server_listen_ipc(server, brief(address), 0600,
                                       brief(owner), NULL));
        CHANNEL(channel, address, NULL);
        CALL(call, channel);
        expect_ok(call, lent_get(call, ITEM(.size = 0), &reply));
        expect_ok(call, rpcrt_health_check(call, "shop", &status));
        cr_expect_str_eq(rpcrt_health_status_name(status), "NOT_SERVING");
    }
    rpcrt_health_free(health);
    cr_expect_eq(rmdir(folder), 0, "the server hasn't removed its socket");
}

Test(setup, lends_constant_texts)
{
    const char *texts[] = {rpcrt_version(), rpcrt_code_name(RPCRT_ABORTED),
                           rpcrt_code_text(RPCRT_ABORTED),
                           rpcrt_origin_text(RPCRT_ORIGIN_LOCAL)};
    char *before[4];

    for (size_t i = 0; i < 4; i++) {
        before[i] = brief(texts[i]);
    }
    cr_expect_str_neq(rpcrt_code_name(RPCRT_OK), before[1]);
    cr_expect_str_neq(rpcrt_code_text(RPCRT_OK), before[2]);
    cr_expect_str_neq(rpcrt_origin_text(RPCRT_ORIGIN_HANDLER), before[3]);
    for (size_t i = 0; i < 4; i++) {
        cr_expect_str_eq(texts[i], before[i]);
    }
}

static void *
count_block(void *arg, size_t size)
{
    atomic_fetch_add((atomic_uint *)arg, 1);
    return malloc(size);
}

static void
free_block(void *arg, void *block)
{
    (void)arg;
    free(block);
}

Test(setup, copies_the_allocator)
{
    static atomic_uint n_blocks;
    struct rpcrt_allocator allocator = {count_block, free_block, &n_blocks};

    rpcrt_set_allocator(BRIEF(&allocator));
    spoil();
    rpcrt_builder_free(rpcrt_builder_new());
    cr_expect_eq(n_blocks, 1);
}

/* -- borrowing ------------------------------------------------------------- */

static enum rpcrt_code
show_token(void *self, struct rpcrt_ctx *ctx, const lent_item *request,
           lent_item *reply)
{
    (void)self, (void)request;
    reply->text = rpcrt_ctx_token(ctx, NULL);
    return RPCRT_OK;
}

/* Released programs change these in place. */
Test(setup, borrows_handler_tables_and_tokens)
{
    struct lent_service service = rig_service;
    char token[] = "old";
    struct rpcrt_client_interceptor sender = rpcrt_auth_client(token);
    const lent_item *reply;

    RIG(rig, "tcp", .service = &service);
    COPIES(rpcrt_channel_add_interceptor(rig.channel, &sender));
    service.get = show_token;
    memcpy(token, "new", sizeof token);
    CALL(call, rig.channel);
    expect_ok(call, lent_get(call, ITEM(.size = 0), &reply));
    cr_expect_str_eq(reply->text, "new");
}

static enum rpcrt_code
glue(const void *table, void *self, struct rpcrt_ctx *ctx,
     const ProtobufCMessage *request, ProtobufCMessage *reply)
{
    (void)table, (void)self, (void)ctx, (void)request, (void)reply;
    return RPCRT_OK;
}

static const struct rpcrt_file *
find_type(void *arg, const char *name)
{
    (void)name;
    return arg;
}

Test(setup, borrows_services_and_copies_a_servers_hooks)
{
    static rpcrt_glue_fn *const table[] = {glue, glue, glue, glue};
    struct rpcrt_file other = support_probe_proto;
    struct rpcrt_json_hooks hooks = {.find_type = find_type, .arg = &other};
    const struct rpcrt_json_hooks *lent;

    SERVER(server, NULL);
    COPIES(rpcrt_server_add(server, &lent_rpc, table, NULL, NULL));
    cr_expect_eq(rpcrt_server_service(server, 0), &lent_rpc);
    COPIES(rpcrt_server_set_json_hooks(server, BRIEF(&hooks)));
    lent = rpcrt_server_json_hooks(server);
    cr_expect_eq(lent->find_type(lent->arg, "probe.v1.Step"), &other);
    COPIES(rpcrt_server_add_types(server, &support_probe_proto));
    cr_expect(rpcrt_server_file(server, 0) == &support_probe_proto ||
              rpcrt_server_file(server, 1) == &support_probe_proto);
}

Test(setup, borrows_a_channels_hooks)
{
    struct rpcrt_json_hooks hooks = {.advice = "old"};

    CHANNEL(channel, "inproc://unused", NULL);
    COPIES(rpcrt_channel_set_json_hooks(channel, &hooks));
    cr_expect_eq(channel->json_hooks, &hooks);
}

static void
count_line(void *arg, enum rpcrt_log_level level, const char *line)
{
    (void)level, (void)line;
    atomic_fetch_add((atomic_uint *)arg, 1);
}

static void
count_span(void *arg, const struct rpcrt_span *span)
{
    (void)span;
    atomic_fetch_add((atomic_uint *)arg, 1);
}

static struct rpcrt_logger logger;
static struct rpcrt_tracer tracer;

static void
observe(struct rpcrt_server *server)
{
    const struct rpcrt_server_interceptor all[] = {
        rpcrt_logger_server(&logger), rpcrt_logger_server_logfmt(&logger, 0),
        rpcrt_tracer_server(&tracer)};

    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++) {
        COPIES(rpcrt_server_add_interceptor(server, &all[i]));
    }
}

Test(setup, borrows_loggers_and_tracers)
{
    const struct rpcrt_client_interceptor all[] = {
        rpcrt_logger_client(&logger), rpcrt_tracer_client(&tracer)};
    static atomic_uint n_lines, n_spans;
    const lent_item *reply;

    RIG(rig, "tcp", .before_listening = observe);
    COPIES(rpcrt_channel_add_interceptor(rig.channel, &all[0]));
    COPIES(rpcrt_channel_add_interceptor(rig.channel, &all[1]));
    logger = (struct rpcrt_logger){count_line, &n_lines, RPCRT_LOG_DEBUG};
    tracer = (struct rpcrt_tracer){
        .fn = count_span, .arg = &n_spans, .sample_one_in = 1};
    CALL(call, rig.channel);
    expect_ok(call, lent_get(call, ITEM(.size = 0), &reply));
    bed_await(&n_lines, 3);
    bed_await(&n_spans, 2);
}
