/*
 * The parts that exporter.c is built from: OTLP's messages, and one request to a
 * collector.
 */
#ifndef RPCRT_TRANSPORT_HTTP_OTLP_EXPORTER_H
#define RPCRT_TRANSPORT_HTTP_OTLP_EXPORTER_H

#include "core/error.h"
#include <rpcrt/trace.h>

/* -- messages: encode.c ---------------------------------------------------- */

/* With their zero byte. Longer names are cut. */
#define OTLP_NAME_SIZE 256u
/* The most that either function below writes. */
#define OTLP_ENCODED_SIZE 1024u

/* Who sends the spans. */
struct otlp_resource {
    char service[OTLP_NAME_SIZE];
    char host[OTLP_NAME_SIZE];
};

/* Copy as much of a name as is UTF-8 and fits. */
void otlp_name_copy(const char *name, char ret_name[OTLP_NAME_SIZE]);

/* An ExportTraceServiceRequest is a prefix and any number of spans, which have
 * spans_size bytes together. Both functions return the size that they wrote. */
size_t otlp_encode_prefix(const struct otlp_resource *resource,
                          size_t spans_size,
                          uint8_t ret_bytes[OTLP_ENCODED_SIZE]);
size_t otlp_encode_span(const struct rpcrt_span *span,
                        uint8_t ret_bytes[OTLP_ENCODED_SIZE]);

/* How many spans an ExportTraceServiceResponse rejects. */
uint64_t otlp_decode_rejected(const uint8_t *bytes, size_t size);

/* -- requests: post.c ------------------------------------------------------ */

struct otlp_url {
    char authority[OTLP_NAME_SIZE];
    char host[OTLP_NAME_SIZE];
    char port[8];
    char path[1024];
};

/* OK or INVALID_ARGUMENT. The text never has the URL, which may hold a secret. */
RPCRT_MUST_CHECK enum rpcrt_code otlp_url_parse(const char *text,
                                                struct rpcrt__error *ret_error,
                                                struct otlp_url *ret_url);

enum otlp_result { OTLP_ACCEPTED, OTLP_TRY_AGAIN, OTLP_REFUSED };

struct otlp_outcome {
    enum otlp_result result;
    uint64_t n_rejected;     /* of a batch that was accepted */
    uint32_t retry_after_ms; /* 0: the collector named no time */
    struct rpcrt__error why; /* unless it was accepted */
};

/* Post encoded spans on a connection of their own. Blocks until the response is
 * complete, or `stop` can be read. */
void otlp_post(const struct otlp_url *url, const struct otlp_resource *resource,
               const uint8_t *spans, size_t size, int stop,
               struct otlp_outcome *ret_outcome);

#endif
