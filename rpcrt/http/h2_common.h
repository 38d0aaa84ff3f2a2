/*
 * The HTTP/2 code that client and server share, on top of nghttp2.
 */
#ifndef RPCRT_HTTP_H2_COMMON_H
#define RPCRT_HTTP_H2_COMMON_H

#include "http/conn.h"
#include "http/fields.h"
#include <nghttp2/nghttp2.h>

/* The client's or the server's nghttp2 callbacks and initial receive
 * windows. */
struct http_h2_side {
    nghttp2_on_begin_headers_callback on_begin_headers; /* NULL for a client */
    nghttp2_on_header_callback on_header;
    nghttp2_on_frame_recv_callback on_frame_recv;
    nghttp2_on_data_chunk_recv_callback on_data;
    nghttp2_on_stream_close_callback on_stream_close;
    nghttp2_before_frame_send_callback before_frame_send;    /* or NULL */
    nghttp2_on_frame_send_callback on_frame_send;            /* or NULL */
    nghttp2_error_callback2 on_error;                        /* or NULL */
    nghttp2_on_invalid_frame_recv_callback on_invalid_frame; /* or NULL */
    nghttp2_send_data_callback send_data; /* calls http_h2_send_data() */
    uint32_t stream_window;
    int32_t conn_window;
};

static inline nghttp2_session *
http_h2_session(const struct http_conn *conn)
{
    return conn->http;
}

/* Convert success or failure to the return value of an nghttp2 callback. */
static inline int
http_h2_result(bool ok)
{
    return ok ? 0 : NGHTTP2_ERR_CALLBACK_FAILURE;
}

/*
 * Create the nghttp2 session, and queue `settings` and the connection's window.
 * Returns false if out of memory.
 *
 * Frames are written to `conn->out` while it is below HTTP_OUT_SIZE. nghttp2
 * then counts them as sent, so that a stream closes on both sides at the same
 * point.
 */
RPCRT_MUST_CHECK bool http_h2_start(struct http_conn *conn,
                                    const struct http_h2_side *side,
                                    const nghttp2_settings_entry *settings,
                                    size_t n_settings);
void http_h2_stop(struct http_conn *conn);
bool http_h2_ping(struct http_conn *conn);

/* Move `size` bytes of `body`, and then of `tail`, to the output, after the DATA
 * frame's header `head`. The bytes bypass nghttp2's buffer, which saves a copy
 * and leaves most of its pages untouched. Returns the result for nghttp2's
 * send_data callback. This may add to the loop's list of payloads (gather.h). */
int http_h2_send_data(struct http_conn *conn, const uint8_t *head,
                      struct http_buffer *body, struct rpcrt__slice *tail,
                      size_t size);

/* Record that the peer acknowledged our SETTINGS, which gives the round-trip
 * time. */
void http_h2_settings_acked(struct http_conn *conn);

/* Return `size` consumed bytes to a stream's receive window, and enlarge the
 * window if it throttles a distant sender. `left` is the number of bytes that
 * the current message still lacks, and `is_last` means that no message follows.
 * Returns false if out of memory. */
RPCRT_MUST_CHECK bool http_h2_consume(struct http_conn *conn, int32_t stream,
                                      struct http_window_growth *growth,
                                      size_t size, uint32_t left, bool is_last);

/* Fill `list` with the fields in nghttp2's format, skipping hidden ones, and
 * return their number. The entries point into `fields`; nghttp2 copies them on
 * submission. */
size_t http_fields_list(const struct http_fields *fields,
                        nghttp2_nv list[HTTP_FIELDS_MAX]);

#endif
