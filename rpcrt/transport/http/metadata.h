/*
 * Headers that belong to a call, as metadata, and back.
 */
#ifndef RPCRT_TRANSPORT_HTTP_METADATA_H
#define RPCRT_TRANSPORT_HTTP_METADATA_H

#include "transport/http/fields.h"

struct rpcrt__metadata;

/* Trailers of our own, for channels of rpcrt: the call was ended by the
 * server's runtime, and its handler did not run. */
#define HTTP_BY_RUNTIME "rpcrt-by-runtime"
#define HTTP_NOT_EXECUTED "rpcrt-not-executed"

/* gRPC's name for RPCRT_PREVIOUS_ATTEMPTS. */
#define HTTP_GRPC_ATTEMPTS "grpc-previous-rpc-attempts"

/* Write the headers of a request or an answer that are the call's own as CALL has them,
 * but for names that metadata can't have, and with http_add_plain()'s %XX for such bytes
 * of a value. Returns how many; they may be more than metadata can hold. -1 without
 * memory.
 *
 * ret_name  of a request: -1, too, for a value that is no base64, and the header's name
 *           here, else NULL. NULL for an answer: such a header is left out */
int http_metadata_read(const struct http_fields *fields,
                       struct http_buffer *out, const char **ret_name);

/* Append a request's cookies, which http_metadata_read() leaves out, as one
 * entry. Returns the number of entries added, or -1 if out of memory. */
int http_metadata_read_cookies(const struct http_fields *fields,
                               struct http_buffer *out);

/* An entry of metadata as it comes in a frame; and take the next one, if there is
 * one. */
struct http_entry {
    const uint8_t *key;
    size_t key_size;
    const uint8_t *value;
    size_t value_size;
};
bool http_metadata_next(const uint8_t **metadata, size_t *size,
                        struct http_entry *ret_entry);

/* Add the metadata of a call; and such as it came in a frame, its names behind a
 * prefix. */
RPCRT_MUST_CHECK bool http_metadata_add(const struct rpcrt__metadata *metadata,
                                        struct http_fields *fields);
RPCRT_MUST_CHECK bool http_metadata_write(const uint8_t *metadata, size_t size,
                                          const char *prefix,
                                          struct http_fields *fields);

#endif
