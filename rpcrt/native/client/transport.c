/*
 * The native transport's table, for the parts of a channel that know no protocol.
 */
#include "native/client/connection.h"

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

static const struct rpcrt__client_transport transport = {
    .check = native_check,
    .identity_new = native_identity_new,
    .identity_free = rpcrt__tls_identity_free,
    .identity_reread = rpcrt__tls_identity_reread,
    .identity_renew = rpcrt__tls_identity_renew,
    .dial = rpcrt__client_link_dial,
    .poll = rpcrt__client_link_poll,
    .wake = rpcrt__client_link_wake,
    .disconnect = rpcrt__client_link_disconnect,
    .moved = rpcrt__client_link_moved,
    .is_revoked = rpcrt__client_link_is_revoked,
    .free = rpcrt__client_link_free};

enum rpcrt_code
rpcrt__native_find_transport(
    const char *, struct rpcrt__error *,
    const struct rpcrt__client_transport **ret_transport)
{
    *ret_transport = &transport;
    return RPCRT_OK;
}
