/*
 * What kvctl tells when a proxy, or a server of something else, answers at the
 * address: never that something was done.
 */
#include "clients/front.h"

#include <netinet/in.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

struct mock {
    int fd;
    const char *answer;
    pthread_t thread;
    unsigned port;
};

/* Answer every request alike, and close. */
static void *
serve(void *arg)
{
    const struct mock *mock = arg;
    int fd;

    while ((fd = accept(mock->fd, NULL, NULL)) >= 0) {
        char request[4096];

        /* The requests are small: they come as one. */
        if (recv(fd, request, sizeof request, 0) > 0) {
            (void)send(fd, mock->answer, strlen(mock->answer), MSG_NOSIGNAL);
        }
        (void)close(fd);
    }
    return NULL;
}

static void
mock_open(struct mock *mock, const char *answer)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct sockaddr *any = (void *)&address;
    socklen_t size = sizeof address;

    mock->answer = answer;
    mock->fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    cr_assert_eq(bind(mock->fd, any, size), 0);
    cr_assert_eq(listen(mock->fd, 16), 0);
    cr_assert_eq(getsockname(mock->fd, any, &size), 0);
    mock->port = ntohs(address.sin_port);
    cr_assert_eq(pthread_create(&mock->thread, NULL, serve, mock), 0);
}

static void
mock_close(struct mock *mock)
{
    (void)shutdown(mock->fd, SHUT_RDWR);
    (void)pthread_join(mock->thread, NULL);
    (void)close(mock->fd);
}

#define MOCK(...) OPEN(mock, __VA_ARGS__)

Test(foreign_answers, are_told_as_what_they_are, .timeout = 60)
{
    static const struct {
        const char *scheme;
        const char *answer;
        enum rpcrt_code code;
        const char *text;
    } cases[] = {
        {"connect+proto",
         "HTTP/1.1 200 OK\r\ncontent-type: image/jpeg\r\n"
         "content-length: 0\r\n\r\n",
         RPCRT_UNKNOWN, "content type image/jpeg"},
        {"connect",
         "HTTP/1.1 200 OK\r\ncontent-type: text/html\r\n"
         "content-length: 2\r\n\r\n{}",
         RPCRT_UNKNOWN, "content type text/html"},
        {"connect",
         "HTTP/1.1 429 x\r\ncontent-length: 34\r\n\r\n"
         "{\"code\":\"foobar\",\"message\":\"oops\"}",
         RPCRT_UNAVAILABLE, ": oops (it may have been done)\n"},
    };

    BARE_FRONT(front);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char address[64];

        MOCK(mock, cases[i].answer);
        (void)snprintf(address, sizeof address, "%s://127.0.0.1:%u",
                       cases[i].scheme, mock.port);
        EXPECT_EXIT(&front, 64 + (int)cases[i].code,
                    KVCTL(&front, "--address", address, "del", "a"));
        EXPECT_OUT(&front, "");
        EXPECT_IN(front.result.err, cases[i].text);
    }
}

Test(foreign_answers, to_a_read_leave_nothing_done, .timeout = 60)
{
    char address[64];

    BARE_FRONT(front);
    MOCK(mock, "HTTP/1.1 503 x\r\ncontent-length: 0\r\n\r\n");
    (void)snprintf(address, sizeof address, "connect://127.0.0.1:%u",
                   mock.port);
    EXPECT_EXIT(&front, 64 + RPCRT_UNAVAILABLE,
                KVCTL(&front, "--address", address, "get", "a"));
    cr_expect_null(strstr(front.result.err, "may have been done"), "%s",
                   front.result.err);
}
