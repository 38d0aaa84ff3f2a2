/*
 * Addresses of the port, and the connections that come.
 */
#define _GNU_SOURCE /* accept4(), memrchr() */
#include "transport/http/conn.h"

#include "transport/http/server/handshake.h"
#include "transport/http/socket.h"
#include "transport/http/text.h"

#include "core/alloc.h"
#include "text/loopback.h"
#include "transport/descriptor.h"
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

/* Connections accepted before the loop turns to others. */
#define TURNS 64u
/* Refused connections that are not closed yet. */
#define SURPLUS_MAX 64u
/* Descriptors that connections without a session leave to other ports, and to the
 * program. */
#define FILES_KEPT 64u

/* -- addresses ------------------------------------------------------------- */

/* The descriptor's number in "http+fd://3"; NULL in other addresses. */
static const char *
descriptor_of(const char *address)
{
    return strncmp(address, "http+fd://", 10) == 0    ? address + 10
           : strncmp(address, "https+fd://", 11) == 0 ? address + 11
                                                      : NULL;
}

/* "http://host:port", taken apart. */
struct address {
    bool secure;
    char host[RPCRT_ADDRESS_SIZE];
    char port[8];
};

static enum rpcrt_code
refuse(struct rpcrt__error *ret_error, const char *address, const char *why)
{
    return rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT, "%s: %s",
                            address, why);
}

/* The options between a scheme and its "://". */
static bool
words_are_known(const char *words)
{
    static const char *const known[] = {"://", "+proto://", "+h2://",
                                        "+proto+h2://", NULL};
    size_t i = 0;

    while (known[i] != NULL &&
           strncmp(words, known[i], strlen(known[i])) != 0) {
        i++;
    }
    return known[i] != NULL;
}

static const char *
take_apart(const char *text, struct address *ret_address)
{
    const char *words = text + strcspn(text, "+:");
    const char *host;
    size_t size;
    const char *colon;
    size_t digits;

    /* https:// grpcs:// connects:// connects+h2:// */
    ret_address->secure = words[-1] == 's';
    if (descriptor_of(text) != NULL) {
        return rpcrt__descriptor_number(descriptor_of(text)) < 0
                   ? "expected the number of a descriptor, as in http+fd://3"
                   : NULL;
    }
    if (!words_are_known(words)) {
        return "behind connect there may be +proto, +h2 or +proto+h2, and then "
               "comes ://";
    }
    host = strstr(words, "://") + 3;
    size = strlen(host);
    if (size > 0 && host[size - 1] == '/') {
        size--; /* as browsers write it */
    }
    colon = memrchr(host, ':', size);
    if (colon == NULL ||
        memchr(colon, ']', size - (size_t)(colon - host)) != NULL) {
        return "the port is missing";
    }
    digits = size - (size_t)(colon + 1 - host);
    if (digits == 0 || digits > 5 ||
        strspn(colon + 1, "0123456789") != digits) {
        return "the port must be a number from 0 to 65535, with nothing after "
               "it";
    }
    memcpy(ret_address->port, colon + 1, digits);
    ret_address->port[digits] = '\0';
    size = (size_t)(colon - host);
    if (size > 1 && host[0] == '[' && host[size - 1] == ']') {
        host++;
        size -= 2;
    } else if (memchr(host, ':', size) != NULL) {
        return "IPv6 addresses go in brackets";
    }
    if (size == 0) {
        return "the host is missing";
    }
    if (host[0] == '*') {
        return "to listen on every interface write 0.0.0.0 or [::]";
    }
    memcpy(ret_address->host, host, size);
    ret_address->host[size] = '\0';
    return atoi(ret_address->port) > 65535
               ? "the port must be a number from 0 to 65535"
               : NULL;
}

enum rpcrt_code
http_check(const char *address, bool tls, struct rpcrt__error *ret_error)
{
    struct address parts;
    const char *why;

    if (strlen(address) >= RPCRT_ADDRESS_SIZE) {
        return rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                "%.40s...: longer than %u bytes", address,
                                RPCRT_ADDRESS_SIZE - 1);
    }
    why = take_apart(address, &parts);
    if (why == NULL && parts.secure && !tls) {
        why = "needs certificates: a client those of authorities to trust, a "
              "server its own";
    }
    if (why == NULL && !parts.secure && tls) {
        why = "certificates are given, but this address does not use them";
    }
    return why == NULL ? RPCRT_OK : refuse(ret_error, address, why);
}

void
http_address_split(const char *address, char ret_host[RPCRT_ADDRESS_SIZE],
                   char ret_port[8])
{
    struct address parts;

    (void)take_apart(address, &parts);
    memcpy(ret_host, parts.host, RPCRT_ADDRESS_SIZE);
    memcpy(ret_port, parts.port, sizeof parts.port);
}

/* -- connections ----------------------------------------------------------- */

/* Without descriptors nothing can be accepted, and the listener would stay
 * ready: one that is kept for this takes the connection, and ends it. */
static void
turn_away(struct http_listener *listener)
{
    int fd;

    (void)close(listener->spare);
    fd = accept4(listener->fd, NULL, NULL, SOCK_CLOEXEC);
    if (fd >= 0) {
        (void)close(fd);
    }
    listener->spare = open("/dev/null", O_RDONLY | O_CLOEXEC);
    listener->port->events.on_turned_away(
        listener->port->arg, listener->address, "no file descriptors");
}

/* With a word, if the client can read it at once. Where its request is not read a
 * client can lose the answer, so some connections are closed later. */
static void
turn_one_away(struct http_port *port, int fd, const char *address, bool plain)
{
    char why[40];
    char words[200];

    (void)snprintf(why, sizeof why, "there are %u connections",
                   port->conns_max);
    (void)snprintf(words, sizeof words,
                   "HTTP/1.1 503 Service Unavailable\r\nconnection: close\r\n"
                   "content-type: text/plain\r\n\r\n"
                   "The server takes no more clients: %s.\n",
                   why);
    if (plain) {
        (void)send(fd, words, strlen(words), MSG_DONTWAIT | MSG_NOSIGNAL);
    }
    if (plain && port->n_surplus < SURPLUS_MAX) {
        http_conn_see_off(port, fd);
    } else {
        (void)close(fd);
    }
    port->events.on_turned_away(port->arg, address, why);
}

/* Have a connection without a session give way, if connections or descriptors run out.
 * False: the port takes no more. */
static bool
find_room(struct http_port *port)
{
    unsigned n = atomic_load(&port->n_conns);
    struct rlimit files;

    if (n >= port->conns_max) {
        return http_loops_make_place(port, false);
    }
    if (getrlimit(RLIMIT_NOFILE, &files) == 0 &&
        n + FILES_KEPT >= files.rlim_cur && n >= files.rlim_cur / 2) {
        (void)http_loops_make_place(port, false);
    }
    return true;
}

bool
http_port_keeps(struct http_port *port, const char *address)
{
    if (atomic_load(&port->n_conns) <= port->conns_max ||
        http_loops_make_place(port, false)) {
        return true;
    }
    port->events.on_turned_away(port->arg, address, "the port is full");
    return false;
}

/* Have some connection give up its descriptor; false if none does. No session
 * is closed for a crowd of handshakes. */
static bool
free_file(struct http_port *port)
{
    enum rpcrt__shed shed = http_host->handshakes_shed(port->handshakes);

    return shed == RPCRT__SHED_SOON || http_loops_make_place(port, true) ||
           (shed == RPCRT__SHED_NONE && port->events.on_no_files(port->arg));
}

static void
on_connection(struct http_source *source, unsigned events)
{
    struct http_listener *listener =
        RPCRT__ELEMENT(source, struct http_listener, source);
    struct http_port *port = listener->port;

    (void)events;
    for (unsigned turn = 0; turn < TURNS; turn++) {
        struct sockaddr_storage from;
        socklen_t size = sizeof from;
        char address[RPCRT_ADDRESS_SIZE] = "?";
        int fd = accept4(listener->fd, (struct sockaddr *)&from, &size,
                         SOCK_NONBLOCK | SOCK_CLOEXEC);

        if (fd < 0) {
            /* This error also comes if nobody waits, as may be in later turns. */
            if ((errno == EMFILE || errno == ENFILE) && turn == 0 &&
                !free_file(port)) {
                turn_away(listener);
            }
            return;
        }
        (void)rpcrt__descriptor_tcp(
            &from, listener->tls != NULL ? "https://" : "http://", address);
        http_socket_prepare(fd, 0); /* HTTP/1.1 has no pings */
        if (!find_room(port)) {
            turn_one_away(port, fd, address, listener->tls == NULL);
        } else if (listener->tls != NULL) {
            http_host->handshakes_add(port->handshakes, &listener->handshaker,
                                      fd);
        } else {
            http_conn_accept(listener, fd, address, NULL);
        }
    }
}

/* -- listening ------------------------------------------------------------- */

/* A socket that listens, or -1 with errno. */
static int
open_socket(const struct addrinfo *info)
{
    int fd =
        socket(info->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    int on = 1;

    if (fd < 0) {
        return -1;
    }
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (bind(fd, info->ai_addr, info->ai_addrlen) != 0 ||
        listen(fd, SOMAXCONN) != 0) {
        int error = errno;

        (void)close(fd);
        errno = error;
        return -1;
    }
    return fd;
}

static enum rpcrt_code
fail(struct rpcrt__error *ret_error, const char *address, const char *why)
{
    return rpcrt__error_set(ret_error, RPCRT_UNAVAILABLE, "listen %s: %s",
                            address, why);
}

/* Listen on a socket that does so already. */
static enum rpcrt_code
take_descriptor(struct http_listener *listener, const char *address,
                struct rpcrt__error *ret_error)
{
    int fd = rpcrt__descriptor_number(descriptor_of(address));
    struct sockaddr_storage bound;
    enum rpcrt_code code =
        rpcrt__descriptor_copy(address, fd, ret_error, &listener->fd, &bound);

    if (code != RPCRT_OK) {
        return code;
    }
    if (!rpcrt__descriptor_tcp(&bound,
                               listener->tls != NULL ? "https://" : "http://",
                               listener->address)) {
        return fail(ret_error, address, "is no socket of TCP");
    }
    if (fcntl(listener->fd, F_SETFL, O_NONBLOCK) != 0) {
        return fail(ret_error, address, "can't be used without blocking");
    }
    listener->loopback = rpcrt__is_loopback((const struct sockaddr *)&bound);
    return RPCRT_OK;
}

static enum rpcrt_code
bind_to(struct http_listener *listener, const char *address,
        struct rpcrt__error *ret_error)
{
    const struct addrinfo hints = {.ai_flags = AI_PASSIVE,
                                   .ai_socktype = SOCK_STREAM};
    struct sockaddr_storage bound;
    socklen_t size = sizeof bound;
    struct addrinfo *list;
    struct address parts;
    char reason[HTTP_ERRNO_SIZE];
    unsigned port;
    int rc;

    (void)take_apart(address, &parts);
    rc = getaddrinfo(parts.host, parts.port, &hints, &list);
    if (rc != 0) {
        return fail(ret_error, address, gai_strerror(rc));
    }
    listener->loopback = rpcrt__is_loopback(list->ai_addr);
    listener->fd = open_socket(list);
    freeaddrinfo(list);
    if (listener->fd < 0 ||
        getsockname(listener->fd, (struct sockaddr *)&bound, &size) != 0) {
        return fail(ret_error, address, http_errno_text(errno, reason));
    }
    port = ntohs(
        bound.ss_family == AF_INET6
            ? ((const struct sockaddr_in6 *)(const void *)&bound)->sin6_port
            : ((const struct sockaddr_in *)(const void *)&bound)->sin_port);
    (void)snprintf(listener->address, sizeof listener->address,
                   strchr(parts.host, ':') != NULL ? "%s[%.200s]:%u"
                                                   : "%s%.200s:%u",
                   parts.secure ? "https://" : "http://", parts.host, port);
    return RPCRT_OK;
}

static void
listener_free(struct http_listener *listener)
{
    if (listener->fd >= 0) {
        (void)close(listener->fd);
    }
    if (listener->spare >= 0) {
        (void)close(listener->spare);
    }
    rpcrt__free(listener);
}

enum rpcrt_code
http_listen(void *link, const char *address, void *identity,
            struct rpcrt__error *ret_error, char *ret_address)
{
    struct http_port *port = link;
    struct http_listener *listener = rpcrt__calloc(1, sizeof *listener);
    const struct http_admin *admin;
    enum rpcrt_code code;

    if (listener == NULL) {
        return rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                "listen %s: no memory", address);
    }
    listener->source.ready = on_connection;
    listener->port = port;
    listener->tls = identity;
    http_handshaker_init(listener);
    listener->fd = -1;
    listener->spare = open("/dev/null", O_RDONLY | O_CLOEXEC);
    code = descriptor_of(address) != NULL
               ? take_descriptor(listener, address, ret_error)
               : bind_to(listener, address, ret_error);
    for (admin = port->settings->admins; admin != NULL; admin = admin->next) {
        listener->admin =
            listener->admin || strcmp(admin->address, address) == 0;
    }
    if (code == RPCRT_OK && !http_loop_watch(&port->loops[0], &listener->source,
                                             listener->fd, EPOLLIN)) {
        code = fail(ret_error, address, "no memory");
    }
    if (code != RPCRT_OK) {
        listener_free(listener);
        return code;
    }
    listener->next = port->listeners;
    port->listeners = listener;
    memcpy(ret_address, listener->address, RPCRT_ADDRESS_SIZE);
    return RPCRT_OK;
}

void
http_listeners_free(struct http_port *port)
{
    while (port->listeners != NULL) {
        struct http_listener *listener = port->listeners;

        port->listeners = listener->next;
        listener_free(listener);
    }
}
