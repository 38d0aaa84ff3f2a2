/* Report why a call has failed, and who ended it. */
#include <rpcrt/call.h>
#include <rpcrt/status.h>
#include <stdio.h>

void
report_failure(const struct rpcrt_call *call)
{
    fprintf(stderr, "%s (%s): %s\n", rpcrt_code_name(rpcrt_call_code(call)),
            rpcrt_origin_text(rpcrt_call_origin(call)),
            rpcrt_call_message(call));
    if (!rpcrt_call_may_have_run(call)) {
        fprintf(stderr, "The server didn't execute the call.\n");
    }
}
