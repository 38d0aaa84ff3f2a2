/*
 * Addresses, dialing and listening: what is refused and in which words, and
 * that a dial can be given up.
 */
#include "support/faulty_alloc.h"
#include "rpcrt/native/transport/links.h"
#include "rpcrt/native/transport/raw.h"
#include "support/port.h"
#include "net/sockets.h"
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

/* -- addresses ------------------------------------------------------------- */

Test(address, good_ones_pass)
{
    static const char *const good[] = {
        "inproc://x",        "ipc:///run/kvd.sock",       "ipc://relative",
        "tcp://127.0.0.1:1", "tcp://localhost:80",        "tcp://a-b.c_d:65535",
        "tcp://[::1]:5000",  "tcp://[fe80::1%eth0]:5000", "abstract://a b",
    };
    struct rpcrt__error error;
    for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++) {
        cr_expect_eq(rpcrt__address_check(good[i], false, false, &error),
                     RPCRT_OK, "%s", error.text);
        cr_expect_eq(rpcrt__address_check(good[i], false, true, &error),
                     RPCRT_OK, "%s", error.text);
    }
    cr_expect_eq(rpcrt__address_check("tcp://0.0.0.0:0", false, true, &error),
                 RPCRT_OK);
    cr_expect_eq(
        rpcrt__address_check("tls+tcp://localhost:1", true, false, &error),
        RPCRT_OK);
}

Test(address, bad_ones_are_refused_by_name)
{
    static const struct {
        const char *address;
        const char *why;
    } bad[] = {
        {"", "missing"},
        {"localhost:80", "begins with none"},
        {"http://localhost:80", "begins with none"},
        {"TCP://localhost:80", "begins with none"},
        {"inproc://", "name is missing"},
        {"ipc://", "path is missing"},
        {"abstract://", "name is missing"},
        {"abstract://a%41", "may not have '%'"},
        {"fd://3", "is for servers"},
        {"tcp://localhost", "port is missing"},
        {"tcp://:80", "host is missing"},
        {"tcp://*:80", "0.0.0.0"},
        {"tcp://localhost:", "port must be"},
        {"tcp://localhost:http", "port must be"},
        {"tcp://localhost:65536", "port must be"},
        {"tcp://localhost:100000", "port must be"},
        {"tcp://localhost:80/", "port must be"},
        {"tcp://localhost:0", "port 0"},
        {"tcp://eth0;localhost:80", "host is not valid"},
        {"tcp://me@localhost:80", "host is not valid"},
        {"tcp://::1:80", "brackets"},
        {"tcp://[::1:80", "']' is missing"},
        {"tcp://[]:80", "host is not valid"},
        {"tcp://[x]:80", "host is not valid"},
        {"tcp://a b:80", "host is not valid"},
        {"tcp://a\nb:80", "control character"},
        {"tls+tcp://localhost:80", "needs certificates"},
    };
    struct rpcrt__error error;
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        cr_expect_eq(rpcrt__address_check(bad[i].address, false, false, &error),
                     RPCRT_INVALID_ARGUMENT, "%s", bad[i].address);
        cr_expect_not_null(strstr(error.text, bad[i].why), "%s: %s",
                           bad[i].address, error.text);
    }
    cr_expect_eq(rpcrt__address_check(NULL, false, false, &error),
                 RPCRT_INVALID_ARGUMENT);
    cr_expect_eq(
        rpcrt__address_check("tcp://localhost:80", true, false, &error),
        RPCRT_INVALID_ARGUMENT);
}

Test(address, too_long_ones_are_refused)
{
    struct rpcrt__error error;
    char address[400] = "ipc:///";
    memset(address + 7, 'x', 120);
    cr_expect_eq(rpcrt__address_check(address, false, false, &error),
                 RPCRT_INVALID_ARGUMENT);
    cr_expect_not_null(strstr(error.text, "107 bytes"), "%s", error.text);
    memset(address + 7, 'x', 300);
    cr_expect_eq(rpcrt__address_check(address, false, false, &error),
                 RPCRT_INVALID_ARGUMENT);
    cr_expect_not_null(strstr(error.text, "longer than"), "%s", error.text);
}

/* -- dialing --------------------------------------------------------------- */

static void
dial_fails(const char *address, const char *text)
{
    struct link_client client;
    cr_expect_eq(link_client_dial(&client, address), RPCRT_UNAVAILABLE);
    cr_expect_str_eq(client.error.text, text);
    link_client_stop(&client);
    cr_expect_eq(atomic_load(&client.downs), 0);
}

Test(link_dial, nobody_there_is_told_by_address, .timeout = 60)
{
    const char *address = port_refusing();
    char text[256];
    (void)snprintf(text, sizeof(text), "connect %s: connection refused",
                   address);
    dial_fails(address, text);
    dial_fails("inproc://nobody",
               "connect inproc://nobody: connection refused");
    dial_fails("ipc:///tmp/rpcrt-test-nobody",
               "connect ipc:///tmp/rpcrt-test-nobody: no such file; does the "
               "server run?");
    dial_fails("ipc://rpcrt-test-nobody",
               "connect ipc://rpcrt-test-nobody: no such file; does the server "
               "run, and in this folder?");
    /* The resolver rejects an empty label itself, so this needs no name server. */
    dial_fails("tcp://no-such-host..invalid:1",
               "connect tcp://no-such-host..invalid:1: no such address");
}

struct dial {
    struct link_client client;
    const char *address;
    enum rpcrt_code code;
    atomic_int begun;
};

static void *
dial_thread(void *arg)
{
    static const struct rpcrt__client_link_events none = {.on_reply = NULL};
    struct dial *dial = arg;
    struct rpcrt__client_link_options options = {
        .address = dial->address, .slots = 1, .message_size_max = 1000};
    cr_assert_eq(rpcrt__client_link_new(&options, &none, NULL,
                                        &dial->client.error,
                                        &dial->client.link),
                 RPCRT_OK);
    atomic_store(&dial->begun, 1);
    dial->code =
        rpcrt__client_link_dial(dial->client.link, &dial->client.error);
    return NULL;
}

static int
listen_ipc(char address[64], int backlog)
{
    struct sockaddr_un un = {.sun_family = AF_UNIX};
    int server = socket(AF_UNIX, SOCK_STREAM, 0);
    raw_ipc_address(address);
    (void)snprintf(un.sun_path, sizeof(un.sun_path), "%s", address + 6);
    cr_assert_eq(bind(server, (struct sockaddr *)&un, sizeof(un)), 0);
    cr_assert_eq(listen(server, backlog), 0);
    return server;
}

/* If that took a timeout, a hundred times would take longer than the test may.
 */
Test(link_dial, silent_peer_can_be_given_up, .timeout = 60)
{
    char address[64];
    char text[256];
    int silent = listen_ipc(address, 16);
    (void)snprintf(text, sizeof(text), "connect %s: no answer", address);
    for (int i = 0; i < 100; i++) {
        struct dial dial = {.address = address};
        pthread_t thread;
        cr_assert_eq(pthread_create(&thread, NULL, dial_thread, &dial), 0);
        cr_assert(raw_await(&dial.begun, 1));
        if (i % 3 > 0) {
            (void)close(accept(silent, NULL, NULL)); /* of the round before */
        }
        for (int naps = 0; naps < i % 5; naps++) {
            raw_nap();
        }
        rpcrt__client_link_disconnect(dial.client.link);
        cr_assert_eq(pthread_join(thread, NULL), 0);
        cr_assert_eq(dial.code, RPCRT_UNAVAILABLE);
        if (i % 3 == 0) {
            cr_assert_str_eq(dial.client.error.text, text);
        }
        rpcrt__client_link_free(dial.client.link);
    }
    (void)close(silent);
    (void)unlink(address + 6);
    raw_assert_no_leaks();
}

/* More clients than the queue of a Unix socket holds, while the server is busy:
 * the last one waits for its turn. */
Test(link_dial, full_queue_is_waited_for, .timeout = 60)
{
    const struct timeval patience = {.tv_sec = 20};
    struct sockaddr_un un = {.sun_family = AF_UNIX};
    struct dial dial;
    char address[64];
    int server = listen_ipc(address, 0);
    pthread_t thread;
    unsigned n = 0;
    char first;
    int fd;
    (void)snprintf(un.sun_path, sizeof(un.sun_path), "%s", address + 6);
    while ((fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0)) >= 0 &&
           connect(fd, (struct sockaddr *)&un, sizeof(un)) == 0) {
        n++;
    }
    cr_assert_eq(errno, EAGAIN);
    dial = (struct dial){.address = address};
    cr_assert_eq(pthread_create(&thread, NULL, dial_thread, &dial), 0);
    cr_assert(raw_await(&dial.begun, 1));
    raw_nap();
    (void)setsockopt(server, SOL_SOCKET, SO_RCVTIMEO, &patience,
                     sizeof(patience));
    while (n-- > 0) {
        (void)close(accept(server, NULL, NULL));
    }
    fd = accept(server, NULL, NULL);
    cr_assert_geq(fd, 0, "it has not waited");
    cr_assert_eq(recv(fd, &first, 1, 0), 1); /* it speaks */
    (void)close(fd);
    cr_assert_eq(pthread_join(thread, NULL), 0);
    cr_assert_eq(dial.code, RPCRT_UNAVAILABLE);
    rpcrt__client_link_free(dial.client.link);
    (void)close(server);
    (void)unlink(un.sun_path);
}

/* Answers a connection with something, once. */
static void *
answer_wrongly(void *arg)
{
    int *fds = arg;
    int fd = accept(fds[0], NULL, NULL);
    raw_write(fd, "HTTP/1.1 400 Bad Request\r\n\r\n", 28);
    cr_assert(raw_ended(fd));
    (void)close(fd);
    return NULL;
}

Test(link_dial, wrong_protocol_is_told, .timeout = 60)
{
    char address[64];
    char text[256];
    struct link_client client;
    pthread_t thread;
    int server = raw_listen(address);
    cr_assert_eq(pthread_create(&thread, NULL, answer_wrongly, &server), 0);
    (void)snprintf(text, sizeof(text),
                   "%s: the peer does not speak this protocol; it may want TLS "
                   "(tls+tcp://), or speak gRPC (grpc://)",
                   address);
    if (link_client_dial(&client, address) == RPCRT_OK) {
        cr_assert(raw_await(&client.downs, 1));
    }
    cr_expect_not_null(
        strstr(client.downs > 0 ? client.down : client.error.text, text),
        "%s %s", client.error.text, client.down);
    link_client_stop(&client);
    cr_assert_eq(pthread_join(thread, NULL), 0);
    (void)close(server);
}

/* Each allocation of ours fails in turn. */
Test(link_dial, client_survives_without_memory, .timeout = 60)
{
    struct link_client client;
    enum rpcrt_code code = RPCRT_RESOURCE_EXHAUSTED;
    faulty_alloc_install();
    for (uint64_t n = 0; code == RPCRT_RESOURCE_EXHAUSTED; n++) {
        faulty_alloc_fail_at(n);
        code = link_client_dial(&client, "inproc://nobody");
        link_client_stop(&client);
        cr_assert_eq(faulty_alloc_live(), 0);
    }
    cr_assert_eq(code, RPCRT_UNAVAILABLE);
    faulty_alloc_remove();
}

/* -- listening ------------------------------------------------------------- */

static bool
take_peer(void *arg, uint64_t peer, const struct rpcrt__peer_info *info)
{
    (void)arg;
    (void)peer;
    (void)info;
    return true;
}

static void
drop_peer(void *arg, uint64_t peer)
{
    (void)arg;
    (void)peer;
}

static const struct rpcrt__server_link_events idle = {
    .on_peer = take_peer, .on_peer_gone = drop_peer};

static enum rpcrt_code
try_listen(const char *address, struct rpcrt__error *error,
           struct rpcrt__server_link **ret_link)
{
    struct rpcrt__rep_options options = link_server_options();
    char bound[RPCRT_ADDRESS_SIZE];
    enum rpcrt_code code =
        rpcrt__server_link_new(&options, &idle, NULL, error, ret_link);
    if (code != RPCRT_OK) {
        *ret_link = NULL;
        return code;
    }
    return link_listen(*ret_link, address, NULL, error, bound);
}

Test(link_listen, address_in_use_is_told, .timeout = 60)
{
    static const char *const transports[] = {"inproc", "ipc", "tcp"};
    for (int t = 0; t < 3; t++) {
        struct rpcrt__server_link *second;
        struct rpcrt__error error;
        char text[400];
        LINK_SERVER(first, transports[t], NULL);
        cr_assert_eq(try_listen(first.address, &error, &second),
                     RPCRT_UNAVAILABLE);
        (void)snprintf(text, sizeof(text), "listen %s: address already in use",
                       first.address);
        cr_assert_str_eq(error.text, text);
        rpcrt__server_link_free(second);
    }
}

/* Nothing listens there, so "in use" would send the operator on a false search. */
Test(link_listen, a_dead_servers_file_that_may_not_be_removed_is_named,
     .timeout = 60)
{
    char folder[] = "/tmp/rpcrt-XXXXXX";
    struct rpcrt__server_link *link;
    struct rpcrt__error error;
    char address[64];
    bool is_root = geteuid() == 0;
    enum rpcrt_code code;

    /* Root may remove any file. */
    if (is_root && seteuid(65534) != 0) {
        cr_skip_test("root can't become another user here");
    }
    cr_assert_not_null(mkdtemp(folder));
    (void)snprintf(address, sizeof address, "ipc://%s/s", folder);
    cr_assert_eq(close(rpcrt__unix_listen(address + 6, false, 0666)), 0);
    cr_assert_eq(chmod(folder, 0555), 0);
    code = try_listen(address, &error, &link);
    rpcrt__server_link_free(link);
    (void)chmod(folder, 0700);
    (void)unlink(address + 6);
    cr_assert_eq(rmdir(folder), 0);
    cr_assert(!is_root || seteuid(0) == 0);
    cr_assert_eq(code, RPCRT_UNAVAILABLE);
    cr_assert_not_null(strstr(error.text, "permission denied"), "%s",
                       error.text);
}

Test(link_listen, several_addresses_serve_at_once, .timeout = 60)
{
    struct link_client clients[4];
    LINK_SERVER(server, "tcp", NULL);
    for (int i = 0; i < 4; i++) {
        struct rpcrt__error error;
        char wanted[64];
        char bound[RPCRT_ADDRESS_SIZE];
        if (i == 0) {
            (void)snprintf(wanted, sizeof(wanted), "inproc://several");
        } else if (i == 1) {
            raw_ipc_address(wanted);
        } else {
            (void)snprintf(wanted, sizeof(wanted), "%s",
                           i == 2 ? port_keep("tcp://localhost:0")
                                  : "tcp://0.0.0.0:0");
        }
        cr_assert_eq(link_listen(server.link, wanted, NULL, &error, bound),
                     RPCRT_OK, "%s", error.text);
        cr_assert_eq(link_client_dial(&clients[i], bound), RPCRT_OK, "%s",
                     clients[i].error.text);
        link_client_echo(&clients[i], 0, 100);
        cr_assert_eq(strncmp(server.peer_address, bound, 3), 0);
        if (i >= 2) {
            /* What localhost is, the machine says. */
            cr_assert(strstr(server.peer_address, "127.0.0.1:") != NULL ||
                          (i == 2 && strstr(server.peer_address, "::1")),
                      "%s", server.peer_address);
        } else {
            cr_assert_str_eq(server.peer_address, bound);
        }
    }
    for (int i = 0; i < 4; i++) {
        link_client_stop(&clients[i]);
    }
}

Test(link_listen, socket_file_of_a_dead_server_is_taken_over, .timeout = 60)
{
    struct sockaddr_un un = {.sun_family = AF_UNIX};
    struct rpcrt__server_link *link;
    struct rpcrt__error error;
    char address[64];
    struct stat st;
    int fd = socket(AF_UNIX, SOCK_STREAM, 0);
    raw_ipc_address(address);
    (void)snprintf(un.sun_path, sizeof(un.sun_path), "%s", address + 6);
    cr_assert_eq(bind(fd, (struct sockaddr *)&un, sizeof(un)), 0);
    (void)close(fd); /* the file stays */
    cr_assert_eq(try_listen(address, &error, &link), RPCRT_OK, "%s",
                 error.text);
    (void)close(raw_connect(address));
    rpcrt__server_link_free(link);
    cr_assert_neq(stat(address + 6, &st), 0);
}

Test(link_listen, socket_file_of_a_successor_stays, .timeout = 60)
{
    struct link_server old;
    struct link_server successor;
    struct link_client client;
    struct rpcrt__error error;
    char address[RPCRT_ADDRESS_SIZE];

    link_server_start(&old, "ipc", NULL);
    link_server_start(&successor, "inproc", NULL);
    cr_assert_eq(unlink(old.address + strlen("ipc://")), 0);
    cr_assert_eq(
        link_listen(successor.link, old.address, NULL, &error, address),
        RPCRT_OK);
    link_server_stop(&old);
    cr_assert_eq(link_client_dial(&client, address), RPCRT_OK, "%s",
                 client.error.text);
    link_client_echo(&client, 0, 10);
    link_client_stop(&client);
    link_server_stop(&successor);
    cr_assert_neq(access(address + strlen("ipc://"), F_OK), 0);
}

/* As daemon(3) does. */
Test(link_listen, own_socket_file_goes_after_a_change_of_folder, .timeout = 60)
{
    char folder[] = "/tmp/rpcrt-test-XXXXXX";
    char address[RPCRT_ADDRESS_SIZE];
    struct link_server server;
    struct rpcrt__error error;

    cr_assert_not_null(mkdtemp(folder));
    cr_assert_eq(chdir(folder), 0);
    link_server_start(&server, "inproc", NULL);
    cr_assert_eq(link_listen(server.link, "ipc://s", NULL, &error, address),
                 RPCRT_OK);
    cr_assert_eq(mkdir("other", 0700), 0);
    cr_assert_eq(chdir("other"), 0);
    cr_assert_eq(mkfifo("s", 0600), 0);
    link_server_stop(&server);
    cr_expect_eq(unlink("s"), 0, "it removed somebody else's file");
    cr_assert_eq(chdir(".."), 0);
    cr_expect_neq(unlink("s"), 0, "it left its own");
    (void)rmdir("other");
    (void)rmdir(folder);
}

Test(link_listen, file_that_is_no_socket_is_left_alone, .timeout = 60)
{
    struct rpcrt__server_link *link;
    struct rpcrt__error error;
    char address[64];
    struct stat st;
    int fd;
    raw_ipc_address(address);
    fd = open(address + 6, O_CREAT | O_WRONLY, 0600);
    cr_assert_geq(fd, 0);
    (void)close(fd);
    cr_assert_eq(try_listen(address, &error, &link), RPCRT_UNAVAILABLE);
    cr_assert_not_null(strstr(error.text, "exists, and is not a socket"));
    rpcrt__server_link_free(link);
    cr_assert_eq(stat(address + 6, &st), 0);
    (void)unlink(address + 6);
}

Test(link_listen, server_survives_without_memory, .timeout = 60)
{
    enum rpcrt_code code = RPCRT_RESOURCE_EXHAUSTED;
    faulty_alloc_install();
    for (uint64_t n = 0; code == RPCRT_RESOURCE_EXHAUSTED; n++) {
        struct rpcrt__server_link *link;
        struct rpcrt__error error;
        faulty_alloc_fail_at(n);
        code = try_listen("inproc://memory", &error, &link);
        rpcrt__server_link_free(link);
        cr_assert_eq(faulty_alloc_live(), 0);
    }
    cr_assert_eq(code, RPCRT_OK);
    faulty_alloc_remove();
}
