/*
 * A drain in the program's event loop wakes that loop when its delay ends, and when it
 * stops waiting for a connection that says nothing. Its timeout is far away.
 */
#include "loop.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

static const struct probe_service service = {.echo = NULL};

Test(loop_arrivals, that_stay_silent_do_not_hold_up_a_drain, .timeout = 60)
{
    struct sockaddr_in to = {.sin_family = AF_INET,
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const char *address;

    LOOP(loop, .http = true, .service = &service);
    address = rpcrt_server_address(loop.server, 0);
    to.sin_port = htons((uint16_t)atoi(strrchr(address, ':') + 1));
    cr_assert_eq(connect(fd, (const void *)&to, sizeof to), 0);
    cr_assert_eq(rpcrt_server_drain_start(loop.server, 600000), RPCRT_OK);
    cr_expect_eq(loop_await_drain(&loop), RPCRT_OK);
    (void)close(fd);
}

Test(loop_arrivals, are_accepted_only_until_the_delay_ends, .timeout = 60)
{
    LOOP(loop, .service = &service, .options = {.drain_delay_ms = 100});
    cr_assert_eq(rpcrt_server_drain_start(loop.server, 600000), RPCRT_OK);
    cr_expect_eq(loop_await_drain(&loop), RPCRT_OK);
}
