/*
 * Offers OpenSSL to librpcrt as the engine of tls+tcp://. A build with HTTPS=no
 * leaves this file out.
 */
#include "http/library.h"
#include "tls/openssl/engine.h"
#include <rpcrt/http.h>
#include <rpcrt/transport.h>

const void *
rpcrt_http_tls_engine(const void *host)
{
    /* A module with a private librpcrt finds this function in its host program. */
    if (host != rpcrt_transport_host(RPCRT__HOST_VERSION)) {
        return NULL;
    }
    http_host = host;
    return &http_tls_engine;
}

enum rpcrt_code
rpcrt_tls_use_openssl(void)
{
    const struct rpcrt__host *host = rpcrt_transport_host(RPCRT__HOST_VERSION);

    if (host == NULL) {
        return RPCRT_FAILED_PRECONDITION;
    }
    http_host = host;
    return host->tls_use(&http_tls_engine);
}
