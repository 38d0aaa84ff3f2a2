/*
 * What a daemon shows to the one behind it, read anew by SIGHUP: a cache, and the
 * store that it asks.
 */
#include "tests/support/daemon.h"
#include "tests/support/probe.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "kv/v1/kv.client.h"

/* SHA-256 of "password" and of "secret". */
#define PASSWORD                                                               \
    "5e884898da28047151d0e56f8dc6292773603d0d6aabbdd62a11ef721d1542d8"
#define SECRET                                                                 \
    "2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b"

#define PATH_SIZE 96u

static struct {
    char folder[64];
    char tokens[PATH_SIZE]; /* that the store takes */
    char token[PATH_SIZE];  /* the cache's */
    char cert[PATH_SIZE];
    char key[PATH_SIZE];
    struct daemon store;
    struct daemon cache;
    char store_log[PATH_SIZE];
    char cache_log[PATH_SIZE];
    struct rpcrt_channel *channel; /* to the cache */
} pair;

static void
path_set(char path[PATH_SIZE], const char *name)
{
    (void)snprintf(path, PATH_SIZE, "%s/%s", pair.folder, name);
}

static void
put_file(const char *name, const char *path)
{
    char *whole = realpath(bed_cert(name), NULL);

    cr_assert_not_null(whole);
    (void)unlink(path);
    cr_assert_eq(symlink(whole, path), 0);
    free(whole);
}

/* Have the cache find that certificate, and the key of maybe another one. */
static void
put_cert(const char *cert, const char *key)
{
    put_file(cert, pair.cert);
    put_file(key, pair.key);
}

static void
store_start(void)
{
    const char *const arguments[] = {"--listen",   "tls+tcp://127.0.0.1:0",
                                     "--tls-cert", bed_cert("server.pem"),
                                     "--tls-key",  bed_cert("server.key"),
                                     "--tls-ca",   bed_cert("ca.pem"),
                                     "--engine",   "memory",
                                     "--tokens",   pair.tokens,
                                     NULL};
    const struct daemon_options options = {.log = pair.store_log};

    cr_assert(daemon_start(&pair.store, "KVD", arguments, &options));
}

static void
cache_start(void)
{
    const char *const arguments[] = {"--listen",         "tcp://127.0.0.1:0",
                                     "--no-auth",        "--cache-of",
                                     pair.store.address, "--cache-token-file",
                                     pair.token,         "--cache-tls-ca",
                                     bed_cert("ca.pem"), "--cache-tls-cert",
                                     pair.cert,          "--cache-tls-key",
                                     pair.key,           NULL};
    const struct daemon_options options = {.log = pair.cache_log};

    cr_assert(daemon_start(&pair.cache, "KVD", arguments, &options));
    pair.channel = bed_channel(pair.cache.address, NULL);
}

static void
start(void)
{
    daemon_folder_make(pair.folder);
    path_set(pair.tokens, "tokens");
    path_set(pair.token, "token");
    path_set(pair.cert, "cert");
    path_set(pair.key, "key");
    path_set(pair.store_log, "store.log");
    path_set(pair.cache_log, "cache.log");
    daemon_file_write(pair.tokens, "red " PASSWORD " operator\n");
    daemon_file_write(pair.token, "password\n");
    put_cert("test/expired-client.pem", "test/expired-client.key");
    store_start();
    cache_start();
}

static void
end(void)
{
    rpcrt_channel_free(pair.channel);
    cr_expect_eq(daemon_end(&pair.cache, SIGTERM), 0);
    cr_expect_eq(daemon_end(&pair.store, SIGTERM), 0);
    daemon_folder_remove(pair.folder);
}

TestSuite(credentials, .init = start, .fini = end, .timeout = 60);

/* How a call ends for which the cache has to ask the store. */
static enum rpcrt_code
ask(void)
{
    Kv__V1__RangeRequest request = KV__V1__RANGE_REQUEST__INIT;
    const Kv__V1__RangeReply *reply;
    uint8_t key[] = "a";
    enum rpcrt_code code;

    CALL(call, pair.channel);
    request.key = (ProtobufCBinaryData){.len = 1, .data = key};
    code = kv_range(call, &request, &reply);
    return code;
}

static void
await_logged(const char *log, const char *text)
{
    char *found = NULL;

    while (found == NULL) {
        char lines[8192] = "";
        FILE *file = fopen(log, "r");

        cr_assert_not_null(file);
        (void)fread(lines, 1, sizeof lines - 1, file);
        (void)fclose(file);
        found = strstr(lines, text);
        bed_sleep_ms(1);
    }
}

/* Have a daemon read anew, and wait until it says so; its log is empty before. */
static void
reload(const struct daemon *daemon, const char *log, const char *text)
{
    cr_assert_eq(truncate(log, 0), 0);
    cr_assert_eq(kill(daemon->pid, SIGHUP), 0);
    await_logged(log, text);
}

Test(credentials, are_renewed_without_a_restart)
{
    cr_expect_neq(ask(), RPCRT_OK, "its certificate has expired");
    put_cert("client.pem", "client.key");
    reload(&pair.cache, pair.cache_log,
           "read anew: what other servers are shown, log level (info)");
    cr_expect_eq(ask(), RPCRT_OK);

    daemon_file_write(pair.tokens, "red " SECRET " operator\n");
    reload(&pair.store, pair.store_log, "SIGHUP: read anew");
    cr_expect_neq(ask(), RPCRT_OK, "nobody knows its token any more");
    daemon_file_write(pair.token, "secret\n");
    put_cert("client.pem", "server.key");
    reload(&pair.cache, pair.cache_log,
           "SIGHUP: all stays as it was: key file");
    cr_expect_neq(ask(), RPCRT_OK, "all or nothing");
    put_cert("client.pem", "client.key");
    reload(&pair.cache, pair.cache_log, "SIGHUP: read anew");
    cr_expect_eq(ask(), RPCRT_OK);
}
