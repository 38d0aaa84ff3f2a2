/*
 * Many busy peers: together they have more bytes under way than a server keeps for one
 * connection. They wait for each other, and none fails.
 */
#include "table.h"
#include "transfer.h"

#include <pthread.h>

#define PEERS 32u

struct peer {
    pthread_t thread;
    struct rpcrt_channel *channel; /* with MANY_USERS */
    struct rpcrt_call *call;
    Notary__Task task;
};

static void *
download(void *arg)
{
    struct peer *peer = arg;

    notary_download_open(peer->call, &peer->task);
    transfer_read(peer->call, &peer->task);
    expect_ok(peer->call, transfer_end(peer->call));
    return NULL;
}

static void *
upload(void *arg)
{
    struct peer *peer = arg;

    transfer_begin_upload(peer->call, &peer->task);
    transfer_finish_upload(peer->call, &peer->task, 0);
    return NULL;
}

static void *
fetch(void *arg)
{
    struct peer *peer = arg;
    const Notary__Receipt *receipt;

    expect_ok(peer->call, notary_unmarked(peer->call, &peer->task, &receipt));
    cr_assert(notary_is_piece(receipt->piece, 0, NOTARY_PIECE_MAX));
    return NULL;
}

static void *
store(void *arg)
{
    struct peer *peer = arg;
    const Notary__Receipt *receipt;

    peer->task.piece = notary_piece(0, NOTARY_PIECE_MAX);
    peer->task.piece_size = 0;
    expect_ok(peer->call, notary_unmarked(peer->call, &peer->task, &receipt));
    return NULL;
}

static void
run_peers(struct stage *stage, void *(*run)(void *), uint32_t n_pieces)
{
    struct peer peers[PEERS];

    for (unsigned i = 0; i < PEERS; i++) {
        peers[i].task = TRANSFER(stage, RETURN, n_pieces, NOTARY_PIECE_MAX);
        peers[i].channel = stage->setup & MANY_USERS ? stage_dial(stage) : NULL;
        peers[i].call = bed_call(peers[i].channel != NULL ? peers[i].channel
                                                          : stage->channel,
                                 2 * STAGE_TIMEOUT_MS);
        cr_assert_eq(pthread_create(&peers[i].thread, NULL, run, &peers[i]), 0);
    }
    for (unsigned i = 0; i < PEERS; i++) {
        cr_assert_eq(pthread_join(peers[i].thread, NULL), 0);
        rpcrt_call_free(peers[i].call);
        rpcrt_channel_free(peers[i].channel);
    }
}

void
many_busy_peers_all_finish(struct stage *stage)
{
    run_peers(stage, download, 2);
    run_peers(stage, upload, 2);
    run_peers(stage, fetch, 1);
    run_peers(stage, store, 1);
}

void
many_busy_users_all_finish(struct stage *stage)
{
    many_busy_peers_all_finish(stage);
}

/* These take longer than the 5 s after which unmoved bytes have stalled. */
void
many_busy_readers_on_a_slow_link(struct stage *stage)
{
    run_peers(stage, download, 1);
}

void
many_busy_senders_on_a_slow_link(struct stage *stage)
{
    run_peers(stage, upload, 1);
}
