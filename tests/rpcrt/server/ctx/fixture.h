/*
 * A server whose handlers run a test's function, and a peer that calls it in any
 * protocol. The peer is a channel for the native protocol, and otherwise curl.
 */
#ifndef TESTS_CTX_FIXTURE_H
#define TESTS_CTX_FIXTURE_H

#include "http/scripted.server.h"
#include "support/probe.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define TEXT_SIZE 8192

/* JSON is Connect as people type it: a stream is lines without envelopes. */
enum protocol { NATIVE, GRPC, GRPC_WEB, CONNECT, JSON, ROUTE };
enum socket_kind { SOCKET_TCP, SOCKET_TLS, SOCKET_UNIX };

/* -- the server: fixture.c ------------------------------------------------- */

struct fixture;

/* The body of every handler. If it returns OK, the handler sends `reply`. */
typedef enum rpcrt_code script_fn(struct fixture *fixture,
                                  struct rpcrt_ctx *ctx);

struct fixture_options {
    script_fn *script;
    const void *arg;
    enum protocol protocol;
    enum socket_kind socket;
    const char *origin; /* the allowed origin, or NULL */
    uint32_t metadata_size_max;
    struct rpcrt_server_options server;
    struct rpcrt_server_interceptor interceptor;
};

struct fixture {
    struct fixture_options options;
    struct rpcrt_server *server;
    char reply[TEXT_SIZE]; /* a stream sends no message if this is empty */
    char raw_type[32];     /* the content_type of an HttpBody */
    atomic_uint n_begun;   /* scripts that have begun */
    atomic_uint n_ended;
    atomic_uint go;       /* set to 1 to wake a script that awaits it */
    pthread_mutex_t lock; /* guards `log` */
    char log[TEXT_SIZE];  /* warnings, and the messages of calls' records */
};

/* Start a server. Each method has the route /v1/NAME. */
void fixture_open(struct fixture *fixture,
                  const struct fixture_options *options);
void fixture_close(struct fixture *fixture);
#define FIXTURE(...) OPEN(fixture, __VA_ARGS__)

static inline const char *
fixture_http_method(const struct rpcrt_method *method)
{
    return (method->flags & RPCRT_METHOD_ONCE) != 0 ? "POST" : "GET";
}

/* Return how often the log has `text`. */
unsigned fixture_logged(struct fixture *fixture, const char *text);

/* Append to a text of up to TEXT_SIZE bytes. */
void append(char *text, const char *format, ...) RPCRT_PRINTF(2, 3);

/* -- the peer: peer.c ------------------------------------------------------ */

struct peer_options {
    unsigned method; /* such as SCRIPTED_METHOD_RAW */
    bool http2;
    const char *headers; /* lines of "name: value\n", or NULL */
};

struct peer {
    const struct rpcrt_method *method;
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;
    pid_t curl; /* 0 once it has ended */
    int fd;     /* curl's output */
    /* The headers, an empty line, the body and the trailers, with "." for an
     * unprintable byte. Over HTTP, "<end>" or "<broken>" follows. */
    char seen[TEXT_SIZE];
};

/* Start a call with the timeout BED_TIMEOUT_MS. Closing cancels a running call. */
void peer_open(struct peer *peer, const struct fixture *fixture,
               const struct peer_options *options);
void peer_close(struct peer *peer);
#define PEER(...) OPEN(peer, __VA_ARGS__)

void peer_await_headers(struct peer *peer);
void peer_await_end(struct peer *peer);

/* Split the next line of "name: value\n" off `*lines`. Returns false at the end. */
struct header {
    char name[64];
    char value[128];
};
bool header_next(const char **lines, struct header *ret_header);

/* Expect `text` to match a pattern of fnmatch() somewhere. `patterns` has several,
 * separated by "|". A pattern after "!" must not match. */
void expect_matches(const char *label, const char *text, const char *patterns);

#endif
