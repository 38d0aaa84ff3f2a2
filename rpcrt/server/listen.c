/*
 * A server's listeners: adds addresses, and loads and reloads their TLS files.
 */
#include "server/server.h"

#include "core/alloc.h"
#include "core/held.h"
#include "core/lock.h"
#include "core/random.h"
#include "core/thread.h"
#include "server/localhost.h"
#include "server/session.h"
#include "text/scheme.h"
#include "transport/sockets.h"
#include <string.h>
#include <time.h>

#define DAY_S 86400

/* -- certificates ---------------------------------------------------------- */

static bool
copy_text(const char *text, const char **ret_copy)
{
    *ret_copy = text == NULL ? NULL : rpcrt__strdup(text);
    return *ret_copy != NULL || text == NULL;
}

/* Load the listener's TLS identity, and keep copies of the file names for
 * reloads. */
static enum rpcrt_code
load_identity(struct rpcrt__listener *listener, const struct rpcrt_tls *tls,
              struct rpcrt__error *ret_error)
{
    if (tls->crl_file != NULL && tls->ca_file == NULL) {
        return rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                "TLS: a server's crl_file needs ca_file");
    }
    listener->tls.client_cert_optional = tls->client_cert_optional;
    if (!copy_text(tls->crl_file, &listener->tls.crl_file) ||
        !copy_text(tls->ca_file, &listener->tls.ca_file) ||
        !copy_text(tls->cert_file, &listener->tls.cert_file) ||
        !copy_text(tls->key_file, &listener->tls.key_file)) {
        return rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                "listen: no memory");
    }
    /* Wait here, or each handshake would hold up a thread. */
    if (rpcrt__random_wait("TLS", ret_error) != RPCRT_OK) {
        return ret_error->code;
    }
    return listener->port->transport->identity_new(&listener->tls, ret_error,
                                                   &listener->identity);
}

void
rpcrt__server_check_crl(struct rpcrt_server *server)
{
    struct rpcrt__crl_watch *crl = &server->crl;
    int64_t now_s = (int64_t)time(NULL);

    RPCRT__HOLDS(&server->lock);
    if (crl->file != NULL && now_s >= crl->warns_s) {
        crl->warns_s = now_s + DAY_S;
        rpcrt__server_log(server, RPCRT_LOG_WARNING,
                          "CRL file %s expired %lld hours ago: it still "
                          "applies, but may lack recent revocations",
                          crl->file, (long long)((now_s - crl->ends_s) / 3600));
    }
}

/* Find the revocation list that expires first, and warn if it has expired. Call
 * this after listeners have loaded their files. */
static void
watch_crls(struct rpcrt_server *server)
{
    struct rpcrt__crl_watch first = {.ends_s = INT64_MAX};

    for (const struct rpcrt__listener *listener = server->listeners;
         listener != NULL; listener = listener->next) {
        int64_t ends_s = listener->tls.crl_file == NULL
                             ? INT64_MAX
                             : listener->port->transport->identity_crl_ends_s(
                                   listener->identity);

        if (ends_s < first.ends_s) {
            first = (struct rpcrt__crl_watch){listener->tls.crl_file, ends_s,
                                              ends_s};
        }
    }
    pthread_mutex_lock(&server->lock);
    server->crl = first;
    rpcrt__server_check_crl(server);
    pthread_mutex_unlock(&server->lock);
}

/* Reread the TLS files of `listener` and of all later listeners. The new
 * identities are installed only if `use` is set and all of them have loaded;
 * otherwise they are freed. */
static enum rpcrt_code
read_from(struct rpcrt__listener *listener, bool use,
          struct rpcrt__error *ret_error)
{
    const struct rpcrt__server_transport *transport;
    void *fresh = NULL;
    enum rpcrt_code code;

    while (listener != NULL && listener->identity == NULL) {
        listener = listener->next;
    }
    if (listener == NULL) {
        return RPCRT_OK;
    }
    transport = listener->port->transport;
    code = transport->identity_reread != NULL
               ? transport->identity_reread(listener->identity, &listener->tls,
                                            ret_error, &fresh)
               : transport->identity_new(&listener->tls, ret_error, &fresh);
    if (code != RPCRT_OK) {
        return code;
    }
    code = read_from(listener->next, use, ret_error);
    if (code == RPCRT_OK && use) {
        transport->identity_renew(listener->identity, fresh);
    } else {
        transport->identity_free(fresh);
    }
    return code;
}

static enum rpcrt_code
reread_tls(struct rpcrt_server *server, bool use)
{
    struct rpcrt__error error;

    if (rpcrt__fork_check() != RPCRT_OK) {
        return RPCRT_FAILED_PRECONDITION;
    }
    if (read_from(server->listeners, use, &error) != RPCRT_OK) {
        return rpcrt__last_error_set(&error);
    }
    if (use) {
        watch_crls(server);
        rpcrt__sessions_check_revoked(server);
    }
    return RPCRT_OK;
}

enum rpcrt_code
rpcrt_server_reload_tls(struct rpcrt_server *server)
{
    return reread_tls(server, true);
}

enum rpcrt_code
rpcrt_server_check_tls(struct rpcrt_server *server)
{
    return reread_tls(server, false);
}

/* -- listening ------------------------------------------------------------- */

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
        code = load_identity(listener, tls, ret_error);
    }
    if (code == RPCRT_OK) {
        code = rpcrt__server_start(server, port, address, ret_error);
    }
    if (code == RPCRT_OK && tls != NULL) {
        code = rpcrt__handshakes_start(&server->handshakes, address, ret_error);
    }
    if (code == RPCRT_OK) {
        struct rpcrt__listen_options options = {.address = address,
                                                .identity = listener->identity,
                                                .access = access};

        server->listening = true;
        code = rpcrt__listener_open(listener, &options, ret_error);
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
    rpcrt__free((void *)(uintptr_t)listener->tls.ca_file);
    rpcrt__free((void *)(uintptr_t)listener->tls.cert_file);
    rpcrt__free((void *)(uintptr_t)listener->tls.key_file);
    rpcrt__free((void *)(uintptr_t)listener->tls.crl_file);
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
    *last = listener;
    if (listener->tls.crl_file != NULL) {
        watch_crls(server);
    }
    if (listener == server->listeners) {
        rpcrt__byte_limits_log(server);
    }
    rpcrt__clients_max_prepare(server, listener);
    return RPCRT_OK;
}

enum rpcrt_code
rpcrt__server_listen(struct rpcrt_server *server, const char *address,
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

const char *
rpcrt_server_address(const struct rpcrt_server *server, size_t i)
{
    const struct rpcrt__listener *listener = server->listeners;

    while (listener != NULL && i-- > 0) {
        listener = listener->next;
    }
    return listener == NULL ? NULL : listener->address;
}
