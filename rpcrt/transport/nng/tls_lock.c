/*
 * The lock around mbedTLS; see tls_lock.h.
 */
#include "transport/nng/tls_lock.h"

pthread_mutex_t rpcrt__tls_mutex = PTHREAD_MUTEX_INITIALIZER;
