/*
 * Sends large payloads from where they were packed, in one system call with the
 * bytes of `conn->out` around them. Not for TLS.
 *
 * A loop's connections share one list, so call http_gather_send() before another
 * connection runs. It copies the bytes that the socket doesn't accept, so a
 * stalled connection keeps no payload alive.
 */
#ifndef RPCRT_HTTP_GATHER_H
#define RPCRT_HTTP_GATHER_H

#include "core/share.h"
#include <rpcrt/api.h>

/* Enough for a message of 1 MiB, in HTTP/2's frames of 16 KiB. */
#define HTTP_GATHER_MAX 72u

struct http_conn;

struct http_gather {
    unsigned n;
    size_t size;     /* total bytes of the payloads */
    size_t size_max; /* limit for `size` plus `conn->out`; 0: not yet known */
    struct {
        size_t offset; /* bytes of `conn->out` that precede the payload */
        struct rpcrt__slice payload;
    } each[HTTP_GATHER_MAX];
};

/* Return true if the list is full, or if the socket would probably leave more
 * than HTTP_OUT_SIZE bytes unsent. */
bool http_gather_is_full(struct http_conn *conn);

/* Append the first `size` bytes of `from`, more than 0, to the connection's
 * output. The list must not be full. */
void http_gather_add(struct http_conn *conn, const struct rpcrt__slice *from,
                     size_t size);

/* Write the output once, and leave the rest in `conn->out`. The next flush finds
 * any error of the socket. Returns false if out of memory. */
RPCRT_MUST_CHECK bool http_gather_send(struct http_conn *conn);

#endif
