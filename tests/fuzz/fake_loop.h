/*
 * What the HTTP port needs of threads, sockets and TLS, for a fuzzer that is
 * the one connection: defines what loop.c, conn.c, listen.c and tls.c do. One
 * file of a program includes it.
 */
#ifndef TESTS_FUZZ_FAKE_LOOP_H
#define TESTS_FUZZ_FAKE_LOOP_H

#include "fuzz/fake_link.h"

#include "core/alloc.h"
#include "transport/http/server/exchange.h"

/* The port, once the server listens, and the connection that there is. */
static struct http_port *fake_port;
static struct http_conn *fake_conn;

/* -- loops ----------------------------------------------------------------- */

enum rpcrt_code
http_loops_start(struct http_port *port, unsigned n_loops)
{
    static struct http_loop loop = {.lock = PTHREAD_MUTEX_INITIALIZER};

    (void)n_loops;
    rpcrt__list_init(&loop.idle_exchanges);
    port->loops = &loop;
    port->n_loops = 1;
    fake_port = port;
    return RPCRT_OK;
}

void
http_loops_stop(struct http_port *port)
{
    (void)port;
}

const struct http_port *
http_loops_here(void)
{
    return NULL;
}

void
http_loop_due(struct http_loop *loop, uint64_t due_ns)
{
    (void)loop;
    (void)due_ns;
}

/* The connection of a number, the loop locked; NULL, and nothing is locked, if it
 * is gone. */
static inline struct http_conn *
fake_lock(struct http_port *port, uint64_t peer)
{
    pthread_mutex_lock(&port->loops[0].lock);
    if (fake_conn != NULL && fake_conn->by_peer.id == peer) {
        return fake_conn;
    }
    pthread_mutex_unlock(&port->loops[0].lock);
    return NULL;
}

void
http_loop_wake(void *link, uint64_t peer, enum rpcrt__word word)
{
    struct http_port *port = link;
    struct http_conn *conn = fake_lock(port, peer);

    if (conn != NULL) {
        atomic_fetch_or(&conn->words, word);
        pthread_mutex_unlock(&conn->loop->lock);
    }
}

void
http_loop_end(void *link, uint64_t peer, const struct rpcrt__status *status)
{
    struct http_port *port = link;
    struct http_conn *conn = fake_lock(port, peer);

    if (conn != NULL) {
        http_session_end(conn, status);
        atomic_fetch_or(&conn->words, HTTP_WORD_END);
        pthread_mutex_unlock(&conn->loop->lock);
    }
}

void
http_loop_cut(void *link, uint64_t peer)
{
    struct http_port *port = link;
    struct http_conn *conn = fake_lock(port, peer);

    if (conn != NULL) {
        conn->cut = true;
        pthread_mutex_unlock(&conn->loop->lock);
    }
}

bool
http_conn_leave(struct http_conn *conn)
{
    if (conn->leaving) {
        return true;
    }
    conn->leaving = true;
    return conn->version->leave(conn);
}

bool
http_conn_turn_away(struct http_conn *conn)
{
    (void)conn;
    abort(); /* there is one connection */
}

/* -- addresses and TLS: any, and none -------------------------------------- */

enum rpcrt_code
http_check(const char *address, bool tls, struct rpcrt__error *ret_error)
{
    (void)address;
    (void)tls;
    (void)ret_error;
    return RPCRT_OK;
}

enum rpcrt_code
http_listen(void *link, const char *address, void *identity,
            struct rpcrt__error *ret_error, char *ret_address)
{
    (void)link;
    (void)identity;
    (void)ret_error;
    memcpy(ret_address, address, strlen(address) + 1);
    return RPCRT_OK;
}

void
http_listeners_free(struct http_port *port)
{
    (void)port;
}

enum rpcrt_code
http_tls_new(const struct rpcrt_tls *tls, struct rpcrt__error *ret_error,
             void **ret_identity)
{
    (void)tls;
    (void)ret_identity;
    return rpcrt__error_set(ret_error, RPCRT_UNIMPLEMENTED, "no TLS");
}

void
http_tls_free(void *identity)
{
    struct http_tls *tls = identity;

    (void)tls;
}

void
http_tls_renew(void *identity, void *other)
{
    struct http_tls *tls = identity;
    struct http_tls *fresh = other;

    (void)tls;
    (void)fresh;
}

int64_t
http_tls_crl_ends_s(void *identity)
{
    (void)identity;
    return INT64_MAX;
}

bool
http_secure_has_certificate(const struct http_secure *secure)
{
    (void)secure;
    return false;
}

/* -- the connection -------------------------------------------------------- */

/* Begin one, of HTTP/1.1 or HTTP/2. */
static inline void
fake_connect(unsigned version, bool admin)
{
    static struct http_listener listener = {.address = "http://fuzzer:1"};
    static uint64_t n_peers;
    struct http_conn *conn = calloc(1, sizeof *conn);
    const struct rpcrt__peer_info info = {.address = "http://fuzzer"};

    if (conn == NULL) {
        abort();
    }
    conn->loop = &fake_port->loops[0];
    conn->port = fake_port;
    listener.admin = admin;
    conn->listener = &listener;
    conn->state = HTTP_CONN_OPEN;
    conn->by_peer.id = UINT64_C(1) << 63 | ++n_peers;
    rpcrt__list_init(&conn->exchanges);
    conn->version = version == 1 ? &http_version_1 : &http_version_2;
    pthread_mutex_lock(&conn->loop->lock);
    fake_conn = conn;
    pthread_mutex_unlock(&conn->loop->lock);
    if (!conn->version->start(conn) || !http_session_join(conn, &info)) {
        abort();
    }
}

static inline void
fake_disconnect(void)
{
    struct http_conn *conn = fake_conn;
    struct rpcrt__list *node;
    struct rpcrt__list *following;

    pthread_mutex_lock(&conn->loop->lock);
    fake_conn = NULL;
    pthread_mutex_unlock(&conn->loop->lock);
    http_session_leave(conn);
    conn->version->stop(conn);
    RPCRT__LIST_EACH(node, following, &conn->exchanges)
    {
        http_exchange_free(RPCRT__ELEMENT(node, struct http_exchange, node));
    }
    rpcrt__idmap_fini(&conn->calls);
    http_buffer_free(&conn->out);
    free(conn);
}

/* Let session and HTTP work until nothing moves, for a client that reads all.
 * False: the connection is over. */
static inline bool
fake_settle(void)
{
    struct http_conn *conn = fake_conn;
    bool moves = true;

    for (unsigned turn = 0; moves && turn < 1000; turn++) {
        if (!http_session_run(conn) || !conn->version->write(conn)) {
            return false;
        }
        moves = http_buffer_size(&conn->out) > 0;
        http_buffer_clear(&conn->out);
    }
    if (moves) {
        abort(); /* it says something for ever */
    }
    return !conn->finished;
}

#endif
