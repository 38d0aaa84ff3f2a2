/*
 * Records a verified chain's issuers and serial numbers (tls/x509/serials.h),
 * so that it can be checked against revocation lists that are loaded later.
 */
#include "tls/mbedtls/internal.h"

bool
rpcrt__tls_serials_add(struct rpcrt__serials *serials,
                       const mbedtls_x509_crt *crt)
{
    const struct rpcrt__serial serial = {.issuer = crt->issuer_raw.p,
                                         .issuer_size = crt->issuer_raw.len,
                                         .number = crt->serial.p,
                                         .number_size = crt->serial.len};

    return rpcrt__serials_add(serials, &serial);
}

bool
rpcrt__tls_certs_revoke(const struct rpcrt__tls_certs *certs,
                        const struct rpcrt__serials *serials)
{
    struct rpcrt__serials rest = *serials;
    struct rpcrt__serial serial;

    while (rpcrt__serials_take(&rest, &serial)) {
        if (rpcrt__tls_crl_lists(certs, serial.issuer, serial.issuer_size,
                                 serial.number, serial.number_size)) {
            return true;
        }
    }
    return rest.size > 0; /* malformed: fail closed */
}

bool
rpcrt__tls_identity_revokes(void *identity,
                            const struct rpcrt__serials *serials)
{
    struct rpcrt__tls_identity *tls = identity;
    struct rpcrt__tls_certs *certs;
    bool revoked;

    if (tls->engine != NULL) {
        return tls->engine->context_revokes(tls->context, serials);
    }
    certs = rpcrt__tls_certs_of(tls);
    revoked = rpcrt__tls_certs_revoke(certs, serials);
    rpcrt__tls_certs_unref(certs);
    return revoked;
}
