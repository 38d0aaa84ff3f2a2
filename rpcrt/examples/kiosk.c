/*
 * A device behind NAT, which dials its centre and is then called. See
 * rpcrt/docs/devices.md.
 */
#include "hello.server.h"
#include <netdb.h>
#include <poll.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <unistd.h>

static enum rpcrt_code
greet(void *, struct rpcrt_ctx *ctx, const Hello__GreetRequest *request,
      Hello__GreetReply *reply)
{
    reply->text = rpcrt_ctx_format(ctx, "Hello, %s!", request->name);
    return reply->text != nullptr ? RPCRT_OK : rpcrt_ctx_no_memory(ctx);
}

/* Return a connected socket, or -1. */
static int
dial(const char *host, const char *port)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *found;
    int fd;

    if (getaddrinfo(host, port, &hints, &found) != 0) {
        return -1;
    }
    fd = socket(found->ai_family, SOCK_STREAM, 0);
    if (fd >= 0 && connect(fd, found->ai_addr, found->ai_addrlen) != 0) {
        close(fd);
        fd = -1;
    }
    freeaddrinfo(found);
    return fd;
}

static enum rpcrt_code
serve_centre(struct rpcrt_server *server, int fd)
{
    enum rpcrt_code code = rpcrt_server_adopt(server, "adopt://centre", fd);

    if (code == RPCRT_OK) {
        poll(&(struct pollfd){.fd = fd}, 1, -1); /* until the connection ends */
    }
    close(fd);
    return code;
}

int
main(int argc, char **argv)
{
    static const struct hello_service service = {.greet = greet};
    const struct rpcrt_server_options options = {.adopted_may_wait = true};
    struct rpcrt_server *server = nullptr;
    int fd = argc == 3 ? dial(argv[1], argv[2]) : -1;
    int failed = 0;

    if (fd < 0) {
        fprintf(stderr, "usage: kiosk HOST PORT, where a centre listens\n");
        return 2;
    }
    if (rpcrt_server_new(&options, &server) != RPCRT_OK ||
        hello_serve(server, &service, nullptr) != RPCRT_OK ||
        rpcrt_server_listen(server, "adopt://centre", nullptr) != RPCRT_OK ||
        serve_centre(server, fd) != RPCRT_OK) {
        fprintf(stderr, "kiosk: %s\n", rpcrt_last_error());
        failed = 1;
    }
    rpcrt_server_free(server);
    return failed;
}
