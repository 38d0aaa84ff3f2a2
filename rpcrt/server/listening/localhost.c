/*
 * Opens a listener's sockets: one, or two for "localhost".
 *
 * The first socket has the address that the resolver prefers. The second has
 * the loopback address of the other IP version. A program may listen on that
 * address itself later, with another protocol or even another server, so the
 * second socket is closed if any listener of this process needs its address.
 */
#include "server/listening/localhost.h"

#include "core/ascii.h"
#include "net/names.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Ports to try for "localhost:0", in case one is free in only one IP version. */
#define PORT_ATTEMPTS 4u

/* The listeners of all servers that have a second socket. */
static struct {
    pthread_mutex_t lock;
    struct rpcrt__listener *first;
} seconds = {.lock = PTHREAD_MUTEX_INITIALIZER};

struct host_port {
    char host[RPCRT_ADDRESS_SIZE]; /* without brackets; empty unless TCP */
    unsigned port;
};

/* Split an address that its transport has already checked. */
static struct host_port
split(const char *address)
{
    static const char *const schemes[] = {"tcp://", "tls+tcp://", "http://",
                                          "https://"};
    struct host_port parts = {.port = 0};

    for (size_t i = 0; i < sizeof schemes / sizeof schemes[0]; i++) {
        if (strncmp(address, schemes[i], strlen(schemes[i])) == 0) {
            const char *host = address + strlen(schemes[i]);
            const char *colon = strrchr(address, ':');
            int bracket = host[0] == '[';

            (void)snprintf(parts.host, sizeof parts.host, "%.*s",
                           (int)(colon - host) - 2 * bracket, host + bracket);
            parts.port = (unsigned)strtoul(colon + 1, NULL, 10);
        }
    }
    return parts;
}

static bool
listens_on(const struct rpcrt_server *server, const char *host, unsigned port)
{
    for (const struct rpcrt__listener *listener = server->listeners;
         listener != NULL; listener = listener->next) {
        struct host_port parts = split(listener->address);

        if (parts.port == port && strcmp(parts.host, host) == 0) {
            return true;
        }
    }
    return false;
}

/* -- closing second sockets ------------------------------------------------ */

/* Store the loopback address that a listener on a numeric host would occupy
 * (none for "[::]"), and stop the look-up: a listener uses only a name's first
 * address. */
static bool
note_loopback(void *ret_loopback, const char *host)
{
    const char **loopback = ret_loopback;

    if (strcmp(host, "127.0.0.1") == 0 || strcmp(host, "0.0.0.0") == 0) {
        *loopback = "127.0.0.1";
    } else if (strcmp(host, "[::1]") == 0) {
        *loopback = "::1";
    }
    return false;
}

/* Return the loopback address that a listener on `host` would occupy, or "" if
 * there is none or `host` is "::". */
static const char *
loopback_needed(const char *host)
{
    const char *loopback = "";
    struct rpcrt__error ignored;

    (void)rpcrt__names_look_up(host, note_loopback, &loopback, &ignored);
    return loopback;
}

/* Close the second socket that would block a new listener, if there is one. */
static void
yield_second_socket(const struct host_port *wanted)
{
    struct rpcrt__listener **link = &seconds.first;

    pthread_mutex_lock(&seconds.lock);
    while (*link != NULL) {
        struct rpcrt__listener *listener = *link;

        if (split(listener->address).port == wanted->port &&
            strcmp(listener->second.host, loopback_needed(wanted->host)) == 0) {
            listener->port->transport->unlisten(listener->port->link,
                                                listener->second.handle);
            *link = listener->second.next;
        } else {
            link = &listener->second.next;
        }
    }
    pthread_mutex_unlock(&seconds.lock);
}

void
rpcrt__localhost_forget(struct rpcrt_server *server)
{
    struct rpcrt__listener **link = &seconds.first;

    pthread_mutex_lock(&seconds.lock);
    while (*link != NULL) {
        if ((*link)->port->server == server) {
            *link = (*link)->second.next;
        } else {
            link = &(*link)->second.next;
        }
    }
    pthread_mutex_unlock(&seconds.lock);
}

/* -- opening --------------------------------------------------------------- */

static enum rpcrt_code
open_first(struct rpcrt__listener *listener,
           const struct rpcrt__listen_options *options,
           struct rpcrt__error *ret_error, struct rpcrt__listening *ret_first)
{
    enum rpcrt_code code = listener->port->transport->listen(
        listener->port->link, options, ret_error, ret_first);

    if (code == RPCRT_OK) {
        memcpy(listener->address, ret_first->address, RPCRT_ADDRESS_SIZE);
        listener->handle = ret_first->handle;
    }
    return code;
}

static bool
open_second(struct rpcrt__listener *listener,
            const struct rpcrt__listen_options *first_options,
            const struct rpcrt__listening *first,
            struct rpcrt__error *ret_error)
{
    struct rpcrt__listen_options options = *first_options;
    struct rpcrt__port *port = listener->port;
    struct rpcrt__listening second;

    options.host = first->ipv6 ? "127.0.0.1" : "::1";
    options.port = split(first->address).port;
    if (listens_on(port->server, options.host, options.port) ||
        (first->ipv6 && listens_on(port->server, "0.0.0.0", options.port))) {
        return true;
    }
    if (port->transport->listen(port->link, &options, ret_error, &second) !=
        RPCRT_OK) {
        return false;
    }
    pthread_mutex_lock(&seconds.lock);
    listener->second.host = options.host;
    listener->second.handle = second.handle;
    listener->second.next = seconds.first;
    seconds.first = listener;
    pthread_mutex_unlock(&seconds.lock);
    return true;
}

static enum rpcrt_code
open_localhost(struct rpcrt__listener *listener,
               const struct rpcrt__listen_options *options, unsigned attempts,
               struct rpcrt__error *ret_error)
{
    struct rpcrt__port *port = listener->port;
    struct rpcrt__listening first;
    struct rpcrt__error why;

    while (open_first(listener, options, ret_error, &first) == RPCRT_OK) {
        if (open_second(listener, options, &first, &why)) {
            return RPCRT_OK;
        }
        if (--attempts == 0 || why.cause != RPCRT__CAUSE_ADDRESS_IN_USE) {
            rpcrt__server_log_here(port->server, RPCRT_LOG_WARNING,
                                   "%s accepts only IPv%d clients: %s",
                                   listener->address, first.ipv6 ? 6 : 4,
                                   why.text);
            return RPCRT_OK;
        }
        port->transport->unlisten(port->link, first.handle);
    }
    return ret_error->code;
}

enum rpcrt_code
rpcrt__listener_open(struct rpcrt__listener *listener,
                     struct rpcrt__listen_options *options,
                     struct rpcrt__error *ret_error)
{
    const struct rpcrt_server *server = listener->port->server;
    const struct host_port wanted = split(options->address);
    struct rpcrt__listening first;
    enum rpcrt_code code;

    if (rpcrt__ascii_same(wanted.host, "localhost")) {
        return open_localhost(listener, options,
                              wanted.port == 0 ? PORT_ATTEMPTS : 1, ret_error);
    }
    if (wanted.port != 0) {
        yield_second_socket(&wanted);
    }
    options->v6_only = strcmp(wanted.host, "::") == 0 &&
                       listens_on(server, "0.0.0.0", wanted.port);
    code = open_first(listener, options, ret_error, &first);
    if (code != RPCRT_OK && strcmp(wanted.host, "0.0.0.0") == 0 &&
        listens_on(server, "::", wanted.port)) {
        const struct rpcrt__error why = *ret_error;

        return rpcrt__error_set(ret_error, code,
                                "%s; [::] covers IPv4 too, unless you listen "
                                "on 0.0.0.0 first",
                                why.text);
    }
    return code;
}
