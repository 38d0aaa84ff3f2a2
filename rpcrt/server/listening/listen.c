/*
 * A server's listeners: adds addresses, and adopts sockets.
 */
#include "server/server.h"

#include "core/alloc.h"
#include "core/held.h"
#include "core/lock.h"
#include "core/thread.h"
#include "server/listening/localhost.h"
#include "server/sessions/session.h"
#include "text/scheme.h"
#include "tls/x509/settings.h"
#include "net/descriptor.h"
#include "net/sockets.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

/* Find the transport for `address`, load the TLS files and open the listener's
 * sockets. `access` sets the permissions of a socket file; NULL leaves them to
 * the umask. */
static enum rpcrt_code
listen_on(struct rpcrt_server *server, struct rpcrt__listener *listener,
          const char *address, const struct rpcrt_tls *tls,
          const struct rpcrt__socket_access *access,
          struct rpcrt__error *ret_error)
{
    struct rpcrt__port *port = NULL;
    enum rpcrt_code code =
        rpcrt__port_find(server, address, tls != NULL, ret_error, &port);

    if (code != RPCRT_OK) {
        return code;
    }
    listener->port = port;
    if (tls != NULL) {
        code = rpcrt__listener_load_tls(listener, tls, ret_error);
    }
    if (code == RPCRT_OK) {
        code = rpcrt__server_start(server, port, address, ret_error);
    }
    if (code == RPCRT_OK && tls != NULL) {
        code = rpcrt__handshakes_start(&server->handshakes, address, ret_error);
    }
    if (code == RPCRT_OK) {
        bool is_admin = port->transport->is_admin(port->context, address);
        struct rpcrt__listen_options options = {
            .admin_listener = is_admin ? listener : NULL,
            .n_arriving = &server->n_arriving,
            .address = address,
            .identity = listener->identity,
            .access = access,
            .patience = {.with_unix = rpcrt__has_default_keepalive(server),
                         .with_all = server->options.adopted_may_wait,
                         .max = server->options.sessions_max,
                         .is_over = &server->draining}};

        server->listening = true;
        code = rpcrt__listener_open(listener, &options, ret_error);
        if (code == RPCRT_OK && !is_admin) {
            atomic_store(&server->has_main_address, true);
        }
        server->listening = code == RPCRT_OK || server->listeners != NULL;
    }
    return code;
}

void
rpcrt__listener_free(struct rpcrt__listener *listener)
{
    if (listener->identity != NULL) {
        listener->port->transport->identity_free(listener->identity);
    }
    rpcrt__tls_settings_fini(&listener->tls);
    rpcrt__tls_sources_fini(&listener->sources);
    rpcrt__free(listener);
}

static enum rpcrt_code
add_listener(struct rpcrt_server *server, const char *address,
             const struct rpcrt_tls *tls,
             const struct rpcrt__socket_access *access)
{
    struct rpcrt__listener **last = &server->listeners;
    struct rpcrt__listener *listener;
    struct rpcrt__error error;

    if (rpcrt__fork_check() != RPCRT_OK) {
        return RPCRT_FAILED_PRECONDITION;
    }
    rpcrt_queue_send_held(); /* a name lookup may block */
    listener = rpcrt__calloc(1, sizeof *listener);
    if (listener == NULL || address == NULL) {
        enum rpcrt_code code =
            address == NULL ? RPCRT_INVALID_ARGUMENT : RPCRT_RESOURCE_EXHAUSTED;

        rpcrt__free(listener);
        return rpcrt__fail(code, "listen: %s",
                           address == NULL ? "no address" : "no memory");
    }
    if (listen_on(server, listener, address, tls, access, &error) != RPCRT_OK) {
        rpcrt__listener_free(listener);
        return rpcrt__last_error_set(&error);
    }
    while (*last != NULL) {
        last = &(*last)->next;
    }
    pthread_mutex_lock(
        &server->reloading); /* a handshake may be walking the list */
    *last = listener;
    pthread_mutex_unlock(&server->reloading);
    if (listener->tls.crl_file != NULL) {
        rpcrt__server_watch_crls(server, true);
    }
    if (listener == server->listeners) {
        rpcrt__byte_limits_log(server);
    }
    rpcrt__clients_max_prepare(server, listener);
    return RPCRT_OK;
}

enum rpcrt_code
rpcrt_server_listen(struct rpcrt_server *server, const char *address,
                    const struct rpcrt_tls *tls)
{
    return add_listener(server, address, tls, NULL);
}

enum rpcrt_code
rpcrt_server_listen_ipc(struct rpcrt_server *server, const char *address,
                        unsigned mode, const char *owner, const char *group)
{
    struct rpcrt__socket_access access;
    struct rpcrt__error error;

    if (address == NULL || rpcrt__socket_file_path(address) == NULL) {
        return rpcrt__fail(
            RPCRT_INVALID_ARGUMENT,
            "listen %s: only ipc:// and unix: have a socket file",
            address == NULL ? "" : address);
    }
    if (rpcrt__socket_access_find(mode, owner, group, &error, &access) !=
        RPCRT_OK) {
        return rpcrt__last_error_set(&error);
    }
    return add_listener(server, address, NULL, &access);
}

enum rpcrt_code
rpcrt_server_adopt(struct rpcrt_server *server, const char *address, int fd)
{
    const struct rpcrt__listener *listener = server->listeners;
    char scratch[RPCRT__ERRNO_SIZE];
    const char *why;
    int own;

    if (rpcrt__fork_check() != RPCRT_OK) {
        return RPCRT_FAILED_PRECONDITION;
    }
    while (listener != NULL &&
           (address == NULL || strcmp(listener->address, address) != 0)) {
        listener = listener->next;
    }
    if (listener == NULL || rpcrt__adopt_name(address) == NULL) {
        return rpcrt__fail(RPCRT_INVALID_ARGUMENT,
                           "adopt: listen on an address like adopt://NAME "
                           "first, and pass that");
    }
    if (atomic_load(&server->draining)) {
        return rpcrt__fail(RPCRT_FAILED_PRECONDITION, "adopt at %s: %s",
                           address, RPCRT__SAYS_SHUTTING_DOWN);
    }
    why = rpcrt__descriptor_check_connected(fd);
    if (why != NULL) {
        return rpcrt__fail(RPCRT_INVALID_ARGUMENT,
                           "adopt at %s: descriptor %d %s", address, fd, why);
    }
    if (server->options.adopted_may_wait) {
        rpcrt__descriptor_keep_alive(fd, server->options.keepalive_ms,
                                     server->options.keepalive_timeout_ms);
    }
    own = fcntl(fd, F_DUPFD_CLOEXEC, 0);
    if (own >= 0 && fcntl(own, F_SETFL, O_NONBLOCK) == 0 &&
        listener->port->transport->adopt(listener->port->link, listener->handle,
                                         own)) {
        return RPCRT_OK;
    }
    why = rpcrt__errno_text(errno, scratch);
    if (own >= 0) {
        (void)close(own);
    }
    return rpcrt__fail(RPCRT_RESOURCE_EXHAUSTED, "adopt at %s: %s", address,
                       why);
}

const char *
rpcrt_server_address(const struct rpcrt_server *server, size_t i)
{
    const struct rpcrt__listener *listener = server->listeners;

    while (listener != NULL && i-- > 0) {
        listener = listener->next;
    }
    return listener == NULL ? NULL : listener->address;
}
