/*
 * The floor of messages.py: the encoded bytes over a bare TCP socket, with blocking calls and one
 * buffer for each direction. Each batch of messages begins with a struct order.
 */
#include "bench/shapes/calls.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

enum kind { ECHO, POUR, SINK };

struct order {
    enum kind kind;
    unsigned n;
    size_t size;
};

static int peer;
static size_t size;
static char *outgoing; /* only in the client */
static char *incoming;
static sem_t room; /* counts the calls that may start */

static void
must(bool ok, const char *what)
{
    if (!ok) {
        subject_fail("bare socket: %s: %s", what, strerror(errno));
    }
}

static void
put(const void *bytes, size_t n)
{
    must(send(peer, bytes, n, MSG_NOSIGNAL) == (ssize_t)n, "send");
}

static void
get(void *bytes, size_t n)
{
    must(recv(peer, bytes, n, MSG_WAITALL) == (ssize_t)n, "recv");
}

/* Replace a buffer with one for the current size. It starts at a page, because the speed of the
 * kernel's copies depends on the offset. */
static void
renew(char **buffer)
{
    free(*buffer);
    *buffer = aligned_alloc(4096, (size / 4096 + 1) * 4096);
    must(*buffer != NULL, "aligned_alloc");
}

static void
use_socket(int fd)
{
    const int on = 1;

    peer = fd;
    must(setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) == 0,
         "socket");
}

static struct sockaddr_in
loopback(unsigned port)
{
    return (struct sockaddr_in){.sin_family = AF_INET,
                                .sin_port = htons((uint16_t)port),
                                .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
}

const char *
calls_name(void)
{
    return "bare TCP";
}

/* -- the server ------------------------------------------------------------ */

static void *
serve(void *listener)
{
    struct order order;

    use_socket(accept(*(int *)listener, NULL, NULL));
    while (recv(peer, &order, sizeof order, MSG_WAITALL) == sizeof order) {
        if (order.size != size) {
            size = order.size;
            renew(&incoming);
        }
        for (unsigned i = 0; i < order.n; i++) {
            if (order.kind != POUR || i == 0) {
                get(incoming, size);
            }
            if (order.kind != SINK) {
                put(incoming, size);
            }
        }
        put(&order, sizeof order);
    }
    return NULL;
}

void
calls_serve(const struct subject_args *args)
{
    static int listener;
    struct sockaddr_in address = loopback(0);
    socklen_t length = sizeof address;
    pthread_t thread;

    (void)args;
    listener = socket(AF_INET, SOCK_STREAM, 0);
    must(listener >= 0 && bind(listener, (void *)&address, length) == 0 &&
             listen(listener, 1) == 0 &&
             getsockname(listener, (void *)&address, &length) == 0,
         "listen");
    must(pthread_create(&thread, NULL, serve, &listener) == 0, "thread");
    subject_serve(ntohs(address.sin_port));
}

/* -- the client ------------------------------------------------------------ */

void
calls_connect(const struct subject_args *args)
{
    struct sockaddr_in address = loopback(args->port);

    use_socket(socket(AF_INET, SOCK_STREAM, 0));
    must(connect(peer, (void *)&address, sizeof address) == 0, "connect");
    (void)sem_init(&room, 0, args->depth);
}

void
calls_dial(unsigned n)
{
    subject_fail("bare socket: can't make %u further connections", n);
}

void
calls_load(const struct bytes *binary)
{
    size = binary->size;
    renew(&outgoing);
    renew(&incoming);
    memcpy(outgoing, binary->data, size);
}

static void
begin(enum kind kind, unsigned n)
{
    const struct order order = {kind, n, size};

    put(&order, sizeof order);
}

/* Wait until the server has finished the batch, and save its last message if asked to. */
static void
finish(const char *result_path)
{
    struct order order;

    get(&order, sizeof order);
    if (result_path != NULL) {
        file_write(result_path, incoming, size);
    }
}

static void *
send_requests(void *n)
{
    for (unsigned i = 0; i < *(unsigned *)n; i++) {
        while (sem_wait(&room) != 0) {
        }
        put(outgoing, size);
    }
    return NULL;
}

void
calls_echo(unsigned n, const char *result_path)
{
    pthread_t sender;

    begin(ECHO, n);
    must(pthread_create(&sender, NULL, send_requests, &n) == 0, "thread");
    for (unsigned i = 0; i < n; i++) {
        get(incoming, size);
        (void)sem_post(&room);
    }
    (void)pthread_join(sender, NULL);
    finish(result_path);
}

void
calls_pour(unsigned n, const char *result_path)
{
    begin(POUR, n);
    put(outgoing, size);
    for (unsigned i = 0; i < n; i++) {
        get(incoming, size);
    }
    finish(result_path);
}

void
calls_sink(unsigned n)
{
    begin(SINK, n);
    for (unsigned i = 0; i < n; i++) {
        put(outgoing, size);
    }
    finish(NULL);
}
