/*
 * Waits for the device of kiosk.c, and calls it. See rpcrt/docs/devices.md.
 */
#include "hello.client.h"
#include <netinet/in.h>
#include <poll.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <unistd.h>

/* Listen on a free port, and print it. Returns the socket, or -1. */
static int
listen_for_kiosk(void)
{
    struct sockaddr_in own = {.sin_family = AF_INET,
                              .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof own;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);

    if (fd < 0 || bind(fd, (struct sockaddr *)&own, size) != 0 ||
        listen(fd, 1) != 0 ||
        getsockname(fd, (struct sockaddr *)&own, &size) != 0) {
        return -1;
    }
    printf("127.0.0.1 %u\n", ntohs(own.sin_port));
    fflush(stdout);
    return fd;
}

static int
accept_kiosk(void *listener, const char *, const char *, int stop_fd)
{
    struct pollfd fds[] = {{.fd = *(int *)listener, .events = POLLIN},
                           {.fd = stop_fd, .events = POLLIN}};

    poll(fds, 2, -1);
    /* The listener is non-blocking. */
    return accept(fds[0].fd, nullptr, nullptr);
}

static enum rpcrt_code
open_channel(void *listener, struct rpcrt_channel **ret_channel)
{
    const struct rpcrt_channel_options options = {
        .connect_socket = accept_kiosk, .connect_socket_arg = listener};

    return rpcrt_channel_new("tcp://kiosk-7:1", &options, ret_channel);
}

/* Wait for a kiosk, call it after a while, and hang up. Returns false if there is no channel. */
static bool
greet_next(int listener)
{
    Hello__GreetRequest request = HELLO__GREET_REQUEST__INIT;
    const Hello__GreetReply *reply;
    struct rpcrt_channel *channel = nullptr;
    struct rpcrt_call *call = nullptr;
    bool opened = open_channel(&listener, &channel) == RPCRT_OK &&
                  rpcrt_call_new(channel, 60000, &call) == RPCRT_OK;

    poll(&(struct pollfd){.fd = listener, .events = POLLIN}, 1, -1);
    sleep(12); /* There is nothing to ask yet. */
    request.name = "centre";
    if (opened && hello_greet(call, &request, &reply) == RPCRT_OK) {
        puts(reply->text);
        fflush(stdout);
    }
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
    return opened;
}

int
main(void)
{
    int listener = listen_for_kiosk();

    if (listener < 0) {
        perror("kiosk_centre");
        return 1;
    }
    while (greet_next(listener)) {
    }
    fprintf(stderr, "kiosk_centre: %s\n", rpcrt_last_error());
    return 1;
}
