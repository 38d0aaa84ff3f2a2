/*
 * Loads librpcrt-http when a channel needs it, and keeps its transport's table.
 */
#include "http/runtime/connection.h"

#include "core/host.h"
#include "core/keep_loaded.h"
#include <dlfcn.h>
#include <errno.h>
#include <rpcrt/transport.h>
#include <stdatomic.h>
#include <sys/eventfd.h>
#include <unistd.h>

#define HTTP_LIBRARY "librpcrt-http.so.0"

/* The `base` of a struct rpcrt__direct_transport, or NULL. */
static _Atomic(const struct rpcrt__client_transport *) http_transport;

bool
rpcrt_transport_add_client(const void *transport, unsigned version)
{
    if (version != RPCRT__HOST_VERSION) {
        return false;
    }
    /* From now on, each library points into the other. Either may have come
     * with a module that its host unloads. */
    if (transport != NULL && transport != atomic_load(&http_transport)) {
        rpcrt__keep_loaded(transport);
        rpcrt__keep_loaded(&rpcrt__http_client_protocol);
    }
    atomic_store(&http_transport,
                 (const struct rpcrt__client_transport *)transport);
    return true;
}

/* Explain why dlopen() has failed with errno `number`. In a shortage, dlerror()
 * may blame a missing file, since the search goes on in other folders. */
static enum rpcrt_code
load_error(const char *address, int number, struct rpcrt__error *ret_error)
{
    const char *reason = dlerror();
    char scratch[RPCRT__ERRNO_SIZE];

    if (number == ENOMEM || number == EMFILE || number == ENFILE) {
        return rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                "%s: " HTTP_LIBRARY " can't be loaded: %s",
                                address, rpcrt__errno_text(number, scratch));
    }
    return rpcrt__error_set(
        ret_error, RPCRT_INVALID_ARGUMENT,
        "%s: HTTP is a library of its own, and " HTTP_LIBRARY
        " can't be loaded: install it, or link with -lrpcrt-http and call "
        "rpcrt_http_enable_clients() (%s)",
        address, reason != NULL ? reason : "it has another version");
}

static enum rpcrt_code
load(const char *address, struct rpcrt__error *ret_error)
{
    void *library;
    rpcrt_http_attach_fn *attach;
    int fd;

    if (atomic_load(&http_transport) != NULL) {
        return RPCRT_OK;
    }
    errno = 0;
    library = dlopen(HTTP_LIBRARY, RTLD_NOW | RTLD_LOCAL);
    if (library == NULL) {
        /* glibc's loader doesn't set errno if it can't open a file. */
        if (errno != ENOMEM && (fd = eventfd(0, EFD_CLOEXEC)) >= 0) {
            (void)close(fd);
        }
        return load_error(address, errno, ret_error);
    }
    *(void **)&attach = dlsym(library, "rpcrt_http_attach");
    if (attach != NULL) {
        (void)rpcrt_transport_add_client(
            attach(rpcrt_transport_host(RPCRT__HOST_VERSION),
                   RPCRT__HOST_VERSION),
            RPCRT__HOST_VERSION);
    }
    return atomic_load(&http_transport) != NULL
               ? RPCRT_OK
               : load_error(address, 0, ret_error);
}

enum rpcrt_code
rpcrt__http_find_transport(const char *address, struct rpcrt__error *ret_error,
                           const struct rpcrt__client_transport **ret_transport)
{
    enum rpcrt_code code = load(address, ret_error);

    if (code == RPCRT_OK) {
        *ret_transport = atomic_load(&http_transport);
    }
    return code;
}
