/* Serve a table of handlers until SIGTERM, and return the exit status. */
#include "notes.server.h"
#include <rpcrt/rpcrt.h>
#include <stdio.h>

int
serve(const struct notes_service *handlers, const char *address)
{
    const struct rpcrt_server_options options = {.drain_timeout_ms = 5000};
    struct rpcrt_server *server = nullptr;
    int status = 1;

    if (rpcrt_server_new(&options, &server) != RPCRT_OK ||
        notes_serve(server, handlers, nullptr) != RPCRT_OK ||
        rpcrt_server_listen(server, address, nullptr) != RPCRT_OK) {
        fprintf(stderr, "%s\n", rpcrt_last_error());
    } else {
        status = rpcrt_server_run(server);
    }
    rpcrt_server_free(server);
    return status;
}
