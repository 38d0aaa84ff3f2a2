/* Leave a handler out of the table, and the generated code replies with
 * rpcrt_ctx_unimplemented(). */
#include "notes.server.h"

enum rpcrt_code
serve_placeholder(struct rpcrt_server *server)
{
    static const struct notes_service service = {.get = nullptr};

    return notes_serve(server, &service, nullptr);
}
