/* Test a handler through a real server and channel. */
#include "notes.client.h"
#include "notes.server.h"
#include <rpcrt/test.h>

static enum rpcrt_code
get_note(void *, struct rpcrt_ctx *, const Query *request, Note *reply)
{
    reply->title = request->title;
    return RPCRT_OK;
}

Test(notes, gets_a_note_by_title)
{
    static const struct notes_service service = {.get = get_note};
    struct rpcrt_call *call = RPCRT_TEST_SERVE(notes_serve, &service, nullptr);
    Query request = QUERY__INIT;
    const Note *reply;

    request.title = "plan";
    RPCRT_ASSERT_OK(call, notes_get(call, &request, &reply));
    RPCRT_EXPECT_JSON(reply, {"title": "plan"});
    RPCRT_ASSERT_SURVIVES(call, &notes_rpc);
}
