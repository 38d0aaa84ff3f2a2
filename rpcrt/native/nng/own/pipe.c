/*
 * nng calls pipe_send() and pipe_recv() under its socket's lock, so neither
 * transfers data or runs a callback: both record the aio and schedule the work.
 * Aio callbacks run with the pipe unlocked. "[locked]" means that the caller
 * holds pipe->lock.
 *
 * One thread reads at a time, so that messages stay in order and in that
 * thread's CPU cache. If a callback blocks the reader for a whole tick, another
 * thread takes over.
 */
#define _GNU_SOURCE /* for struct ucred */
#include "native/nng/own/pipe.h"

#include "core/clock.h"
#include "core/lock.h"
#include "net/descriptor.h"
#include "native/nng/own/socket.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

/* Event masks. These bits have the same values for epoll and for poll(). */
#define READABLE ((unsigned)(EPOLLIN | EPOLLRDHUP))
#define BROKEN ((unsigned)(EPOLLHUP | EPOLLERR))

#define TICK_NS (2 * RPCRT__MS)
/* The most messages read in a row before other connections get a turn. */
#define READ_BATCH 128u
/* How many read passes use EPOLLONESHOT after an event arrived during a read.
 * Edge-triggered events need no system call to rearm, but wake a second thread
 * in vain while the first is still reading. */
#define N_SINGLE 64u

#define PROTOCOL_REP 0x31u /* nng's number for a server's side */

#define FRAMER "rpcrt:framer" /* pipe option: pointer to the framer */

#define PIPE_OF(source) RPCRT__ELEMENT(source, struct rpcrt__pipe, source)

/* -- the lock -------------------------------------------------------------- */

/* Lock the pipe ahead of a thread that is reading or writing a large message.
 * This is for callers that block others while they wait, such as those holding
 * nng's socket lock, which all of the socket's connections need. */
static void
lock_with_priority(struct rpcrt__pipe *pipe)
{
    if (pthread_mutex_trylock(&pipe->lock) != 0) {
        pthread_mutex_lock(&pipe->next);
        pthread_mutex_lock(&pipe->lock);
        pthread_mutex_unlock(&pipe->next);
    }
}

/* Let a thread that is waiting in lock_with_priority() have the lock. Merely
 * unlocking and locking again wouldn't ensure that. [locked; unlocks
 * meanwhile] */
static void
yield_lock(struct rpcrt__pipe *pipe)
{
    pthread_mutex_unlock(&pipe->lock);
    pthread_mutex_lock(&pipe->next);
    pthread_mutex_unlock(&pipe->next);
    pthread_mutex_lock(&pipe->lock);
}

/* -- watching for events --------------------------------------------------- */

/* [locked] */
static unsigned
wanted(const struct rpcrt__pipe *pipe)
{
    bool reads = pipe->reading && !pipe->lent
                     ? pipe->n_single == 0
                     : pipe->receiving != NULL || pipe->greeted != NULL;

    RPCRT__HOLDS(&pipe->lock);
    return (reads ? READABLE : 0) |
           (pipe->framer.write_blocked ? EPOLLOUT : 0u);
}

/* Update the events that the poller watches for this pipe. If the pipe is lent,
 * watch none, and wake the polling caller if it needs to wait for more.
 * [locked] */
static void
watch(struct rpcrt__pipe *pipe)
{
    unsigned events = wanted(pipe);

    RPCRT__HOLDS(&pipe->lock);
    if (pipe->framer.closed) {
        return;
    }
    if (pipe->lent) {
        if (pipe->polled != 0 && (events & ~pipe->polled) != 0) {
            rpcrt__eventfd_raise(pipe->wake_fd);
        }
        events = 0;
    } else if (events != 0) {
        events |= pipe->n_single > 0 || pipe->greeted != NULL ? EPOLLONESHOT
                                                              : EPOLLET;
    }
    if (events != pipe->watched) {
        pipe->watched = events;
        rpcrt__source_watch(&pipe->source, events);
    }
}

/* Schedule pipe_tick() for the next tick, unless it is scheduled already.
 * [locked] */
static void
await_tick(struct rpcrt__pipe *pipe)
{
    RPCRT__HOLDS(&pipe->lock);
    if (!pipe->timed) {
        pipe->timed = true;
        /* Align the time, so that all pipes share one timer event. */
        rpcrt__source_time(&pipe->source,
                           (rpcrt__now_ns() / TICK_NS + 1) * TICK_NS);
    }
}

/* [locked] */
static void
use(struct rpcrt__pipe *pipe)
{
    pipe->used = true;
    await_tick(pipe);
}

/* -- writing --------------------------------------------------------------- */

/* Write pending messages until none is left or the socket is full. The caller
 * must have set `writing`, which this clears. [locked; unlocks meanwhile] */
static void
write_all(struct rpcrt__pipe *pipe)
{
    nni_aio *aio;
    int rv;

    RPCRT__HOLDS(&pipe->lock);
    while ((aio = pipe->sending) != NULL &&
           (rv = rpcrt__framer_flush(&pipe->framer)) != NNG_EAGAIN) {
        if (rv == NNG_EINTR) {
            yield_lock(pipe);
            continue;
        }
        pipe->sending = NULL;
        pthread_mutex_unlock(&pipe->lock);
        if (rv == 0) {
            nng_msg_free(rpcrt__aio_take_msg(aio));
        }
        nni_aio_finish_sync(aio, rv, 0);
        pthread_mutex_lock(&pipe->lock);
    }
    pipe->writing = false;
}

static void
write_task(void *arg)
{
    struct rpcrt__pipe *pipe = arg;

    pthread_mutex_lock(&pipe->lock);
    write_all(pipe);
    if (pipe->framer.write_blocked) {
        watch(pipe);
    }
    pthread_mutex_unlock(&pipe->lock);
}

static void
pipe_send(void *arg, nni_aio *aio)
{
    struct rpcrt__pipe *pipe = arg;

    if (nni_aio_begin(aio) != 0) {
        nng_msg_free(rpcrt__aio_take_msg(aio)); /* no callback will run to free
                                                   it */
        return;
    }
    lock_with_priority(pipe);
    if (pipe->framer.closed) {
        nni_aio_finish_error(aio, NNG_ECLOSED);
    } else {
        pipe->sending = aio;
        rpcrt__framer_send(&pipe->framer, nni_aio_get_msg(aio));
        if (!pipe->writing) {
            pipe->writing = true;
            /* The task runs later, in rpcrt__nng_send() or on a poller
             * thread. */
            nni_task_dispatch(&pipe->write_task);
        }
    }
    pthread_mutex_unlock(&pipe->lock);
}

/* -- reading --------------------------------------------------------------- */

/* Queue a task to read input whose epoll event has been consumed already, if
 * nng is waiting for a message. [locked] */
static void
read_later(struct rpcrt__pipe *pipe)
{
    RPCRT__HOLDS(&pipe->lock);
    if (pipe->unread && pipe->receiving != NULL && !pipe->read_queued) {
        pipe->read_queued = true;
        nni_task_dispatch(&pipe->read_task);
    }
}

/* The message that this thread is delivering, if the next one has been read. */
static _Thread_local struct {
    const nng_msg *msg;
    uint64_t n_read;
} followed;

uint64_t
rpcrt__msg_n_read(struct rpcrt__msg *msg)
{
    bool is_followed = followed.msg == rpcrt__msg_to_nng(msg);

    followed.msg = NULL;
    return is_followed ? followed.n_read : 0;
}

/* Become the pipe's reader, and deliver up to READ_BATCH received messages to
 * nng. [locked; unlocks meanwhile] */
static void
read_all(struct rpcrt__pipe *pipe)
{
    unsigned reader = ++pipe->reader;
    nni_aio *aio;

    RPCRT__HOLDS(&pipe->lock);
    pipe->reading = true;
    for (unsigned n = 0; n < READ_BATCH && (aio = pipe->receiving) != NULL;
         n++) {
        nng_msg *msg = NULL;
        int rv = rpcrt__framer_receive(&pipe->framer, &msg);

        if (rv == NNG_EAGAIN) {
            pipe->unread = false;
            break;
        }
        use(pipe);
        if (rv == NNG_EINTR) {
            yield_lock(pipe);
        } else {
            pipe->receiving = NULL;
            if (rv == 0 && pipe->framer.options.protocol == PROTOCOL_REP &&
                rpcrt__framer_peek(&pipe->framer)) {
                followed.msg = msg;
                followed.n_read = pipe->framer.n_messages;
            }
            pthread_mutex_unlock(&pipe->lock);
            nni_aio_set_msg(aio, msg);
            nni_aio_finish_sync(aio, rv, 0);
            followed.msg = NULL;
            pthread_mutex_lock(&pipe->lock);
        }
        if (pipe->reader != reader) {
            return;
        }
    }
    pipe->reading = false;
    pipe->n_single -= pipe->n_single > 0;
    read_later(pipe);
}

static void
read_task(void *arg)
{
    struct rpcrt__pipe *pipe = arg;

    pthread_mutex_lock(&pipe->lock);
    pipe->read_queued = false;
    if (!pipe->reading) {
        read_all(pipe);
        watch(pipe);
    }
    pthread_mutex_unlock(&pipe->lock);
}

static void
pipe_recv(void *arg, nni_aio *aio)
{
    struct rpcrt__pipe *pipe = arg;

    if (nni_aio_begin(aio) != 0) {
        return;
    }
    lock_with_priority(pipe);
    if (pipe->framer.closed) {
        nni_aio_finish_error(aio, NNG_ECLOSED);
    } else {
        pipe->receiving = aio;
        if (!pipe->reading) {
            read_later(pipe);
            watch(pipe);
        }
    }
    pthread_mutex_unlock(&pipe->lock);
}

/* -- events ---------------------------------------------------------------- */

/* Record from `events` that the socket has become readable or writable.
 * [locked] */
static void
note(struct rpcrt__pipe *pipe, unsigned events)
{
    RPCRT__HOLDS(&pipe->lock);
    if ((events & (READABLE | BROKEN)) != 0) {
        rpcrt__framer_readable(&pipe->framer,
                               (events & (EPOLLRDHUP | BROKEN)) != 0);
        pipe->unread = true;
    }
    if ((events & (EPOLLOUT | BROKEN)) != 0) {
        pipe->framer.write_blocked = false;
    }
}

/* Write and read as far as the socket allows. With `take_over`, read even if
 * another thread is the reader. [locked; unlocks meanwhile] */
static void
work(struct rpcrt__pipe *pipe, bool take_over)
{
    RPCRT__HOLDS(&pipe->lock);
    if (pipe->sending != NULL && !pipe->writing &&
        !pipe->framer.write_blocked) {
        pipe->writing = true;
        write_all(pipe);
        if (pipe->framer.write_blocked) {
            watch(pipe); /* Watch for EPOLLOUT now, because a callback of
                            read_all() may block. */
        }
    }
    if (pipe->unread && (!pipe->reading || take_over)) {
        read_all(pipe);
    }
    watch(pipe);
}

/* Continue the greetings, and call pipe->greeted if they end. [locked;
 * unlocks] */
static void
greet(struct rpcrt__pipe *pipe)
{
    rpcrt__greeted_fn *greeted = pipe->greeted;
    const struct rpcrt__framer_options *options = &pipe->framer.options;
    /* After TLS 1.3's handshake, the server's greeting is a round trip away. */
    bool waits = options->tls == NULL || options->protocol == PROTOCOL_REP;
    int rv = pipe->abort_error != 0 ? pipe->abort_error
                                    : rpcrt__framer_greet(&pipe->framer, waits);

    RPCRT__HOLDS(&pipe->lock);
    if (rv != NNG_EAGAIN) {
        pipe->greeted = NULL;
    }
    if (rv != NNG_EAGAIN && rv != 0) {
        rpcrt__framer_close(&pipe->framer);
    }
    watch(pipe);
    pthread_mutex_unlock(&pipe->lock);
    if (rv != NNG_EAGAIN) {
        greeted(pipe->greeted_arg, pipe, rv);
    }
}

static void
pipe_ready(struct rpcrt__source *source, unsigned events)
{
    struct rpcrt__pipe *pipe = PIPE_OF(source);

    pthread_mutex_lock(&pipe->lock);
    if ((pipe->watched & EPOLLONESHOT) != 0) {
        pipe->watched = 0;
    }
    note(pipe, events);
    if (pipe->greeted != NULL) {
        greet(pipe);
        return;
    }
    if (pipe->reading && (events & READABLE) != 0) {
        pipe->n_single = N_SINGLE;
    }
    work(pipe, false);
    pthread_mutex_unlock(&pipe->lock);
}

/* [locked] */
static void
take_back(struct rpcrt__pipe *pipe)
{
    RPCRT__HOLDS(&pipe->lock);
    pipe->lent = false;
    if (pipe->polled != 0) {
        rpcrt__eventfd_raise(pipe->wake_fd);
    }
    watch(pipe);
}

/* Take the pipe away from a reader that has been stuck for a whole tick, or
 * from a borrower that hasn't polled for that long. */
static void
pipe_tick(struct rpcrt__source *source)
{
    struct rpcrt__pipe *pipe = PIPE_OF(source);
    bool unpolled;

    lock_with_priority(pipe);
    pipe->timed = false;
    unpolled = pipe->lent && pipe->polled == 0;
    if (pipe->used && (pipe->reading || unpolled)) {
        await_tick(pipe);
    } else if (!pipe->used) {
        if (pipe->reading) {
            pipe->reading = false;
            pipe->reader++;
            read_later(pipe);
        }
        pipe->lent &= !unpolled;
        watch(pipe);
    }
    pipe->used = false;
    pthread_mutex_unlock(&pipe->lock);
}

/* -- polling by callers ---------------------------------------------------- */

/* Hold and lock the pipe with this id. Returns NULL if it no longer exists. */
static struct rpcrt__pipe *
enter(uint32_t id)
{
    struct rpcrt__source *source = rpcrt__source_hold(id);

    if (source == NULL) {
        return NULL;
    }
    pthread_mutex_lock(&PIPE_OF(source)->lock);
    return PIPE_OF(source);
}

static void
leave(struct rpcrt__pipe *pipe)
{
    pthread_mutex_unlock(&pipe->lock);
    rpcrt__source_release(&pipe->source);
}

void
rpcrt__nng_lend(uint32_t id, bool lent)
{
    struct rpcrt__pipe *pipe = enter(id);

    if (pipe == NULL) {
        return;
    }
    if (lent) {
        pipe->lent = true;
        use(pipe);
        watch(pipe);
    } else if (pipe->lent) {
        take_back(pipe);
    }
    leave(pipe);
}

/* Wait for the socket or for the caller's eventfd. Returns the socket's events.
 * [locked; unlocks meanwhile] */
static unsigned
await_events(struct rpcrt__pipe *pipe, int wake_fd)
{
    struct pollfd fds[] = {
        {.fd = pipe->source.fd, .events = (short)wanted(pipe)},
        {.fd = wake_fd, .events = POLLIN},
    };
    uint64_t count;
    bool failed;

    RPCRT__HOLDS(&pipe->lock);
    pipe->polled = wanted(pipe) | BROKEN;
    pipe->wake_fd = wake_fd;
    pthread_mutex_unlock(&pipe->lock);
    failed = (poll(fds, 2, -1) < 0 && errno != EINTR) ||
             (fds[1].revents != 0 && read(wake_fd, &count, sizeof count) < 0);
    pthread_mutex_lock(&pipe->lock);
    pipe->polled = 0;
    if (failed || ((unsigned)fds[0].revents & (BROKEN | POLLNVAL)) != 0) {
        pipe->lent = false; /* poll() would return at once from now on */
    }
    return (unsigned)fds[0].revents;
}

bool
rpcrt__nng_poll(uint32_t id, int wake_fd)
{
    struct rpcrt__pipe *pipe = enter(id);
    bool lent;

    if (pipe == NULL) {
        return false;
    }
    lent = pipe->lent && pipe->polled == 0 && !pipe->framer.closed;
    if (lent) {
        unsigned events = await_events(pipe, wake_fd);

        use(pipe);
        note(pipe, events);
        work(pipe, (events & READABLE) != 0);
        lent = pipe->lent;
    }
    leave(pipe);
    return lent;
}

/* -- options --------------------------------------------------------------- */

static uint16_t
pipe_peer(void *arg)
{
    const struct rpcrt__pipe *pipe = arg;

    return pipe->framer.options.peer_protocol;
}

/* Get the value of a uint64_t option. Returns false for other options, and if
 * the value isn't available. */
static bool
number_of(struct rpcrt__pipe *pipe, const char *name, uint64_t *ret_number)
{
    bool uid = strcmp(name, NNG_OPT_IPC_PEER_UID) == 0;
    bool gid = strcmp(name, NNG_OPT_IPC_PEER_GID) == 0;
    struct ucred peer;
    socklen_t size = sizeof peer;

    if (strcmp(name, RPCRT__NNG_POLL_ID) == 0) {
        *ret_number = pipe->source.id;
    } else if (strcmp(name, RPCRT__NNG_IS_UNIX) == 0) {
        *ret_number = rpcrt__descriptor_is_unix(pipe->source.fd);
    } else if (strcmp(name, RPCRT__NNG_MOVED) == 0) {
        *ret_number = rpcrt__framer_moved(&pipe->framer);
    } else if ((uid || gid || strcmp(name, NNG_OPT_IPC_PEER_PID) == 0) &&
               pipe->framer.options.has_process && !pipe->in_process &&
               getsockopt(pipe->source.fd, SOL_SOCKET, SO_PEERCRED, &peer,
                          &size) == 0) {
        *ret_number = uid ? peer.uid : gid ? peer.gid : (uint64_t)peer.pid;
    } else {
        return false;
    }
    return true;
}

static int
pipe_getopt(void *arg, const char *name, void *to, size_t *size, nni_type type)
{
    struct rpcrt__pipe *pipe = arg;
    nng_sockaddr address;
    uint64_t number;
    int rv = NNG_ENOTSUP;

    pthread_mutex_lock(&pipe->lock);
    if (number_of(pipe, name, &number)) {
        rv = nni_copyout_u64(number, to, size, type);
    } else if (strcmp(name, RPCRT__NNG_GREETING) == 0) {
        rv = nni_copyout_int(pipe->framer.greeting, to, size, type);
    } else if (strcmp(name, FRAMER) == 0) {
        rv = nni_copyout_ptr(&pipe->framer, to, size, type);
    } else if (strcmp(name, NNG_OPT_REMADDR) == 0) {
        rv = rpcrt__socket_address(pipe->source.fd, true, &address);
        rv = rv == 0 ? nni_copyout_sockaddr(&address, to, size, type) : rv;
    }
    pthread_mutex_unlock(&pipe->lock);
    return rv;
}

void
rpcrt__nng_peer_certificate(nng_pipe pipe, struct rpcrt__peer_info *info)
{
    void *found = NULL;
    const struct rpcrt__framer *framer =
        nng_pipe_get_ptr(pipe, FRAMER, &found) == 0 ? found : NULL;

    if (framer != NULL && framer->tls != NULL) {
        framer->calls->peer(framer->tls, info);
    }
}

/* -- creation and destruction ---------------------------------------------- */

int
rpcrt__pipe_new(int fd, const struct rpcrt__framer_options *options,
                struct rpcrt__pipe **ret_pipe)
{
    struct rpcrt__pipe *pipe = nni_zalloc(sizeof *pipe);
    int rv;

    if (pipe == NULL) {
        (void)shutdown(fd, SHUT_RDWR); /* the program may have a duplicate */
        (void)close(fd);
        return NNG_ENOMEM;
    }
    pipe->source =
        (struct rpcrt__source){.ready = pipe_ready, .due = pipe_tick, .fd = fd};
    pipe->unread = true; /* a message can arrive along with the greeting */
    rpcrt__list_init(&pipe->node);
    (void)pthread_mutex_init(&pipe->next, NULL);
    (void)pthread_mutex_init(&pipe->lock, NULL);
    nni_task_init(&pipe->read_task, NULL, read_task, pipe);
    nni_task_init(&pipe->write_task, NULL, write_task, pipe);
    rv = rpcrt__framer_init(&pipe->framer, fd, options);
    if (rv == 0) {
        rv = rpcrt__source_add(&pipe->source);
    }
    if (rv != 0) {
        rpcrt__pipe_free(pipe);
        return rv;
    }
    *ret_pipe = pipe;
    return 0;
}

void
rpcrt__pipe_greet(struct rpcrt__pipe *pipe, rpcrt__greeted_fn *greeted,
                  void *arg)
{
    pthread_mutex_lock(&pipe->lock);
    pipe->greeted = greeted;
    pipe->greeted_arg = arg;
    pipe->framer.write_blocked = true; /* watch EPOLLOUT, to get an event at
                                          once */
    watch(pipe);
    pthread_mutex_unlock(&pipe->lock);
}

void
rpcrt__pipe_abort_greeting(struct rpcrt__pipe *pipe, int rv)
{
    pthread_mutex_lock(&pipe->lock);
    if (pipe->greeted != NULL) {
        pipe->abort_error = rv;
        /* Closing may write to the program's log, so we only trigger an event,
         * whose handler closes the pipe. */
        pipe->framer.write_blocked = true;
        watch(pipe);
    }
    pthread_mutex_unlock(&pipe->lock);
}

static int
pipe_init(void *arg, nni_pipe *pipe)
{
    (void)arg;
    (void)pipe;
    return 0;
}

/* Close the pipe, and fail its pending aios. nng calls this whenever it closes
 * a pipe's aios, so they need no cancel function. */
static void
pipe_close(void *arg)
{
    struct rpcrt__pipe *pipe = arg;

    pthread_mutex_lock(&pipe->lock);
    if (pipe->sending != NULL) {
        /* Try to flush the message, because its sender already regards it as
         * sent. */
        while (rpcrt__framer_flush(&pipe->framer) == NNG_EINTR) {
        }
        nni_aio_finish_error(pipe->sending, NNG_ECLOSED);
    }
    if (pipe->receiving != NULL) {
        nni_aio_finish_error(pipe->receiving, NNG_ECLOSED);
    }
    pipe->sending = NULL;
    pipe->receiving = NULL;
    pipe->greeted = NULL;
    rpcrt__framer_close(&pipe->framer);
    take_back(pipe);
    pthread_mutex_unlock(&pipe->lock);
}

/* Wait for threads that are about to finish an aio, because nng 1.10 doesn't
 * wait for them. */
static void
pipe_stop(void *arg)
{
    struct rpcrt__pipe *pipe = arg;

    rpcrt__source_remove(&pipe->source);
    nni_task_wait(&pipe->read_task);
    nni_task_wait(&pipe->write_task);
}

void
rpcrt__pipe_free(void *arg)
{
    struct rpcrt__pipe *pipe = arg;

    pipe_close(pipe);
    pipe_stop(pipe);
    rpcrt__framer_fini(&pipe->framer);
    (void)pthread_mutex_destroy(&pipe->lock);
    (void)pthread_mutex_destroy(&pipe->next);
    nni_free(pipe, sizeof *pipe);
}

const nni_sp_pipe_ops rpcrt__pipe_ops = {
    .p_init = pipe_init,
    .p_fini = rpcrt__pipe_free,
    .p_stop = pipe_stop,
    .p_send = pipe_send,
    .p_recv = pipe_recv,
    .p_close = pipe_close,
    .p_peer = pipe_peer,
    .p_getopt = pipe_getopt,
};
