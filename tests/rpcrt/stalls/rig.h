/*
 * Callbacks that block until the test releases them, a server that never replies, and
 * a system that is short of threads.
 */
#ifndef TESTS_STALLS_RIG_H
#define TESTS_STALLS_RIG_H

#include "support/probe.h"

/* The limit on native I/O threads. The suite pretends to have two cores. */
#define N_POLLERS 8u

extern const Probe__V1__EchoRequest rig_request;

/* The number of threads that have entered rig_block(). */
extern atomic_uint rig_n_blocked;

/* Block until rig_release() has been called. */
void rig_block(void);
void rig_release(void);

/* Call rig_block(), as a completion or event callback. */
void rig_block_call(struct rpcrt_call *call, void *unused);

/* A server whose Hang returns RPCRT_LATER, and ends only when it is cancelled. Its Echo
 * is non-blocking. */
struct rig_server {
    struct rpcrt_server *server;
    const char *address;
    void (*_Atomic on_echo)(void); /* runs in each Echo, unless it is NULL */
    void (*_Atomic on_cancel)(
        void); /* runs in each cancel callback, likewise */
    atomic_uint n_held;
    atomic_uint n_cancelled;
};

void rig_server_open(struct rig_server *rig,
                     const struct rpcrt_server_options *options);
void rig_server_close(struct rig_server *rig);
#define RIG_SERVER(...) OPEN(rig_server, __VA_ARGS__)

/* Return the address of a socket that never accepts, so that only the timer can end a
 * call to it. */
const char *rig_silent_address(void);

/* Assert that a call on a new channel ends at its deadline. */
void rig_expect_deadline(void);

/* Wait until a server has this many connections. */
void rig_await_sessions(struct rpcrt_server *server, unsigned n);

/* Wait until at most `n` threads have this name. */
void rig_await_threads(const char *name, unsigned n);

/* While this is set, the library can't start a thread. */
extern atomic_bool rig_has_no_threads;
extern atomic_uint rig_n_threads_refused;

/* Make stderr a full pipe, and return its other end. */
int rig_fill_stderr(void);

/* Read from that pipe until `text` has come. */
void rig_await_text(int fd, const char *text);

#endif
