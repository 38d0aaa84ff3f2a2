#define _GNU_SOURCE /* accept4() */
#include "support/tunnel.h"

#include <criterion/criterion.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

struct way {
    struct tunnel *tunnel;
    int from, to;
};

static struct sockaddr_in
loopback(const char *port)
{
    return (struct sockaddr_in){.sin_family = AF_INET,
                                .sin_port =
                                    htons((uint16_t)strtoul(port, NULL, 10)),
                                .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
}

int
tunnel_dial(const char *port)
{
    struct sockaddr_in to = loopback(port);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (connect(fd, (struct sockaddr *)&to, sizeof to) != 0) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

/* Copy bytes until the sender ends. If the receiver has gone, drop them, so that the
 * sender can still read the receiver's last bytes. */
static void *
relay(void *arg)
{
    const struct way *way = arg;
    char bytes[32768];
    ssize_t size;

    (void)setsockopt(way->to, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    while ((size = recv(way->from, bytes, sizeof bytes, 0)) > 0) {
        (void)send(way->to, bytes, (size_t)size, MSG_NOSIGNAL);
    }
    (void)shutdown(way->to, SHUT_WR);
    return NULL;
}

/* Read a request, and return a socket to its server, or -1. */
static int
dial_target(struct tunnel *tunnel, int client)
{
    char head[TUNNEL_HEAD_SIZE] = "";
    size_t size = 0;

    while (strstr(head, "\r\n\r\n") == NULL) {
        if (size == sizeof head - 1 || recv(client, head + size++, 1, 0) != 1) {
            return -1;
        }
    }
    pthread_mutex_lock(&tunnel->lock);
    memcpy(tunnel->head, head, sizeof head);
    pthread_mutex_unlock(&tunnel->lock);
    head[strcspn(head, "\r")] = '\0';
    return tunnel_dial(strrchr(head, ':') + 1);
}

static void
count_clients(struct tunnel *tunnel, int change)
{
    pthread_mutex_lock(&tunnel->lock);
    tunnel->n_clients += (unsigned)change;
    pthread_cond_signal(&tunnel->ended);
    pthread_mutex_unlock(&tunnel->lock);
}

static void *
serve(void *arg)
{
    struct way up = *(struct way *)arg, down = {.to = up.from};
    const char *response = up.tunnel->response;
    pthread_t other;

    free(arg);
    up.to = down.from = dial_target(up.tunnel, up.from);
    response = up.to >= 0 ? response : "HTTP/1.1 502 Bad Gateway\r\n\r\n";
    (void)send(up.from, response, strlen(response), MSG_NOSIGNAL);
    if (up.to >= 0) {
        if (pthread_create(&other, NULL, relay, &down) != 0) {
            abort();
        }
        (void)relay(&up);
        (void)pthread_join(other, NULL);
        (void)close(up.to);
    }
    (void)close(up.from);
    count_clients(up.tunnel, -1);
    return NULL;
}

static void *
accept_clients(void *arg)
{
    struct tunnel *tunnel = arg;
    int fd;

    while ((fd = accept4(tunnel->listener, NULL, NULL, SOCK_CLOEXEC)) >= 0 ||
           errno != EINVAL) {
        struct way *way = fd >= 0 ? malloc(sizeof *way) : NULL;
        pthread_t thread;

        if (way != NULL) {
            *way = (struct way){.tunnel = tunnel, .from = fd};
            count_clients(tunnel, 1);
            if (pthread_create(&thread, NULL, serve, way) != 0) {
                abort();
            }
            (void)pthread_detach(thread);
        }
    }
    return NULL;
}

void
tunnel_open(struct tunnel *tunnel, const char *response)
{
    struct sockaddr_in own = loopback("0");
    socklen_t size = sizeof own;

    *tunnel = (struct tunnel){
        .response = response != NULL ? response : "HTTP/1.1 200 OK\r\n\r\n",
        .listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0),
        .lock = PTHREAD_MUTEX_INITIALIZER,
        .ended = PTHREAD_COND_INITIALIZER};
    cr_assert(bind(tunnel->listener, (struct sockaddr *)&own, size) == 0 &&
              listen(tunnel->listener, SOMAXCONN) == 0 &&
              getsockname(tunnel->listener, (struct sockaddr *)&own, &size) ==
                  0);
    (void)snprintf(tunnel->authority, sizeof tunnel->authority, "127.0.0.1:%u",
                   ntohs(own.sin_port));
    (void)snprintf(tunnel->url, sizeof tunnel->url, "http://%s",
                   tunnel->authority);
    cr_assert_eq(pthread_create(&tunnel->thread, NULL, accept_clients, tunnel),
                 0);
}

void
tunnel_close(struct tunnel *tunnel)
{
    (void)shutdown(tunnel->listener, SHUT_RDWR);
    (void)pthread_join(tunnel->thread, NULL);
    (void)close(tunnel->listener);
    pthread_mutex_lock(&tunnel->lock);
    while (tunnel->n_clients > 0) {
        pthread_cond_wait(&tunnel->ended, &tunnel->lock);
    }
    pthread_mutex_unlock(&tunnel->lock);
}

const char *
tunnel_head(struct tunnel *tunnel)
{
    static char head[TUNNEL_HEAD_SIZE];

    pthread_mutex_lock(&tunnel->lock);
    memcpy(head, tunnel->head, sizeof head);
    pthread_mutex_unlock(&tunnel->lock);
    return head;
}
