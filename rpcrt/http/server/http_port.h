/*
 * A server's HTTP port: the program's settings, and the port with its listeners
 * and loops. transport/link.h defines the transport interface.
 */
#ifndef RPCRT_HTTP_SERVER_HTTP_PORT_H
#define RPCRT_HTTP_SERVER_HTTP_PORT_H

#include "http/conn.h"
#include "http/rest/table.h"
#include "transport/sockets.h"
#include "wire/schema/schema.h"

#include <rpcrt/gen.h>
#include <rpcrt/http.h>

/* -- service descriptions, built when the port opens ----------------------- */

struct http_settings;

/* The descriptions of the server's services. A zeroed struct is empty. */
struct http_texts {
    struct rpcrt__json_buffer openapi; /* the OpenAPI document, without gRPC's
                                          own services */
    bool reflects; /* the server has reflection, so its schema is public */
    struct http_routes routes;
    /* For MCP, if the server offers tools. */
    struct rpcrt__schema_tools tools;
    struct http_buffer identity;     /* {"name":"shop","version":"1"} */
    struct http_buffer instructions; /* a JSON string */
};

/* Describe the services, and build the table of routes. Fails with
 * INVALID_ARGUMENT for a bad route or two tools with the same name, or with
 * RESOURCE_EXHAUSTED. */
RPCRT_MUST_CHECK enum rpcrt_code
http_texts_make(struct http_texts *texts, const struct http_settings *settings,
                struct rpcrt__error *ret_error);
void http_texts_free(struct http_texts *texts);

/* Append the .proto files of all services as a
 * google.protobuf.FileDescriptorSet. Returns false if out of memory. */
RPCRT_MUST_CHECK bool http_add_descriptors(struct http_buffer *out,
                                           const struct rpcrt_server *server);

/* The response header with which a handler requests compression. It is never
 * sent. */
#define HTTP_COMPRESS_HEADER "http-pack"

/* -- the program's settings, created by rpcrt_http_enable() ---------------- */

struct http_page {
    struct http_page *next;
    char *path;
    enum rpcrt_http_audience audience;
    rpcrt_http_page_fn *fn;
    void *arg;
};

/* An address whose listener also serves RPCRT_HTTP_LOCAL pages. */
struct http_admin {
    struct http_admin *next;
    char *address;
};

/* A copy of the options of rpcrt_http_offer_tools(). The strings may be
 * NULL. */
struct http_offer {
    char *name;
    char *version;
    char *instructions;
    bool read_only;
};

struct http_settings {
    struct rpcrt_server *server;
    struct rpcrt_http_options options; /* with defaults filled in */
    char **origins;
    size_t n_origins;
    struct http_page *_Atomic pages; /* newest first */
    struct http_admin *admins;
    struct http_declared_route *declared;
    struct http_offer *offer;  /* NULL if no tools are offered */
    bool opened;               /* the port has been opened */
    atomic_bool shutting_down; /* the server is shutting down */
    char secret[65];           /* from rpcrt_http_set_secret(), or empty */
};

/* -- the port -------------------------------------------------------------- */

struct http_listener {
    struct http_source source;
    struct http_port *port;
    struct http_listener *next;
    struct http_tls *tls; /* NULL without TLS */
    struct rpcrt__handshaker handshaker;
    bool loopback; /* reachable only from this machine */
    bool admin;    /* named with rpcrt_http_allow_local_pages() */
    bool is_unix;  /* a Unix socket, which also counts as loopback */
    struct rpcrt__socket_path file; /* socket file to remove when the listener
                                       is freed */
    int fd;
    int spare; /* reserved file descriptor, to reject a connection when the
                  process has no others */
    char address[RPCRT_ADDRESS_SIZE];
};

/* Return the URL that clients use for a listener: its scheme, host and port. */
static inline const char *
http_listener_url(const struct http_listener *listener)
{
    return listener->is_unix ? "http://localhost" : listener->address;
}

/* The most warnings about dropped headers and trailers that a port logs. A handler
 * may copy their names from its clients. */
#define HTTP_WARNINGS_MAX 512u

struct http_port {
    /* Must be first, because librpcrt passes the port to http_loop_wake() and
     * http_loop_close_conn(). */
    struct http_loops loops;
    struct http_settings *settings;
    struct rpcrt__server_link_events events;
    void *arg;
    struct rpcrt__handshakes *handshakes; /* the server's queue of TLS
                                             handshakes */
    size_t request_size_max; /* the largest request that the server accepts */
    uint32_t stream_window;  /* the server's initial window for each stream */
    uint32_t keepalive_ms;   /* this and the next field copy the server's
                                options */
    uint32_t keepalive_timeout_ms;
    atomic_uint next_loop;
    atomic_uint n_conns;
    /* The earliest time for the next warning about an old cipher suite. */
    atomic_ullong cipher_warning_ns;
    struct http_listener *listeners; /* all watched by the first loop */
    unsigned conns_max;
    /* Connections that were rejected for exceeding `conns_max`, and aren't
     * closed yet. Only the first loop uses this count. */
    unsigned n_surplus;
    struct http_texts texts;
    /* The hashes of response_headers.c's warnings; 0 marks a free slot. */
    atomic_ullong warned[HTTP_WARNINGS_MAX];
    atomic_bool warned_full;
};
_Static_assert(offsetof(struct http_port, loops) == 0, "see its comment");

/* Look up the method for a path, which must not include the query. Returns NULL
 * if the server has no such method. */
static inline struct rpcrt__served *
http_port_find(const struct http_port *port, const char *path, size_t size,
               const struct rpcrt_method **ret_method)
{
    return port->events.calls->find(port->arg, path, size, ret_method);
}

/* Write a warning to the server's log. `handshake` marks a failed TLS
 * handshake. */
void http_port_warn(const struct http_port *port, bool handshake,
                    const char *format, ...) RPCRT_PRINTF(3, 4);

extern const struct rpcrt__server_transport http_transport;

/* -- listening: listen.c --------------------------------------------------- */

enum rpcrt_code http_listen(void *link,
                            const struct rpcrt__listen_options *options,
                            struct rpcrt__error *ret_error,
                            struct rpcrt__listening *ret_listening);
void http_unlisten(void *link, void *handle);
void http_listeners_free(struct http_port *port);

/* Return true if a connection may stay after its TLS handshake, evicting
 * another if the port is full. It must already be counted in `n_conns`. Call
 * this on its loop's thread. */
bool http_port_admit(struct http_port *port, const char *address);

#endif
