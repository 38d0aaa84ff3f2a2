/*
 * A request's headers, parsed: protocol, format of the messages, compression,
 * deadline. No I/O.
 */
#ifndef RPCRT_TRANSPORT_HTTP_PARSED_REQUEST_H
#define RPCRT_TRANSPORT_HTTP_PARSED_REQUEST_H

#include "core/error.h"
#include "transport/http/fields.h"
#include <rpcrt/gen.h>

enum http_dialect {
    DIALECT_PLAIN, /* none: a page, or an unknown media type */
    DIALECT_GRPC,
    DIALECT_GRPC_WEB,
    DIALECT_CONNECT,        /* one message each way, bare */
    DIALECT_CONNECT_STREAM, /* any number */
    DIALECT_HEALTH,         /* a question that the port itself asks */
    DIALECT_PAGE,           /* one that a page of the program asks */
    DIALECT_MCP             /* of an AI client */
};

struct http_parsed_request {
    enum http_dialect dialect;
    const char *type; /* the content type, of the answer too */
    bool text;        /* gRPC-Web in base64 */
    bool json;
    bool strict; /* typed by a person: an unknown field is a mistake */
    bool lines;  /* the same of a method whose server streams: a line for each
                    message */
    bool get;    /* the message stands in the query */
    bool packed; /* the request's messages are gzip, or some are */
    bool takes_gzip;
    uint32_t timeout_ms; /* 0: none */
};

struct rpcrt__metadata;

/* Why a request is refused: an HTTP status, which gRPC's clients do not see,
 * and a code with text. */
struct http_refusal {
    unsigned status;
    struct rpcrt__error error;
    const char *name; /* a header that helps, or NULL */
    const char *value;
};

/* Parse the headers of a request for a method, or for NULL. `version` is 1 or
 * 2, of HTTP. False: *ret_why has the refusal, and *ret_parsed the dialect to
 * write it in. */
RPCRT_MUST_CHECK bool http_parse_request(const struct http_fields *request,
                                         const struct rpcrt_method *method,
                                         unsigned version,
                                         struct http_parsed_request *ret_parsed,
                                         struct http_refusal *ret_why);

/* Find a parameter of a query, as it stands there; NULL if there is none. */
const char *http_query_get(const char *query, const char *name,
                           size_t *ret_size);

/* Whether a message that is packed so can be read. Names of codings may be in any
 * letters. */
bool http_coding_read(const char *name, size_t size, bool *ret_packed);

/* Trailers of our own, for channels of rpcrt: the call was ended by the
 * server's runtime, and its handler did not run. */
#define HTTP_BY_RUNTIME "rpcrt-by-runtime"
#define HTTP_NOT_EXECUTED "rpcrt-not-executed"

/* -- metadata -------------------------------------------------------------- */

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
