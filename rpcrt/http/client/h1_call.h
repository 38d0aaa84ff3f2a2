/*
 * Connect calls over HTTP/1.1. Each call is a POST on a connection of its own.
 * Messages are JSON by default, which is what hand-written servers accept.
 *
 *   waiting --gets a connection--> running --call ends--> freed
 *
 * The link owns its calls and its pool of connections. Once dialled, they are
 * only touched with the loop's `run` lock held.
 */
#ifndef RPCRT_HTTP_CLIENT_H1_CALL_H
#define RPCRT_HTTP_CLIENT_H1_CALL_H

#include "http/client/connect.h"
#include "http/client/h1_dialer.h"
#include "http/conn.h"
#include <sys/socket.h>

/* The most connections that a link's unary calls use. Its streams may use as many
 * again, so that stalled ones block no unary call. Further calls wait. */
#define HTTP_H1_CONNS_MAX 100u

/* A link's HTTP/1.1 connection pool and calls. */
struct http_h1_calls {
    struct sockaddr_storage server;
    socklen_t server_size;
    bool
        is_indirect; /* `dialer` makes the further connections, not to `server` */
    struct http_h1_dialer dialer;
    int fd; /* the dialled socket; -1 once the first connection has taken it */
    struct http_secure *secure;
    struct rpcrt__list conns; /* the most recently used connection first */
    unsigned n_conns;
    struct rpcrt__list
        waiting[2]; /* unary calls and streams that wait for a connection */
    struct rpcrt__list running; /* all other calls */
    bool has_responded; /* the server has begun a response on some connection */
    bool keep_alive; /* the server has sent two responses on one connection */
    uint64_t closed_ns; /* when the server last closed a connection unannounced
                           after one response; 0: never */
};

struct http_h1_call {
    struct rpcrt__list node;
    struct rpcrt__idnode by_call;
    struct http_link *link;
    struct http_h1_conn *h1; /* NULL before the call gets a connection, and
                                after the response */
    struct http_connect connect;
    struct http_buffer request; /* request bytes, until the call gets a
                                   connection */
    uint64_t due_ns;            /* the call's deadline */
    size_t credit_due;     /* message bytes taken from the channel, and not yet
                          returned to its window */
    bool request_complete; /* the last request bytes have been queued */
};

void http_h1_calls_init(struct http_h1_calls *calls);
/* Take ownership of the dialled socket, and record the server's address for
 * further connections. Call this before the link joins the loop. Returns false
 * if the address can't be read, because the server has already reset the
 * connection. */
RPCRT_MUST_CHECK bool http_h1_calls_dialed(struct http_h1_calls *calls, int fd,
                                           struct http_secure *secure);

/* The callbacks of an HTTP/1.1 link's `conn`, which has no socket and only runs
 * the channel's commands. */
extern const struct http_conn_ops http_h1_commands_ops;

/* Start the call that `command` opens. Returns false if out of memory. */
RPCRT_MUST_CHECK bool http_h1_call_open(struct http_link *link,
                                        struct http_command *command);
/* Run a later command for a call: a message, the end of the request, a window
 * update or a cancellation. Returns false if out of memory. */
RPCRT_MUST_CHECK bool http_h1_call_run_command(struct http_h1_call *call,
                                               struct http_command *command);

/* -- callbacks from h1_conn.c ---------------------------------------------- */

/* Return credit to a client stream's window, if enough of the request has been
 * written to the socket. */
void http_h1_call_drained(struct http_h1_call *call);

/* Deliver the response's complete messages to the channel. If the call ends,
 * this frees it, and closes its connection if it still has one. */
void http_h1_call_deliver(struct http_h1_call *call);

/* Handle a complete response, after the call's connection has been released.
 * This may free the call. */
void http_h1_call_complete(struct http_h1_call *call);
/* End and free a call whose connection was lost. `sent` means that the server
 * may have received the request. */
void http_h1_call_lost(struct http_h1_call *call, const char *why, bool sent);

#endif
