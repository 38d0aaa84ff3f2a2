/*
 * Polling by the caller. A thread that waits for its connection's only call
 * does the transport's I/O itself, if the transport allows. The request and
 * reply then need no thread switch on the client.
 *
 * That thread may hold the program's locks, so it runs no other call's
 * callbacks. The channel's timer delivers any other call that ends on its
 * stack.
 *
 * Keep no state in thread-local variables: a coroutine may yield in poll() or in
 * an interceptor, and resume on another thread.
 */
#ifndef RPCRT_CLIENT_CALLS_POLL_H
#define RPCRT_CLIENT_CALLS_POLL_H

#include "client/connections/connection.h"

/* The polling state of a thread that starts a call and waits for it. It lives
 * on that thread's stack. */
struct rpcrt__poller {
    struct rpcrt_call *call;
    struct rpcrt__connection *connection; /* the connection being polled, or
                                             NULL */
    struct rpcrt__list node; /* in the channel's `polling.pollers` */
    uintptr_t thread;        /* the thread that launched the call */
    bool ended;              /* the call ended on this thread's stack */
};

/* Let the poller claim a connection until rpcrt__poll_withdraw(). Call this
 * before launching its call, and always follow with rpcrt__poll(). [locked] */
void rpcrt__poll_offer(struct rpcrt__poller *poller);

/* End any offer. Call this before unlocking the channel after a launch, because
 * the poller may be gone by the time of the next send. [locked] */
void rpcrt__poll_withdraw(struct rpcrt_channel *channel);

/* Poll the claimed connection, if any, until the call ends or the transport's
 * threads take over. Then give up the claim. */
void rpcrt__poll(struct rpcrt__poller *poller);

/* Claim a connection that is about to send, for this thread to poll. Returns
 * true on success, which requires this thread's call to be its only one.
 * [locked] */
bool rpcrt__poll_claim(struct rpcrt__connection *connection);

/* Return true if this thread has claimed a connection of `channel`, and so can't
 * wait for that to be freed. This is async-signal-safe. */
bool rpcrt__poll_is_mine(const struct rpcrt_channel *channel);

/* Notify the thread that is polling for `call`, which may be this one, that the
 * call has ended. */
void rpcrt__poll_end(struct rpcrt_call *call);

/* If this thread is polling for a call of `channel`, move every other call from
 * `delivery` to the timer. [locked] */
void rpcrt__poll_defer_others(struct rpcrt_channel *channel,
                              struct rpcrt__delivery *delivery);

/* Wait until no thread polls a connection. [locked; unlocks meanwhile] */
void rpcrt__poll_await_end(struct rpcrt__connection *connection);

#endif
