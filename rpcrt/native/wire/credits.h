/*
 * Credit accounting for the native protocol, without I/O: when each side may
 * send, and in which order received messages are processed. docs/protocol.md
 * has the rules.
 *
 * A client has K slots, each of which carries one REQ/REP request at a time. A
 * request that the server has received and not replied to is a credit: the
 * right to send one message. Both sides number their messages, and process the
 * peer's messages only in that order. The caller's lock guards all of this
 * state.
 */
#ifndef RPCRT_NATIVE_WIRE_CREDITS_H
#define RPCRT_NATIVE_WIRE_CREDITS_H

#include "core/error.h"
#include "native/wire/rate.h"
#include "wire/rtt.h"
#include <rpcrt/limits.h>
#include <stdbool.h>
#include <stdint.h>

/* A received message, and the slot that it arrived on. */
struct rpcrt__arrival {
    void *msg;
    unsigned slot;
};

/* A reorder buffer for up to `window` messages that arrived out of order. Take
 * or drop every message before you discard the buffer. */
struct rpcrt__reorder {
    /* a ring, indexed by sequence number */
    struct rpcrt__arrival waiting[RPCRT_DEFAULT_CONTEXTS];
    /* A larger ring on the heap, or NULL. It replaces `waiting` when a message
     * is too far ahead, and is freed once the buffer is empty. */
    struct rpcrt__arrival *wide;
    uint64_t next_seq;
    unsigned window;
    unsigned n_waiting;
};

void rpcrt__reorder_init(struct rpcrt__reorder *reorder, unsigned window);

/* Insert a message. Returns false if `seq` is a duplicate or outside the
 * window, or if out of memory; the session must then end. */
RPCRT_MUST_CHECK bool rpcrt__reorder_put(struct rpcrt__reorder *reorder,
                                         uint64_t seq,
                                         struct rpcrt__arrival arrival);

/* Remove the next message in sequence. Returns false if it hasn't arrived. */
bool rpcrt__reorder_take(struct rpcrt__reorder *reorder,
                         struct rpcrt__arrival *ret_arrival);

/* Remove any one message, for cleaning up. Returns false if the buffer is
 * empty. */
bool rpcrt__reorder_drop(struct rpcrt__reorder *reorder,
                         struct rpcrt__arrival *ret_arrival);

/* -- client ---------------------------------------------------------------- */

struct rpcrt__client_credits {
    struct rpcrt__rtt rtt;
    struct rpcrt__rate rate;
    unsigned contexts; /* K, the number of slots */
    unsigned n_free;
    uint16_t keep; /* credits that the server may keep, 1 to K - 1; sent with
                      each message */
    uint16_t sent_keep; /* `keep` in the latest message */
    bool more;          /* the latest reply had the MORE flag */
    uint64_t next_seq;
    uint16_t free_slots[RPCRT_CONTEXTS_MAX]; /* a stack */
};

void rpcrt__client_credits_init(struct rpcrt__client_credits *credits,
                                unsigned contexts);

/* Free all slots, set K to `contexts`, and choose `keep` for the current
 * round-trip time. Called again after the server's HELLO, which may lower K. No
 * request may be in flight. */
void rpcrt__client_credits_reset(struct rpcrt__client_credits *credits,
                                 unsigned contexts);

/* Return true if a slot is free, so that a message can be sent. */
bool
rpcrt__client_credits_can_send(const struct rpcrt__client_credits *credits);

/* Return true if the client must send an empty message to give the server a
 * credit. It must if no request is in flight. It also must while fewer than
 * `keep` are in flight, if the server has set MORE, or if the round-trip time
 * is high and at most `n_expected` are in flight. */
bool
rpcrt__client_credits_must_send(const struct rpcrt__client_credits *credits,
                                size_t n_expected);

/* Return true if more requests are in flight than the server may keep, so that
 * it must reply whatever its calls do. */
bool
rpcrt__client_credits_reply_is_due(const struct rpcrt__client_credits *credits);

/* Allocate a slot and a sequence number for a message. Returns the slot; one
 * must be free. */
unsigned rpcrt__client_credits_send(struct rpcrt__client_credits *credits,
                                    uint64_t *ret_seq);

/* Free the slot of a reply that was processed in order, and adjust `keep`.
 * `more` is the reply's MORE flag. */
void rpcrt__client_credits_reply(struct rpcrt__client_credits *credits,
                                 unsigned slot, bool more);

/* Record that frames are waiting while no slot is free. This lowers `keep`,
 * unless it is 1 or the round-trip time is high. */
void rpcrt__client_credits_starved(struct rpcrt__client_credits *credits);

/* -- server ---------------------------------------------------------------- */

struct rpcrt__server_credits {
    struct rpcrt__rtt rtt;
    struct rpcrt__rate rate;
    unsigned contexts; /* K, as agreed in the HELLO frames */
    unsigned n_held;
    unsigned oldest; /* index of the oldest credit in `held` */
    uint16_t keep;
    uint64_t next_seq;
    unsigned held[RPCRT_CONTEXTS_MAX]; /* a ring of the credits' slots */
};

void rpcrt__server_credits_init(struct rpcrt__server_credits *credits,
                                unsigned contexts);

/* Add the credit of a request that was processed in order. Returns false if
 * `keep` is out of range or K credits are held already; the session must then
 * end. */
RPCRT_MUST_CHECK bool
rpcrt__server_credits_request(struct rpcrt__server_credits *credits,
                              unsigned slot, uint16_t keep);

/* Return true if the server must send a message now: either frames are waiting
 * (`outbox`) and it has a credit, or it must return an excess credit in an
 * empty message. The server may hold `keep` credits while `calls_open`, and
 * otherwise one. */
bool
rpcrt__server_credits_must_send(const struct rpcrt__server_credits *credits,
                                bool outbox, bool calls_open);

/* Spend the oldest credit, and allocate a sequence number for the message.
 * Returns the credit's slot. */
unsigned rpcrt__server_credits_send(struct rpcrt__server_credits *credits,
                                    uint64_t *ret_seq);

#endif
