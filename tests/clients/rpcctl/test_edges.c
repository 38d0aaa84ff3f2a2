/*
 * A byte-order mark on a line of its own, and the flags that the page of `ui` shows.
 */
#include "clients/rpcctl/desk.h"

#include <arpa/inet.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

TestSuite(rpcctl_edges, .timeout = 60);

Test(rpcctl_edges, a_byte_order_mark_is_no_message)
{
    DESK(desk, "ipc");
    EXPECT_EXIT(
        &desk, 0,
        RPCCTL_IN(&desk, "\xef\xbb\xbf\n{}\n", "call", "Sum", "--json"));
    EXPECT_IN(desk.result.out, "\"count\":\"1\"");
}

/* Read from `fd` until the text contains `end`. */
static void
read_until(int fd, const char *end, char *text, size_t size)
{
    for (size_t n = 0; strstr(text, end) == NULL; n++) {
        cr_assert(n + 1 < size && read(fd, &text[n], 1) == 1, "%s", text);
    }
}

/* Without it, the command that the page shows would refuse to send its token. */
Test(rpcctl_edges, the_page_shows_insecure_plaintext)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    char line[128] = "", answer[4096] = "", port[6], secret[33];
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct desk_run run;

    DESK(desk, "ipc");
    desk_start(&desk, &run,
               (const char *const[]){"--insecure-plaintext", "ui", NULL});
    read_until(run.out, "\n", line, sizeof line);
    cr_assert_eq(
        sscanf(line, "http://127.0.0.1:%5[0-9]/%32[0-9a-f]", port, secret), 2,
        "%s", line);
    address.sin_port = htons((uint16_t)atoi(port));
    cr_assert_eq(connect(fd, (struct sockaddr *)&address, sizeof address), 0);
    (void)dprintf(fd,
                  "GET /%s/rpc/server.json HTTP/1.1\r\nHost: "
                  "127.0.0.1:%s\r\nConnection: close\r\n\r\n",
                  secret, port);
    read_until(fd, "\"services\"", answer, sizeof answer);
    (void)close(fd);
    cr_assert_eq(desk_end(&run, SIGTERM), 0);
    EXPECT_IN(answer, "\"--insecure-plaintext\"]");
}
