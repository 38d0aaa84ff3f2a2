/*
 * The relay runs in a process of its own, so that its connections outlive each
 * rule's process. Rules control it through shared memory.
 */
#include "contract/relay.h"

#include "lib/cli.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#define CHUNK_SIZE 16384

/* Each relay_hold() has a ticket, a number from 1. */
struct gate {
    atomic_uint latest;  /* the ticket of the latest relay_hold() */
    atomic_uint offered; /* the ticket that the next request takes, or 0 */
    atomic_uint holding; /* the latest ticket under which bytes were held */
    atomic_uint dropped; /* the latest ticket that was dropped */
    atomic_uint ended;   /* the latest ticket that was released or dropped */
};

static struct shared {
    atomic_uint traffic;
    atomic_uint n_exempt; /* how many more requests take no ticket */
    struct gate gates[RELAY_GATES];
} *shared;

static struct addrinfo *store_addresses;

/* -- control --------------------------------------------------------------- */

unsigned
relay_traffic(void)
{
    return shared->traffic;
}

void
relay_hold(enum relay_gate gate)
{
    shared->gates[gate].offered = ++shared->gates[gate].latest;
}

void
relay_hold_after(unsigned n)
{
    shared->n_exempt = n;
    relay_hold(RELAY_REQUEST);
}

bool
relay_is_holding(enum relay_gate gate)
{
    return shared->gates[gate].holding > shared->gates[gate].ended;
}

void
relay_release(enum relay_gate gate)
{
    shared->gates[gate].offered = 0;
    shared->n_exempt = 0;
    shared->gates[gate].ended = shared->gates[gate].latest;
}

void
relay_drop(enum relay_gate gate)
{
    if (shared->gates[gate].ended < shared->gates[gate].latest) {
        shared->gates[gate].dropped = shared->gates[gate].latest;
    }
    relay_release(gate);
}

/* -- one connection -------------------------------------------------------- */

/* Wait until `ticket` has ended; 0 doesn't wait. Returns false if it was
 * dropped. */
static bool
gate_pass(struct gate *gate, unsigned ticket)
{
    if (ticket == 0) {
        return true;
    }
    if (gate->ended < ticket) {
        gate->holding = ticket;
    }
    while (gate->ended < ticket) {
        cli_sleep_ms(1);
    }
    return gate->dropped != ticket;
}

static bool
send_all(int fd, const char *bytes, size_t size)
{
    while (size > 0) {
        ssize_t sent = send(fd, bytes, size, MSG_NOSIGNAL);

        if (sent < 0) {
            return false;
        }
        bytes += sent;
        size -= (size_t)sent;
    }
    return true;
}

static bool
exemption_take(void)
{
    unsigned n = shared->n_exempt;

    while (n > 0 &&
           !atomic_compare_exchange_weak(&shared->n_exempt, &n, n - 1)) {
    }
    return n > 0;
}

/* Pass one chunk on from `ends[side]`. A request takes the tickets that are on
 * offer, unless it is exempt. `*is_exempt` lasts until the reply, since a request
 * may have several chunks. Returns false if the connection has to be closed. */
static bool
chunk_pass(const struct pollfd ends[RELAY_GATES], enum relay_gate side,
           unsigned tickets[RELAY_GATES], bool *is_exempt)
{
    char chunk[CHUNK_SIZE];
    ssize_t size = read(ends[side].fd, chunk, sizeof(chunk));
    unsigned ticket;
    size_t i;

    if (size <= 0) {
        return false;
    }
    *is_exempt = side == RELAY_REQUEST && (*is_exempt || exemption_take());
    if (side == RELAY_REQUEST) {
        shared->traffic++;
        for (i = 0; i < RELAY_GATES && !*is_exempt; i++) {
            ticket = atomic_exchange(&shared->gates[i].offered, 0);
            tickets[i] = ticket != 0 ? ticket : tickets[i];
        }
    }
    ticket = tickets[side];
    tickets[side] = 0;
    return gate_pass(&shared->gates[side], ticket) &&
           send_all(ends[1 - side].fd, chunk, (size_t)size);
}

/* Connect to the store. Returns the socket, or -1. */
static int
store_connect(void)
{
    const struct addrinfo *each;

    for (each = store_addresses; each != NULL; each = each->ai_next) {
        int fd = socket(each->ai_family, SOCK_STREAM, 0);

        if (fd >= 0 && connect(fd, each->ai_addr, each->ai_addrlen) == 0) {
            return fd;
        }
        if (fd >= 0) {
            (void)close(fd);
        }
    }
    return -1;
}

/* Relay a connection until either end closes it. Frees `argument`, which points
 * to the accepted socket. */
static void *
connection_run(void *argument)
{
    struct pollfd ends[RELAY_GATES] = {
        [RELAY_REQUEST] = {.fd = *(int *)argument, .events = POLLIN},
        [RELAY_REPLY] = {.fd = store_connect(), .events = POLLIN}};
    unsigned tickets[RELAY_GATES] = {0};
    bool good = ends[RELAY_REPLY].fd >= 0;
    bool is_exempt = false;
    const int on = 1;
    size_t i;

    free(argument);
    for (i = 0; i < RELAY_GATES && good; i++) {
        (void)setsockopt(ends[i].fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    }
    while (good && poll(ends, RELAY_GATES, -1) > 0) {
        good = chunk_pass(
            ends, ends[RELAY_REPLY].revents != 0 ? RELAY_REPLY : RELAY_REQUEST,
            tickets, &is_exempt);
    }
    for (i = 0; i < RELAY_GATES && ends[i].fd >= 0; i++) {
        (void)close(ends[i].fd);
    }
    return NULL;
}

/* -- the process ----------------------------------------------------------- */

static _Noreturn void
relay_run(int listener, pid_t parent)
{
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent) {
        _exit(1);
    }
    for (;;) {
        int fd = accept(listener, NULL, NULL);
        int *argument = fd < 0 ? NULL : malloc(sizeof(*argument));
        pthread_t thread;

        if (argument != NULL) {
            *argument = fd;
            if (pthread_create(&thread, NULL, connection_run, argument) == 0) {
                (void)pthread_detach(thread);
                continue;
            }
        }
        free(argument);
        if (fd >= 0) {
            (void)close(fd);
        }
        cli_sleep_ms(1);
    }
}

/* Set `store_addresses`. Returns NULL, or the reason for a failure. */
static const char *
store_resolve(const char *store)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    char scheme[8];
    char host[256];
    char port[6];
    char rest;
    int error;

    if (sscanf(store, "%7[a-z]://%255[^:/]:%5[0-9]%c", scheme, host, port,
               &rest) != 3 ||
        (strcmp(scheme, "http") != 0 && strcmp(scheme, "connect") != 0)) {
        return "expected connect://HOST:PORT or http://HOST:PORT";
    }
    error = getaddrinfo(host, port, &hints, &store_addresses);
    return error == 0 ? NULL : gai_strerror(error);
}

/* Listen on a free port of 127.0.0.1, and fork the relay. Returns the port, or
 * 0 with errno set. */
static unsigned
relay_fork(int listener)
{
    struct sockaddr_in own = {.sin_family = AF_INET,
                              .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof(own);
    pid_t parent = getpid();
    pid_t pid;

    if (bind(listener, (struct sockaddr *)&own, size) != 0 ||
        listen(listener, SOMAXCONN) != 0 ||
        getsockname(listener, (struct sockaddr *)&own, &size) != 0) {
        return 0;
    }
    pid = fork();
    if (pid == 0) {
        relay_run(listener, parent);
    }
    return pid < 0 ? 0 : ntohs(own.sin_port);
}

const char *
relay_start(const char *store, const char **ret_why)
{
    static char address[32];
    unsigned port;
    int listener;

    *ret_why = store_resolve(store);
    if (*ret_why != NULL) {
        return NULL;
    }
    shared = mmap(NULL, sizeof(*shared), PROT_READ | PROT_WRITE,
                  MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    listener = shared == MAP_FAILED ? -1 : socket(AF_INET, SOCK_STREAM, 0);
    port = listener < 0 ? 0 : relay_fork(listener);
    *ret_why = strerror(errno);
    if (listener >= 0) {
        (void)close(listener);
    }
    freeaddrinfo(store_addresses);
    (void)snprintf(address, sizeof(address), "http://127.0.0.1:%u", port);
    return port == 0 ? NULL : address;
}
