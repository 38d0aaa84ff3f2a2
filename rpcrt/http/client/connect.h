/*
 * The parts of a Connect call that HTTP/1.1 and HTTP/2 share: encoding messages
 * into the request body, and delivering the response to the channel.
 *
 * A unary call's body is just the message. In a stream, each message has a
 * 5-byte envelope, and the response finishes with an end-of-stream message.
 */
#ifndef RPCRT_HTTP_CLIENT_CONNECT_H
#define RPCRT_HTTP_CLIENT_CONNECT_H

#include "core/error.h"
#include "http/fields.h"

struct http_link;
struct rpcrt__call_open;
struct Http__ConnectError;
struct http_command;
struct rpcrt__status;

struct http_connect {
    struct http_link *link;
    uint64_t call; /* the channel's call id */
    bool json;     /* messages are JSON, not binary protobuf */
    bool client_streams;
    bool server_streams;
    bool compresses; /* request messages are compressed with gzip */

    struct http_fields fields; /* the response's headers */
    unsigned status;           /* HTTP status; 0: not received yet */
    struct http_buffer body;   /* response bytes not delivered yet */
    int64_t window;            /* reply bytes that the channel still accepts */
    unsigned n_replies;
    bool has_headers;
    bool overflow; /* the response's headers or body exceeded a limit */
    bool response_complete; /* the whole response has arrived */
    bool aborted;           /* the client ended the call; the server may still
                               be running it */
};

/* Initialise the Connect state from the command that opens the call. */
void http_connect_init(struct http_connect *connect, struct http_link *link,
                       const struct http_command *command);
void http_connect_fini(struct http_connect *connect);

static inline bool
http_connect_is_stream(const struct http_connect *connect)
{
    return connect->client_streams || connect->server_streams;
}

/* -- requests: connect_request.c ------------------------------------------- */

/* Return the request's content type, such as "application/connect+json". */
const char *http_connect_type(const struct http_connect *connect);

#define HTTP_CONNECT_TIMEOUT "connect-timeout-ms"

/* Add Connect's protocol headers. Returns false if out of memory or `fields` is full. */
RPCRT_MUST_CHECK bool http_connect_headers(const struct http_connect *connect,
                                           const struct rpcrt__call_open *open,
                                           struct http_fields *fields);

/* Encode a request message and append it to `out`. This may take over the
 * memory of `message`, leaving it empty. Fails if the conversion to JSON does,
 * or if out of memory. */
enum rpcrt_code http_connect_add(struct http_connect *connect,
                                 struct http_buffer *message,
                                 struct http_buffer *out,
                                 struct rpcrt__error *ret_error);

/* -- responses: connect_response.c ----------------------------------------- */

/* Buffer more bytes of the response body, or discard them after an overflow.
 * Returns false if out of memory. */
RPCRT_MUST_CHECK bool http_connect_receive(struct http_connect *connect,
                                           const void *bytes, size_t size);

/* Deliver the buffered headers, complete messages and status to the channel, as
 * far as its window allows. Returns false if the call has ended. */
RPCRT_MUST_CHECK bool http_connect_deliver(struct http_connect *connect);

/* End the call with a client-side error. `refused` means that the server didn't
 * execute the call. */
void http_connect_abort(struct http_connect *connect, enum rpcrt_code code,
                        bool refused, const char *text);

/* End the call with the server's status and trailing metadata. */
void http_connect_end(struct http_connect *connect,
                      struct rpcrt__status *status,
                      const struct http_fields *trailers);

/* -- errors: connect_error.c ----------------------------------------------- */

/* End the call with a parsed Connect error. If the error has no valid code, the
 * code is derived from the HTTP status. */
void http_connect_error(struct http_connect *connect,
                        const struct Http__ConnectError *error,
                        const struct http_fields *trailers);

/* End the call after an HTTP status other than 200. The body is parsed as a
 * Connect error, or else as a gateway's error. */
void http_connect_fail(struct http_connect *connect,
                       const struct http_fields *trailers);

#endif
