/*
 * Replaces own/ when the distribution's nng is used (NNG=system). That nng's
 * transports can't adopt sockets, don't report failed connections, and can't
 * lend a connection to a polling caller. TLS is still ours, registered as an
 * nng TLS engine.
 *
 * Such a build has these limits:
 *
 *   - TLS handshakes have no queue and no time limit.
 *   - Once a connection has ended in the middle of a message, it and later ones
 *     can keep their memory and descriptors until the process ends. A server
 *     then notices that a client has left only when its keepalive fails, after
 *     about 30 s by default.
 *   - A callback that blocks, or frees a native channel or server, can hold up
 *     the clean-up of all native connections. A free then takes a second, and
 *     leaves the rest to a background thread. It still hangs if that thread
 *     can't start, or if it must cancel a dial while all of nng's threads are
 *     in callbacks that wait for it.
 *   - nng 1.5 can stop accepting connections after a client has left during its
 *     handshake.
 *   - A native server can't listen on fd:// or adopt://, or on both 0.0.0.0 and
 *     [::] with one port.
 *   - A tls+tcp:// listener uses renewed certificates only after
 *     rpcrt_server_reload_tls().
 *   - A channel can't use prepare_socket, connect_socket or proxy at a native
 *     address, and a child that is forked after a native call can't call.
 *   - With nng 1.5, a channel's connection stalls for 30 s and fails its calls
 *     when nng's request id wraps around. That happens once in about two
 *     billion messages: every two days at 10,000 a second.
 *   - A failed allocation inside nng can crash the program.
 *   - rpcrt_server_listen_ipc() needs unshare() to protect a socket file from
 *     its first moment. If a sandbox denies that, set a strict umask. A
 *     folder's default ACL overrides both.
 */
#define _GNU_SOURCE /* for unshare() */
#include "native/nng/link_nng.h"

#include "core/alloc.h"
#include "core/thread.h"

#include <errno.h>
#include <nng/supplemental/tls/tls.h>
#include <sched.h>
#include <semaphore.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

/* This header needs nng's tls.h to be included first. */
#include <nng/supplemental/tls/engine.h>

/* -- the engine's connections ---------------------------------------------- */

/* A TLS connection. nng allocates it zeroed, and large enough for either of our
 * TLS engines. */
struct nng_tls_engine_conn {
    const struct rpcrt__tls_calls *calls; /* NULL before conn_init() */
    uint64_t ours[];
};

#define OURS(conn) ((struct rpcrt__tls_conn *)(void *)(conn)->ours)

struct nng_tls_engine_config {
    struct rpcrt__tls_end *end; /* NULL in nng's default configuration, which is
                                   never used */
};

/* Arguments for our engine's callbacks. nng's interface can't pass them, so
 * they are set around the call into nng. */
static _Thread_local struct rpcrt__tls_end *pending_end;
static _Thread_local struct rpcrt__peer_info *info_wanted;

/* Start a TLS connection. The `stream` that nng passes begins with an
 * nng_stream, from which we get the peer's address. */
static int
conn_init(nng_tls_engine_conn *conn, void *stream,
          nng_tls_engine_config *config)
{
    struct rpcrt__tls_wire wire = {nng_tls_engine_send, nng_tls_engine_recv,
                                   stream};
    char peer[RPCRT__PEER_ADDRESS_SIZE] = "";
    nng_sockaddr address;

    if (config->end == NULL) {
        return NNG_ENOTSUP;
    }
    if (nng_stream_get_addr(stream, NNG_OPT_REMADDR, &address) == 0) {
        (void)rpcrt__nng_address(&address, peer);
    }
    conn->calls = rpcrt__tls_calls_of(config->end);
    return conn->calls->init(OURS(conn), config->end, &wire, peer);
}

static void
conn_fini(nng_tls_engine_conn *conn)
{
    if (conn->calls != NULL) {
        conn->calls->fini(OURS(conn));
    }
}

static void
conn_close(nng_tls_engine_conn *conn)
{
    if (conn->calls != NULL) {
        conn->calls->close(OURS(conn));
    }
}

static int
conn_handshake(nng_tls_engine_conn *conn)
{
    return conn->calls->handshake(OURS(conn));
}

static int
conn_recv(nng_tls_engine_conn *conn, uint8_t *bytes, size_t *size)
{
    return conn->calls->recv(OURS(conn), bytes, size);
}

static int
conn_send(nng_tls_engine_conn *conn, const uint8_t *bytes, size_t *size)
{
    return conn->calls->send(OURS(conn), bytes, size);
}

static bool
conn_verified(nng_tls_engine_conn *conn)
{
    if (info_wanted == NULL) {
        return false;
    }
    conn->calls->peer(OURS(conn), info_wanted);
    return info_wanted->certificate != NULL;
}

void
rpcrt__nng_peer_certificate(nng_pipe pipe, struct rpcrt__peer_info *info)
{
    bool verified;

    info_wanted = info;
    (void)nng_pipe_get_bool(pipe, NNG_OPT_TLS_VERIFIED, &verified);
    info_wanted = NULL;
}

/* -- the engine's configurations ------------------------------------------- */

static int
config_init(nng_tls_engine_config *config, nng_tls_mode mode)
{
    (void)mode;
    config->end = pending_end;
    if (config->end != NULL) {
        rpcrt__tls_calls_of(config->end)->hold(config->end);
    }
    return 0;
}

static void
config_fini(nng_tls_engine_config *config)
{
    if (config->end != NULL) {
        rpcrt__tls_calls_of(config->end)->release(config->end);
    }
}

/* Accept and ignore a server name. nng sets this and the authentication mode on
 * each endpoint's default configuration. */
static int
config_server(nng_tls_engine_config *config, const char *name)
{
    (void)config;
    (void)name;
    return 0;
}

static int
config_auth(nng_tls_engine_config *config, nng_tls_auth_mode mode)
{
    (void)config;
    (void)mode;
    return 0;
}

static int
engine_register(void)
{
    static nng_tls_engine_config_ops config_ops = {
        .size = sizeof(struct nng_tls_engine_config),
        .init = config_init,
        .fini = config_fini,
        .server = config_server,
        .auth = config_auth,
    };
    static nng_tls_engine_conn_ops conn_ops = {
        .init = conn_init,
        .fini = conn_fini,
        .close = conn_close,
        .handshake = conn_handshake,
        .recv = conn_recv,
        .send = conn_send,
        .verified = conn_verified,
    };
    static const nng_tls_engine engine = {
        .version = NNG_TLS_ENGINE_VERSION,
        .config_ops = &config_ops,
        .conn_ops = &conn_ops,
        .name = "rpcrt",
        .description = "mbedTLS or OpenSSL",
    };
    size_t own = rpcrt__tls_mbedtls.conn_size;
    size_t external = rpcrt__tls_external.conn_size;

    conn_ops.size =
        sizeof(struct nng_tls_engine_conn) + (own > external ? own : external);
    return nng_tls_engine_register(&engine);
}

/* Create an nng TLS configuration for `end`, which the caller frees. Returns 0
 * or an nng error. */
static int
config_new(struct rpcrt__tls_end *end, nng_tls_mode mode,
           nng_tls_config **ret_config)
{
    int rv;

    pending_end = end;
    rv = nng_tls_config_alloc(ret_config, mode);
    pending_end = NULL;
    return rv;
}

/* -- sockets --------------------------------------------------------------- */

int
rpcrt__nng_socket_new(int (*open_socket)(nng_socket *), nng_socket *ret_socket)
{
    return open_socket(ret_socket);
}

/* Allocating an aio starts nng's threads. Signals are blocked meanwhile, so
 * that those threads never receive any. */
int
rpcrt__nng_init(void)
{
    sigset_t before;
    nng_aio *aio;
    int rv;

    rpcrt__fork_forbid(NULL); /* this nng aborts in a child */
    rpcrt__signals_block(&before);
    rv = nng_aio_alloc(&aio, NULL, NULL);
    rpcrt__signals_restore(&before);
    if (rv == 0) {
        nng_aio_free(aio);
    }
    if (rv == 0 && rpcrt__tls_missing == NULL) {
        /* Registering fails if nng was built without TLS. TLS addresses then
         * fail when they are used. */
        (void)engine_register();
    }
    return rv;
}

bool
rpcrt__nng_is_lost(void)
{
    return false; /* this nng doesn't show its descriptors */
}

bool
rpcrt__nng_stop(void)
{
    return false;
}

/* nng can't adopt setup->fd, so we close it, and nng connects to the same
 * address again. */
int
rpcrt__nng_dialer_setup(nng_dialer dialer, const struct rpcrt__nng_setup *setup)
{
    nng_tls_config *config;
    int rv = 0;

    if (setup->tls != NULL &&
        (rv = config_new(setup->tls, NNG_TLS_MODE_CLIENT, &config)) == 0) {
        rv = nng_dialer_set_ptr(dialer, NNG_OPT_TLS_CONFIG, config);
        nng_tls_config_free(config);
    }
    if (rv == 0 && setup->fd >= 0) {
        (void)close(setup->fd);
    }
    return rv;
}

void
rpcrt__nng_listeners_enable(void)
{
}

int
rpcrt__nng_listener_setup(nng_listener listener,
                          const struct rpcrt__nng_setup *setup)
{
    nng_tls_config *config;
    int rv = setup->fd >= 0 || setup->adopts ? NNG_ENOTSUP : 0;

    if (rv == 0 && setup->tls != NULL &&
        (rv = config_new(setup->tls, NNG_TLS_MODE_SERVER, &config)) == 0) {
        rv = nng_listener_set_ptr(listener, NNG_OPT_TLS_CONFIG, config);
        nng_tls_config_free(config);
    }
    return rv;
}

struct starting {
    nng_listener listener;
    int rv;
};

static void *
start_with_own_umask(void *arg)
{
    struct starting *starting = arg;

    if (unshare(CLONE_FS) == 0) {
        (void)umask(S_IRWXG | S_IRWXO);
    }
    starting->rv = nng_listener_start(starting->listener, 0);
    return NULL;
}

/* nng calls chmod() after bind(), and a connect() can pass the permission check in
 * between. So bind on a thread with its own umask, and leave the program's alone. */
int
rpcrt__nng_listener_start_private(nng_listener listener)
{
    struct starting starting = {listener, NNG_ENOMEM};
    pthread_t thread;

    if (rpcrt__thread_start(&thread, start_with_own_umask, &starting,
                            RPCRT__THREAD_LASTING)) {
        (void)pthread_join(thread, NULL);
    }
    return starting.rv;
}

void
rpcrt__nng_listener_stop(nng_listener listener)
{
    (void)nng_listener_close(listener);
}

int
rpcrt__nng_listener_adopt(nng_listener listener, int fd)
{
    (void)listener, (void)fd;
    return NNG_ENOTSUP;
}

/* `reply` is ignored: a client starts receiving in the callback of `send`
 * (client_link.c). */
int
rpcrt__nng_send(nng_ctx ctx, nng_aio *send, nng_aio *reply)
{
    (void)reply;
    nng_ctx_send(ctx, send);
    return 0;
}

uint64_t
rpcrt__msg_n_read(struct rpcrt__msg *msg)
{
    (void)msg;
    return 0;
}

void
rpcrt__nng_lend(uint32_t poll_id, bool lent)
{
    (void)poll_id;
    (void)lent;
}

bool
rpcrt__nng_poll(uint32_t poll_id, int wake_fd)
{
    (void)poll_id;
    (void)wake_fd;
    return false;
}

/* -- destroying a link ----------------------------------------------------- */

/* How long to wait for a link to close. The distribution's nng can hang for
 * ever on a connection that ended in the middle of a message. So a separate
 * thread closes the link, and after this time is abandoned with the link's
 * resources. */
#define CLOSE_TIMEOUT_S 1

struct ending {
    void (*end)(void *link);
    void *link;
    sem_t done;
};

static void *
run(void *arg)
{
    struct ending *ending = arg;

    rpcrt__thread_name("rpcrt:close");
    ending->end(ending->link);
    (void)sem_post(&ending->done);
    return NULL;
}

void
rpcrt__link_destroy(void (*end)(void *link), void *link)
{
    struct ending *ending = rpcrt__calloc(1, sizeof *ending);
    struct timespec until;
    pthread_t thread;

    if (ending == NULL) {
        end(link);
        return;
    }
    ending->end = end;
    ending->link = link;
    (void)sem_init(&ending->done, 0, 0);
    if (rpcrt__thread_start(&thread, run, ending, RPCRT__THREAD_LASTING)) {
        (void)clock_gettime(CLOCK_REALTIME, &until);
        until.tv_sec += CLOSE_TIMEOUT_S;
        while (sem_timedwait(&ending->done, &until) != 0) {
            if (errno != EINTR) {
                (void)pthread_detach(thread);
                return;
            }
        }
        (void)pthread_join(thread, NULL);
    } else {
        end(link);
    }
    (void)sem_destroy(&ending->done);
    rpcrt__free(ending);
}

/* -- messages -------------------------------------------------------------- */

/* Allocate an ordinary message, because nng's transports send only its body. */
struct rpcrt__msg *
rpcrt__msg_new_gapped(size_t size, struct rpcrt__gaps **ret_gaps)
{
    *ret_gaps = NULL;
    return rpcrt__msg_new(size);
}

void
rpcrt__msg_fill_gaps(struct rpcrt__msg *msg)
{
    (void)msg;
}
