/* Make a call with a deadline of two seconds. */
#include "notes.client.h"
#include <rpcrt/call.h>
#include <stdio.h>

enum rpcrt_code
show_note(struct rpcrt_channel *channel, const char *title)
{
    Query request = QUERY__INIT;
    const Note *reply;
    struct rpcrt_call *call;
    enum rpcrt_code code = rpcrt_call_new(channel, 2000, &call);

    if (code != RPCRT_OK) {
        return code;
    }
    request.title = title;
    code = notes_get(call, &request, &reply);
    if (code == RPCRT_OK) {
        puts(reply->text);
    } else {
        fprintf(stderr, "%s\n", rpcrt_call_message(call));
    }
    rpcrt_call_free(call); /* and with it the reply */
    return code;
}
