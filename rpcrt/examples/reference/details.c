/* Reject a call with a reason in a handler, and recognise it in the client. */
#include <rpcrt/details.h>
#include <string.h>

enum rpcrt_code
reject_locked(struct rpcrt_ctx *ctx, const char *title)
{
    return rpcrt_ctx_refuse(ctx, RPCRT_FAILED_PRECONDITION, "notes", "LOCKED",
                            "%s is locked", title);
}

bool
was_locked(const struct rpcrt_call *call)
{
    struct rpcrt_error_info info = {0};

    return rpcrt_call_error_info(call, &info) &&
           strcmp(info.domain, "notes") == 0 &&
           strcmp(info.reason, "LOCKED") == 0;
}
