/*
 * The service that the nginx module asks. It admits every path outside /private.
 *   admitd ADDRESS
 */
#include "admit.server.h"
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <string.h>

#define PRIVATE "/private"

static enum rpcrt_code
check(void *, struct rpcrt_ctx *, const Admit__CheckRequest *request,
      Admit__CheckReply *reply)
{
    reply->admitted = request->path.len < strlen(PRIVATE) ||
                      memcmp(request->path.data, PRIVATE, strlen(PRIVATE)) != 0;
    return RPCRT_OK;
}

int
main(int argc, char **argv)
{
    static const struct admit_service service = {.check = check};
    struct rpcrt_server *server = nullptr;
    int failed = 1;

    if (argc != 2) {
        fprintf(stderr, "usage: admitd ADDRESS\n");
        return 2;
    }
    if (rpcrt_server_new(nullptr, &server) != RPCRT_OK ||
        admit_serve(server, &service, nullptr) != RPCRT_OK ||
        rpcrt_server_listen(server, argv[1], nullptr) != RPCRT_OK) {
        fprintf(stderr, "admitd: %s\n", rpcrt_last_error());
    } else {
        puts(rpcrt_server_address(server, 0));
        fflush(stdout);
        failed = rpcrt_server_run(server);
    }
    rpcrt_server_free(server);
    return failed;
}
