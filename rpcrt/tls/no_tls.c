/*
 * Stubs that replace mbedtls/, end.c, external.c and tap.c in a build without TLS.
 * rpcrt__address_check() rejects every address that needs TLS, so most of them
 * are never called.
 */
#include "tls/tls.h"

const char *const rpcrt__tls_missing =
    "this librpcrt has no TLS: it was built with TLS=no";

enum rpcrt_code
rpcrt__tls_identity_new(const struct rpcrt_tls *tls, bool server,
                        struct rpcrt__error *ret_error,
                        struct rpcrt__tls_identity **ret_tls)
{
    (void)tls;
    (void)server;
    (void)ret_tls;
    return rpcrt__error_set(ret_error, RPCRT_FAILED_PRECONDITION, "%s",
                            rpcrt__tls_missing);
}

void
rpcrt__tls_identity_free(void *identity)
{
    (void)identity;
}

enum rpcrt_code
rpcrt__tls_identity_reread(void *identity, const struct rpcrt_tls *tls,
                           struct rpcrt__error *ret_error, void **ret_fresh)
{
    (void)identity;
    (void)ret_fresh;
    return rpcrt__tls_identity_new(tls, false, ret_error, NULL);
}

enum rpcrt_code
rpcrt__tls_use(const struct rpcrt__tls_engine *engine)
{
    (void)engine;
    return rpcrt__fail(RPCRT_FAILED_PRECONDITION, "tls+tcp://: %s",
                       rpcrt__tls_missing);
}

enum rpcrt_code
rpcrt_tls_use_mbedtls(void)
{
    return rpcrt__tls_use(NULL);
}

void
rpcrt__tls_identity_renew(void *identity, void *other)
{
    (void)identity;
    (void)other;
}

bool
rpcrt__tls_identity_revokes(void *identity,
                            const struct rpcrt__serials *serials)
{
    (void)identity;
    (void)serials;
    return false;
}

int64_t
rpcrt__tls_identity_crl_ends_s(void *identity)
{
    (void)identity;
    return INT64_MAX;
}

enum rpcrt_code
rpcrt__tls_end_new(const struct rpcrt__tls_end_options *options,
                   struct rpcrt__error *ret_error,
                   struct rpcrt__tls_end **ret_end)
{
    (void)options;
    (void)ret_end;
    return rpcrt__error_set(ret_error, RPCRT_FAILED_PRECONDITION, "%s",
                            rpcrt__tls_missing);
}

void
rpcrt__tls_end_free(struct rpcrt__tls_end *end)
{
    (void)end;
}

const struct rpcrt__tls_calls rpcrt__tls_mbedtls = {.conn_size = 0};
const struct rpcrt__tls_calls rpcrt__tls_external = {.conn_size = 0};

const struct rpcrt__tls_calls *
rpcrt__tls_calls_of(const struct rpcrt__tls_end *end)
{
    (void)end;
    return &rpcrt__tls_mbedtls;
}
