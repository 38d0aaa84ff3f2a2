#include "rpcrt/server/incident/relay.h"

#include "support/port.h"

#include <limits.h>
#include <poll.h>

static struct sockaddr_in
loopback(uint16_t port)
{
    return (struct sockaddr_in){.sin_family = AF_INET,
                                .sin_port = htons(port),
                                .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
}

/* Pass on what has arrived. Returns false once a side has closed. */
static bool
pass(struct relay *relay, enum relay_way way, int from, int to)
{
    char bytes[16384];
    ssize_t n = recv(from, bytes, sizeof bytes, 0);

    if (n <= 0) {
        return false;
    }
    relay->allowed[way] -= n;
    return send(to, bytes, (size_t)n, MSG_NOSIGNAL) == n;
}

static void
pump(struct relay *relay, int client, int server)
{
    bool alive = true;

    while (alive && !relay->is_cut && !relay->is_closing) {
        struct pollfd some[] = {
            {.fd = relay->allowed[RELAY_UP] > 0 ? client : -1,
             .events = POLLIN},
            {.fd = relay->allowed[RELAY_DOWN] > 0 ? server : -1,
             .events = POLLIN}};

        (void)poll(some, 2, 2);
        alive =
            (some[0].revents == 0 || pass(relay, RELAY_UP, client, server)) &&
            (some[1].revents == 0 || pass(relay, RELAY_DOWN, server, client));
    }
}

static void *
relay_main(void *arg)
{
    struct relay *relay = arg;
    const struct sockaddr_in to = loopback(relay->server_port);
    int client = accept(relay->listener, NULL, NULL);
    int server = socket(AF_INET, SOCK_STREAM, 0);

    (void)close(relay->listener);
    if (connect(server, (const void *)&to, sizeof to) == 0) {
        pump(relay, client, server);
    }
    (void)close(server);
    while (relay->is_cut && !relay->is_closing) {
        (void)poll(NULL, 0, 2);
    }
    (void)close(client);
    return NULL;
}

void
relay_open(struct relay *relay, uint16_t server_port)
{
    struct sockaddr_in own;

    *relay = (struct relay){.server_port = server_port,
                            .allowed = {LLONG_MAX, LLONG_MAX}};
    relay->held_fd = port_bind(&relay->port);
    own = loopback(relay->port);
    relay->listener = socket(AF_INET, SOCK_STREAM, 0);
    port_share(relay->listener);
    cr_assert_eq(bind(relay->listener, (const void *)&own, sizeof own), 0);
    cr_assert_eq(listen(relay->listener, 1), 0);
    cr_assert_eq(pthread_create(&relay->thread, NULL, relay_main, relay), 0);
}

void
relay_close(struct relay *relay)
{
    relay->is_closing = true;
    cr_assert_eq(pthread_join(relay->thread, NULL), 0);
    port_release(relay->held_fd);
}
