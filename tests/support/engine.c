/*
 * A test program links both TLS engines. Its tests get mbedTLS unless they ask
 * for OpenSSL, so that both are covered. packaging/engines.sh tests the default.
 */
#include <rpcrt/tls.h>

__attribute__((constructor)) static void
begin_with_mbedtls(void)
{
    (void)!rpcrt_tls_use_mbedtls();
}
