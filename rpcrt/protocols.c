/*
 * Names the protocols' tables, and chooses between them by an address's scheme. It is
 * the only file that knows both native/ and http/.
 */
#include "client/connections/transport.h"
#include "http/runtime/connection.h"
#include "http/runtime/session.h"
#include "native/client/protocol.h"
#include "native/server/port.h"
#include "server/protocol.h"

#include <rpcrt/channel.h>
#include <string.h>

/* -- servers --------------------------------------------------------------- */

const struct rpcrt__server_protocols rpcrt__server_protocols = {
    .builtin = &rpcrt__native_server_protocol,
    .builtin_transport = &rpcrt__native_server_transport,
    .added = &rpcrt__http_server_protocol};

/* -- clients --------------------------------------------------------------- */

static const char *const native_secure_schemes[] = {"tls+tcp://", NULL};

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

static bool
is_http(const char *address)
{
    return begins(address, http_schemes) || begins(address, unix_schemes);
}

const struct rpcrt__client_protocol *
rpcrt__client_protocol_of(const char *address)
{
    return is_http(address) ? &rpcrt__http_client_protocol
                            : &rpcrt__native_client_protocol;
}

enum rpcrt_code
rpcrt__transport_find(const char *address, struct rpcrt__error *ret_error,
                      const struct rpcrt__client_transport **ret_transport)
{
    if (!is_http(address)) {
        *ret_transport = &rpcrt__native_client_transport;
        return RPCRT_OK;
    }
    if (rpcrt__http_load(address, ret_error) != RPCRT_OK) {
        return ret_error->code;
    }
    *ret_transport = rpcrt__http_client_transport();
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
        ret_list[n++] = &rpcrt__native_client_transport;
    }
    if (strncmp(address, "file://", 7) == 0 ||
        names(address, http_secure_schemes)) {
        if (rpcrt__http_load(address, ret_error) == RPCRT_RESOURCE_EXHAUSTED) {
            return RPCRT_RESOURCE_EXHAUSTED;
        }
        ret_list[n] =
            rpcrt__http_client_transport(); /* NULL if not installed */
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
