/*
 * SHA-1 (RFC 3174), which the WebSocket handshake needs even in a build without
 * OpenSSL. SHA-1 is broken, so use it for nothing that must be secure.
 */
#ifndef RPCRT_HTTP_EXPLORER_SHA1_H
#define RPCRT_HTTP_EXPLORER_SHA1_H

#include <stddef.h>
#include <stdint.h>

#define HTTP_SHA1_SIZE 20u

void http_sha1(const uint8_t *bytes, size_t size,
               uint8_t ret_sum[HTTP_SHA1_SIZE]);

#endif
