/*
 * A server follows its revocation list, and takes no renewed file that is incomplete or
 * out of its time. test_renewal.c has certificates and keys.
 */
#include "rpcrt/http/ground.h"
#include "support/daemon.h"
#include "support/faulty_alloc.h"
#include "support/port.h"
#include "tls/x509/renewal.h"

#include <openssl/pem.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static char folder[64];
static char path[96];
static atomic_uint n_expired;

static void
begin(void)
{
    daemon_folder_make(folder);
    (void)snprintf(path, sizeof path, "%s/file.pem", folder);
}

static void
end(void)
{
    daemon_folder_remove(folder);
}

TestSuite(renewed_files, .init = begin, .fini = end, .timeout = 120);

/* Write a file of certs.sh to `path`, followed by `tail`. */
static void
install(const char *name, const char *tail)
{
    FILE *from = fopen(bed_cert(name), "r");
    char text[8192];
    size_t size;

    cr_assert_not_null(from);
    size = fread(text, 1, sizeof text / 2, from);
    (void)fclose(from);
    (void)snprintf(text + size, sizeof text - size, "%s", tail);
    daemon_file_write(path, text);
}

static void
expect_fault(struct rpcrt_tls tls, const char *why)
{
    struct rpcrt__error error = {.text = ""};
    struct rpcrt__tls_sources sources;

    cr_assert_eq(rpcrt__tls_sources_init(&tls, &error, &sources), RPCRT_OK);
    cr_expect_neq(rpcrt__tls_check_renewal(&sources, &error), RPCRT_OK);
    cr_expect_not_null(strstr(error.text, why), "%s", error.text);
    rpcrt__tls_sources_fini(&sources);
}

Test(renewed_files, are_not_taken_while_missing_or_cut)
{
    expect_fault((struct rpcrt_tls){.ca_file = path}, "file.pem");
    install("ca.pem", "-----BEGIN CERTIFICATE-----\nMIIB");
    expect_fault((struct rpcrt_tls){.ca_file = path}, "in the middle");
}

Test(renewed_files, are_not_taken_without_their_key)
{
    expect_fault((struct rpcrt_tls){.key_file = path}, "no such file");
    cr_assert_eq(symlink("nowhere", path), 0);
    expect_fault((struct rpcrt_tls){.key_file = path}, "no such file");
}

/* From 2050 on, a certificate's dates have another format. */
Test(renewed_files, are_not_taken_before_a_date_after_2049)
{
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    X509 *certificate = X509_new();
    FILE *file = fopen(path, "w");

    cr_assert(key != NULL && certificate != NULL && file != NULL);
    cr_assert(ASN1_TIME_set_string(X509_getm_notBefore(certificate),
                                   "20900101000000Z") &&
              ASN1_TIME_set_string(X509_getm_notAfter(certificate),
                                   "20910101000000Z") &&
              X509_set_pubkey(certificate, key) &&
              X509_sign(certificate, key, EVP_sha256()) &&
              PEM_write_X509(file, certificate));
    cr_assert_eq(fclose(file), 0);
    X509_free(certificate);
    EVP_PKEY_free(key);
    expect_fault((struct rpcrt_tls){.cert_file = path}, "is not valid yet");
}

/* -- paths ----------------------------------------------------------------- */

enum { ROOT = 0, ANN = 4242, BOB = 4243 };

static void
note(struct rpcrt_tls tls, struct rpcrt__tls_sources *ret_sources)
{
    struct rpcrt__error error;

    cr_assert_eq(rpcrt__tls_sources_init(&tls, &error, ret_sources), RPCRT_OK);
}

/* Return true if the noted files would be taken, and forget them. */
static bool
are_taken(struct rpcrt__tls_sources *sources)
{
    struct rpcrt__error error;
    enum rpcrt_code code = rpcrt__tls_check_renewal(sources, &error);

    rpcrt__tls_sources_fini(sources);
    return code == RPCRT_OK;
}

Test(renewed_files, are_taken_beside_a_key_in_memory)
{
    struct rpcrt_tls tls = {.cert_file = path, .key_pem = "a key"};
    struct rpcrt__tls_sources sources;

    install("server.pem", "");
    rpcrt__tls_settings_label(&tls);
    note(tls, &sources);
    cr_expect(are_taken(&sources));
}

/* Otherwise an error would name another path than the program has. */
Test(renewed_files, keep_their_names_in_the_root_folder)
{
    const struct rpcrt_tls tls = {.ca_file = path + 1, .key_file = path};
    struct rpcrt__tls_sources sources;
    char missing[96];

    install("ca.pem", "");
    cr_assert_eq(chdir("/"), 0);
    note(tls, &sources);
    cr_expect_str_eq(rpcrt__tls_last_read(&sources, &tls).ca_file, path);
    /* A missing absolute path is no sign that the program has left its folder. */
    (void)snprintf(missing, sizeof missing, "%s/missing", folder);
    cr_expect_str_eq(
        rpcrt__tls_to_reload(&sources, &(struct rpcrt_tls){.ca_file = path + 1,
                                                           .key_file = missing})
            .ca_file,
        path + 1);
    rpcrt__tls_sources_fini(&sources);
}

/* Make the file keys/key. */
static void
begin_as_root(void)
{
    if (geteuid() != ROOT) {
        cr_skip_test("only root can make another user's files");
    }
    cr_assert(chdir(folder) == 0 && mkdir("keys", 0700) == 0);
    cr_assert_eq(chmod("keys", 0755), 0);
    daemon_file_write("keys/key", "");
}

Test(renewed_files, are_found_below_a_folder_that_the_user_may_not_search)
{
    struct rpcrt__tls_sources sources;

    begin_as_root();
    (void)snprintf(path, sizeof path, "%s/keys/key", folder);
    cr_assert(chdir("keys") == 0 && seteuid(ANN) == 0);
    note((struct rpcrt_tls){.key_file = "key"}, &sources);
    cr_expect(are_taken(&sources));
    expect_fault((struct rpcrt_tls){.key_file = path}, "permission denied");
    cr_assert_eq(seteuid(ROOT), 0);
}

Test(renewed_files, may_change_their_owner_except_in_a_sticky_folder)
{
    static const struct {
        mode_t above, mode; /* of the test's folder, and of keys/ */
        uid_t keeper;       /* of keys/ */
        uid_t program, before, after;
        bool is_taken;
    } rows[] = {{0755, 01777, ROOT, ROOT, ROOT, ANN, false},
                {0755, 0755, ROOT, ROOT, ROOT, ANN, true},
                {0755, 01777, ANN, ROOT, ROOT, ANN, true},
                {0755, 01777, ROOT, ANN, ROOT, ANN, true},
                {0755, 01777, ROOT, ROOT, ANN, ROOT, true},
                {0755, 01777, BOB, ANN, ANN, ROOT, true},
                {01777, 01777, BOB, ROOT, ROOT, BOB, true},
                {01777, 01777, BOB, ROOT, ANN, ANN, false},
                {01777, 01777, BOB, ROOT, ROOT, ANN, false}};

    begin_as_root();
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct rpcrt__tls_sources sources;

        cr_assert(chmod(".", rows[i].above) == 0 &&
                  chmod("keys", rows[i].mode) == 0 &&
                  chown("keys", rows[i].keeper, ROOT) == 0 &&
                  chown("keys/key", rows[i].before, ROOT) == 0);
        note((struct rpcrt_tls){.key_file = "keys/key"}, &sources);
        cr_assert(chown("keys/key", rows[i].after, ROOT) == 0 &&
                  seteuid(rows[i].program) == 0);
        cr_expect_eq(are_taken(&sources), rows[i].is_taken, "row %zu", i);
        cr_assert_eq(seteuid(ROOT), 0);
    }
}

/* Each path ends at the same file, but only some pass through the sticky folder. */
Test(renewed_files, are_not_taken_through_a_link_to_a_strangers_name)
{
    static const struct {
        const char *path;
        bool is_taken;
    } rows[] = {{"etc/relative", false}, {"etc/absolute", false},
                {"etc/chain", false},    {"etc/folder/key", false},
                {"etc/direct", true},    {"etc/home/key", true}};

    begin_as_root();
    (void)snprintf(path, sizeof path, "%s/sticky/key", folder);
    cr_assert(mkdir("etc", 0755) == 0 && mkdir("sticky", 0700) == 0 &&
              chmod("sticky", 01777) == 0);
    cr_assert(symlink("../keys/key", "sticky/key") == 0 &&
              symlink("../sticky/key", "etc/relative") == 0 &&
              symlink(path, "etc/absolute") == 0 &&
              symlink("relative", "etc/chain") == 0 &&
              symlink("../sticky", "etc/folder") == 0 &&
              symlink("../keys/key", "etc/direct") == 0 &&
              symlink("../keys/", "etc/home") == 0);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct rpcrt__tls_sources sources;

        cr_assert_eq(lchown("sticky/key", ROOT, ROOT), 0);
        note((struct rpcrt_tls){.key_file = rows[i].path}, &sources);
        cr_expect_eq(
            rpcrt__tls_check_renewal(&sources, &(struct rpcrt__error){0}),
            RPCRT_OK, "%s", rows[i].path);
        cr_assert_eq(lchown("sticky/key", ANN, ROOT), 0);
        cr_expect_eq(are_taken(&sources), rows[i].is_taken, "%s", rows[i].path);
    }
}

/* The path stays relative if the user may not search the folders above. */
Test(renewed_files, are_not_taken_from_a_stranger_in_the_current_folder)
{
    struct rpcrt__tls_sources sources;

    begin_as_root();
    cr_assert(chdir("keys") == 0 && chmod(".", 01777) == 0 &&
              seteuid(ANN) == 0);
    note((struct rpcrt_tls){.key_file = "key"}, &sources);
    cr_assert(seteuid(ROOT) == 0 && chown("key", BOB, ROOT) == 0);
    cr_expect_not(are_taken(&sources));
}

/* The link in /proc says "file.pem (deleted)", which names no file. */
Test(renewed_files, are_found_through_a_link_in_proc)
{
    struct rpcrt__tls_sources sources;
    char target[32];
    int fd;

    daemon_file_write(path, "");
    fd = open(path, O_RDONLY | O_CLOEXEC);
    (void)snprintf(target, sizeof target, "/proc/self/fd/%d", fd);
    cr_assert(fd >= 0 && unlink(path) == 0 && symlink(target, path) == 0);
    note((struct rpcrt_tls){.key_file = path}, &sources);
    cr_expect(are_taken(&sources));
    cr_assert_eq(close(fd), 0);
}

Test(renewed_files, are_not_taken_through_links_without_an_end)
{
    char target[PATH_MAX] = "";

    cr_assert(chdir(folder) == 0 && symlink("loop", "loop") == 0);
    expect_fault((struct rpcrt_tls){.key_file = "loop"}, "no such file");
    memset(target, 'x', sizeof target - 1);
    cr_assert_eq(symlink(target, "long"), 0);
    expect_fault((struct rpcrt_tls){.key_file = "long/key"}, "no such file");
}

/* -- revocation lists ------------------------------------------------------ */

static void
count_expired(void *arg, enum rpcrt_log_level level, const char *line)
{
    (void)arg;
    n_expired += level == RPCRT_LOG_WARNING && strstr(line, "expired") != NULL;
}

static struct rpcrt_server *
serve(struct probe *probe)
{
    struct rpcrt_tls server, client;

    install("test/crl-empty.pem", "");
    bed_tls(&server, &client);
    server.crl_file = path;
    return bed_serve(probe, "tls+tcp://127.0.0.1:0", &server,
                     &(struct rpcrt_server_options){.log = count_expired});
}

/* Make a handshake, at which the server looks at its files. */
static void
knock(const struct rpcrt_server *server)
{
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    struct rpcrt_tls own, client;

    bed_tls(&own, &client);
    CHANNEL(channel, rpcrt_server_address(server, 0),
            &(struct rpcrt_channel_options){.tls = &client});
    CALL(call, channel);
    expect_ok(call, probe_echo(call, &request, NULL));
}

Test(renewed_files, disconnect_a_client_that_they_revoke)
{
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    struct rpcrt_tls own, device;
    static struct probe probe;

    SERVER_OF(server, serve(&probe));
    bed_tls(&own, &device);
    device.cert_file = bed_cert("test/device.pem");
    device.key_file = bed_cert("test/device.key");
    CHANNEL(channel, rpcrt_server_address(server, 0),
            &(struct rpcrt_channel_options){.tls = &device});
    CALL_OF(call, bed_call(channel, 0));
    probe_hang_start(call, &request, NULL, NULL);
    bed_await(&probe.n_hanging, 1);
    install("test/crl.pem", "");
    while (rpcrt_call_wait(call, 300) != RPCRT_OK) {
        knock(server);
    }
    cr_expect_neq(rpcrt_call_code(call), RPCRT_OK);
}

Test(renewed_files, are_reported_if_the_list_has_expired)
{
    static struct probe probe;

    SERVER_OF(server, serve(&probe));
    install("test/crl-expired.pem", "");
    while (n_expired == 0) {
        knock(server);
        bed_sleep_ms(300);
    }
}

/* -- channels -------------------------------------------------------------- */

/* Create a channel that never dials, with its certificate at `path`. */
static enum rpcrt_code
channel_new(struct rpcrt_channel **ret_channel)
{
    struct rpcrt_tls own, client;
    char address[64];

    bed_tls(&own, &client);
    client.cert_file = path;
    (void)snprintf(address, sizeof address, "grpcs://127.0.0.1:%u",
                   port_number(port_refusing()));
    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
    return rpcrt_channel_new(
        address, &(struct rpcrt_channel_options){.tls = &client}, ret_channel);
}

Test(renewed_files, are_named_if_a_channel_misses_its_certificate)
{
    struct rpcrt_channel *channel;

    cr_assert_neq(channel_new(&channel), RPCRT_OK);
    cr_expect_not_null(strstr(rpcrt_last_error(), path));
    install("client.pem", "");
    cr_assert_eq(channel_new(&channel), RPCRT_OK);
    cr_assert_eq(unlink(path), 0);
    cr_expect_neq(rpcrt_channel_reload_tls(channel), RPCRT_OK);
    cr_expect_not_null(strstr(rpcrt_last_error(), path));
    rpcrt_channel_free(channel);
}

/* A channel that can't read a certificate's names might take another client's. */
Test(renewed_files, fail_a_channels_check_without_memory)
{
    struct rpcrt_channel *channel;
    bool failed = true;

    install("client.pem", "");
    faulty_alloc_install();
    cr_assert_eq(channel_new(&channel), RPCRT_OK);
    for (unsigned n = 0; failed; n++) {
        enum rpcrt_code code;

        faulty_alloc_fail_at(n);
        code = rpcrt_channel_check_tls(channel);
        failed = faulty_alloc_failed();
        faulty_alloc_fail_at(FAULTY_ALLOC_NEVER);
        cr_expect_eq(code, failed ? RPCRT_RESOURCE_EXHAUSTED : RPCRT_OK,
                     "allocation %u: %s", n, rpcrt_last_error());
    }
    rpcrt_channel_free(channel);
    cr_assert_eq(faulty_alloc_live(), 0);
    faulty_alloc_remove();
}

Test(renewed_files, cause_no_warning_if_a_channel_takes_them)
{
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    struct rpcrt_tls own, client;
    static struct probe probe;
    char log[96], line[1024];
    char *ca;
    FILE *file;

    bed_tls(&own, &client);
    SERVER_OF(server, bed_serve(&probe, "tls+tcp://127.0.0.1:0", &own, NULL));
    (void)snprintf(log, sizeof log, "%s/stderr", folder);
    cr_assert_not_null(freopen(log, "w", stderr));
    install("test/other-ca.pem", "");
    client.ca_file = path;
    CHANNEL(channel, rpcrt_server_address(server, 0),
            &(struct rpcrt_channel_options){.tls = &client});
    CALL(call, channel);
    cr_assert_neq(probe_echo(call, &request, NULL), RPCRT_OK);
    /* A rename, so that the channel never sees half a file. */
    (void)snprintf(line, sizeof line, "%s/link", folder);
    ca = realpath(bed_cert("ca.pem"), NULL);
    cr_assert(ca != NULL && symlink(ca, line) == 0 && rename(line, path) == 0);
    free(ca);
    while (probe_echo(call, &request, NULL) != RPCRT_OK) {
        bed_sleep_ms(200);
    }
    (void)fflush(stderr);
    file = fopen(log, "r");
    cr_assert_not_null(file);
    while (fgets(line, sizeof line, file) != NULL) {
        cr_expect_null(strstr(line, "keeps its old TLS"), "%s", line);
    }
    (void)fclose(file);
}
