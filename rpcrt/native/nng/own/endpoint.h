/*
 * Dialers and listeners ("endpoints") for tcp://, tls+tcp://, ipc://,
 * abstract:// and inproc://. An endpoint creates pipes, and owns each until nng
 * takes it, normally after the greetings have been exchanged.
 */
#ifndef RPCRT_NATIVE_NNG_OWN_ENDPOINT_H
#define RPCRT_NATIVE_NNG_OWN_ENDPOINT_H

/* Register the transports with nng. Returns 0. */
int rpcrt__endpoints_init(void);

#endif
