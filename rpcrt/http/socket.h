/*
 * Non-blocking socket I/O, with or without TLS.
 */
#ifndef RPCRT_HTTP_SOCKET_H
#define RPCRT_HTTP_SOCKET_H

#include "tls/openssl/tls.h"
#include <stdint.h>
#include <sys/uio.h>

/*
 * Set a TCP socket's options: TCP_NODELAY, and keepalive probes to detect a
 * dead peer.
 *
 * `timeout_ms` limits how long sent bytes may wait for the peer; 0 keeps TCP's
 * default. HTTP/1.1 uses 0, because a server may legitimately delay reading a
 * body.
 */
void http_socket_prepare(int fd, uint32_t timeout_ms);

/* Apply a channel's or server's keepalive options to TCP's probes, after
 * http_socket_prepare(). An option that has its default value, or
 * RPCRT_KEEPALIVE_SOON, changes nothing. `delay_ms` is added to `keepalive_ms`,
 * so that HTTP/2's ping is sent before the first probe. */
void http_socket_keep_alive(int fd, uint32_t keepalive_ms, uint32_t timeout_ms,
                            uint32_t delay_ms);

/* Return the number of written bytes that the peer hasn't acknowledged, or 0 if
 * `fd` is -1. */
uint32_t http_socket_backlog(int fd);

/* Return a low estimate of the bytes that a write would accept now. */
size_t http_socket_space(int fd);

/* Write `n` parts without TLS. Returns the bytes written, or 0 after any error. */
size_t http_socket_write_parts(int fd, struct iovec *parts, uint8_t n);

/* Read or write once, without blocking. `secure` is NULL without TLS.
 * `*ret_size` is set if the result is HTTP_DONE. */
enum http_step http_socket_read(int fd, struct http_secure *secure, void *bytes,
                                size_t capacity, size_t *ret_size);
enum http_step http_socket_write(int fd, struct http_secure *secure,
                                 const void *bytes, size_t size,
                                 size_t *ret_size);

/* Close a socket and free its TLS state. `fd` may be -1, and `secure` may be
 * NULL. */
void http_socket_close(int fd, struct http_secure *secure);

#endif
