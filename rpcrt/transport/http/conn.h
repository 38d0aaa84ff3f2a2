/*
 * One connection: its socket, the version of HTTP on it, and its session with
 * the server.
 */
#ifndef RPCRT_TRANSPORT_HTTP_CONN_H
#define RPCRT_TRANSPORT_HTTP_CONN_H

#include "transport/http/buffer.h"
#include "transport/http/server/http_port.h"
#include "wire/way.h"

struct http_exchange;
struct http_link;

/* HTTP/2: by how much a stream's receive window has been raised above its
 * initial size, and the measurements by which it is. */
struct http_ahead {
    uint32_t grown;
    struct rpcrt__pace pace;
};

/* Bytes of a reply between session and socket: the memory that a client costs
 * which does not read. */
#define HTTP_WINDOW (64u << 10)

/* Besides enum rpcrt__word: conn->ends has calls that ended without a reply. */
#define HTTP_WORD_END (1u << 7)

/* How long new calls may still arrive after a GOAWAY, or its like. */
#define HTTP_LEAVE_MS 1000u

enum http_conn_state {
    HTTP_CONN_SHAKEN, /* its TLS handshake is over; without `secure` it failed */
    HTTP_CONN_NEW,    /* the version of HTTP is not known yet */
    HTTP_CONN_OPEN,
    HTTP_CONN_LINGERS, /* all is sent; reads until the client closes */
    HTTP_CONN_DEAD
};

/* The operations of HTTP/1.1 or HTTP/2. False: the connection is to end. */
struct http_version {
    unsigned number;
    bool (*start)(struct http_conn *conn);
    void (*stop)(struct http_conn *conn);
    /* Bytes came; all are taken. */
    bool (*read)(struct http_conn *conn, const uint8_t *bytes, size_t size);
    /* Move pending output to conn->out, up to HTTP_OUT_SIZE. */
    bool (*write)(struct http_conn *conn);
    /* An exchange has new output: its head, bytes in `out`, or its end. */
    bool (*more)(struct http_exchange *exchange);
    /* The server is done with bytes of a request. */
    bool (*taken)(struct http_exchange *exchange, size_t size);
    /* End an exchange without an answer: it was cancelled, or not begun. */
    bool (*reset)(struct http_exchange *exchange, bool refused);
    /* Ping the client; its answer sets conn->asks. */
    bool (*ping)(struct http_conn *conn);
    /* The server takes no more calls of this connection. */
    bool (*leave)(struct http_conn *conn);
    /* The client sends nothing more: whether it may still wait for an answer. NULL: no. */
    bool (*listens)(struct http_conn *conn);
};
extern const struct http_version http_version_1;
extern const struct http_version http_version_2;
/* Operations of a connection with one exchange at a time: HTTP/1.1, WebSocket. */
bool http_serial_more(struct http_exchange *exchange);
bool http_serial_taken(struct http_exchange *exchange, size_t size);
bool http_serial_reset(struct http_exchange *exchange, bool refused);
bool http_serial_ping(struct http_conn *conn);
bool http_serial_leave(struct http_conn *conn);
/* Whether a client of HTTP/2 has introduced itself as nginx does. */
bool http_h2_is_proxy(const struct http_conn *conn);
/* Of either side. */
bool http_h2_ping(struct http_conn *conn);

struct http_conn {
    struct http_source source;
    struct http_loop *loop;
    struct http_port *port;
    const struct http_listener *listener; /* that it came by, or */
    struct http_link *link;               /* or the channel's link that
                                             dialed it */
    struct rpcrt__list node;              /* in loop->conns, or dead */
    struct rpcrt__idnode by_peer;         /* has the peer's number */
    enum http_conn_state state;
    int fd;
    unsigned events; /* that are waited for */
    struct http_secure *secure;
    char address[96];   /* the peer's: a scheme, an IP address and a port */
    unsigned n_preface; /* bytes that came, and may be the first of HTTP/2 */
    const struct http_version *version;
    void *http;                     /* the version's own */
    struct rpcrt__way way;          /* HTTP/2: by our settings */
    uint32_t stream_window;         /* that each of its streams begins with */
    uint32_t grown;                 /* since then, of all together; and */
    uint32_t most_grown;            /* the most that this was */
    struct rpcrt__session *session; /* with the server; NULL: none */
    struct rpcrt__idmap calls;      /* exchanges, by the number of their call */
    uint64_t last_call;
    bool asks; /* the server was given something, and is to look at it */
    bool runs; /* the loop looks at once what else there is to do */
    atomic_uint words;  /* that the server has for it */
    bool leaving;       /* takes no new calls */
    bool yields;        /* its place, to another one: n_conns is without it */
    bool surplus;       /* it had none, and has been refused */
    bool knows_last;    /* HTTP/2: the client, which of its calls is taken */
    bool finished;      /* close once `out` is sent */
    bool half_closed;   /* the client sends nothing more, and may listen */
    bool reads_enough;  /* until some of it is taken */
    bool reads_again;   /* OpenSSL may hold bytes without an event */
    uint64_t polled_ns; /* when a caller last read it, see poll.c; 0: the loop
                          reads */
    struct http_buffer out;
    struct rpcrt__list exchanges;
    unsigned n_exchanges;
    size_t held;        /* bytes that they keep */
    size_t unfinished;  /* of these, of requests that are */
    uint64_t active_ns; /* when the last exchange ended, or a request began */
    uint64_t moved_ns;  /* when the client last took something of `out` */

    /* [loop's lock] */
    struct rpcrt__list ready;
    struct http_buffer ends; /* see session.c */
    bool cut;
};

/* -- with the server: session.c -------------------------------------------- */

/* Become a client of it; false: it takes none. */
RPCRT_MUST_CHECK bool http_session_join(struct http_conn *conn,
                                        const struct rpcrt__peer_info *info);
void http_session_leave(struct http_conn *conn);

/* Run the requested calls and send their answers until nothing is left to do.
 * False: the connection is to end. */
RPCRT_MUST_CHECK bool http_session_run(struct http_conn *conn);

static inline bool
http_session_waits(const struct http_conn *conn)
{
    return conn->session != NULL &&
           (conn->asks || atomic_load(&conn->words) != 0);
}

/* Leave word of a call's end. [loop's lock] */
void http_session_end(struct http_conn *conn,
                      const struct rpcrt__status *status);

/* Take a socket that was accepted, with TLS once its handshake is over; `secure`
 * is NULL if that failed. Any thread. Both are released in the end. */
void http_conn_accept(const struct http_listener *listener, int fd,
                      const char *address, struct http_secure *secure);

/* Take a socket that was accepted and has its only answer: it is closed once the
 * client had time to read that. On the first loop, by its thread. */
void http_conn_see_off(struct http_port *port, int fd);

/* Take a socket that was dialed. False without memory: it is closed. */
RPCRT_MUST_CHECK bool http_conn_dialed(struct http_port *port,
                                       struct http_link *link, int fd,
                                       struct http_secure *secure);

/* Its loop has it, or something came for it, see http_loop_reply(). */
void http_conn_run(struct http_conn *conn);

/* For a thread that polls, in place of the loop: push sends pending requests;
 * pull reads and delivers answers, and returns false once the loop has to go
 * on. */
void http_conn_push(struct http_conn *conn);
bool http_conn_pull(struct http_conn *conn);

/* Check the connection's timeouts; returns when to check again. */
uint64_t http_conn_tick(struct http_conn *conn, uint64_t now_ns);

/* Take no new calls, and end it when there are none left. False: at once. */
bool http_conn_leave(struct http_conn *conn);

/* The same without a session, as the server has too many clients or shuts down:
 * each request is refused. */
bool http_conn_turn_away(struct http_conn *conn);

/* End it at once. It is freed later. */
void http_conn_close(struct http_conn *conn);

/* Bytes that `out` should have at the most before more is put there. */
#define HTTP_OUT_SIZE (128u << 10)

#endif
