/*
 * A server link's listeners, and the connections that they accept.
 *
 * We avoid closing a running nng listener on its own, because that would end
 * its connections, which may still await replies. It is closed with the socket,
 * unless its setup fails or stock.c stops it.
 */
#include "native/nng/server_link.h"

#include "core/alloc.h"
#include "text/scheme.h"
#include "net/descriptor.h"
#include "native/nng/link.h"
#include "net/sockets.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* -- connections ----------------------------------------------------------- */

/* Copy the address of the listener that accepted a pipe. Returns the listener's
 * TLS identity, or NULL without TLS. */
static struct rpcrt__tls_identity *
find_listener(struct rpcrt__server_link *link, nng_pipe pipe,
              char ret_address[RPCRT_ADDRESS_SIZE])
{
    struct rpcrt__tls_identity *identity = NULL;
    int id = nng_listener_id(nng_pipe_listener(pipe));
    struct rpcrt__server_listener *listener;
    ret_address[0] = '\0';
    pthread_mutex_lock(&link->lock);
    for (listener = link->listeners; listener != NULL;
         listener = listener->next) {
        if (nng_listener_id(listener->listener) == id) {
            memcpy(ret_address, listener->address, RPCRT_ADDRESS_SIZE);
            identity = listener->identity;
            break;
        }
    }
    pthread_mutex_unlock(&link->lock);
    return identity;
}

/* Get the credentials of the process at the other end of a Unix socket. Returns
 * false for other sockets. */
static bool
peer_process(nng_pipe pipe, struct rpcrt_peer_process *ret_process)
{
    uint64_t uid;
    uint64_t gid;
    uint64_t pid;
    if (nng_pipe_get_uint64(pipe, NNG_OPT_IPC_PEER_UID, &uid) != 0 ||
        nng_pipe_get_uint64(pipe, NNG_OPT_IPC_PEER_GID, &gid) != 0 ||
        nng_pipe_get_uint64(pipe, NNG_OPT_IPC_PEER_PID, &pid) != 0) {
        return false;
    }
    *ret_process = (struct rpcrt_peer_process){
        .uid = (uid_t)uid, .gid = (gid_t)gid, .pid = (pid_t)pid};
    return ret_process->uid != (uid_t)-1; /* as an adopted TCP socket has */
}

static void
peer_added(struct rpcrt__server_link *link, nng_pipe pipe)
{
    uint32_t peer = pipe.id;
    char listener[RPCRT_ADDRESS_SIZE];
    char address[RPCRT_ADDRESS_SIZE];
    struct rpcrt_peer_process process;
    struct rpcrt__peer_info info = {.address = address, .name = NULL};
    uint64_t is_unix;
    bool known;
    if (rpcrt__in_use_closed(&link->in_use)) {
        (void)nng_pipe_close(pipe);
        return;
    }
    info.identity = find_listener(link, pipe, listener);
    rpcrt__address_of_peer(pipe, listener, address);
    if (info.identity != NULL) {
        rpcrt__nng_peer_certificate(pipe, &info);
    }
    if (peer_process(pipe, &process)) {
        info.process = &process;
    }
    info.is_adopted_unix =
        rpcrt__adopt_name(listener) != NULL &&
        nng_pipe_get_uint64(pipe, RPCRT__NNG_IS_UNIX, &is_unix) == 0 &&
        is_unix != 0;
    pthread_mutex_lock(&link->lock);
    known = rpcrt__peers_add(&link->peers, peer);
    pthread_mutex_unlock(&link->lock);
    if (!known) {
        (void)nng_pipe_close(pipe);
    } else if (!link->events.on_peer(link->arg, peer, &info)) {
        pthread_mutex_lock(&link->lock);
        (void)rpcrt__peers_remove(&link->peers, peer);
        pthread_mutex_unlock(&link->lock);
        (void)nng_pipe_close(pipe);
    }
}

static void
peer_removed(struct rpcrt__server_link *link, nng_pipe pipe)
{
    uint32_t peer = pipe.id;
    bool known;
    pthread_mutex_lock(&link->lock);
    known = rpcrt__peers_remove(&link->peers, peer);
    pthread_mutex_unlock(&link->lock);
    if (known && !rpcrt__in_use_closed(&link->in_use)) {
        link->events.on_peer_gone(link->arg, peer);
    }
}

void
rpcrt__server_link_pipe_event(nng_pipe pipe, nng_pipe_ev event, void *arg)
{
    if (event == NNG_PIPE_EV_ADD_PRE) {
        peer_added(arg, pipe);
    } else {
        peer_removed(arg, pipe);
    }
}

/* Copy a listener's address, which includes its actual port once it is
 * bound. */
static void
address_copy(struct rpcrt__server_listener *listener,
             char ret_address[RPCRT_ADDRESS_SIZE])
{
    pthread_mutex_lock(&listener->link->lock);
    memcpy(ret_address, listener->address, RPCRT_ADDRESS_SIZE);
    pthread_mutex_unlock(&listener->link->lock);
}

static void
handshake_failed(void *arg, const char *peer, enum rpcrt__error_cause cause,
                 const char *reason)
{
    struct rpcrt__server_listener *listener = arg;
    struct rpcrt__server_link *link = listener->link;
    char address[RPCRT_ADDRESS_SIZE];
    char line[RPCRT_TEXT_SIZE];
    if (rpcrt__in_use_closed(&link->in_use)) {
        return;
    }
    address_copy(listener, address);
    (void)snprintf(line, sizeof(line), "%s: TLS handshake with %s failed: %s",
                   address, peer != NULL ? peer : "a client", reason);
    link->events.on_warning(link->arg, line, cause);
}

/* Log a failed accept only if the cause is a protocol error, or a lack of
 * descriptors or memory. Peers that just disconnect, such as health checks,
 * aren't logged, and TLS failures are reported separately. */
static void
accept_failed(void *arg, int rv)
{
    struct rpcrt__server_listener *listener = arg;
    struct rpcrt__server_link *link = listener->link;
    char address[RPCRT_ADDRESS_SIZE];
    struct rpcrt__error error;
    bool bad_greeting = rv == NNG_EPROTO || rv == RPCRT__NNG_EPROXY;

    if ((!bad_greeting && rv != NNG_ENOFILES && rv != NNG_ENOMEM) ||
        rpcrt__in_use_closed(&link->in_use)) {
        return;
    }
    if (rv == NNG_ENOFILES && link->events.on_out_of_fds != NULL &&
        link->events.on_out_of_fds(link->arg)) {
        return; /* a descriptor is being freed, and the listener will retry */
    }
    address_copy(listener, address);
    (void)rpcrt__nng_error(&error, rv, "accept", address);
    link->events.on_warning(link->arg, error.text,
                            bad_greeting ? RPCRT__CAUSE_HANDSHAKE
                                         : RPCRT__CAUSE_OTHER);
}

/* -- listeners ------------------------------------------------------------- */

/* Write the address that clients can dial: the given address, with the port
 * that was actually bound. */
static void
bound_address(const struct rpcrt__server_listener *listener,
              const struct rpcrt__address *address,
              char ret_address[RPCRT_ADDRESS_SIZE])
{
    const char *scheme =
        address->scheme == RPCRT__TLS_TCP ? "tls+tcp://" : "tcp://";
    int port;
    if (address->host[0] == '\0' ||
        nng_listener_get_int(listener->listener, NNG_OPT_TCP_BOUND_PORT,
                             &port) != 0) {
        memcpy(ret_address, listener->address, RPCRT_ADDRESS_SIZE);
        return;
    }
    (void)snprintf(ret_address, RPCRT_ADDRESS_SIZE, "%s%s%.220s%s:%d", scheme,
                   address->host_v6 ? "[" : "", address->host,
                   address->host_v6 ? "]" : "", port);
}

/* Set the options of a listener before it starts. */
static int
listener_set(struct rpcrt__server_listener *listener, nng_listener made)
{
    const struct rpcrt__nng_setup setup = {
        .fd = listener->fd,
        .tls = listener->tls,
        .handshakes = listener->link->options.handshakes,
        .on_error = accept_failed,
        .arg = listener,
        .v6_only = listener->options->v6_only,
        .adopts = rpcrt__adopt_name(listener->address) != NULL,
        .adopts_local = rpcrt__adopts_local(listener->address),
        .patience = listener->options->patience};
    const struct rpcrt__socket_access *access = listener->options->access;
    int rv = rpcrt__nng_listener_setup(made, &setup);

    if (rv == 0) {
        listener->fd = -1; /* the nng listener now owns the socket */
    }
    if (rv == 0 && access != NULL) {
        rv = nng_listener_set_int(made, NNG_OPT_IPC_PERMISSIONS,
                                  (int)rpcrt__socket_access_first_mode(access));
    }
    return rv;
}

/* Return a listener's URL for nng. Adopted sockets have TCP's framing, as a channel's
 * supplied ones do. */
static const char *
url_of(const struct rpcrt__server_listener *listener)
{
    return rpcrt__adopt_name(listener->address) != NULL ? "tcp://0.0.0.0:1"
                                                        : listener->address;
}

/* Create and start the nng listener. `listener` must be in the link's list
 * already. Returns 0 or an nng error. */
static int
listener_start(struct rpcrt__server_link *link,
               struct rpcrt__server_listener *listener)
{
    nng_listener made;
    int rv;

    rpcrt__nng_listeners_enable();
    rv = nng_listener_create(&made, link->socket, url_of(listener));
    if (rv != 0) {
        return rv;
    }
    pthread_mutex_lock(&link->lock);
    listener->listener = made;
    pthread_mutex_unlock(&link->lock);
    rv = listener_set(listener, made);
    if (rv == 0) {
        rv = listener->options->access != NULL
                 ? rpcrt__nng_listener_start_private(made)
                 : nng_listener_start(made, 0);
    }
    if (rv == 0 && listener->options->access != NULL) {
        rv = rpcrt__socket_access_apply(listener->options->access,
                                        listener->address + strlen("ipc://"));
        rv = rv == 0 ? 0 : (int)NNG_ESYSERR + rv;
    }
    if (rv != 0) {
        (void)nng_listener_close(made);
    }
    return rv;
}

static enum rpcrt_code
listener_new(struct rpcrt__server_link *link, const char *address,
             struct rpcrt__tls_identity *tls, struct rpcrt__error *ret_error,
             struct rpcrt__server_listener **ret_listener)
{
    struct rpcrt__server_listener *listener;
    listener = rpcrt__calloc(1, sizeof(*listener));
    if (listener == NULL) {
        return rpcrt__nng_error(ret_error, NNG_ENOMEM, "listen", address);
    }
    listener->link = link;
    listener->identity = tls;
    (void)snprintf(listener->address, sizeof(listener->address), "%s", address);
    if (tls != NULL) {
        struct rpcrt__tls_end_options end = {
            .identity = tls,
            .server = true,
            .report = handshake_failed,
            .arg = listener,
        };
        enum rpcrt_code code =
            rpcrt__tls_end_new(&end, ret_error, &listener->tls);
        if (code != RPCRT_OK) {
            rpcrt__free(listener);
            return code;
        }
    }
    *ret_listener = listener;
    return RPCRT_OK;
}

/* Duplicate the listening socket of an fd:// address, and find the address that
 * it is bound to. Fails unless it is a TCP socket or, without TLS, a named Unix
 * socket. */
static enum rpcrt_code
take_descriptor(const struct rpcrt__address *parsed, const char *address,
                struct rpcrt__error *ret_error, int *ret_fd,
                char ret_address[RPCRT_ADDRESS_SIZE])
{
    bool tls = parsed->scheme == RPCRT__TLS_FD;
    struct sockaddr_storage bound;
    struct rpcrt__address ignored;
    struct rpcrt__error fault;
    int fd;
    enum rpcrt_code code =
        rpcrt__descriptor_copy(address, parsed->fd, ret_error, &fd, &bound);
    if (code != RPCRT_OK) {
        return code;
    }
    if (!rpcrt__descriptor_tcp(&bound, tls ? "tls+tcp://" : "tcp://",
                               ret_address) &&
        (tls || !rpcrt__descriptor_unix(&bound, false, ret_address) ||
         rpcrt__address_parse(ret_address, true, &fault, &ignored) !=
             RPCRT_OK)) {
        (void)close(fd);
        return rpcrt__error_set(
            ret_error, RPCRT_UNAVAILABLE, "listen %s: %s", address,
            tls ? "is not a TCP socket"
                : "is neither of TCP nor a Unix socket with a name");
    }
    *ret_fd = fd;
    return RPCRT_OK;
}

/* Add a listener to the link's list and start it. It stays in the list even if
 * that fails. */
static enum rpcrt_code
listener_add(struct rpcrt__server_link *link,
             struct rpcrt__server_listener *listener,
             const struct rpcrt__address *parsed, const char *address,
             struct rpcrt__error *ret_error,
             struct rpcrt__listening *ret_listening)
{
    nng_sockaddr bound;
    int rv;
    /* Add the listener to the list first, because a connection can arrive
     * before nng_listener_start() returns. */
    pthread_mutex_lock(&link->lock);
    listener->next = link->listeners;
    link->listeners = listener;
    pthread_mutex_unlock(&link->lock);
    rv = listener_start(link, listener);
    if (rv != 0) {
        return rpcrt__nng_error(ret_error, rv, "listen", address);
    }
    bound_address(listener, parsed, ret_listening->address);
    ret_listening->handle = listener;
    ret_listening->ipv6 = nng_listener_get_addr(listener->listener,
                                                NNG_OPT_LOCADDR, &bound) == 0 &&
                          bound.s_family == NNG_AF_INET6;
    pthread_mutex_lock(&link->lock);
    memcpy(listener->address, ret_listening->address, RPCRT_ADDRESS_SIZE);
    pthread_mutex_unlock(&link->lock);
    return RPCRT_OK;
}

static enum rpcrt_code
listen_on(struct rpcrt__server_link *link, const char *address,
          const struct rpcrt__listen_options *options,
          struct rpcrt__error *ret_error,
          struct rpcrt__listening *ret_listening)
{
    struct rpcrt__tls_identity *tls = options->identity;
    struct rpcrt__address parsed;
    struct rpcrt__server_listener *listener = NULL;
    char found[RPCRT_ADDRESS_SIZE];
    const char *wanted = address;
    int fd = -1;
    enum rpcrt_code code;
    code = rpcrt__address_check(address, tls != NULL, true, ret_error);
    if (code != RPCRT_OK) {
        return code;
    }
    (void)rpcrt__address_parse(address, true, ret_error, &parsed);
    if (parsed.scheme == RPCRT__IPC) {
        code = rpcrt__socket_path_check(parsed.rest, address, ret_error);
    } else if (parsed.fd >= 0) {
        code = take_descriptor(&parsed, address, ret_error, &fd, found);
        wanted = found;
    }
    if (code != RPCRT_OK) {
        return code;
    }
    if (!rpcrt__in_use_enter(&link->in_use)) {
        code = rpcrt__nng_error(ret_error, NNG_ECLOSED, "listen", address);
    } else {
        code = listener_new(link, wanted, tls, ret_error, &listener);
        if (code == RPCRT_OK && listener != NULL) {
            listener->fd = fd;
            listener->is_inherited = fd >= 0;
            listener->options = options;
            code = listener_add(link, listener, &parsed, address, ret_error,
                                ret_listening);
            fd = listener->fd;
            listener->options = NULL;
        }
        rpcrt__in_use_leave(&link->in_use);
    }
    if (fd >= 0) {
        (void)close(fd);
    }
    return code;
}

enum rpcrt_code
rpcrt__server_link_listen(void *arg,
                          const struct rpcrt__listen_options *options,
                          struct rpcrt__error *ret_error,
                          struct rpcrt__listening *ret_listening)
{
    char address[RPCRT_ADDRESS_SIZE];

    if (options->host == NULL) {
        return listen_on(arg, options->address, options, ret_error,
                         ret_listening);
    }
    (void)snprintf(address, sizeof(address),
                   strchr(options->host, ':') != NULL ? "%s://[%s]:%u"
                                                      : "%s://%s:%u",
                   options->identity != NULL ? "tls+tcp" : "tcp", options->host,
                   options->port);
    return listen_on(arg, address, options, ret_error, ret_listening);
}

void
rpcrt__server_link_unlisten(void *arg, void *handle)
{
    struct rpcrt__server_link *link = arg;
    const struct rpcrt__server_listener *listener = handle;

    if (rpcrt__in_use_enter(&link->in_use)) {
        rpcrt__nng_listener_stop(listener->listener);
        rpcrt__in_use_leave(&link->in_use);
    }
}

void
rpcrt__server_link_stop_accepting(void *arg)
{
    struct rpcrt__server_link *link = arg;
    struct rpcrt__server_listener *listener;

    pthread_mutex_lock(&link->lock);
    listener = link->listeners;
    pthread_mutex_unlock(&link->lock);
    for (; listener != NULL; listener = listener->next) {
        if (listener->is_inherited) {
            rpcrt__server_link_unlisten(link, listener);
        }
    }
}

bool
rpcrt__server_link_adopt(void *arg, void *handle, int fd)
{
    struct rpcrt__server_link *link = arg;
    const struct rpcrt__server_listener *listener = handle;
    int rv = NNG_ECLOSED;

    if (rpcrt__in_use_enter(&link->in_use)) {
        rv = rpcrt__nng_listener_adopt(listener->listener, fd);
        rpcrt__in_use_leave(&link->in_use);
    }
    errno = ESHUTDOWN;
    return rv == 0;
}

void
rpcrt__server_link_listeners_free(struct rpcrt__server_link *link)
{
    while (link->listeners != NULL) {
        struct rpcrt__server_listener *listener = link->listeners;
        link->listeners = listener->next;
        rpcrt__tls_end_free(listener->tls);
        rpcrt__free(listener);
    }
}
