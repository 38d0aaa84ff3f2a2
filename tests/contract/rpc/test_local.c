/*
 * Services of one machine: who may connect to a socket file and who has, names
 * without a file, and sockets that somebody else has made.
 */
#define _GNU_SOURCE /* pipe2() */
#include "support/probe.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <rpcrt/http.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#define NOBODY 65534u

/* A call on a channel of its own; `tls` may be NULL. */
static void
visit(const char *address, const struct rpcrt_tls *tls)
{
    const struct rpcrt_channel_options options = {.tls = tls};

    CHANNEL(channel, address, &options);
    CALL(call, channel);
    bed_echo(call, 100);
}

/* -- who has come ---------------------------------------------------------- */

static struct rpcrt_peer_process seen;
static char seen_address[RPCRT_ADDRESS_SIZE];
static atomic_int known = -1;

static enum rpcrt_code
look(void *arg, struct rpcrt_ctx *ctx)
{
    (void)arg;
    (void)snprintf(seen_address, sizeof seen_address, "%s",
                   rpcrt_ctx_peer(ctx));
    atomic_store(&known, rpcrt_ctx_peer_process(ctx, &seen) ? 1 : 0);
    return RPCRT_OK;
}

static void
add_look(struct rpcrt_server *server)
{
    const struct rpcrt_server_interceptor interceptor = {.begin = look};

    cr_assert_eq(rpcrt_server_add_interceptor(server, &interceptor), RPCRT_OK);
}

EACH_TRANSPORT(local, client_is_known_by_its_user, 30)
{
    struct rpcrt_call *call;
    struct bed bed;

    bed_before_listening = add_look;
    bed_open(&bed, transport, NULL, NULL);
    call = bed_call(bed.channel, BED_TIMEOUT_MS);
    bed_echo(call, 1);
    rpcrt_call_free(call);
    bed_close(&bed);
    cr_assert_eq(atomic_load(&known), strcmp(transport, "ipc") == 0);
    if (atomic_load(&known) == 1) {
        cr_expect_eq(seen.uid, getuid());
        cr_expect_eq(seen.gid, getgid());
        cr_expect_eq(seen.pid, getpid());
    }
}

/* -- socket files ---------------------------------------------------------- */

static char folder[64];
static struct probe probe;

static void
folder_make(void)
{
    (void)snprintf(folder, sizeof folder, "/tmp/rpcrt-XXXXXX");
    cr_assert_not_null(mkdtemp(folder));
    cr_assert_eq(chmod(folder, 0755), 0);
}

static void
folder_remove(void)
{
    cr_expect_eq(rmdir(folder), 0, "a socket file is left");
}

TestSuite(local_file, .init = folder_make, .fini = folder_remove);

Test(local_file, has_the_mode_and_group_that_were_asked_for, .timeout = 30)
{
    SERVER(server, NULL);
    gid_t gid = geteuid() == 0 ? 1 : getegid();
    char address[128];
    char group[16];
    struct stat st;

    (void)snprintf(address, sizeof address, "ipc://%s/socket", folder);
    (void)snprintf(group, sizeof group, "%u", (unsigned)gid);
    cr_assert_eq(rpcrt_server_listen_ipc(server, address, 0620, NULL, group),
                 RPCRT_OK, "%s", rpcrt_last_error());
    cr_assert_eq(stat(address + 6, &st), 0);
    cr_expect_eq(st.st_mode & 07777, 0620, "%o", st.st_mode);
    cr_expect_eq(st.st_gid, gid);
    cr_expect_eq(st.st_uid, geteuid());
}

Test(local_file, is_refused_when_it_can_not_be_had, .timeout = 30)
{
    static const struct {
        const char *address;
        unsigned mode;
        const char *owner;
        const char *group;
        const char *why;
    } rows[] = {
        {"tcp://127.0.0.1:0", 0600, NULL, NULL, "only ipc:// and unix:"},
        {"ipc:///tmp/x", 0, NULL, NULL, "mode 00"},
        {"ipc:///tmp/x", 01777, NULL, NULL, "mode 01777"},
        {"ipc:///tmp/x", 0600, "no such user", NULL, "no user 'no such user'"},
        {"ipc:///tmp/x", 0600, NULL, "-1", "no group '-1'"},
    };

    SERVER(server, NULL);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        cr_expect_eq(rpcrt_server_listen_ipc(server, rows[i].address,
                                             rows[i].mode, rows[i].owner,
                                             rows[i].group),
                     RPCRT_INVALID_ARGUMENT);
        cr_expect_not_null(strstr(rpcrt_last_error(), rows[i].why), "%s",
                           rpcrt_last_error());
    }
}

/* Somebody without rights, who tries all the time until the end of a pipe is
 * closed. Exits with 1 if he got in. */
static void
intrude(const char *path, int end)
{
    struct sockaddr_un un = {.sun_family = AF_UNIX};
    char byte;

    (void)snprintf(un.sun_path, sizeof un.sun_path, "%s", path);
    if (setgid(NOBODY) != 0 || setuid(NOBODY) != 0) {
        _exit(2);
    }
    while (read(end, &byte, 1) != 0) {
        int fd = socket(AF_UNIX, SOCK_STREAM, 0);

        if (connect(fd, (struct sockaddr *)&un, sizeof un) == 0) {
            _exit(1);
        }
        (void)close(fd);
    }
    _exit(0);
}

/* Only root has somebody else to try it with. */
Test(local_file, lets_nobody_in_before_it_is_closed, .timeout = 60)
{
    mode_t before = umask(0);
    char address[128];
    int ends[2];
    int status = 0;
    pid_t pid;

    (void)snprintf(address, sizeof address, "ipc://%s/socket", folder);
    cr_assert_eq(pipe2(ends, O_NONBLOCK), 0);
    pid = geteuid() == 0 ? fork() : -1;
    if (pid == 0) {
        (void)close(ends[1]);
        intrude(address + 6, ends[0]);
    }
    for (unsigned i = 0; i < 50; i++) {
        struct rpcrt_server *server = bed_server(NULL);

        cr_assert_eq(rpcrt_server_listen_ipc(server, address, 0660, NULL, NULL),
                     RPCRT_OK, "%s", rpcrt_last_error());
        rpcrt_server_free(server);
    }
    (void)close(ends[1]);
    if (pid > 0) {
        cr_assert_eq(waitpid(pid, &status, 0), pid);
    }
    cr_expect_eq(status, 0);
    (void)umask(before);
}

/* -- names without a file -------------------------------------------------- */

/* Whoever knows the name may connect: so the server has to see who it is. */
Test(local, name_without_a_file_is_served, .timeout = 30)
{
    char address[128];
    struct rpcrt_server *second = bed_server(NULL);

    (void)snprintf(address, sizeof address, "abstract://rpcrt/test %ld",
                   (long)getpid());
    bed_before_listening = add_look;
    SERVER_OF(server, bed_serve(&probe, address, NULL, NULL));
    cr_expect_str_eq(rpcrt_server_address(server, 0), address);
    visit(address, NULL);
    cr_expect_str_eq(seen_address, address);
    cr_assert_eq(atomic_load(&known), 1);
    cr_expect_eq(seen.pid, getpid());
    cr_expect_eq(rpcrt_server_listen(second, address, NULL), RPCRT_UNAVAILABLE);
    rpcrt_server_free(second);
}

/* -- sockets of others ----------------------------------------------------- */

/* A socket of a family, as a service manager makes it. */
static int
listening_socket(int family)
{
    struct sockaddr_storage any = {.ss_family = (sa_family_t)family};
    struct sockaddr_in *v4 = (void *)&any;
    struct sockaddr_un *un = (void *)&any;
    int fd = socket(family, SOCK_STREAM, 0);

    if (family == AF_INET) {
        v4->sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    } else {
        (void)snprintf(un->sun_path, sizeof un->sun_path, "%s/socket", folder);
    }
    cr_assert_eq(bind(fd, (struct sockaddr *)&any,
                      family == AF_INET ? sizeof *v4 : sizeof *un),
                 0);
    cr_assert_eq(listen(fd, 10), 0);
    return fd;
}

/* Serve on a descriptor, and again: the first server's end leaves the socket
 * open, and clients wait there for the second one. */
static void
serve_twice(const char *scheme, int fd, const char *dialed_scheme)
{
    struct rpcrt_tls server_tls;
    struct rpcrt_tls client_tls;
    bool secure = strncmp(scheme, "tls+", 4) == 0;
    char address[32];

    bed_tls(&server_tls, &client_tls);
    (void)snprintf(address, sizeof address, "%s://%d", scheme, fd);
    for (unsigned i = 0; i < 2; i++) {
        char dialed[RPCRT_ADDRESS_SIZE];

        SERVER_OF(server, bed_serve(&probe, address,
                                    secure ? &server_tls : NULL, NULL));
        (void)snprintf(dialed, sizeof dialed, "%s%s", dialed_scheme,
                       strstr(rpcrt_server_address(server, 0), "://"));
        visit(dialed, secure ? &client_tls : NULL);
    }
    cr_expect_eq(close(fd), 0, "it is the caller's");
}

Test(local_file, socket_of_somebody_else_is_served, .timeout = 30)
{
    char path[80];

    serve_twice("fd", listening_socket(AF_INET), "tcp");
    serve_twice("tls+fd", listening_socket(AF_INET), "tls+tcp");
    serve_twice("fd", listening_socket(AF_UNIX), "ipc");
    (void)snprintf(path, sizeof path, "%s/socket", folder);
    cr_expect_eq(unlink(path), 0, "its file is the maker's, too");
}

Test(local_file, socket_of_somebody_else_is_served_by_http, .timeout = 30)
{
    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
    cr_assert_eq(setenv("BED_HTTP", "grpc", 1), 0);
    serve_twice("http+fd", listening_socket(AF_INET), "grpc");
}

Test(local_file, socket_that_can_not_have_tls_is_refused, .timeout = 30)
{
    struct rpcrt_server *server = bed_server(NULL);
    int fd = listening_socket(AF_UNIX);
    struct rpcrt_tls tls;
    struct rpcrt_tls client;
    char address[80];

    bed_tls(&tls, &client);
    (void)snprintf(address, sizeof address, "tls+fd://%d", fd);
    cr_expect_eq(rpcrt_server_listen(server, address, &tls), RPCRT_UNAVAILABLE);
    cr_expect_not_null(strstr(rpcrt_last_error(), "not a TCP socket"), "%s",
                       rpcrt_last_error());
    rpcrt_server_free(server);
    (void)close(fd);
    (void)snprintf(address, sizeof address, "%s/socket", folder);
    cr_expect_eq(unlink(address), 0);
}

Test(local, descriptor_that_is_no_such_socket_is_refused_by_name, .timeout = 30)
{
    SERVER(server, NULL);
    int ends[2];
    const struct {
        int fd;
        const char *why;
    } rows[] = {
        {socket(AF_INET, SOCK_DGRAM, 0), "not of streams"},
        {socket(AF_INET, SOCK_STREAM, 0), "does not listen"},
        {pipe(ends) == 0 ? ends[0] : -1, "is not a socket"},
        {1000000, "no such descriptor"},
    };

    cr_assert_eq(rpcrt_http_enable(server, NULL), RPCRT_OK);
    for (size_t i = 0; i < 2 * sizeof rows / sizeof rows[0]; i++) {
        char address[32];

        (void)snprintf(address, sizeof address, "%sfd://%d",
                       i % 2 == 0 ? "" : "http+", rows[i / 2].fd);
        cr_expect_eq(rpcrt_server_listen(server, address, NULL),
                     RPCRT_UNAVAILABLE);
        cr_expect(strstr(rpcrt_last_error(), address) != NULL &&
                      strstr(rpcrt_last_error(), rows[i / 2].why) != NULL,
                  "%s", rpcrt_last_error());
    }
    cr_expect_eq(rpcrt_server_listen(server, "fd://x", NULL),
                 RPCRT_INVALID_ARGUMENT);
    cr_expect_eq(rpcrt_server_listen(server, "http+fd://", NULL),
                 RPCRT_INVALID_ARGUMENT);
}
