/*
 * Compresses messages with gzip or zstd, behind one interface.
 */
#ifndef RPCRT_HTTP_COMPRESSOR_H
#define RPCRT_HTTP_COMPRESSOR_H

#include "http/body.h"
#include "http/coding.h"

struct http_compressor;

/* Return a compressor for gzip or zstd, or NULL if out of memory. Takes over `spare`,
 * which is NULL or between two messages, and reuses it if it has that coding. */
struct http_compressor *http_compressor_new(enum http_coding coding,
                                            struct http_compressor *spare);
void
http_compressor_free(struct http_compressor *compressor); /* accepts NULL */

/* Compress the next bytes of a message, of which `left` more will follow, and append
 * the result to `out`. That is complete when `left` is 0. Only gzip is slow enough to
 * need `effort`. Returns false if out of memory; free the compressor then. */
RPCRT_MUST_CHECK bool http_compressor_add(struct http_compressor *compressor,
                                          enum http_gzip_effort effort,
                                          const uint8_t *bytes, size_t size,
                                          size_t left, struct http_buffer *out);

#endif
