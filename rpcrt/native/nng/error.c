/*
 * Translates nng's error codes into status codes and messages.
 */
#include "net/kernel.h"
#include "net/mark.h"
#include "native/nng/link_nng.h"
#include "net/proxy.h"
#include "net/threads.h"
#include <errno.h>
#include <string.h>

static const struct {
    int nng_code;
    enum rpcrt_code code;
    const char *text;
} errors[] = {
    {NNG_ENOFILES, RPCRT_RESOURCE_EXHAUSTED, "too many open files (ulimit -n)"},
    {NNG_ENOSPC, RPCRT_RESOURCE_EXHAUSTED, "no space left"},
    {NNG_ECONNREFUSED, RPCRT_UNAVAILABLE, "connection refused"},
    {NNG_ECONNRESET, RPCRT_UNAVAILABLE, "connection reset by the peer"},
    {NNG_ECONNABORTED, RPCRT_UNAVAILABLE, "connection aborted"},
    {NNG_ECONNSHUT, RPCRT_UNAVAILABLE, "the peer closed the connection"},
    {NNG_EPROTO, RPCRT_UNAVAILABLE, "the peer does not speak this protocol"},
    {NNG_ETIMEDOUT, RPCRT_UNAVAILABLE, "timed out"},
    {NNG_EUNREACHABLE, RPCRT_UNAVAILABLE, "no route to the host"},
    {NNG_EADDRINUSE, RPCRT_UNAVAILABLE, "address already in use"},
    {NNG_EADDRINVAL, RPCRT_UNAVAILABLE, "no such address"},
    {NNG_EPERM, RPCRT_UNAVAILABLE, "permission denied"},
    {NNG_ENOENT, RPCRT_UNAVAILABLE, "no such file or directory"},
    {NNG_EEXIST, RPCRT_UNAVAILABLE, "a file is in the way"},
    {NNG_ECRYPTO, RPCRT_UNAVAILABLE, "the TLS handshake failed"},
    {NNG_EPEERAUTH, RPCRT_UNAVAILABLE, "the peer's certificate is refused"},
    {NNG_EMSGSIZE, RPCRT_UNAVAILABLE, "the peer sent too large a message"},
    {NNG_ECLOSED, RPCRT_UNAVAILABLE, "closed here"},
    {NNG_ECANCELED, RPCRT_UNAVAILABLE, "no answer"},
    {RPCRT__NNG_EPROXY, RPCRT_UNAVAILABLE, RPCRT__PROXY_TEXT},
    {RPCRT__NNG_ELOST, RPCRT_UNAVAILABLE, RPCRT__FDS_CLOSED},
};

/* Suggest other schemes for a peer that doesn't send nng's greeting. */
static const char *
protocol_hint(const char *address)
{
    if (strncmp(address, "tcp://", 6) == 0) {
        return "; it may want TLS (tls+tcp://), or speak gRPC (grpc://)";
    }
    if (strncmp(address, "abstract://", 11) == 0) {
        return "; it may speak gRPC (unix-abstract:NAME)";
    }
    return strncmp(address, "ipc://", 6) == 0
               ? "; it may speak gRPC (unix:PATH)"
               : "";
}

enum rpcrt_code
rpcrt__nng_error(struct rpcrt__error *ret_error, int nng_code,
                 const char *operation, const char *address)
{
    const char *hint = nng_code == NNG_EPROTO ? protocol_hint(address) : "";
    if (nng_code == NNG_ENOMEM) {
        return rpcrt__thread_error(ret_error, operation, address);
    }
    if (nng_code == NNG_ENOTSUP) { /* nng's code for ENOSYS, among others */
        return rpcrt__error_set(
            ret_error, RPCRT_UNAVAILABLE, "%s %s: %s", operation, address,
            rpcrt__kernel_explain(ENOSYS, "not supported by this system"));
    }
    for (size_t i = 0; i < sizeof(errors) / sizeof(errors[0]); i++) {
        if (errors[i].nng_code == nng_code) {
            (void)rpcrt__error_set(ret_error, errors[i].code, "%s %s: %s%s",
                                   operation, address, errors[i].text, hint);
            if (nng_code == NNG_EADDRINUSE) {
                ret_error->cause = RPCRT__CAUSE_ADDRESS_IN_USE;
            }
            return ret_error->code;
        }
    }
    if (nng_code >= NNG_ESYSERR && nng_code < NNG_ETRANERR) {
        char scratch[RPCRT__ERRNO_SIZE];

        return rpcrt__error_set(
            ret_error, RPCRT_UNAVAILABLE, "%s %s: %s", operation, address,
            rpcrt__errno_text(nng_code - NNG_ESYSERR, scratch));
    }
    return rpcrt__error_set(ret_error, RPCRT_UNAVAILABLE, "%s %s: nng error %d",
                            operation, address, nng_code);
}
