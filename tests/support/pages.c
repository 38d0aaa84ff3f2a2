#include "support/pages.h"
#include "common/ids.h"

#include <criterion/criterion.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define AWAIT_MS 20000

const char *
page_get(const struct group *group, unsigned member, const char *path)
{
    static char page[1u << 20];
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    struct pollfd peer = {socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0),
                          POLLIN, 0};
    size_t size = 0;
    ssize_t n;

    group_path(group, member, "../admin.socket", to.sun_path,
               sizeof(to.sun_path));
    cr_assert_eq(connect(peer.fd, (struct sockaddr *)&to, sizeof(to)), 0);
    cr_assert_gt(
        dprintf(
            peer.fd,
            "GET %s HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n",
            path),
        0);
    do {
        cr_assert_eq(poll(&peer, 1, AWAIT_MS), 1, "%s is silent", path);
        n = read(peer.fd, page + size, sizeof(page) - 1 - size);
        size += n > 0 ? (size_t)n : 0;
    } while (n > 0);
    page[size] = '\0';
    (void)close(peer.fd);
    return page;
}

double
metric_get(const struct group *group, unsigned member, const char *name)
{
    char line[128];
    const char *at;

    (void)snprintf(line, sizeof(line), "\n%s ", name);
    at = strstr(page_get(group, member, "/metrics"), line);
    return at == NULL ? -1 : strtod(at + strlen(line), NULL);
}

void
metric_await(const struct group *group, unsigned member, const char *name,
             double least, double most)
{
    int64_t until_ms = common_monotonic_ms() + AWAIT_MS;
    double value;

    while ((value = metric_get(group, member, name)) < least || value > most) {
        cr_assert_lt(common_monotonic_ms(), until_ms, "%s stays %g", name,
                     value);
        (void)poll(NULL, 0, 20);
    }
}
