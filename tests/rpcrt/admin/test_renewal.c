/*
 * New certificates for a running system: SIGHUP brings them to every port of every
 * daemon, wrong ones reach none, and no call is lost.
 */
#include "kv/v1/kv.client.h"
#include "tests/support/daemon.h"
#include "tests/support/port.h"
#include "tests/support/probe.h"

#include <arpa/inet.h>
#include <dirent.h>
#include <inttypes.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define PATH_SIZE 96u
#define SECURE "tls+tcp://127.0.0.1:0"
#define DIGEST                                                                 \
    "2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b"

enum { MEMBER, PRIMARY, REPLICA, PAYMENT, SHOP, N_DAEMONS };

static const struct {
    const char *program;
    unsigned n_ports;
    bool has_peers; /* and a port for them */
} kinds[N_DAEMONS] = {{"KVD", 3, true},
                      {"KVD", 1, false},
                      {"KVD", 1, false},
                      {"PAYMENTD", 2, true},
                      {"PETSTORED", 3, true}};

static struct {
    char folder[64];
    char cert[PATH_SIZE]; /* that clients are shown, and servers behind */
    char key[PATH_SIZE];
    char peer_cert[PATH_SIZE]; /* that processes of one kind show each other */
    char peer_key[PATH_SIZE];
    char tokens[PATH_SIZE];
    char secrets[PATH_SIZE];
    char data[N_DAEMONS][PATH_SIZE];
    char logs[N_DAEMONS][PATH_SIZE];
    struct daemon daemons[N_DAEMONS];
    uint16_t given_ports[N_DAEMONS][8]; /* those in the flags, and then 0 */
    atomic_bool enough;
} town;

/* -- files ----------------------------------------------------------------- */

static void
path_set(char path[PATH_SIZE], const char *name, int i)
{
    (void)snprintf(path, PATH_SIZE, "%s/%s%d", town.folder, name, i);
}

static void
put(const char *name, const char *path)
{
    char *whole = realpath(bed_cert(name), NULL);

    cr_assert_not_null(whole);
    (void)unlink(path);
    cr_assert_eq(symlink(whole, path), 0);
    free(whole);
}

static void
put_all(const char *cert, const char *key, const char *peer_cert,
        const char *peer_key)
{
    put(cert, town.cert);
    put(key, town.key);
    put(peer_cert, town.peer_cert);
    put(peer_key, town.peer_key);
}

/* -- daemons --------------------------------------------------------------- */

/* With the certificates that all have, and up to 26 flags more. */
static void
start(unsigned i, const char *const *more)
{
    const char *arguments[40] = {
        "--tls-cert",      town.cert,       "--tls-key",
        town.key,          "--tls-ca",      bed_cert("ca.pem"),
        "--peer-tls-cert", town.peer_cert,  "--peer-tls-key",
        town.peer_key,     "--peer-tls-ca", bed_cert("ca.pem")};
    const struct daemon_options options = {.log = town.logs[i]};
    uint16_t *port = town.given_ports[i];

    for (size_t n = 12; *more != NULL; n++) {
        arguments[n] = *more++;
        if (strstr(arguments[n], "127.0.0.1:0") != NULL) {
            arguments[n] = port_keep(arguments[n]);
            *port++ = port_number(arguments[n]);
        }
    }
    cr_assert(
        daemon_start(&town.daemons[i], kinds[i].program, arguments, &options));
}

static void
found_cluster(void)
{
    const char *const words[] = {"--address",  town.daemons[MEMBER].address,
                                 "--tls-ca",   bed_cert("ca.pem"),
                                 "--tls-cert", town.cert,
                                 "--tls-key",  town.key,
                                 "cluster",    "found",
                                 NULL};
    struct daemon_result result;

    daemon_run("KVCTL", words, NULL, &result);
    cr_assert_eq(result.exit_code, 0, "%s", result.err);
}

static void
start_services(void)
{
    const char *const stores[] = {town.daemons[PRIMARY].address,
                                  town.daemons[MEMBER].address};
    const char *ca = bed_cert("ca.pem");

    start(PAYMENT,
          (const char *[]){"--listen", SECURE, "--peer-listen", SECURE,
                           "--model", "actors", "--kv", stores[0],
                           "--kv-tls-ca", ca, "--kv-tls-cert", town.cert,
                           "--kv-tls-key", town.key, "--tokens", town.tokens,
                           "--secrets", town.secrets, NULL});
    start(SHOP, (const char *[]){"--listen",
                                 SECURE,
                                 "--listen",
                                 "https://127.0.0.1:0",
                                 "--peer-listen",
                                 SECURE,
                                 "--model",
                                 "actors",
                                 "--kv",
                                 stores[1],
                                 "--kv-tls-ca",
                                 ca,
                                 "--kv-tls-cert",
                                 town.cert,
                                 "--kv-tls-key",
                                 town.key,
                                 "--payment",
                                 town.daemons[PAYMENT].address,
                                 "--payment-tls-ca",
                                 ca,
                                 "--payment-tls-cert",
                                 town.cert,
                                 "--payment-tls-key",
                                 town.key,
                                 "--hash-memory",
                                 "8K",
                                 NULL});
}

static void
start_all(void)
{
    char absent[PATH_SIZE];

    /* The replica has no port yet. An async primary also serves one that it doesn't list. */
    (void)snprintf(absent, sizeof absent, "ipc://%s/absent", town.folder);
    start(MEMBER, (const char *[]){"--listen", SECURE, "--listen",
                                   "https://127.0.0.1:0", "--peer-listen",
                                   SECURE, "--engine", "raft", "--data",
                                   town.data[MEMBER], "--no-auth", NULL});
    found_cluster();
    start(PRIMARY,
          (const char *[]){"--listen", SECURE, "--role", "primary",
                           "--ack=async", "--replica", absent, "--data",
                           town.data[PRIMARY], "--no-auth", NULL});
    start(REPLICA,
          (const char *[]){"--listen", SECURE, "--role", "replica", "--of",
                           town.daemons[PRIMARY].address, "--data",
                           town.data[REPLICA], "--no-auth", NULL});
    start_services();
}

static void
await_logged(const char *log, const char *text)
{
    char lines[8192] = "";

    for (unsigned ms = 0; strstr(lines, text) == NULL; ms++) {
        FILE *file = fopen(log, "r");
        size_t size;

        cr_assert_not_null(file);
        size = fread(lines, 1, sizeof lines - 1, file);
        lines[size] = '\0';
        (void)fclose(file);
        cr_assert_lt(ms, BED_TIMEOUT_MS, "not '%s', but: %s", text, lines);
        bed_sleep_ms(1);
    }
}

/* Have all read anew, or those with peers; each says that. */
static void
reload(bool all, const char *text)
{
    for (unsigned i = 0; i < N_DAEMONS; i++) {
        if (all || kinds[i].has_peers) {
            cr_assert_eq(truncate(town.logs[i], 0), 0);
            cr_assert_eq(kill(town.daemons[i].pid, SIGHUP), 0);
            await_logged(town.logs[i], text);
        }
    }
}

/* -- ports ----------------------------------------------------------------- */

static bool
was_given(unsigned daemon, unsigned port)
{
    const uint16_t *given = town.given_ports[daemon];

    while (*given != 0 && *given != port) {
        given++;
    }
    return *given != 0;
}

static bool
has_socket(unsigned daemon, unsigned port, unsigned long inode)
{
    char folder[64], path[330], link[64], wanted[64];
    const struct dirent *entry;
    bool has = false;
    DIR *files;

    (void)snprintf(folder, sizeof folder, "/proc/%d/fd",
                   (int)town.daemons[daemon].pid);
    (void)snprintf(wanted, sizeof wanted, "socket:[%lu]", inode);
    files = opendir(folder);
    /* Only root sees the descriptors of a daemon that has turned off core dumps. */
    if (files == NULL && errno == EACCES) {
        return was_given(daemon, port);
    }
    cr_assert_not_null(files);
    while (!has && (entry = readdir(files)) != NULL) {
        ssize_t size;

        (void)snprintf(path, sizeof path, "%s/%s", folder, entry->d_name);
        size = readlink(path, link, sizeof link - 1);
        link[size < 0 ? 0 : size] = '\0';
        has = strcmp(link, wanted) == 0;
    }
    (void)closedir(files);
    return has;
}

/* Where a process listens, whatever it says. */
static unsigned
ports_of(unsigned daemon, uint16_t ports[8])
{
    FILE *table = fopen("/proc/net/tcp", "r");
    unsigned long inode;
    char line[256];
    unsigned port, state;
    unsigned n = 0;

    cr_assert_not_null(table);
    while (fgets(line, sizeof line, table) != NULL) {
        if (sscanf(line, " %*d: %*8x:%x %*8x:%*x %x %*s %*s %*s %*d %*d %lu",
                   &port, &state, &inode) == 3 &&
            state == 10 && n < 8 && has_socket(daemon, port, inode)) {
            ports[n++] = (uint16_t)port;
        }
    }
    (void)fclose(table);
    return n;
}

/* The certificate that whoever comes now is shown. */
static X509 *
shown_at(SSL_CTX *context, uint16_t port)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_port = htons(port),
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    SSL *ssl = SSL_new(context);
    X509 *cert;

    cr_assert_eq(connect(fd, (struct sockaddr *)&address, sizeof address), 0);
    cr_assert_eq(SSL_set_fd(ssl, fd), 1);
    cr_assert_eq(SSL_connect(ssl), 1, "no TLS at port %u", port);
    cert = SSL_get1_peer_certificate(ssl);
    cr_assert_not_null(cert);
    SSL_free(ssl);
    (void)close(fd);
    return cert;
}

static X509 *
read_cert(const char *name)
{
    FILE *file = fopen(bed_cert(name), "r");
    X509 *cert;

    cr_assert_not_null(file);
    cert = PEM_read_X509(file, NULL, NULL, NULL);
    cr_assert_not_null(cert);
    (void)fclose(file);
    return cert;
}

static void
expect_everywhere(const char *name)
{
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    X509 *expected = read_cert(name);
    uint16_t ports[8];

    cr_assert_eq(SSL_CTX_use_certificate_file(context, bed_cert("client.pem"),
                                              SSL_FILETYPE_PEM),
                 1);
    cr_assert_eq(SSL_CTX_use_PrivateKey_file(context, bed_cert("client.key"),
                                             SSL_FILETYPE_PEM),
                 1);
    for (unsigned i = 0; i < N_DAEMONS; i++) {
        unsigned n = ports_of(i, ports);

        cr_expect_eq(n, kinds[i].n_ports, "%s %u listens at %u ports",
                     kinds[i].program, i, n);
        while (n-- > 0) {
            X509 *cert = shown_at(context, ports[n]);

            cr_expect_eq(ASN1_INTEGER_cmp(X509_get0_serialNumber(cert),
                                          X509_get0_serialNumber(expected)),
                         0, "%s %u shows another serial than that of %s",
                         kinds[i].program, i, name);
            X509_free(cert);
        }
    }
    X509_free(expected);
    SSL_CTX_free(context);
}

/* -- calls meanwhile ------------------------------------------------------- */

/* Write to a store all the time; returns how many calls have failed. */
static void *
call_on(void *arg)
{
    struct rpcrt_tls tls, client;
    const struct rpcrt_channel_options options = {.tls = &client};
    struct rpcrt_channel *channel;
    uint8_t key[] = "key";
    uintptr_t n_lost = 0;

    bed_tls(&tls, &client);
    channel = bed_channel(arg, &options);
    while (!atomic_load(&town.enough)) {
        Kv__V1__PutRequest request = KV__V1__PUT_REQUEST__INIT;
        const Kv__V1__PutReply *reply;

        CALL(call, channel);
        request.key = (ProtobufCBinaryData){.len = 3, .data = key};
        n_lost += kv_put(call, &request, &reply) != RPCRT_OK;
    }
    rpcrt_channel_free(channel);
    return (void *)n_lost;
}

/* -- the test -------------------------------------------------------------- */

static void
begin(void)
{
    daemon_folder_make(town.folder);
    path_set(town.cert, "cert", 0);
    path_set(town.key, "key", 0);
    path_set(town.peer_cert, "cert", 1);
    path_set(town.peer_key, "key", 1);
    path_set(town.tokens, "tokens", 0);
    path_set(town.secrets, "secrets", 0);
    for (int i = 0; i < N_DAEMONS; i++) {
        path_set(town.data[i], "data", i);
        path_set(town.logs[i], "log", i);
    }
    daemon_file_write(town.tokens, "merchant red " DIGEST "\n");
    daemon_file_write(town.secrets, "one " DIGEST "\n");
    put_all("member.pem", "member.key", "member.pem", "member.key");
    start_all();
}

Test(renewal, reaches_every_port_of_every_daemon_or_none, .timeout = 60)
{
    pthread_t callers[2];
    void *n_lost;

    begin();
    expect_everywhere("member.pem");
    for (unsigned i = 0; i < 2; i++) {
        cr_assert_eq(
            pthread_create(&callers[i], NULL, call_on, town.daemons[i].address),
            0);
    }
    put_all("test/renewed.pem", "test/renewed.key", "test/renewed.pem",
            "test/renewed.key");
    reload(true, "SIGHUP: read anew: certificates, ");
    expect_everywhere("test/renewed.pem");

    /* A good set of files would take effect by itself, so keep those in use. */
    put_all("test/renewed.pem", "test/renewed.key", "member.pem", "server.key");
    reload(false, "SIGHUP: all stays as it was: key file");
    expect_everywhere("test/renewed.pem");
    put_all("test/renewed.pem", "test/renewed.key", "client.pem", "client.key");
    reload(false, "SIGHUP: all stays as it was: certificate file");
    expect_everywhere("test/renewed.pem");
    put_all("member.pem", "server.key", "test/renewed.pem", "test/renewed.key");
    reload(true, "SIGHUP: all stays as it was: key file");
    expect_everywhere("test/renewed.pem");

    atomic_store(&town.enough, true);
    for (unsigned i = 0; i < 2; i++) {
        (void)pthread_join(callers[i], &n_lost);
        cr_expect_null(n_lost, "%" PRIuPTR " calls are lost",
                       (uintptr_t)n_lost);
    }
    for (unsigned i = N_DAEMONS; i-- > 0;) {
        cr_expect_eq(daemon_end(&town.daemons[i], SIGTERM), 0);
    }
    daemon_folder_remove(town.folder);
}
