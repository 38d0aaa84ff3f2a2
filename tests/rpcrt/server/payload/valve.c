#include "rpcrt/server/payload/valve.h"

#include "support/probe.h"

#include <limits.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#define FDS_MAX 256

static struct sockaddr_in
loopback(uint16_t port)
{
    return (struct sockaddr_in){.sin_family = AF_INET,
                                .sin_port = htons(port),
                                .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
}

/* Create a socket whose receive buffer doesn't grow. */
static int
small_socket(void)
{
    int fd = socket(AF_INET, SOCK_STREAM, 0);

    (void)setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &(int){128 << 10}, sizeof(int));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    return fd;
}

static void
relay(struct valve *valve, enum valve_way way)
{
    uint8_t bytes[32 << 10];
    ssize_t n;

    while (!valve->cuts &&
           (n = recv(valve->from[way], bytes, sizeof bytes, 0)) > 0) {
        valve->budget[way] -= n;
        while (valve->budget[way] < 0 && !valve->cuts) {
            valve->stalled = 1;
            bed_sleep_ms(1);
        }
        if (send(valve->from[1 - way], bytes, (size_t)n, MSG_NOSIGNAL) != n) {
            break;
        }
    }
    (void)shutdown(valve->from[1 - way], SHUT_RDWR);
}

static void *
relay_to_client(void *valve)
{
    relay(valve, TO_CLIENT);
    return NULL;
}

static void *
serve(void *arg)
{
    struct valve *valve = arg;
    struct sockaddr_in server = loopback(valve->server_port);
    pthread_t other;

    while ((valve->from[TO_SERVER] = accept(valve->listener, NULL, NULL)) >=
           0) {
        valve->from[TO_CLIENT] = small_socket();
        if (connect(valve->from[TO_CLIENT], (struct sockaddr *)&server,
                    sizeof server) == 0 &&
            pthread_create(&other, NULL, relay_to_client, valve) == 0) {
            relay(valve, TO_SERVER);
            (void)pthread_join(other, NULL);
        }
        (void)close(valve->from[TO_SERVER]);
        (void)close(valve->from[TO_CLIENT]);
        valve_release(valve);
        valve->cuts = false;
    }
    return NULL;
}

void
valve_open(struct valve *valve, uint16_t server_port)
{
    struct sockaddr_in own = loopback(0);
    socklen_t size = sizeof own;

    *valve =
        (struct valve){.listener = small_socket(), .server_port = server_port};
    valve_release(valve);
    cr_assert_eq(bind(valve->listener, (struct sockaddr *)&own, size), 0);
    cr_assert_eq(listen(valve->listener, 4), 0);
    cr_assert_eq(getsockname(valve->listener, (struct sockaddr *)&own, &size),
                 0);
    valve->port = ntohs(own.sin_port);
    cr_assert_eq(pthread_create(&valve->thread, NULL, serve, valve), 0);
}

void
valve_close(struct valve *valve)
{
    valve_cut(valve);
    (void)shutdown(valve->listener, SHUT_RDWR);
    (void)pthread_join(valve->thread, NULL);
    (void)close(valve->listener);
}

void
valve_limit(struct valve *valve, enum valve_way way, long long size)
{
    valve->budget[way] = size;
}

void
valve_release(struct valve *valve)
{
    valve_limit(valve, TO_SERVER, LLONG_MAX);
    valve_limit(valve, TO_CLIENT, LLONG_MAX);
}

void
valve_cut(struct valve *valve)
{
    valve->cuts = true;
}

void
valve_set_option(const struct valve *valve, int level, int name, int value)
{
    unsigned n = 0;

    for (int fd = 0; fd < FDS_MAX; fd++) {
        struct sockaddr_in own = {0};
        struct sockaddr_in peer = {0};

        if (getsockname(fd, (struct sockaddr *)&own,
                        &(socklen_t){sizeof own}) == 0 &&
            getpeername(fd, (struct sockaddr *)&peer,
                        &(socklen_t){sizeof peer}) == 0 &&
            own.sin_family == AF_INET &&
            (ntohs(own.sin_port) == valve->server_port ||
             ntohs(peer.sin_port) == valve->port)) {
            n += setsockopt(fd, level, name, &value, sizeof value) == 0;
        }
    }
    cr_assert_eq(n, 2);
}
