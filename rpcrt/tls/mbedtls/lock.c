/*
 * The lock around mbedTLS; see lock.h.
 */
#include "tls/mbedtls/lock.h"

pthread_mutex_t rpcrt__tls_mutex = PTHREAD_MUTEX_INITIALIZER;
