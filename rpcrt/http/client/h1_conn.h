/*
 * One of a link's HTTP/1.1 connections, which carries one request at a time. It
 * is a member of the link's `conn` (conn.h), so the link closes it.
 *
 *   connecting --> TLS handshake --> busy <--> idle
 *
 * The link's first connection is already established, and starts idle.
 */
#ifndef RPCRT_HTTP_CLIENT_H1_CONN_H
#define RPCRT_HTTP_CLIENT_H1_CONN_H

#include "http/client/http_link.h"
#include <llhttp.h>

struct http_h1_conn {
    struct http_conn base;
    struct http_link *link;
    struct http_h1_call *call; /* the call in progress; NULL: idle */
    struct http_chain chain;   /* the server's certificate chain, set after the
                                  TLS handshake */
    bool connected;
    bool handshaking;       /* the TLS handshake is in progress */
    bool keep_alive;        /* the response allows reusing the connection */
    bool response_complete; /* the whole response has arrived */
    bool broken;            /* a write to the socket has failed */
    uint64_t idle_ns; /* when the connection was created or last became idle */
    unsigned n_responses; /* responses completed on this connection */
    llhttp_t parser;
    struct http_buffer name; /* name of the header being parsed */
    struct http_buffer value;
};

/* Add a connected socket to the link's pool, taking ownership of `fd` and
 * `secure`. Returns NULL and sets errno on failure. */
struct http_h1_conn *http_h1_adopt(struct http_link *link, int fd,
                                   struct http_secure *secure);
/* Start another connection to the link's server, without blocking. Returns NULL
 * and sets errno on failure, and `ret_why` if it has a better reason. EINPROGRESS
 * means that the link's dialer is at work. */
struct http_h1_conn *http_h1_dial(struct http_link *link,
                                  struct rpcrt__error *ret_why);

/* Return true if an idle connection is still usable, that is, if the server has
 * neither closed it nor sent unexpected bytes. */
bool http_h1_is_open(const struct http_h1_conn *h1);

/* Assign a call to the connection, and start sending its request, which is
 * already in `out`. Returns false if the socket failed before any byte was
 * sent; the caller must then close the connection. */
RPCRT_MUST_CHECK bool http_h1_send(struct http_h1_conn *h1,
                                   struct http_h1_call *call);

/* Send the bytes that were added to `out`, if the connection is established. */
void http_h1_push(struct http_h1_conn *h1);

/* Pause or resume reading from the socket. */
void http_h1_pause_reading(struct http_h1_conn *h1, bool paused);

/* The reason given to the channel when a link can't connect again. */
#define HTTP_H1_ADDRESS_LOST "no further connection to the server could be made"
/* Drain the link if this connection, which is about to be closed, was never
 * established. The server may have moved, and a new link resolves its name
 * again. */
void http_h1_check_address(const struct http_h1_conn *h1);

/* Close the connection with a TCP reset, so that the server notices at once
 * even if it isn't reading. */
void http_h1_reset(struct http_h1_conn *h1);

#endif
