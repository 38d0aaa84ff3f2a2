/*
 * A library to preload. It aborts the program if two threads are inside an mbedTLS that has no
 * locks. Most such races are too narrow to show as a failed handshake.
 */
#define _GNU_SOURCE /* RTLD_NEXT */
#include <dlfcn.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define EXPORT __attribute__((visibility("default")))

EXPORT int mbedtls_ssl_handshake_step(void *ssl);
EXPORT int mbedtls_ssl_read(void *ssl, void *bytes, size_t size);
EXPORT int mbedtls_ssl_write(void *ssl, void *bytes, size_t size);

static atomic_uint n_inside;

static bool
has(const char *symbol)
{
    return dlsym(RTLD_NEXT, symbol) != NULL;
}

/* Call mbedTLS's function. Only the handshake step has no `bytes`. */
static int
call_alone(const char *name, void *ssl, void *bytes, size_t size)
{
    /* Version 4 has no mbedtls_ssl_conf_rng(), and protects records through PSA. */
    bool unsafe = !has("mbedtls_mutex_lock") &&
                  (bytes == NULL || !has("mbedtls_ssl_conf_rng"));
    void *symbol = dlsym(RTLD_NEXT, name);
    int (*step)(void *);
    int (*transfer)(void *, void *, size_t);
    int rc;

    if (unsafe && atomic_fetch_add(&n_inside, 1) > 0) {
        fprintf(stderr,
                "overlap: %s() was called while another thread is in mbedTLS\n",
                name);
        abort();
    }
    memcpy(&step, &symbol, sizeof step);
    memcpy(&transfer, &symbol, sizeof transfer);
    rc = bytes == NULL ? step(ssl) : transfer(ssl, bytes, size);
    atomic_fetch_sub(&n_inside, unsafe);
    return rc;
}

int
mbedtls_ssl_handshake_step(void *ssl)
{
    return call_alone(__func__, ssl, NULL, 0);
}

int
mbedtls_ssl_read(void *ssl, void *bytes, size_t size)
{
    return call_alone(__func__, ssl, bytes, size);
}

int
mbedtls_ssl_write(void *ssl, void *bytes, size_t size)
{
    return call_alone(__func__, ssl, bytes, size);
}
