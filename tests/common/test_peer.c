/*
 * How a daemon calls another one: with TLS wherever it has certificates and the
 * address leaves the choice.
 */
#include "common/peer.h"

#include "support/probe.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* One call through a peer; returns how it ended. */
static enum rpcrt_code
make_call(const char *address, const struct rpcrt_tls *tls)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__CountReply *reply;
    struct common_peer peer = {.channel = NULL};
    struct common_error error;
    struct rpcrt_call *call = NULL;
    enum rpcrt_code code;

    cr_assert_eq(common_peer_open(address, tls, NULL, NULL, &error, &peer),
                 RPCRT_OK, "%s", error.text);
    cr_assert_eq(common_peer_call(&peer, BED_TIMEOUT_MS, &call), RPCRT_OK);
    code = probe_count(call, &request, &reply);
    rpcrt_call_free(call);
    common_peer_close(&peer);
    return code;
}

Test(peer, sends_nothing_in_the_clear_to_a_name_if_it_has_certificates,
     .timeout = 60)
{
    const struct rpcrt_tls none = {.ca_file = NULL};
    char name[RPCRT_ADDRESS_SIZE];
    struct common_peer peer;
    struct common_error error;
    struct rpcrt_tls server;
    struct rpcrt_tls client;

    bed_tls(&server, &client);
    BED(bed, "tcp", NULL, NULL);
    (void)snprintf(name, sizeof(name), "dns:///localhost%s",
                   strrchr(bed.address, ':'));
    cr_expect_eq(make_call(name, &client), RPCRT_UNAVAILABLE);
    cr_expect_eq(atomic_load(&bed.probe.n_counted), 0u);
    cr_expect_eq(make_call(name, &none), RPCRT_OK);
    cr_expect_eq(make_call(bed.address, &client), RPCRT_OK);
    cr_expect_eq(common_peer_open("tls+tcp://127.0.0.1:1", &none, NULL, NULL,
                                  &error, &peer),
                 RPCRT_INVALID_ARGUMENT);
    cr_expect_not_null(strstr(error.text, "-tls-ca FILE is missing"));
}

/* -- a token that is replaced ---------------------------------------------- */

static atomic_uint n_shown[2]; /* calls with the one token, and the other */

static enum rpcrt_code
look_at_token(void *arg, struct rpcrt_ctx *ctx)
{
    size_t size;
    const char *shown = rpcrt_ctx_metadata(ctx, "authorization", &size);

    (void)arg;
    if (shown == NULL) {
        return rpcrt_ctx_fail(ctx, RPCRT_UNAUTHENTICATED, "no token");
    }
    if (strcmp(shown, "Bearer one") == 0) {
        n_shown[0]++;
    } else if (strcmp(shown, "Bearer another") == 0) {
        n_shown[1]++;
    } else {
        return rpcrt_ctx_fail(ctx, RPCRT_UNAUTHENTICATED, "'%s'", shown);
    }
    return RPCRT_OK;
}

static void
add_look(struct rpcrt_server *server)
{
    const struct rpcrt_server_interceptor look = {.begin = look_at_token};

    cr_assert_eq(rpcrt_server_add_interceptor(server, &look), RPCRT_OK);
}

static void
write_token(const char *path, const char *token)
{
    FILE *file = fopen(path, "w");

    cr_assert_not_null(file);
    cr_assert_gt(fprintf(file, "%s\n", token), 0);
    cr_assert_eq(fclose(file), 0);
}

/* Use one call again and again, as the store's are. */
struct caller {
    struct rpcrt_call *call;
    atomic_bool ended;
    atomic_uint n_failed;
};

static void *
call_on(void *arg)
{
    struct caller *caller = arg;
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__CountReply *reply;

    while (!caller->ended) {
        caller->n_failed +=
            probe_count(caller->call, &request, &reply) != RPCRT_OK;
    }
    return NULL;
}

Test(peer, is_shown_the_present_token_with_each_use_of_a_call, .timeout = 60)
{
    char path[] = "/tmp/rpcrt-token-XXXXXX";
    int fd = mkstemp(path);
    struct caller caller = {.call = NULL};
    struct common_peer peer;
    struct common_error error;
    pthread_t thread;
    struct bed bed;

    cr_assert_geq(fd, 0);
    write_token(path, "one");
    bed_before_listening = add_look;
    bed_open(&bed, "tcp", NULL, NULL);
    cr_assert_eq(common_peer_open(bed.address, NULL, path, NULL, &error, &peer),
                 RPCRT_OK, "%s", error.text);
    cr_assert_eq(common_peer_call(&peer, BED_TIMEOUT_MS, &caller.call),
                 RPCRT_OK);
    cr_assert_eq(pthread_create(&thread, NULL, call_on, &caller), 0);
    for (unsigned i = 0; i < 20; i++) {
        unsigned before = n_shown[i % 2];
        unsigned ms = 0;

        while (n_shown[i % 2] == before) {
            cr_assert_lt(ms++, BED_TIMEOUT_MS / 4, "the old token is shown");
            bed_sleep_ms(1);
        }
        write_token(path, i % 2 == 0 ? "another" : "one");
        cr_assert_eq(common_reloadables_check(&error), RPCRT_OK);
        cr_assert_eq(common_reloadables_apply(&error), RPCRT_OK);
    }
    caller.ended = true;
    (void)pthread_join(thread, NULL);
    cr_expect_eq(caller.n_failed, 0u);
    rpcrt_call_free(caller.call);
    common_peer_close(&peer);
    bed_close(&bed);
    (void)close(fd);
    (void)unlink(path);
}
