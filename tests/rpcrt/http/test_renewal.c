/*
 * Servers and channels follow their TLS files, as Kubernetes swaps them: each file is a
 * link into the folder "data", which is a link itself.
 */
#include "rpcrt/http/ground.h"
#include "core/clock.h"
#include "support/daemon.h"
#include "tls/file_watch.h"
#include "tls/x509/settings.h"

#include <criterion/redirect.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

static char folder[64];
static char certs[PATH_MAX];
static atomic_uint n_warnings;
static char warning[1024]; /* the last */

static void
begin(void)
{
    cr_assert_not_null(realpath(bed_cert("ca.pem"), certs));
    *strrchr(certs, '/') = '\0';
    daemon_folder_make(folder);
    cr_assert_eq(chdir(folder), 0);
    cr_assert_eq(symlink("data/own.pem", "own.pem"), 0);
    cr_assert_eq(symlink("data/own.key", "own.key"), 0);
    cr_assert_eq(symlink("data/ca.pem", "ca.pem"), 0);
    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
}

static void
end(void)
{
    daemon_folder_remove(folder);
}

TestSuite(renewal, .init = begin, .fini = end, .timeout = 180);

static const char *
join(char ret_path[2 * PATH_MAX], const char *parent, const char *name)
{
    (void)snprintf(ret_path, 2 * PATH_MAX, "%s/%s", parent, name);
    return ret_path;
}

/* Swap in these files of certs.sh. */
static void
swap(const char *cert, const char *key, const char *ca)
{
    const char *const names[][2] = {
        {cert, "own.pem"}, {key, "own.key"}, {ca, "ca.pem"}};
    char version[96], from[2 * PATH_MAX], to[2 * PATH_MAX];

    (void)snprintf(version, sizeof version, "%s/version-XXXXXX", folder);
    cr_assert_not_null(mkdtemp(version));
    for (size_t i = 0; i < 3; i++) {
        const char *parent =
            strcmp(names[i][0], "cut.pem") == 0 ? folder : certs;

        cr_assert_eq(symlink(join(from, parent, names[i][0]),
                             join(to, version, names[i][1])),
                     0);
    }
    cr_assert_eq(symlink(version, join(from, folder, "next")), 0);
    cr_assert_eq(rename(from, join(to, folder, "data")), 0);
}

static void
keep_warning(void *arg, enum rpcrt_log_level level, const char *line)
{
    (void)arg;
    if (level == RPCRT_LOG_WARNING &&
        strstr(line, "keeps its old TLS") != NULL) {
        (void)snprintf(warning, sizeof warning, "%s", line);
        n_warnings++;
    }
}

static bool
answers(struct rpcrt_channel *channel)
{
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;

    CALL(call, channel);
    return probe_echo(call, &request, NULL) == RPCRT_OK;
}

/* Return true if a new connection verifies the server with this CA. */
static bool
is_signed_by(const char *address, const char *ca)
{
    char path[2 * PATH_MAX];
    const struct rpcrt_tls tls = {.ca_file = join(path, certs, ca)};

    CHANNEL(channel, address, &(struct rpcrt_channel_options){.tls = &tls});
    return answers(channel);
}

static void
expect_kept(const char *address, const char *cert, const char *key,
            const char *why)
{
    unsigned before = n_warnings;

    swap(cert, key, "ca.pem");
    while (n_warnings == before) {
        cr_assert(is_signed_by(address, "ca.pem"), "%s", cert);
        bed_sleep_ms(200);
    }
    cr_expect_not_null(strstr(warning, why), "%s", warning);
}

/* Write a chain that ends within its second certificate. */
static void
write_cut_chain(void)
{
    char path[2 * PATH_MAX], text[4096];
    FILE *from = fopen(join(path, certs, "test/other-server.pem"), "r");
    size_t size;

    cr_assert_not_null(from);
    size = fread(text, 1, sizeof text / 2, from);
    (void)snprintf(text + size, sizeof text - size,
                   "-----BEGIN CERTIFICATE-----\nMIIB");
    daemon_file_write(join(path, folder, "cut.pem"), text);
    (void)fclose(from);
}

static void
expect_server_follows(const char *listen, bool openssl)
{
    const struct rpcrt_tls tls = {.cert_file = "own.pem",
                                  .key_file = "own.key"};
    const char *address;

    swap("server.pem", "server.key", "ca.pem");
    bed_use_openssl(openssl);
    GROUND(ground, &(struct ground_options){.server = {.log = keep_warning}});
    cr_assert_eq(rpcrt_server_listen(ground.server, listen, &tls), RPCRT_OK,
                 "%s", rpcrt_last_error());
    address = rpcrt_server_address(ground.server, 1);
    /* The same relative paths lead to other files there. */
    cr_assert_eq(chdir("data"), 0);
    expect_kept(address, "test/other-server.pem", "server.key",
                "is not the key");
    expect_kept(address, "client.pem", "client.key",
                "is not made for a server");
    expect_kept(address, "test/expired-server.pem", "test/expired-server.key",
                "has expired");
    write_cut_chain();
    expect_kept(address, "cut.pem", "test/other-server.key", "in the middle");
    swap("test/other-server.pem", "test/other-server.key", "ca.pem");
    while (!is_signed_by(address, "test/other-ca.pem")) {
        bed_sleep_ms(200);
    }
    cr_expect_eq(n_warnings, 4);
}

Test(renewal, reaches_a_server_with_mbedtls)
{
    expect_server_follows("tls+tcp://127.0.0.1:0", false);
}

Test(renewal, reaches_a_server_with_openssl)
{
    expect_server_follows("tls+tcp://127.0.0.1:0", true);
}

Test(renewal, reaches_an_https_server)
{
    expect_server_follows("https://127.0.0.1:0", false);
}

/* The channel begins with a certificate that the server rejects. */
static void
expect_channel_follows(bool openssl)
{
    const struct rpcrt_tls tls = {
        .cert_file = "own.pem", .key_file = "own.key", .ca_file = "ca.pem"};
    char paths[3][2 * PATH_MAX], line[1024];
    const struct rpcrt_tls server_tls = {
        .cert_file = join(paths[0], certs, "server.pem"),
        .key_file = join(paths[1], certs, "server.key"),
        .ca_file = join(paths[2], certs, "ca.pem")};
    struct pollfd errors = {.events = POLLIN};
    static struct probe probe;

    cr_redirect_stderr();
    errors.fd = fileno(cr_get_redirected_stderr());
    swap("test/expired-client.pem", "test/expired-client.key", "ca.pem");
    bed_use_openssl(openssl);
    SERVER_OF(server,
              bed_serve(&probe, "tls+tcp://127.0.0.1:0", &server_tls, NULL));
    CHANNEL(
        channel, rpcrt_server_address(server, 0),
        &(struct rpcrt_channel_options){.tls = &tls, .backoff_ms_max = 200});
    cr_assert_eq(chdir("/"), 0);
    swap("test/future-client.pem", "test/future-client.key", "ca.pem");
    do {
        cr_assert_not(answers(channel));
    } while (poll(&errors, 1, 200) == 0);
    cr_assert_not_null(fgets(line, sizeof line, cr_get_redirected_stderr()));
    cr_expect_not_null(strstr(line, "own.pem: is not valid yet"), "%s", line);
    swap("client.pem", "client.key", "ca.pem");
    while (!answers(channel)) {
        bed_sleep_ms(200);
    }
}

Test(renewal, reaches_a_channel_with_mbedtls)
{
    expect_channel_follows(false);
}

Test(renewal, reaches_a_channel_with_openssl)
{
    expect_channel_follows(true);
}

/* Return the name that the server sees, in a static buffer; "" if the call fails. */
static const char *
name_of(struct rpcrt_channel *channel)
{
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__DescribeReply *reply;
    static char name[64];

    CALL(call, channel);
    (void)snprintf(name, sizeof name, "%s",
                   probe_describe(call, &request, &reply) == RPCRT_OK
                       ? reply->peer_name
                       : "");
    return name;
}

/* On a busy machine, a call may outlast its connection. */
static void
expect_name(struct rpcrt_channel *channel, const char *name)
{
    const char *seen;

    while (*(seen = name_of(channel)) == '\0') {
        bed_sleep_ms(100);
    }
    cr_expect_str_eq(seen, name);
}

/* Call until the channel has warned, and return the warning. It must keep its name. */
static const char *
await_warning(struct rpcrt_channel *channel, const char *name)
{
    struct pollfd errors = {.fd = fileno(cr_get_redirected_stderr()),
                            .events = POLLIN};

    do {
        const char *seen = name_of(channel);

        cr_assert(seen[0] == '\0' || strcmp(seen, name) == 0, "%s", seen);
    } while (poll(&errors, 1, 200) == 0);
    cr_assert(fgets(warning, sizeof warning, cr_get_redirected_stderr()));
    return warning;
}

/* A program writes each tenant's files to one path, and creates that tenant's channel. */
static void
expect_tenants_stay_apart(const char *listen, bool openssl)
{
    const struct rpcrt_tls tls = {
        .cert_file = "own.pem", .key_file = "own.key", .ca_file = "ca.pem"};
    const struct rpcrt_channel_options options = {.tls = &tls};
    char paths[3][2 * PATH_MAX];
    const struct rpcrt_tls server_tls = {
        .cert_file = join(paths[0], certs, "server.pem"),
        .key_file = join(paths[1], certs, "server.key"),
        .ca_file = join(paths[2], certs, "ca.pem")};

    cr_redirect_stderr();
    bed_use_openssl(openssl);
    GROUND(ground,
           &(struct ground_options){.server = {.connection_age_ms = 300}});
    cr_assert_eq(rpcrt_server_listen(ground.server, listen, &server_tls),
                 RPCRT_OK);
    swap("client.pem", "client.key", "ca.pem");
    CHANNEL(ann, rpcrt_server_address(ground.server, 1), &options);
    swap("member.pem", "member.key", "ca.pem");
    CHANNEL(bob, rpcrt_server_address(ground.server, 1), &options);
    cr_expect_eq(rpcrt_channel_check_tls(ann), RPCRT_OK);
    cr_expect(strstr(await_warning(ann, "dev-client"), "names another client"),
              "%s", warning);
    expect_name(ann, "dev-client");
    expect_name(bob, "kvd");

    /* A reload takes the other name, which then is the one to keep. */
    cr_assert_eq(rpcrt_channel_reload_tls(ann), RPCRT_OK);
    while (strcmp(name_of(ann), "kvd") != 0) {
        bed_sleep_ms(100);
    }
    swap("client.pem", "client.key", "ca.pem");
    cr_expect(strstr(await_warning(ann, "kvd"), "names another client"), "%s",
              warning);
}

Test(renewal, is_not_another_clients_certificate_with_mbedtls)
{
    expect_tenants_stay_apart("tls+tcp://127.0.0.1:0", false);
}

Test(renewal, is_not_another_clients_certificate_with_openssl)
{
    expect_tenants_stay_apart("tls+tcp://127.0.0.1:0", true);
}

Test(renewal, is_not_another_clients_certificate_at_https)
{
    expect_tenants_stay_apart("https://127.0.0.1:0", false);
}

/* Like a program that enters the folder of each release, or calls chroot("."). */
Test(renewal, on_request_reads_relative_paths_from_the_current_folder)
{
    const struct rpcrt_tls tls = {.cert_file = "own.pem",
                                  .key_file = "own.key"};
    static struct probe probe;
    const char *address;

    swap("server.pem", "server.key", "ca.pem");
    cr_assert_eq(chdir("data"), 0);
    SERVER_OF(server, bed_serve(&probe, "tls+tcp://127.0.0.1:0", &tls, NULL));
    address = rpcrt_server_address(server, 0);
    CHANNEL(channel, address,
            &(struct rpcrt_channel_options){
                .tls = &(struct rpcrt_tls){.ca_file = "ca.pem"}});
    swap("test/other-server.pem", "test/other-server.key", "test/other-ca.pem");
    cr_assert_eq(chdir("../data"), 0);
    /* The second round finds no such files, and so takes the previous folder's. */
    for (int i = 0; i < 2; i++) {
        cr_expect_eq(rpcrt_server_reload_tls(server), RPCRT_OK);
        cr_expect(is_signed_by(address, "test/other-ca.pem"));
        cr_expect_eq(rpcrt_channel_reload_tls(channel), RPCRT_OK);
        cr_expect(answers(channel));
        cr_assert_eq(chdir("/"), 0);
    }
}

/* Serve with files that will change, and return the address. */
static const char *
listen_with(struct rpcrt_server *server, const char *cert, const char *key)
{
    const struct rpcrt_tls tls = {.cert_file = cert, .key_file = key};

    cr_assert_eq(rpcrt_server_listen(server, "tls+tcp://127.0.0.1:0", &tls),
                 RPCRT_OK, "%s", rpcrt_last_error());
    return rpcrt_server_address(server, 1);
}

static void
expect_warning(const char *address, const char *why)
{
    while (n_warnings == 0) {
        cr_assert(is_signed_by(address, "ca.pem"));
        bed_sleep_ms(200);
    }
    cr_expect_not_null(strstr(warning, why), "%s", warning);
}

/* Replace the folder "files" with one of that user's. */
static void
plant(const char *cert, const char *key, uid_t user)
{
    char old[] = "old-XXXXXX", version[PATH_MAX];

    swap(cert, key, "ca.pem");
    cr_assert(mkdtemp(old) != NULL && realpath("data", version) != NULL);
    (void)rename("files", old);
    cr_assert(chown(version, user, user) == 0 && rename(version, "files") == 0);
}

/* A program may delete its temporary files once it has loaded them. */
Test(renewal, takes_no_files_that_another_user_has_put_into_tmp)
{
    if (geteuid() != 0) {
        cr_skip_test("only root can make another user's files");
    }
    plant("server.pem", "server.key", 0);
    cr_assert_eq(chmod(folder, 01777), 0);
    GROUND(ground, &(struct ground_options){.server = {.log = keep_warning}});
    const char *address =
        listen_with(ground.server, "files/own.pem", "files/own.key");

    plant("test/other-server.pem", "test/other-server.key", 4242);
    expect_warning(address, "another user");
    cr_expect_eq(rpcrt_server_reload_tls(ground.server), RPCRT_OK);

    /* That user's files are in use, so their next version is welcome. */
    plant("server.pem", "server.key", 4242);
    while (!is_signed_by(address, "ca.pem")) {
        bed_sleep_ms(200);
    }
}

/* A program may close a descriptor, and get its number again for another key. */
Test(renewal, takes_no_other_file_through_a_descriptor)
{
    char path[32];
    int fd, other;

    swap("server.pem", "server.key", "ca.pem");
    fd = open("own.key", O_RDONLY | O_CLOEXEC);
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    GROUND(ground, &(struct ground_options){.server = {.log = keep_warning}});
    const char *address = listen_with(ground.server, "own.pem", path);

    swap("test/other-server.pem", "test/other-server.key", "ca.pem");
    other = open("own.key", O_RDONLY | O_CLOEXEC);
    cr_assert_eq(dup2(other, fd), fd);
    expect_warning(address, "descriptor");
    cr_assert(close(fd) == 0 && close(other) == 0);
}

/* The daemons keep a key from a pipe behind a descriptor, beside files that change. */
Test(renewal, goes_on_beside_an_unchanged_descriptor)
{
    char key[32], client_cert[2 * PATH_MAX], client_key[2 * PATH_MAX],
        ca[2 * PATH_MAX];
    const struct rpcrt_tls server = {
        .ca_file = "ca.pem", .cert_file = "own.pem", .key_file = key};
    const struct rpcrt_tls client = {
        .ca_file = join(ca, certs, "ca.pem"),
        .cert_file = join(client_cert, certs, "client.pem"),
        .key_file = join(client_key, certs, "client.key")};
    int fd;

    swap("server.pem", "server.key", "test/other-ca.pem");
    fd = open("own.key", O_RDONLY | O_CLOEXEC);
    (void)snprintf(key, sizeof key, "/proc/self/fd/%d", fd);
    GROUND(ground, &(struct ground_options){.server = {.log = keep_warning}});
    cr_assert_eq(
        rpcrt_server_listen(ground.server, "tls+tcp://127.0.0.1:0", &server),
        RPCRT_OK);
    CHANNEL(channel, rpcrt_server_address(ground.server, 1),
            &(struct rpcrt_channel_options){.tls = &client});
    cr_assert_not(answers(channel));

    swap("server.pem", "server.key", "ca.pem");
    while (!answers(channel)) {
        cr_assert_eq(n_warnings, 0, "%s", warning);
        bed_sleep_ms(200);
    }
    cr_assert_eq(close(fd), 0);
}

/* Look as if the pause between two looks were over. */
static bool
is_due(struct rpcrt__tls_watch *watch, const struct rpcrt_tls *tls)
{
    watch->look_ns = 0;
    return rpcrt__tls_watch_is_due(watch, tls);
}

Test(renewal, waits_for_a_file_that_is_being_written)
{
    const struct rpcrt_tls tls = {.ca_file = "bundle.pem"};
    struct rpcrt__tls_watch watch;
    uint64_t written_ns;
    bool was_due;

    do { /* until the machine is quick enough */
        daemon_file_write("bundle.pem", "");
        rpcrt__tls_watch_init(&watch, &tls);
        written_ns = rpcrt__now_ns();
        daemon_file_write("bundle.pem", "the first part");
        was_due = is_due(&watch, &tls);
    } while (rpcrt__now_ns() > written_ns + 500 * RPCRT__MS);
    cr_assert_not(was_due);
    cr_assert(is_due(&watch, &tls));
    cr_expect(rpcrt__tls_watch_failed(&watch, &tls));
    cr_expect_not(is_due(&watch, &tls));
    watch.retry_ns = 1;
    cr_assert(is_due(&watch, &tls));
    cr_expect_not(rpcrt__tls_watch_failed(&watch, &tls), "it warns once");
}

/* Rename a fresh copy over the bundle. Its spare name keeps the inode from being reused. */
static void
copy_bundle(const char *text)
{
    char spare[] = "copy-XXXXXX";

    cr_assert_eq(close(mkstemp(spare)), 0);
    daemon_file_write(spare, text);
    cr_assert(link(spare, "next") == 0 && rename("next", "bundle.pem") == 0);
}

/* Return true if the bundle is due after one or two copies, of which none has settled. */
static bool
is_due_beside_copier(struct rpcrt__tls_watch *watch,
                     const struct rpcrt_tls *tls, const char *text)
{
    copy_bundle(text);
    if (is_due(watch, tls)) {
        return true;
    }
    copy_bundle(text);
    return is_due(watch, tls);
}

Test(renewal, happens_once_while_files_are_copied_again_and_again)
{
    const struct rpcrt_tls tls = {.ca_file = "bundle.pem"};
    struct rpcrt__tls_watch watch, started;

    copy_bundle("old");
    rpcrt__tls_watch_init(&watch, &tls);
    cr_assert(is_due_beside_copier(&watch, &tls, "new"));
    rpcrt__tls_watch_init(&started, &tls);
    rpcrt__tls_watch_reloaded(&watch, &started, &tls);
    cr_expect_not(is_due_beside_copier(&watch, &tls, "new"));

    /* After a copy during the reload, the contents that were read are unknown. */
    cr_assert(is_due_beside_copier(&watch, &tls, "newer"));
    rpcrt__tls_watch_init(&started, &tls);
    copy_bundle("a part");
    rpcrt__tls_watch_reloaded(&watch, &started, &tls);
    cr_expect(is_due_beside_copier(&watch, &tls, "newer"));
}

Test(renewal, tries_again_if_it_failed_during_a_copy)
{
    const struct rpcrt_tls tls = {.ca_file = "bundle.pem"};
    struct rpcrt__tls_watch watch;

    rpcrt__tls_watch_init(&watch, &tls);
    cr_assert(is_due_beside_copier(&watch, &tls, "new"));
    copy_bundle("");
    (void)rpcrt__tls_watch_failed(&watch, &tls);
    cr_expect(is_due_beside_copier(&watch, &tls, "new"));
}

Test(renewal, tries_again_after_a_chmod)
{
    const struct rpcrt_tls tls = {.ca_file = "bundle.pem"};
    struct rpcrt__tls_watch watch;

    rpcrt__tls_watch_init(&watch, &tls);
    cr_assert(is_due_beside_copier(&watch, &tls, "new"));
    cr_expect(rpcrt__tls_watch_failed(&watch, &tls));
    cr_expect_not(is_due_beside_copier(&watch, &tls, "new"));
    copy_bundle("new");
    cr_assert_eq(chmod("bundle.pem", 0400), 0);
    cr_expect(is_due(&watch, &tls) || is_due(&watch, &tls));
}

/* A server may have dropped the right to read its key. */
Test(renewal, opens_no_unchanged_file)
{
    const struct rpcrt_tls tls = {.key_file = "bundle.pem"};
    struct pollfd opens = {inotify_init1(IN_CLOEXEC), POLLIN, 0};
    struct rpcrt__tls_watch watch;

    copy_bundle("key");
    cr_assert_geq(inotify_add_watch(opens.fd, "bundle.pem", IN_OPEN), 0);
    rpcrt__tls_watch_init(&watch, &tls);
    cr_expect_not(is_due(&watch, &tls) || is_due(&watch, &tls));
    cr_expect_eq(poll(&opens, 1, 0), 0);
    cr_assert_eq(close(opens.fd), 0);
}

Test(renewal, watches_no_descriptor)
{
    char path[32];
    const struct rpcrt_tls tls = {.key_file = path};
    int fd = open("key", O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    struct rpcrt__tls_watch watch;

    (void)snprintf(path, sizeof path, "/dev/fd/%d", fd);
    rpcrt__tls_watch_init(&watch, &tls);
    cr_assert_eq(write(fd, "new", 3), 3);
    cr_expect_not(is_due(&watch, &tls) || is_due(&watch, &tls));
    cr_assert_eq(close(fd), 0);
    cr_expect(rpcrt__path_is_descriptor("/dev/stdin"));
    cr_expect_not(rpcrt__path_is_descriptor("/srv/fd/key"));
    cr_expect_not(rpcrt__path_is_descriptor("/proc/self/root/key"));
}

/* Save a file of certs.sh as Windows PowerShell does. */
static void
save_as_utf16(const char *name)
{
    char path[2 * PATH_MAX];
    FILE *from = fopen(join(path, certs, name), "r");
    FILE *to = fopen(name, "w");

    cr_assert(from != NULL && to != NULL && fchmod(fileno(to), 0600) == 0);
    (void)fputs("\xff\xfe", to);
    for (int c = getc(from); c != EOF; c = getc(from)) {
        (void)fprintf(to, "%c%c", c, 0);
    }
    cr_assert(fclose(from) == 0 && fclose(to) == 0);
}

Test(renewal, may_come_as_utf16)
{
    const struct rpcrt_tls tls = {.cert_file = "server.pem",
                                  .key_file = "server.key"};
    static struct probe probe;

    save_as_utf16("server.pem");
    save_as_utf16("server.key");
    for (int openssl = 0; openssl < 2; openssl++) {
        bed_use_openssl(openssl);
        SERVER_OF(server,
                  bed_serve(&probe, "tls+tcp://127.0.0.1:0", &tls, NULL));
        cr_expect(is_signed_by(rpcrt_server_address(server, 0), "ca.pem"));
    }
}
