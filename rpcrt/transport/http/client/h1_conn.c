#include "transport/http/client/h1_conn.h"

#include "core/alloc.h"
#include "core/clock.h"
#include "transport/http/client/http_link.h"
#include "transport/http/socket.h"
#include "transport/http/text.h"
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

/* Reads before the loop turns to other connections and to the callers who take
 * the messages. A server that sends as fast as it is read would fill the
 * memory. */
#define TURNS 4u
/* Of one name or value. */
#define HEADER_MAX (64u << 10)
/* A server that closes a connection so soon after an answer does not keep any. */
#define SOON_MS 1000u
/* It is given another chance after that time: it may have restarted just then. */
#define FORGET_MS 600000u

/* -- the answer ------------------------------------------------------------ */

static int
add_text(struct http_buffer *buffer, const char *bytes, size_t size)
{
    return http_buffer_size(buffer) + size <= HEADER_MAX &&
                   http_buffer_add(buffer, bytes, size)
               ? 0
               : HPE_USER;
}

static int
on_name(llhttp_t *parser, const char *bytes, size_t size)
{
    return add_text(&((struct http_h1_conn *)parser->data)->name, bytes, size);
}

static int
on_value(llhttp_t *parser, const char *bytes, size_t size)
{
    return add_text(&((struct http_h1_conn *)parser->data)->value, bytes, size);
}

static int
on_value_complete(llhttp_t *parser)
{
    struct http_h1_conn *h1 = parser->data;

    if (!http_fields_take(&h1->call->connect.fields, &h1->name, &h1->value)) {
        h1->call->connect.overfull = true;
    }
    return 0;
}

static int
on_headers(llhttp_t *parser)
{
    ((struct http_h1_conn *)parser->data)->call->connect.status =
        parser->status_code;
    return 0;
}

static int
on_body(llhttp_t *parser, const char *bytes, size_t size)
{
    const struct http_h1_conn *h1 = parser->data;

    return http_connect_receive(&h1->call->connect, bytes, size) ? 0 : HPE_USER;
}

static int
on_complete(llhttp_t *parser)
{
    struct http_h1_conn *h1 = parser->data;

    if (h1->call->connect.status / 100 == 1) { /* the answer comes later */
        h1->call->connect.status = 0;
        http_fields_clear(&h1->call->connect.fields);
        return 0;
    }
    h1->whole = true;
    h1->keeps = llhttp_should_keep_alive(parser) != 0;
    return HPE_PAUSED;
}

static const llhttp_settings_t callbacks = {.on_header_field = on_name,
                                            .on_header_value = on_value,
                                            .on_header_value_complete =
                                                on_value_complete,
                                            .on_headers_complete = on_headers,
                                            .on_body = on_body,
                                            .on_message_complete = on_complete};

/* Bytes came. False: they are none of an answer. */
static bool
parse(struct http_h1_conn *h1, const uint8_t *bytes, size_t size, char *ret_why)
{
    llhttp_errno_t rc;

    atomic_fetch_add(&h1->link->moved, size);
    if (h1->call == NULL) {
        return false;
    }
    rc = llhttp_execute(&h1->parser, (const char *)bytes, size);
    if (rc == HPE_PAUSED) {
        h1->keeps = h1->keeps && llhttp_get_error_pos(&h1->parser) ==
                                     (const char *)bytes + size;
        return true;
    }
    if (rc != HPE_OK) {
        const char *reason = llhttp_get_error_reason(&h1->parser);

        (void)snprintf(ret_why, RPCRT_TEXT_SIZE,
                       "the server's response is not HTTP: %s",
                       reason != NULL ? reason : "it is malformed");
    }
    return rc == HPE_OK;
}

/* The connection has ended, which can be the end of the response, too. If it
 * was reset, or closed without TLS's close_notify, bytes may be missing: JSON
 * shows that by itself, and of an error response the status is enough. */
static void
end_answer(struct http_h1_conn *h1, bool well)
{
    const struct http_connect *connect = &h1->call->connect;

    if (connect->status != 0 &&
        (well || connect->json || connect->status != 200)) {
        (void)llhttp_finish(&h1->parser);
    }
    h1->keeps = false;
}

/* False: the connection is over. Unread bytes stay in the socket, also with
 * TLS: each read takes a whole record. */
static bool
read_all(struct http_h1_conn *h1, char *ret_why)
{
    uint8_t *bytes = h1->link->h1_calls.conn->loop->h1_call_bytes;

    for (unsigned turn = 0; turn < TURNS && !h1->whole; turn++) {
        size_t size = 0;
        enum http_step step =
            http_socket_read(h1->fd, h1->secure, bytes, HTTP_READ_SIZE, &size);

        if (step == HTTP_READS || step == HTTP_WRITES) {
            return true;
        }
        if (step != HTTP_DONE) {
            if (h1->call != NULL) {
                end_answer(h1, step == HTTP_CLOSED && !h1->broken);
            }
            return h1->whole;
        }
        if (!parse(h1, bytes, size, ret_why)) {
            return false;
        }
    }
    return true;
}

/* -- the socket ------------------------------------------------------------ */

static void
want(struct http_h1_conn *h1, unsigned events)
{
    if (h1->events != events) {
        h1->events = events;
        http_loop_change(h1->link->h1_calls.conn->loop, &h1->source, h1->fd,
                         events);
    }
}

/* Set the events to wait for. */
static void
wait_for_more(struct http_h1_conn *h1)
{
    want(h1, (h1->rests ? 0 : EPOLLIN) |
                 (http_buffer_size(&h1->out) > 0 ? EPOLLOUT : 0));
}

/* Send as much as the socket takes. After an error the server may have answered
 * before it closed: the bytes read from now on decide how the call ends. */
static void
flush(struct http_h1_conn *h1)
{
    while (http_buffer_size(&h1->out) > 0) {
        size_t size = 0;
        enum http_step step =
            http_socket_write(h1->fd, h1->secure, http_buffer_at(&h1->out),
                              http_buffer_size(&h1->out), &size);

        if (step != HTTP_DONE) {
            h1->broken = step == HTTP_CLOSED || step == HTTP_FAILED;
            return;
        }
        http_buffer_drop(&h1->out, size);
        atomic_fetch_add(&h1->link->moved, size);
        if (h1->call != NULL && h1->call->h1 == h1) {
            http_h1_call_drained(h1->call);
        }
    }
}

/* Whether the socket is connected by now; false if that failed. */
static bool
connected(struct http_h1_conn *h1, char *ret_why)
{
    socklen_t size = sizeof errno;
    int error = 0;

    (void)getsockopt(h1->fd, SOL_SOCKET, SO_ERROR, &error, &size);
    if (error != 0) {
        char room[HTTP_ERRNO_SIZE];

        (void)snprintf(ret_why, RPCRT_TEXT_SIZE, "%s",
                       http_errno_text(error, room));
        return false;
    }
    h1->connected = true;
    return true;
}

/* False: the connection is over. */
static bool
go_on(struct http_h1_conn *h1, unsigned events, char *ret_why)
{
    if (!h1->connected && !connected(h1, ret_why)) {
        return false;
    }
    if (h1->shakes) {
        enum http_step step = http_secure_shake(h1->secure, ret_why);

        want(h1, step == HTTP_WRITES ? EPOLLOUT : EPOLLIN);
        if (step != HTTP_DONE) {
            return step == HTTP_READS || step == HTTP_WRITES;
        }
        h1->shakes = false;
        events |= EPOLLIN;
    }
    if ((events & (EPOLLIN | EPOLLHUP | EPOLLERR)) != 0 &&
        !read_all(h1, ret_why)) {
        return false;
    }
    if (!h1->whole) {
        flush(h1);
    }
    wait_for_more(h1);
    return true;
}

/* Servers that close after each response should announce it. If one does not,
 * the first connection that ends so is the last that was kept: a call on its
 * way there is lost, and can't be sent again, as it may have arrived. */
static void
learn_from_end(const struct http_h1_conn *h1)
{
    struct http_h1_calls *calls = &h1->link->h1_calls;

    if (h1->n_answers == 1 && !calls->keeps &&
        (h1->call == NULL || h1->call->connect.status == 0) &&
        rpcrt__now_ns() - h1->idle_ns < SOON_MS * RPCRT__MS) {
        calls->closed_ns = rpcrt__now_ns();
    }
}

static bool
closes(const struct http_h1_calls *calls)
{
    return calls->closed_ns != 0 &&
           rpcrt__now_ns() - calls->closed_ns < FORGET_MS * RPCRT__MS;
}

void
http_h1_check_address(const struct http_h1_conn *h1)
{
    if (!h1->connected || h1->shakes) {
        http_link_leave(h1->link->h1_calls.conn, HTTP_H1_ADDRESS_LOST);
    }
}

/* The connection has a whole answer. */
static void
be_free(struct http_h1_conn *h1)
{
    struct http_h1_calls *calls = &h1->link->h1_calls;
    bool ended = h1->call->ended && http_buffer_size(&h1->out) == 0;

    h1->call = NULL;
    h1->whole = false;
    h1->rests = false;
    calls->keeps = calls->keeps || h1->n_answers > 0;
    h1->n_answers++;
    if (h1->keeps && ended && !closes(calls)) {
        h1->idle_ns = rpcrt__now_ns();
        rpcrt__list_remove(&h1->node);
        rpcrt__list_prepend(&calls->conns, &h1->node);
    } else {
        http_h1_close(h1);
    }
}

static void
on_ready(struct http_source *source, unsigned events)
{
    struct http_h1_conn *h1 =
        RPCRT__ELEMENT(source, struct http_h1_conn, source);
    char why[RPCRT_TEXT_SIZE] = "the server closed the connection without an "
                                "answer";
    struct http_h1_call *call = h1->call;

    if (h1->fd < 0) {
        return;
    }
    if (!go_on(h1, events, why)) {
        /* A server that has answered has not refused this end's certificate. */
        bool answers =
            h1->n_answers > 0 || (call != NULL && call->connect.status != 0);
        bool sent = h1->connected && !h1->shakes &&
                    (answers || !http_secure_is_refused(h1->secure, why));

        learn_from_end(h1);
        http_h1_check_address(h1);
        http_h1_close(h1);
        if (call != NULL) {
            http_h1_call_lost(call, why, sent);
        }
    } else if (h1->whole) {
        be_free(h1);
        http_h1_call_answered(call);
    } else if (call != NULL && call->connect.status != 0) {
        http_h1_call_go_on(call);
    }
}

/* -- life ------------------------------------------------------------------ */

struct http_h1_conn *
http_h1_take(struct http_link *link, int fd, struct http_secure *secure)
{
    struct http_h1_calls *calls = &link->h1_calls;
    struct http_h1_conn *h1 = rpcrt__calloc(1, sizeof *h1);

    if (h1 == NULL) {
        http_secure_free(secure);
        (void)close(fd);
        errno = ENOMEM;
        return NULL;
    }
    h1->source.ready = on_ready;
    h1->link = link;
    h1->fd = fd;
    h1->secure = secure;
    h1->connected = true;
    h1->events = EPOLLIN;
    h1->idle_ns = rpcrt__now_ns();
    rpcrt__list_init(&h1->node);
    rpcrt__list_prepend(&calls->conns, &h1->node);
    calls->n_conns++;
    if (!http_loop_watch(calls->conn->loop, &h1->source, fd, h1->events)) {
        http_h1_close(h1);
        errno = ENOMEM;
        return NULL;
    }
    return h1;
}

struct http_h1_conn *
http_h1_dial(struct http_link *link)
{
    const struct http_h1_calls *calls = &link->h1_calls;
    int fd = socket(calls->server.ss_family,
                    SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    struct http_secure *secure = NULL;
    struct http_h1_conn *h1;

    if (fd < 0) {
        return NULL;
    }
    http_socket_prepare(fd, 0);
    if (connect(fd, (const struct sockaddr *)&calls->server,
                calls->server_size) != 0 &&
        errno != EINPROGRESS) {
        int error = errno;

        (void)close(fd);
        errno = error;
        return NULL;
    }
    if (link->identity != NULL) {
        secure = http_link_secure(link, fd, HTTP_OFFER_1);
        if (secure == NULL) {
            (void)close(fd);
            errno = ENOMEM;
            return NULL;
        }
    }
    h1 = http_h1_take(link, fd, secure);
    if (h1 != NULL) {
        h1->connected = false;
        h1->shakes = secure != NULL;
        want(h1, EPOLLIN | EPOLLOUT);
    }
    return h1;
}

bool
http_h1_is_open(const struct http_h1_conn *h1)
{
    uint8_t byte;
    size_t size;

    if (http_socket_read(h1->fd, h1->secure, &byte, 1, &size) == HTTP_READS) {
        return true;
    }
    learn_from_end(h1);
    return false;
}

bool
http_h1_send(struct http_h1_conn *h1, struct http_h1_call *call)
{
    size_t size = http_buffer_size(&h1->out);

    llhttp_init(&h1->parser, HTTP_RESPONSE, &callbacks);
    h1->parser.data = h1;
    http_buffer_clear(&h1->name);
    http_buffer_clear(&h1->value);
    h1->call = call;
    http_h1_push(h1);
    if (h1->broken && http_buffer_size(&h1->out) == size) {
        h1->call = NULL;
        return false;
    }
    return true;
}

void
http_h1_push(struct http_h1_conn *h1)
{
    if (h1->connected && !h1->shakes) {
        flush(h1);
        wait_for_more(h1);
    }
}

void
http_h1_rest(struct http_h1_conn *h1, bool rests)
{
    if (h1->rests != rests) {
        h1->rests = rests;
        wait_for_more(h1);
    }
}

/* Events that wait may still name it: it is freed later. */
void
http_h1_close(struct http_h1_conn *h1)
{
    struct http_h1_calls *calls = &h1->link->h1_calls;

    http_loop_unwatch(calls->conn->loop, h1->fd);
    http_secure_free(h1->secure);
    (void)close(h1->fd);
    h1->fd = -1;
    http_buffer_free(&h1->out);
    http_buffer_free(&h1->name);
    http_buffer_free(&h1->value);
    rpcrt__list_remove(&h1->node);
    rpcrt__list_append(&calls->dead, &h1->node);
    calls->n_conns--;
}

void
http_h1_reset(struct http_h1_conn *h1)
{
    const struct linger at_once = {.l_onoff = 1};

    (void)setsockopt(h1->fd, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
    http_h1_close(h1);
}

void
http_h1_free_dead(struct http_h1_calls *calls)
{
    struct rpcrt__list *node;

    while ((node = rpcrt__list_take(&calls->dead)) != NULL) {
        rpcrt__free(RPCRT__ELEMENT(node, struct http_h1_conn, node));
    }
}
