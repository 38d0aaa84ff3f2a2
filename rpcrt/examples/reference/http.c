/* Serve gRPC, Connect, JSON and a REST route at an address such as
 * "http://127.0.0.1:8080". Call this after notes_serve(). */
#include "notes.server.h"
#include <rpcrt/http.h>

enum rpcrt_code
listen_http(struct rpcrt_server *server, const char *address)
{
    enum rpcrt_code code = rpcrt_http_enable(server, nullptr);

    if (code == RPCRT_OK) {
        code = rpcrt_http_add_route(
            server, &notes_rpc.methods[NOTES_METHOD_UPDATE],
            "PATCH /v1/notes/{note.title}", "note", nullptr);
    }
    if (code == RPCRT_OK) {
        code = rpcrt_server_listen(server, address, nullptr);
    }
    return code;
}
