#include "http/gather.h"

#include "http/conn.h"
#include "http/socket.h"

bool
http_gather_is_full(struct http_conn *conn)
{
    struct http_gather *gather = &conn->loop->gather;
    size_t size = gather->size + http_buffer_size(&conn->out);

    if (gather->n == HTTP_GATHER_MAX) {
        return true;
    }
    if (size < HTTP_OUT_SIZE) {
        return false;
    }
    if (gather->size_max == 0) {
        gather->size_max = HTTP_OUT_SIZE + http_socket_space(conn->fd);
    }
    return size >= gather->size_max;
}

void
http_gather_add(struct http_conn *conn, const struct rpcrt__slice *from,
                size_t size)
{
    struct http_gather *gather = &conn->loop->gather;

    gather->each[gather->n].offset = http_buffer_size(&conn->out);
    gather->each[gather->n++].payload =
        rpcrt__share_slice(from->share, from->bytes, size);
    gather->size += size;
}

/* List the output's parts in order, and return their number. */
static uint8_t
list_parts(const struct http_conn *conn, struct iovec *parts)
{
    const struct http_gather *gather = &conn->loop->gather;
    uint8_t *out = conn->out.bytes + conn->out.from;
    size_t from = 0;
    uint8_t n = 0;

    for (unsigned i = 0; i < gather->n; i++) {
        const struct rpcrt__slice *payload = &gather->each[i].payload;

        parts[n++] = (struct iovec){out + from, gather->each[i].offset - from};
        parts[n++] =
            (struct iovec){(void *)(uintptr_t)payload->bytes, payload->size};
        from = gather->each[i].offset;
    }
    parts[n++] =
        (struct iovec){out + from, http_buffer_size(&conn->out) - from};
    return n;
}

/* Replace `out` with the `left` bytes of the parts that follow the first `sent`.
 * If out of memory, empties `out` and returns false. */
static bool
keep_rest(struct http_buffer *out, const struct iovec *parts, size_t n,
          size_t sent, size_t left)
{
    struct http_buffer rest = {.bytes = NULL};
    bool ok = http_buffer_reserve(&rest, left) != NULL;

    for (size_t i = 0; ok && i < n; i++) {
        size_t done = sent < parts[i].iov_len ? sent : parts[i].iov_len;

        sent -= done;
        ok = http_buffer_add(&rest, (uint8_t *)parts[i].iov_base + done,
                             parts[i].iov_len - done);
    }
    http_buffer_free(out);
    *out = rest;
    return ok;
}

bool
http_gather_send(struct http_conn *conn)
{
    struct http_gather *gather = &conn->loop->gather;
    struct iovec parts[2 * HTTP_GATHER_MAX + 1];
    uint8_t n = list_parts(conn, parts);
    size_t sent = http_socket_write_parts(conn->fd, parts, n);
    size_t left = gather->size + http_buffer_size(&conn->out) - sent;
    bool ok = true;

    http_conn_count_sent(conn, sent);
    if (left > 0) {
        ok = keep_rest(&conn->out, parts, n, sent, left);
    } else {
        http_buffer_clear(&conn->out);
    }
    while (gather->n > 0) {
        rpcrt__slice_clear(&gather->each[--gather->n].payload);
    }
    gather->size = 0;
    gather->size_max = 0;
    return ok;
}
