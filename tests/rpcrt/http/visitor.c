/*
 * The socket of a visitor, and HTTP/1.1 as text.
 */
#include "rpcrt/http/ground.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <nghttp2/nghttp2.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <unistd.h>

void
visitor_init(struct visitor *visitor, int fd)
{
    const struct timeval patience = {.tv_sec = BED_TIMEOUT_MS / 1000};
    const int on = 1;

    *visitor = (struct visitor){.fd = fd};
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
}

void
visitor_prepare(struct visitor *visitor)
{
    visitor_init(visitor, socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    cr_assert_geq(visitor->fd, 0);
}

void
visitor_connect(struct visitor *visitor, const struct ground *ground)
{
    const struct sockaddr_in address = {.sin_family = AF_INET,
                                        .sin_port = htons(ground->port),
                                        .sin_addr.s_addr =
                                            htonl(INADDR_LOOPBACK)};

    cr_assert_eq(connect(visitor->fd,
                         (const struct sockaddr *)(const void *)&address,
                         sizeof address),
                 0);
}

void
visitor_come(struct visitor *visitor, const struct ground *ground)
{
    visitor_prepare(visitor);
    visitor_connect(visitor, ground);
}

void
visitor_leave(struct visitor *visitor)
{
    if (visitor->fields != NULL) {
        nghttp2_hd_inflate_del(visitor->fields);
    }
    while (visitor->kept != NULL) {
        struct kept_answer *kept = visitor->kept;

        visitor->kept = kept->next;
        free(kept);
    }
    (void)close(visitor->fd);
    free(visitor->bytes);
}

bool
visitor_send(struct visitor *visitor, const void *bytes, size_t size)
{
    const uint8_t *at = bytes;

    while (size > 0) {
        ssize_t sent = send(visitor->fd, at, size, MSG_NOSIGNAL);

        if (sent <= 0) {
            return false;
        }
        at += sent;
        size -= (size_t)sent;
    }
    return true;
}

size_t
visitor_stuff(struct visitor *visitor, const void *pattern, size_t size,
              size_t limit)
{
    struct pollfd poll_fd = {.fd = visitor->fd, .events = POLLOUT};
    size_t sent = 0;

    while (sent < limit && poll(&poll_fd, 1, 300) > 0) {
        ssize_t n = send(visitor->fd, (const uint8_t *)pattern + sent % size,
                         size - sent % size, MSG_DONTWAIT | MSG_NOSIGNAL);

        if (n > 0) {
            sent += (size_t)n;
        } else if (errno != EAGAIN) {
            break;
        }
    }
    return sent;
}

void
visitor_say(struct visitor *visitor, const char *format, ...)
{
    char text[8192];
    va_list args;
    int size;

    va_start(args, format);
    size = vsnprintf(text, sizeof text, format, args);
    va_end(args);
    cr_assert(size >= 0 && (size_t)size < sizeof text);
    cr_assert(visitor_send(visitor, text, (size_t)size), "the server closed");
}

bool
visitor_hear(struct visitor *visitor, size_t size)
{
    while (visitor->to - visitor->from < size) {
        ssize_t n;

        if (visitor->from > 0) {
            memmove(visitor->bytes, visitor->bytes + visitor->from,
                    visitor->to - visitor->from);
            visitor->to -= visitor->from;
            visitor->from = 0;
        }
        if (visitor->room < size + 65536) {
            visitor->room = size + 65536;
            visitor->bytes = realloc(visitor->bytes, visitor->room);
            cr_assert_not_null(visitor->bytes);
        }
        n = recv(visitor->fd, visitor->bytes + visitor->to,
                 visitor->room - visitor->to, 0);
        if (n < 0 && errno == EINTR) {
            continue; /* a debugger has stopped the process */
        }
        if (n <= 0) {
            return false;
        }
        visitor->to += (size_t)n;
    }
    return true;
}

void
visitor_call(struct visitor *visitor, const char *method, const char *json)
{
    visitor_say(visitor,
                "POST /probe.v1.Probe/%s HTTP/1.1\r\nHost: test\r\n"
                "Content-Type: application/json\r\nContent-Length: %zu\r\n\r\n"
                "%s",
                method, strlen(json), json);
}

/* -- answers --------------------------------------------------------------- */

/* Take a line without its end. */
static void
take_line(struct visitor *visitor, char *line, size_t size)
{
    size_t n = 0;

    do {
        cr_assert(visitor_hear(visitor, n + 1),
                  "the connection ended within an answer");
        n++;
    } while (visitor->bytes[visitor->from + n - 1] != '\n');
    cr_assert(n >= 2 && visitor->bytes[visitor->from + n - 2] == '\r');
    cr_assert_lt(n, size);
    memcpy(line, visitor->bytes + visitor->from, n - 2);
    line[n - 2] = '\0';
    visitor->from += n;
}

/* Take bytes of a body, and keep the first. */
static void
take_body(struct visitor *visitor, size_t size, struct answer *answer)
{
    while (size > 0) {
        size_t n;
        size_t left;

        cr_assert(visitor_hear(visitor, 1),
                  "the connection ended within a body");
        n = visitor->to - visitor->from;
        n = n < size ? n : size;
        left = answer->size < sizeof answer->body - 1
                   ? sizeof answer->body - 1 - answer->size
                   : 0;
        memcpy(answer->body + answer->size * (left > 0),
               visitor->bytes + visitor->from, n < left ? n : left);
        answer->size += n;
        visitor->from += n;
        size -= n;
    }
}

static void
take_chunks(struct visitor *visitor, struct answer *answer)
{
    char line[64];
    size_t size;

    do {
        take_line(visitor, line, sizeof line);
        size = strtoul(line, NULL, 16);
        take_body(visitor, size, answer);
        take_line(visitor, line, sizeof line);
        cr_assert_str_empty(line);
    } while (size > 0);
}

void
visitor_answer(struct visitor *visitor, bool head_alone,
               struct answer *ret_answer)
{
    char line[2048];
    size_t used = 0;
    const char *size;

    memset(ret_answer, 0, sizeof *ret_answer);
    take_line(visitor, line, sizeof line);
    cr_assert(strncmp(line, "HTTP/1.1 ", 9) == 0, "%s", line);
    ret_answer->status = (unsigned)atoi(line + 9);
    for (;;) {
        take_line(visitor, line, sizeof line);
        if (line[0] == '\0') {
            break;
        }
        used += (size_t)snprintf(ret_answer->head + used,
                                 sizeof ret_answer->head - used, "%s\n", line);
        cr_assert_lt(used, sizeof ret_answer->head);
    }
    size = answer_field(ret_answer, "content-length");
    if (head_alone || ret_answer->status < 200 || ret_answer->status == 204) {
        return;
    }
    if (size != NULL) {
        take_body(visitor, strtoul(size, NULL, 10), ret_answer);
    } else if (answer_field(ret_answer, "transfer-encoding") != NULL) {
        take_chunks(visitor, ret_answer);
    } else {
        while (visitor_hear(visitor, 1)) {
            take_body(visitor, visitor->to - visitor->from, ret_answer);
        }
    }
}

void
visitor_expect(struct visitor *visitor, unsigned status,
               struct answer *ret_answer)
{
    visitor_answer(visitor, false, ret_answer);
    cr_assert_eq(ret_answer->status, status, "%u instead of %u: %s",
                 ret_answer->status, status, ret_answer->body);
}

void
visitor_expect_end(struct visitor *visitor)
{
    char byte;

    cr_assert(!visitor_hear(visitor, 1), "more came: %.*s",
              (int)(visitor->to - visitor->from),
              (const char *)visitor->bytes + visitor->from);
    /* A timeout would be no end. */
    cr_assert_eq(recv(visitor->fd, &byte, 1, MSG_DONTWAIT), 0);
}

const char *
answer_field(const struct answer *answer, const char *name)
{
    static _Thread_local char value[2048];
    size_t name_size = strlen(name);
    const char *line = answer->head;

    while (*line != '\0') {
        size_t size = strcspn(line, "\n");

        if (size > name_size + 1 && line[name_size] == ':' &&
            strncasecmp(line, name, name_size) == 0) {
            (void)snprintf(value, sizeof value, "%.*s",
                           (int)(size - name_size - 2), line + name_size + 2);
            return value;
        }
        line += size + 1;
    }
    return NULL;
}
