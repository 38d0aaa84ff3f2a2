/*
 * Reserves memory for the operations in which nng doesn't survive a failed
 * allocation. Results of type int are 0 or an nng error.
 */
#ifndef RPCRT_NATIVE_NNG_OWN_RESERVE_H
#define RPCRT_NATIVE_NNG_OWN_RESERVE_H

#include <nng/private.h>

/* Call nni_aio_sys_init() with a reserve. */
int rpcrt__nng_aios_init(void);

/* build.sh makes nng call these instead of nni_zalloc(),
 * nni_pipe_create_dialer() and nni_pipe_create_listener(). */
void *rpcrt__nng_zalloc(size_t size);
int rpcrt__nng_dialer_pipe(nni_pipe **ret_pipe, nni_dialer *dialer, void *ours);
int rpcrt__nng_listener_pipe(nni_pipe **ret_pipe, nni_listener *listener,
                             void *ours);

#endif
