#include "client/connections/transport.h"

#include <rpcrt/channel.h>
#include <string.h>

static bool
begins(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* -- one server's address -------------------------------------------------- */

/* Return the row for an address's scheme, or NULL if it has none. */
static const struct rpcrt__client_scheme *
scheme_of(const char *address)
{
    for (auto scheme = rpcrt__client_schemes; scheme->prefix != NULL;
         scheme++) {
        if (begins(address, scheme->prefix)) {
            return scheme;
        }
    }
    return NULL;
}

const struct rpcrt__client_protocol *
rpcrt__client_protocol_of(const char *address)
{
    const struct rpcrt__client_scheme *scheme = scheme_of(address);

    return rpcrt__client_protocols[scheme != NULL ? scheme->protocol : 0];
}

enum rpcrt_code
rpcrt__transport_find(const char *address, struct rpcrt__error *ret_error,
                      const struct rpcrt__client_transport **ret_transport)
{
    return rpcrt__client_protocol_of(address)->find_transport(
        address, ret_error, ret_transport);
}

bool
rpcrt__address_is_tls(const char *address)
{
    const struct rpcrt__client_scheme *scheme = scheme_of(address);

    return scheme != NULL && scheme->kind == RPCRT__SCHEME_TLS;
}

/* -- a channel's address, which may be a list, a DNS name or a file -------- */

static bool
names(const char *address, const struct rpcrt__client_scheme *scheme)
{
    if (scheme->kind != RPCRT__SCHEME_UNIX) {
        return strstr(address, scheme->prefix) != NULL;
    }
    for (const char *item = address; item != NULL; item = strchr(item, ',')) {
        item += strspn(item, ", \t");
        if (begins(item, scheme->prefix)) {
            return true;
        }
    }
    return false;
}

static bool
has_dns_name_without_scheme(const char *address)
{
    for (const char *name = strstr(address, "dns:///"); name != NULL;
         name = strstr(name, "dns:///")) {
        name += strlen("dns:///");
        if (strstr(name, "://") == NULL ||
            strstr(name, "://") > name + strcspn(name, ",")) {
            return true;
        }
    }
    return false;
}

/* A file's lines may have any scheme. A DNS name without one has the first
 * protocol, with TLS if there are certificates. */
static bool
may_use_tls(const char *address, unsigned protocol)
{
    for (auto scheme = rpcrt__client_schemes; scheme->prefix != NULL;
         scheme++) {
        if (scheme->protocol == protocol && scheme->kind == RPCRT__SCHEME_TLS &&
            names(address, scheme)) {
            return true;
        }
    }
    return begins(address, "file://") ||
           (protocol == 0 && has_dns_name_without_scheme(address));
}

enum rpcrt_code
rpcrt__transports_secure(
    const char *address, struct rpcrt__error *ret_error,
    const struct rpcrt__client_transport *ret_list[RPCRT__TRANSPORTS])
{
    unsigned n = 0;

    for (unsigned i = 0; i < RPCRT__TRANSPORTS; i++) {
        enum rpcrt_code code;

        if (!may_use_tls(address, i)) {
            continue;
        }
        code = rpcrt__client_protocols[i]->find_transport(address, ret_error,
                                                          &ret_list[n]);
        if (code == RPCRT_RESOURCE_EXHAUSTED) {
            return code;
        }
        n += code == RPCRT_OK; /* skip a library that isn't installed */
    }
    return RPCRT_OK;
}

bool
rpcrt_address_uses_tls(const char *address)
{
    for (unsigned i = 0; address != NULL && i < RPCRT__TRANSPORTS; i++) {
        if (may_use_tls(address, i)) {
            return true;
        }
    }
    return false;
}

bool
rpcrt__address_needs_shared_threads(const char *address)
{
    for (auto scheme = rpcrt__client_schemes; scheme->prefix != NULL;
         scheme++) {
        if (rpcrt__client_protocols[scheme->protocol]->needs_shared_threads &&
            names(address, scheme)) {
            return true;
        }
    }
    return false;
}
