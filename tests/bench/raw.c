/*
 * Subjects "raw-tcp", "raw-ipc" and "raw-tls": two threads that block in send()
 * and recv() on a socket, which is as fast as bytes can go there and back. They
 * send as many as a call of 64 bytes and its answer take.
 */
#include "bench/subject.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define MESSAGE_SIZE 120u

struct end {
    int fd;
    SSL *tls; /* or NULL */
};

static void
must(bool ok, const char *what)
{
    if (!ok) {
        subject_fail("raw: %s", what);
    }
}

static void
put(const struct end *end, const char *bytes)
{
    ssize_t size = end->tls != NULL
                       ? SSL_write(end->tls, bytes, MESSAGE_SIZE)
                       : send(end->fd, bytes, MESSAGE_SIZE, MSG_NOSIGNAL);

    must(size == MESSAGE_SIZE, "send");
}

/* False at the end. */
static bool
get(const struct end *end, char *bytes)
{
    size_t got = 0;

    while (got < MESSAGE_SIZE) {
        ssize_t size =
            end->tls != NULL
                ? SSL_read(end->tls, bytes + got, (int)(MESSAGE_SIZE - got))
                : recv(end->fd, bytes + got, MESSAGE_SIZE - got, 0);

        if (size <= 0) {
            return false;
        }
        got += (size_t)size;
    }
    return true;
}

/* -- addresses ------------------------------------------------------------- */

static bool
is(const struct subject_args *args, const char *kind)
{
    return strstr(args->name, kind) != NULL;
}

/* A Unix socket has the number of the server's process for a port. */
static socklen_t
address_of(const struct subject_args *args, unsigned port,
           struct sockaddr_storage *ret_address)
{
    struct sockaddr_in *in = (struct sockaddr_in *)ret_address;
    struct sockaddr_un *un = (struct sockaddr_un *)ret_address;

    memset(ret_address, 0, sizeof(*ret_address));
    if (is(args, "-ipc")) {
        un->sun_family = AF_UNIX;
        /* The first byte stays 0: no file. */
        (void)snprintf(un->sun_path + 1, sizeof(un->sun_path) - 1,
                       "rpcrt-bench-%u", port);
        return sizeof(*un);
    }
    in->sin_family = AF_INET;
    in->sin_port = htons((uint16_t)port);
    in->sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    return sizeof(*in);
}

static int
socket_open(const struct subject_args *args)
{
    int fd = socket(is(args, "-ipc") ? AF_UNIX : AF_INET, SOCK_STREAM, 0);

    must(fd >= 0, "socket");
    return fd;
}

static SSL *
shake_hands(const struct subject_args *args, int fd, bool serves)
{
    SSL_CTX *context;
    SSL *tls;

    if (!is(args, "-tls")) {
        return NULL;
    }
    context = SSL_CTX_new(serves ? TLS_server_method() : TLS_client_method());
    must(context != NULL, "TLS");
    if (serves) {
        must(SSL_CTX_use_certificate_file(context,
                                          "build/bench/certs/server.pem",
                                          SSL_FILETYPE_PEM) == 1 &&
                 SSL_CTX_use_PrivateKey_file(context,
                                             "build/bench/certs/server.key",
                                             SSL_FILETYPE_PEM) == 1,
             "build/bench/certs/server.pem");
    }
    tls = SSL_new(context);
    must(tls != NULL && SSL_set_fd(tls, fd) == 1, "TLS");
    must((serves ? SSL_accept(tls) : SSL_connect(tls)) == 1, "handshake");
    SSL_CTX_free(context);
    return tls;
}

static void
send_at_once(const struct subject_args *args, int fd)
{
    const int on = 1;

    must(is(args, "-ipc") ||
             setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)) == 0,
         "TCP_NODELAY");
}

/* -- server ---------------------------------------------------------------- */

struct server {
    const struct subject_args *args;
    int listener;
};

static void *
echo(void *arg)
{
    const struct server *server = arg;
    struct end end = {.fd = accept(server->listener, NULL, NULL)};
    char bytes[MESSAGE_SIZE];

    must(end.fd >= 0, "accept");
    send_at_once(server->args, end.fd);
    end.tls = shake_hands(server->args, end.fd, true);
    while (get(&end, bytes)) {
        put(&end, bytes);
    }
    return NULL;
}

static void
serve(const struct subject_args *args)
{
    struct server server = {.args = args, .listener = socket_open(args)};
    bool file = is(args, "-ipc");
    unsigned port = file ? (unsigned)getpid() : 0;
    struct sockaddr_storage address;
    socklen_t size = address_of(args, port, &address);
    pthread_t thread;

    must(bind(server.listener, (const struct sockaddr *)&address, size) == 0 &&
             listen(server.listener, 1) == 0,
         "listen");
    if (!file) {
        must(getsockname(server.listener, (struct sockaddr *)&address, &size) ==
                 0,
             "port");
        port = ntohs(((const struct sockaddr_in *)&address)->sin_port);
    }
    must(pthread_create(&thread, NULL, echo, &server) == 0, "thread");
    subject_serve(port);
}

/* -- client ---------------------------------------------------------------- */

static void
make_call(void *arg)
{
    static char bytes[MESSAGE_SIZE];

    put(arg, bytes);
    must(get(arg, bytes), "recv");
}

static void
measure(const struct subject_args *args)
{
    struct end end = {.fd = socket_open(args)};
    struct load *load = load_new(1);
    struct sockaddr_storage address;
    socklen_t size = address_of(args, args->port, &address);

    must(connect(end.fd, (const struct sockaddr *)&address, size) == 0,
         "connect");
    send_at_once(args, end.fd);
    end.tls = shake_hands(args, end.fd, false);
    load_run_blocking(load, args->seconds, make_call, &end);
    load_print(load);
    load_free(load);
}

int
main(int argc, char **argv)
{
    return subject_main(argc, argv, serve, measure);
}
