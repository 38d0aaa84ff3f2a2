/*
 * Certificates that are changed while a server or a client runs: connections to
 * come go by the new ones, no call is lost, and what can't be read changes
 * nothing.
 */
#include "support/probe.h"

#include <pthread.h>
#include <rpcrt/http.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* A server with three addresses, each with files of its own. Each end reloads while
 * the program has chosen the other engine for tls+tcp://, and must keep its own. */
enum end { NATIVE, HTTP, NATIVE_OPENSSL, N_ENDS };
static const char *const schemes[N_ENDS] = {"tls+tcp", "https", "tls+tcp"};

static struct reloaded {
    struct probe probe;
    struct rpcrt_server *server;
    char folder[64];
    char files[N_ENDS][2][80]; /* certificate and key */
    char shown[2][80];         /* the same of a client */
    char dialed[N_ENDS][64];
} ground;

static void
copy_file(const char *from, const char *to)
{
    static char text[16384];
    FILE *in = fopen(from, "r");
    FILE *out = fopen(to, "w");
    size_t size;

    cr_assert(in != NULL && out != NULL, "%s", from);
    size = fread(text, 1, sizeof text, in);
    cr_assert_eq(fwrite(text, 1, size, out), size);
    (void)fclose(in);
    cr_assert_eq(fclose(out), 0);
}

/* Put a certificate and its key where they are read. */
static void
put_pair(char files[2][80], const char *name)
{
    char path[64];

    (void)snprintf(path, sizeof path, "%s.pem", name);
    copy_file(bed_cert(path), files[0]);
    (void)snprintf(path, sizeof path, "%s.key", name);
    copy_file(bed_cert(path), files[1]);
}

/* Have an address show the certificate of that name once it is read. */
static void
put_files(enum end end, const char *name)
{
    put_pair(ground.files[end], name);
}

static void
open_ground(void)
{
    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
    cr_assert_eq(setenv("BED_HTTP", "grpc", 1), 0);
    (void)snprintf(ground.folder, sizeof ground.folder, "/tmp/rpcrt-XXXXXX");
    cr_assert_not_null(mkdtemp(ground.folder));
    (void)umask(077);
    (void)snprintf(ground.shown[0], sizeof ground.shown[0], "%s/client.pem",
                   ground.folder);
    (void)snprintf(ground.shown[1], sizeof ground.shown[1], "%s/client.key",
                   ground.folder);
    for (enum end end = NATIVE; end < N_ENDS; end++) {
        struct rpcrt_tls tls = {.ca_file = bed_cert("ca.pem"),
                                .cert_file = ground.files[end][0],
                                .key_file = ground.files[end][1],
                                .client_cert_optional = true};
        char address[32];

        (void)snprintf(ground.files[end][0], sizeof ground.files[end][0],
                       "%s/%d.pem", ground.folder, (int)end);
        (void)snprintf(ground.files[end][1], sizeof ground.files[end][1],
                       "%s/%d.key", ground.folder, (int)end);
        put_files(end, "server");
        (void)snprintf(address, sizeof address, "%s://127.0.0.1:0",
                       schemes[end]);
        bed_use_openssl(end == NATIVE_OPENSSL);
        if (end == NATIVE) {
            ground.server = bed_serve(&ground.probe, address, &tls, NULL);
        } else {
            cr_assert_eq(rpcrt_server_listen(ground.server, address, &tls),
                         RPCRT_OK, "%s", rpcrt_last_error());
        }
        (void)snprintf(ground.dialed[end], sizeof ground.dialed[end], "%s%s",
                       end == HTTP ? "grpcs" : schemes[end],
                       strstr(rpcrt_server_address(ground.server, end), "://"));
    }
}

static void
close_ground(void)
{
    rpcrt_server_free(ground.server);
    for (enum end end = NATIVE; end < N_ENDS; end++) {
        (void)unlink(ground.files[end][0]);
        (void)unlink(ground.files[end][1]);
    }
    (void)unlink(ground.shown[0]);
    (void)unlink(ground.shown[1]);
    cr_expect_eq(rmdir(ground.folder), 0);
}

TestSuite(reload, .init = open_ground, .fini = close_ground);

static struct rpcrt_channel *
dial_with(enum end end, const struct rpcrt_tls *tls)
{
    const struct rpcrt_channel_options options = {.tls = tls,
                                                  .connect_timeout_ms = 5000,
                                                  .backoff_ms_min = 5000,
                                                  .backoff_ms_max = 5000};
    struct rpcrt_channel *channel;

    bed_use_openssl(end == NATIVE_OPENSSL);
    channel = bed_channel(ground.dialed[end], &options);
    bed_use_openssl(end != NATIVE_OPENSSL);
    return channel;
}

static struct rpcrt_channel *
dial(enum end end, const char *authority)
{
    const struct rpcrt_tls tls = {.ca_file = bed_cert(authority)};

    return dial_with(end, &tls);
}

static enum rpcrt_code
make_call(struct rpcrt_channel *channel)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;
    CALL_OF(call, bed_call(channel, 10000));
    enum rpcrt_code code = probe_echo(call, &request, &reply);

    return code;
}

/* Whether somebody new who trusts an authority is served. */
static bool
is_trusted(enum end end, const char *authority)
{
    CHANNEL_OF(channel, dial(end, authority));
    enum rpcrt_code code = make_call(channel);

    return code == RPCRT_OK;
}

/* Somebody who calls all the time. */
struct caller {
    struct rpcrt_channel *channel;
    pthread_t thread;
    atomic_bool stop;
    atomic_uint n_calls;
    atomic_uint n_failed;
};

static void *
call_on(void *arg)
{
    struct caller *caller = arg;

    while (!atomic_load(&caller->stop)) {
        if (make_call(caller->channel) != RPCRT_OK) {
            atomic_fetch_add(&caller->n_failed, 1);
        }
        atomic_fetch_add(&caller->n_calls, 1);
    }
    return NULL;
}

Test(reload, changes_certificates_and_loses_no_call, .timeout = 60)
{
    struct caller callers[N_ENDS] = {{.n_calls = 0}};

    for (enum end end = NATIVE; end < N_ENDS; end++) {
        callers[end].channel = dial(end, "ca.pem");
        cr_assert_eq(make_call(callers[end].channel), RPCRT_OK);
        cr_assert_eq(
            pthread_create(&callers[end].thread, NULL, call_on, &callers[end]),
            0);
        put_files(end, "test/other-server");
    }
    cr_assert_eq(rpcrt_server_reload_tls(ground.server), RPCRT_OK, "%s",
                 rpcrt_last_error());
    for (enum end end = NATIVE; end < N_ENDS; end++) {
        unsigned n_calls = atomic_load(&callers[end].n_calls);

        cr_expect(is_trusted(end, "test/other-ca.pem"), "%s", schemes[end]);
        cr_expect_not(is_trusted(end, "ca.pem"), "%s", schemes[end]);
        while (atomic_load(&callers[end].n_calls) < n_calls + 10) {
            bed_sleep_ms(1);
        }
        atomic_store(&callers[end].stop, true);
        (void)pthread_join(callers[end].thread, NULL);
        cr_expect_eq(atomic_load(&callers[end].n_failed), 0);
        rpcrt_channel_free(callers[end].channel);
    }
}

/* The second address has a key that is not that of its certificate: so the first
 * one keeps what it had, too. */
Test(reload, leaves_all_as_it_was_when_a_file_is_wrong, .timeout = 60)
{
    put_files(NATIVE, "test/other-server");
    put_files(HTTP, "test/other-server");
    copy_file(bed_cert("server.key"), ground.files[HTTP][1]);
    cr_expect_eq(rpcrt_server_reload_tls(ground.server),
                 RPCRT_FAILED_PRECONDITION);
    cr_expect_not_null(strstr(rpcrt_last_error(), ground.files[HTTP][1]), "%s",
                       rpcrt_last_error());
    cr_expect(is_trusted(NATIVE, "ca.pem"));
    cr_expect(is_trusted(HTTP, "ca.pem"));
}

/* -- a client's ------------------------------------------------------------ */

/* One that has expired is refused. The next one counts when it is read, without
 * a wait, and for new connections alone. */
Test(reload, has_a_channel_show_its_new_certificate, .timeout = 60)
{
    const struct rpcrt_tls tls = {.ca_file = bed_cert("ca.pem"),
                                  .cert_file = ground.shown[0],
                                  .key_file = ground.shown[1]};

    for (enum end end = NATIVE; end < N_ENDS; end++) {
        put_pair(ground.shown, "test/expired-client");
        CHANNEL_OF(channel, dial_with(end, &tls));
        cr_expect_eq(make_call(channel), RPCRT_UNAVAILABLE);
        put_pair(ground.shown, "client");
        cr_assert_eq(rpcrt_channel_reload_tls(channel), RPCRT_OK, "%s",
                     rpcrt_last_error());
        cr_expect_eq(make_call(channel), RPCRT_OK, "%s", schemes[end]);

        put_pair(ground.shown, "test/expired-client");
        cr_assert_eq(rpcrt_channel_reload_tls(channel), RPCRT_OK);
        cr_expect_eq(make_call(channel), RPCRT_OK, "the connection stays");
    }
}

Test(reload, leaves_a_channel_as_it_was_when_a_file_is_wrong, .timeout = 60)
{
    const struct rpcrt_tls tls = {.ca_file = bed_cert("ca.pem"),
                                  .cert_file = ground.shown[0],
                                  .key_file = ground.shown[1]};

    for (enum end end = NATIVE; end < N_ENDS; end++) {
        put_pair(ground.shown, "client");
        CHANNEL_OF(channel, dial_with(end, &tls));
        cr_expect_eq(rpcrt_channel_check_tls(channel), RPCRT_OK);
        copy_file(bed_cert("server.key"), ground.shown[1]);
        cr_expect_eq(rpcrt_channel_check_tls(channel),
                     RPCRT_FAILED_PRECONDITION);
        cr_expect_eq(rpcrt_channel_reload_tls(channel),
                     RPCRT_FAILED_PRECONDITION);
        cr_expect_not_null(strstr(rpcrt_last_error(), ground.shown[1]), "%s",
                           rpcrt_last_error());
        cr_expect_eq(make_call(channel), RPCRT_OK, "%s", schemes[end]);
    }
}
