/*
 * librpcrt-http-keep.a, which keeps librpcrt-http in a program that doesn't call it, so that
 * the TLS engine doesn't depend on --as-needed or on static linking. The flag
 * "-u rpcrt_http_keep" takes this object from the archive, and its reference counts as a call.
 *
 * -u alone doesn't keep a shared library. --no-as-needed depends on its place among the
 * flags, which libtool and CMake's pkg_check_modules() change.
 */
#include <rpcrt/http.h>

[[gnu::used]] typeof(rpcrt_tls_use_openssl) *const rpcrt_http_keep =
    rpcrt_tls_use_openssl;
