/*
 * Disturb a round from outside: break connections, fail dials, change the addresses, pause the
 * clients and suspend the machine. servers.c restarts the servers and changes their health.
 */
#ifndef TESTS_RANDOM_CALLS_UPSETS_H
#define TESTS_RANDOM_CALLS_UPSETS_H

#include <rpcrt/rpcrt.h>

/* Note which descriptors aren't the round's. Call this before it opens any. */
void upsets_begin(void);

/* Return the channels' target: the list of addresses, or a file that has them. */
const char *upsets_target(void);

/* Do what is due before call `id` starts. This waits during a pause. */
void upsets_before_call(unsigned id);

rpcrt_prepare_socket_fn upsets_prepare_socket;
rpcrt_connect_socket_fn upsets_connect_socket;

#endif
