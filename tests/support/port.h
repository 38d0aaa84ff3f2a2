/*
 * Hold TCP ports, so that a test never connects to another program's server.
 *
 * A socket that is bound but doesn't listen holds a port on every address of
 * the machine, IPv4 and IPv6. The kernel refuses connections to a held port,
 * and never picks it for a bind to port 0 or for a client's own end. A server
 * that sets SO_REUSEADDR, as rpcrt's do, can listen there, stop and come back.
 *
 * Hold a port if clients may dial it while no server listens, or by a name with
 * several addresses. Hold it first: a port with a listener can't be bound.
 */
#ifndef TESTS_SUPPORT_PORT_H
#define TESTS_SUPPORT_PORT_H

#include <criterion/criterion.h>
#include <errno.h>
#include <netinet/in.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define PORT_KEPT_MAX 32u

/* Return the port at the end of an address such as "tcp://127.0.0.1:4000". */
static inline uint16_t
port_number(const char *address)
{
    return (uint16_t)strtoul(strrchr(address, ':') + 1, NULL, 10);
}

/* Let `fd` bind to a held port. */
static inline void
port_share(int fd)
{
    const int on = 1;

    cr_assert_eq(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on), 0);
}

/* Bind a socket to a free port on every address, and return the socket. */
static inline int
port_bind(uint16_t *ret_port)
{
    const int off = 0;
    union {
        struct sockaddr any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
    } own = {.v6 = {.sin6_family = AF_INET6}};
    socklen_t size = sizeof own.v6;
    int fd = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (fd >= 0) {
        cr_assert_eq(
            setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off), 0);
    } else { /* The kernel may lack IPv6. */
        own.v4 = (struct sockaddr_in){.sin_family = AF_INET};
        size = sizeof own.v4;
        fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        cr_assert_geq(fd, 0, "socket: %s", strerror(errno));
    }
    port_share(fd);
    cr_assert_eq(bind(fd, &own.any, size), 0, "bind: %s", strerror(errno));
    cr_assert_eq(getsockname(fd, &own.any, &size), 0);
    *ret_port = ntohs(own.any.sa_family == AF_INET ? own.v4.sin_port
                                                   : own.v6.sin6_port);
    return fd;
}

/* Replace the ":0" at the end of `address` by a held port, and return the
 * socket that holds the port. Return -1 for any other address, such as ipc://,
 * and leave that address as it is. */
static inline int
port_hold(char *address, size_t size)
{
    char *colon = strrchr(address, ':');
    uint16_t port;
    int fd;

    if (colon == NULL || strcmp(colon, ":0") != 0) {
        return -1;
    }
    size -= (size_t)(colon - address);
    cr_assert_geq(size, sizeof ":65535");
    fd = port_bind(&port);
    (void)snprintf(colon, size, ":%u", port);
    return fd;
}

/* Close what port_hold() returned. */
static inline void
port_release(int fd)
{
    if (fd >= 0) {
        (void)close(fd);
    }
}

/* Return a copy of `address` with a held port in place of ":0". The copy and
 * the port last until the test ends, or until the calling file has made
 * PORT_KEPT_MAX more calls, so that a loop can't use up the descriptors.
 * Not thread-safe. */
static inline const char *
port_keep(const char *address)
{
    static char addresses[PORT_KEPT_MAX][128];
    static int fds[PORT_KEPT_MAX];
    static unsigned n_calls;
    unsigned i = n_calls % PORT_KEPT_MAX;

    if (n_calls++ >= PORT_KEPT_MAX) {
        port_release(fds[i]);
    }
    cr_assert_lt(strlen(address), sizeof addresses[i]);
    memcpy(addresses[i], address, strlen(address) + 1);
    fds[i] = port_hold(addresses[i], sizeof addresses[i]);
    return addresses[i];
}

/* Return a tcp:// address that refuses connections; see port_keep() for how
 * long. */
static inline const char *
port_refusing(void)
{
    return port_keep("tcp://127.0.0.1:0");
}

#endif
