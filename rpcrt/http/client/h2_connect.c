/*
 * A Connect call over HTTP/2: the parts that differ from gRPC in h2_call.c.
 */
#include "http/client/http_link.h"

#include "core/alloc.h"
#include "wire/flow.h"

/* -- requests -------------------------------------------------------------- */

/* Mark the request as done unless the call is still `active`. If the client
 * aborted the call before the response was complete, also reset the stream.
 * Returns false if the connection must close. */
static bool
settle(struct http_request *request, bool active)
{
    const struct http_connect *connect = request->connect;

    if (active) {
        return true;
    }
    http_request_set_done(request);
    return !connect->aborted || connect->response_complete ||
           http_h2_cancel(request);
}

/* Queue a request message, or end the call if encoding fails. Returns false if
 * the connection must close. */
static bool
send_message(struct http_request *request, struct http_buffer *message)
{
    struct rpcrt__error why;

    if (http_connect_add(request->connect, message, &request->out, &why) ==
        RPCRT_OK) {
        return true;
    }
    http_connect_abort(request->connect, why.code, false, why.text);
    return settle(request, false);
}

bool
http_request_connect_open(struct http_request *request,
                          struct http_command *command)
{
    request->connect = rpcrt__calloc(1, sizeof *request->connect);
    if (request->connect == NULL) {
        return false;
    }
    http_connect_init(request->connect, request->link, command);
    if (!http_request_start(request, command->path,
                            http_connect_type(request->connect)) ||
        !http_connect_headers(request->connect, &command->open,
                              &request->fields) ||
        !http_request_metadata(request->link, &command->open, "connect",
                               &request->fields)) {
        return false;
    }
    request->request_complete = command->ends;
    return !command->has_message || send_message(request, &command->message);
}

bool
http_request_connect_send(struct http_request *request,
                          struct http_command *command)
{
    size_t size = http_buffer_size(&command->message);

    if (command->has_message) {
        request->credit_due += size + RPCRT__MESSAGE_COST;
        if (!send_message(request, &command->message)) {
            return false;
        }
    }
    request->request_complete = command->ends;
    return http_h2_resume_body(request);
}

/* -- responses ------------------------------------------------------------- */

/* Move the HTTP status and headers to the Connect state, once. Connect uses no
 * HTTP trailers. */
static void
take_head(struct http_request *request)
{
    struct http_connect *connect = request->connect;

    if (connect->status == 0) {
        connect->status = request->status;
        connect->overflow = request->overflow;
        connect->fields = request->fields;
        request->fields = (struct http_fields){.n = 0};
    }
}

bool
http_request_connect_continue(struct http_request *request)
{
    struct http_connect *connect = request->connect;
    size_t size;

    if (!request->done) {
        take_head(request);
        connect->response_complete = request->response_complete;
        if (!settle(request, http_connect_deliver(connect))) {
            return false;
        }
    }
    /* HTTP/2's window keeps opening for the current message, even one larger
     * than the window. It stays closed while the channel accepts no further
     * message. */
    if (!request->done && connect->server_streams && connect->window <= 0) {
        return true;
    }
    size = request->held;
    request->held = 0;
    return size == 0 || http_h2_release_window(request, size);
}

bool
http_request_connect_receive(struct http_request *request, const void *bytes,
                             size_t size)
{
    request->held += size;
    return (request->done ||
            http_connect_receive(request->connect, bytes, size)) &&
           http_request_connect_continue(request);
}
