/*
 * A Connect call over HTTP/1.1: building its request, and assigning it a
 * connection.
 */
#define _GNU_SOURCE /* memmem() */
#include "http/client/h1_call.h"

#include "core/alloc.h"
#include "core/clock.h"
#include "http/client/h1_conn.h"
#include "http/text.h"
#include "text/truncate.h"
#include "wire/flow.h"
#include <errno.h>
#include <stdio.h>

/* The longest idle time after which a connection is reused. Many servers close
 * idle connections after 5 s, and a request sent just before that could be
 * lost. */
#define IDLE_MS 4000u
/* If a call ends while its connection has been connecting for longer than this,
 * the server's address may be stale. */
#define SILENT_MS 1000u

/* -- ending a call --------------------------------------------------------- */

static void
call_free(struct http_h1_call *call)
{
    if (call->by_call.id != 0) {
        (void)rpcrt__idmap_remove(&call->link->calls, call->by_call.id);
        call->link->n_calls--;
    }
    rpcrt__list_remove(&call->node);
    http_buffer_free(&call->request);
    http_connect_fini(&call->connect);
    rpcrt__free(call);
}

/* Free a call. If it still has a connection, its response is incomplete, so
 * reset the connection. */
static void
close_call(struct http_h1_call *call)
{
    if (call->h1 != NULL) {
        if (rpcrt__now_ns() - call->h1->idle_ns > SILENT_MS * RPCRT__MS) {
            http_h1_check_address(call->h1);
        }
        http_h1_reset(call->h1);
    }
    call_free(call);
}

static void
fail_call(struct http_h1_call *call, const char *why, bool sent)
{
    char text[RPCRT_TEXT_SIZE];

    (void)rpcrt__text_fit(text, sizeof text,
                          snprintf(text, sizeof text, "connect %s: %s",
                                   call->link->address, why));
    http_connect_abort(&call->connect, RPCRT_UNAVAILABLE, !sent, text);
    close_call(call);
}

/* -- connections ----------------------------------------------------------- */

/* Return true if the streams, or else the unary calls, may use no further
 * connection. */
static bool
is_full(struct http_h1_calls *calls, bool streams)
{
    unsigned n = 0;

    if (calls->n_conns < HTTP_H1_CONNS_MAX) {
        return false;
    }
    RPCRT__EACH(struct http_h1_conn, h1, base.node, &calls->conns)
    {
        n += h1->call != NULL &&
             http_connect_is_stream(&h1->call->connect) == streams;
    }
    return n >= HTTP_H1_CONNS_MAX;
}

/* Return a usable idle connection, or dial a new one. Stale connections are
 * closed. Fails like http_h1_dial(). */
static struct http_h1_conn *
find_conn(struct http_link *link, struct rpcrt__error *ret_why)
{
    struct http_h1_calls *calls = &link->h1_calls;
    const struct rpcrt__channel_end *end = link->arg;
    uint64_t now_ns = rpcrt__now_ns();

    RPCRT__EACH(struct http_h1_conn, h1, base.node, &calls->conns)
    {
        if (h1->call == NULL) {
            if ((now_ns - h1->idle_ns < IDLE_MS * RPCRT__MS ||
                 atomic_load(&end->is_supplied_unix)) &&
                http_h1_is_open(h1)) {
                return h1;
            }
            http_conn_close(&h1->base);
        }
    }
    return http_h1_dial(link, ret_why);
}

/* Copy a waiting call's request to `out`, with the time that is left as its
 * timeout. Returns false, and adds nothing, if out of memory. */
static bool
copy_request(const struct http_h1_call *call, struct http_buffer *out)
{
    static const char name[] = "\n" HTTP_CONNECT_TIMEOUT ": ";
    const char *start = (const char *)http_buffer_at(&call->request);
    size_t size = http_buffer_size(&call->request);
    const char *value = call->due_ns == RPCRT__NEVER
                            ? NULL
                            : memmem(start, size, name, sizeof name - 1);
    char scratch[HTTP_DIGITS_SIZE];
    const char *rest;
    uint64_t now_ns = 0;
    uint32_t ms;

    if (value == NULL) {
        return http_buffer_add(out, start, size);
    }
    value += sizeof name - 1;
    rest = memchr(value, '\r', size - (size_t)(value - start));
    ms = rpcrt__milliseconds_left(call->due_ns, &now_ns);
    return http_buffer_reserve(out, size) != NULL &&
           http_buffer_add(out, start, (size_t)(value - start)) &&
           http_add_text(out, http_digits(ms, 0, scratch)) &&
           http_buffer_add(out, rest, size - (size_t)(rest - start));
}

/* Assign connections to the waiting streams, or else unary calls, for as long as
 * connections are available. */
static void
assign_kind(struct http_link *link, bool streams)
{
    struct http_h1_calls *calls = &link->h1_calls;
    struct rpcrt__list *waiting = &calls->waiting[streams];

    while (!rpcrt__list_empty(waiting) && !is_full(calls, streams)) {
        struct http_h1_call *call =
            RPCRT__ELEMENT(waiting->next, struct http_h1_call, node);
        struct rpcrt__error why;
        struct http_h1_conn *h1;

        why.code = RPCRT_OK;
        h1 = find_conn(link, &why);
        if (h1 == NULL) {
            char scratch[RPCRT__ERRNO_SIZE];
            int error = errno;

            /* Nothing repeats a dial by a proxy or the program, so its failure
             * fails the call, as that of a direct one does later. */
            if (error == EINPROGRESS ||
                (calls->n_conns > 0 &&
                 !(calls->is_indirect && why.code != RPCRT_OK))) {
                return;
            }
            if (calls->n_conns == 0) {
                http_link_drain(link, HTTP_H1_ADDRESS_LOST, false);
            }
            fail_call(call,
                      why.code != RPCRT_OK ? why.text
                                           : rpcrt__errno_text(error, scratch),
                      false);
        } else if (!copy_request(call, &h1->base.out)) {
            fail_call(call, "no memory", false);
        } else if (!http_h1_send(h1, call)) {
            http_conn_close(&h1->base); /* already dead: try another */
        } else {
            call->h1 = h1;
            http_buffer_free(&call->request);
            rpcrt__list_remove(&call->node);
            rpcrt__list_append(&calls->running, &call->node);
            http_h1_call_drained(call); /* Return the credit for messages that
                                           were queued while the call waited. */
        }
    }
}

static void
assign(struct http_link *link)
{
    assign_kind(link, false);
    assign_kind(link, true);
}

static void
wait_for_conn(struct http_h1_call *call)
{
    rpcrt__list_remove(&call->node);
    rpcrt__list_append(
        &call->link->h1_calls.waiting[http_connect_is_stream(&call->connect)],
        &call->node);
    assign(call->link);
}

/* -- requests -------------------------------------------------------------- */

static bool
add_head(struct http_h1_call *call, const struct http_command *command)
{
    struct http_buffer *out = &call->request;
    struct http_fields fields = {.n = 0};
    bool added =
        http_connect_headers(&call->connect, &command->open, &fields) &&
        http_request_metadata(call->link, &command->open, "connect", &fields) &&
        http_add_text(out, "POST ") &&
        http_buffer_add(out, call->link->prefix, call->link->prefix_size) &&
        http_add_text(out, command->path) &&
        http_add_text(out, " HTTP/1.1\r\nhost: ") &&
        http_add_text(out, call->link->authority) &&
        http_add_text(out, "\r\ncontent-type: ") &&
        http_add_text(out, http_connect_type(&call->connect)) &&
        http_add_text(out, "\r\n") && http_fields_write(&fields, out);

    http_fields_free(&fields);
    return added;
}

/* Append a message to the request body: as a chunk if the client streams, and
 * otherwise after a content-length header. */
static enum rpcrt_code
add_message(struct http_h1_call *call, struct http_buffer *message,
            struct rpcrt__error *ret_error)
{
    struct http_buffer *out =
        call->h1 != NULL ? &call->h1->base.out : &call->request;
    struct http_buffer part = {.bytes = NULL};
    enum rpcrt_code code =
        http_connect_add(&call->connect, message, &part, ret_error);
    size_t size = http_buffer_size(&part);
    char line[48];

    (void)snprintf(line, sizeof line,
                   call->connect.client_streams ? "%zx\r\n"
                                                : "content-length: %zu\r\n\r\n",
                   size);
    if (code == RPCRT_OK &&
        (!http_add_text(out, line) ||
         !http_buffer_add(out, http_buffer_at(&part), size) ||
         (call->connect.client_streams && !http_add_text(out, "\r\n")))) {
        code = rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                "no memory for the request");
    }
    http_buffer_free(&part);
    return code;
}

/* Queue a request message. If encoding fails, ends and frees the call, and
 * returns false. */
static bool
send_message(struct http_h1_call *call, struct http_buffer *message)
{
    struct http_link *link = call->link;
    struct rpcrt__error why;

    if (add_message(call, message, &why) != RPCRT_OK) {
        http_connect_abort(&call->connect, why.code, call->h1 == NULL,
                           why.text);
        close_call(call);
        assign(link); /* others may have been waiting for its connection */
        return false;
    }
    if (!call->connect.client_streams) {
        call->request_complete = true;
        wait_for_conn(call);
    }
    return true;
}

bool
http_h1_call_open(struct http_link *link, struct http_command *command)
{
    struct http_h1_call *call = rpcrt__calloc(1, sizeof *call);

    if (call == NULL) {
        return false;
    }
    call->link = link;
    call->due_ns = command->due_ns;
    rpcrt__list_init(&call->node);
    rpcrt__list_append(&link->h1_calls.running, &call->node);
    rpcrt__idmap_add(&link->calls, &call->by_call, command->call);
    link->n_calls++;
    http_connect_init(&call->connect, link, command);
    if (call->connect.client_streams && call->connect.server_streams) {
        http_connect_abort(
            &call->connect, RPCRT_UNIMPLEMENTED, true,
            "a bidirectional stream needs HTTP/2: connect+h2:// or grpc://");
        call_free(call);
        return true;
    }
    if (!add_head(call, command)) {
        return false;
    }
    if (command->has_message) {
        (void)send_message(call, &command->message);
        return true;
    }
    if (!http_add_text(&call->request, "transfer-encoding: chunked\r\n\r\n")) {
        return false;
    }
    wait_for_conn(call);
    return true;
}

/* Send the next message of a client stream, or its end. Returns false if out of
 * memory. */
static bool
on_message(struct http_h1_call *call, struct http_command *command)
{
    if (command->has_message) {
        call->credit_due +=
            http_buffer_size(&command->message) + RPCRT__MESSAGE_COST;
        if (!send_message(call, &command->message)) {
            return true;
        }
    }
    if (command->ends) {
        call->request_complete = true;
        if (!http_add_text(call->h1 != NULL ? &call->h1->base.out
                                            : &call->request,
                           "0\r\n\r\n")) {
            return false;
        }
    }
    if (call->h1 != NULL) {
        http_h1_push(call->h1);
        http_h1_call_drained(call);
    }
    return true;
}

void
http_h1_call_drained(struct http_h1_call *call)
{
    size_t credit_due = call->credit_due;

    if (call->connect.client_streams && credit_due >= HTTP_WINDOW / 2 &&
        http_buffer_size(&call->h1->base.out) <= HTTP_WINDOW / 2) {
        call->credit_due = 0;
        http_link_window(call->link, call->by_call.id, credit_due);
    }
}

bool
http_h1_call_run_command(struct http_h1_call *call,
                         struct http_command *command)
{
    struct http_link *link = call->link;

    if (command->cancels) {
        close_call(call);
        assign(link);
        return true;
    }
    if (command->window > 0) {
        call->connect.window += command->window;
        http_h1_call_deliver(call);
        return true;
    }
    return on_message(call, command);
}

/* -- callbacks from h1_conn.c ---------------------------------------------- */

void
http_h1_call_deliver(struct http_h1_call *call)
{
    struct http_link *link = call->link;

    if (!http_connect_deliver(&call->connect)) {
        close_call(call);
        assign(link);
    } else if (call->h1 != NULL) {
        http_h1_pause_reading(
            call->h1, call->connect.server_streams &&
                          call->connect.window <= 0 &&
                          http_buffer_size(&call->connect.body) > HTTP_WINDOW);
    }
}

void
http_h1_call_complete(struct http_h1_call *call)
{
    struct http_link *link = call->link;

    call->h1 = NULL;
    call->connect.response_complete = true;
    http_h1_call_deliver(call);
    assign(link);
}

void
http_h1_call_lost(struct http_h1_call *call, const char *why, bool sent)
{
    struct http_link *link = call->link;

    call->h1 = NULL;
    if (!http_connect_deliver(&call->connect)) {
        call_free(call); /* the response has ended the call */
    } else if (sent && http_is_timed_out(call->due_ns)) {
        /* Closing is HTTP/1.1's only way to end a response that has begun. */
        http_connect_abort(&call->connect, RPCRT_DEADLINE_EXCEEDED, false,
                           HTTP_TIMED_OUT);
        close_call(call);
    } else {
        fail_call(call, why, sent);
    }
    assign(link);
}

/* -- the socketless connection that runs commands -------------------------- */

void
http_h1_calls_init(struct http_h1_calls *calls)
{
    calls->fd = -1;
    rpcrt__list_init(&calls->conns);
    rpcrt__list_init(&calls->waiting[0]);
    rpcrt__list_init(&calls->waiting[1]);
    rpcrt__list_init(&calls->running);
}

bool
http_h1_calls_dialed(struct http_h1_calls *calls, int fd,
                     struct http_secure *secure)
{
    calls->fd = fd;
    calls->secure = secure;
    calls->server_size = sizeof calls->server;
    return getpeername(fd, (struct sockaddr *)&calls->server,
                       &calls->server_size) == 0;
}

static bool
start(struct http_conn *conn)
{
    struct http_link *link = conn->owner;
    struct http_h1_calls *calls = &link->h1_calls;
    int fd = calls->fd;
    struct http_secure *secure = calls->secure;
    struct http_h1_conn *h1;

    if (!http_link_adopted(link)) {
        return false;
    }
    conn->members = &calls->conns;
    calls->fd = -1;
    calls->secure = NULL;
    h1 = http_h1_adopt(link, fd, secure);
    if (h1 == NULL || !http_link_add_chain(link, &h1->chain, secure)) {
        return false;
    }
    http_link_established(link);
    return http_link_run_commands(link);
}

static bool
on_commands(struct http_conn *conn, unsigned events)
{
    struct http_link *link = conn->owner;
    struct rpcrt__error why;

    (void)events;
    if (atomic_load(&link->h1_calls.dialer.is_done)) {
        /* Add the connection to the pool even if no call waits any more. After a
         * failure, assign() gets the error again. */
        (void)http_h1_dial(link, &why);
        assign(link);
    }
    return http_link_run_commands(link);
}

static void
stop(struct http_conn *conn)
{
    struct http_h1_calls *calls = &((struct http_link *)conn->owner)->h1_calls;

    RPCRT__EACH(struct http_conn, each, node, &calls->conns)
    {
        http_conn_close(each);
    }
    rpcrt__list_move(&calls->waiting[0], &calls->running);
    rpcrt__list_move(&calls->waiting[1], &calls->running);
    RPCRT__EACH(struct http_h1_call, call, node, &calls->running)
    {
        call_free(call);
    }
}

const struct http_conn_ops http_h1_commands_ops = {.start = start,
                                                   .ready = on_commands,
                                                   .stop = stop,
                                                   .closed = http_link_closed};
