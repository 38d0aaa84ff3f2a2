/*
 * Health and reflection of the project's own servers, as programs.
 */
#include "grpc/health/v1/health.client.h"
#include "grpc/reflection/v1/reflection.client.h"
#include "tests/rpcrt/admin/ground.h"
#include "tests/support/daemon.h"

#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

TestSuite(daemons, .timeout = 30);

static struct rpcrt_channel *
dial(const char *address, const struct rpcrt_tls *tls)
{
    struct rpcrt_channel_options options = {.tls = tls};

    return bed_channel(address, &options);
}

/* A kvd that lets nobody do anything without a token, with one more flag. */
static struct rpcrt_channel *
start(struct daemon *daemon, const char *folder, const char *flag)
{
    char tokens[128];
    const char *arguments[] = {"--listen", "tcp://127.0.0.1:0",
                               "--engine", "memory",
                               "--tokens", tokens,
                               flag,       NULL};
    FILE *file;

    (void)snprintf(tokens, sizeof tokens, "%s/tokens", folder);
    file = fopen(tokens, "w");
    cr_assert_not_null(file);
    cr_assert(fprintf(file, "red %064d\n", 7) > 0);
    cr_assert_eq(fclose(file), 0);
    cr_assert(daemon_start(daemon, "KVD", arguments, NULL));
    return dial(daemon->address, NULL);
}

static void
expect_serving(struct rpcrt_channel *channel, const char *service)
{
    enum rpcrt_health_status status = RPCRT_HEALTH_UNKNOWN;

    CALL(call, channel);
    expect_ok(call, rpcrt_health_check(call, service, &status));
    cr_assert_eq(status, RPCRT_HEALTH_SERVING);
}

/* Ask for the list of services, and count them; the code tells how the stream
 * ended. */
static size_t
count_services(struct rpcrt_channel *channel, enum rpcrt_code *ret_code)
{
    Grpc__Reflection__V1__ServerReflectionRequest question;
    const Grpc__Reflection__V1__ServerReflectionResponse *answer;
    size_t n = 0;

    CALL(call, channel);
    grpc__reflection__v1__server_reflection_request__init(&question);
    question.message_request_case =
        GRPC__REFLECTION__V1__SERVER_REFLECTION_REQUEST__MESSAGE_REQUEST_LIST_SERVICES;
    question.list_services = (char *)(uintptr_t)"";
    grpc_reflection_v1_server_reflection_server_reflection_info_open(call);
    if (grpc_reflection_v1_server_reflection_server_reflection_info_send(
            call, &question) &&
        grpc_reflection_v1_server_reflection_server_reflection_info_next(
            call, &answer)) {
        n = answer->list_services_response->n_service;
    }
    *ret_code =
        grpc_reflection_v1_server_reflection_server_reflection_info_finish(
            call);
    return n;
}

Test(daemons, tell_health_and_interface_without_a_token)
{
    enum rpcrt_code code;
    struct rpcrt_channel *channel;
    struct daemon daemon;
    char folder[64];

    daemon_folder_make(folder);
    channel = start(&daemon, folder, NULL);
    expect_serving(channel, "");
    expect_serving(channel, "kv.v1.Kv");
    /* Its own, health, and two versions of reflection. */
    cr_assert_geq(count_services(channel, &code), 4);
    cr_assert_eq(code, RPCRT_OK);
    rpcrt_channel_free(channel);
    cr_assert_eq(daemon_end(&daemon, SIGTERM), 0);
    daemon_folder_remove(folder);
}

Test(daemons, report_a_shutdown_but_serve_during_its_delay)
{
    const Grpc__Health__V1__HealthCheckRequest request =
        GRPC__HEALTH__V1__HEALTH_CHECK_REQUEST__INIT;
    const Grpc__Health__V1__HealthCheckResponse *message;
    enum rpcrt_health_status status;
    struct daemon daemon;

    DAEMON_FOLDER(folder);
    CHANNEL_OF(channel, start(&daemon, folder, "--drain-delay-ms=600000"));
    CALL(watch, channel);
    CALL(call, channel);
    grpc_health_v1_health_watch_open(watch, &request);
    cr_assert(grpc_health_v1_health_watch_next(watch, &message));
    cr_assert_eq(kill(daemon.pid, SIGTERM), 0);
    cr_assert(grpc_health_v1_health_watch_next(watch, &message));
    cr_expect_eq((int)message->status, RPCRT_HEALTH_NOT_SERVING);
    bed_sleep_ms(50);
    expect_ok(call, rpcrt_health_check(call, "", &status));
    cr_expect_eq(status, RPCRT_HEALTH_NOT_SERVING);
    (void)daemon_end(&daemon, SIGKILL);
}

/* A supervisor may start them from a thread that blocks signals. */
Test(daemons, unblock_the_signals_that_end_them)
{
    struct daemon daemon;
    unsigned long long blocked = ~0ull;
    char folder[64];
    char line[256];
    sigset_t signals;
    FILE *status;

    (void)sigemptyset(&signals);
    (void)sigaddset(&signals, SIGTERM);
    (void)sigaddset(&signals, SIGINT);
    cr_assert_eq(pthread_sigmask(SIG_BLOCK, &signals, NULL), 0);
    daemon_folder_make(folder);
    rpcrt_channel_free(start(&daemon, folder, NULL));
    (void)snprintf(line, sizeof line, "/proc/%d/status", (int)daemon.pid);
    /* It blocks all for a moment when it starts a thread. */
    for (unsigned i = 0; (blocked >> (SIGTERM - 1) & 1) != 0; i++) {
        char text[256];

        cr_assert_lt(i, BED_TIMEOUT_MS / 10, "SIGTERM stays blocked");
        status = fopen(line, "r");
        cr_assert_not_null(status);
        while (fgets(text, sizeof text, status) != NULL) {
            if (strncmp(text, "SigBlk:", 7) == 0) {
                blocked = strtoull(text + 7, NULL, 16);
            }
        }
        (void)fclose(status);
        bed_sleep_ms(10);
    }
    cr_assert_eq(blocked >> (SIGINT - 1) & 1, 0);
    cr_assert_eq(daemon_end(&daemon, SIGTERM), 0);
    daemon_folder_remove(folder);
}

Test(daemons, keep_the_interface_to_themselves_when_told_so)
{
    enum rpcrt_code code;
    struct rpcrt_channel *channel;
    struct daemon daemon;
    char folder[64];

    daemon_folder_make(folder);
    channel = start(&daemon, folder, "--no-reflection");
    expect_serving(channel, "");
    cr_assert_eq(count_services(channel, &code), 0);
    cr_assert_eq(code, RPCRT_UNIMPLEMENTED);
    rpcrt_channel_free(channel);
    cr_assert_eq(daemon_end(&daemon, SIGTERM), 0);
    daemon_folder_remove(folder);
}

Test(daemons, say_that_they_shut_down_and_are_not_kept_from_it)
{
    Grpc__Health__V1__HealthCheckRequest request;
    const Grpc__Health__V1__HealthCheckResponse *message;
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;
    struct daemon daemon;
    char folder[64];

    grpc__health__v1__health_check_request__init(&request);
    daemon_folder_make(folder);
    channel = start(&daemon, folder, NULL);
    call = bed_call(channel, BED_TIMEOUT_MS);
    grpc_health_v1_health_watch_open(call, &request);
    cr_assert(grpc_health_v1_health_watch_next(call, &message));
    cr_assert_eq((int)message->status, RPCRT_HEALTH_SERVING);
    cr_assert_eq(kill(daemon.pid, SIGTERM), 0);
    cr_assert(grpc_health_v1_health_watch_next(call, &message));
    cr_assert_eq((int)message->status, RPCRT_HEALTH_NOT_SERVING);
    cr_assert_not(grpc_health_v1_health_watch_next(call, &message));
    expect_code(call, RPCRT_UNAVAILABLE,
                grpc_health_v1_health_watch_finish(call));
    /* Exit code 0: no call had to be cancelled. */
    cr_assert_eq(daemon_end(&daemon, 0), 0);
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
    daemon_folder_remove(folder);
}

/* The code of a call on a new connection. */
static enum rpcrt_code
check_anew(const char *address, const struct rpcrt_tls *tls)
{
    CHANNEL_OF(channel, dial(address, tls));
    CALL(call, channel);
    enum rpcrt_health_status status;
    enum rpcrt_code code = rpcrt_health_check(call, "", &status);

    cr_expect(code == RPCRT_OK ||
                  strstr(rpcrt_call_message(call), "revoked") != NULL,
              "%s", rpcrt_call_message(call));
    return code;
}

static void
link_certificate(const char *name, const char *path)
{
    char *whole = realpath(bed_cert(name), NULL);

    cr_assert_not_null(whole);
    (void)unlink(path);
    cr_assert_eq(symlink(whole, path), 0);
    free(whole);
}

Test(daemons, reload_their_revocation_list_on_sighup)
{
    const struct rpcrt_tls device = {.ca_file = bed_cert("ca.pem"),
                                     .cert_file = bed_cert("test/device.pem"),
                                     .key_file = bed_cert("test/device.key")};
    struct rpcrt_tls server;
    struct rpcrt_tls client;
    struct daemon daemon;
    char folder[64];
    char crl[80];

    bed_tls(&server, &client);
    daemon_folder_make(folder);
    (void)snprintf(crl, sizeof crl, "%s/crl.pem", folder);
    link_certificate("test/crl-empty.pem", crl);
    {
        const char *arguments[] = {"--listen",
                                   "tls+tcp://127.0.0.1:0",
                                   "--engine",
                                   "memory",
                                   "--no-auth",
                                   "--tls-cert",
                                   server.cert_file,
                                   "--tls-key",
                                   server.key_file,
                                   "--tls-ca",
                                   server.ca_file,
                                   "--tls-crl",
                                   crl,
                                   NULL};

        cr_assert(daemon_start(&daemon, "KVD", arguments, NULL));
    }
    cr_assert_eq(check_anew(daemon.address, &device), RPCRT_OK);
    link_certificate("test/crl.pem", crl);
    cr_assert_eq(kill(daemon.pid, SIGHUP), 0);
    while (check_anew(daemon.address, &device) == RPCRT_OK) {
        bed_sleep_ms(20);
    }
    cr_expect_eq(check_anew(daemon.address, &client), RPCRT_OK);
    cr_assert_eq(daemon_end(&daemon, SIGTERM), 0);
    daemon_folder_remove(folder);
}

Test(daemons, ask_clients_to_reconnect_at_the_connection_age)
{
    struct rpcrt_endpoint_stats endpoint = {.connects = 0};
    struct rpcrt_channel_stats stats;
    struct daemon daemon;

    DAEMON_FOLDER(folder);
    CHANNEL_OF(channel, start(&daemon, folder, "--connection-age-ms=20"));
    while (endpoint.connects < 2) {
        expect_serving(channel, "");
        bed_sleep_ms(5);
        cr_assert_eq(rpcrt_channel_get_stats(channel, &stats, &endpoint, 1), 1);
    }
    cr_assert_eq(daemon_end(&daemon, SIGTERM), 0);
}

/* No version of mbedTLS knows Ed25519, so such a certificate shows which engine runs. */
Test(daemons, and_tools_use_the_tls_engine_of_their_flag)
{
    struct daemon_result result;
    struct daemon daemon;
    char command[512];

    DAEMON_FOLDER(folder);
    (void)snprintf(
        command, sizeof command,
        "cd %s && openssl req -x509 -newkey ed25519 -nodes -subj "
        "/CN=kvd -addext subjectAltName=IP:127.0.0.1 -keyout own.key "
        "-addext basicConstraints=CA:FALSE -out own.pem 2>log",
        folder);
    cr_assert_eq(system(command), 0);
    const struct daemon_options options = {.folder = folder};
    const char *kvd[] = {
        "--tls-engine", "openssl", "--listen",   "tls+tcp://127.0.0.1:0",
        "--engine",     "memory",  "--tls-cert", "own.pem",
        "--tls-key",    "own.key", "--no-auth",  NULL};
    const char *kvctl[] = {"--tls-engine", "openssl",  "--address",
                           daemon.address, "--tls-ca", "own.pem",
                           "status",       NULL};

    /* Without the flag, both use OpenSSL. */
    cr_assert(daemon_start(&daemon, "KVD", kvd + 2, &options));
    daemon_run_in(folder, "KVCTL", kvctl + 2, NULL, &result);
    cr_expect_eq(result.exit_code, 0, "%s", result.err);
    daemon_run_in(folder, "KVCTL", kvctl, NULL, &result);
    cr_expect_eq(result.exit_code, 0, "%s", result.err);
    kvctl[1] = kvd[1] = "mbedtls";
    daemon_run_in(folder, "KVCTL", kvctl, NULL, &result);
    cr_expect_not_null(strstr(result.err, "own.pem"), "%s", result.err);
    cr_expect_not(daemon_start(&(struct daemon){0}, "KVD", kvd, &options));
    kvctl[1] = kvd[1] = "gnutls";
    daemon_run_in(folder, "KVCTL", kvctl, NULL, &result);
    cr_expect_not_null(strstr(result.err, "expected mbedtls or openssl"));
    daemon_run_in(folder, "KVD", kvd, NULL, &result);
    cr_expect_not_null(strstr(result.err, "expected mbedtls or openssl"));
    cr_assert_eq(daemon_end(&daemon, SIGTERM), 0);
}

/* `flag` may be NULL. The daemon ends at once, since it has no certificate. */
static void
expect_engine(const char *program, const char *flag, const char *words)
{
    const char *arguments[] = {"--listen", "tls+tcp://127.0.0.1:0",
                               "--check-files", flag, NULL};
    struct daemon_result result;

    DAEMON_FOLDER(folder);
    daemon_run_in(folder, program, arguments, NULL, &result);
    result.err[strcspn(result.err, "\n")] = '\0';
    cr_expect_not_null(strstr(result.err, words), "%s: %s", program,
                       result.err);
}

Test(daemons, name_their_tls_engine_in_the_first_line)
{
    expect_engine("KVD", NULL, "TLS engine openssl");
    expect_engine("KVD", "--tls-engine=mbedtls", "TLS engine mbedtls");
    expect_engine("PAYMENTD", NULL, "TLS engine mbedtls");
    expect_engine("PAYMENTD", "--tls-engine=openssl", "TLS engine openssl");
    expect_engine("PETSTORED", NULL, "TLS engine mbedtls");
}

Test(daemons, ask_for_certificates_before_telling_anything)
{
    struct rpcrt_tls server;
    struct rpcrt_tls client;
    struct rpcrt_tls stranger;
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;
    enum rpcrt_health_status status;
    struct daemon daemon;

    bed_tls(&server, &client);
    {
        const char *arguments[] = {"--listen",         "tls+tcp://127.0.0.1:0",
                                   "--engine",         "memory",
                                   "--no-auth",        "--tls-cert",
                                   server.cert_file,   "--tls-key",
                                   server.key_file,    "--tls-ca",
                                   bed_cert("ca.pem"), NULL};

        cr_assert(daemon_start(&daemon, "KVD", arguments, NULL));
    }
    stranger = client;
    stranger.cert_file = NULL;
    stranger.key_file = NULL;
    channel = dial(daemon.address, &stranger);
    call = bed_call(channel, BED_TIMEOUT_MS);
    expect_code(call, RPCRT_UNAVAILABLE, rpcrt_health_check(call, "", &status));
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
    channel = dial(daemon.address, &client);
    expect_serving(channel, "");
    rpcrt_channel_free(channel);
    cr_assert_eq(daemon_end(&daemon, SIGTERM), 0);
}
