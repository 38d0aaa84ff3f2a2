/*
 * The parts that exporter.c is built from: its settings, OTLP's messages, and
 * the request to a collector. Only post.c does I/O.
 */
#ifndef RPCRT_OTLP_EXPORTER_H
#define RPCRT_OTLP_EXPORTER_H

#include "core/error.h"
#include "http/buffer.h"
#include <rpcrt/otlp.h>

/* Buffer size for a name, including its zero byte. Longer names are truncated,
 * but a longer authority is rejected. */
#define OTLP_NAME_SIZE 256u
/* The maximum size of an encoded span. */
#define OTLP_ENCODED_SIZE 1344u
#define OTLP_QUEUE_SIZE_MIN 1024u
#define OTLP_QUEUE_SIZE_MAX (16u << 20)

/* -- URLs: url.c ----------------------------------------------------------- */

/* Copy the longest prefix of `name` that is valid UTF-8 and fits. */
void otlp_name_copy(const char *name, char ret_name[OTLP_NAME_SIZE]);

#define OTLP_TRACES_PATH "/v1/traces"

struct otlp_url {
    bool secure;
    char authority[OTLP_NAME_SIZE];
    char host[OTLP_NAME_SIZE];
    char port[8];
    char path[1024]; /* "/" if the URL has none */
};

/* Parse a collector's URL. Returns NULL on success, or an error message. The
 * message never quotes the URL, which may hold a secret. */
const char *otlp_url_parse(const char *text, struct otlp_url *ret_url);

/* Split a channel's address into a host or socket name, and a port (0: none).
 * Returns false if the address names no single server, as with inproc://. */
bool otlp_peer_split(const char *address, char ret_host[OTLP_NAME_SIZE],
                     unsigned *ret_port);

/* -- lists of key=value: pairs.c ------------------------------------------- */

#define OTLP_PAIRS_MAX 128u

struct otlp_pair {
    const char *key;
    const char *value;
};

/* A list of key-value pairs. The items point into `text`, so the struct can't
 * be copied. */
struct otlp_pairs {
    size_t n;
    struct otlp_pair items[OTLP_PAIRS_MAX + 2]; /* two extra for service.name
                                                   and host.name */
    char text[8192];
};

/* Parse "key=value,key=value", and decode %XX. Returns NULL on success. On
 * failure the list is empty, and the result is an error message that doesn't
 * quote the text. */
const char *otlp_pairs_parse(const char *text, struct otlp_pairs *ret_pairs);

/* Return the value of a key, or NULL. */
const char *otlp_pairs_get(const struct otlp_pairs *pairs, const char *key);

/* Replace a key's value, or add the pair. The strings are not copied. */
void otlp_pairs_set(struct otlp_pairs *pairs, const char *key,
                    const char *value);

/* -- settings: config.c ---------------------------------------------------- */

/* The program's options, completed from the environment and the defaults. */
struct otlp_config {
    struct rpcrt_otlp_options options;
    bool disabled;
    bool url_from_env;
    uint32_t sample_one_in;
    uint32_t batch_spans_max;
    const char *ca_file; /* points into the environment, so use it at once; may
                            be NULL */
    struct otlp_url url;
    struct rpcrt__http_proxy *proxy; /* may be NULL */
    struct otlp_pairs headers;       /* the values are secrets */
    struct otlp_pairs resource;
    char service[OTLP_NAME_SIZE];
    char host[OTLP_NAME_SIZE];
};

typedef char *otlp_getenv_fn(const char *name);

/* Fill a zeroed config whose `options` and `host` are set. Returns NULL on
 * success, or a message about the program's invalid arguments. A bad
 * environment variable only causes a warning. */
const char *otlp_config_read(struct otlp_config *config, const char *url,
                             otlp_getenv_fn *get);

/* Log a warning that the environment variable `name` is ignored, and why. */
void otlp_config_warn(const struct otlp_config *config, const char *name,
                      const char *why);

/* -- messages: encode.c ---------------------------------------------------- */

/* Encode the start of an ExportTraceServiceRequest, which `spans_size` bytes of
 * encoded spans must follow. Returns false if out of memory. */
RPCRT_MUST_CHECK bool otlp_encode_prefix(const struct otlp_pairs *resource,
                                         size_t spans_size,
                                         struct http_buffer *out);

/* Encode a span, and return its size. */
size_t otlp_encode_span(const struct rpcrt_span *span,
                        uint8_t ret_bytes[OTLP_ENCODED_SIZE]);

/* -- responses: response.c ------------------------------------------------- */

#define OTLP_BODY_SIZE_MAX (4u << 20)
#define OTLP_HEADER_SIZE 64u

/* A collector's response. Header values that don't fit are truncated. */
struct otlp_response {
    unsigned status;
    char content_type[OTLP_HEADER_SIZE];
    char retry_after[OTLP_HEADER_SIZE];
    char date[OTLP_HEADER_SIZE];
    const uint8_t *body; /* never NULL */
    size_t size;
    bool truncated; /* the body was too large, or memory ran out */
};

enum otlp_result { OTLP_ACCEPTED, OTLP_TRY_AGAIN, OTLP_REJECTED };

struct otlp_batch_status {
    enum otlp_result result;
    uint64_t n_rejected;     /* spans that the collector rejected in an accepted
                                batch */
    uint32_t retry_after_ms; /* 0: the collector requested no delay */
    struct rpcrt__error why; /* safe to log; with the code OK, the text is empty
                                or the collector's warning */
};

/* Determine from a collector's response whether the batch was accepted, should
 * be retried, or was rejected. */
void otlp_response_interpret(const struct otlp_config *config,
                             const struct otlp_response *response,
                             int64_t now_s,
                             struct otlp_batch_status *ret_status);

/* -- requests: post.c ------------------------------------------------------ */

struct http_tls;

/* Post encoded spans on a new connection. `tls` is NULL for http://. Blocks
 * until the response is complete, the request fails, or the file descriptor
 * `stop` is readable. */
void otlp_post(const struct otlp_config *config, struct http_tls *tls,
               const uint8_t *spans, size_t size, int stop,
               struct otlp_batch_status *ret_status);

#endif
