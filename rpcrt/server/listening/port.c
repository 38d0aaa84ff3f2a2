/*
 * Chooses the transport for a server's address; server/link.h defines what a transport is.
 * A server has one port for each of its transports.
 */
#include "core/alloc.h"
#include "core/cgroup.h"
#include "core/stateful.h"
#include "core/thread.h"
#include "server/listening/localhost.h"
#include "server/server.h"
#include "text/scheme.h"
#include "server/host.h"
#include "wire/protobuf/details.h"
#include "wire/schema/transcoder.h"
#include <rpcrt/transport.h>
#include <string.h>

void
rpcrt__port_init(struct rpcrt__port *port, struct rpcrt_server *server)
{
    *port = (struct rpcrt__port){.server = server,
                                 .transport =
                                     rpcrt__server_protocols.builtin_transport,
                                 .protocol = rpcrt__server_protocols.builtin};
}

/* -- finding and opening ports --------------------------------------------- */

static bool
begins_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

enum rpcrt_code
rpcrt__port_find(struct rpcrt_server *server, const char *address, bool tls,
                 struct rpcrt__error *ret_error, struct rpcrt__port **ret_port)
{
    struct rpcrt__port *port = &server->builtin;
    enum rpcrt_code code;

    for (struct rpcrt__port *other = port; other != NULL; other = other->next) {
        for (const char *const *scheme = other->transport->schemes;
             *scheme != NULL; scheme++) {
            port = begins_with(address, *scheme) ? other : port;
        }
    }
    if (server->builtin.next == NULL &&
        (begins_with(address, "http:") || begins_with(address, "https:") ||
         begins_with(address, "http+") || begins_with(address, "https+") ||
         begins_with(address, "unix:") ||
         begins_with(address, "unix-abstract:"))) {
        return rpcrt__error_set(
            ret_error, RPCRT_INVALID_ARGUMENT,
            "%s: HTTP is a library of its own: link with -lrpcrt-http, and "
            "call rpcrt_http_enable(server, NULL) before listening",
            address);
    }
    if (begins_with(address, "https+unix")) {
        return rpcrt__error_set(
            ret_error, RPCRT_INVALID_ARGUMENT,
            "%s: TLS is not available on Unix sockets: use %s, or https://",
            address, strstr(address, "unix"));
    }
    if (begins_with(address, "connect") &&
        rpcrt__unix_name(address, NULL) != NULL) {
        return rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                "%s: did you mean %s?", address,
                                strstr(address, "unix"));
    }
    if (begins_with(address, "grpc") || begins_with(address, "connect")) {
        const char *rest = strstr(address, "://");

        if (rest != NULL) {
            return rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                    "%s: did you mean http%s%s?", address,
                                    tls ? "s" : "", rest);
        }
    }
    code = port->transport->check(address, tls, ret_error);
    if (code == RPCRT_OK) {
        *ret_port = port;
    }
    return code;
}

enum rpcrt_code
rpcrt__port_open(struct rpcrt__port *port,
                 const struct rpcrt__server_link_events *events,
                 struct rpcrt__error *ret_error)
{
    const struct rpcrt__server_link_options options = {
        .sessions_max = port->server->options.sessions_max +
                        port->server->options.sessions_spare +
                        RPCRT__REJECTED_SESSIONS_MAX,
        .handshakes = &port->server->handshakes,
        .keepalive_ms = port->server->options.keepalive_ms,
        .keepalive_timeout_ms = port->server->options.keepalive_timeout_ms,
        .memory_bytes_max = port->server->options.memory_bytes_max,
        .request_size_max = port->server->options.message_size_max,
        .stream_window = port->server->options.stream_window};
    enum rpcrt_code code;
    sigset_t before;

    if (port->link != NULL) {
        return RPCRT_OK;
    }
    rpcrt__fork_forbid(NULL);
    rpcrt__signals_block(&before);
    code = port->protocol->open(port, &options, events, ret_error);
    rpcrt__signals_restore(&before);
    return code;
}

/* -- added transports ------------------------------------------------------ */

/* Return the context with which `transport` was added to the server, or NULL if
 * it wasn't added. */
static void *
port_context(const struct rpcrt_server *server,
             const struct rpcrt__server_transport *transport)
{
    const struct rpcrt__port *port = server->builtin.next;

    while (port != NULL && port->transport != transport) {
        port = port->next;
    }
    return port == NULL ? NULL : port->context;
}

/* Add a port for `transport`, which must stay valid until its close() is called
 * with `context`. Returns OK, ALREADY_EXISTS, FAILED_PRECONDITION if the server
 * listens already, or RESOURCE_EXHAUSTED. */
static enum rpcrt_code
port_add(struct rpcrt_server *server,
         const struct rpcrt__server_transport *transport, void *context,
         struct rpcrt__error *ret_error)
{
    struct rpcrt__port *port;

    if (port_context(server, transport) != NULL) {
        return rpcrt__error_set(ret_error, RPCRT_ALREADY_EXISTS,
                                "server: %s is there already",
                                transport->schemes[0]);
    }
    if (server->listening) {
        return rpcrt__error_set(ret_error, RPCRT_FAILED_PRECONDITION,
                                "server: it listens already, %s can't be added",
                                transport->schemes[0]);
    }
    port = rpcrt__calloc(1, sizeof *port);
    if (port == NULL) {
        return rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                "server: no memory");
    }
    *port = (struct rpcrt__port){.server = server,
                                 .transport = transport,
                                 .protocol = rpcrt__server_protocols.added,
                                 .context = context,
                                 .next = server->builtin.next};
    server->builtin.next = port;
    return RPCRT_OK;
}

void
rpcrt__ports_free(struct rpcrt_server *server)
{
    rpcrt__localhost_forget(server);
    rpcrt__handshakes_stop(&server->handshakes);
    for (struct rpcrt__port *port = &server->builtin; port != NULL;
         port = port->next) {
        if (port->link != NULL) {
            port->transport->free(port->link);
        }
        port->link = NULL;
    }
}

void
rpcrt__ports_close(struct rpcrt_server *server)
{
    server->builtin.transport->close(server->builtin.context);
    while (server->builtin.next != NULL) {
        struct rpcrt__port *port = server->builtin.next;

        server->builtin.next = port->next;
        port->transport->close(port->context);
        rpcrt__free(port);
    }
    rpcrt__handshakes_fini(&server->handshakes);
}

/* -- function tables for the add-on libraries ------------------------------ */

const void *
rpcrt_transport_host(unsigned version)
{
    static const struct rpcrt__host host = {
        .alloc = rpcrt__alloc,
        .calloc = rpcrt__calloc,
        .free = rpcrt__free,
        .alloc_large = rpcrt__alloc_large,
        .free_large = rpcrt__free_large,
        .thread_start = rpcrt__thread_start,
        .thread_serves_channels = rpcrt__thread_serves_channels,
        .count_cores = rpcrt__count_cores,
        .last_error_set = rpcrt__last_error_set,
        .tls_use = rpcrt__tls_use};
    static const struct rpcrt__stateful stateful = {
        .alloc = rpcrt__alloc,
        .calloc = rpcrt__calloc,
        .free = rpcrt__free,
        .alloc_large = rpcrt__alloc_large,
        .free_large = rpcrt__free_large,
        .last_error_set = rpcrt__last_error_set,
        .thread_start = rpcrt__thread_start,
        .fork_check = rpcrt__fork_check,
        .executor_new = rpcrt__executor_new,
        .timer_init = rpcrt__timer_init,
        .timer_set = rpcrt__timer_set,
        .timer_fini = rpcrt__timer_fini,
        .timers_guard = rpcrt__timers_guard,
        .leftovers_begin = rpcrt__leftovers_begin,
        .leftovers_end = rpcrt__leftovers_end};

    if (version == RPCRT__STATEFUL_VERSION) {
        return &stateful;
    }
    if (version == RPCRT__HOST_VERSION) {
        return &host;
    }
    (void)rpcrt__fail(RPCRT_FAILED_PRECONDITION,
                      "librpcrt and one of its add-on libraries are of "
                      "different versions: install them together");
    return NULL;
}

const void *
rpcrt_transport_server_host(unsigned version)
{
    static const struct rpcrt__server_host host = {
        .port_add = port_add,
        .port_context = port_context,
        .handshakes_add = rpcrt__handshakes_add,
        .handshakes_shed = rpcrt__handshakes_shed,
        .retry_info_decode = rpcrt__retry_info_decode,
        .json = &rpcrt__json_steps};

    return version == RPCRT__HOST_VERSION ? &host : NULL;
}
