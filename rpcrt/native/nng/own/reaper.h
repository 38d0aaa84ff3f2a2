/*
 * The threads that free nng's pipes and endpoints. They replace nng's reaper,
 * which from nng 1.6 on can't be started again after a fork().
 *
 * Freeing a pipe runs the program's callbacks and waits for them, and they may
 * wait for the pipes of any other socket. So a thread that takes a pipe is bound
 * to its socket, and frees all of that socket's pipes in order. If other objects
 * wait while all threads are bound, one more starts. A socket thus holds up at
 * most one thread, however many of its peers leave.
 */
#ifndef RPCRT_NATIVE_NNG_OWN_REAPER_H
#define RPCRT_NATIVE_NNG_OWN_REAPER_H

#include <stdbool.h>

/* Start the first thread. Returns 0 or an nng error. */
int rpcrt__reaper_init(void);

/* Let the threads finish their work and exit, before a fork(). Returns false, and
 * keeps a thread, if that takes too long. */
bool rpcrt__reaper_stop(void);

#endif
