/*
 * Which loop has a connection: adding, moving and removing one, and reaching it
 * by its peer id from other threads.
 */
#include "http/conn.h"

#include "core/lock.h"

/* The top bit of a peer id marks transports other than nng. */
#define PEER_MARK (UINT64_C(1) << 63)

/* -- the loop's queue ------------------------------------------------------ */

/* Queue a connection to run, unless it is already queued. Returns true if the
 * queue was empty, so that the loop may need waking. [queue] */
static bool
mark_ready(struct http_loop *loop, struct http_conn *conn)
{
    bool first = rpcrt__list_empty(&loop->ready);

    RPCRT__HOLDS(&loop->lock);
    if (!rpcrt__list_empty(&conn->ready)) {
        return false;
    }
    rpcrt__list_append(&loop->ready, &conn->ready);
    return first;
}

/* [shard] */
static void
unqueue(struct http_conn *conn)
{
    pthread_mutex_lock(&conn->loop->lock);
    rpcrt__list_remove(&conn->ready);
    pthread_mutex_unlock(&conn->loop->lock);
}

void
http_loop_requeue(struct http_conn *conn)
{
    pthread_mutex_lock(&conn->loop->lock);
    (void)mark_ready(conn->loop, conn);
    pthread_mutex_unlock(&conn->loop->lock);
}

void
http_loop_unlock(struct http_conn *conn)
{
    struct http_loop *loop = conn->loop;
    struct http_shard *shard = conn->shard;

    RPCRT__HOLDS(&shard->lock);
    pthread_mutex_lock(&loop->lock);
    if (mark_ready(loop, conn)) {
        http_loop_unlock_and_wake(loop, &shard->lock);
    } else {
        pthread_mutex_unlock(&loop->lock);
        pthread_mutex_unlock(&shard->lock);
    }
}

/* -- adding, moving and removing ------------------------------------------- */

/* Hash the id, because the shard's table goes by its low bits. */
static struct http_shard *
shard_of(struct http_loops *loops, uint64_t peer)
{
    return &loops->shards[((uint32_t)peer * UINT32_C(0x9e3779b9) >> 16) %
                          HTTP_SHARDS];
}

/* Return each open loop in turn. Connections that carry one request are gone
 * before they could move, so they must start out spread. [group] */
static struct http_loop *
next_loop(struct http_loops *loops)
{
    struct http_loop *loop;

    do {
        loop = loops->each[loops->next % loops->n];
        loops->next = loop->number + 1;
    } while (!loop->is_open);
    return loop;
}

void
http_loop_add(struct http_loops *loops, struct http_conn *conn)
{
    uint64_t peer;

    pthread_mutex_lock(&loops->lock);
    peer = PEER_MARK | ++loops->last_peer;
    conn->loop = conn->is_pinned ? loops->each[0] : next_loop(loops);
    conn->shard = shard_of(loops, peer);
    pthread_mutex_lock(&conn->shard->lock);
    rpcrt__idmap_add(&conn->shard->by_peer, &conn->by_peer, peer);
    http_loop_unlock(conn);
    pthread_mutex_unlock(&loops->lock);
}

void
http_loop_move(struct http_conn *conn, struct http_loop *to)
{
    RPCRT__HOLDS(&to->group->lock);
    rpcrt__list_remove(&conn->node);
    http_conn_unwatch(conn);
    if (conn->members != NULL) {
        RPCRT__EACH(struct http_conn, member, node, conn->members)
        {
            http_conn_unwatch(member);
            member->loop = to;
        }
    }
    pthread_mutex_lock(&conn->shard->lock);
    unqueue(conn);
    conn->loop = to;
    http_loop_unlock(conn);
}

void
http_loop_remove(struct http_conn *conn)
{
    if (conn->shard != NULL) { /* only then can other threads find it */
        pthread_mutex_lock(&conn->shard->lock);
        (void)rpcrt__idmap_remove(&conn->shard->by_peer, conn->by_peer.id);
        unqueue(conn);
        pthread_mutex_unlock(&conn->shard->lock);
    }
    rpcrt__list_remove(&conn->node);
    rpcrt__list_append(&conn->loop->dead, &conn->node);
}

/* -- access from other threads --------------------------------------------- */

struct http_conn *
http_loop_lock(struct http_loops *loops, uint64_t peer)
{
    struct http_shard *shard = shard_of(loops, peer);
    struct rpcrt__idnode *node;

    pthread_mutex_lock(&shard->lock);
    node = rpcrt__idmap_find(&shard->by_peer, peer);
    if (node == NULL) {
        pthread_mutex_unlock(&shard->lock);
        return NULL;
    }
    return RPCRT__ELEMENT(node, struct http_conn, by_peer);
}

void
http_loop_close_conn(void *loops, uint64_t peer)
{
    struct http_conn *conn = http_loop_lock(loops, peer);

    if (conn != NULL) {
        conn->must_close = true;
        http_loop_unlock(conn);
    }
}

void
http_loop_wake(void *loops, uint64_t peer, enum rpcrt__wake_flag flag)
{
    struct http_conn *conn = http_loop_lock(loops, peer);

    if (conn != NULL) {
        atomic_fetch_or(&conn->wake_flags, flag);
        if (http_loop_is_current(conn->loop) && conn->is_running) {
            pthread_mutex_unlock(&conn->shard->lock);
        } else {
            http_loop_unlock(conn);
        }
    }
}

struct http_conn *
http_loop_enter(struct http_loops *loops, uint64_t peer)
{
    struct http_conn *conn = http_loop_lock(loops, peer);
    struct http_loop *loop;
    bool entered;

    if (conn == NULL) {
        return NULL;
    }
    loop = conn->loop;
    entered = pthread_mutex_trylock(&loop->run) == 0;
    if (entered && rpcrt__list_empty(&conn->node)) { /* it hasn't arrived */
        pthread_mutex_unlock(&loop->run);
        entered = false;
    }
    pthread_mutex_unlock(&conn->shard->lock);
    if (!entered) {
        return NULL;
    }
    http_load_begin(&loop->load, rpcrt__now_ns());
    http_conn_count_run(conn);
    return conn; /* safe: freeing or moving a connection requires `run` */
}

void
http_loop_leave(struct http_loop *loop)
{
    http_load_end(&loop->load, rpcrt__now_ns());
    pthread_mutex_lock(&loop->lock);
    if (!rpcrt__list_empty(&loop->ready) ||
        loop->tick_ns < loop->sleep_until_ns) {
        http_loop_unlock_and_wake(loop, &loop->run);
    } else {
        pthread_mutex_unlock(&loop->lock);
        pthread_mutex_unlock(&loop->run);
    }
}
