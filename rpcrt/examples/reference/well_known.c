/* Apply an update (a PATCH) in a handler, and record its time. The note is a
 * copy of the stored one, from rpcrt_ctx_copy_message(). */
#include "notes.server.h"
#include <rpcrt/rpcrt.h>
#include <rpcrt/well_known.h>

enum rpcrt_code
apply_change(struct rpcrt_ctx *ctx, const Change *change, struct timespec now,
             Note *note)
{
    struct rpcrt_builder *b = rpcrt_ctx_builder(ctx);
    enum rpcrt_code code;

    if (change->note == nullptr) {
        return rpcrt_ctx_fail(ctx, RPCRT_INVALID_ARGUMENT, "no note");
    }
    code = rpcrt_mask_apply(b, change->update_mask, &change->note->base,
                            &note->base);
    if (code != RPCRT_OK) {
        return rpcrt_ctx_fail(ctx, code, "%s", rpcrt_last_error());
    }
    rpcrt_timestamp_from_timespec(b, RPCRT_MUTABLE(b, note, changed), now);
    return rpcrt_builder_check(b);
}
