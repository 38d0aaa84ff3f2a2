/*
 * A client's connection: one REQ socket that is dialled once, with a context
 * for each slot. The caller decides when a slot is used.
 *
 *   NEW --dial--> DIALING --connected--> UP --pipe closed--> DOWN
 *                    +------failed or cancelled--------------^
 *
 * nng must not redial, resend or time anything out here: a request on a second
 * pipe would reach a server that doesn't know its session. "[locked]" means
 * that the caller holds link->lock.
 */
#include "native/nng/link_nng.h"
#include "core/alloc.h"
#include "core/lock.h"
#include "net/dial.h"
#include "net/names.h"
#include "net/sockets.h"
#include "tls/tls.h"
#include <errno.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <nng/protocol/reqrep0/req.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

/* nng's redial interval. It is a day, so that a link that is down is freed
 * before nng redials. */
#define NO_REDIAL_MS (24 * 3600 * 1000)

/* The pause between attempts to connect to a Unix socket whose backlog is
 * full. */
#define FULL_PAUSE_NS (5 * 1000000L)

struct slot {
    struct rpcrt__client_link *link;
    unsigned number;
    bool open;
    nng_ctx ctx;
    nng_aio *send; /* has a callback only with the distribution's nng */
    nng_aio *receive;
};

enum state { NEW, DIALING, UP, DOWN };

struct rpcrt__client_link {
    struct rpcrt__client_link_events events;
    void *arg;
    char address[RPCRT_ADDRESS_SIZE];
    size_t message_size_max;
    nng_socket socket;
    struct rpcrt__tls_end *tls;
    struct rpcrt__tls_identity *identity; /* the identity that `tls` uses */
    struct rpcrt__in_use in_use;

    pthread_mutex_t lock; /* guards writes to the fields from here to
                             `why`, once the link is created */
    nng_dialer dialer;    /* the latest dialer */
    enum state state;
    bool cancelled;   /* the caller has asked to disconnect */
    bool connected;   /* `pipe` is set; the link never gets another */
    bool pipe_closed; /* `pipe` has been removed */
    bool has_failure; /* `why` is set, and `reason` has its nng error */
    int reason;
    nng_pipe pipe;
    struct rpcrt__serials serials; /* the server's certificate chain, once
                                      connected */
    atomic_uint poll_id;           /* the pipe's id for rpcrt__nng_poll(); 0:
                                      can't be polled */
    int wake_fd; /* an eventfd that wakes a dial or a poll; or -1 */
    struct rpcrt__error why;

    /* Why TLS failed. It is written once for each dial, and without `lock`: TLS reports under the pipe's lock,
     * which comes after it. */
    atomic_bool has_tls_reason;
    char tls_reason[RPCRT_TEXT_SIZE];
    enum rpcrt__error_cause tls_cause;

    struct rpcrt__dial_options dial;
    struct rpcrt__error dial_error; /* why the dial has no socket; only the
                                       dialling thread uses this */

    bool lent; /* the connection is lent to a polling caller; only the sender
                  uses this */
    unsigned slots_count;
    struct slot slots[];
};

/* -- connection loss ------------------------------------------------------- */

/* Record why the connection ends, unless a reason is recorded already.
 * `nng_code` is 0 if the reason is unknown. nng reports a missing or foreign
 * greeting as a mere disconnect, so we check the greeting. [locked] */
static void
record_failure(struct rpcrt__client_link *link, int nng_code)
{
    int greeting;

    RPCRT__HOLDS(&link->lock);
    if ((nng_code == 0 || nng_code == NNG_ECONNRESET) && link->connected &&
        nng_pipe_get_int(link->pipe, RPCRT__NNG_GREETING, &greeting) == 0 &&
        greeting != 1) {
        nng_code = greeting == 0 ? NNG_ECONNSHUT : NNG_EPROTO;
    }
    if (link->has_failure) {
        return;
    }
    link->has_failure = true;
    link->reason = nng_code;
    if (nng_code == 0 || atomic_load(&link->has_tls_reason)) {
        /* In TLS 1.3 a server rejects our certificate only after the dial. */
        (void)rpcrt__error_set(&link->why, RPCRT_UNAVAILABLE,
                               "connection to %s: %s", link->address,
                               atomic_load(&link->has_tls_reason)
                                   ? link->tls_reason
                                   : "closed by the peer or the network");
    } else {
        (void)rpcrt__nng_error(&link->why, nng_code, "connection to",
                               link->address);
        link->why.code = RPCRT_UNAVAILABLE;
    }
}

/* Record `nng_code` as the reason, unless there is one already, and close the
 * pipe. */
static void
link_fail(struct rpcrt__client_link *link, int nng_code)
{
    bool connected;
    pthread_mutex_lock(&link->lock);
    record_failure(link, nng_code);
    connected = link->connected && !link->pipe_closed;
    pthread_mutex_unlock(&link->lock);
    if (connected && rpcrt__in_use_enter(&link->in_use)) {
        (void)nng_pipe_close(link->pipe);
        rpcrt__in_use_leave(&link->in_use);
    }
}

static void
pipe_added(struct rpcrt__client_link *link, nng_pipe pipe)
{
    struct rpcrt__peer_info info = {.address = link->address};
    bool rejected;
    uint64_t poll_id = 0;

    if (link->tls != NULL) {
        rpcrt__nng_peer_certificate(pipe, &info);
    }
    (void)nng_pipe_get_uint64(pipe, RPCRT__NNG_POLL_ID, &poll_id);
    pthread_mutex_lock(&link->lock);
    rejected = link->connected || link->cancelled ||
               !rpcrt__serials_copy(&info.serials, &link->serials);
    if (!rejected) {
        link->connected = true;
        link->pipe = pipe;
        atomic_store(&link->poll_id,
                     link->wake_fd >= 0 ? (uint32_t)poll_id : 0);
    }
    pthread_mutex_unlock(&link->lock);
    if (rejected) {
        (void)nng_pipe_close(pipe);
    }
}

/* Close the dialer of a connection that ends. Despite NO_REDIAL_MS, nng 1.5
 * redials at once half of the time, because its random delay can be negative.
 * Abandoning that connection can stop the listener of such an nng for good.
 * Later listeners survive it, and own/ runs none of nng's timers. [no lock] */
static void
prevent_redial(struct rpcrt__client_link *link, nng_dialer dialer)
{
#if defined(RPCRT__NNG_STOCK) && NNG_MINOR_VERSION <= 5
    /* A second close would return before the first has stopped the timer. */
    static pthread_mutex_t closing = PTHREAD_MUTEX_INITIALIZER;

    if (rpcrt__in_use_enter(&link->in_use)) {
        pthread_mutex_lock(&closing);
        (void)nng_dialer_close(dialer);
        pthread_mutex_unlock(&closing);
        rpcrt__in_use_leave(&link->in_use);
    }
#else
    (void)link;
    (void)dialer;
#endif
}

static void
pipe_removed(struct rpcrt__client_link *link, nng_pipe pipe)
{
    struct rpcrt__error why;
    nng_dialer dialer;
    bool is_current;
    bool notify = false;
    pthread_mutex_lock(&link->lock);
    dialer = link->dialer;
    is_current =
        link->connected && nng_pipe_id(link->pipe) == nng_pipe_id(pipe);
    if (is_current) {
        link->pipe_closed = true;
        /* TLS reports a server that left in the handshake only when the pipe closes, which can be
         * after a request has failed for it. */
        if (link->reason == NNG_ECONNSHUT &&
            atomic_load(&link->has_tls_reason)) {
            link->has_failure = false;
        }
        record_failure(link, 0);
        notify = link->state == UP && !rpcrt__in_use_closed(&link->in_use);
        if (link->state == UP) {
            link->state = DOWN;
        }
        why = link->why;
    }
    pthread_mutex_unlock(&link->lock);
    if (is_current) {
        prevent_redial(link, dialer);
    }
    if (notify) {
        link->events.on_down(link->arg, &why);
    }
}

static void
pipe_event(nng_pipe pipe, nng_pipe_ev event, void *arg)
{
    if (event == NNG_PIPE_EV_ADD_PRE) {
        pipe_added(arg, pipe);
    } else {
        pipe_removed(arg, pipe);
    }
}

static void
tls_failed(void *arg, const char *peer, enum rpcrt__error_cause cause,
           const char *reason)
{
    struct rpcrt__client_link *link = arg;
    (void)peer;
    if (!atomic_load(&link->has_tls_reason)) {
        (void)snprintf(link->tls_reason, sizeof(link->tls_reason), "%s",
                       reason);
        link->tls_cause = cause;
        atomic_store(&link->has_tls_reason, true);
    }
}

/* -- requests and replies -------------------------------------------------- */

static void
slot_done(void *arg)
{
    struct slot *slot = arg;
    struct rpcrt__client_link *link = slot->link;
    int rv = nng_aio_result(slot->receive);
    nng_msg *msg = rpcrt__aio_take_msg(slot->receive);
    if (rv == 0 && nng_msg_len(msg) > link->message_size_max) {
        rv = NNG_EMSGSIZE; /* nng's own limit is slightly higher */
    }
    if (rv != 0) {
        nng_msg_free(msg);
        link_fail(link, rv);
#ifdef RPCRT__NNG_STOCK
        pipe_removed(link, link->pipe); /* the distribution's nng can miss the
                                           event */
#endif
        return;
    }
    if (rpcrt__in_use_closed(&link->in_use)) {
        nng_msg_free(msg);
        return;
    }
    link->events.on_reply(link->arg, slot->number, rpcrt__msg_from_nng(msg));
}

#ifdef RPCRT__NNG_STOCK
/* Start receiving the reply once the request has been sent. The distribution's
 * nng crashes if a receive is cancelled while its request is still unsent. */
static void
request_sent(void *arg)
{
    struct slot *slot = arg;
    struct rpcrt__client_link *link = slot->link;
    int rv = nng_aio_result(slot->send);

    if (rv != 0) {
        nng_msg_free(rpcrt__aio_take_msg(slot->send));
        link_fail(link, rv);
    } else if (rpcrt__in_use_enter(&link->in_use)) {
        nng_ctx_recv(slot->ctx, slot->receive);
        rpcrt__in_use_leave(&link->in_use);
    }
}
#else
static void (*const request_sent)(void *) = NULL;
#endif

/* Before a request is sent, lend the connection to the caller if `polls` is
 * set, or return it to the transport's threads. */
static void
poll_choose(struct rpcrt__client_link *link, bool polls)
{
    uint32_t id = atomic_load(&link->poll_id);

    if (id != 0 && (polls || link->lent)) {
        link->lent = polls;
        rpcrt__nng_lend(id, polls);
    }
}

bool
rpcrt__client_link_poll(void *arg)
{
    struct rpcrt__client_link *link = arg;
    uint32_t id = atomic_load(&link->poll_id);

    return id != 0 && rpcrt__nng_poll(id, link->wake_fd);
}

void
rpcrt__client_link_wake(void *arg)
{
    struct rpcrt__client_link *link = arg;
    const uint64_t one = 1;
    if (write(link->wake_fd, &one, sizeof(one)) < 0) {
        return; /* the counter is full, so the eventfd is readable already */
    }
}

void
rpcrt__client_link_send(void *arg, unsigned slot, struct rpcrt__msg *msg,
                        bool polls)
{
    struct rpcrt__client_link *link = arg;
    struct slot *used = &link->slots[slot];
    int rv;

    if (!rpcrt__in_use_enter(&link->in_use)) {
        rpcrt__msg_free(msg);
        return;
    }
    poll_choose(link, polls);
    nng_aio_set_msg(used->send, rpcrt__msg_to_nng(msg));
    rv = rpcrt__nng_send(used->ctx, used->send, used->receive);
    rpcrt__in_use_leave(&link->in_use);
    if (rv != 0) {
        link_fail(link, rv);
    }
}

/* -- creation -------------------------------------------------------------- */

/* Create the link's next dialer. Takes ownership of `fd`, which is a connected
 * socket or -1. Returns 0 or an nng error. */
static int
dialer_make(struct rpcrt__client_link *link, const char *address, int fd)
{
    const struct rpcrt__nng_setup setup = {.fd = fd,
                                           .tls = link->tls,
                                           .dial = &link->dial,
                                           .dial_error = &link->dial_error};
    nng_dialer dialer;
    int rv = nng_dialer_create(&dialer, link->socket, address);

    if (rv == 0) {
        rv = rpcrt__nng_dialer_setup(dialer, &setup);
    }
    if (rv != 0 && fd >= 0) {
        (void)close(fd);
    }
    if (rv == 0) {
        pthread_mutex_lock(&link->lock);
        link->dialer = dialer;
        rv = link->cancelled ? NNG_ECANCELED : 0;
        pthread_mutex_unlock(&link->lock);
    }
    return rv;
}

static int
socket_open(struct rpcrt__client_link *link)
{
    int rv = rpcrt__nng_open(nng_req0_open, &link->socket);
    if (rv != 0) {
        link->socket.id = 0;
        return rv;
    }
    /* Set the options before opening any context, because contexts copy the
     * resend time. */
    if ((rv = nng_socket_set_ms(link->socket, NNG_OPT_REQ_RESENDTIME,
                                NNG_DURATION_INFINITE)) != 0 ||
        (rv = nng_socket_set_ms(link->socket, NNG_OPT_RECONNMINT,
                                NO_REDIAL_MS)) != 0 ||
        (rv = nng_socket_set_int(link->socket, NNG_OPT_MAXTTL, 1)) != 0 ||
        (rv = nng_socket_set_size(link->socket, NNG_OPT_RECVMAXSZ,
                                  link->message_size_max +
                                      RPCRT__NNG_HEADER_MAX)) != 0 ||
        (rv = nng_pipe_notify(link->socket, NNG_PIPE_EV_ADD_PRE, pipe_event,
                              link)) != 0 ||
        (rv = nng_pipe_notify(link->socket, NNG_PIPE_EV_REM_POST, pipe_event,
                              link)) != 0) {
        return rv;
    }
    for (unsigned i = 0; i < link->slots_count; i++) {
        struct slot *slot = &link->slots[i];
        slot->link = link;
        slot->number = i;
        if ((rv = nng_aio_alloc(&slot->send, request_sent, slot)) != 0) {
            slot->send = NULL;
            return rv;
        }
        if ((rv = nng_aio_alloc(&slot->receive, slot_done, slot)) != 0) {
            slot->receive = NULL;
            return rv;
        }
        if ((rv = nng_ctx_open(&slot->ctx, link->socket)) != 0) {
            return rv;
        }
        slot->open = true;
    }
    return 0;
}

static enum rpcrt_code
tls_prepare(struct rpcrt__client_link *link,
            const struct rpcrt__client_link_options *options,
            const struct rpcrt__address *address,
            struct rpcrt__error *ret_error)
{
    struct rpcrt__tls_end_options end = {
        .identity = options->tls,
        .server_name =
            options->server_name != NULL ? options->server_name : address->host,
        .report = tls_failed,
        .arg = link,
    };
    if (options->tls == NULL) {
        return RPCRT_OK;
    }
    link->identity = options->tls;
    return rpcrt__tls_end_new(&end, ret_error, &link->tls);
}

enum rpcrt_code
rpcrt__client_link_new(const struct rpcrt__client_link_options *options,
                       const struct rpcrt__client_link_events *events,
                       void *arg, struct rpcrt__error *ret_error,
                       struct rpcrt__client_link **ret_link)
{
    struct rpcrt__client_link *link = NULL;
    struct rpcrt__address address;
    enum rpcrt_code code;
    int rv;
    code = rpcrt__address_check(options->address, options->tls != NULL, false,
                                ret_error);
    if (code != RPCRT_OK) {
        return code;
    }
    (void)rpcrt__address_parse(options->address, false, ret_error, &address);
    link =
        rpcrt__calloc(1, sizeof(*link) + options->slots * sizeof(struct slot));
    if (link == NULL) {
        return rpcrt__nng_error(ret_error, NNG_ENOMEM, "connect",
                                options->address);
    }
    link->events = *events;
    link->arg = arg;
    link->message_size_max = options->message_size_max;
    link->slots_count = options->slots;
    link->dial = options->dial;
    (void)snprintf(link->address, sizeof(link->address), "%s",
                   options->address);
    if (!rpcrt__in_use_init(&link->in_use)) {
        rpcrt__free(link);
        return rpcrt__nng_error(ret_error, NNG_ENOMEM, "connect",
                                options->address);
    }
    (void)pthread_mutex_init(&link->lock, NULL);
    link->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    code = tls_prepare(link, options, &address, ret_error);
    if (code == RPCRT_OK && (rv = socket_open(link)) != 0) {
        code = rpcrt__nng_error(ret_error, rv, "connect", link->address);
    }
    if (code != RPCRT_OK) {
        rpcrt__client_link_free(link);
        return code;
    }
    *ret_link = link;
    return RPCRT_OK;
}

/* -- dialling and closing -------------------------------------------------- */

/* Start the dialer, and wait for the result. While a Unix socket's backlog is
 * full, keep trying, as TCP would, until the dial is cancelled. */
static int
dial_once(struct rpcrt__client_link *link)
{
    const struct timespec pause = {.tv_nsec = FULL_PAUSE_NS};
    int rv;
    while ((rv = nng_dialer_start(link->dialer, 0)) == NNG_EAGAIN) {
        (void)nanosleep(&pause, NULL);
    }
    return rv;
}

/* Create the next dialer for a connected TCP socket, with the peer's numeric
 * address as its URL. */
static int
dialer_make_connected(struct rpcrt__client_link *link, int fd)
{
    struct sockaddr_storage peer;
    socklen_t size = sizeof(peer);
    char host[INET6_ADDRSTRLEN + IF_NAMESIZE] = "0.0.0.0";
    char port[8] = "1"; /* for a Unix socket that the program has supplied */
    char url[sizeof("tls+tcp://[]:65535") + sizeof(host)];

    if (getpeername(fd, (struct sockaddr *)&peer, &size) == 0 &&
        peer.ss_family != AF_UNIX) {
        (void)getnameinfo((struct sockaddr *)&peer, size, host, sizeof(host),
                          port, sizeof(port), NI_NUMERICHOST | NI_NUMERICSERV);
    }
    (void)snprintf(url, sizeof(url),
                   strchr(host, ':') == NULL ? "%s://%s:%s" : "%s://[%s]:%s",
                   link->tls != NULL ? "tls+tcp" : "tcp", host, port);
    return dialer_make(link, url, fd);
}

/* Return true if we should connect the TCP socket ourselves, to choose among
 * the host's addresses. With the distribution's nng this is true only for host
 * names: it can't adopt a connected socket, and stops responding after
 * abandoned connections. */
static bool
should_preconnect(const char *host)
{
#ifdef RPCRT__NNG_STOCK
    return !rpcrt__names_is_number(host);
#else
    (void)host;
    return true;
#endif
}

/* Dial the link's address. Returns 0 or an nng error. If a TCP or Unix socket
 * couldn't connect, link->dial_error may have a more exact reason. */
static int
dial(struct rpcrt__client_link *link)
{
    struct rpcrt__error *why = &link->dial_error;
    struct rpcrt__address address;
    char port[8];
    int fd;
    int rv;
    (void)rpcrt__address_parse(link->address, false, why, &address);
    why->code = RPCRT_OK;
    (void)snprintf(port, sizeof(port), "%u", address.port);
#ifdef RPCRT__NNG_STOCK
    if ((link->dial.prepare != NULL && address.scheme != RPCRT__INPROC) ||
        (address.host[0] != '\0' &&
         rpcrt__dial_is_indirect(&link->dial, address.host, port))) {
        (void)rpcrt__error_set(why, RPCRT_UNAVAILABLE,
                               "%s can't work at a native address, "
                               "because rpcrt was built with NNG=system",
                               link->dial.prepare != NULL   ? "prepare_socket"
                               : link->dial.connect != NULL ? "connect_socket"
                                                            : "a proxy");
        return NNG_ENOTSUP;
    }
#endif
    if ((address.scheme != RPCRT__TCP && address.scheme != RPCRT__TLS_TCP) ||
        !(link->dial.loopback_only || should_preconnect(address.host))) {
        rv = dialer_make(link, link->address, -1);
    } else {
        if (rpcrt__dial(address.host, port, link->wake_fd, &link->dial, why,
                        &fd) != RPCRT_OK) {
            return NNG_ECONNREFUSED;
        }
        rv = dialer_make_connected(link, fd);
    }
    rv = rv == 0 ? dial_once(link) : rv;
    if (rv == NNG_ECONNREFUSED && address.scheme == RPCRT__IPC) {
        (void)rpcrt__unix_explain_missing(address.rest, why);
    }
    return rv;
}

/* Return true if the failed TLS handshake asks for another dial, and clear its
 * failure in that case. */
static bool
should_dial_again(struct rpcrt__client_link *link)
{
    bool again;

    pthread_mutex_lock(&link->lock);
    again = !link->cancelled && atomic_load(&link->has_tls_reason) &&
            link->tls_cause == RPCRT__CAUSE_DIAL_AGAIN;
    if (again) {
        atomic_store(&link->has_tls_reason, false);
    }
    pthread_mutex_unlock(&link->lock);
    return again;
}

/* Move the link to UP or DOWN after a dial that ended with `rv`. Returns OK, or
 * the error for the caller. [no lock] */
static enum rpcrt_code
dial_end(struct rpcrt__client_link *link, int rv,
         const struct rpcrt__error *why, struct rpcrt__error *ret_error)
{
    enum rpcrt_code code = RPCRT_OK;
    pthread_mutex_lock(&link->lock);
    if (rv == 0 && link->connected && !link->pipe_closed && !link->cancelled) {
        link->state = UP;
    } else {
        link->state = DOWN;
        if (link->cancelled) {
            rv = NNG_ECANCELED;
        } else if (rv == 0 && !link->connected) {
            rv = NNG_ENOMEM; /* nng or pipe_added() has dropped the pipe */
        } else if (rv == 0 || rv == NNG_ECLOSED) {
            rv = link->reason == NNG_EPROTO ? NNG_EPROTO : NNG_ECONNSHUT;
        }
        if (why->code != RPCRT_OK) {
            code = rpcrt__error_set(ret_error, why->code, "connect %s: %s",
                                    link->address, why->text);
        } else if (rv == NNG_ECANCELED ? link->tls != NULL
                                       : atomic_load(&link->has_tls_reason)) {
            code = rpcrt__error_set(
                ret_error, RPCRT_UNAVAILABLE, "connect %s: %s", link->address,
                rv == NNG_ECANCELED ? RPCRT__NO_HANDSHAKE : link->tls_reason);
            ret_error->cause = rv == NNG_ECANCELED ? RPCRT__CAUSE_NO_HANDSHAKE
                                                   : link->tls_cause;
        } else {
            code = rpcrt__nng_error(ret_error, rv, "connect", link->address);
        }
    }
    pthread_mutex_unlock(&link->lock);
    return code;
}

enum rpcrt_code
rpcrt__client_link_dial(void *arg, struct rpcrt__error *ret_error)
{
    struct rpcrt__client_link *link = arg;
    bool cancelled;
    int rv = NNG_ECANCELED;
    pthread_mutex_lock(&link->lock);
    link->state = DIALING;
    cancelled = link->cancelled;
    pthread_mutex_unlock(&link->lock);
    if (!cancelled && rpcrt__in_use_enter(&link->in_use)) {
        rv = dial(link);
        for (unsigned i = 0; i < 2 && rv != 0 && should_dial_again(link); i++) {
            rv = dial(link);
        }
        rpcrt__in_use_leave(&link->in_use);
    }
    return dial_end(link, rv, &link->dial_error, ret_error);
}

uint64_t
rpcrt__client_link_moved(void *arg)
{
    struct rpcrt__client_link *link = arg;
    nng_pipe pipe;
    bool connected;

    pthread_mutex_lock(&link->lock);
    pipe = link->pipe;
    connected = link->connected && !link->pipe_closed;
    pthread_mutex_unlock(&link->lock);
    return connected ? rpcrt__nng_moved(pipe) : 0;
}

bool
rpcrt__client_link_is_revoked(void *arg)
{
    const struct rpcrt__client_link *link = arg;

    return link->identity != NULL &&
           rpcrt__tls_identity_revokes(link->identity, &link->serials);
}

void
rpcrt__client_link_disconnect(void *arg)
{
    struct rpcrt__client_link *link = arg;
    enum state state;
    nng_dialer dialer;
    bool first;
    if (!rpcrt__in_use_enter(&link->in_use)) {
        return;
    }
    pthread_mutex_lock(&link->lock);
    state = link->state;
    dialer = link->dialer;
    first = !link->cancelled;
    link->cancelled = true;
    record_failure(link, NNG_ECLOSED);
    pthread_mutex_unlock(&link->lock);
    /* Only closing the dialer ends its dial. nng can't close a dialer and its
     * socket concurrently, which the in-use counter prevents. */
    if (state == DIALING && first) {
        rpcrt__client_link_wake(link); /* there may be no dialer yet */
        (void)nng_dialer_close(dialer);
    } else if (state == UP) {
        prevent_redial(link, dialer);
        (void)nng_pipe_close(link->pipe);
    } else if (state == DOWN) {
        prevent_redial(link, dialer); /* pipe_removed() may come too late */
    }
    rpcrt__in_use_leave(&link->in_use);
}

static void
destroy(void *arg)
{
    struct rpcrt__client_link *link = arg;

    /* Closing a context ends its operations. Stopping an aio instead would
     * crash nng 1.5.2 if the request is still unsent. */
    for (unsigned i = 0; i < link->slots_count; i++) {
        if (link->slots[i].open) {
            (void)nng_ctx_close(link->slots[i].ctx);
        }
    }
    for (unsigned i = 0; i < link->slots_count; i++) {
        if (link->slots[i].receive != NULL) {
            nng_aio_wait(link->slots[i].receive);
            nng_aio_wait(link->slots[i].send);
        }
    }
    if (link->socket.id != 0) {
        (void)nng_close(link->socket);
    }
    for (unsigned i = 0; i < link->slots_count; i++) {
        if (link->slots[i].receive != NULL) {
            nng_msg_free(rpcrt__aio_take_msg(link->slots[i].receive));
            nng_aio_free(link->slots[i].receive);
        }
        if (link->slots[i].send != NULL) {
            nng_msg_free(rpcrt__aio_take_msg(link->slots[i].send));
            nng_aio_free(link->slots[i].send);
        }
    }
    rpcrt__tls_end_free(link->tls);
    rpcrt__serials_free(&link->serials);
    if (link->wake_fd >= 0) {
        (void)close(link->wake_fd);
    }
    (void)pthread_mutex_destroy(&link->lock);
    rpcrt__in_use_fini(&link->in_use);
    if (link->socket.id != 0) {
        rpcrt__nng_closed();
    }
    rpcrt__free(link);
}

void
rpcrt__client_link_free(void *arg)
{
    struct rpcrt__client_link *link = arg;

    if (link != NULL) {
        rpcrt__in_use_close(&link->in_use);
        rpcrt__link_destroy(destroy, link);
    }
}
