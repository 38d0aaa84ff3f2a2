/*
 * Two servers before one etcd cluster, and clients that meet on a few keys by
 * both of them: together they are what one register a key would be, also while
 * tests/kv/in_etcd.sh kills the members one by one.
 */
#include "kv/api/kv.h"
#include "tests/support/clients.h"
#include "tests/support/linear.h"

#include <criterion/criterion.h>
#include <rpcrt/rpcrt.h>
#include <stdlib.h>

#define N_SERVERS 2u

struct front {
    struct rpcrt_server *server;
    struct kvs_service service;
};

static void
front_open(struct front *front, const char *prefix)
{
    const struct kvs_etcd_flags flags = {.address = getenv("CONTRACT_ETCD"),
                                         .prefix = prefix};
    struct common_error error = {.text = ""};

    cr_assert_eq(kvs_etcd_open(&flags, &error, &front->service.engine),
                 RPCRT_OK, "%s", error.text);
    cr_assert_eq(rpcrt_server_new(NULL, &front->server), RPCRT_OK);
    cr_assert_eq(kvs_service_serve(front->server, &front->service), RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(front->server, "tcp://127.0.0.1:0", NULL),
                 RPCRT_OK);
}

static void
front_close(struct front *front)
{
    rpcrt_server_free(front->server);
    kvs_service_fini(&front->service);
    kvs_engine_close(front->service.engine);
}

/* Each client goes from one to the other. */
static unsigned
choose(void *turns, unsigned client, bool reads)
{
    atomic_uint *turn = turns;

    (void)client;
    (void)reads;
    return atomic_fetch_add(turn, 1) % N_SERVERS;
}

Test(etcd_members, are_linearizable_by_several_servers, .timeout = 120)
{
    atomic_uint turn = 0;
    struct clients_options options = {.n_clients = 8,
                                      .n_keys = 3,
                                      .n_ops = 5000,
                                      .run_ms = 8000,
                                      .timeout_ms = 8000,
                                      .choose = choose,
                                      .arg = &turn};
    struct front fronts[N_SERVERS] = {{.server = NULL}};
    struct history history;
    char prefix[KVS_ID_DIGITS + 1];
    size_t n_done = 0;
    size_t i;

    if (getenv("CONTRACT_ETCD") == NULL ||
        strchr(getenv("CONTRACT_ETCD"), ',') == NULL) {
        cr_skip_test("CONTRACT_ETCD has not several members");
    }
    kvs_id_make(prefix);
    for (i = 0; i < N_SERVERS; i++) {
        front_open(&fronts[i], prefix);
        options.servers[i].address = rpcrt_server_address(fronts[i].server, 0);
    }
    history_init(&history);
    clients_end(clients_start(&options, &history));
    for (i = 0; i < history.n_ops; i++) {
        n_done += history.ops[i].outcome == HISTORY_DONE;
    }
    cr_expect_gt(n_done, 100);
    expect_right(&history, linear_check(&history, LINEAR_MEMORY_MAX));
    expect_right(&history, linear_check_prefix(&history));
    history_fini(&history);
    for (i = 0; i < N_SERVERS; i++) {
        front_close(&fronts[i]);
    }
}
