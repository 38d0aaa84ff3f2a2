/*
 * What the tools tell of a server that says OK to everything and has nothing to say,
 * or half of it: as a wrong address does, a proxy, or a server that is being written.
 */
#include "clients/front.h"

#include "grpc/health/v1/health.rpc.h"
#include "grpc/reflection/v1/reflection.rpc.h"
#include "kv/v1/cluster.rpc.h"
#include "kv/v1/kv.rpc.h"
#include "kv/v1/lease.rpc.h"
#include "kv/v1/maintenance.rpc.h"
#include "kv/v1/replication.rpc.h"
#include "payment/v1/payment.rpc.h"
#include "petstore/v1/petstore.rpc.h"
#include "support/hollow.h"

#include <stdio.h>
#include <stdlib.h>

#define WORDS_MAX 9

/* Serve them all at one address, which all tools are told. */
static struct rpcrt_server *
serve(struct front *front, struct hollow *hollows, size_t n, unsigned depth)
{
    char address[FRONT_PATH_SIZE + 8];
    struct rpcrt_server *server = NULL;
    size_t i;

    front_folder(front);
    front_write(front, "session", "a token\n");
    (void)snprintf(address, sizeof address, "ipc://%s/hollow.socket",
                   front->folder);
    cr_assert_eq(rpcrt_server_new(NULL, &server), RPCRT_OK);
    for (i = 0; i < n; i++) {
        hollows[i].depth = depth;
        hollow_serve(server, &hollows[i]);
    }
    cr_assert_eq(rpcrt_server_listen(server, address, NULL), RPCRT_OK);
    (void)setenv("KVCTL_ADDRESS", address, 1);
    (void)setenv("PAYCTL_ADDRESS", address, 1);
    (void)setenv("PETCTL_ADDRESS", address, 1);
    (void)setenv("RPCCTL_ADDRESS", address, 1);
    return server;
}

static struct hollow stores[] = {{.service = &kv_rpc},
                                 {.service = &kv_lease_rpc},
                                 {.service = &kv_maintenance_rpc},
                                 {.service = &kv_replication_rpc},
                                 {.service = &kv_cluster_rpc}};
static const char *const store_commands[][WORDS_MAX] = {
    {"put", "a", "b"},
    {"get", "a"},
    {"range"},
    {"watch", "--until-revision", "1"},
    {"del", "a"},
    {"txn", "--if", "version a = 0", "--then", "put a c"},
    {"store", "a"},
    {"load", "a"},
    {"lease", "grant", "1s"},
    {"lease", "revoke", "1"},
    {"lease", "get", "1"},
    {"lock", "--ttl", "200ms", "a", "--", "true"},
    {"status"},
    {"doctor"},
    {"snapshot", "/dev/null"},
    {"compact"},
    {"compact", "1"},
    {"members"},
    {"promote"},
};
#define N_STORE (sizeof store_commands / sizeof store_commands[0])

Test(hollow_replies, of_no_store_are_told_as_such, .timeout = 60)
{
    struct front front;
    struct rpcrt_server *server = serve(&front, stores, 5, 0);
    size_t i;

    for (i = 0; i < N_STORE; i++) {
        EXPECT_EXIT(&front, 1,
                    front_run(&front, "KVCTL", NULL, store_commands[i]));
        EXPECT_OUT(&front, "");
        EXPECT_IN(front.result.err, "the server sent no header");
    }
    rpcrt_server_free(server);
    front_close(&front);
}

/* Whatever is missing, from a depth on: a tool ends by itself. */
static void
try_all(unsigned depth, struct hollow *hollows, size_t n_hollows,
        const char *tool, const char *const (*commands)[WORDS_MAX],
        size_t n_commands)
{
    struct rpcrt_server *server;
    struct front front;
    size_t i;

    for (; depth < 3; depth++) {
        server = serve(&front, hollows, n_hollows, depth);
        for (i = 0; i < n_commands; i++) {
            cr_expect_lt(front_run(&front, tool, "x\n", commands[i]), 128,
                         "%s %s, depth %u", tool, commands[i][0], depth);
        }
        rpcrt_server_free(server);
        front_close(&front);
    }
}

Test(hollow_replies, end_no_kvctl, .timeout = 180)
{
    static const char *const more[][WORDS_MAX] = {
        {"cluster", "found"},
        {"cluster", "add", "ipc://x"},
        {"cluster", "status"},
        {"cluster", "status", "--json"},
        {"check"},
        {"members", "--json"},
        {"promote", "--accept-loss", "--ack", "async"},
        {"status", "--json"},
        {"range", "--json"}};

    try_all(1, stores, 5, "KVCTL", store_commands, N_STORE);
    try_all(0, stores, 5, "KVCTL", more, sizeof more / sizeof more[0]);
}

Test(hollow_replies, end_no_payctl, .timeout = 180)
{
    static struct hollow payment[] = {{.service = &payment_rpc}};
    static const char *const commands[][WORDS_MAX] = {
        {"issue", FRONT_GOOD_CARD, "--expiry", "12/98", "--balance", "1.00",
         "--currency", "EUR"},
        {"balance"},
        {"balance", FRONT_GOOD_CARD},
        {"authorize", FRONT_GOOD_CARD, "--expiry", "12/98", "--amount", "1.00",
         "--currency", "EUR"},
        {"capture", "x"},
        {"capture", "x", "--amount", "1.00"},
        {"void", "x"},
        {"refund", "x"},
        {"refund", "x", "--amount", "1.00"},
        {"show", "x"},
        {"list"},
        {"books"}};

    try_all(0, payment, 1, "PAYCTL", commands,
            sizeof commands / sizeof *commands);
}

Test(hollow_replies, end_no_petctl, .timeout = 180)
{
    static struct hollow shop[] = {{.service = &petstore_rpc}};
    static const char *const commands[][WORDS_MAX] = {
        {"list"},
        {"show", "x"},
        {"picture", "x"},
        {"cart"},
        {"cart", "add", "x"},
        {"cart", "remove", "x"},
        {"checkout", "--card", FRONT_GOOD_CARD, "--expiry", "12/98"},
        {"checkout", "--card", FRONT_GOOD_CARD, "--expiry", "12/98",
         "--total=1"},
        {"orders"},
        {"order", "x"},
        {"cancel", "x"},
        {"add", "--species", "cat", "--name", "x", "--price", "1.00"},
        {"update", "x", "--price", "1.00"},
        {"remove", "x"},
        {"login", "x", "--password-file", "-"}};

    try_all(0, shop, 1, "PETCTL", commands, sizeof commands / sizeof *commands);
}

Test(hollow_replies, end_no_rpcctl, .timeout = 180)
{
    static struct hollow admin[] = {
        {.service = &grpc_reflection_v1_server_reflection_rpc},
        {.service = &grpc_health_v1_health_rpc}};
    static const char *const commands[][WORDS_MAX] = {{"ls"},
                                                      {"ls", "x.X"},
                                                      {"describe"},
                                                      {"describe", "x.X"},
                                                      {"template", "x.X/Y"},
                                                      {"call", "x.X/Y"},
                                                      {"health"},
                                                      {"health", "x"}};

    try_all(0, admin, 2, "RPCCTL", commands,
            sizeof commands / sizeof *commands);
}
