/*
 * TLS sessions: a client that reconnects resumes its session, but only while a full handshake would
 * succeed too.
 */
#include "rpcproxy/proxy.h"
#include "rpcrt/native/transport/tls_pair.h"
#include "support/port.h"
#include "tls/mbedtls/internal.h"

#include <criterion/criterion.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#define HOUR_S 3600
#define DAY_S (24 * HOUR_S)

static atomic_int date_shift_s;

/* Replace the C library's date, so that certificates expire without a wait. */
__attribute__((visibility("default"))) time_t
time(time_t *timer)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_REALTIME, &now);
    now.tv_sec += date_shift_s;
    if (timer != NULL) {
        *timer = now.tv_sec;
    }
    return now.tv_sec;
}

/* Move the date to an hour before the CA was made, when all that it signed was valid already. */
static void
go_before_the_ca(void)
{
    char command[1024];
    char line[64] = "";
    FILE *output;

    (void)snprintf(command, sizeof command,
                   "date -u -d \"$(openssl x509 -noout -startdate -dateopt "
                   "iso_8601 -in '%s' | cut -d= -f2 | tr -d Z)\" +%%s",
                   tls_cert("ca.pem"));
    output = popen(command, "r");
    cr_assert_not_null(output);
    cr_assert_not_null(fgets(line, sizeof line, output));
    (void)pclose(output);
    date_shift_s = (int)(strtoll(line, NULL, 10) - time(NULL) - HOUR_S);
}

/* -- both ends ours -------------------------------------------------------- */

/* A server and a client, with a proxy between them that counts bytes. */
struct bed {
    struct tls_pair pair;
    struct tls_client client;
    struct proxy *proxy;
    char address[RPCRT_ADDRESS_SIZE];
    uint64_t n_bytes;   /* from the server, in all */
    uint64_t full_size; /* of those, for the first connection */
};

/* Echo a message on the client's new connection, and return the bytes that the server has sent. */
static uint64_t
count_bytes(struct bed *bed)
{
    uint64_t before = bed->n_bytes;
    struct proxy_stats stats;

    tls_client_echo(&bed->client, &bed->pair, 0, 8);
    proxy_get_stats(bed->proxy, &stats);
    bed->n_bytes = stats.ways[PROXY_DOWN].bytes_taken;
    return bed->n_bytes - before;
}

/* Start everything, and make the first connection. */
static void
bed_start(struct bed *bed, const char *client, bool optional)
{
    struct rpcrt_tls server_tls = tls_files("ca", "test/chain-server");
    struct rpcrt_tls client_tls = tls_files("ca", client);
    struct proxy_options options = {.listen = "tcp://127.0.0.1:0"};
    struct proxy_error error;

    memset(bed, 0, sizeof *bed);
    server_tls.client_cert_optional = optional;
    tls_pair_start(&bed->pair, &server_tls);
    options.target = strchr(bed->pair.address, '+') + 1;
    cr_assert_eq(proxy_start(&options, &error, &bed->proxy), RPCRT_OK, "%s",
                 error.text);
    (void)snprintf(bed->address, sizeof bed->address, "tls+%s",
                   proxy_address(bed->proxy));
    cr_assert_eq(tls_client_dial(&bed->client, &bed->pair, bed->address,
                                 &client_tls, "localhost"),
                 RPCRT_OK, "%s", bed->client.error.text);
    bed->full_size = count_bytes(bed);
}

static void
bed_stop(struct bed *bed)
{
    tls_client_stop(&bed->client);
    proxy_stop(bed->proxy);
    tls_pair_stop(&bed->pair);
}

#define BED(...) OPEN_AS(bed, bed_start, bed_stop, __VA_ARGS__)

/* Reconnect, and check whether the server has left out its certificates. */
static bool
resumes(struct bed *bed, const char *name)
{
    cr_assert_eq(
        tls_client_redial(&bed->client, &bed->pair, bed->address, name),
        RPCRT_OK, "%s", bed->client.error.text);
    return count_bytes(bed) < bed->full_size / 2;
}

static void
expect_refusal(struct bed *bed, const char *name, const char *words)
{
    tls_client_redial_rejected(&bed->client, &bed->pair, bed->address, name);
    cr_expect_not_null(strstr(bed->client.error.text, words), "%s",
                       bed->client.error.text);
}

/* Reload with `tls`, and return true if the identity has kept its old copy of the files. */
static bool
keeps_its_copy(struct rpcrt__tls_identity *identity, bool server,
               struct rpcrt_tls tls)
{
    struct rpcrt__tls_certs *old = rpcrt__tls_certs_of(identity);
    struct rpcrt__tls_identity *fresh;
    struct rpcrt__error error;
    bool is_kept;

    cr_assert_eq(rpcrt__tls_identity_new(&tls, server, &error, &fresh),
                 RPCRT_OK, "%s", error.text);
    rpcrt__tls_identity_renew(identity, fresh);
    is_kept = identity->certs == old;
    rpcrt__tls_certs_unref(old);
    return is_kept;
}

static void
reload(struct rpcrt__tls_identity *identity, bool server, const char *own,
       const char *crl)
{
    struct rpcrt_tls tls = tls_files("ca", own);

    tls.crl_file = tls_cert(crl);
    cr_assert_not(keeps_its_copy(identity, server, tls));
}

Test(tls_sessions, resumed_client_keeps_its_name_and_certificate, .timeout = 60)
{
    BED(bed, "test/chain-client", false);
    size_t certificate_size = bed.pair.peer_certificate_size;
    size_t serials_size = bed.pair.peer_serials_size;

    for (unsigned i = 0; i < 3; i++) {
        cr_assert(resumes(&bed, "localhost"), "connection %u", i);
        cr_expect_str_eq(bed.pair.peer_name, "dev-client");
        cr_expect_eq(bed.pair.peer_certificate_size, certificate_size);
        cr_expect_eq(bed.pair.peer_serials_size, serials_size);
    }
    cr_expect_eq(bed.pair.n_warnings, 0, "%s", bed.pair.warning);
}

Test(tls_sessions, client_without_certificate_stays_nameless, .timeout = 60)
{
    BED(bed, NULL, true);
    cr_assert(resumes(&bed, "localhost"));
    cr_expect_str_empty(bed.pair.peer_name);
    cr_expect_eq(bed.pair.peer_certificate_size, 0);
}

Test(tls_sessions, session_is_offered_only_under_its_name, .timeout = 60)
{
    BED(bed, "client", false);
    cr_expect_not(resumes(&bed, "127.0.0.1"));
    cr_expect(resumes(&bed, "127.0.0.1"));
    cr_expect(resumes(&bed, "localhost"));
    expect_refusal(&bed, "192.0.2.7", "does not carry the address 192.0.2.7");
}

Test(tls_sessions, reload_at_the_server_ends_sessions, .timeout = 60)
{
    BED(bed, "test/chain-client", false);
    reload(bed.pair.server_tls, true, "test/chain-server",
           "test/crl-empty.pem");
    cr_expect_not(resumes(&bed, "localhost"));
    cr_expect(resumes(&bed, "localhost"));
    reload(bed.pair.server_tls, true, "test/chain-server", "test/crl.pem");
    expect_refusal(&bed, "localhost",
                   "refused the client's certificate: it was revoked");
}

static size_t
cached_bytes(struct rpcrt__tls_cache *cache)
{
    size_t size;

    (void)pthread_mutex_lock(&cache->lock);
    size = cache->size;
    (void)pthread_mutex_unlock(&cache->lock);
    return size;
}

Test(tls_sessions, open_connection_keeps_no_sessions_after_a_reload,
     .timeout = 60)
{
    BED(bed, "client", false);
    struct rpcrt__tls_certs *old = rpcrt__tls_certs_of(bed.pair.server_tls);

    cr_expect_gt(cached_bytes(&old->sessions), 0);
    reload(bed.pair.server_tls, true, "test/chain-server",
           "test/crl-empty.pem");
    cr_expect_eq(cached_bytes(&old->sessions), 0);
    rpcrt__tls_certs_unref(old);
    tls_client_echo(&bed.client, &bed.pair, 0, 8);
}

Test(tls_sessions, reload_at_the_client_ends_sessions, .timeout = 60)
{
    BED(bed, "client", false);
    reload(bed.client.tls, false, "test/device", "test/crl-empty.pem");
    cr_expect_not(resumes(&bed, "localhost"));
    cr_expect_str_eq(bed.pair.peer_name, "device-7");
    reload(bed.client.tls, false, "client", "test/crl.pem");
    expect_refusal(&bed, "localhost", "(rpcrt middle) is revoked");
}

Test(tls_sessions, reload_of_unchanged_files_ends_sessions_but_makes_no_copy,
     .timeout = 60)
{
    BED(bed, "client", false);
    cr_expect(keeps_its_copy(bed.pair.server_tls, true,
                             tls_files("ca", "test/chain-server")));
    cr_expect_not(resumes(&bed, "localhost"));
    cr_expect(resumes(&bed, "localhost"));
    cr_expect(keeps_its_copy(bed.client.tls, false, tls_files("ca", "client")));
    cr_expect_not(resumes(&bed, "localhost"));
    cr_expect(resumes(&bed, "localhost"));
}

Test(tls_sessions, reload_notices_each_kind_of_change, .timeout = 60)
{
    struct rpcrt_tls tls = tls_files("ca", "test/chain-server");
    struct rpcrt_tls steps[4];

    TLS_PAIR(pair, &tls);
    tls.client_cert_optional = true;
    steps[0] = tls;
    tls.crl_file = tls_cert("test/crl-empty.pem");
    steps[1] = tls;
    tls.crl_file = tls_cert("test/crl.pem");
    steps[2] = tls;
    tls.ca_file = tls.crl_file = NULL;
    steps[3] = tls;
    for (size_t i = 0; i < 4; i++) {
        cr_expect_not(keeps_its_copy(pair.server_tls, true, steps[i]),
                      "step %zu", i);
        cr_expect(keeps_its_copy(pair.server_tls, true, steps[i]), "step %zu",
                  i);
    }
}

/* Dial through a proxy that cuts every handshake, and return the number of connections. */
static uint64_t
count_failed_dials(struct bed *bed)
{
    struct proxy_stats before, after;

    proxy_get_stats(bed->proxy, &before);
    cr_assert_eq(
        tls_client_redial(&bed->client, &bed->pair, bed->address, "localhost"),
        RPCRT_UNAVAILABLE);
    proxy_get_stats(bed->proxy, &after);
    return after.connections - before.connections;
}

/* The session may be the reason for the failure, so a full handshake follows at once. */
Test(tls_sessions, client_dials_again_only_if_it_has_offered_a_session,
     .timeout = 60)
{
    const struct proxy_plan plan = {.faults[PROXY_UP].close_after_bytes = 1};
    struct proxy_error error;

    BED(bed, "client", false);
    cr_assert_eq(proxy_set_plan(bed.proxy, &plan, &error), RPCRT_OK, "%s",
                 error.text);
    cr_expect_eq(count_failed_dials(&bed), 2);
    cr_expect_null(strstr(bed.client.error.text, "resume"), "%s",
                   bed.client.error.text);
    cr_expect_eq(count_failed_dials(&bed), 1);
}

Test(tls_sessions, expired_server_is_not_resumed, .timeout = 60)
{
    BED(bed, NULL, true);
    date_shift_s = 400 * DAY_S;
    expect_refusal(&bed, "localhost", "has expired on");
}

Test(tls_sessions, dates_of_the_whole_chain_count, .timeout = 60)
{
    BED(bed, NULL, true);
    go_before_the_ca();
    expect_refusal(&bed, "localhost", "(rpcrt development) is not yet valid");
}

/* -- OpenSSL as client ----------------------------------------------------- */

/* Connect with `openssl s_client`, whose date is the real one, and keep the session in a file. The
 * client sends a wrong greeting, so that the server closes the connection after its ticket. */
static void
openssl_client(const struct tls_pair *pair, const char *version,
               const char *file, bool offers, char *output, size_t size)
{
    struct rpcrt_tls tls = tls_files("ca", "client");
    char command[4096];
    FILE *pipe;

    (void)snprintf(command, sizeof command,
                   "echo greetings | timeout 20 openssl s_client -connect %s "
                   "-CAfile '%s' -cert '%s' -key '%s' -ign_eof %s -sess_out "
                   "'%s' %s %s 2>&1 | tr -d '\\0'",
                   strstr(pair->address, "://") + 3, tls.ca_file, tls.cert_file,
                   tls.key_file, version, file, offers ? "-sess_in" : "",
                   offers ? file : "");
    pipe = popen(command, "r");
    cr_assert_not_null(pipe);
    output[fread(output, 1, size - 1, pipe)] = '\0';
    (void)pclose(pipe);
}

static long
lifetime_s(const char *output)
{
    const char *hint = strstr(output, "lifetime hint: ");

    cr_assert_not_null(hint, "%s", output);
    return strtol(hint + strlen("lifetime hint: "), NULL, 10);
}

static void
openssl_client_resumes(const char *version, const char *resumed)
{
    struct rpcrt_tls tls = tls_files("ca", "server");
    char file[] = "/tmp/rpcrt-session-XXXXXX";
    static char output[32768];

    TLS_PAIR(pair, &tls);
    cr_assert_eq(close(mkstemp(file)), 0);
    openssl_client(&pair, version, file, false, output, sizeof output);
    cr_expect_leq(lifetime_s(output), HOUR_S);
    openssl_client(&pair, version, file, true, output, sizeof output);
    cr_expect_not_null(strstr(output, resumed), "%s", output);
    if (strstr(resumed, "1.3") != NULL) { /* each connection has a new ticket */
        cr_expect_not_null(strstr(output, "Max Early Data: 0"), "%s", output);
    }
    date_shift_s = 400 * DAY_S;
    openssl_client(&pair, version, file, true, output, sizeof output);
    cr_expect_not_null(strstr(output, "alert certificate expired"), "%s",
                       output);
    cr_expect(tls_pair_await(&pair, &pair.n_warnings, 1), "no warning");
    cr_expect_not_null(strstr(pair.warning, "(dev-client) has expired on"),
                       "%s", pair.warning);
    (void)unlink(file);
}

Test(tls_sessions, openssl_client_resumes_until_it_expires, .timeout = 60)
{
    openssl_client_resumes("", tls_has_1_3() ? "Reused, TLSv1.3"
                                             : "Reused, TLSv1.2");
    if (tls_has_1_3()) {
        date_shift_s = 0;
        openssl_client_resumes("-tls1_2", "Reused, TLSv1.2");
    }
}

/* -- OpenSSL as server ----------------------------------------------------- */

/* Read up to a line with these words. Returns the number at its start, or 0. */
static long
await_line(FILE *output, const char *words)
{
    char line[1024] = "";

    while (strstr(line, words) == NULL) {
        cr_assert_not_null(fgets(line, sizeof line, output), "no \"%s\"",
                           words);
    }
    return strtol(line, NULL, 10);
}

/* Run `openssl s_server` for two connections of a client, and expect the second to resume. */
static void
openssl_server(struct tls_client *client, struct tls_pair *pair,
               const char *address, const char *arguments)
{
    static const char greeting[8] = "\0SP\0\0\x31\0";
    static const uint8_t huge_length[8] = {0x7f};
    struct rpcrt_tls tls = tls_files("ca", "test/rsa-server");
    char command[4096];
    FILE *output;
    int input[2];

    if (system("command -v stdbuf >/dev/null") != 0) {
        cr_skip_test("stdbuf is not installed");
    }
    cr_assert_eq(pipe(input), 0);
    (void)snprintf(command, sizeof command,
                   "exec timeout 20 stdbuf -oL openssl s_server -accept %s "
                   "-cert '%s' -key '%s' -CAfile '%s' -Verify 1 "
                   "-naccept 2 %s </dev/fd/%d 2>&1",
                   strstr(address, "://") + 3, tls.cert_file, tls.key_file,
                   tls.ca_file, arguments, input[0]);
    output = popen(command, "r");
    cr_assert_not_null(output);
    await_line(output, "ACCEPT");
    for (unsigned i = 0; i < 2; i++) {
        cr_assert_eq(write(input[1], greeting, sizeof greeting), 8);
        cr_assert_eq(tls_client_redial(client, pair, address, NULL), RPCRT_OK,
                     "%s: %s", arguments, client->error.text);
        /* Let the client close, once it has read all before, such as TLS 1.3's ticket. */
        cr_assert_eq(write(input[1], huge_length, sizeof huge_length), 8);
        tls_client_await_down(client, pair);
        await_line(output, "CONNECTION CLOSED");
    }
    /* OpenSSL 3.5 counts this one resumption twice. */
    cr_expect_gt(await_line(output, " session cache hits"), 0);
    (void)pclose(output);
    (void)close(input[0]);
    (void)close(input[1]);
}

Test(tls_sessions, client_resumes_with_openssl_in_tls_1_2, .timeout = 60)
{
    const char *address = port_keep("tls+tcp://127.0.0.1:0");
    struct rpcrt_tls tls = tls_files("ca", "client");
    struct tls_client client = {0};

    TLS_PAIR(pair, NULL);
    cr_assert_eq(
        rpcrt__tls_identity_new(&tls, false, &client.error, &client.tls),
        RPCRT_OK);
    openssl_server(&client, &pair, address, "-tls1_2");
    tls_client_stop(&client);
}

/* A TLS 1.3 session makes mbedTLS offer no other version. The second server has only TLS 1.2; the
 * error about its certificate shows that a full handshake has followed. */
Test(tls_sessions, client_resumes_in_tls_1_3_and_can_go_back, .timeout = 60)
{
    const char *address = port_keep("tls+tcp://127.0.0.1:0");
    struct rpcrt_tls server = tls_files(NULL, "test/expired-server");
    struct rpcrt_tls tls = tls_files("ca", "client");
    struct tls_client client = {0};
    char command[2048];
    FILE *output;

    if (!tls_has_1_3()) {
        cr_skip_test("needs TLS 1.3");
    }
    (void)snprintf(command, sizeof command,
                   "exec timeout 20 openssl s_server -accept %s -cert '%s' "
                   "-key '%s' -tls1_2 -naccept 2 -www 2>&1",
                   strstr(address, "://") + 3, server.cert_file,
                   server.key_file);
    TLS_PAIR(pair, NULL);
    cr_assert_eq(
        rpcrt__tls_identity_new(&tls, false, &client.error, &client.tls),
        RPCRT_OK);
    openssl_server(&client, &pair, address, "-tls1_3");
    output = popen(command, "r");
    cr_assert_not_null(output);
    await_line(output, "ACCEPT");
    cr_expect_eq(tls_client_redial(&client, &pair, address, NULL),
                 RPCRT_UNAVAILABLE);
    cr_expect_not_null(strstr(client.error.text, "has expired on 2021"), "%s",
                       client.error.text);
    tls_client_stop(&client);
    await_line(output, "server accepts that finished");
    (void)pclose(output);
}

/* -- the cache ------------------------------------------------------------- */

static bool
has(struct rpcrt__tls_cache *cache, uint8_t id, uint8_t last, uint64_t now_ns)
{
    const uint8_t key[RPCRT__TLS_KEY_SIZE] = {id,
                                              [RPCRT__TLS_KEY_SIZE - 1] = last};
    struct rpcrt__tls_session *found = rpcrt__tls_cache_get(cache, key, now_ns);

    rpcrt__tls_session_free(found);
    return found != NULL;
}

Test(tls_sessions, cache_is_limited_in_time_and_size)
{
    static uint8_t quarter[RPCRT__TLS_CACHE_SIZE_MAX / 4];
    struct rpcrt__tls_session session = {.expires_ns = 100,
                                         .parts = {{quarter, sizeof quarter}}};
    struct rpcrt__tls_cache cache;

    rpcrt__tls_cache_init(&cache);
    for (session.key[0] = 1; session.key[0] <= 4; session.key[0]++) {
        cr_assert(rpcrt__tls_cache_put(&cache, &session, 0));
    }
    cr_expect_not(has(&cache, 1, 0, 0), "the oldest is evicted");
    cr_expect(has(&cache, 2, 0, 99));
    cr_expect_not(has(&cache, 2, 1, 99), "the whole key counts");
    cr_expect_not(has(&cache, 2, 0, 100));
    session.expires_ns = 200;
    cr_assert(rpcrt__tls_cache_put(&cache, &session, 100));
    cr_expect_lt(cache.size, 2 * sizeof quarter, "expired sessions are freed");
    rpcrt__tls_cache_fini(&cache);
}

Test(tls_sessions, handshake_that_overlaps_a_reload_leaves_no_session)
{
    struct rpcrt__tls_session session = {.key = {1}, .expires_ns = 100};
    struct rpcrt__tls_cache cache;

    rpcrt__tls_cache_init(&cache);
    session.epoch = rpcrt__tls_cache_epoch(&cache);
    rpcrt__tls_cache_clear(&cache);
    cr_expect_not(rpcrt__tls_cache_put(&cache, &session, 0));
    cr_expect_not(has(&cache, 1, 0, 0));
    rpcrt__tls_cache_fini(&cache);
}
