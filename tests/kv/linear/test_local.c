/*
 * kvd under clients that meet on a few keys: what they see is what one register
 * a key would do, also when it is killed among them. And a server that answers
 * with old states is found out.
 */
#include "tests/support/clients.h"
#include "tests/support/daemon.h"
#include "tests/support/linear.h"

#include "kv/v1/kv.client.h"
#include "kv/v1/kv.server.h"

#include <criterion/criterion.h>
#include <signal.h>
#include <stdio.h>

#define N_KILLS 4u

static const struct clients_options load = {.n_clients = 8,
                                            .n_keys = 3,
                                            .n_ops = 1000,
                                            .run_ms = 4000,
                                            .timeout_ms = 5000};

struct ground {
    char folder[64];
    char data[128];
    char listen[128];
    const char *engine;
    struct daemon daemon;
    struct history history;
};

static void
daemon_begin(struct ground *ground)
{
    const char *const arguments[] = {
        "--engine", ground->engine, "--data",    ground->data,
        "--listen", ground->listen, "--no-auth", NULL};

    cr_assert(daemon_start(&ground->daemon, "KVD", arguments, NULL),
              "kvd did not start");
}

static void
ground_open(struct ground *ground, const char *engine)
{
    ground->engine = engine;
    daemon_folder_make(ground->folder);
    (void)snprintf(ground->data, sizeof(ground->data), "%s/data",
                   ground->folder);
    (void)snprintf(ground->listen, sizeof(ground->listen), "ipc://%s/socket",
                   ground->folder);
    history_init(&ground->history);
    daemon_begin(ground);
}

static void
ground_close(struct ground *ground)
{
    cr_assert_eq(daemon_end(&ground->daemon, SIGTERM), 0);
    daemon_folder_remove(ground->folder);
    history_fini(&ground->history);
}

#define GROUND(...) OPEN(ground, __VA_ARGS__)

static size_t
count(const struct history *history, enum history_outcome outcome)
{
    size_t n = 0;
    size_t i;

    for (i = 0; i < history->n_ops; i++) {
        n += history->ops[i].outcome == outcome ? 1 : 0;
    }
    return n;
}

static void
expect_linear(const struct history *history)
{
    expect_right(history, linear_check(history, LINEAR_MEMORY_MAX));
    expect_right(history, linear_check_prefix(history));
}

static void
stands_the_load(const char *engine)
{
    struct clients_options options = load;

    GROUND(ground, engine);
    options.servers[0].address = ground.daemon.address;
    clients_end(clients_start(&options, &ground.history));
    cr_assert_gt(count(&ground.history, HISTORY_DONE), 100);
    expect_linear(&ground.history);
}

Test(kvd, is_linearizable_in_memory, .timeout = 60)
{
    stands_the_load("memory");
}

Test(kvd, is_linearizable_on_disk, .timeout = 60)
{
    stands_the_load("lmdb");
}

Test(kvd, is_linearizable_when_it_is_killed, .timeout = 60)
{
    struct clients_options options = load;
    struct clients *clients;
    unsigned i;

    GROUND(ground, "lmdb");
    options.servers[0].address = ground.daemon.address;
    clients = clients_start(&options, &ground.history);
    for (i = 0; i < N_KILLS; i++) {
        clients_await(clients, 200);
        (void)daemon_end(&ground.daemon, SIGKILL);
        daemon_begin(&ground);
    }
    clients_end(clients);
    cr_assert_gt(count(&ground.history, HISTORY_UNKNOWN), 0);
    expect_linear(&ground.history);
}

/* -- a server with old states ---------------------------------------------- */

/* One entry of an answer, in the memory of another. */
static bool
entry_copy(struct rpcrt_ctx *ctx, const Kv__V1__KeyValue *entry,
           Kv__V1__RangeReply *reply)
{
    Kv__V1__KeyValue *copy = rpcrt_ctx_alloc(ctx, sizeof(*copy));

    reply->entries = rpcrt_ctx_alloc(ctx, sizeof(*reply->entries));
    if (copy == NULL || reply->entries == NULL) {
        return false;
    }
    kv__v1__key_value__init(copy);
    copy->mod_revision = entry->mod_revision;
    copy->value.data = rpcrt_ctx_copy(ctx, entry->value.data, entry->value.len);
    copy->value.len = entry->value.len;
    reply->entries[0] = copy;
    reply->n_entries = 1;
    return copy->value.data != NULL;
}

/* Read a key as it was some revisions ago, and take that for the latest. */
static enum rpcrt_code
old_range(void *self, struct rpcrt_ctx *ctx,
          const Kv__V1__RangeRequest *request, Kv__V1__RangeReply *reply)
{
    Kv__V1__RangeRequest old = *request;
    const Kv__V1__RangeReply *got;
    struct rpcrt_call *call = NULL;
    uint64_t latest;
    bool ok = rpcrt_call_new(self, load.timeout_ms, &call) == RPCRT_OK &&
              kv_range(call, &old, &got) == RPCRT_OK;

    if (ok && got->header->revision > 0) {
        latest = got->header->revision;
        old.revision = latest - (latest < 10 ? latest / 2 : 5);
        ok = kv_range(call, &old, &got) == RPCRT_OK;
    }
    reply->header = rpcrt_ctx_alloc(ctx, sizeof(*reply->header));
    ok = ok && reply->header != NULL &&
         (got->n_entries == 0 || entry_copy(ctx, got->entries[0], reply));
    if (ok) {
        kv__v1__header__init(reply->header);
        reply->header->epoch = got->header->epoch;
        reply->header->revision = old.revision;
    }
    rpcrt_call_free(call);
    return ok ? RPCRT_OK : rpcrt_ctx_fail(ctx, RPCRT_UNAVAILABLE, "no answer");
}

/* Only what is read comes from the second server. */
static unsigned
read_elsewhere(void *arg, unsigned client, bool reads)
{
    (void)arg;
    (void)client;
    return reads ? 1 : 0;
}

static void
run_with_old_reads(struct ground *ground)
{
    static const struct kv_service handlers = {.range = old_range};
    struct clients_options options = load;
    struct rpcrt_channel *behind = NULL;
    struct rpcrt_server *server = NULL;

    cr_assert_eq(rpcrt_channel_new(ground->daemon.address, NULL, &behind),
                 RPCRT_OK);
    cr_assert_eq(rpcrt_server_new(NULL, &server), RPCRT_OK);
    cr_assert_eq(kv_serve(server, &handlers, behind), RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(server, "inproc://old", NULL), RPCRT_OK);
    options.n_ops = 200;
    options.choose = read_elsewhere;
    options.servers[0].address = ground->daemon.address;
    options.servers[1].address = rpcrt_server_address(server, 0);
    clients_end(clients_start(&options, &ground->history));
    rpcrt_server_free(server);
    rpcrt_channel_free(behind);
}

Test(old_reads, are_found_out, .timeout = 60)
{
    size_t i;

    GROUND(ground, "memory");
    struct history *history = &ground.history;

    run_with_old_reads(&ground);
    cr_assert_eq(linear_check(history, LINEAR_MEMORY_MAX).verdict,
                 LINEAR_WRONG);
    cr_assert_eq(linear_check_prefix(history).verdict, LINEAR_WRONG);
    /* Had they not claimed to be the latest, they would be right. */
    for (i = 0; i < history->n_ops; i++) {
        history->ops[i].age_ms = HISTORY_ANY_AGE;
    }
    expect_linear(history);
}
