/*
 * A server's link: one REP socket with any number of listeners, and the
 * contexts (slots) that receive requests, hold them and send replies. listen.c
 * has the listeners. A slot has these states:
 *
 *   IDLE       -> RECEIVING  when too few slots are receiving
 *   RECEIVING  -> HELD       when a request arrives; or -> IDLE on an error
 *   HELD       -> SENDING    on reply(); or -> IDLE on forget()
 *   SENDING    -> RECEIVING  when sent; or -> IDLE if enough are receiving
 *
 * A slot's operations follow one another, so only one thread uses it at a time;
 * shared members are atomic or guarded by the lock. If no context is receiving,
 * nng doesn't read a pipe, and so misses its disconnect. That is why
 * `receiving_min` slots are kept receiving.
 *
 * An idle connection holds several slots, and an aio is larger than a context.
 * So a slot has an aio (a "carrier") only while it receives or sends.
 */
#include "native/nng/server_link.h"

#include "core/alloc.h"

#include <limits.h>
#include <nng/protocol/reqrep0/rep.h>
#include <stdio.h>
#include <string.h>

/* -- the set of peers ------------------------------------------------------ */

/* A hash set of the ids of a server link's connections, with linear probing.
 * The caller does the locking. */

#define BUCKETS_MIN 64u

/* Return the bucket that holds `peer`, or the free bucket where it belongs. */
static size_t
bucket_of(const struct rpcrt__peers *peers, uint32_t peer)
{
    size_t i = peer & peers->mask;
    while (peers->buckets[i] != 0 && peers->buckets[i] != peer) {
        i = (i + 1) & peers->mask;
    }
    return i;
}

static bool
grow(struct rpcrt__peers *peers)
{
    struct rpcrt__peers bigger = {.count = peers->count};
    size_t now = peers->buckets == NULL ? 0 : peers->mask + 1;
    size_t size = now == 0 ? BUCKETS_MIN : now * 2;
    bigger.buckets = rpcrt__calloc(size, sizeof(*bigger.buckets));
    if (bigger.buckets == NULL) {
        return false;
    }
    bigger.mask = size - 1;
    for (size_t i = 0; i < now; i++) {
        if (peers->buckets[i] != 0) {
            size_t to = bucket_of(&bigger, peers->buckets[i]);
            bigger.buckets[to] = peers->buckets[i];
        }
    }
    rpcrt__free(peers->buckets);
    *peers = bigger;
    return true;
}

void
rpcrt__peers_fini(struct rpcrt__peers *peers)
{
    rpcrt__free(peers->buckets);
    peers->buckets = NULL;
    peers->mask = 0;
    peers->count = 0;
}

bool
rpcrt__peers_add(struct rpcrt__peers *peers, uint32_t peer)
{
    if ((peers->buckets == NULL || peers->count * 2 > peers->mask) &&
        !grow(peers)) {
        return false;
    }
    peers->buckets[bucket_of(peers, peer)] = peer;
    peers->count++;
    return true;
}

bool
rpcrt__peers_has(const struct rpcrt__peers *peers, uint32_t peer)
{
    return peers->buckets != NULL &&
           peers->buckets[bucket_of(peers, peer)] == peer;
}

bool
rpcrt__peers_remove(struct rpcrt__peers *peers, uint32_t peer)
{
    size_t hole;
    if (!rpcrt__peers_has(peers, peer)) {
        return false;
    }
    hole = bucket_of(peers, peer);
    peers->buckets[hole] = 0;
    peers->count--;
    /* The removed entry may have displaced later ones, up to the next free
     * bucket. Insert those again. */
    for (size_t i = (hole + 1) & peers->mask; peers->buckets[i] != 0;
         i = (i + 1) & peers->mask) {
        uint32_t moved = peers->buckets[i];
        peers->buckets[i] = 0;
        peers->buckets[bucket_of(peers, moved)] = moved;
    }
    return true;
}

/* -- carriers -------------------------------------------------------------- */

static void carrier_done(void *arg);

/* Take a spare carrier, or allocate one. Returns NULL if out of memory. The
 * caller must have entered link->in_use. */
static struct rpcrt__server_carrier *
carrier_take(struct rpcrt__server_link *link)
{
    struct rpcrt__server_carrier *carrier;

    pthread_mutex_lock(&link->lock);
    carrier = link->spare;
    if (carrier != NULL) {
        link->spare = carrier->next_spare;
    }
    pthread_mutex_unlock(&link->lock);
    if (carrier != NULL) {
        return carrier;
    }
    carrier = rpcrt__calloc(1, sizeof(*carrier));
    if (carrier == NULL ||
        nng_aio_alloc(&carrier->aio, carrier_done, carrier) != 0) {
        rpcrt__free(carrier);
        return NULL;
    }
    carrier->link = link;
    pthread_mutex_lock(&link->lock);
    carrier->next = link->carriers;
    link->carriers = carrier;
    pthread_mutex_unlock(&link->lock);
    return carrier;
}

/* Return a carrier to the spare list. Another thread may use it at once. */
static void
carrier_release(struct rpcrt__server_carrier *carrier)
{
    struct rpcrt__server_link *link = carrier->link;

    pthread_mutex_lock(&link->lock);
    carrier->next_spare = link->spare;
    link->spare = carrier;
    pthread_mutex_unlock(&link->lock);
}

static void
carrier_receive(struct rpcrt__server_carrier *carrier)
{
    struct rpcrt__server_link *link = carrier->link;
    if (!rpcrt__in_use_enter(&link->in_use)) {
        return;
    }
    carrier->job = RPCRT__RECEIVING;
    atomic_fetch_add(&link->receiving, 1);
    nng_ctx_recv(link->slots[carrier->slot].ctx, carrier->aio);
    rpcrt__in_use_leave(&link->in_use);
}

/* -- slots ----------------------------------------------------------------- */

#define NO_SLOT UINT_MAX
/* After sending a reply, a slot receives again unless this many more than
 * `receiving_min` are receiving. A request that finds no receiving slot costs a
 * thread switch. */
#define RECEIVING_SPARE 64u

/* Take an idle slot, or open a new one. Sets `*ret_slot` to NO_SLOT if
 * `slots_max` are in use, or on failure. Returns 0 or an nng error.
 * [grow_lock] */
static int
slot_take(struct rpcrt__server_link *link, unsigned *ret_slot)
{
    int rv = 0;

    pthread_mutex_lock(&link->lock);
    *ret_slot = link->first_idle;
    if (link->first_idle != NO_SLOT) {
        link->first_idle = link->slots[link->first_idle].next;
    }
    pthread_mutex_unlock(&link->lock);
    if (*ret_slot == NO_SLOT && link->slots_count < link->options.slots_max) {
        rv = nng_ctx_open(&link->slots[link->slots_count].ctx, link->socket);
        *ret_slot = rv == 0 ? link->slots_count++ : NO_SLOT;
    }
    return rv;
}

/* Start receiving on more slots, until `receiving_min` are receiving or
 * `slots_max` are in use. Returns 0 or an nng error. */
static int
server_link_grow(struct rpcrt__server_link *link)
{
    int rv = 0;
    if (atomic_load(&link->receiving) >= link->options.receiving_min ||
        !rpcrt__in_use_enter(&link->in_use)) {
        return 0;
    }
    pthread_mutex_lock(&link->grow_lock);
    /* Once the link is closed no slot starts receiving, so the count would
     * never rise. */
    while (atomic_load(&link->receiving) < link->options.receiving_min &&
           !rpcrt__in_use_closed(&link->in_use)) {
        struct rpcrt__server_carrier *carrier = carrier_take(link);

        if (carrier == NULL) {
            rv = NNG_ENOMEM;
            break;
        }
        rv = slot_take(link, &carrier->slot);
        if (carrier->slot == NO_SLOT) {
            carrier_release(carrier);
            break;
        }
        carrier_receive(carrier);
    }
    pthread_mutex_unlock(&link->grow_lock);
    rpcrt__in_use_leave(&link->in_use);
    return rv;
}

void
rpcrt__server_link_forget(struct rpcrt__server_link *link, unsigned slot)
{
    /* The nng context drops its request when it next receives. */
    pthread_mutex_lock(&link->lock);
    link->slots[slot].next = link->first_idle;
    link->first_idle = slot;
    pthread_mutex_unlock(&link->lock);
    server_link_grow(link);
}

/* Finish sending a reply, and let its slot receive again or become idle. This
 * may run inside rpcrt__server_link_reply(), whose caller may hold any lock. */
static void
carrier_sent(struct rpcrt__server_carrier *carrier, int rv, nng_msg *msg)
{
    struct rpcrt__server_link *link = carrier->link;
    unsigned slot = carrier->slot;
    if (rv != 0) {
        nng_msg_free(msg); /* nng doesn't free the message of a failed send */
    }
    link->options.on_sent(carrier->sender, slot);
    if (rv != 0) {
        /* The peer would wait for this message's sequence number for ever. */
        rpcrt__server_link_disconnect(link, link->slots[slot].peer);
    }
    if (atomic_load(&link->receiving) <
        link->options.receiving_min + RECEIVING_SPARE) {
        carrier_receive(carrier);
    } else {
        carrier_release(carrier);
        rpcrt__server_link_forget(link, slot);
    }
}

static void
slot_received(struct rpcrt__server_link *link, unsigned slot, nng_msg *msg)
{
    uint32_t peer = (uint32_t)nng_pipe_id(nng_msg_get_pipe(msg));
    bool known;
    pthread_mutex_lock(&link->lock);
    known = rpcrt__peers_has(&link->peers, peer);
    pthread_mutex_unlock(&link->lock);
    if (known && nng_msg_len(msg) > link->options.message_size_max) {
        rpcrt__server_link_disconnect(link,
                                      peer); /* nng's own limit is slightly
                                                higher */
        known = false;
    }
    if (!known) {
        nng_msg_free(msg);
        rpcrt__server_link_forget(link, slot);
        return;
    }
    link->slots[slot].peer = peer;
    link->options.on_request(link->arg, slot, peer, rpcrt__msg_from_nng(msg));
}

static void
carrier_done(void *arg)
{
    struct rpcrt__server_carrier *carrier = arg;
    struct rpcrt__server_link *link = carrier->link;
    unsigned slot = carrier->slot;
    int rv = nng_aio_result(carrier->aio);
    nng_msg *msg = rpcrt__aio_take_msg(carrier->aio);
    if (carrier->job == RPCRT__SENDING) {
        carrier_sent(carrier, rv, msg);
        return;
    }
    if (carrier->job == RPCRT__CLOSING) {
        rpcrt__server_link_pipe_event(carrier->pipe, NNG_PIPE_EV_REM_POST,
                                      link);
        carrier_release(carrier);
        return;
    }
    /* Release the carrier before lowering the count, so that a replacement slot
     * can use it without allocating. */
    carrier_release(carrier);
    atomic_fetch_sub(&link->receiving, 1);
    if (rpcrt__in_use_closed(&link->in_use)) {
        nng_msg_free(msg);
    } else if (rv != 0) {
        rpcrt__server_link_forget(link, slot);
    } else {
        server_link_grow(link);
        slot_received(link, slot, msg);
    }
}

void
rpcrt__server_link_reply(struct rpcrt__server_link *link, unsigned slot,
                         struct rpcrt__msg *msg, void *sender)
{
    struct rpcrt__server_carrier *carrier;
    if (!rpcrt__in_use_enter(&link->in_use)) {
        rpcrt__msg_free(msg);
        link->options.on_sent(sender, slot);
        return;
    }
    carrier = carrier_take(link);
    if (carrier != NULL) {
        carrier->slot = slot;
        carrier->job = RPCRT__SENDING;
        carrier->sender = sender;
        nng_aio_set_msg(carrier->aio, rpcrt__msg_to_nng(msg));
        (void)rpcrt__nng_send(link->slots[slot].ctx, carrier->aio, NULL);
    } else {
        rpcrt__msg_free(msg);
        link->events.on_warning(link->arg,
                                "connection closed: no memory to send a reply",
                                RPCRT__CAUSE_OTHER);
        link->options.on_sent(sender, slot);
        rpcrt__server_link_disconnect(link, link->slots[slot].peer);
        rpcrt__server_link_forget(link, slot);
    }
    rpcrt__in_use_leave(&link->in_use);
}

/* Report a closed pipe after a second, unless nng has done so by then. The
 * distribution's nng reports all pipes on one thread, which can hang for good
 * if a pipe is closed in the middle of a message. The session would then stay
 * for ever, and hold up a drain. Does nothing if out of memory. The caller must
 * have entered link->in_use. */
static void
report_later([[maybe_unused]] struct rpcrt__server_link *link,
             [[maybe_unused]] nng_pipe pipe)
{
#ifdef RPCRT__NNG_STOCK
    struct rpcrt__server_carrier *carrier = carrier_take(link);

    if (carrier != nullptr) {
        carrier->job = RPCRT__CLOSING;
        carrier->pipe = pipe;
        nng_sleep_aio(1000, carrier->aio);
    }
#endif
}

void
rpcrt__server_link_disconnect(struct rpcrt__server_link *link, uint32_t peer)
{
    nng_pipe pipe = {.id = peer};
    if (rpcrt__in_use_enter(&link->in_use)) {
        (void)nng_pipe_close(pipe);
        report_later(link, pipe);
        rpcrt__in_use_leave(&link->in_use);
    }
}

uint64_t
rpcrt__server_link_moved(struct rpcrt__server_link *link, uint32_t peer)
{
    const nng_pipe pipe = {.id = peer};
    uint64_t moved = 0;

    if (rpcrt__in_use_enter(&link->in_use)) {
        moved = rpcrt__nng_moved(pipe);
        rpcrt__in_use_leave(&link->in_use);
    }
    return moved;
}

/* -- creation and destruction ---------------------------------------------- */

static int
socket_open(struct rpcrt__server_link *link)
{
    int rv = rpcrt__nng_open(nng_rep0_open, &link->socket);
    if (rv != 0) {
        link->socket.id = 0;
        return rv;
    }
    if ((rv = nng_socket_set_int(link->socket, NNG_OPT_MAXTTL, 1)) != 0 ||
        (rv = nng_socket_set_size(link->socket, NNG_OPT_RECVMAXSZ,
                                  link->options.message_size_max +
                                      RPCRT__NNG_HEADER_MAX)) != 0 ||
        (rv = nng_pipe_notify(link->socket, NNG_PIPE_EV_ADD_PRE,
                              rpcrt__server_link_pipe_event, link)) != 0 ||
        (rv = nng_pipe_notify(link->socket, NNG_PIPE_EV_REM_POST,
                              rpcrt__server_link_pipe_event, link)) != 0) {
        return rv;
    }
    return server_link_grow(link);
}

/* Log that the distribution's nng is in use, and its defects. */
static void
warn_of_stock(const struct rpcrt__server_link *link)
{
#ifdef RPCRT__NNG_STOCK
    char line[RPCRT_TEXT_SIZE];

    (void)snprintf(
        line, sizeof(line),
        "nng %s is linked with its own transports: a connection that "
        "ends beside a call can end this process or keep it from "
        "closing others, and TLS handshakes have no time limit",
        nng_version());
    link->events.on_warning(link->arg, line, RPCRT__CAUSE_OTHER);
#else
    (void)link;
#endif
}

enum rpcrt_code
rpcrt__server_link_new(const struct rpcrt__rep_options *options,
                       const struct rpcrt__server_link_events *events,
                       void *arg, struct rpcrt__error *ret_error,
                       struct rpcrt__server_link **ret_link)
{
    struct rpcrt__server_link *link;
    int rv = NNG_ENOMEM;
    link = rpcrt__calloc(1, sizeof(*link));
    if (link == NULL || !rpcrt__in_use_init(&link->in_use)) {
        rpcrt__free(link);
        return rpcrt__nng_error(ret_error, rv, "open", "server link");
    }
    (void)pthread_mutex_init(&link->lock, NULL);
    (void)pthread_mutex_init(&link->grow_lock, NULL);
    link->events = *events;
    link->arg = arg;
    link->options = *options;
    link->first_idle = NO_SLOT;
    atomic_init(&link->receiving, 0);
    link->slots = rpcrt__calloc(link->options.slots_max, sizeof(*link->slots));
    if (link->slots != NULL) {
        rv = socket_open(link);
    }
    if (rv != 0) {
        rpcrt__server_link_free(link);
        return rpcrt__nng_error(ret_error, rv, "open", "server link");
    }
    warn_of_stock(link);
    *ret_link = link;
    return RPCRT_OK;
}

static void
destroy(void *arg)
{
    struct rpcrt__server_link *link = arg;
    struct rpcrt__server_carrier *carrier;

    /* Stop the aios before closing the contexts. nng may be about to complete
     * an aio, and until it has, stopping that aio reads its context. */
    for (carrier = link->carriers; carrier != NULL; carrier = carrier->next) {
        nng_aio_stop(carrier->aio);
    }
    for (unsigned i = 0; i < link->slots_count; i++) {
        (void)nng_ctx_close(link->slots[i].ctx);
    }
    if (link->socket.id != 0) {
        (void)nng_close(link->socket);
    }
    while ((carrier = link->carriers) != NULL) {
        link->carriers = carrier->next;
        nng_msg_free(rpcrt__aio_take_msg(carrier->aio));
        nng_aio_free(carrier->aio);
        rpcrt__free(carrier);
    }
    rpcrt__free(link->slots);
    rpcrt__server_link_listeners_free(link);
    rpcrt__peers_fini(&link->peers);
    (void)pthread_mutex_destroy(&link->grow_lock);
    (void)pthread_mutex_destroy(&link->lock);
    rpcrt__in_use_fini(&link->in_use);
    rpcrt__free(link);
}

void
rpcrt__server_link_free(void *arg)
{
    struct rpcrt__server_link *link = arg;

    if (link != NULL) {
        rpcrt__in_use_close(&link->in_use);
        rpcrt__link_destroy(destroy, link);
    }
}
