/*
 * Helpers shared by the client and server links over nng: the interface to the
 * transport below nng's sockets, message conversion, address parsing, error
 * messages, and the in-use counter that delays closing a link until no thread
 * is inside nng.
 */
#ifndef RPCRT_NATIVE_NNG_LINK_NNG_H
#define RPCRT_NATIVE_NNG_LINK_NNG_H

#include "tls/tls.h"
#include "native/nng/link.h"
#include <nng/nng.h>
#include <pthread.h>
#include <stdatomic.h>

/* -- the transport --------------------------------------------------------- */

/* own/ implements these functions, except rpcrt__nng_open(). With the
 * distribution's nng, stock.c does, and RPCRT__NNG_STOCK is defined. Results of
 * type int are 0 or an nng error. */

/* Initialise nng. Call this from one thread at a time, and again after a
 * failure. */
int rpcrt__nng_init(void);

/* End nng's threads before a fork(), while no socket is open. Returns false if
 * some are left. In either case, rpcrt__nng_init() must run before nng is used
 * again. */
bool rpcrt__nng_stop(void);

/* Return true if the program has closed the descriptors of nng's threads. nng
 * can then be neither used nor stopped. */
bool rpcrt__nng_is_lost(void);

/* Open a socket, such as with nng_req0_open(). Call this from one thread at a
 * time. */
int rpcrt__nng_socket_new(int (*open_socket)(nng_socket *),
                          nng_socket *ret_socket);

/* A code for on_error: NNG_EPROTO, because the peer began with a PROXY header. */
#define RPCRT__NNG_EPROXY (NNG_ETRANERR + 1)
/* The result of rpcrt__nng_open() if rpcrt__nng_is_lost(). */
#define RPCRT__NNG_ELOST (NNG_ETRANERR + 2)

struct rpcrt__nng_setup {
    /* A connected or listening socket, which the endpoint takes over; or -1. */
    int fd;
    struct rpcrt__tls_end *tls;           /* NULL without TLS */
    struct rpcrt__handshakes *handshakes; /* a listener's TLS handshake queue,
                                             or NULL */
    /* Called when a listener fails to accept a connection; must not block. May
     * be NULL. */
    void (*on_error)(void *arg, int nng_code);
    void *arg;
    bool v6_only; /* a listener on "[::]" accepts no IPv4 clients; ignored by
                     the distribution's nng */
    bool adopts; /* a listener has no socket: see rpcrt__nng_listener_adopt() */
    bool adopts_local; /* and its peers have credentials */
    struct rpcrt__patience patience;
    /* A dialer's arguments for rpcrt__unix_connect_prepared(). */
    const struct rpcrt__dial_options *dial;
    struct rpcrt__error *dial_error;
};

/* Configure a dialer or a listener before it starts. On failure, the caller
 * still owns setup->fd. */
int rpcrt__nng_dialer_setup(nng_dialer dialer,
                            const struct rpcrt__nng_setup *setup);
int rpcrt__nng_listener_setup(nng_listener listener,
                              const struct rpcrt__nng_setup *setup);

/* Call this before creating an nng listener. */
void rpcrt__nng_listeners_enable(void);

/* Start a listener whose socket file must never admit more users than its
 * permissions do. Returns 0 or an nng error. */
int rpcrt__nng_listener_start_private(nng_listener listener);

/* Close a TCP listener's socket. The distribution's nng also closes the
 * listener's connections. */
void rpcrt__nng_listener_stop(nng_listener listener);

/* Give a listener a connected socket, which it owns unless this returns an error. */
int rpcrt__nng_listener_adopt(nng_listener listener, int fd);

/* Send a message with nng_ctx_send(). own/ then calls nng_ctx_recv() if `reply`
 * isn't NULL; this thread writes the message, and may run the callbacks of
 * sending aios. Returns an error only if nng rejects a request, whose message
 * is then freed. */
int rpcrt__nng_send(nng_ctx ctx, nng_aio *send, nng_aio *reply);

/* Lend a connection to the callers of rpcrt__nng_poll(), or take it back if
 * `lent` is false. The transport takes it back itself if no caller has polled
 * for 2 to 4 ms. */
void rpcrt__nng_lend(uint32_t poll_id, bool lent);

/* Wait until a lent connection has an event or `wake_fd` is signalled, and run
 * the connection's callbacks on this thread. Returns false if the connection is
 * closed, is no longer lent, or is being polled already. */
bool rpcrt__nng_poll(uint32_t poll_id, int wake_fd);

/* Fill `info` with the verified certificate and name of a pipe's peer, if it
 * has a certificate. Call this only while the pipe is being added; the pointers
 * are valid only during that event. */
void rpcrt__nng_peer_certificate(nng_pipe pipe, struct rpcrt__peer_info *info);

/* Close and free a link by calling `end(link)`. The link's in-use counter must
 * be closed already. */
void rpcrt__link_destroy(void (*end)(void *link), void *link);

/* Pipe options of own/, which the distribution's transports lack. */
#define RPCRT__NNG_POLL_ID "rpcrt:poll-id" /* uint64_t, above 0: for polling */
#define RPCRT__NNG_IS_UNIX "rpcrt:is-unix" /* uint64_t: 1 for a Unix socket */
#define RPCRT__NNG_MOVED "rpcrt:moved"     /* uint64_t: bytes transferred */
/* An int option: the peer's greeting was valid (1), was invalid (-1), or hasn't
 * arrived (0). */
#define RPCRT__NNG_GREETING "rpcrt:greeting"

/* Open an nng socket with `open_socket`, initialising nng first if necessary.
 * Returns 0 or an nng error. */
int rpcrt__nng_open(int (*open_socket)(nng_socket *), nng_socket *ret_socket);

/* Report that a client has closed its socket and is done with nng. fork() stops
 * nng only when all sockets have been reported, so never after a server's. */
void rpcrt__nng_closed(void);

/* The most bytes of the header that nng sends before a message. */
#define RPCRT__NNG_HEADER_MAX 64u

/* -- messages (struct rpcrt__msg is an nng_msg) ---------------------------- */

struct rpcrt__msg *rpcrt__msg_from_nng(nng_msg *msg);
nng_msg *rpcrt__msg_to_nng(struct rpcrt__msg *msg);

/* Remove and return the message of an idle aio, or NULL if it has none. */
nng_msg *rpcrt__aio_take_msg(nng_aio *aio);

/* -- addresses ------------------------------------------------------------ */

enum rpcrt__scheme {
    RPCRT__INPROC,
    RPCRT__IPC,
    RPCRT__ABSTRACT,
    RPCRT__TCP,
    RPCRT__TLS_TCP,
    RPCRT__FD,
    RPCRT__TLS_FD,
    RPCRT__ADOPT,
    RPCRT__TLS_ADOPT,
};

struct rpcrt__address {
    enum rpcrt__scheme scheme;
    const char *rest; /* the part after "://"; points into the parsed text */
    char host[RPCRT_ADDRESS_SIZE]; /* without brackets; empty unless TCP */
    bool host_v6;                  /* the host was in brackets */
    unsigned port;
    int fd; /* the listening socket of an fd:// address; else -1 */
};

/* Parse an address. Returns OK, or INVALID_ARGUMENT with a message. */
enum rpcrt_code rpcrt__address_parse(const char *text, bool listening,
                                     struct rpcrt__error *ret_error,
                                     struct rpcrt__address *ret_address);

/* Format a TCP address, as in "127.0.0.1:40312" or "[::1]:40312". Returns false
 * for other address families. */
bool rpcrt__nng_address(const nng_sockaddr *address,
                        char ret_text[RPCRT__PEER_ADDRESS_SIZE]);

/* Format the address of a pipe's peer. `listener` is the address that the peer
 * connected to. */
void rpcrt__address_of_peer(nng_pipe pipe, const char *listener,
                            char ret_text[RPCRT_ADDRESS_SIZE]);

/* Return the bytes received from a pipe's peer plus the bytes that it has
 * acknowledged, or 0 if the transport doesn't count them. */
uint64_t rpcrt__nng_moved(nng_pipe pipe);

/* -- errors ---------------------------------------------------------------- */

/* Set `ret_error` to "OPERATION ADDRESS: reason" for an nng error. Returns the
 * matching status code. */
enum rpcrt_code rpcrt__nng_error(struct rpcrt__error *ret_error, int nng_code,
                                 const char *operation, const char *address);

/* -- in-use counter -------------------------------------------------------- */

/* Counts the threads that are inside nng for a link. nng must not be called on
 * a socket, context or aio that is being closed: 1.5.2 to 1.12 can crash then.
 * So closing waits until the count is 0. */
struct rpcrt__in_use {
    atomic_uint inside; /* number of threads; the top bit is set once closed */
    pthread_mutex_t lock;
    pthread_cond_t empty;
};

bool
rpcrt__in_use_init(struct rpcrt__in_use *in_use); /* false if out of memory */
void rpcrt__in_use_fini(struct rpcrt__in_use *in_use);

/* Count this thread as inside nng. Returns false if the counter is closed; the
 * caller must then neither use nng nor call rpcrt__in_use_leave(). */
bool rpcrt__in_use_enter(struct rpcrt__in_use *in_use);
void rpcrt__in_use_leave(struct rpcrt__in_use *in_use);
bool rpcrt__in_use_closed(struct rpcrt__in_use *in_use);

/* Let no more threads enter, and wait until all have left. */
void rpcrt__in_use_close(struct rpcrt__in_use *in_use);

#endif
