/* Fill a handler's reply with a nested message, a list and a map. */
#include "notes.server.h"
#include <rpcrt/build.h>

enum rpcrt_code
get_note(void *, struct rpcrt_ctx *ctx, const Query *request, Note *reply)
{
    struct rpcrt_builder *b = rpcrt_ctx_builder(ctx);

    RPCRT_SET(b, reply, title, request->title);
    RPCRT_SET(b, reply, author->name, "Ada");
    RPCRT_APPEND(b, reply, tags, "draft");
    RPCRT_PUT(b, reply, labels, "colour", "green");
    return rpcrt_builder_check(b);
}
