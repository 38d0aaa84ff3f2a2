/*
 * A server's HTTP port: the program's settings, the link for librpcrt, and the
 * loops.
 *
 * A connection belongs to one loop, and only its thread touches it. Other
 * threads find it by its number, under the loop's lock, to leave orders for it.
 * A loop holds no lock when it calls librpcrt.
 */
#ifndef RPCRT_TRANSPORT_HTTP_PORT_H
#define RPCRT_TRANSPORT_HTTP_PORT_H

#include "core/error.h"
#include "core/idmap.h"
#include "core/list.h"
#include "transport/host.h"
#include "transport/http/buffer.h"
#include "transport/http/tls.h"
#include "wire/schema.h"

#include <rpcrt/gen.h>
#include <rpcrt/http.h>
#include <stdatomic.h>
#include <string.h>

/* librpcrt's functions for this library, from the first rpcrt_http_enable()
 * on. */
extern const struct rpcrt__host *_Atomic http_host;

/* -- descriptions of the services, made when the port opens ----------------- */

struct http_settings;

/* All zero is nothing. */
struct http_texts {
    struct rpcrt__json_buffer openapi; /* without grpc.* */
    bool reflects;                     /* everybody may ask for all that */
    /* Of tools, if they are offered: */
    struct rpcrt__schema_tools tools;
    struct http_buffer identity;     /* {"name":"shop","version":"1"} */
    struct http_buffer instructions; /* a string of JSON */
};

/* INVALID_ARGUMENT with a text if two tools have one name; RESOURCE_EXHAUSTED. */
RPCRT_MUST_CHECK enum rpcrt_code
http_texts_make(struct http_texts *texts, const struct http_settings *settings,
                struct rpcrt__error *ret_error);
void http_texts_free(struct http_texts *texts);

/* Add the files of all services as a google.protobuf.FileDescriptorSet. */
RPCRT_MUST_CHECK bool http_add_descriptors(struct http_buffer *out,
                                           const struct rpcrt_server *server);

/* -- the port -------------------------------------------------------------- */

/* The header by which a handler asks for packing; it is not sent. */
#define HTTP_PACK "http-pack"

/* -- what a program has set, from rpcrt_http_enable() on ------------------- */

struct http_page {
    struct http_page *next;
    char *path;
    enum rpcrt_http_audience audience;
    rpcrt_http_page_fn *fn;
    void *arg;
};

/* An address whose listener also gives the pages for RPCRT_HTTP_LOCAL. */
struct http_admin {
    struct http_admin *next;
    char *address;
};

/* The options of rpcrt_http_offer_tools(); texts may be NULL. */
struct http_offer {
    char *name;
    char *version;
    char *instructions;
    bool read_only;
};

struct http_settings {
    struct rpcrt_server *server;
    struct rpcrt_http_options options; /* every default filled in */
    char **origins;
    size_t n_origins;
    struct http_page *_Atomic pages; /* the latest first */
    struct http_admin *admins;
    struct http_offer *offer; /* of tools; NULL: none */
    bool opened;              /* the server listens */
    atomic_bool drains;       /* it is shutting down */
    char secret[65];          /* of rpcrt_http_set_secret(); or empty */
};

/* -- the link -------------------------------------------------------------- */

/* Something that a loop waits for. */
struct http_source {
    void (*ready)(struct http_source *source, unsigned events);
};

struct http_port;

#define HTTP_READ_SIZE (64u << 10)

struct http_loop {
    struct http_port *port;
    uint64_t number;
    int epoll;
    int wake; /* an eventfd */
    struct http_source woken;
    pthread_mutex_t run; /* its holder does the loop's work */
    pthread_t thread;
    bool started;
    struct rpcrt__list conns;
    struct rpcrt__list dead; /* freed once no event can name them */
    struct rpcrt__list idle_exchanges;
    unsigned n_idle;
    /* What a server's connections and streams need only while they send. */
    struct http_buffer spare_out;
    struct http_buffer spare_body;
    struct http_gzip *spare_gzip;
    uint64_t tick_ns;  /* when to look at times again */
    uint64_t rests_ns; /* when its thread will, if nothing wakes it */
    /* Read buffers, for the holder of `run`. They are not on the stack, which may
     * be small, nor thread-local, which every thread of the program would pay for. */
    uint8_t conn_bytes[HTTP_READ_SIZE];
    uint8_t h1_call_bytes[HTTP_READ_SIZE];

    pthread_mutex_t lock; /* guards the rest */
    struct rpcrt__idmap by_peer;
    struct rpcrt__list ready; /* connections that other threads have marked */
    bool stops;
};

struct http_listener {
    struct http_source source;
    struct http_port *port;
    struct http_listener *next;
    struct http_tls *tls; /* or NULL */
    struct rpcrt__handshaker handshaker;
    bool loopback; /* it can be reached from this machine alone */
    bool admin;    /* rpcrt_http_admin() names it */
    int fd;
    int spare; /* for when there are none */
    char address[RPCRT_ADDRESS_SIZE];
};

struct http_port {
    struct http_settings *settings;
    struct rpcrt__server_link_events events;
    void *arg;
    struct rpcrt__handshakes *handshakes; /* the server's */
    size_t request_size_max;              /* that the server takes */
    uint32_t stream_window; /* that it gives each stream at first */
    struct http_loop *loops;
    unsigned n_loops;
    atomic_uint next_loop;
    atomic_uint n_conns;
    atomic_uint last_peer;
    struct http_listener *listeners; /* the first loop's, once it runs */
    unsigned conns_max;
    /* Connections above that which were refused, and are not closed yet. The first
     * loop's. */
    unsigned n_surplus;
    struct http_texts texts;
};

/* The method of a path, without its query; NULL if none is served. */
static inline struct rpcrt__served *
http_port_find(const struct http_port *port, const char *path, size_t size,
               const struct rpcrt_method **ret_method)
{
    return port->events.calls->find(port->arg, path, size, ret_method);
}

/* How a call ends that the port, or a link, ends itself. The text stays the caller's. */
static inline struct rpcrt__status
http_own_status(enum rpcrt_code code, const char *text)
{
    return (struct rpcrt__status){.code = (uint8_t)code,
                                  .origin = RPCRT_ORIGIN_RUNTIME,
                                  .text = (const uint8_t *)text,
                                  .text_size = (uint32_t)strlen(text)};
}

/* Write a line to the server's log. */
void http_port_warn(const struct http_port *port, bool handshake,
                    const char *format, ...) RPCRT_PRINTF(3, 4);

extern const struct rpcrt__server_transport http_transport;

/* -- loops ----------------------------------------------------------------- */

/* Start the threads; RESOURCE_EXHAUSTED without memory or threads. */
RPCRT_MUST_CHECK enum rpcrt_code http_loops_start(struct http_port *port,
                                                  unsigned n_loops);
/* End them, and all connections. */
void http_loops_stop(struct http_port *port);
/* The port of the loop that this thread is of; NULL: it is no loop's. */
const struct http_port *http_loops_here(void);

/* Wait for events of a file; false if that can't be had. */
RPCRT_MUST_CHECK bool http_loop_watch(struct http_loop *loop,
                                      struct http_source *source, int fd,
                                      unsigned events);
void http_loop_change(struct http_loop *loop, struct http_source *source,
                      int fd, unsigned events);
/* Before `fd` is closed: a child of the process may have a copy, and then epoll
 * goes on reporting events. */
void http_loop_unwatch(const struct http_loop *loop, int fd);

/* Look at times no later than that. The loop's thread alone. */
void http_loop_due(struct http_loop *loop, uint64_t due_ns);

struct http_conn;

/* Give a new connection to its loop. Any thread. */
void http_loop_add(struct http_loop *loop, struct http_conn *conn);
/* Remove it from the numbers; it is freed once no event can name it. */
void http_loop_remove(struct http_loop *loop, struct http_conn *conn);
/* Run it again after the other connections. */
void http_loop_again(struct http_loop *loop, struct http_conn *conn);

/* -- for other threads ----------------------------------------------------- */

/* Orders of session and server for a connection; nothing happens if it is
 * gone. */
void http_loop_cut(void *link, uint64_t peer);
/* End a connection that has no session, for another one; with `again`, one that is being
 * ended will do. False: there is none. */
bool http_loops_make_place(struct http_port *port, bool again);
void http_loop_end(void *link, uint64_t peer,
                   const struct rpcrt__status *status);

/* Have the loop look at it, and watch its socket. It finds the word in conn->words; 0: none. */
void http_loop_wake(void *link, uint64_t peer, enum rpcrt__word word);

/* Do the loop's work for a connection, on any thread. NULL if it is gone, or
 * the loop is busy, perhaps with a callback that waits for this thread. */
struct http_conn *http_loop_enter(struct http_port *port, uint64_t peer);
void http_loop_leave(struct http_loop *loop);

/* -- listening: listen.c --------------------------------------------------- */

enum rpcrt_code http_check(const char *address, bool tls,
                           struct rpcrt__error *ret_error);
enum rpcrt_code http_listen(void *link, const char *address, void *identity,
                            struct rpcrt__error *ret_error, char *ret_address);
void http_listeners_free(struct http_port *port);

/* Whether a connection that has come through its handshake, and is counted, may
 * stay. By its loop's thread. */
bool http_port_keeps(struct http_port *port, const char *address);

/* Host and port of an address that was checked. */
void http_address_split(const char *address, char ret_host[RPCRT_ADDRESS_SIZE],
                        char ret_port[8]);

#endif
