/*
 * Serve a stream without a thread, with a lambda. See rpcrt/docs/building.md.
 */
#include "hello.server.h"
#include <rpcrt/rpcrt.hpp>

rpcrt_code
greet_all(void *, rpcrt_ctx *ctx, Hello__GreetReply *reply)
{
    return rpcrt::on_event(ctx, [reply, n = 0] (rpcrt_ctx *ctx) mutable {
        const Hello__GreetRequest *guest;
        rpcrt_code code;

        while ((code = hello_greet_all_take(ctx, &guest)) == RPCRT_OK && guest != nullptr) {
            n++;
        }
        if (code != RPCRT_OK) {
            return code;
        }
        reply->text = rpcrt_ctx_format(ctx, "Hello, %d of you!", n);
        return reply->text != nullptr ? RPCRT_OK : rpcrt_ctx_no_memory(ctx);
    });
}
