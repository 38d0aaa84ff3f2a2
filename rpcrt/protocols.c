#include "client/connections/transport.h"

#include "core/keep_loaded.h"
#include "core/host.h"
#include <dlfcn.h>
#include <errno.h>
#include <rpcrt/channel.h>
#include <rpcrt/transport.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#define HTTP_LIBRARY "librpcrt-http.so.0"

/* -- the native transport -------------------------------------------------- */

static enum rpcrt_code
native_check(const char *address, bool tls, struct rpcrt__error *ret_error)
{
    return rpcrt__address_check(address, tls, false, ret_error);
}

static enum rpcrt_code
native_identity_new(const struct rpcrt_tls *tls, struct rpcrt__error *ret_error,
                    void **ret_identity)
{
    struct rpcrt__tls_identity *identity;
    enum rpcrt_code code =
        rpcrt__tls_identity_new(tls, false, ret_error, &identity);

    if (code == RPCRT_OK) {
        *ret_identity = identity;
    }
    return code;
}

static enum rpcrt_code
native_open(const struct rpcrt__client_link_options *options, void *identity,
            const struct rpcrt__client_link_events *events, void *arg,
            struct rpcrt__error *ret_error, void **ret_link)
{
    struct rpcrt__client_link_options own = *options;
    struct rpcrt__client_link *link;
    enum rpcrt_code code;

    own.tls = identity;
    code = rpcrt__client_link_new(&own, events, arg, ret_error, &link);
    if (code == RPCRT_OK) {
        *ret_link = link;
    }
    return code;
}

static const char *const native_secure_schemes[] = {"tls+tcp://", NULL};

static const struct rpcrt__client_transport native = {
    .check = native_check,
    .identity_new = native_identity_new,
    .identity_free = rpcrt__tls_identity_free,
    .identity_reread = rpcrt__tls_identity_reread,
    .identity_renew = rpcrt__tls_identity_renew,
    .open = native_open,
    .dial = rpcrt__client_link_dial,
    .send = rpcrt__client_link_send,
    .poll = rpcrt__client_link_poll,
    .wake = rpcrt__client_link_wake,
    .disconnect = rpcrt__client_link_disconnect,
    .moved = rpcrt__client_link_moved,
    .is_revoked = rpcrt__client_link_is_revoked,
    .free = rpcrt__client_link_free};

/* -- the HTTP transport ---------------------------------------------------- */

/* The HTTP transport's table; NULL until librpcrt-http is attached. */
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
        rpcrt__keep_loaded(&native);
    }
    atomic_store(&http_transport,
                 (const struct rpcrt__client_transport *)transport);
    return true;
}

/* The HTTP transport's schemes, listed here because they are needed before its
 * library is loaded. */
static const char *const http_schemes[] = {
    "grpc://",   "grpcs://", "connect://", "connects://", "connect+",
    "connects+", "http://",  "https://",   NULL};
/* The schemes of HTTP over Unix sockets. A host name may end in the same text,
 * so they count only at the start of an address. */
static const char *const unix_schemes[] = {"unix:", "unix-abstract:", NULL};
static const char *const http_secure_schemes[] = {
    "grpcs://", "connects://", "connects+", "https://", NULL};

static bool
begins(const char *text, const char *const *schemes)
{
    while (*schemes != NULL && strncmp(text, *schemes, strlen(*schemes)) != 0) {
        schemes++;
    }
    return *schemes != NULL;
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

/* Load and attach librpcrt-http with dlopen() if necessary, so that a program
 * needn't link it. `address` is for the error message. */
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
rpcrt__transport_find(const char *address, struct rpcrt__error *ret_error,
                      const struct rpcrt__client_transport **ret_transport)
{
    if (!begins(address, http_schemes) && !begins(address, unix_schemes)) {
        *ret_transport = &native;
        return RPCRT_OK;
    }
    if (load(address, ret_error) != RPCRT_OK) {
        return ret_error->code;
    }
    *ret_transport = atomic_load(&http_transport);
    return RPCRT_OK;
}

static bool
names(const char *text, const char *const *schemes)
{
    while (*schemes != NULL && strstr(text, *schemes) == NULL) {
        schemes++;
    }
    return *schemes != NULL;
}

/* Return true if an address doesn't fix the scheme of all its servers. A file's
 * lines may have any scheme, and a DNS name without one is native, with TLS if
 * there are certificates. */
static bool
has_unknown_scheme(const char *address)
{
    const char *name = strstr(address, "dns:///");
    bool open = strncmp(address, "file://", 7) == 0;

    for (; !open && name != NULL; name = strstr(name, "dns:///")) {
        name += strlen("dns:///");
        open = strstr(name, "://") == NULL ||
               strstr(name, "://") > name + strcspn(name, ",");
    }
    return open;
}

enum rpcrt_code
rpcrt__transports_secure(
    const char *address, struct rpcrt__error *ret_error,
    const struct rpcrt__client_transport *ret_list[RPCRT__TRANSPORTS])
{
    unsigned n = 0;

    if (has_unknown_scheme(address) || names(address, native_secure_schemes)) {
        ret_list[n++] = &native;
    }
    if (strncmp(address, "file://", 7) == 0 ||
        names(address, http_secure_schemes)) {
        if (load(address, ret_error) == RPCRT_RESOURCE_EXHAUSTED) {
            return RPCRT_RESOURCE_EXHAUSTED;
        }
        ret_list[n] = atomic_load(&http_transport); /* NULL if not installed */
    }
    return RPCRT_OK;
}

bool
rpcrt__address_names_http(const char *address)
{
    for (const char *item = address; item != NULL; item = strchr(item, ',')) {
        item += strspn(item, ", \t");
        if (begins(item, unix_schemes)) {
            return true;
        }
    }
    return names(address, http_schemes);
}

bool
rpcrt__address_is_tls(const char *address)
{
    return begins(address, native_secure_schemes) ||
           begins(address, http_secure_schemes);
}

bool
rpcrt_address_uses_tls(const char *address)
{
    return address != NULL && (has_unknown_scheme(address) ||
                               names(address, native_secure_schemes) ||
                               names(address, http_secure_schemes));
}
