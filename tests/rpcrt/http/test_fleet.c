/*
 * A fleet's certificates, on tls+tcp:// and https://: revocation, their fields, and
 * the system's CAs.
 */
#include "rpcrt/http/ground.h"
#include "server/listening/certificate.h"
#include "server/server.h"
#include "tls/x509/pem.h"

#include <openssl/pem.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define N_KINDS 2u

static const char *const listens[N_KINDS] = {"tls+tcp://127.0.0.1:0",
                                             "https://127.0.0.1:0"};
static const char *const schemes[N_KINDS] = {"tls+tcp", "grpcs"};

static struct probe probe;
static atomic_uint n_expired; /* lines in the log */
static atomic_uint revoked_logged;
static atomic_uint free_refused;
static _Atomic(struct rpcrt_server *) to_free; /* when it logs a revocation */
static char why[RPCRT_TEXT_SIZE];              /* of the last call */
static char crl_file[] = "/tmp/rpcrt-crl-XXXXXX";

/* What the last call's interceptor saw. */
static struct {
    pthread_mutex_t lock;
    char fields[1000];
    uint8_t der[2000];
    size_t der_size;
} seen = {.lock = PTHREAD_MUTEX_INITIALIZER};

static void
begin(void)
{
    cr_assert_eq(close(mkstemp(crl_file)), 0);
    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
}

static void
end(void)
{
    (void)unlink(crl_file);
}

TestSuite(fleet, .init = begin, .fini = end, .timeout = 120);

/* As bed_cert(), whose paths don't last that long. */
static const char *
path_of(const char *name)
{
    static char paths[100][640];
    static size_t n;

    cr_assert_lt(n, 100);
    (void)snprintf(paths[n], sizeof paths[n], "%s", bed_cert(name));
    return paths[n++];
}

/* Write two files of certs.sh, without the last bytes; and an empty line. */
static void
put_lists(const char *first, const char *second, size_t n_cut)
{
    const char *names[] = {first, second};
    FILE *out = fopen(crl_file, "w");
    char text[4000];
    size_t size = 0;

    for (size_t i = 0; i < 2 && names[i] != NULL; i++) {
        FILE *in = fopen(path_of(names[i]), "r");

        cr_assert_not_null(in);
        size += fread(text + size, 1, sizeof text - size, in);
        (void)fclose(in);
    }
    cr_assert_not_null(out);
    cr_assert_gt(fprintf(out, "%.*s\n\n", (int)(size - n_cut), text), 0);
    cr_assert_eq(fclose(out), 0);
}

static void
take_line(void *arg, enum rpcrt_log_level level, const char *line)
{
    (void)arg;
    if (level == RPCRT_LOG_WARNING) {
        n_expired += strstr(line, crl_file) != NULL &&
                     strstr(line, "hours ago: it still applies") != NULL;
        revoked_logged |= strstr(line, "revoked") != NULL;
    }
    if (strstr(line, "revoked") != NULL) {
        rpcrt_server_free(atomic_exchange(&to_free, NULL));
    }
    free_refused |= strstr(line, "rpcrt_server_free() does nothing") != NULL;
}

static enum rpcrt_code
look(void *arg, struct rpcrt_ctx *ctx)
{
    const uint8_t *der;
    char text[100];
    size_t n = 0;

    (void)arg;
    pthread_mutex_lock(&seen.lock);
    for (unsigned field = 0; field <= RPCRT_CERT_IP + 1; field++) {
        for (size_t i = 0; rpcrt_ctx_peer_field(
                 ctx, (enum rpcrt_cert_field)field, i, text, sizeof text);
             i++) {
            n += (size_t)snprintf(seen.fields + n, sizeof seen.fields - n,
                                  "%u=%s ", field, text);
        }
    }
    seen.fields[n] = '\0';
    der = rpcrt_ctx_peer_certificate(ctx, &seen.der_size);
    if (der != NULL) {
        memcpy(seen.der, der, seen.der_size);
    }
    pthread_mutex_unlock(&seen.lock);
    return RPCRT_OK;
}

static void
prepare(struct rpcrt_server *server)
{
    static const struct rpcrt_server_interceptor interceptor = {.begin = look};

    cr_assert_eq(rpcrt_http_enable(server, NULL), RPCRT_OK);
    cr_assert_eq(rpcrt_server_add_interceptor(server, &interceptor), RPCRT_OK);
}

/* NULL: no certificate of its own. */
static struct rpcrt_tls
files(const char *own)
{
    struct rpcrt_tls tls = {.ca_file = path_of("ca.pem")};
    char name[64];

    if (own != NULL) {
        (void)snprintf(name, sizeof name, "%s.pem", own);
        tls.cert_file = path_of(name);
        (void)snprintf(name, sizeof name, "%s.key", own);
        tls.key_file = path_of(name);
    }
    return tls;
}

static struct rpcrt_server *
serve(size_t kind, const struct rpcrt_tls *tls)
{
    const struct rpcrt_server_options options = {.log = take_line};

    n_expired = 0;
    revoked_logged = 0;
    bed_before_listening = prepare;
    return bed_serve(&probe, listens[kind], tls, &options);
}

/* Whether a new client is served; else `why` says why not. */
static bool
calls(const struct rpcrt_server *server, size_t kind, struct rpcrt_tls tls)
{
    const struct rpcrt_channel_options options = {.tls = &tls};
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;
    char address[100];
    bool served;

    (void)snprintf(address, sizeof address, "%s%s", schemes[kind],
                   strstr(rpcrt_server_address(server, 0), "://"));
    CHANNEL(channel, address, &options);
    CALL(call, channel);
    served = probe_echo(call, &request, &reply) == RPCRT_OK;
    (void)snprintf(why, sizeof why, "%s", rpcrt_call_message(call));
    return served;
}

static void
expect_revoked(const struct rpcrt_server *server, size_t kind,
               struct rpcrt_tls tls)
{
    /* Over grpcs:// a reset can overtake the alert that gives the reason. */
    unsigned n_tries = strcmp(schemes[kind], "grpcs") == 0 ? 20 : 1;

    do {
        cr_assert_not(calls(server, kind, tls), "%s", schemes[kind]);
    } while (strstr(why, "revoked") == NULL && --n_tries > 0);
    cr_expect_not_null(strstr(why, "revoked"), "%s", why);
}

Test(fleet, a_list_counts_once_it_is_reloaded)
{
    struct rpcrt_tls tls = files("server");

    tls.crl_file = crl_file;
    for (size_t i = 0; i < 2 * (size_t)N_KINDS; i++) {
        size_t kind = i % N_KINDS;

        tls.client_cert_optional = i >= N_KINDS;
        put_lists("test/crl-empty.pem", NULL, 0);
        SERVER_OF(server, serve(kind, &tls));
        put_lists("test/crl-empty.pem", "test/crl.pem", 0);
        cr_expect(calls(server, kind, files("test/device")), "%s", why);
        cr_assert_eq(rpcrt_server_reload_tls(server), RPCRT_OK, "%s",
                     rpcrt_last_error());
        expect_revoked(server, kind, files("test/device"));
        expect_revoked(server, kind, files("test/chain-client"));
        cr_expect(calls(server, kind, files("client")), "%s", why);
        bed_await(&revoked_logged, 1);
        cr_expect_eq(n_expired, 0);
    }
}

Test(fleet, an_expired_list_warns_and_still_counts)
{
    struct rpcrt_tls tls = files("server");

    tls.crl_file = crl_file;
    put_lists("test/crl-expired.pem", "test/crl-empty.pem", 0);
    for (size_t kind = 0; kind < N_KINDS; kind++) {
        SERVER_OF(server, serve(kind, &tls));

        cr_expect_eq(n_expired, 1);
        cr_expect_not(server->log.has_thread, "the listen warns by itself");
        expect_revoked(server, kind, files("test/device"));
        cr_expect(calls(server, kind, files("client")), "%s", why);
        cr_expect_eq(n_expired, 1);
        cr_assert_eq(rpcrt_server_reload_tls(server), RPCRT_OK);
        cr_expect_eq(n_expired, 2);
        pthread_mutex_lock(&server->lock);
        server->crl.warns_s = 0; /* a day has passed */
        pthread_mutex_unlock(&server->lock);
        cr_expect(calls(server, kind, files("client")), "%s", why);
        bed_await(&n_expired, 3);
    }
}

/* The program may hold its log's lock in the reload. */
Test(fleet, a_reload_leaves_that_warning_to_the_logs_thread)
{
    struct rpcrt_tls tls = files("server");

    tls.crl_file = crl_file;
    put_lists("test/crl-empty.pem", NULL, 0);
    SERVER_OF(server, serve(0, &tls));
    put_lists("test/crl-expired.pem", "test/crl-empty.pem", 0);
    cr_assert_eq(rpcrt_server_reload_tls(server), RPCRT_OK);
    bed_await(&n_expired, 1);
    cr_expect(server->log.has_thread);
}

Test(fleet, the_log_of_a_handshake_cannot_free_the_server)
{
    struct rpcrt_tls tls = files("server");

    tls.crl_file = path_of("test/crl.pem");
    for (size_t kind = 0; kind < N_KINDS; kind++) {
        SERVER_OF(server, serve(kind, &tls));

        free_refused = 0;
        to_free = server;
        expect_revoked(server, kind, files("test/device"));
        bed_await(&free_refused, 1);
        cr_expect(calls(server, kind, files("client")), "%s", why);
    }
}

Test(fleet, dates_go_beyond_2038)
{
    const struct tm first = {.tm_year = 70, .tm_mday = 1};
    const struct tm leap = {.tm_year = 140, .tm_mon = 1, .tm_mday = 29};
    const struct tm last = {.tm_year = 8099,
                            .tm_mon = 11,
                            .tm_mday = 31,
                            .tm_hour = 23,
                            .tm_min = 59,
                            .tm_sec = 59};

    cr_expect_eq(rpcrt__utc_s(&first), 0);
    cr_expect_eq(rpcrt__utc_s(&leap), INT64_C(2214086400));
    cr_expect_eq(rpcrt__utc_s(&last), INT64_C(253402300799));
}

static void
expect_no_reload(struct rpcrt_server *server, const char *words)
{
    cr_expect_eq(rpcrt_server_reload_tls(server), RPCRT_FAILED_PRECONDITION);
    cr_expect(strstr(rpcrt_last_error(), crl_file) != NULL &&
                  strstr(rpcrt_last_error(), words) != NULL,
              "%s", rpcrt_last_error());
}

Test(fleet, a_wrong_list_leaves_the_old_one)
{
    for (size_t kind = 0; kind < N_KINDS; kind++) {
        struct rpcrt_tls tls = files("server");

        tls.crl_file = crl_file;
        put_lists("test/crl.pem", NULL, 0);
        SERVER_OF(server, serve(kind, &tls));
        put_lists("test/crl-empty.pem", "test/crl-forged.pem", 0);
        expect_no_reload(server, "no trusted CA has signed");
        put_lists("test/crl-empty.pem", "test/crl.pem", 100);
        expect_no_reload(server, "CRL file");
        put_lists("ca.pem", NULL, 0);
        expect_no_reload(server, "holds no revocation list");
        expect_revoked(server, kind, files("test/device"));
        tls.ca_file = NULL;
        cr_expect_eq(rpcrt_server_listen(server, listens[kind], &tls),
                     RPCRT_INVALID_ARGUMENT);
    }
}

Test(fleet, a_client_rejects_a_revoked_server)
{
    for (size_t kind = 0; kind < N_KINDS; kind++) {
        const struct rpcrt_tls tls = files("test/chain-server");
        SERVER_OF(server, serve(kind, &tls));
        struct rpcrt_tls client = files("client");

        client.crl_file = path_of("test/crl-empty.pem");
        cr_expect(calls(server, kind, client), "%s", why);
        client.crl_file = path_of("test/crl.pem");
        expect_revoked(server, kind, client);
    }
}

/* The device's certificate in DER, and its serial number, by OpenSSL. */
static size_t
read_device(uint8_t ret_der[2000], char ret_serial[100])
{
    FILE *file = fopen(path_of("test/device.pem"), "r");
    X509 *cert = PEM_read_X509(file, NULL, NULL, NULL);
    BIGNUM *serial = ASN1_INTEGER_to_BN(X509_get_serialNumber(cert), NULL);
    char *hex = BN_bn2hex(serial);
    int size = i2d_X509(cert, &ret_der);

    (void)snprintf(ret_serial, 100, "%s", hex);
    OPENSSL_free(hex);
    BN_free(serial);
    X509_free(cert);
    (void)fclose(file);
    return (size_t)size;
}

static void
expect_seen(const char *fields, const uint8_t *der, size_t size)
{
    pthread_mutex_lock(&seen.lock);
    cr_expect_str_eq(seen.fields, fields);
    cr_expect(seen.der_size == size && memcmp(seen.der, der, size) == 0);
    pthread_mutex_unlock(&seen.lock);
}

Test(fleet, a_handler_sees_the_certificate_and_its_fields)
{
    struct rpcrt_tls tls = files("server");
    uint8_t der[2000];
    char serial[100];
    char fields[400];
    size_t size = read_device(der, serial);

    (void)snprintf(fields, sizeof fields,
                   "0=%s 1=Fleet 2=north 2=meters 3=d7@fleet.example "
                   "4=d7.fleet.example 4=d7 5=spiffe://fleet.example/device/7 "
                   "6=192.0.2.7 6=2001:db8::7 ",
                   serial);
    tls.client_cert_optional = true;
    for (size_t kind = 0; kind < N_KINDS; kind++) {
        SERVER_OF(server, serve(kind, &tls));

        cr_assert(calls(server, kind, files("test/device")), "%s", why);
        expect_seen(fields, der, size);
        cr_assert(calls(server, kind, files(NULL)), "%s", why);
        expect_seen("", der, 0);
    }
}

/* With any byte changed, a value that is found is text that fits. */
Test(fleet, fields_are_never_cut_nor_read_from_outside)
{
    static const uint8_t wrong[] = {0, 1, '\n', 0x7f, 0x80, 0x83, 0xff};
    uint8_t whole[2000];
    char text[100];
    size_t size = read_device(whole, text);
    uint8_t *der = malloc(size);

    cr_assert_not_null(der);
    cr_expect(
        rpcrt__certificate_field(whole, size, RPCRT_CERT_DNS, 0, text, 16));
    cr_expect_str_eq(text, "d7");
    cr_expect_not(
        rpcrt__certificate_field(whole, size, RPCRT_CERT_SERIAL, 0, text, 8));
    for (size_t i = 0; i < size * sizeof wrong; i++) {
        memcpy(der, whole, size);
        der[i / sizeof wrong] = wrong[i % sizeof wrong];
        for (unsigned field = 0; field <= RPCRT_CERT_IP; field++) {
            if (rpcrt__certificate_field(der, size,
                                         (enum rpcrt_cert_field)field, 0, text,
                                         sizeof text) &&
                strpbrk(text, "\n\1\x7f") != NULL) {
                cr_assert_fail("byte %zu: %s", i / sizeof wrong, text);
            }
        }
    }
    free(der);
}

Test(fleet, only_a_client_trusts_the_systems_authorities)
{
    struct rpcrt_tls tls = files("server");
    struct rpcrt_tls client = files("test/device");
    struct rpcrt_tls other = client;

    tls.ca_file = NULL;
    client.ca_file = NULL;
    other.ca_file = path_of("test/other-ca.pem");
    cr_assert_eq(setenv("SSL_CERT_FILE", path_of("ca.pem"), 1), 0);
    for (size_t kind = 0; kind < N_KINDS; kind++) {
        SERVER_OF(server, serve(kind, &tls));

        cr_expect(calls(server, kind, client), "%s", why);
        expect_seen("", (const uint8_t *)"", 0); /* it was not asked for one */
        cr_expect_not(calls(server, kind, other));
    }
}

Test(fleet, the_systems_authorities_can_be_read_and_are_not_ours)
{
    const struct rpcrt_tls tls = files("server");
    struct rpcrt_tls client = files("client");

    if (access("/etc/ssl/certs/ca-certificates.crt", R_OK) != 0) {
        cr_skip_test("the package ca-certificates is missing");
    }
    client.ca_file = NULL;
    cr_assert_eq(unsetenv("SSL_CERT_FILE"), 0);
    for (size_t kind = 0; kind < N_KINDS; kind++) {
        SERVER_OF(server, serve(kind, &tls));

        cr_expect_not(calls(server, kind, client));
        cr_expect_not_null(strstr(why, "the server's certificate"), "%s", why);
    }
}
