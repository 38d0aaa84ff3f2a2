/*
 * Certificates and keys from memory, secrets in place of a file's name, and the key log.
 */
#include "rpcrt/client/supplied/ways.h"

#include <malloc.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

TestSuite(keys, .timeout = 120);

/* Return the text of a file, which lasts until the end of the test. */
static const char *
text_of(const char *path)
{
    static char texts[32][8192];
    static unsigned n_texts;
    FILE *file = fopen(path, "re");

    cr_assert(file != NULL && n_texts < 32, "%s", path);
    (void)!fread(texts[n_texts], 1, sizeof *texts - 1, file);
    (void)fclose(file);
    return texts[n_texts++];
}

static struct rpcrt_tls
in_memory(const char *ca, const char *cert, const char *key)
{
    return (struct rpcrt_tls){.ca_pem = text_of(bed_cert(ca)),
                              .cert_pem = text_of(bed_cert(cert)),
                              .key_pem = text_of(bed_cert(key))};
}

/* The two ends of two separate CAs. */
#define SERVER_1 in_memory("ca.pem", "server.pem", "server.key")
#define CLIENT_1 in_memory("ca.pem", "client.pem", "client.key")
#define SERVER_2                                                               \
    in_memory("payment/ca.pem", "payment/server.pem", "payment/server.key")
#define CLIENT_2                                                               \
    in_memory("payment/ca.pem", "payment/shop.pem", "payment/shop.key")

/* -- texts ----------------------------------------------------------------- */

/* Return `text` with `line_break` before each line. It lasts until the next call. */
static const char *
damage(const char *text, const char *line_break)
{
    static char damaged[16384];
    char *end = stpcpy(damaged, line_break);

    for (; *text != '\0'; text++) {
        end = stpcpy(end, *text == '\n' ? line_break : (char[]){*text, '\0'});
    }
    return damaged;
}

EACH_TLS_WAY(keys, with_damaged_line_breaks_replace_nothing)
{
    static const char *const breaks[] = {"\\n", " ", "\n  "};
    const struct rpcrt_tls sound = SERVER_1;
    struct probe probe = {.next = NULL};

    SERVER_OF(server, way_serve(way, &probe, &sound));
    for (unsigned i = 0; i < 9; i++) {
        struct rpcrt_tls tls = sound;
        const char **text = i < 3 ? &tls.key_pem : &tls.ca_pem;

        *text = damage(*text, breaks[i % 3]);
        tls.client_cert_optional = i >= 6;
        expect_error(rpcrt_server_replace_tls(server, NULL, &tls),
                     RPCRT_FAILED_PRECONDITION, "line breaks");
    }
    CHANNEL(channel, way_address(way, server, "localhost"),
            &(struct rpcrt_channel_options){.tls = client_tls});
    CALL(call, channel);
    bed_echo(call, 10);
}

static void
count_damage(void *n_lines, enum rpcrt_log_level level, const char *line)
{
    if (level == RPCRT_LOG_WARNING && strstr(line, "line breaks") != NULL) {
        atomic_fetch_add((atomic_uint *)n_lines, 1);
    }
}

Test(keys, of_damaged_optional_cas_only_warn_a_listener)
{
    struct rpcrt_tls tls = SERVER_1;
    atomic_uint n_lines = 0;

    tls.ca_pem = damage(tls.ca_pem, " ");
    SERVER(server, (&(struct rpcrt_server_options){.log = count_damage,
                                                   .log_arg = &n_lines}));
    cr_assert_eq(rpcrt_http_enable(server, NULL), RPCRT_OK);
    expect_error(rpcrt_server_listen(server, "https+adopt://far", &tls),
                 RPCRT_FAILED_PRECONDITION, "line breaks");
    tls.client_cert_optional = true;
    cr_expect_eq(rpcrt_server_listen(server, "https+adopt://far", &tls),
                 RPCRT_OK);
    cr_expect_eq(n_lines, 1);
}

EACH_TLS_WAY(keys, come_from_memory_and_are_replaced)
{
    const struct rpcrt_tls server_1 = SERVER_1, client_1 = CLIENT_1;
    const struct rpcrt_tls server_2 = SERVER_2, client_2 = CLIENT_2;
    const struct rpcrt_channel_options options = {
        .tls = &client_1, .backoff_ms_min = 1, .backoff_ms_max = 1};
    struct probe probe = {.next = NULL};

    SERVER_OF(server, way_serve(way, &probe, &server_1));
    CHANNEL(early, way_address(way, server, "localhost"), &options);
    CALL(old, early);
    cr_expect_str_eq(describe(old)->peer_name, "dev-client");

    cr_assert_eq(rpcrt_server_replace_tls(server, NULL, &server_2), RPCRT_OK,
                 "%s", rpcrt_last_error());
    cr_assert_eq(rpcrt_server_reload_tls(server), RPCRT_OK);
    bed_echo(old, 10);
    CHANNEL(late, way_address(way, server, "localhost"), &options);
    CALL(call, late);
    expect_in(failure_of(call, RPCRT_UNAVAILABLE), "certificate");
    cr_assert_eq(rpcrt_channel_replace_tls(late, &client_2), RPCRT_OK, "%s",
                 rpcrt_last_error());
    rpcrt_call_set_wait_for_ready(call, true);
    cr_expect_str_eq(describe(call)->peer_name, "petstored");
}

EACH_TLS_WAY(keys, stay_if_the_new_ones_are_bad)
{
    const struct rpcrt_tls server_1 = SERVER_1, client_1 = CLIENT_1;
    struct rpcrt_tls bad = server_1;
    struct probe probe = {.next = NULL};

    SERVER_OF(server, way_serve(way, &probe, &server_1));
    CHANNEL(channel, way_address(way, server, "localhost"),
            &(struct rpcrt_channel_options){.tls = &client_1});
    bad.key_pem = client_1.key_pem;
    expect_error(rpcrt_server_replace_tls(server, NULL, &bad),
                 RPCRT_FAILED_PRECONDITION, "key_pem");
    expect_error(rpcrt_channel_replace_tls(channel, &bad),
                 RPCRT_FAILED_PRECONDITION, "cert_pem");
    bad.ca_pem = NULL;
    expect_error(rpcrt_server_replace_tls(server, NULL, &bad),
                 RPCRT_INVALID_ARGUMENT, "ca_pem");
    expect_error(rpcrt_channel_replace_tls(channel, NULL),
                 RPCRT_INVALID_ARGUMENT, "ca_pem");
    bad = server_1;
    bad.key_pem = "";
    expect_error(rpcrt_server_replace_tls(server, NULL, &bad),
                 RPCRT_FAILED_PRECONDITION, "key_pem");
    bad.key_file = server_tls->key_file;
    expect_error(rpcrt_channel_replace_tls(channel, &bad),
                 RPCRT_INVALID_ARGUMENT, "not both");
    cr_expect_eq(
        rpcrt_server_replace_tls(server, "tcp://127.0.0.1:1", &server_1),
        RPCRT_INVALID_ARGUMENT);
    cr_assert(rpcrt_server_reload_tls(server) == RPCRT_OK &&
              rpcrt_channel_reload_tls(channel) == RPCRT_OK);
    CALL(call, channel);
    cr_expect_str_eq(describe(call)->peer_name, "dev-client");
}

struct renewal {
    struct rpcrt_server *server;
    struct rpcrt_channel *channel;
    struct rpcrt_tls server_tls, client_tls;
    atomic_uint n_done;
};

static void *
renew(void *arg)
{
    struct renewal *renewal = arg;

    for (unsigned i = 0; i < 10; i++) {
        if (rpcrt_server_replace_tls(renewal->server, NULL,
                                     &renewal->server_tls) != RPCRT_OK ||
            rpcrt_channel_replace_tls(renewal->channel, &renewal->client_tls) !=
                RPCRT_OK) {
            abort();
        }
        renewal->n_done++;
        bed_sleep_ms(5);
    }
    return NULL;
}

EACH_TLS_WAY(keys, are_replaced_during_handshakes)
{
    struct renewal renewal = {.server_tls = SERVER_1, .client_tls = CLIENT_1};
    struct probe probe = {.next = NULL};
    pthread_t thread;

    SERVER_OF(server, way_serve(way, &probe, server_tls));
    CHANNEL(channel, way_address(way, server, "127.0.0.1"),
            &(struct rpcrt_channel_options){.tls = client_tls,
                                            .idle_timeout_ms = 1});
    CALL(call, channel);
    renewal.server = server;
    renewal.channel = channel;
    cr_assert_eq(pthread_create(&thread, NULL, renew, &renewal), 0);
    do {
        bed_echo(call, 10);
        bed_sleep_ms(4);
    } while (renewal.n_done < 10);
    (void)pthread_join(thread, NULL);
}

/* -- secrecy --------------------------------------------------------------- */

static char secrets[2][32]; /* a piece of each end's key */
static atomic_uint n_unwiped;

static void *
allocate(void *arg, size_t size)
{
    (void)arg;
    return calloc(1, size);
}

static void
inspect_and_free(void *arg, void *block)
{
    const char *bytes = block;
    size_t size = malloc_usable_size(block);

    (void)arg;
    for (size_t i = 0; i + sizeof *secrets <= size; i++) {
        n_unwiped += memcmp(bytes + i, secrets[0], sizeof *secrets) == 0 ||
                     memcmp(bytes + i, secrets[1], sizeof *secrets) == 0;
    }
    free(block);
}

/* Return a line from the middle of a key's text. */
static const char *
middle_of(const char *key)
{
    return strchr(strchr(key, '\n') + 1, '\n') + 1;
}

Test(keys, are_wiped)
{
    static const struct way ways[] = {
        {.client = "tls+tcp", .server = "tls+tcp", .tls = true},
        {.client = "grpcs", .server = "https", .tls = true}};
    const struct rpcrt_tls server_1 = SERVER_1, client_1 = CLIENT_1;
    struct probe probe = {.next = NULL};

    memcpy(secrets[0], middle_of(server_1.key_pem), sizeof *secrets);
    memcpy(secrets[1], middle_of(client_1.key_pem), sizeof *secrets);
    rpcrt_set_allocator(
        &(struct rpcrt_allocator){allocate, inspect_and_free, NULL});
    for (unsigned i = 0; i < 2; i++) {
        SERVER_OF(server, way_serve(way_begin(&ways[i]), &probe, &server_1));
        CHANNEL(channel, way_address(&ways[i], server, "localhost"),
                &(struct rpcrt_channel_options){.tls = &client_1});
        cr_assert(rpcrt_server_replace_tls(server, NULL, &server_1) ==
                      RPCRT_OK &&
                  rpcrt_channel_replace_tls(channel, &client_1) == RPCRT_OK);
    }
    cr_expect_eq(n_unwiped, 0);
}

EACH_TLS_WAY(keys, in_place_of_a_name_are_not_shown)
{
    const char *key = text_of(server_tls->key_file);
    const char *const values[] = {key, strchr(key, '\n') + 1};
    char address[64], piece[17] = "";

    memcpy(piece, middle_of(key), sizeof piece - 1);
    (void)snprintf(address, sizeof address, "%s://127.0.0.1:0", way->server);
    SERVER(server, NULL);
    bed_before_listening(server);
    for (unsigned i = 0; i < 8; i++) {
        struct rpcrt_tls tls = *server_tls;
        const char **names[] = {&tls.key_file, &tls.cert_file, &tls.ca_file,
                                &tls.crl_file};
        struct rpcrt_channel *made;

        *names[i / 2] = values[i % 2];
        expect_error(rpcrt_server_listen(server, address, &tls),
                     RPCRT_FAILED_PRECONDITION, "not shown");
        cr_expect_null(strstr(rpcrt_last_error(), piece));
        expect_error(rpcrt_channel_new(
                         "tls+tcp://127.0.0.1:1",
                         &(struct rpcrt_channel_options){.tls = &tls}, &made),
                     RPCRT_FAILED_PRECONDITION, "not shown");
        cr_expect_null(strstr(rpcrt_last_error(), piece));
    }
    expect_error(rpcrt_server_listen(
                     server, address,
                     &(struct rpcrt_tls){.cert_file = "certs/Shop2026.pem",
                                         .key_file = server_tls->key_file}),
                 RPCRT_FAILED_PRECONDITION, "certs/Shop2026.pem");
}

/* -- the key log ----------------------------------------------------------- */

EACH_TLS_WAY(keys, are_logged_only_on_request)
{
    char folder[] = "/tmp/rpcrt-test-XXXXXX", path[64];
    struct probe probe = {.next = NULL};
    struct rpcrt_tls tls = *client_tls;
    const struct rpcrt_channel_options options = {.tls = &tls};
    struct rpcrt_channel *made;
    struct stat info;

    cr_assert_not_null(mkdtemp(folder));
    (void)snprintf(path, sizeof path, "%s/keys", folder);
    cr_assert_eq(setenv("SSLKEYLOGFILE", path, 1), 0);
    SERVER_OF(server, way_serve(way, &probe, server_tls));
    const char *address = way_address(way, server, "localhost");
    CHANNEL(unlogged, address, &options);
    CALL(first, unlogged);
    bed_echo(first, 10);
    cr_expect_neq(stat(path, &info), 0);

    tls.key_log_file = path;
    if (strcmp(way->client, "tls+tcp") == 0 && !way->openssl) {
        expect_error(rpcrt_channel_new(address, &options, &made),
                     RPCRT_INVALID_ARGUMENT, "rpcrt_tls_use_openssl");
    } else {
        CHANNEL(logged, address, &options);
        CALL(second, logged);
        bed_echo(second, 10);
        expect_in(text_of(path), "CLIENT_TRAFFIC_SECRET_0 ");
        cr_expect(stat(path, &info) == 0 && (info.st_mode & 0777) == 0600);
        cr_assert_eq(chmod(path, 0644), 0);
        expect_error(rpcrt_channel_new(address, &options, &made),
                     RPCRT_FAILED_PRECONDITION, "0600");
    }
    (void)unlink(path);
    (void)rmdir(folder);
}
