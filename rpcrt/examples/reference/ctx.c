/* Read metadata in a handler, and reply with an error or a formatted string. */
#include "notes.server.h"
#include <rpcrt/ctx.h>

enum rpcrt_code
get_note(void *, struct rpcrt_ctx *ctx, const Query *request, Note *reply)
{
    const char *folder = rpcrt_ctx_metadata(ctx, "folder", nullptr);

    if (request->title[0] == '\0') {
        return rpcrt_ctx_fail(ctx, RPCRT_INVALID_ARGUMENT, "no title");
    }
    reply->title = rpcrt_ctx_format(ctx, "%s/%s", folder ? folder : "inbox",
                                    request->title);
    return reply->title != nullptr ? RPCRT_OK : rpcrt_ctx_no_memory(ctx);
}
