/*
 * Conversion between HTTP headers and a call's metadata.
 */
#ifndef RPCRT_HTTP_METADATA_H
#define RPCRT_HTTP_METADATA_H

#include "core/metadata.h"
#include "http/fields.h"

/* Trailers that an rpcrt server sends for rpcrt's channels. The first means
 * that the runtime, not the handler, ended the call. The second means that the
 * handler didn't run. */
#define HTTP_BY_RUNTIME "rpcrt-by-runtime"
#define HTTP_NOT_EXECUTED "rpcrt-not-executed"

/* The metadata of /readyz's health check: see admin/health.c. */
#define HTTP_OR_OVERALL "rpcrt-or-overall"

/* The part of a channel's user agent between the protocol and the version. */
#define HTTP_AGENT_MARK "-c-rpcrt/"

/* gRPC's name for RPCRT_PREVIOUS_ATTEMPTS. */
#define HTTP_GRPC_ATTEMPTS "grpc-previous-rpc-attempts"

/* Return true if the header `name` belongs to HTTP, an RPC protocol or the browser,
 * and so isn't metadata. */
bool http_is_reserved(const char *name);

/* Return true if only the transport may put the header `name` into a response. */
bool http_transport_owns(const char *name);

/* Return true for a header about a body's bytes, such as content-type. A handler may
 * set it for its route, but an RPC protocol has another body. */
bool http_is_for_routes(const char *name);

/* Where the values of repeated keys end. Start with a zeroed struct, pass it to
 * the functions that read headers, and then to http_metadata_finish(). */
struct http_parts {
    struct http_buffer entries; /* the value of RPCRT__PARTS_KEY */
    bool failed;                /* memory ran out */
    bool has_unasked;           /* for http_metadata_read_unasked() */
};

/*
 * Encode the headers that are application metadata into `out`, in the format of
 * a native CALL frame. Names that metadata doesn't allow are skipped, and
 * unprintable bytes in most values become %XX. Returns the number of entries,
 * which may exceed the metadata limits, or -1 if out of memory.
 *
 * For a request, pass `ret_name`: invalid base64 in a binary header then also
 * returns -1, and sets `*ret_name` to the header's name, which is otherwise
 * NULL. For a response, pass NULL to skip such headers.
 */
int http_metadata_read(const struct http_fields *fields,
                       struct http_buffer *out, struct http_parts *parts,
                       const char **ret_name);

/* Append a request's cookies, which http_metadata_read() leaves out, as one
 * entry. Returns the number of entries added, or -1 if out of memory. */
int http_metadata_read_cookies(const struct http_fields *fields,
                               struct http_buffer *out);

/* Append the reserved header `name` to the `n` entries in `out`, if it is there and
 * fits. Returns their new number, or -1 if `n` is -1 or memory runs out. */
int http_metadata_read_header(const struct http_fields *fields,
                              const char *name, struct http_buffer *out,
                              struct http_parts *parts, int n, size_t size_max);

/* Do the same for the headers that browsers and proxies add on their own, which
 * http_metadata_read() leaves out. Call this last, so that they displace nothing. */
int http_metadata_read_unasked(const struct http_fields *fields,
                               struct http_buffer *out,
                               struct http_parts *parts, int n,
                               size_t size_max);

/* Do the same for a response's reserved headers that a handler can send, such as
 * cache-control. Proxies add these too. */
int http_metadata_read_reserved(const struct http_fields *fields,
                                struct http_buffer *out,
                                struct http_parts *parts, int n,
                                size_t size_max);

/* Append `parts` to the `n` entries in `out` if a key was repeated, and free it.
 * Returns the new number of entries, or -1 if `n` is -1 or memory ran out. */
int http_metadata_finish(struct http_buffer *out, struct http_parts *parts,
                         int n);

/* A filter that returns true to send the header `name`. `reserved` means that the
 * name belongs to HTTP, an RPC protocol or the browser. */
typedef bool http_keeps_fn(const void *arg, const char *name, bool reserved);

/* Append an entry to `fields` as one header per value, with `prefix` before its
 * name, if `keeps` agrees. Returns false if out of memory or `fields` is
 * full. */
RPCRT_MUST_CHECK bool
http_metadata_write_entry(const struct rpcrt__metadata_entry *entry,
                          const char *prefix, http_keeps_fn *keeps,
                          const void *arg, struct http_fields *fields);

/* Call http_metadata_write_entry() for each entry of metadata in the native frame
 * format. If `keeps` is NULL, reserved names are skipped. */
RPCRT_MUST_CHECK bool http_metadata_write(const uint8_t *metadata, size_t size,
                                          const char *prefix,
                                          http_keeps_fn *keeps, const void *arg,
                                          struct http_fields *fields);

#endif
