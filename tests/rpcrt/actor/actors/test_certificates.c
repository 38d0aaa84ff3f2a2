/*
 * Processes that reach each other by TLS: new certificates come to those that run.
 */
#include "tests/rpcrt/actor/actors/system.h"

#include "support/daemon.h"
#include "support/probe.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define ACCOUNTS 20

static char cert[96];
static char key[96];

static void
put(const char *name, const char *path)
{
    char *whole = realpath(bed_cert(name), NULL);

    cr_assert_not_null(whole);
    (void)unlink(path);
    cr_assert_eq(symlink(whole, path), 0);
    free(whole);
}

/* How many of the accounts the first process reaches, wherever they are. */
static unsigned
count_reached(struct node *node, uint32_t timeout_ms)
{
    unsigned n = 0;

    for (int i = 0; i < ACCOUNTS; i++) {
        Test__Actors__PayRequest request = TEST__ACTORS__PAY_REQUEST__INIT;
        const Test__Actors__AccountState *reply;
        CALL_OF(call, bed_call(node->channel, timeout_ms));
        char name[16];

        (void)snprintf(name, sizeof name, "account-%d", i);
        request.amount = 1;
        cr_assert_eq(rpcrt_call_set_metadata_text(call, RPCRT_ACTOR_KEY, name),
                     RPCRT_OK);
        n += account_pay(call, &request, &reply) == RPCRT_OK;
    }
    return n;
}

Test(certificates, of_processes_are_renewed_while_they_run, .timeout = 60)
{
    char *ca = strdup(bed_cert("ca.pem"));
    const struct rpcrt_tls tls = {
        .ca_file = ca, .cert_file = cert, .key_file = key};
    struct stack *stack = memory_store_start("inproc");
    struct node nodes[2];
    char folder[64];

    daemon_folder_make(folder);
    (void)snprintf(cert, sizeof cert, "%s/cert", folder);
    (void)snprintf(key, sizeof key, "%s/key", folder);
    put("test/expired-member.pem", cert);
    put("test/expired-member.key", key);
    node_start_secure(&nodes[0], stack, &tls, 1000);
    node_start_secure(&nodes[1], stack, &tls, 1000);
    do { /* until the first has called the second, whose half it was */
        put("test/expired-member.pem", cert);
        put("test/expired-member.key", key);
        (void)count_reached(&nodes[0], 50);
        put("member.pem", cert);
        put("server.key", key);
    } while (rpcrt_actors_reload_tls(nodes[0].actors) == RPCRT_OK);
    cr_expect_not_null(strstr(rpcrt_last_error(), key), "%s",
                       rpcrt_last_error());

    put("member.key", key);
    for (int i = 0; i < 2; i++) {
        cr_expect_eq(rpcrt_server_reload_tls(nodes[i].server), RPCRT_OK);
    }
    cr_expect_lt(count_reached(&nodes[0], 50), (unsigned)ACCOUNTS,
                 "it shows the old one when it calls");
    for (int i = 0; i < 2; i++) {
        cr_expect_eq(rpcrt_actors_reload_tls(nodes[i].actors), RPCRT_OK);
    }
    while (count_reached(&nodes[0], 5000) < ACCOUNTS) {
        bed_sleep_ms(1);
    }
    node_stop(&nodes[0]);
    node_stop(&nodes[1]);
    stack_stop(stack);
    daemon_folder_remove(folder);
    free(ca);
}
