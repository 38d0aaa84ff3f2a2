/*
 * A listener never returns a failed accept to nng, which would pause for 100
 * ms: one bad peer in each such period would keep all others out.
 *
 * Locks are taken in the order: names, endpoint, pipe, poller. "[locked]" means
 * that the caller holds endpoint->lock.
 */
#define _GNU_SOURCE /* for accept4() */
#include "native/nng/own/endpoint.h"

#include "core/clock.h"
#include "core/lock.h"
#include "tls/handshakes.h"
#include "native/nng/own/pipe.h"
#include "native/nng/own/socket.h"
#include "net/proxy.h"

#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

/* The time limit for the TLS handshake and the greetings. Only the channel's
 * timeout applies to a TLS dialer, which may have to wait in the server's
 * queue, and to a plain TCP dialer, which doesn't wait for the greeting. */
#define HANDSHAKE_MS 10000u
#define HANDSHAKE_NS (HANDSHAKE_MS * RPCRT__MS)
/* The most connections accepted for one epoll event. */
#define ACCEPT_BATCH 64u
/* How long a listener pauses when the process is out of descriptors or memory.
 * It pauses only for SHORT_PAUSE_NS if shed() expects unfinished handshakes to
 * free descriptors. shed() closes some once the listener has SHED_THRESHOLD of
 * them. */
#define PAUSE_NS (100 * RPCRT__MS)
#define SHORT_PAUSE_NS (10 * RPCRT__MS)
#define SHED_THRESHOLD 16u

#define SETUP "rpcrt:setup"
#define STOP "rpcrt:stop"
#define ADOPT "rpcrt:adopt"

struct endpoint {
    struct rpcrt__source source; /* its `fd` is a listener's socket, or -1 */
    const nng_url *url;
    bool listens;
    bool in_process;
    struct rpcrt__list named; /* in `names` */
    struct rpcrt__handshaker handshaker;
    /* rpcrt__handshakes_add() in a listener, and NULL in a dialer. */
    void (*handshakes_add)(struct rpcrt__handshakes *queue,
                           struct rpcrt__handshaker *handshaker, int fd);

    pthread_mutex_t lock; /* guards the fields below, except during setup and
                             teardown */
    struct rpcrt__framer_options options;
    struct rpcrt__nng_setup setup; /* the endpoint owns setup.fd until it is
                                      used */
    mode_t mode;                   /* permissions for a Unix socket's file */
    struct rpcrt__socket_path file;
    bool borrowed; /* the socket was passed in, so don't shut it down */
    bool closed;
    uint64_t pause_ns; /* when a paused listener resumes; 0: not paused */
    struct rpcrt__list greeting; /* pipes that are exchanging greetings, oldest
                                    first */
    unsigned n_waiting;          /* those of them that have no time limit */
    struct rpcrt__list greeted;
    nni_aio *aio; /* nng's pending accept or connect, or NULL */
};

#define ENDPOINT_OF(source) RPCRT__ELEMENT(source, struct endpoint, source)

/* The listeners of inproc://. */
static struct {
    pthread_mutex_t lock;
    struct rpcrt__list list;
} names = {PTHREAD_MUTEX_INITIALIZER, {&names.list, &names.list}};

static nni_reap_list failed_pipes = {
    .rl_offset = offsetof(struct rpcrt__pipe, reap),
    .rl_func = rpcrt__pipe_free,
};

/* -- from a socket to a pipe ----------------------------------------------- */

/* [locked] */
static void
finish(struct endpoint *endpoint, struct rpcrt__pipe *pipe, int rv)
{
    nni_aio *aio = endpoint->aio;

    RPCRT__HOLDS(&endpoint->lock);
    if (aio != NULL) {
        endpoint->aio = NULL;
        nni_aio_set_output(aio, 0, pipe);
        nni_aio_finish(aio, rv, 0);
    }
}

/* Pass a greeted pipe to nng, if there is one and nng is waiting for one.
 * [locked] */
static void
offer(struct endpoint *endpoint)
{
    RPCRT__HOLDS(&endpoint->lock);
    if (endpoint->aio != NULL && !rpcrt__list_empty(&endpoint->greeted)) {
        finish(endpoint,
               RPCRT__TAKE(struct rpcrt__pipe, node, &endpoint->greeted), 0);
    }
}

/* Report a connection that couldn't be set up: a dialer fails its aio, and a
 * listener calls on_error. [locked] */
static void
fail(struct endpoint *endpoint, int rv)
{
    RPCRT__HOLDS(&endpoint->lock);
    if (!endpoint->listens) {
        finish(endpoint, NULL, rv);
    } else if (endpoint->setup.on_error != NULL) {
        endpoint->setup.on_error(endpoint->setup.arg, rv);
    }
}

static void
greeted(void *arg, struct rpcrt__pipe *pipe, int rv)
{
    struct endpoint *endpoint = arg;

    pthread_mutex_lock(&endpoint->lock);
    if (!endpoint->closed) { /* a closed endpoint frees its pipes itself */
        rpcrt__list_remove(&pipe->node);
        endpoint->n_waiting -= pipe->may_wait;
        if (rv == 0) {
            rpcrt__list_append(&endpoint->greeted, &pipe->node);
            offer(endpoint);
        } else {
            bool proxied = endpoint->listens && pipe->framer.greeting < 0 &&
                           rpcrt__is_proxy_header(pipe->framer.head,
                                                  sizeof pipe->framer.head);

            fail(endpoint, proxied ? RPCRT__NNG_EPROXY : rv);
            nni_reap(&failed_pipes, pipe);
        }
    }
    pthread_mutex_unlock(&endpoint->lock);
}

/* Advance the TLS handshake and the greetings of a pipe that the poller doesn't
 * watch. Returns 0, an nng error, or NNG_EAGAIN with the epoll events to wait
 * for in `ret_events`. */
static int
run_handshake(struct rpcrt__pipe *pipe, unsigned *ret_events)
{
    int rv;

    pthread_mutex_lock(&pipe->lock);
    pipe->framer.write_blocked = false;
    rpcrt__framer_readable(&pipe->framer, false);
    rv = rpcrt__framer_greet(&pipe->framer, true);
    *ret_events = pipe->framer.write_blocked ? EPOLLOUT : EPOLLIN;
    pthread_mutex_unlock(&pipe->lock);
    return rv;
}

/* Advance a TLS client's handshake when the server's queue gives it a turn;
 * only then does it get a pipe and buffers. Returns the epoll events to wait
 * for, or 0 when it has ended. The queue is stopped before the listener
 * closes. */
static unsigned
handshake_step(struct rpcrt__handshaker *handshaker, int fd, void **state)
{
    struct endpoint *listener =
        RPCRT__ELEMENT(handshaker, struct endpoint, handshaker);
    struct rpcrt__pipe *pipe = *state;
    unsigned events = 0;
    int rv = pipe != NULL ? 0 : rpcrt__pipe_new(fd, &listener->options, &pipe);

    *state = pipe;
    if (rv == 0 && (rv = run_handshake(pipe, &events)) == NNG_EAGAIN) {
        return events;
    }
    if (rv != 0 && pipe != NULL) {
        rpcrt__pipe_free(pipe);
    }
    pthread_mutex_lock(&listener->lock);
    if (rv == 0) {
        rpcrt__list_append(&listener->greeted, &pipe->node);
        offer(listener);
    } else {
        fail(listener, rv);
    }
    pthread_mutex_unlock(&listener->lock);
    return 0;
}

static void
handshake_drop(struct rpcrt__handshaker *handshaker, int fd, void *pipe)
{
    (void)handshaker;
    (void)fd;
    rpcrt__pipe_free(pipe);
}

/* Take ownership of a connected socket, and start its handshake. A plain TCP
 * dialer doesn't wait for the peer's greeting, which saves a round trip before
 * the first request. [locked] */
static void
admit(struct endpoint *endpoint, int fd)
{
    const struct rpcrt__framer_options *options = &endpoint->options;
    struct rpcrt__pipe *pipe;
    int rv;

    RPCRT__HOLDS(&endpoint->lock);
    rpcrt__socket_adopt(fd);
    if (options->tls != NULL && endpoint->setup.handshakes != NULL) {
        endpoint->handshakes_add(endpoint->setup.handshakes,
                                 &endpoint->handshaker, fd);
        return;
    }
    if ((rv = rpcrt__pipe_new(fd, options, &pipe)) != 0) {
        fail(endpoint, rv);
        return;
    }
    pipe->in_process = endpoint->in_process;
    if (!endpoint->listens && !options->local && options->tls == NULL) {
        pthread_mutex_lock(&pipe->lock);
        /* If the peer has disconnected, the next read reports the error. */
        (void)rpcrt__framer_greet(&pipe->framer, false);
        pthread_mutex_unlock(&pipe->lock);
        finish(endpoint, pipe, 0);
        return;
    }
    pipe->created_ns = rpcrt__now_ns();
    rpcrt__list_append(&endpoint->greeting, &pipe->node);
    if (endpoint->n_waiting < endpoint->setup.patience.max &&
        rpcrt__handshaker_lets_wait(&endpoint->handshaker, fd)) {
        pipe->may_wait = true;
        endpoint->n_waiting++;
    }
    if (endpoint->listens || options->tls == NULL) {
        rpcrt__source_time(&endpoint->source, pipe->created_ns + HANDSHAKE_NS);
    }
    rpcrt__pipe_greet(pipe, greeted, endpoint);
}

static void
endpoint_due(struct rpcrt__source *source)
{
    struct endpoint *endpoint = ENDPOINT_OF(source);
    uint64_t now_ns = rpcrt__now_ns();

    pthread_mutex_lock(&endpoint->lock);
    RPCRT__EACH(struct rpcrt__pipe, pipe, node, &endpoint->greeting)
    {
        if (pipe->may_wait && !atomic_load(endpoint->setup.patience.is_over)) {
            rpcrt__source_time(source, now_ns + HANDSHAKE_NS);
            continue;
        }
        if (pipe->created_ns + HANDSHAKE_NS > now_ns) {
            rpcrt__source_time(source, pipe->created_ns + HANDSHAKE_NS);
            break;
        }
        rpcrt__pipe_abort_greeting(pipe, NNG_ETIMEDOUT);
    }
    if (endpoint->pause_ns > now_ns) {
        rpcrt__source_time(source, endpoint->pause_ns);
    } else if (endpoint->pause_ns != 0) {
        endpoint->pause_ns = 0;
        rpcrt__source_watch(source, EPOLLIN | EPOLLONESHOT);
    }
    pthread_mutex_unlock(&endpoint->lock);
}

static void
endpoint_cancel(nni_aio *aio, void *arg, int rv)
{
    struct endpoint *endpoint = arg;

    pthread_mutex_lock(&endpoint->lock);
    if (endpoint->aio == aio) {
        finish(endpoint, NULL, rv);
    }
    pthread_mutex_unlock(&endpoint->lock);
}

/* Register `aio` to receive the next pipe. Returns false if the aio was
 * finished with an error instead. [locked] */
static bool
await_pipe(struct endpoint *endpoint, nni_aio *aio)
{
    int rv = endpoint->closed
                 ? NNG_ECLOSED
                 : nni_aio_schedule(aio, endpoint_cancel, endpoint);

    RPCRT__HOLDS(&endpoint->lock);
    endpoint->aio = aio;
    if (rv != 0) {
        finish(endpoint, NULL, rv);
    }
    return rv == 0;
}

/* -- inproc://: a pair of Unix sockets ------------------------------------- */

/* Return the inproc:// listener with the URL's name, or NULL. [names.lock] */
static struct endpoint *
name_find(const nng_url *url)
{
    RPCRT__HOLDS(&names.lock);
    RPCRT__EACH(struct endpoint, listener, named, &names.list)
    {
        if (strcmp(listener->url->u_path, url->u_path) == 0) {
            return listener;
        }
    }
    return NULL;
}

static int
name_take(struct endpoint *listener)
{
    int rv = NNG_EADDRINUSE;

    pthread_mutex_lock(&names.lock);
    if (name_find(listener->url) == NULL) {
        rpcrt__list_append(&names.list, &listener->named);
        rv = 0;
    }
    pthread_mutex_unlock(&names.lock);
    return rv;
}

static int
name_connect(const nng_url *url, int *ret_fd)
{
    struct endpoint *listener;
    int fds[2];
    int rv = 0;

    pthread_mutex_lock(&names.lock);
    if ((listener = name_find(url)) == NULL) {
        rv = NNG_ECONNREFUSED;
    } else if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) != 0) {
        rv = nni_plat_errno(errno);
    } else {
        pthread_mutex_lock(&listener->lock);
        admit(listener, fds[0]);
        pthread_mutex_unlock(&listener->lock);
        *ret_fd = fds[1];
    }
    pthread_mutex_unlock(&names.lock);
    return rv;
}

/* -- dialing --------------------------------------------------------------- */

/* Make one connection attempt. For TCP, the runtime has connected the socket
 * already: see net/dial.h. */
static void
dialer_connect(void *arg, nni_aio *aio)
{
    struct endpoint *dialer = arg;
    int fd = -1;
    int rv = NNG_ENOTSUP;

    if (nni_aio_begin(aio) != 0) {
        /* The dialer is being closed. Run the aio's callback anyway, or the
         * dial would never end. */
        nni_task_dispatch(&aio->a_task);
        return;
    }
    if (dialer->in_process) {
        rv = name_connect(dialer->url, &fd);
    } else if (dialer->options.local) {
        rv = rpcrt__socket_connect(dialer->url, dialer->setup.dial,
                                   dialer->setup.dial_error, &fd);
    } else if (dialer->setup.fd >= 0) {
        fd = dialer->setup.fd;
        dialer->setup.fd = -1;
        rv = 0;
    }
    pthread_mutex_lock(&dialer->lock);
    if (await_pipe(dialer, aio) && rv == 0) {
        admit(dialer, fd);
    } else if (rv == 0) {
        (void)close(fd);
    } else {
        fail(dialer, rv);
    }
    pthread_mutex_unlock(&dialer->lock);
}

/* -- listening ------------------------------------------------------------- */

/* Free file descriptors by aborting the older half of the unfinished
 * handshakes, if there are many. Stalled peers could otherwise use up all
 * descriptors, and they have no session that the server could evict. The
 * server's TLS queue is asked to shed too. Returns true if any are being
 * closed, or if that queue holds many. [locked] */
static bool
shed(struct endpoint *listener)
{
    struct rpcrt__list *node = listener->greeting.next;
    size_t n = 0;

    RPCRT__HOLDS(&listener->lock);
    for (; node != &listener->greeting; node = node->next) {
        n++;
    }
    for (size_t i = 0; n >= SHED_THRESHOLD && i < n / 2; i++) {
        node = node->next;
        rpcrt__pipe_abort_greeting(
            RPCRT__ELEMENT(node, struct rpcrt__pipe, node), NNG_ECONNABORTED);
    }
    return (listener->setup.handshakes != NULL &&
            rpcrt__handshakes_shed(listener->setup.handshakes) !=
                RPCRT__SHED_NONE) ||
           n >= SHED_THRESHOLD;
}

/* Accept a batch of connections, and pause the listener if that fails. An error
 * counts only if nothing was accepted: a later accept can fail for lack of a
 * descriptor even though no client is waiting. [locked] */
static void
accept_some(struct endpoint *listener)
{
    uint64_t pause_ns = SHORT_PAUSE_NS;
    unsigned n = 0;
    int rv;
    int fd;

    RPCRT__HOLDS(&listener->lock);
    while (n < ACCEPT_BATCH &&
           (fd = accept4(listener->source.fd, NULL, NULL, SOCK_CLOEXEC)) >= 0) {
        admit(listener, fd);
        n++;
    }
    rv = n == 0 ? nni_plat_errno(errno) : 0;
    if (rv == 0 || rv == NNG_EAGAIN || rv == NNG_ECONNABORTED) {
        rpcrt__source_watch(&listener->source, EPOLLIN | EPOLLONESHOT);
        return;
    }
    if (rv != NNG_ENOFILES || !shed(listener)) {
        fail(listener, rv);
        pause_ns = PAUSE_NS;
    }
    listener->pause_ns = rpcrt__now_ns() + pause_ns;
    rpcrt__source_time(&listener->source, listener->pause_ns);
}

static void
listener_ready(struct rpcrt__source *source, unsigned events)
{
    struct endpoint *listener = ENDPOINT_OF(source);

    (void)events;
    pthread_mutex_lock(&listener->lock);
    if (!listener->closed && listener->source.fd >= 0) {
        accept_some(listener);
    }
    pthread_mutex_unlock(&listener->lock);
}

static void
close_socket(struct endpoint *endpoint)
{
    if (endpoint->source.fd >= 0) {
        if (!endpoint->borrowed) {
            /* close() isn't enough: a child between fork() and exec() has the
             * socket too. */
            (void)shutdown(endpoint->source.fd, SHUT_RDWR);
        }
        (void)close(endpoint->source.fd);
        endpoint->source.fd = -1;
    }
}

static int
listener_bind(void *arg)
{
    struct endpoint *listener = arg;
    int rv = 0;

    if (listener->setup.fd >= 0) {
        listener->source.fd = listener->setup.fd;
        listener->setup.fd = -1;
        listener->borrowed = true;
        rpcrt__socket_adopt(listener->source.fd);
    } else if (!listener->in_process && !listener->setup.adopts) {
        rv =
            rpcrt__socket_listen(listener->url, listener->mode,
                                 listener->setup.v6_only, &listener->source.fd);
        if (rv == 0 && strcmp(listener->url->u_scheme, "ipc") == 0) {
            rpcrt__socket_path_note(listener->url->u_path, &listener->file);
        }
    }
    if (rv == 0) {
        rv = rpcrt__source_add(&listener->source);
    }
    if (rv == 0) {
        rpcrt__source_watch(&listener->source, EPOLLIN | EPOLLONESHOT);
    }
    return rv == 0 && listener->in_process ? name_take(listener) : rv;
}

static void
listener_accept(void *arg, nni_aio *aio)
{
    struct endpoint *listener = arg;

    if (nni_aio_begin(aio) != 0) {
        return;
    }
    pthread_mutex_lock(&listener->lock);
    if (await_pipe(listener, aio)) {
        offer(listener);
    }
    pthread_mutex_unlock(&listener->lock);
}

/* -- options --------------------------------------------------------------- */

static int
endpoint_getopt(void *arg, const char *name, void *to, size_t *size,
                nni_type type)
{
    const struct endpoint *endpoint = arg;
    bool whole = strcmp(name, NNG_OPT_LOCADDR) == 0;
    nng_sockaddr address;
    int rv;

    if (!whole && strcmp(name, NNG_OPT_TCP_BOUND_PORT) != 0) {
        return NNG_ENOTSUP;
    }
    rv = rpcrt__socket_address(endpoint->source.fd, false, &address);
    if (rv == 0 && whole) {
        return nni_copyout_sockaddr(&address, to, size, type);
    }
    /* The port has the same offset for IPv4 and IPv6. */
    return rv != 0
               ? rv
               : nni_copyout_int(ntohs(address.s_in.sa_port), to, size, type);
}

static int
adopt(struct endpoint *listener, int fd)
{
    bool closed;

    pthread_mutex_lock(&listener->lock);
    closed = listener->closed;
    if (!closed) {
        admit(listener, fd);
    }
    pthread_mutex_unlock(&listener->lock);
    return closed ? NNG_ECLOSED : 0;
}

static int
endpoint_setopt(void *arg, const char *name, const void *from, size_t size,
                nni_type type)
{
    struct endpoint *endpoint = arg;
    int mode = 0;
    int rv = NNG_ENOTSUP;

    if (strcmp(name, NNG_OPT_RECVMAXSZ) == 0) {
        rv = nni_copyin_size(&endpoint->options.size_max, from, size, 0,
                             NNI_MAXSZ, type);
    } else if (strcmp(name, NNG_OPT_IPC_PERMISSIONS) == 0) {
        rv = nni_copyin_int(&mode, from, size, 0, 0777, type);
        endpoint->mode = (mode_t)mode;
    } else if (strcmp(name, SETUP) == 0 && size == sizeof endpoint->setup) {
        memcpy(&endpoint->setup, from, size);
        endpoint->options.tls = endpoint->setup.tls;
        endpoint->options.has_process |= endpoint->setup.adopts_local;
        endpoint->handshaker.adopts = endpoint->setup.adopts;
        endpoint->handshaker.patience = endpoint->setup.patience;
        rv = 0;
    } else if (strcmp(name, ADOPT) == 0 && size == sizeof(int)) {
        rv = adopt(endpoint, *(const int *)from);
    } else if (strcmp(name, STOP) == 0) {
        pthread_mutex_lock(&endpoint->lock);
        rpcrt__source_unwatch(&endpoint->source);
        close_socket(endpoint);
        pthread_mutex_unlock(&endpoint->lock);
        rv = 0;
    }
    return rv;
}

int
rpcrt__nng_dialer_setup(nng_dialer dialer, const struct rpcrt__nng_setup *setup)
{
    return nng_dialer_set(dialer, SETUP, setup, sizeof *setup);
}

int
rpcrt__nng_listener_setup(nng_listener listener,
                          const struct rpcrt__nng_setup *setup)
{
    return nng_listener_set(listener, SETUP, setup, sizeof *setup);
}

/* rpcrt__unix_listen() sets the mode before it binds. */
int
rpcrt__nng_listener_start_private(nng_listener listener)
{
    return nng_listener_start(listener, 0);
}

/* Only the socket is closed, because pipes and queued handshakes still point to
 * the endpoint. */
void
rpcrt__nng_listener_stop(nng_listener listener)
{
    (void)nng_listener_set_bool(listener, STOP, true);
}

int
rpcrt__nng_listener_adopt(nng_listener listener, int fd)
{
    return nng_listener_set_int(listener, ADOPT, fd);
}

/* -- creation and destruction ---------------------------------------------- */

static int
endpoint_new(const nng_url *url, nni_sock *socket, void **ret_endpoint)
{
    struct endpoint *endpoint = nni_zalloc(sizeof *endpoint);

    if (endpoint == NULL) {
        return NNG_ENOMEM;
    }
    endpoint->source = (struct rpcrt__source){.due = endpoint_due, .fd = -1};
    endpoint->url = url;
    endpoint->in_process = strcmp(url->u_scheme, "inproc") == 0;
    endpoint->options.protocol = nni_sock_proto_id(socket);
    endpoint->options.peer_protocol = nni_sock_peer_id(socket);
    endpoint->options.local = strstr(url->u_scheme, "tcp") == NULL;
    endpoint->options.has_process = endpoint->options.local;
    endpoint->setup.fd = -1;
    (void)pthread_mutex_init(&endpoint->lock, NULL);
    rpcrt__list_init(&endpoint->named);
    rpcrt__list_init(&endpoint->greeting);
    rpcrt__list_init(&endpoint->greeted);
    *ret_endpoint = endpoint;
    return 0;
}

/* Close an endpoint. Afterwards on_error isn't called, no pipe is created, and
 * the address is free. */
static void
endpoint_close(void *arg)
{
    struct endpoint *endpoint = arg;

    pthread_mutex_lock(&names.lock);
    rpcrt__list_remove(&endpoint->named);
    pthread_mutex_unlock(&names.lock);
    pthread_mutex_lock(&endpoint->lock);
    endpoint->closed = true;
    finish(endpoint, NULL, NNG_ECLOSED);
    /* Remove the file before closing the socket. While we still listen, no
     * other server replaces the file as stale. */
    rpcrt__socket_path_remove(&endpoint->file);
    pthread_mutex_unlock(&endpoint->lock);
    rpcrt__source_remove(&endpoint->source);
    close_socket(endpoint);
}

static void
endpoint_free(void *arg)
{
    struct endpoint *endpoint = arg;
    struct rpcrt__pipe *pipe;

    endpoint_close(endpoint);
    rpcrt__list_move(&endpoint->greeting, &endpoint->greeted);
    while ((pipe = RPCRT__TAKE(struct rpcrt__pipe, node, &endpoint->greeted)) !=
           NULL) {
        rpcrt__pipe_free(pipe);
    }
    if (endpoint->setup.fd >= 0) {
        (void)close(endpoint->setup.fd);
    }
    (void)pthread_mutex_destroy(&endpoint->lock);
    nni_free(endpoint, sizeof *endpoint);
}

static int
dialer_init(void **ret_endpoint, nni_url *url, nni_dialer *dialer)
{
    int rv = endpoint_new(url, nni_dialer_sock(dialer), ret_endpoint);

    return rv != 0
               ? rv
               : rpcrt__source_add(&((struct endpoint *)*ret_endpoint)->source);
}

static int
listener_init(void **ret_endpoint, nni_url *url, nni_listener *listener)
{
    int rv = endpoint_new(url, nni_listener_sock(listener), ret_endpoint);

    if (rv == 0) {
        struct endpoint *endpoint = *ret_endpoint;

        endpoint->listens = true;
        endpoint->source.ready = listener_ready;
        endpoint->handshaker =
            (struct rpcrt__handshaker){.step = handshake_step,
                                       .drop = handshake_drop,
                                       .scheme = "tls+tcp://",
                                       .timeout_ms = HANDSHAKE_MS};
        endpoint->handshakes_add = rpcrt__handshakes_add;
    }
    return rv;
}

/* nng reads this table only when it creates a listener. It is filled on demand,
 * so that a static client doesn't contain the code for listening. */
static nni_sp_listener_ops listener_ops;

static void
fill_listener_ops(void)
{
    listener_ops = (nni_sp_listener_ops){
        .l_init = listener_init,
        .l_fini = endpoint_free,
        .l_bind = listener_bind,
        .l_accept = listener_accept,
        .l_close = endpoint_close,
        .l_getopt = endpoint_getopt,
        .l_setopt = endpoint_setopt,
    };
}

void
rpcrt__nng_listeners_enable(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    (void)pthread_once(&once, fill_listener_ops);
}

static void
nothing(void)
{
}

int
rpcrt__endpoints_init(void)
{
    static const char *const schemes[] = {"tcp", "tls+tcp", "ipc", "abstract",
                                          "inproc"};
    static const nni_sp_dialer_ops dialer_ops = {
        .d_init = dialer_init,
        .d_fini = endpoint_free,
        .d_connect = dialer_connect,
        .d_close = endpoint_close,
        .d_setopt = endpoint_setopt,
    };
    static nni_sp_tran transports[NNI_NUM_ELEMENTS(schemes)];

    for (size_t i = 0; i < NNI_NUM_ELEMENTS(schemes); i++) {
        transports[i] = (nni_sp_tran){
            .tran_scheme = schemes[i],
            .tran_dialer = &dialer_ops,
            .tran_listener = &listener_ops,
            .tran_pipe = &rpcrt__pipe_ops,
            .tran_init = nothing,
            .tran_fini = nothing,
        };
        nni_sp_tran_register(&transports[i]);
    }
    return 0;
}
